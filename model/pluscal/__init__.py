"""Support for PlusCal algorithms, which are written in the comments of a TLA+ module."""
