"""Copies of case folders, and what `retrograph check` says about them."""
import dataclasses
import pathlib
import shutil
import subprocess
from collections.abc import Sequence
from xml.etree import ElementTree

from tests.harness import tools
from tests.harness.program import ROOT, Program


@dataclasses.dataclass(frozen=True)
class Result:
    """The exit code, and the checks of the JUnit XML: the names of those that passed, and the messages of the others."""

    code: int
    passed: list[str]
    failed: dict[str, str]


def copy(case: str, program: Program) -> pathlib.Path:
    """Copies a folder of the repository, in place of the copy before it."""
    folder = program.folder / "case"
    shutil.rmtree(folder, ignore_errors=True)
    shutil.copytree(ROOT / case, folder)
    return folder


def attempt(program: Program, folder: pathlib.Path, *options: str, wrapper: Sequence[str] = ()) -> subprocess.CompletedProcess[str]:
    return tools.attempt(*wrapper, program.path, "check", folder, *options, cwd=folder.parent)


def check(program: Program, folder: pathlib.Path, wrapper: Sequence[str] = ()) -> Result:
    report = folder / "results.xml"
    done = attempt(program, folder, "--junit", str(report), wrapper=wrapper)
    assert report.exists(), f"check exits with {done.returncode} and writes no report:\n{done.stdout}{done.stderr}"
    (suite,) = ElementTree.parse(report).getroot().findall("testsuite")
    passed, failed = [], {}
    for case in suite.findall("testcase"):
        if (failure := case.find("failure")) is not None:
            failed[case.attrib["name"]] = failure.attrib["message"]
        elif case.find("skipped") is None:
            passed.append(case.attrib["name"])
    counts = int(suite.attrib["tests"]), int(suite.attrib["failures"])
    assert counts == (len(suite), len(failed)), f"the counts of the report are wrong:\n{report.read_text()}"
    return Result(done.returncode, passed, failed)
