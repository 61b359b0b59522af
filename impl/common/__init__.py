"""Private parts that several protocol cores share."""
