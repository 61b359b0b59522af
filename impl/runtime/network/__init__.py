"""Connections, the handshake, TLS, and the encodings of requests and messages."""
