"""The pytest plugins that select, limit and record the tests."""
