"""The keyring, and what is sealed under it, as the crate `retrograph-keyring` describes them."""
import functools
import hashlib
import hmac

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCMSIV

START = b"RGKEYS\0\1"
HEADER_BYTES, SUBTREE_BYTES, CHECKSUM_BYTES = 32, 49, 32


@functools.cache
def expand(secret: bytes, label: bytes) -> bytes:
    """One block of HKDF-Expand with SHA-256."""
    return hmac.digest(secret, label + b"\1", "sha256")


class Keyring:
    """The roots of the subtrees that are whole. A leaf is the number `domain << 64 | number`."""

    def __init__(self, encoded: bytes) -> None:
        content, checksum = encoded[:-CHECKSUM_BYTES], encoded[-CHECKSUM_BYTES:]
        assert content.startswith(START) and hashlib.sha256(content).digest() == checksum, "the keyring is damaged"
        subtrees = (content[at : at + SUBTREE_BYTES] for at in range(HEADER_BYTES, len(content), SUBTREE_BYTES))
        self.subtrees = [(int.from_bytes(subtree[:16]), subtree[16], subtree[17:]) for subtree in subtrees]

    def path(self, leaf: int) -> list[bytes]:
        """The secrets from a stored root down to a leaf, or none if the leaf was destroyed."""
        for first, height, root in self.subtrees:
            if first >> height == leaf >> height:
                secrets = [root]
                for bit in reversed(range(height)):
                    secrets.append(expand(secrets[-1], b"right" if leaf >> bit & 1 else b"left"))
                return secrets
        return []

    def open(self, leaves: tuple[int, ...], contexts: tuple[bytes, ...], ciphertext: bytes) -> bytes | None:
        """Decrypts with the keys of all leaves, and with any one of the contexts."""
        paths = [self.path(leaf) for leaf in leaves]
        if not all(paths):
            return None
        joint = functools.reduce(lambda salt, key: hmac.digest(salt, key, "sha256"), (path[-1] for path in paths))
        cipher = AESGCMSIV(expand(joint, b"seal"))
        for context in contexts:
            try:
                plain: bytes = cipher.decrypt(bytes(12), ciphertext, context)
            except InvalidTag:
                continue
            return plain
        return None
