#!/usr/bin/env python3
"""Tools that others wrote check a receipt: scitt-cose and cwt here, @auth0/cose in Node. Each accepts it, and whatever byte
of it is changed, each refuses it or reads the same from it.

    scripts/python.sh -m tests.receipts.test_receipts target/debug/examples/receipt
"""
import argparse
import pathlib
import shutil
import subprocess
import sys
from collections.abc import Callable

import cbor2
import scitt_cose
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from cwt import COSE, COSEKey, CWTError

from tests.harness.skips import skip

CLAIMS = 15
TREE_SIZE = -65537
NODE_PROGRAM = pathlib.Path(__file__).resolve().parents[2] / "examples" / "receipts"

Parts = dict[str, bytes]
# What a tool reads from a receipt, or None if it refuses it.
Reading = tuple[object, ...] | None


def issue(program: str) -> Parts:
    lines = subprocess.run([program], check=True, capture_output=True, text=True).stdout.splitlines()
    return {name: bytes.fromhex(digits) for name, digits in (line.split() for line in lines)}


def pem(key: bytes) -> bytes:
    return Ed25519PublicKey.from_public_bytes(key).public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)


def with_cwt(parts: Parts, receipts: list[bytes]) -> list[Reading]:
    key = COSEKey.from_pem(pem(parts["issuer_key"]), kid=b"issuer-1", alg="EdDSA")

    def check(receipt: bytes) -> Reading:
        try:
            return (COSE.new().decode(receipt, keys=[key]),)
        except (CWTError, AttributeError, TypeError, ValueError):
            return None

    return [check(receipt) for receipt in receipts]


def with_scitt_cose(parts: Parts, receipts: list[bytes]) -> list[Reading]:
    issuer, ledger = pem(parts["issuer_key"]), pem(parts["ledger_key"])

    def check(receipt: bytes) -> Reading:
        statement = scitt_cose.parse_signed_statement(receipt, public_key_pem=issuer)
        if statement["signature_verified"] is not True:
            return None
        try:
            inclusions = scitt_cose.extract_receipts(receipt)
        except scitt_cose.CoseError:
            return None
        if len(inclusions) != 1:
            return None
        payload: bytes = statement["payload"]
        result = scitt_cose.verify_receipt(inclusions[0], leaf_entry_hex=payload.hex(), log_public_key_pem=ledger)
        if not result.ok:
            return None
        # The root does not settle the size, so the ledger signs it beside the root.
        header = cbor2.loads(cbor2.loads(inclusions[0]).value[0])
        if header[CLAIMS][TREE_SIZE] != result.tree_size:
            return None
        return payload, statement["issuer"], statement["subject"], result.leaf_index, result.tree_size, result.root

    return [check(receipt) for receipt in receipts]


def installed(place: pathlib.Path) -> bool:
    """Whether the program for Node is in this folder with what it needs."""
    lock, done = NODE_PROGRAM / "package-lock.json", place / "installed"
    shutil.copytree(NODE_PROGRAM, place, dirs_exist_ok=True)
    if done.exists() and done.read_bytes() == lock.read_bytes():
        return True
    if shutil.which("npm") is None:
        return False
    install = ["npm", "ci", "--silent", "--ignore-scripts", "--prefix", str(place)]
    if subprocess.run(install, check=False, timeout=300).returncode != 0:
        return False
    shutil.copy(lock, done)
    return True


def with_node(parts: Parts, receipts: list[bytes], place: pathlib.Path) -> list[Reading]:
    keys = [parts["issuer_key"].hex(), parts["ledger_key"].hex()]
    lines = "".join(f"{receipt.hex()}\n" for receipt in receipts)
    command = ["node", str(place / "check.mjs"), *keys]
    answers = subprocess.run(command, input=lines, check=True, capture_output=True, text=True, timeout=300).stdout
    return [tuple(line.split()[1:]) if line.startswith("accepted") else None for line in answers.splitlines()]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", help="the built example `receipt` of the crate retrograph-receipt")
    program = pathlib.Path(parser.parse_args().program).resolve()
    parts = issue(str(program))
    receipt = parts["receipt"]
    changed = [receipt[:place] + bytes([receipt[place] ^ 1]) + receipt[place + 1 :] for place in range(len(receipt))]
    signed = len(parts["statement"]) + 64

    tools: dict[str, Callable[[Parts, list[bytes]], list[Reading]]] = {"cwt": with_cwt, "scitt-cose": with_scitt_cose}
    place = program.parent / "receipts-node"
    if installed(place):
        tools["@auth0/cose"] = lambda parts, receipts: with_node(parts, receipts, place)
    else:
        skip("receipts/node", "npm cannot install @auth0/cose.", "Install Node.js with npm, and let npm reach its registry.")
    assert with_cwt(parts, [parts["promise"]]) == [(parts["statement"],)], "cwt does not read the promise"
    failed = 0
    for name, check in tools.items():
        original, *others = check(parts, [receipt, *changed])
        refused = others.count(None)
        wrong = [place for place, reading in enumerate(others) if reading not in (None, original)]
        holds = original is not None and len(others) == len(changed) and refused >= signed and not wrong
        failed += not holds
        print(f"receipts: {name}: {'passed' if holds else 'failed'} ({refused} of {len(changed)} changed receipts refused)")
        if wrong:
            print(f"receipts: {name}: reads something else where these bytes are changed: {wrong}")
    print(f"{len(tools) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
