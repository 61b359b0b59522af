"""Models that stay open: for `comitia.load`, `comitia eval`, `comitia repl` and `comitia explore`."""
