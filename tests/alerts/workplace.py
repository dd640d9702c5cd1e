"""A temporary folder for the program under test."""
import contextlib
import os
import pathlib
import signal
import sys
import tempfile
from collections.abc import Iterator

from tests.harness.program import Program


@contextlib.contextmanager
def opened(path: pathlib.Path) -> Iterator[Program]:
    # The caller's settings could name another server or a collector of traces.
    for name in [name for name in os.environ if name.startswith("RETROGRAPH_")]:
        del os.environ[name]
    # Unwinding stops the servers and removes the folder.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("The check was terminated."))
    with tempfile.TemporaryDirectory() as folder:
        yield Program(path.resolve(), pathlib.Path(folder))
