"""`comitia explore`: a local server for the page of `checker.page`, with an open model behind it."""
