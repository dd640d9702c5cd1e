"""Escrow against other code: the programs in examples/escrow/ open what Retrograph seals, and verify what it signs."""
import base64
import hashlib
import json
import pathlib
import secrets
import subprocess
import sys

import check_deposit
import open_envelope
import pytest
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat

from tests.harness.approvals import run_approved
from tests.harness.program import Program

DESCRIPTION = "Minutes of the harbor board"
SENTENCE = b"The board knew of the second ledger."
CONTENT = SENTENCE + secrets.token_bytes(5_000)
USERS = ("ana", "ben", "dora", "ida", "otto")


def example(program: Program, script: str, arguments: str) -> subprocess.CompletedProcess[bytes]:
    command = [sys.executable, script, *arguments.split()]
    return subprocess.run(command, cwd=program.folder, capture_output=True, check=False)


def example_refuses(program: Program, cause: str, script: str, arguments: str) -> None:
    done = example(program, script, arguments)
    assert done.returncode == 1 and not done.stdout and cause in done.stderr.decode(), f"expected `{cause}`: {done}"


def write_foreign_key(path: pathlib.Path) -> None:
    key = X25519PrivateKey.generate()
    path.write_bytes(key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
    path.with_suffix(".pub").write_bytes(key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo))


def flipped(data: bytes, at: int) -> bytes:
    changed = bytearray(data)
    changed[at] ^= 1
    return bytes(changed)


@pytest.fixture(scope="module")
def program(shared_program):
    with shared_program.serving():
        yield shared_program


@pytest.fixture(scope="module", autouse=True)
def deposit_id(program):
    """Dora deposits a file with Ana, whose key is from Retrograph, and Ben, whose key is from `cryptography`."""
    statements = []
    for user in USERS:
        password = secrets.token_hex(12)
        (program.folder / f"{user}.credential").write_text(f"{user}:{password}\n")
        statements.append(f"CREATE USER {user} SET PASSWORD '{password}' CHANGE NOT REQUIRED")
    statements += ["CREATE ROLE ombudsperson IF NOT EXISTS", "GRANT ROLE ombudsperson TO otto"]
    program.run("query system", "; ".join(statements))

    program.run("escrow keygen ana.key")
    for user in ("ben", "ida"):
        write_foreign_key(program.folder / f"{user}.key")
    for user in ("ana", "ben"):
        program.run(f"escrow enrol {user}.pub --credential {user}.credential")
    (program.folder / "minutes.pdf").write_bytes(CONTENT)
    program.refuses(
        "ben has enrolled another key",
        "escrow deposit minutes.pdf --custodian ana --custodian ben=ida.pub --receipt minutes.cose"
        " --credential dora.credential --description",
        DESCRIPTION,
    )
    [row] = program.rows(
        "escrow deposit minutes.pdf --custodian ana --custodian ben=ben.pub --receipt minutes.cose --envelope minutes.escrow"
        " --credential dora.credential --description",
        DESCRIPTION,
    )
    return str(row["id"])


def test_the_envelope_opens_only_with_both_keys(program):
    script = open_envelope.__file__
    done = example(program, script, "minutes.escrow ben.key ana.key")
    assert done.stdout == CONTENT, done.stderr
    program.run("escrow open minutes.escrow --key ana.key --key ben.key --to opened.pdf")
    assert (program.folder / "opened.pdf").read_bytes() == CONTENT

    for keys, missing in (("ana.key", "ben"), ("ben.key", "ana"), ("ana.key ida.key", "ben")):
        example_refuses(program, f"the key of {missing} is missing", script, f"minutes.escrow {keys}")
    for second in ("ana.key", "ida.key"):
        program.refuses("`ben`", f"escrow open minutes.escrow --key ana.key --key {second} --to refused.pdf")

    # Those refusals only compare public keys. An envelope that names Ida's key in place of Ben's reaches the cipher.
    envelope = json.loads((program.folder / "minutes.escrow").read_bytes())
    wrong = open_envelope.read_key(program.folder / "ida.key").public_key().public_bytes_raw()
    envelope["custodians"][1]["key"] = base64.b64encode(wrong).decode()
    (program.folder / "renamed.escrow").write_text(json.dumps(envelope))
    example_refuses(program, "it was changed", script, "renamed.escrow ana.key ida.key")
    program.refuses("does not open", "escrow open renamed.escrow --key ana.key --key ida.key --to refused.pdf")

    # Ana's share does not stand in for Ben's.
    envelope["custodians"][1] = envelope["custodians"][0]
    (program.folder / "doubled.escrow").write_text(json.dumps(envelope))
    example_refuses(program, "it was changed", script, "doubled.escrow ana.key")
    assert not (program.folder / "refused.pdf").exists()


