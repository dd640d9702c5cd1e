"""Installs the drivers under the target directory. Each function returns the command that runs a program of examples/."""
import os
import re

from tests.harness import tools
from tests.harness.program import ROOT, TARGET, Program

Command = list[object]


def variables(program: Program, uri: str, graph: str) -> dict[str, str]:
    """The environment in which the programs log in as the first administrator."""
    user, password = program.credential.split(":", 1)
    return os.environ | {"BOLT_URI": uri, "BOLT_USER": user, "BOLT_PASSWORD": password, "GRAPH": graph}


def python(script: str, packages: str | None = None) -> Command:
    """The packages are those of the script's own folder, unless another one is named."""
    packages = packages or script.split("/")[0]
    interpreter = tools.python_environment(f"drivers/{packages}", f"examples/{packages}")
    return [interpreter, "-u", "-W", "ignore", ROOT / "examples" / script]


def javascript(script: str, *options: str) -> Command:
    folder, name = script.split("/")
    return ["node", *options, tools.node_project(f"drivers/{folder}", f"examples/{folder}") / name]


def go(version: str, *arguments: str) -> Command:
    tools.require("Install Go 1.27 or newer.", "go")
    command: Command = ["go", "-C", ROOT / "examples/go" / version]
    tools.download("Install Go 1.27 or newer, and let it reach its module proxy.", *command, "mod", "download")
    return [*command, *arguments]


def java(version: str, name: str) -> Command:
    built = tools.maven_project(f"drivers/java-{version}", "examples/java", f"-Ddriver.version={version}", "compile")
    # The programs do little work each, so compiling them well would take longer than it saves.
    return ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{built}/classes:{built}/dependency/*", f"example.{name}"]


def cypher_shell(script: str) -> Command:
    built = tools.maven_project("drivers/cypher-shell", "examples/cypher-shell")
    launcher = built / "cypher-shell"
    launcher.write_text(f'#!/bin/sh\nexec java -XX:TieredStopAtLevel=1 -cp "{built}/dependency/*" org.neo4j.shell.Main "$@"\n')
    launcher.chmod(0o755)
    return ["env", f"PATH={built}:{os.environ['PATH']}", ROOT / "examples/cypher-shell" / script]


def rust(name: str) -> Command:
    tools.require("Install Rust with rustup.", "cargo")
    place, manifest = TARGET / "drivers/rust", ROOT / "examples/rust/Cargo.toml"
    done = tools.attempt("cargo", "build", "-q", "--locked", "--manifest-path", manifest, "--target-dir", place, timeout=1200)
    if done.returncode and re.search("failed to (download|get|fetch|load source|query)", done.stderr):
        tools.skip("The crates of examples/rust cannot be downloaded.", "Let cargo reach its registry.")
    assert done.returncode == 0, done.stderr
    return [place / "debug" / name]
