"""The traces that members write, and their merging."""
