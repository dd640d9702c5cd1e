"""Processes that listen on loopback, their ports, and waiting for them."""
import contextlib
import pathlib
import random
import re
import signal
import socket
import subprocess
import time
import urllib.request
from collections.abc import Callable, Sequence
from typing import Any, Self

SECONDS_MAX = 120
# These lie below the ports of the object stores (from 12000), of the Rust tests (from 20000) and of outgoing connections.
PORTS = range(10_000, 12_000)
# A proxy that the environment names must not get the requests.
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))

reservations: list[socket.socket] = []


def wait_for(what: str, is_there: Callable[[], object], seconds_max: float = SECONDS_MAX) -> None:
    deadline = time.monotonic() + seconds_max
    while not is_there():
        assert time.monotonic() < deadline, f"waited {seconds_max} seconds for {what}"
        time.sleep(0.1)


def free_port() -> int:
    """A TCP port for a server that cannot choose its own, or that keeps it across restarts.

    This process holds the UDP port of the same number until it ends, which keeps other suites from choosing it.
    """
    for port in random.sample(PORTS, len(PORTS)):
        with contextlib.suppress(OSError), contextlib.ExitStack() as unless_free:
            reservation = unless_free.enter_context(socket.socket(type=socket.SOCK_DGRAM))
            reservation.bind(("127.0.0.1", port))
            socket.create_server(("127.0.0.1", port)).close()
            reservations.append(reservation)
            unless_free.pop_all()
            return port
    raise OSError(f"no port in {PORTS} is free")


def answers(url: str) -> bool:
    try:
        DIRECT.open(url, timeout=SECONDS_MAX).close()
    except OSError:
        return False
    return True


class Process:
    """A server that appends to a log, and can be started again. In a `with` block it runs, and is killed at the end.

    `ready` is a regular expression for its output, or a condition. `how` holds further arguments of `Popen`.
    """

    start_seconds_max = SECONDS_MAX

    def __init__(self, command: Sequence[object], log: pathlib.Path, ready: str | Callable[[], bool] = "", **how: Any) -> None:
        self.command, self.log, self.ready, self.how = command, log, ready, how
        self.child: subprocess.Popen[bytes] | None = None
        self.log_start = 0

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    @property
    def output(self) -> str:
        """What it has printed since it was last started."""
        return self.log.read_bytes()[self.log_start :].decode(errors="replace")

    def start(self) -> None:
        with self.log.open("ab") as log:
            self.log_start = log.tell()
            command = [str(word) for word in self.command]
            self.child = subprocess.Popen(command, **{"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, **self.how})
        try:
            if isinstance(self.ready, str):
                self.await_output(self.ready)
            else:
                self.await_condition("to be ready", self.ready)
        except BaseException:
            self.kill()
            raise

    def assert_running(self) -> None:
        assert self.child and self.child.poll() is None, f"{self.command[0]} has ended:\n{self.output}"

    def await_condition(self, what: str, holds: Callable[[], object], seconds_max: float | None = None) -> None:
        def is_there() -> object:
            self.assert_running()
            return holds()

        wait_for(f"{self.command[0]} {what}", is_there, seconds_max or self.start_seconds_max)

    def await_output(self, pattern: str) -> str:
        """Waits for a regular expression, and returns the text of its group, or else of the whole match."""
        self.await_condition(f"to print `{pattern}`", lambda: re.search(pattern, self.output))
        return str(re.findall(pattern, self.output)[0])

    def send_signal(self, number: int) -> None:
        assert self.child
        self.child.send_signal(number)

    def stop(self, number: int = signal.SIGTERM) -> int:
        """Asks it to end, and returns its exit status."""
        assert self.child
        try:
            self.child.send_signal(number)
            return self.child.wait(SECONDS_MAX)
        finally:
            self.kill()

    def kill(self) -> None:
        if self.child:
            self.child.kill()
            self.child.wait()
            self.child = None
