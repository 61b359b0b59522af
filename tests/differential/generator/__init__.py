"""A type-directed generator of TLA+ specs that puts every construct into every context.

Actions, initial predicates and temporal formulas are types like those of values, so one production for LET, calls or
instances serves all of them. `specs.generate` maps a seed to a spec. To cover a new construct, add a production.
"""
