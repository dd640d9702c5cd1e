"""An S3 bucket in memory, whose uploads wait until they are allowed."""
import hashlib
import http.server
import re
import threading
import urllib.parse
from http import HTTPStatus
from typing import Self

NAME = "history"
MODIFIED = "Thu, 01 Jan 2026 00:00:00 GMT"


class Bucket(http.server.ThreadingHTTPServer):
    """It has as much of S3 as a move of cold history needs, and checks no signature."""

    url = f"s3://{NAME}/cold"

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Request)
        self.objects: dict[str, bytes] = {}
        self.is_awaited, self.is_open = threading.Event(), threading.Event()

    def __enter__(self) -> Self:
        threading.Thread(target=self.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.is_open.set()
        self.shutdown()
        self.server_close()

    def credentials(self) -> str:
        """The text of a file of credentials."""
        endpoint = f"http://127.0.0.1:{self.server_port}"
        return f"AWS_ENDPOINT={endpoint}\nAWS_REGION=test\nAWS_ACCESS_KEY_ID=test\nAWS_SECRET_ACCESS_KEY=test\n"


class Request(http.server.BaseHTTPRequestHandler):
    server: Bucket

    def log_message(self, *_: object, **__: object) -> None:
        pass

    @property
    def key(self) -> str:
        return urllib.parse.unquote(urllib.parse.urlsplit(self.path).path).removeprefix(f"/{NAME}").lstrip("/")

    def answer(self, status: HTTPStatus, body: bytes = b"", content_range: str | None = None) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("ETag", hashlib.sha256(self.server.objects.get(self.key, b"")).hexdigest())
        self.send_header("Last-Modified", MODIFIED)
        if content_range:
            self.send_header("Content-Range", content_range)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def do_PUT(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.server.is_awaited.set()
        self.server.is_open.wait()
        self.server.objects[self.key] = body
        self.answer(HTTPStatus.OK)

    def do_GET(self) -> None:
        if not self.key:
            # A move lists the objects only to delete leftovers, which may stay here.
            self.answer(HTTPStatus.OK, b"<ListBucketResult></ListBucketResult>")
        elif (body := self.server.objects.get(self.key)) is None:
            self.answer(HTTPStatus.NOT_FOUND)
        elif wanted := re.fullmatch(r"bytes=(\d+)-(\d+)", self.headers.get("Range", "")):
            first, last = int(wanted[1]), min(int(wanted[2]), len(body) - 1)
            self.answer(HTTPStatus.PARTIAL_CONTENT, body[first : last + 1], f"bytes {first}-{last}/{len(body)}")
        else:
            self.answer(HTTPStatus.OK, body)

    do_HEAD = do_GET
