"""Generates Python from the core IR."""
