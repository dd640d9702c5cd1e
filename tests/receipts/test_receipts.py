"""Tools that others wrote check a receipt: scitt-cose and cwt here, @auth0/cose in Node. Each accepts it, and whatever byte
of it is changed, each refuses it or reads the same from it.
"""

import cbor2
import pytest
import scitt_cose
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from cwt import COSE, COSEKey, CWTError

from tests.harness import tools

CLAIMS = 15
TREE_SIZE = -65537

Parts = dict[str, bytes]
# What a tool reads from a receipt, or None if it refuses it.
Reading = tuple[object, ...] | None


@pytest.fixture(scope="module")
def parts(shared_program):
    lines = tools.run(shared_program.example("receipt")).splitlines()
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


def with_node(parts: Parts, receipts: list[bytes]) -> list[Reading]:
    keys = [parts["issuer_key"].hex(), parts["ledger_key"].hex()]
    lines = "".join(f"{receipt.hex()}\n" for receipt in receipts)
    answers = tools.run("node", tools.node_project("receipts-node", "examples/receipts") / "check.mjs", *keys, input=lines)
    return [tuple(line.split()[1:]) if line.startswith("accepted") else None for line in answers.splitlines()]


def test_cwt_reads_the_promise(parts):
    assert with_cwt(parts, [parts["promise"]]) == [(parts["statement"],)]


@pytest.mark.parametrize("read", [with_cwt, with_scitt_cose, with_node])
def test_a_changed_receipt_is_refused_or_reads_the_same(parts, read):
    receipt = parts["receipt"]
    changed = [receipt[:place] + bytes([receipt[place] ^ 1]) + receipt[place + 1 :] for place in range(len(receipt))]
    original, *others = read(parts, [receipt, *changed])
    assert original is not None and len(others) == len(changed)
    signed = len(parts["statement"]) + 64
    assert others.count(None) >= signed
    assert [place for place, reading in enumerate(others) if reading not in (None, original)] == []
