"""The HTML page that shows behaviours: `--html` writes it, and `comitia explore` serves it.

A caller describes a behaviour as a `run.ShownRun`. `data.run_data` turns that into JSON data, with the space-time
diagram, and `document.page_text` combines the data with the scripts and styles in `assets/`.
"""
