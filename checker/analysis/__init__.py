"""Analyses of the model's intermediate representation (IR), shared by both engines. They generate no code."""
