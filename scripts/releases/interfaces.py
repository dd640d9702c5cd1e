"""Prints the settings and client interfaces of a release, as `retrograph upgrade plan` embeds them.

    python3 scripts/releases/interfaces.py COMMIT >client/cli/src/upgrade/releases/COMMIT.tsv

Each line has a kind, a name and, for a setting, its default. They are read from the generated pages and the sources of that commit.
"""

import re
import subprocess
import sys
from collections.abc import Iterator


def git(*arguments: str) -> str:
    return subprocess.run(["git", *arguments], check=True, capture_output=True, text=True).stdout


def lines(commit: str) -> Iterator[tuple[str, str, str]]:
    for row in git("show", f"{commit}:docs/reference/configuration.md").splitlines():
        if setting := re.match(r"\| `([a-z_.]+)`<br>[^|]*\|[^|]*\| (?:`([^`]*)`|not set) \|", row):
            yield "setting", setting[1], setting[2] or "not set"
    kind = "function"
    for row in git("show", f"{commit}:docs/reference/functions.md").splitlines():
        if row == "## Procedures":
            kind = "procedure"
        if signature := re.match(r"\| `([\w.]+)\(", row):
            yield kind, signature[1], ""
    for path in git("ls-tree", "-r", "--name-only", commit, "server/proto/proto/retrograph").splitlines():
        for service, body in re.findall(r"^service (\w+) \{(.*?)^\}", git("show", f"{commit}:{path}"), re.MULTILINE | re.DOTALL):
            for method in re.findall(r"^ *rpc (\w+)", body, re.MULTILINE):
                yield "gRPC method", f"{service}.{method}", ""
    versions = git("show", f"{commit}:server/bolt/src/version.rs").split("pub const SUPPORTED")[1].split("];")[0]
    for major, minor in re.findall(r"Version::new\((\d+), (\d+)\)", versions):
        yield "Bolt version", f"{major}.{minor}", ""


if __name__ == "__main__":
    for fields in sorted(set(lines(sys.argv[1]))):
        print("\t".join(fields).rstrip())
