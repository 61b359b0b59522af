"""Reads a system's own logs as traces: handles damaged files, parses several line formats, and merges nodes' logs."""