def test_the_proof_holds_only_for_its_file_salt_and_receipt(program, deposit_id):
    folder, script, keys = program.folder, check_deposit.__file__, "data/signing.pub"
    done = example(program, script, f"minutes.cose minutes.pdf minutes.salt {keys}")
    [commit] = program.rows("query system", "CALL graph.commits() YIELD actor, actorName WHERE actorName = 'dora' RETURN actor")
    said = done.stdout.decode()
    assert said.startswith(f"the user {commit['actor']} had minutes.pdf") and deposit_id in said, done
    program.run(f"escrow verify minutes.cose --file minutes.pdf --log-key {keys}")

    receipt, salt = (folder / "minutes.cose").read_bytes(), bytes.fromhex((folder / "minutes.salt").read_text())
    header, _ = check_deposit.signed_header(receipt, [check_deposit.pem((folder / keys).read_text().strip())])
    (folder / "changed.pdf").write_bytes(flipped(CONTENT, -1))
    (folder / "wrong.salt").write_text(flipped(salt, 0).hex())

    def commitment(content: bytes) -> bytes:
        return hashlib.sha256(b"\0" + salt + hashlib.sha256(content).digest()).hexdigest().encode()

    # The inclusion proof ends with the ledger's signature, just before the two bytes that give the length of the header.
    changed_receipts = {
        "commitment.cose": receipt.replace(commitment(CONTENT), commitment(flipped(CONTENT, -1))),
        "ledger.cose": flipped(receipt, receipt.index(header) - 10),
        "issuer.cose": flipped(receipt, -10),
    }
    for name, changed in changed_receipts.items():
        (folder / name).write_bytes(changed)
    other_deposit, unsigned = ("not the receipt of a deposit",) * 2, ("under one of these keys", "signature")
    for receipt_file, file, salt_file, (foreign_cause, own_cause) in (
        ("minutes.cose", "changed.pdf", "minutes.salt", other_deposit),
        ("minutes.cose", "minutes.pdf", "wrong.salt", other_deposit),
        ("commitment.cose", "changed.pdf", "minutes.salt", unsigned),
        ("ledger.cose", "minutes.pdf", "minutes.salt", unsigned),
        ("issuer.cose", "minutes.pdf", "minutes.salt", unsigned),
    ):
        example_refuses(program, foreign_cause, script, f"{receipt_file} {file} {salt_file} {keys}")
        program.refuses(own_cause, f"escrow verify {receipt_file} --file {file} --salt {salt_file} --log-key {keys}")

    def shows(secret: bytes) -> bool:
        return any(form in receipt for form in (secret, secret.hex().encode(), base64.b64encode(secret).rstrip(b"=")))

    assert shows(bytes.fromhex(commitment(CONTENT).decode())), "the search does not find the commitment"
    digest = hashlib.sha256(CONTENT).digest()
    private = {"content": SENTENCE, "SHA-256": digest, "description": DESCRIPTION.encode(), "salt": salt}
    for name, secret in private.items():
        assert not shows(secret), f"the receipt shows the {name}"


def test_a_release_needs_the_approval_and_both_custodians_and_works_once(program, deposit_id):
    [row] = program.rows(f"escrow request {deposit_id} --key ida.pub --reason hearing --credential ida.credential")
    request = row["request"]
    unlock = {user: f"escrow unlock {request} --key {user}.key --for ida.pub --credential {user}.credential" for user in USERS}
    release = f"escrow release {request} --key ida.key --credential ida.credential --to"

    program.refuses("pending", unlock["ana"])
    program.run(f"approval approve {request} --credential otto.credential")
    program.run(unlock["ana"])
    program.refuses("ben", release, "early.pdf")
    program.run(unlock["ben"])
    program.run(release, "released.pdf")
    assert (program.folder / "released.pdf").read_bytes() == CONTENT
    program.refuses("used", release, "again.pdf")


def test_the_backup_of_the_keyring_opens_only_with_both_keys(program):
    run_approved(program, f"keyring create --custodian ana.pub --custodian ben.pub --backup {program.url('keys')}", "otto")
    [backup] = (path.relative_to(program.folder) for path in program.folder.glob("keys/*/*.escrow"))
    done = example(program, open_envelope.__file__, f"{backup} ana.key ben.key")
    assert done.stdout == (program.folder / "data/keyring").read_bytes(), done.stderr
    example_refuses(program, "the key of ben is missing", open_envelope.__file__, f"{backup} ana.key")
