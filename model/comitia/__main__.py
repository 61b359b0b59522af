"""Runs the command line as `python -m comitia`."""

from .checker.start import main  # pyright: ignore[reportMissingImports]  # resolves only in the installed package

main()
