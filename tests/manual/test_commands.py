"""Runs the code blocks of the README and the guides, and compares their output with what the pages show.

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
import textwrap
from collections.abc import Iterator

import pytest

from tests.harness import tools
from tests.harness.program import ROOT

from .steps import Failure, Step, examples
from .terminal import Terminal

STEP_SECONDS_MAX = 180
PAGES = [ROOT / "README.md", *sorted(ROOT.glob("docs/guide/*.md"))]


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


@pytest.fixture(scope="module")
def environment(shared_program):
    """Puts the program on the path. The caller's settings, credentials and proxies are not passed on."""
    tools.require("Install openssl.", "openssl")
    work = shared_program.folder
    (work / "bin").mkdir()
    (work / "bin/retrograph").symlink_to(shared_program.path)
    path = f"{work / 'bin'}{os.pathsep}{os.environ['PATH']}"
    return {"PATH": path, "HOME": str(work), "TMPDIR": str(work), "USER": "reader", "TERM": "dumb", "TZ": "UTC"}


@pytest.fixture(scope="module")
def demo_case(shared_program, environment):
    folder = shared_program.folder / "case"
    folder.mkdir()
    with contextlib.ExitStack() as cleanup, attempt("The demo case cannot be loaded:"):
        Terminal(folder, environment, cleanup).run(Step(0, "bash", "retrograph demo --data ./demo-data"), None)
    return folder


def test_some_blocks_are_run():
    assert any(not (it.excuse or it.is_setup) for page in PAGES for it in examples(page.read_text(encoding="utf-8")))


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_a_page_shows_what_its_commands_print(page, demo_case, environment):
    folder = shutil.copytree(demo_case, demo_case.with_name(f"page-{PAGES.index(page)}"))
    with contextlib.ExitStack() as cleanup:
        terminal = Terminal(folder, environment, cleanup)
        for example in list(examples(page.read_text(encoding="utf-8"))):
            if example.excuse:
                print(f"line {example.line}: not run: {example.excuse}")
                continue
            for step in example.steps:
                with attempt(f"line {step.line}: {step.text}"):
                    terminal.run(step, example.until)
        with attempt("at the end of the page:"):
            terminal.finish()
