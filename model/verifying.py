"""The switch that turns on consistency checks of the IR and of the tree of generated code.

It has its own module so that the checks are imported only when they are on.
"""

import os

VERIFY_VARIABLE = "COMITIA_VERIFY_IR"


def is_verifying() -> bool:
    """Test whether the environment variable COMITIA_VERIFY_IR turns on the internal consistency checks."""
    return os.environ.get(VERIFY_VARIABLE, "0") not in ("", "0")
