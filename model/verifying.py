"""The switch for the verifiers of the IR and of the code tree. It is separate, so that they load only on demand."""

import os

VERIFY_VARIABLE = "COMITIA_VERIFY_IR"


def is_verifying() -> bool:
    """Test whether the environment asks for verification."""
    return os.environ.get(VERIFY_VARIABLE, "0") not in ("", "0")
