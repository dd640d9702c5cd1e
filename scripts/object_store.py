#!/usr/bin/env python3
"""Runs an object store for tests on the loopback address, until standard input ends.

    scripts/object_store.py s3       # SeaweedFS, with the buckets `plain` and `locked` (Object Lock)
    scripts/object_store.py azure    # Azurite, with the container `plain`

Once the store answers, its credentials are printed as lines of the form NAME=value, followed by an empty line. A store that is
not on the path is installed into the user's cache, with micromamba or npm. The exit code is 3 if that is not possible.
"""

import base64
import fcntl
import hashlib
import hmac
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable
from contextlib import ExitStack
from email.utils import formatdate
from pathlib import Path

SEAWEEDFS = "4.18"
AZURITE = "3.38.0"
CACHE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "retrograph"
USER = "test"
SECRET = base64.b64encode(b"only for tests on this machine").decode()
START_SECONDS = 120
RETENTION = (
    "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>"
    "<Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>"
)

# The command that starts a store, what creates its buckets, and its credentials.
Store = tuple[list[str], Callable[[], None], dict[str, str]]


def installed(name: str, place: Path, program: Path, install: list[str]) -> str:
    """The path of a program, which is installed unless it is there. Several tests may ask at once."""
    if found := shutil.which(name):
        return found
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(f"{place}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (place / "installed").exists():
            shutil.rmtree(place, ignore_errors=True)
            if not shutil.which(install[0]) or subprocess.run(install, stdout=sys.stderr, check=False).returncode != 0:
                print(f"{name} cannot be installed with {install[0]}", file=sys.stderr)
                sys.exit(3)
            (place / "installed").touch()
    return str(program)


def free_ports(count: int) -> list[int]:
    """Ports below those that the system gives to connections, and apart from those of other tests."""
    ports: list[int] = []
    with ExitStack() as held:
        while len(ports) < count:
            port = 12_000 + int.from_bytes(os.urandom(2), "big") % 7_000
            try:
                held.enter_context(socket.socket()).bind(("127.0.0.1", port))
            except OSError:
                continue
            ports.append(port)
    return ports


def seaweedfs(folder: Path) -> Store:
    place = CACHE / f"seaweedfs-{SEAWEEDFS}"
    install = ["micromamba", "create", "--yes", "--quiet", "--prefix", str(place), "--override-channels"]
    weed = installed("weed", place, place / "bin/weed", [*install, "--channel", "conda-forge", f"seaweedfs={SEAWEEDFS}"])
    credentials = [{"accessKey": USER, "secretKey": SECRET}]
    identity = {"name": USER, "credentials": credentials, "actions": ["Admin", "Read", "Write", "List"]}
    (folder / "s3.json").write_text(json.dumps({"identities": [identity]}))
    names = [f"{part}.port{kind}" for part in ("s3", "master", "volume", "filer") for kind in ("", ".grpc")]
    ports = dict(zip(names, free_ports(len(names)), strict=True))
    command = [weed, "server", f"-dir={folder}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.peers=none"]
    command += ["-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=100", "-volume.preStopSeconds=0"]
    command += ["-s3", "-s3.port.iceberg=0", f"-s3.config={folder}/s3.json"]
    command += [f"-{name}={port}" for name, port in ports.items()]
    endpoint = f"http://127.0.0.1:{ports['s3.port']}"

    def put(path: str, *more: str) -> None:
        curl = ["curl", "--silent", "--noproxy", "*", "--output", os.devnull, "--write-out", "%{http_code}", "--request", "PUT"]
        curl += ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{USER}:{SECRET}"]
        curl += ["--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD", *more, f"{endpoint}/{path}"]
        status = subprocess.run(curl, capture_output=True, text=True, check=False).stdout
        # 409 says that an earlier attempt has made the bucket.
        if status not in ("200", "409"):
            raise OSError(f"PUT {path}: status {status}")

    def prepare() -> None:
        put("plain")
        put("locked", "--header", "x-amz-bucket-object-lock-enabled: true")
        put("locked?object-lock=", "--header", "content-type: application/xml", "--data-binary", RETENTION)
        put("plain/ready", "--header", "content-type: text/plain", "--data-binary", "the volumes take data")

    return command, prepare, {"AWS_ENDPOINT_URL": endpoint, "AWS_ACCESS_KEY_ID": USER, "AWS_SECRET_ACCESS_KEY": SECRET}


def azurite(_folder: Path) -> Store:
    place = CACHE / f"azurite-{AZURITE}"
    install = ["npm", "install", "--silent", "--ignore-scripts", "--prefix", str(place), f"azurite@{AZURITE}"]
    program = installed("azurite-blob", place, place / "node_modules/.bin/azurite-blob", install)
    [port] = free_ports(1)
    os.environ["AZURITE_ACCOUNTS"] = f"{USER}:{SECRET}"
    command = [program, "--blobHost", "127.0.0.1", "--blobPort", str(port), "--inMemoryPersistence", "--silent"]
    command += ["--disableTelemetry", "--skipApiVersionCheck"]
    endpoint = f"http://127.0.0.1:{port}/{USER}"

    def prepare() -> None:
        headers = {"x-ms-date": formatdate(usegmt=True), "x-ms-version": "2023-11-03"}
        # Shared Key authorization: the method, eleven empty standard headers, the others, and the resource.
        lines = ["PUT", *[""] * 11, *(f"{name}:{value}" for name, value in headers.items())]
        signed = "\n".join([*lines, f"/{USER}/{USER}/plain", "restype:container"])
        signature = base64.b64encode(hmac.digest(base64.b64decode(SECRET), signed.encode(), hashlib.sha256)).decode()
        headers["Authorization"] = f"SharedKey {USER}:{signature}"
        request = urllib.request.Request(f"{endpoint}/plain?restype=container", headers=headers, method="PUT")
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).close()

    credentials = {"AZURE_STORAGE_ACCOUNT_NAME": USER, "AZURE_STORAGE_ACCOUNT_KEY": SECRET}
    return command, prepare, {"AZURE_STORAGE_ENDPOINT": endpoint, **credentials}


def serve(store: Callable[[Path], Store], folder: Path) -> None:
    command, prepare, credentials = store(folder)
    with open(folder / "log", "w") as log:
        server = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=folder)
    try:
        end = time.monotonic() + START_SECONDS
        while True:
            try:
                prepare()
                break
            except OSError as error:
                if server.poll() is not None or time.monotonic() > end:
                    sys.exit(f"the store does not answer: {error}\n{(folder / 'log').read_text()[-2000:]}")
                time.sleep(0.2)
        print("".join(f"{name}={value}\n" for name, value in credentials.items()), flush=True)
        sys.stdin.read()
    finally:
        server.kill()
        server.wait()


def main() -> None:
    stores: dict[str, Callable[[Path], Store]] = {"s3": seaweedfs, "azure": azurite}
    if len(sys.argv) != 2 or sys.argv[1] not in stores:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as folder:
        serve(stores[sys.argv[1]], Path(folder))


if __name__ == "__main__":
    main()
