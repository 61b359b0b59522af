"""The formats and rules of earlier releases. Old logs must always replay, so none of this can be migrated."""
