"""Analyses of the core IR that both engines use. They return decisions and write no code."""
