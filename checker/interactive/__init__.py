"""Models that stay open: for `comitia.load`, `comitia eval` and `comitia repl`."""
