#!/usr/bin/env python3
"""Checks with scitt-cose, and nothing of Retrograph, that a receipt is that of the deposit of a file.

    python check_deposit.py minutes.cose minutes.pdf minutes.salt signing.pub

The receipt signs the header of a commit. The activity in that header names a salted commitment to the file.
Deposits are commits of the graph `system`, so compare the ledger that is printed with the ledger of that graph.
"""
import base64
import datetime
import hashlib
import io
import pathlib
import re
import sys

import scitt_cose
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

COMMIT = "application/vnd.retrograph.commit"
# The flags of a commit header, from docs/reference/storage-format.md.
ASSERTED_TIME, ON_BEHALF_OF, SOURCE, ACTIVITY = 1, 2, 4, 8
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)


def pem(line: str) -> bytes:
    """The key in a line of signing.pub: its last part is base64 of one byte for the kind, and the key."""
    key = Ed25519PublicKey.from_public_bytes(base64.b64decode(line.split("+", 2)[2])[1:])
    return key.public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)


def signed_header(receipt: bytes, keys: list[bytes]) -> tuple[bytes, str]:
    """The commit header and `<ledger>@<version>`, if a trusted key has signed the header and a ledger that includes it."""
    for key in keys:
        statement = scitt_cose.parse_signed_statement(receipt, public_key_pem=key)
        if statement["signature_verified"] is not True or statement["content_type"] != COMMIT:
            continue
        header: bytes = statement["payload"]
        for inclusion in scitt_cose.extract_receipts(receipt):
            if scitt_cose.verify_receipt(inclusion, leaf_entry_hex=header.hex(), log_public_key_pem=key).ok:
                return header, statement["subject"]
    raise ValueError("it is not the receipt of a commit under one of these keys")


def read_header(header: bytes) -> tuple[datetime.datetime, str, str]:
    """The time, the actor and the activity of a commit."""
    stream = io.BytesIO(header)

    def varint() -> int:
        [byte] = stream.read(1)
        return byte if byte < 0x80 else byte & 0x7F | varint() << 7

    def text() -> str:
        return stream.read(varint()).decode()

    number, flags = stream.read(2)
    if number != 1:
        raise ValueError(f"its header has the unknown format {number}")
    # Clients can name the activity of their own commits, but the server names no source and asserts no time.
    if flags & (ASSERTED_TIME | SOURCE):
        raise ValueError("it is the receipt of a client's commit")
    _version, zigzag, actor = varint(), varint(), text()
    optional = {flag: text() for flag in (ON_BEHALF_OF, ACTIVITY) if flags & flag}
    return EPOCH + datetime.timedelta(microseconds=zigzag >> 1 ^ -(zigzag & 1)), actor, optional.get(ACTIVITY, "")


def main(receipt: pathlib.Path, file: pathlib.Path, salt: pathlib.Path, key_file: pathlib.Path) -> None:
    try:
        keys = [pem(line) for line in key_file.read_text().split()]
        header, commit = signed_header(receipt.read_bytes(), keys)
        time, actor, activity = read_header(header)
        digest = hashlib.sha256(file.read_bytes()).digest()
        commitment = hashlib.sha256(b"\0" + bytes.fromhex(salt.read_text()) + digest).hexdigest()
        deposit = re.fullmatch(f"deposit ([0-9a-f]{{32}}) in escrow with commitment {commitment}", activity)
        if deposit is None:
            raise ValueError(f"it is not the receipt of a deposit of {file} with this salt")
    except (OSError, ValueError, scitt_cose.CoseError) as error:
        sys.exit(f"{receipt} is refused: {error}")
    print(f"the user {actor} had {file} at {time.isoformat()}, and made it deposit {deposit[1]} in the commit {commit}")


if __name__ == "__main__":
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    main(*map(pathlib.Path, sys.argv[1:]))
