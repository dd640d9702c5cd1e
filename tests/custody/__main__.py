"""Runs both parts of the suite. PYTHONPATH must name scripts/ and examples/escrow/."""
import pathlib
import sys
import tempfile

from tests.harness.program import Program

from . import erasure, escrow

if len(sys.argv) != 2:
    sys.exit("usage: python -m tests.custody PROGRAM")
for part in (escrow, erasure):
    with tempfile.TemporaryDirectory() as folder:
        part.check(Program(pathlib.Path(sys.argv[1]).resolve(), pathlib.Path(folder)))
