"""A type-directed generator of TLA+ specs that puts every construct into every context.

A production is a function that writes one construct for a requested type. Actions, initial predicates and temporal
formulas also count as types, so one production for LET, calls or instances serves values and formulas alike.
`specs.generate` maps a seed to a spec. To cover a new construct, add a production.
"""
