"""`comitia-tlc`: the command lines and the output of TLC, SANY and the PlusCal translator."""
