"""Plants faults in copies of cases, and runs `retrograph check` on them."""
import codecs
import json
import pathlib
import shutil
import subprocess
import tempfile

import pytest

from tests.harness.tools import skip

from .faults import ADD_VACUOUS, CASE, FAULTS, SET_UP, VACUOUS
from .folders import attempt, check, copy

SMALL_CASE = 'graph = "g"\n[[queries]]\nname = "{name}"\nquery = "RETURN 1"\nrows = "[[{expected}]]"\n'


@pytest.fixture(scope="module")
def sound(shared_program):
    """The result of the case without a fault."""
    result = check(shared_program, copy(CASE, shared_program))
    assert result.code == 0 and result.passed and not result.failed
    return result


@pytest.mark.parametrize("fault", FAULTS, ids=lambda fault: fault.name)
def test_a_fault_fails_only_its_checks(program, fault, sound):
    folder = copy(fault.case, program)
    fault.plant(folder)
    result = check(program, folder)
    assert result.code == 1 and result.failed.keys() == fault.fails.keys(), f"{fault.name}: {result}"
    for name, part in fault.fails.items():
        assert part in result.failed[name], f"{fault.name}: expected `{part}` in `{result.failed[name]}`"
    if fault.case == CASE and SET_UP not in fault.fails:
        others = [name for name in sound.passed if name not in fault.fails]
        assert result.passed == others, f"{fault.name}: not all other checks have run: {result}"


def test_names_under_absent_may_be_missing(program, sound):
    """Each name under `absent` excuses that name, and no other."""
    folder = copy(CASE, program)
    path = folder / "case.toml"
    unexcused, *others = VACUOUS
    path.write_bytes(f"absent = {json.dumps(others)}\n".encode() + ADD_VACUOUS(path.read_bytes()))
    result = check(program, folder)
    assert list(result.failed) == [unexcused] and {*result.passed} == {*sound.passed, *others}, f"with `absent`: {result}"


def test_no_case_is_passed_over(program):
    """Beside a case that passes lies one that fails. It has to run, or its file has to be refused."""

    def beside_a_sound_case(file: str) -> subprocess.CompletedProcess[str]:
        folder = pathlib.Path(tempfile.mkdtemp(dir=program.folder))
        for name, path, expected in (("the sound one", folder / "a/case.toml", 1), ("the other one", folder / file, 2)):
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(SMALL_CASE.format(name=name, expected=expected))
        (folder / "a/settings.toml").write_text("colour = 'blue'\n")
        (folder / "a/loop").symlink_to(folder)
        return attempt(program, folder)

    for file in ("b/c/case.toml", "b/c/d/case.toml", "a/inner/case.toml"):
        done = beside_a_sound_case(file)
        assert done.returncode == 1 and "the other one" in done.stdout, f"{file} has not run: {done}"
    for file in ("b/cases.toml", "b/Case.toml", "b/case.toml.txt", "b/c/checks.toml", "a/second.toml", "loose.toml"):
        done = beside_a_sound_case(file)
        assert done.returncode == 2 and file in done.stderr, f"{file} is not refused: {done}"
    done = beside_a_sound_case(".git/case.toml")
    assert done.returncode == 0, f"a hidden folder is searched: {done}"


def test_a_bom_and_crlf_change_nothing(program, sound):
    folder = copy(CASE, program)
    for path in folder.rglob("*"):
        if path.suffix in (".toml", ".cypher", ".csv"):
            path.write_bytes(codecs.BOM_UTF8 + b"".join(line + b"\r\n" for line in path.read_bytes().splitlines()))
    result = check(program, folder)
    assert result == sound, f"with BOM and CRLF: {result}"


def without_network() -> list[str] | None:
    """A command that runs another one in a network namespace of its own, where even loopback is down."""
    if shutil.which("unshare"):
        for wrapper in (["unshare", "-n"], ["unshare", "-rn"]):
            if subprocess.run([*wrapper, "true"], capture_output=True, check=False).returncode == 0:
                return wrapper
    return None


def test_a_case_and_an_adapter_pass_without_a_network(program, sound):
    wrapper = without_network()
    if wrapper is None:
        skip("`unshare -n` is missing or not allowed.", "Run as root on Linux, or allow user namespaces.")
    result = check(program, copy(CASE, program), wrapper)
    assert result == sound, f"without a network: {result}"
    result = check(program, copy("adapters/ror", program), wrapper)
    assert result.code == 0 and result.passed, f"an adapter without a network: {result}"
