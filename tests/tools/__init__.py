"""Programs for developers: campaigns, benchmarks, and the writers of recorded counts and tables."""
