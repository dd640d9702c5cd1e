"""Checks `adapter test` with the reference adapters and their fixtures, and with adapters that break the contract."""
import shutil
from xml.etree import ElementTree

import pytest

from tests.harness.program import Program

from .graphs import ADAPTERS, licence_of, read, write

LICENCE = "the licence is on the list"
CHECKS = {
    LICENCE,
    "the fixtures load",
    "expected result 1",
    "two runs give the same graph",
    "a further run changes nothing",
    "a killed run ends the same",
    "the rate limit holds",
    "the throughput holds",
}


def failures(program: Program, report: str) -> set[str]:
    """The failed checks of a JUnit report, in which none may be missing or skipped."""
    suite = ElementTree.parse(program.folder / report).getroot()
    cases = {case.attrib["name"]: case for case in suite.iter("testcase")}
    failed = {name for name, case in cases.items() if case.find("failure") is not None}
    assert CHECKS <= cases.keys(), f"{report} lacks {CHECKS - cases.keys()}"
    assert suite.find("testcase/skipped") is None, f"{report} has a skipped check"
    assert (int(suite.attrib["tests"]), int(suite.attrib["failures"])) == (len(cases), len(failed)), suite.attrib
    return failed


def badge(program: Program, path: str) -> list[str | None]:
    return [text.text for text in ElementTree.parse(program.folder / path).iterfind(".//{*}text")]


@pytest.mark.parametrize("name", ["gleif", "ror"])
def test_a_reference_adapter_passes(program: Program, name: str) -> None:
    program.run(f"adapter test --junit {name}.xml --badges {name} --graph results", str(ADAPTERS / name))
    assert not failures(program, f"{name}.xml")
    assert badge(program, f"{name}/licence.svg") == ["licence declared", licence_of(name)["spdx"]]
    assert badge(program, f"{name}/contract.svg") == ["adapter contract", "passed"]
    verify = f"verify {name}/results.receipt --log-key {program.data}/signing.pub --rows"
    program.run(f"{verify} {name}/results.json")
    [result] = read(program.folder / name / "results.json")
    assert (result["adapter"], result["passed"]) == (name, True), result
    write(program.folder / "forged.json", [result | {"licence": "MIT"}])
    assert program.attempt(f"{verify} forged.json").returncode == 1, "the receipt also covers other results"


def test_a_broken_adapter_fails(program: Program) -> None:
    """A licence that the operator lacks and a mapping that cannot be repeated both show in the report and the badge."""
    broken = shutil.copytree(ADAPTERS / "ror", program.folder / "broken")
    with (broken / "mapping.cypher").open("a") as mapping:
        mapping.write("CREATE (:Delivery {of: record.id});\n")
    (program.folder / "licences.txt").write_text("CC0-1.0\n")
    command = "adapter test broken --licences licences.txt --junit broken.xml --badges red --graph results"
    program.refuses("the adapter has failed", command)
    failed = failures(program, "broken.xml")
    assert failed == {LICENCE, "a further run changes nothing", "a killed run ends the same"}, failed
    assert badge(program, "red/contract.svg") == ["adapter contract", "failed"]
