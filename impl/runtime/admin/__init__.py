"""The operations of administrators on a whole cluster: backup, restore, recovery and replacement of a member."""
