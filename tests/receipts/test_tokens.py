#!/usr/bin/env python3
"""The reference implementation of SD-JWT checks what `retrograph disclose --fields` writes, and scitt-cose real receipts.

    scripts/python.sh -m tests.receipts.test_tokens target/debug/retrograph
"""
import base64
import json
import pathlib
import subprocess
import sys
import tempfile
from typing import Any

from jwcrypto.common import JWException
from jwcrypto.jwk import JWK
from sd_jwt.holder import SDJWTHolder
from sd_jwt.verifier import SDJWTVerifier

QUERY = "RETURN $name + ' ~ \"ä\"' AS name"
CHECK = pathlib.Path(__file__).resolve().parents[2] / "examples" / "receipts" / "check_receipt.py"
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


def main() -> None:
    program = str(pathlib.Path(sys.argv[1]).resolve())
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)

        def run(*arguments: str) -> str:
            command = [program, *arguments, "--data", "data"]
            return subprocess.run(command, cwd=folder, check=True, stdout=subprocess.PIPE, text=True).stdout

        run("graph", "create", "g")
        run("query", "g", QUERY, "--param", "name=Ada", "--actor", "ana", "--receipt", "r.cose")
        run("disclose", "r.cose", "--fields", "query,principal,rows", "--to", "r.jwt")
        receipt = run("verify", "r.cose", "--log-key", "data/signing.pub")
        whole = (folder / "r.cose").read_bytes()
        (folder / "changed.cose").write_bytes(whole[:-1] + bytes([whole[-1] ^ 1]))
        run("receipts", "get", "system", "--commit", "1", "--to", "act.cose")
        for file, code in [("r.cose", 0), ("changed.cose", 1), ("act.cose", 0)]:
            checked = subprocess.run([sys.executable, CHECK, file, "data/signing.pub"], cwd=folder, check=False, capture_output=True)
            assert checked.returncode == code and file.encode() in checked.stdout + checked.stderr, checked
        token = (folder / "r.jwt").read_text()
        key = key_of((folder / "data" / "signing.pub").read_text().strip())

    shown = claims(token, key)
    assert shown and shown["sub"] in receipt, shown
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
    print("sd-jwt: reads the fields shown, and no other")


if __name__ == "__main__":
    main()
