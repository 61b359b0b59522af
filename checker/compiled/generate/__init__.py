"""Generates C++ from the core IR."""
