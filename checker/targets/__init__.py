"""Finds and loads the model that a user names: a file or an entry of the catalog, with its settings."""
