"""A relay on loopback that holds back a client at a known point of its work."""
import contextlib
import socket
import threading
from typing import Self

from .processes import wait_for

BUFFER_BYTES = 1 << 16


class Valve:
    """Passes on the first bytes of each connection to a server, and the rest once it is opened.

    `sent_max` and `received_max` count the bytes of one connection as its client sees them. None means no limit.
    """

    def __init__(self, server: str, sent_max: int | None = None, received_max: int | None = None) -> None:
        host, port = server.split(":")
        self.server, self.sent_max, self.received_max = (host, int(port)), sent_max, received_max
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.holding, self.opened = threading.Event(), threading.Event()
        self.sockets = [self.listener]

    def __enter__(self) -> Self:
        threading.Thread(target=self.accept, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.open()
        for each in self.sockets:
            # Unlike closing a socket, this wakes the threads that wait for it.
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)
            each.close()

    def await_holding(self) -> None:
        wait_for("a connection to reach the limit of the valve", self.holding.is_set)

    def open(self) -> None:
        self.opened.set()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                self.sockets.append(client)
                self.sockets.append(server := socket.create_connection(self.server))
                for way in (client, server, self.sent_max), (server, client, self.received_max):
                    threading.Thread(target=self.copy, args=way, daemon=True).start()

    def copy(self, source: socket.socket, sink: socket.socket, left: int | None) -> None:
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(BUFFER_BYTES):
                if left is not None and len(data) > left:
                    sink.sendall(data[:left])
                    self.holding.set()
                    self.opened.wait()
                    data, left = data[left:], None
                elif left is not None:
                    left -= len(data)
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_WR)
