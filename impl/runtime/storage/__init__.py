"""A member's durable data: the storage interface, its backends, and the notes that identify a folder."""
