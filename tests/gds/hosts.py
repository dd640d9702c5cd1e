"""HTTPS servers on the loopback address, with a certificate of an authority made for the run."""
import contextlib
import dataclasses
import datetime
import http.server
import ipaddress
import pathlib
import ssl
import threading
from collections.abc import Iterator
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

LOOPBACK = "127.0.0.1"


def certify(folder: pathlib.Path, name: str) -> tuple[pathlib.Path, ssl.SSLContext]:
    """The file of a new authority, and the context of a server that it vouches for."""
    authority_key, key = ec.generate_private_key(ec.SECP256R1()), ec.generate_private_key(ec.SECP256R1())
    now, day, pem = datetime.datetime.now(datetime.UTC), datetime.timedelta(days=1), serialization.Encoding.PEM

    def signed(subject: str, own: ec.EllipticCurvePrivateKey, extension: x509.ExtensionType) -> bytes:
        issuer, holder = (x509.Name.from_rfc4514_string(f"CN={text}") for text in (name, subject))
        builder = x509.CertificateBuilder(issuer, holder, own.public_key(), x509.random_serial_number())
        builder = builder.not_valid_before(now - day).not_valid_after(now + day).add_extension(extension, critical=False)
        return bytes(builder.sign(authority_key, hashes.SHA256()).public_bytes(pem))

    authority, server = folder / f"{name}.pem", folder / f"{name}-server.pem"
    authority.write_bytes(signed(name, authority_key, x509.BasicConstraints(ca=True, path_length=0)))
    certificate = signed("files", key, x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address(LOOPBACK))]))
    server.write_bytes(certificate + key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(server)
    return authority, context


@dataclasses.dataclass(frozen=True)
class Answer:
    body: bytes = b""
    status: int = 200
    headers: dict[str, str] = dataclasses.field(default_factory=dict)
    # A body in chunks does not say beforehand how long it is.
    is_chunked: bool = False


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Host

    def do_GET(self) -> None:
        self.server.requests.append(self.path)
        answer = self.server.answers.get(self.path, Answer(status=404))
        body, headers = answer.body, {"Content-Length": str(len(answer.body))}
        if answer.is_chunked:
            body, headers = b"%x\r\n%b\r\n0\r\n\r\n" % (len(body), body), {"Transfer-Encoding": "chunked"}
        self.send_response(answer.status)
        for name, value in (headers | answer.headers | {"Connection": "close"}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:
        """`Host.requests` is the log."""


class Host(http.server.ThreadingHTTPServer):
    """Answers by path, and records every connection and request."""

    def __init__(self, context: ssl.SSLContext) -> None:
        super().__init__((LOOPBACK, 0), Handler)
        self.context = context
        self.address = f"{LOOPBACK}:{self.server_port}"
        self.answers: dict[str, Answer] = {}
        self.requests: list[str] = []
        self.connections = 0

    def offer(self, path: str, answer: Answer) -> str:
        """Returns the URL."""
        self.answers[path] = answer
        return f"https://{self.address}{path}"

    def redirect(self, path: str, location: str, status: int = 302) -> str:
        return self.offer(path, Answer(status=status, headers={"Location": location}))

    def finish_request(self, request: Any, client_address: Any) -> None:
        self.connections += 1
        # A client that refuses the certificate or the size hangs up.
        with contextlib.suppress(OSError), self.context.wrap_socket(request, server_side=True) as secured:
            super().finish_request(secured, client_address)


@contextlib.contextmanager
def hosting(context: ssl.SSLContext) -> Iterator[Host]:
    with Host(context) as host:
        threading.Thread(target=host.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield host
        finally:
            host.shutdown()
