"""Compiles the runtime of the compiled engine while a wheel is built. All other settings are in pyproject.toml."""

import subprocess
import sys

from setuptools import Distribution, setup
from setuptools.command.build_py import build_py

PREBUILD = "from comitia.checker.compiled.build import prebuild; prebuild()"


class BuildWithRuntime(build_py):
    def run(self) -> None:
        super().run()
        if not self.editable_mode:
            program = f"import sys; sys.path.insert(0, sys.argv[1]); {PREBUILD}"
            subprocess.run([sys.executable, "-B", "-c", program, self.build_lib], check=True)


class PlatformDistribution(Distribution):
    def has_ext_modules(self) -> bool:
        """The wheel holds object files, so it gets a platform tag."""
        return True


setup(cmdclass={"build_py": BuildWithRuntime}, distclass=PlatformDistribution)
