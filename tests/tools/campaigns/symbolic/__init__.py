"""Campaigns for `comitia prove`."""
