"""Checks a log as it is published with tools of others: tlog-scales reads and proves entries from tiles, verifies both signatures
of the tree head and finds a changed byte; OpenSSL opens the sealed key.
"""
import base64
import json
import pathlib
import subprocess
import sys

from tlog_scales.backend import LocalBackend
from tlog_scales.reader import TilesReader
from tlog_scales.signing import Vkey, VkeySet
from tlog_scales.tlog import Checkpoint

from tests.harness import tools

# Sizes around the ends of tiles of the first two levels.
SIZES = (1, 256, 257, 70_000)


def tlog_tiles(*arguments: str) -> subprocess.CompletedProcess[bytes]:
    return subprocess.run([sys.executable, "-m", "tlog_scales.cli", *arguments], capture_output=True, check=False)


def check_entries(folder: pathlib.Path, size: int) -> None:
    """The command reads and proves the first and the last entry."""
    place = f"file://{folder}"
    for index in {0, size - 1}:
        read = tlog_tiles("get-leaf", "--check", place, str(index))
        assert read.stdout == f"entry {index}".encode(), (size, index, read)
    proof = tlog_tiles("gen-proof", place, str(size // 2)).stdout.decode()
    assert proof.startswith(f"c2sp.org/tlog-proof@v1\nindex {size // 2}\n"), proof


def check_signatures(folder: pathlib.Path, keys: list[str]) -> None:
    """The log and the witness signed the tree head, and no other."""
    head = Checkpoint.from_text((folder / "checkpoint").read_text())
    known = VkeySet(*(Vkey.from_string(key) for key in keys))
    assert len(known.verify(head.signatures, head)) == 2, head
    other = Checkpoint(head.origin, head.size + 1, head.root_hash, head.signatures)
    assert not known.verify(other.signatures, other), "a changed tree head verifies"


def check_growth(folder: pathlib.Path, older: pathlib.Path) -> None:
    """The larger log extends the smaller one."""
    reader = TilesReader(LocalBackend(folder))
    head, old = reader.get_checkpoint(), TilesReader(LocalBackend(older)).get_checkpoint()
    reader.get_consistency_proof(old.size, head.size).check(old.root_hash, head.root_hash)


def check_tampering(folder: pathlib.Path) -> None:
    """A changed entry is found."""
    bundle = folder / "tile/entries/000"
    content = bytearray(bundle.read_bytes())
    content[2] ^= 1
    bundle.write_bytes(content)
    assert tlog_tiles("get-leaf", "--check", f"file://{folder}", "0").returncode != 0, "a changed entry passes"


def check_sealed_key(private: pathlib.Path) -> None:
    """OpenSSL opens the sealed key with the machine key, and finds the public key that stands beside it."""
    record = json.loads((private / "keys.json").read_text())["keys"][0]
    opened = subprocess.run(
        ["openssl", "pkey", "-passin", f"file:{private / 'machine.key'}", "-pubout", "-outform", "DER"],
        input=record["secret"].encode(), capture_output=True, check=True,
    )
    public = base64.b64decode(record["key"].split("+", 2)[2])[1:]
    assert opened.stdout.endswith(public), record["key"]


def test_published_logs_are_read_proven_and_verified(program):
    older = None
    for size in SIZES:
        folder = program.folder / str(size)
        keys = tools.run(program.example("publish_log"), folder, size).split()
        check_entries(folder, size)
        check_signatures(folder, keys)
        if older is not None:
            check_growth(folder, older)
        older = folder
    check_sealed_key(folder / "private")
    check_tampering(folder)
