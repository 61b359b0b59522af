"""The subcommands of `comitia`, with their shared options, output files and signal handling."""
