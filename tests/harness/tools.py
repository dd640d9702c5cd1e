"""The tools and data of others. What is missing and cannot be installed makes a test skip."""
import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
from collections.abc import Iterable
from typing import Any, NoReturn

import pytest

from .program import ROOT, TARGET

# Neither a client's test nor a silent network may keep a suite waiting for longer.
RUN_SECONDS_MAX = 300
NODE = "Install Node.js 26 or newer, with npm."
JAVA = "Install JDK 25 and Maven 3.10, or newer."
TEST_TOOLS = "Run scripts/test_tools.sh as root."


def skip(reason: str, remedy: str) -> NoReturn:
    """Ends the test or subtest. conftest.py passes both texts to scripts/skips.sh."""
    pytest.skip(f"{reason}\n{remedy}")


def require(remedy: str, *commands: str) -> None:
    if missing := [command for command in commands if not shutil.which(command)]:
        skip(f"These commands are missing: {', '.join(missing)}.", remedy)


def data_set(name: str, files: Iterable[str]) -> pathlib.Path:
    folder = pathlib.Path(os.environ.get("DATA_DIR", ROOT.parent / "shared/data")).resolve() / name
    if missing := [file for file in files if not (folder / file).is_file()]:
        skip(f"{folder} lacks {', '.join(missing)}.", "Set DATA_DIR to the folder with the public data sets.")
    return folder


def attempt(*command: object, timeout: float = RUN_SECONDS_MAX, **how: Any) -> subprocess.CompletedProcess[str]:
    return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=timeout, check=False, **how)


def run(*command: object, **how: Any) -> str:
    """Runs a command that has to succeed, and returns its output."""
    done = attempt(*command, **how)
    assert done.returncode == 0, f"{done.args} exits with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done.stdout


def download(remedy: str, *command: object, **how: Any) -> None:
    """Runs a command that needs a registry. A failure makes the test skip, unless it comes from the Java compiler."""
    try:
        done = attempt(*command, **how)
    except subprocess.TimeoutExpired as error:
        skip(f"{error}.", remedy)
    assert "COMPILATION ERROR" not in done.stdout, done.stdout
    if done.returncode:
        print(done.stdout, done.stderr)
        skip(f"`{' '.join(done.args)}` fails.", remedy)


def installed(name: str, source: pathlib.Path, patterns: list[str], remedy: str, *command: str) -> pathlib.Path:
    """Copies files to a folder of the target directory, and runs a command there, unless it has already run on such files."""
    place = TARGET / name
    files = sorted(file for pattern in patterns for file in source.glob(pattern) if file.is_file())
    stamp = hashlib.sha256(repr([command, *((file.relative_to(source), file.read_bytes()) for file in files)]).encode()).hexdigest()
    place.parent.mkdir(parents=True, exist_ok=True)
    # Suites that run side by side may need the same packages.
    with open(f"{place}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (place / "installed").exists() or (place / "installed").read_text() != stamp:
            shutil.rmtree(place, ignore_errors=True)
            for file in files:
                copy = place / file.relative_to(source)
                copy.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(file, copy)
            download(remedy, *command, cwd=place)
            (place / "installed").write_text(stamp)
    return place


def node_project(name: str, folder: str) -> pathlib.Path:
    """A copy of the JavaScript in a folder of the repository, with its packages."""
    require(NODE, "node", "npm")
    if int(run("node", "--version")[1:].split(".")[0]) < 26:
        skip("Node.js is older than 26.", NODE)
    command = ["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"]
    return installed(name, ROOT / folder, ["*.mjs", "*.json"], "Let npm reach its registry.", *command)


def maven_project(name: str, folder: str, *goals: str) -> pathlib.Path:
    """The folder `target` of a copy of a Maven project. The libraries are in its subfolder `dependency`."""
    require(JAVA, "mvn", "javac")
    command = ["mvn", "-q", "-B", *goals, "dependency:copy-dependencies"]
    return installed(name, ROOT / folder, ["pom.xml", "src/**/*"], "Let Maven reach its repository.", *command) / "target"


def python_environment(name: str, folder: str) -> pathlib.Path:
    """The interpreter of an environment with the locked packages of a folder of the repository."""
    remedy = f"Install Python {(ROOT / '.python-version').read_text().strip()} with its venv module, and let pip reach its registry."
    download(remedy, ROOT / "scripts/python_environment.sh", TARGET / name, ROOT / folder / "requirements.txt", timeout=1200)
    return TARGET / name / "bin/python"


def certify(folder: pathlib.Path) -> list[str]:
    """Writes authority.pem and a certificate for localhost, and returns the options with which a server uses them."""
    require("Install openssl.", "openssl")
    (folder / "server.ext").write_text(
        "subjectAltName=DNS:localhost,IP:127.0.0.1\nbasicConstraints=critical,CA:FALSE\nextendedKeyUsage=serverAuth\n"
    )
    key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    authority = "-subj /CN=Authority -addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,keyCertSign"
    for command in (
        f"req -x509 {key} -days 2 {authority} -keyout authority.key -out authority.pem",
        f"req {key} -subj /CN=localhost -keyout server.key -out server.csr",
        "x509 -req -in server.csr -CA authority.pem -CAkey authority.key -set_serial 1 -days 2 -extfile server.ext -out server.pem",
    ):
        run("openssl", *command.split(), cwd=folder)
    return ["--tls-certificate", str(folder / "server.pem"), "--tls-key", str(folder / "server.key")]
