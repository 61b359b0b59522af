"""Safe changes of the cores, such as real implementations make. They are the counterweight to the seeded bugs."""
