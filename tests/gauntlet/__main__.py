"""Runs all parts of the suite."""
import codecs
import json
import pathlib
import shutil
import subprocess
import sys
import tempfile

from tests.harness.skips import skip

from .faults import ADD_VACUOUS, CASE, FAULTS, SET_UP, VACUOUS, Fault
from .folders import Result, attempt, check, copy

SMALL_CASE = 'graph = "g"\n[[queries]]\nname = "{name}"\nquery = "RETURN 1"\nrows = "[[{expected}]]"\n'


def check_fault(program: pathlib.Path, scratch: pathlib.Path, fault: Fault, sound: Result) -> None:
    folder = copy(fault.case, scratch)
    fault.plant(folder)
    result = check(program, folder)
    assert result.code == 1 and result.failed.keys() == fault.fails.keys(), f"{fault.name}: {result}"
    for name, part in fault.fails.items():
        assert part in result.failed[name], f"{fault.name}: expected `{part}` in `{result.failed[name]}`"
    if fault.case == CASE and SET_UP not in fault.fails:
        others = [name for name in sound.passed if name not in fault.fails]
        assert result.passed == others, f"{fault.name}: not all other checks have run: {result}"
    print(f"{fault.name} fails only: {', '.join(fault.fails)}")


def check_absent_names(program: pathlib.Path, scratch: pathlib.Path, sound: Result) -> None:
    """Each name under `absent` excuses that name, and no other."""
    folder = copy(CASE, scratch)
    path = folder / "case.toml"
    unexcused, *others = VACUOUS
    path.write_bytes(f"absent = {json.dumps(others)}\n".encode() + ADD_VACUOUS(path.read_bytes()))
    result = check(program, folder)
    assert list(result.failed) == [unexcused] and {*result.passed} == {*sound.passed, *others}, f"with `absent`: {result}"
    print("names under `absent` may be missing")


def check_no_case_is_passed_over(program: pathlib.Path, scratch: pathlib.Path) -> None:
    """Beside a case that passes lies one that fails. It has to run, or its file has to be refused."""

    def beside_a_sound_case(file: str) -> subprocess.CompletedProcess[str]:
        folder = pathlib.Path(tempfile.mkdtemp(dir=scratch))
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
    print("cases in deeper folders run, and files with near names are refused")


def check_windows_text(program: pathlib.Path, scratch: pathlib.Path, sound: Result) -> None:
    folder = copy(CASE, scratch)
    for path in folder.rglob("*"):
        if path.suffix in (".toml", ".cypher", ".csv"):
            path.write_bytes(codecs.BOM_UTF8 + b"".join(line + b"\r\n" for line in path.read_bytes().splitlines()))
    result = check(program, folder)
    assert result == sound, f"with BOM and CRLF: {result}"
    print("a case with BOM and CRLF gives the same result")


def without_network() -> list[str] | None:
    """A command that runs another one in a network namespace of its own, where even loopback is down."""
    if shutil.which("unshare"):
        for wrapper in (["unshare", "-n"], ["unshare", "-rn"]):
            if subprocess.run([*wrapper, "true"], capture_output=True, check=False).returncode == 0:
                return wrapper
    return None


def check_offline(program: pathlib.Path, scratch: pathlib.Path, sound: Result) -> None:
    wrapper = without_network()
    if wrapper is None:
        skip("gauntlet-offline", "`unshare -n` is missing or not allowed.", "Run as root on Linux, or allow user namespaces.")
        return
    result = check(program, copy(CASE, scratch), wrapper)
    assert result == sound, f"without a network: {result}"
    result = check(program, copy("adapters/ror", scratch), wrapper)
    assert result.code == 0 and result.passed, f"an adapter without a network: {result}"
    print("a case and an adapter pass without a network")


def main(program: pathlib.Path, scratch: pathlib.Path) -> None:
    sound = check(program, copy(CASE, scratch))
    assert sound.code == 0 and sound.passed and not sound.failed, f"the case fails without a fault: {sound}"
    for fault in FAULTS:
        check_fault(program, scratch, fault, sound)
    check_absent_names(program, scratch, sound)
    check_no_case_is_passed_over(program, scratch)
    check_windows_text(program, scratch, sound)
    check_offline(program, scratch, sound)


if len(sys.argv) != 2:
    sys.exit("usage: python -m tests.gauntlet PROGRAM")
with tempfile.TemporaryDirectory() as temporary:
    main(pathlib.Path(sys.argv[1]).resolve(), pathlib.Path(temporary))
