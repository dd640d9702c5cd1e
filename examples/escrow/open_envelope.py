#!/usr/bin/env python3
"""Opens an envelope with `cryptography`, and nothing of Retrograph.

    python open_envelope.py minutes.escrow ana.key ben.key > minutes.pdf

The envelope is the copy of a deposit that `escrow deposit --envelope` wrote, or the backup of a keyring.
"""
import base64
import hashlib
import json
import pathlib
import sys

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives import hashes, hpke, serialization
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCMSIV
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

FORMAT = "retrograph-escrow-1"
SUITE = hpke.Suite(hpke.KEM.X25519, hpke.KDF.HKDF_SHA256, hpke.AEAD.CHACHA20_POLY1305)
SALT_BYTES = 16


def read_key(path: pathlib.Path) -> X25519PrivateKey:
    key = serialization.load_pem_private_key(path.read_bytes(), password=None)
    if not isinstance(key, X25519PrivateKey):
        sys.exit(f"{path} is not an X25519 key")
    return key


def open_envelope(encoded: bytes, keys: list[X25519PrivateKey]) -> bytes:
    """The content. Raises ValueError if a key is missing, and InvalidTag if the envelope was changed."""
    envelope = json.loads(encoded)
    if envelope["format"] != FORMAT:
        raise ValueError(f"the format is not {FORMAT}")

    def info(purpose: str) -> bytes:
        return f"{FORMAT} {purpose} {envelope['id']}".encode()

    # Each custodian's key opens one share, and the key of the content is derived from both shares.
    by_public = {key.public_key().public_bytes_raw(): key for key in keys}
    shares = b""
    for custodian in envelope["custodians"]:
        key = by_public.get(base64.b64decode(custodian["key"]))
        if key is None:
            raise ValueError(f"the key of {custodian['name']} is missing")
        shares += SUITE.decrypt(base64.b64decode(custodian["share"]), key, info=info("share"))
    cipher = AESGCMSIV(HKDF(hashes.SHA256(), length=32, salt=None, info=info("content")).derive(shares))

    commitment = base64.b64decode(envelope["commitment"])
    plain: bytes = cipher.decrypt(bytes(12), base64.b64decode(envelope["ciphertext"]), commitment)
    salt, content = plain[:SALT_BYTES], plain[SALT_BYTES:]
    # Without this check, a depositor could prove possession of one document and deposit another.
    if hashlib.sha256(b"\0" + salt + hashlib.sha256(content).digest()).digest() != commitment:
        raise ValueError("the content does not match the commitment")
    return content


def main(envelope: pathlib.Path, *key_files: pathlib.Path) -> None:
    try:
        sys.stdout.buffer.write(open_envelope(envelope.read_bytes(), [read_key(path) for path in key_files]))
    except InvalidTag:
        sys.exit(f"{envelope} does not open: it was changed")
    except (OSError, ValueError) as error:
        sys.exit(f"{envelope} does not open: {error}")


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    main(*map(pathlib.Path, sys.argv[1:]))
