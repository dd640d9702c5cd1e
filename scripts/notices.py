#!/usr/bin/env python3
"""Writes the third-party notices for the program `retrograph` on Linux: the licence texts of all that is linked into it.

    scripts/notices.py [--static] FILE

It needs only Python's standard library and the Rust toolchain. It writes nothing if a crate or a library of the
console has no licence that deny.toml allows, or if a licence text cannot be found.
"""

import argparse
import json
import re
import subprocess
import sys
import textwrap
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
COMMON = Path("/usr/share/common-licenses")
LICENCE_FILE = re.compile(r"(un)?licen[cs]e|copying|copyright|notice", re.IGNORECASE)

# The C libraries that crates bundle, with the files that apply to the parts and licences that the program uses.
# Their other licence files are for tools, tests and alternatives. Other crates are searched in full.
BUNDLED = {
    "librocksdb-sys": ("RocksDB", ["rocksdb/LICENSE.Apache", "rocksdb/LICENSE.leveldb"]),
    "lz4-sys": ("LZ4", ["liblz4/lib/LICENSE"]),
    "tikv-jemalloc-sys": ("jemalloc", ["jemalloc/COPYING"]),
    "zstd-sys": ("Zstandard", ["zstd/LICENSE"]),
}

# Crates that are published without the licence text of their repository, with a crate of that repository which has it.
SIBLINGS = {"alloc-stdlib": "alloc-no-stdlib"}

HEADER = """\
Third-party notices for Retrograph

The program `retrograph` contains the following software. Each text is given once, after the list of all that it
applies to. Where a component offers a choice of licences, all texts that it comes with are given. The source of each
crate is available from https://crates.io under its name and version. The libraries of the console are npm packages.
"""

GLIBC = """\
This program is statically linked with the GNU C Library, Copyright (C) Free Software Foundation, Inc. and others. The
library and its use are covered by the GNU Lesser General Public License, version 2.1 or later, whose text is in this
file. Its source is available from https://sourceware.org/glibc/ and, with the changes of the distribution, as the
source package of the version named above. You may modify the library and link the program with your version: run
scripts/static.sh in the source of Retrograph on a system that has your version installed.
"""


class NoticeError(Exception):
    """The notices would be incomplete."""


@dataclass(frozen=True)
class Crate:
    name: str
    version: str
    licence: str
    authors: list[str]
    directory: Path


def run(*command: str) -> str:
    return subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def read(file: Path) -> str:
    return file.read_text(encoding="utf-8", errors="replace")


def linked_crates() -> list[Crate]:
    """The crates of others in the program, without those that only run during the build."""
    target = run("rustc", "--print", "host-tuple").split("-")[0] + "-unknown-linux-gnu"
    metadata = json.loads(run("cargo", "metadata", "--locked", "--format-version=1", f"--filter-platform={target}"))
    # The metadata has the features of the whole workspace; the tree has those of this program alone.
    selection = ["--package=retrograph-cli", f"--target={target}", "--edges=normal,no-proc-macro"]
    tree = run("cargo", "tree", "--locked", *selection, "--prefix=none", "--format={p}")
    linked = {tuple(line.split()[:2]) for line in tree.splitlines()}
    crates = [
        Crate(p["name"], p["version"], p["license"] or "", p["authors"], Path(p["manifest_path"]).parent)
        for p in metadata["packages"]
        if p["id"] not in metadata["workspace_members"] and (p["name"], f"v{p['version']}") in linked
    ]
    return sorted(crates, key=lambda crate: (crate.name, crate.version))


def chosen_licences(expression: str, allowed: list[str]) -> list[str] | None:
    """Allowed licences that satisfy an SPDX expression, if there are any. `/` is an old spelling of OR."""
    tokens = [token.strip() for token in re.split(r"([()/]|\bOR\b|\bAND\b)", expression) if token.strip()]

    def accept(*words: str) -> bool:
        return bool(tokens) and tokens[0] in words and bool(tokens.pop(0))

    def single() -> list[str] | None:
        if accept("("):
            inner = any_of()
            return inner if accept(")") else None
        name = tokens.pop(0) if tokens else ""
        return [name] if name in allowed else None

    def all_of() -> list[str] | None:
        found = single()
        while accept("AND"):
            other = single()
            found = found + other if found and other else None
        return found

    def any_of() -> list[str] | None:
        choices = [all_of()]
        while accept("OR", "/"):
            choices.append(all_of())
        # The text of the Apache licence is complete without a line of copyright.
        return ["Apache-2.0"] if ["Apache-2.0"] in choices else next(filter(None, choices), None)

    chosen = any_of()
    return None if tokens else chosen


