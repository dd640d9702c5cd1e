"""The reference implementation of SD-JWT checks what `retrograph disclose --fields` writes, and scitt-cose real receipts."""
import base64
import json
import sys
from typing import Any

import pytest
from jwcrypto.common import JWException
from jwcrypto.jwk import JWK
from sd_jwt.holder import SDJWTHolder
from sd_jwt.verifier import SDJWTVerifier

from tests.harness import tools
from tests.harness.program import ROOT

QUERY = "RETURN $name + ' ~ \"ä\"' AS name"
CHECK = ROOT / "examples/receipts/check_receipt.py"
FIELDS = {"query", "parameters", "principal", "purpose", "rows"}


def encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def key_of(line: str) -> JWK:
    """The key in a line of signing.pub: its last part is base64 of one byte for the kind, and the key."""
    return JWK(kty="OKP", crv="Ed25519", x=encode(base64.b64decode(line.split("+", 2)[2])[1:]))


def claims(token: str, key: JWK) -> dict[str, Any] | None:
    try:
        return dict(SDJWTVerifier(token, lambda _issuer, _header: key).get_verified_payload())
    except JWException:
        return None


@pytest.fixture
def receipt(program):
    program.run("graph create g")
    program.run("query g --param name=Ada --actor ana --receipt r.cose", QUERY)
    return program.folder / "r.cose"


def test_scitt_cose_checks_real_receipts(program, receipt):
    whole = receipt.read_bytes()
    (program.folder / "changed.cose").write_bytes(whole[:-1] + bytes([whole[-1] ^ 1]))
    program.run("receipts get system --commit 1 --to act.cose")
    for file, code in [("r.cose", 0), ("changed.cose", 1), ("act.cose", 0)]:
        checked = tools.attempt(sys.executable, CHECK, file, "data/signing.pub", cwd=program.folder)
        assert checked.returncode == code and file in checked.stdout + checked.stderr, checked


def test_sd_jwt_reads_the_fields_shown_and_no_other(program, receipt):
    program.run(f"disclose {receipt.name} --fields query,principal,rows --to r.jwt")
    verified = program.run(f"verify {receipt.name} --log-key data/signing.pub")
    token = (program.folder / "r.jwt").read_text()
    key = key_of((program.folder / "data/signing.pub").read_text().strip())

    shown = claims(token, key)
    assert shown and shown["sub"] in verified, shown
    assert {field: shown[field] for field in FIELDS & set(shown)} == {"query": QUERY, "principal": "ana", "rows": 1}

    holder = SDJWTHolder(token)
    holder.create_presentation({"rows": True})
    less = claims(holder.sd_jwt_presentation, key)
    assert less and FIELDS & set(less) == {"rows"}, less

    assert claims(token, JWK.generate(kty="OKP", crv="Ed25519")) is None
    signed, *disclosures, _ = token.split("~")
    salt, field, _ = json.loads(base64.urlsafe_b64decode(disclosures[-1] + "=="))
    forged = claims(f"{signed}~{encode(json.dumps([salt, field, 2]).encode())}~", key)
    assert not forged or field not in forged, forged
