"""What a child of `fork` may not do once its parent has opened a database.

RocksDB has one pool of threads for the process, which outlives its databases. The child inherits the pool without the
threads: a database that it opened would wait for them, and joining them at its exit can crash it.
"""

import ctypes
import os

from ._errors import ForkError

_opener: int | None = None


def _exit_without_destructors() -> None:
    # Python has finished and flushed its files by the time that exit() calls these, the last one first.
    library = ctypes.CDLL(None)
    if hasattr(library, "on_exit"):
        library.on_exit(library["_exit"], None)
        library["__cxa_atexit"](library.fflush, None, None)


def before_opening() -> None:
    """Raises ForkError in such a child, and otherwise prepares for children to come."""
    global _opener
    if _opener is None:
        _opener = os.getpid()
        os.register_at_fork(after_in_child=_exit_without_destructors)
    elif _opener != os.getpid():
        raise ForkError("this process was forked from one that had opened a database; start it with the method 'spawn'")