def crate_notices(crate: Crate, allowed: list[str], standard: Path) -> Iterator[tuple[str, str]]:
    """Pairs of a component and a text. A crate that comes without a text gets the standard one of its licence."""
    title = f"{crate.name} {crate.version} ({crate.licence or 'no licence'})"
    chosen = chosen_licences(crate.licence, allowed)
    if chosen is None:
        raise NoticeError(f"{title} has no licence that deny.toml allows")
    library, bundled = BUNDLED.get(crate.name, ("", []))
    for name in bundled:
        yield f"{library}, bundled with {crate.name}", read(crate.directory / name)
    candidates = crate.directory.glob("*" if bundled else "**/*")
    files = sorted(file for file in candidates if file.is_file() and LICENCE_FILE.match(file.name) and file.suffix != ".rs")
    if crate.name in SIBLINGS:
        files = sorted(crate.directory.parent.glob(f"{SIBLINGS[crate.name]}-[0-9]*/LICENSE"))[-1:]
    for file in files:
        yield title, read(file)
    if any(file.parent == crate.directory or crate.name in SIBLINGS for file in files):
        return
    holders = ", ".join(re.sub(r"\s*<.*>", "", author) for author in crate.authors) or f"the authors of {crate.name}"
    for licence in chosen:
        file = standard / f"{licence}.txt"
        if not file.exists():
            raise NoticeError(f"{title} comes without a licence text, and there is no {file}")
        yield f"{title}, by {holders}", re.sub(r"<year> <(copyright holders|owner)>", holders, read(file))


def console_notices(allowed: list[str]) -> Iterator[tuple[str, str]]:
    """The libraries in the console's built files, from the list that is built with them."""
    file = ROOT / "server/console/dist/licenses.txt"
    _, *parts = re.split(r"^={80}\n(\S+ \S+) \((.+)\)\n-{80}\n", read(file), flags=re.MULTILINE)
    if not parts:
        raise NoticeError(f"{file} lists no libraries")
    for library, licence, text in zip(parts[0::3], parts[1::3], parts[2::3], strict=True):
        title = f"{library} ({licence}), in the console"
        if chosen_licences(licence, allowed) is None:
            raise NoticeError(f"{title} has no licence that deny.toml allows")
        yield title, text


def static_notices() -> Iterator[tuple[str, str]]:
    """The libraries of the build system, a Debian or a derivative, that scripts/static.sh links in."""
    glibc = "GNU C Library, " + run("dpkg-query", "--show", "--showformat=${source:Package} ${source:Version}", "libc6-dev")
    yield glibc, GLIBC
    yield glibc, read(Path("/usr/share/doc/libc6/copyright"))
    yield glibc, read(COMMON / "LGPL-2.1")


def notices(is_static: bool) -> Iterator[tuple[str, str]]:
    licences = tomllib.loads(read(ROOT / "deny.toml"))["licenses"]
    allowed, exceptions = licences["allow"], {entry["crate"]: entry["allow"] for entry in licences["exceptions"]}
    standard = Path(run("rustc", "--print", "sysroot")) / "share/doc/rust/licenses"
    if is_static:
        yield from static_notices()
        for name in ("GCC-exception-3.1", "GPL-3.0-or-later"):
            yield "libstdc++ and libgcc (GPL-3.0-or-later WITH GCC-exception-3.1)", read(standard / f"{name}.txt")
    apache = read(standard / "Apache-2.0.txt")
    yield "The Rust standard library (MIT OR Apache-2.0), by the Rust Project Developers", apache
    yield "The English stop words of Apache Lucene (Apache-2.0), by the Apache Software Foundation", apache
    yield "The stop words of Snowball", read(ROOT / "storage/text/src/analysis/stop/LICENSE-SNOWBALL")
    yield from console_notices(allowed)
    for crate in linked_crates():
        yield from crate_notices(crate, allowed + exceptions.get(crate.name, []), standard)


def render(pairs: Iterator[tuple[str, str]]) -> str:
    """Lists each text once. Texts that differ only in white space are the same."""
    groups: dict[str, tuple[str, list[str]]] = {}
    for component, text in pairs:
        _, components = groups.setdefault(" ".join(text.split()), (text, []))
        if component not in components:
            components.append(component)
    sections = [
        "\n".join(["=" * 80, *components, "-" * 80, textwrap.dedent(text).strip("\n"), ""]) for text, components in groups.values()
    ]
    return "\n".join([HEADER, *sections])


def main() -> None:
    parser = argparse.ArgumentParser(description="Writes the third-party notices for the program.")
    parser.add_argument("--static", action="store_true", help="include the system libraries that scripts/static.sh links in")
    parser.add_argument("file", type=Path, help="the file to write")
    arguments = parser.parse_args()
    try:
        arguments.file.write_text(render(notices(arguments.static)), encoding="utf-8")
    except (NoticeError, OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"notices: {error}")


if __name__ == "__main__":
    main()
