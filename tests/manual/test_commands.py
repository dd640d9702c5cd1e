#!/usr/bin/env python3
"""Runs the code blocks of the README and the guides, and compares their output with what the pages show.

    scripts/python.sh -m tests.manual.test_commands target/debug/retrograph [PAGE…]

Each page gets a temporary directory with the demo case in ./demo-data, and its blocks run there in order. Code inside a
sentence is not run. A block that is fenced as `python` is a Python program. In other blocks, the first line of each paragraph
decides what the paragraph is:

    $ retrograph info               a transcript: commands after `$ `, statements after a prompt, and their output
    MATCH (n) RETURN n;             statements for the `retrograph shell` that the page started last
    a table                         the output of the paragraph before it
    anything else                   commands for bash

Every step must succeed, unless the output that the page shows begins with `error`. Output is compared only where the page
shows it. Write `…` for anything that varies, such as a time, an id or a hash. Spacing and port numbers are ignored. The demo
case is the same on every machine, so its own times and ids are compared exactly.

`$ cat FILE` creates the file from the output shown. `retrograph serve` keeps running until the next one or the end of the
page. It listens on free ports of 127.0.0.1, whatever the page says, and every URL is redirected to it. The shell is closed
before each command for bash, and opened again for the next statement.

A page can contain these HTML comments:

    <!-- not run: REASON -->        The next block is not run.
    <!-- run until: COMMAND -->     The next block does not end by itself, and is stopped once COMMAND succeeds.
    <!-- setup: COMMANDS -->        These steps do what the text around them asks of the reader.
    <!-- setup python: CODE -->     The same in Python.
"""
import contextlib
import os
import shutil
import signal
import sys
import tempfile
import textwrap
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from pages import ROOT

from .steps import Example, Failure, Step, examples
from .terminal import Terminal

STEP_SECONDS_MAX = 180


@contextlib.contextmanager
def attempt(description: str) -> Iterator[None]:
    """Limits the time of a step, and puts its description before the message of a failure."""

    def expire(*_: object) -> None:
        raise Failure(f"the step did not end within {STEP_SECONDS_MAX} seconds")

    signal.signal(signal.SIGALRM, expire)
    signal.alarm(STEP_SECONDS_MAX)
    try:
        yield
    except (Failure, ValueError) as error:
        raise Failure(f"{description}\n{textwrap.indent(str(error).rstrip(), '    ')}") from error
    finally:
        signal.alarm(0)


def environment_in(work: Path, program: Path) -> dict[str, str]:
    """Puts the program on the path. The caller's settings, credentials and proxies are not passed on."""
    (work / "bin").mkdir()
    (work / "bin/retrograph").symlink_to(program)
    path = f"{work / 'bin'}{os.pathsep}{os.environ['PATH']}"
    return {"PATH": path, "HOME": str(work), "TMPDIR": str(work), "USER": "reader", "TERM": "dumb", "TZ": "UTC"}


def run_page(name: str, page: list[Example], terminal: Terminal, counts: Counter[str]) -> None:
    for example in page:
        if reason := example.excuse:
            print(f"{name}:{example.line}: not run: {reason}")
            counts["not run"] += 1
            continue
        for step in example.steps:
            with attempt(f"line {step.line}: {step.text}"):
                terminal.run(step, example.until)
            counts["outputs"] += bool(step.output)
        counts["ran"] += not example.is_setup
    with attempt("at the end of the page:"):
        terminal.finish()


def check(pages: list[Path], program: Path, work: Path) -> bool:
    environment = environment_in(work, program)
    (work / "case").mkdir()
    with contextlib.ExitStack() as cleanup, attempt("The demo case cannot be loaded:"):
        Terminal(work / "case", environment, cleanup).run(Step(0, "bash", "retrograph demo --data ./demo-data"), None)
    counts: Counter[str] = Counter()
    for number, page in enumerate(pages):
        name, began = os.path.relpath(page), time.monotonic()
        folder = shutil.copytree(work / "case", work / f"page-{number}")
        try:
            with contextlib.ExitStack() as cleanup:
                run_page(name, list(examples(page.read_text(encoding="utf-8"))), Terminal(folder, environment, cleanup), counts)
            print(f"{name}: passed in {time.monotonic() - began:.1f} s", flush=True)
        except Failure as failure:
            print(f"{name}: FAILED: {failure}", flush=True)
            counts["failed"] += 1
    print(
        f"{counts['ran']} blocks ran, {counts['outputs']} outputs were compared, and {counts['not run']} blocks are marked as "
        f"not run. {counts['failed']} of {len(pages)} pages failed."
    )
    return counts["ran"] > 0 and counts["failed"] == 0


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    pages = [Path(name) for name in sys.argv[2:]] or [ROOT / "README.md", *sorted(ROOT.glob("docs/guide/*.md"))]
    # Unwinding stops the servers and removes the directory.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("The check was terminated."))
    try:
        with tempfile.TemporaryDirectory() as work:
            sys.exit(0 if check(pages, Path(sys.argv[1]).resolve(), Path(work)) else 1)
    except Failure as failure:
        sys.exit(str(failure))


if __name__ == "__main__":
    main()
