"""Re-exports the canonical encoding and the digests of `comitia.impl.common.encoding`."""

from ..common.encoding import DIGEST_BYTES, Digest, digest_of, encode

__all__ = ["DIGEST_BYTES", "Digest", "digest_of", "encode"]
