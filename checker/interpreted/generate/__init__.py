"""Generates Python from the model's intermediate representation (IR)."""
