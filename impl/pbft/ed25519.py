"""Re-exports the keyring for use outside of simulations from `comitia.impl.ed25519`."""

from ..ed25519 import Ed25519Keyring, public_key_of

__all__ = ["Ed25519Keyring", "public_key_of"]
