"""Secrets on a user's own machine are kept from its other users."""
import os
import pathlib
import re
import subprocess

from tests.harness.processes import wait_for
from tests.harness.program import ENVIRONMENT


def test_a_custodians_key_can_have_a_passphrase_that_openssl_understands(program):
    folder = program.folder
    for name in "ana", "ben":
        (folder / f"{name}.phrase").write_text(f"the passphrase of {name}\r\n")
    program.run("escrow keygen ana.key --passphrase-file ana.phrase")
    program.run("escrow keygen plain.key")
    for arguments in (
        ["pkey", "-in", "ana.key", "-passin", "pass:the passphrase of ana", "-pubout", "-out", "again.pub"],
        ["pkcs8", "-topk8", "-in", "plain.key", "-passout", "pass:the passphrase of ben", "-out", "ben.key"],
    ):
        subprocess.run(["openssl", *arguments], cwd=folder, check=True)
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
