"""Secrets stay where they belong, and what a follower sees reaches the auditors."""
import os
import pathlib
import re
import subprocess

import neo4j
import pytest

from tests.harness.processes import wait_for
from tests.harness.program import ENVIRONMENT
from tests.harness.sites import PASSWORD


def test_the_failed_logins_of_a_follower_are_recorded(cluster):
    leader = cluster.await_members()
    follower = next(member for member in cluster.members if member is not leader)
    with neo4j.GraphDatabase.driver(f"bolt://127.0.0.1:{follower.port}", auth=("admin", "wrong"), telemetry_disabled=True) as driver:
        pytest.raises(neo4j.exceptions.AuthError, driver.verify_connectivity)
    wait_for("the record", lambda: cluster.ask(leader, "CALL audit.failedLogins() YIELD user", "system") == [["admin"]])


def test_the_secret_of_an_offer_is_on_each_member_until_the_withdrawal_and_nowhere_else(cluster):
    site, folder = cluster.site, cluster.site.program.folder
    site.run("neo4j", "CREATE (:Person {name: 'Ana'})")
    site.run(
        "system",
        "CALL tenant.create('customs')",
        f"CREATE USER officer SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED",
        "CALL tenant.assignUser('customs', 'officer')",
        *(f"CALL flag.set('{tenant}', 'psi', true, 'joint case')" for tenant in ("main", "customs")),
        "CALL psi.offer('names', 'neo4j', 'MATCH (p:Person) RETURN p.name', {partner: 'customs', quota: 10})",
    )
    files = list(folder.glob("?/offers/*"))
    [secret] = {file.read_bytes() for file in files}
    assert len(files) == 3 and len(secret) == 32 and {file.stat().st_mode & 0o777 for file in files} == {0o600}
    leader = cluster.await_members()
    # A member that has lost its copy gets one from the others.
    next(folder.glob(f"{leader.number}/offers/*")).unlink()
    (folder / "names.txt").write_text("Ana\nBen\n")
    site.credential("officer")
    found = site.program.run(f"psi run --file names.txt --offer names --peer http://{leader.grpc} --peer-credential officer.credential")
    assert "Ana" in found and "Ben" not in found
    assert site.rows("system", "FOR SYSTEM_TIME ALL MATCH (o:PsiOffer) RETURN DISTINCT o.secret AS secret") == [{"secret": None}]
    site.run("system", "CALL psi.withdraw('names')")
    assert list(folder.glob("?/offers/*")) == []


def test_a_custodians_key_can_have_a_passphrase_that_openssl_understands(program):
    folder = program.folder
    for name in "ana", "ben":
        (folder / f"{name}.phrase").write_text(f"the passphrase of {name}\r\n")
    program.run("escrow keygen ana.key --passphrase-file ana.phrase")
    program.run("escrow keygen plain.key")
    for command in (
        ["pkey", "-in", "ana.key", "-passin", "pass:the passphrase of ana", "-pubout", "-out", "again.pub"],
        ["pkcs8", "-topk8", "-in", "plain.key", "-passout", "pass:the passphrase of ben", "-out", "ben.key"],
    ):
        subprocess.run(["openssl", *command], cwd=folder, check=True)
    assert (folder / "again.pub").read_text() == (folder / "ana.pub").read_text()
    program.run("graph create g")
    program.run(f"keyring create --backup {program.url('keys')} --custodian ana.pub --custodian plain.pub")
    [backup] = folder.glob("keys/*/*.escrow")
    command = f"escrow open {backup} --key ana.key --key ben.key --to keyring"
    program.refuses("add --passphrase-file", command)
    program.refuses("ben.key: the passphrase does not open it", f"{command} --passphrase-file ana.phrase")
    program.run(f"{command} --passphrase-file ben.phrase --passphrase-file ana.phrase")
    assert (folder / "keyring").read_bytes() == (folder / "data/keyring").read_bytes()


def test_the_browser_gets_the_login_code_in_a_private_file(program):
    browser, told = program.folder / "browser", program.folder / "told"
    browser.write_text(f'#!/bin/sh\necho "$@" > {told}.new && mv {told}.new {told}\n')
    browser.chmod(0o700)
    with program.serving("--http-listen", "127.0.0.1:0", "--http-console"):
        environment = ENVIRONMENT | {"BROWSER": str(browser), "TMPDIR": os.fspath(program.folder)}
        command = [program.path, "console", "--data", program.data]
        address = subprocess.run(command, cwd=program.folder, env=environment, capture_output=True, text=True, check=True).stdout.strip()
        wait_for("the browser", told.exists)
    page = pathlib.Path(told.read_text().strip())
    assert re.search("#code=.+", address) and f"url={address}" in page.read_text()
    assert page.stat().st_mode & 0o777 == 0o600
