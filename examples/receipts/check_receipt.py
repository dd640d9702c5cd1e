#!/usr/bin/env python3
"""Checks a receipt with scitt-cose, and nothing of Retrograph: python check_receipt.py r.cose signing.pub"""
import base64
import pathlib
import sys

import scitt_cose
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat


def pem(line: str) -> bytes:
    """The key in a line of signing.pub: its last part is base64 of one byte for the kind, and the key."""
    key = Ed25519PublicKey.from_public_bytes(base64.b64decode(line.split("+", 2)[2])[1:])
    return key.public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)


def main(receipt_file: str, key_file: str) -> int:
    receipt = pathlib.Path(receipt_file).read_bytes()
    for key in map(pem, pathlib.Path(key_file).read_text().split()):
        statement = scitt_cose.parse_signed_statement(receipt, public_key_pem=key)
        if statement["signature_verified"] is not True:
            continue
        for inclusion in scitt_cose.extract_receipts(receipt):
            found = scitt_cose.verify_receipt(inclusion, leaf_entry_hex=statement["payload"].hex(), log_public_key_pem=key)
            if found.ok:
                print(f"scitt-cose accepts {receipt_file}: signed, and leaf {found.leaf_index} of {found.tree_size} in the ledger")
                return 0
    print(f"scitt-cose refuses {receipt_file}", file=sys.stderr)
    return 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) == 3 else __doc__)
