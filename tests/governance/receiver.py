"""An HTTP server on loopback that keeps the requests that it gets."""
import contextlib
import dataclasses
import http.server
import threading
from collections.abc import Callable, Iterator


@dataclasses.dataclass(frozen=True)
class Request:
    method: str
    path: str
    # Their names are in lower case.
    headers: dict[str, str]
    body: bytes


# The status, the type of the content, and the content.
Answer = tuple[int, str, bytes]


@contextlib.contextmanager
def receiving(answer: Callable[[Request], Answer]) -> Iterator[tuple[str, list[Request]]]:
    """Gives its address, and the list of the requests so far."""
    requests: list[Request] = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            headers = {name.lower(): value for name, value in self.headers.items()}
            request = Request(self.command, self.path, headers, self.rfile.read(int(headers.get("content-length", 0))))
            requests.append(request)
            status, kind, content = answer(request)
            self.send_response(status)
            self.send_header("Content-Type", kind)
            self.send_header("Content-Length", str(len(content)))
            self.send_header("Connection", "close")
            self.end_headers()
            self.wfile.write(content)

        do_POST = do_PUT = do_PATCH = do_GET

        def log_message(self, *_: object, **__: object) -> None:
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}", requests
        finally:
            server.shutdown()
