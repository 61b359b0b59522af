"""The parts of code generation that the Python and C++ generators share.

These are the tree of generated statements, the binding of names, and the translation of actions (the "walk").
"""
