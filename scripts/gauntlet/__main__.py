"""Runs all parts of the suite. PYTHONPATH must name scripts/."""
import codecs
import pathlib
import shutil
import subprocess
import sys
import tempfile

from skips import skip

from .faults import CASE, FAULTS, SET_UP, Fault
from .folders import Result, check, copy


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
    check_windows_text(program, scratch, sound)
    check_offline(program, scratch, sound)


if len(sys.argv) != 2:
    sys.exit("usage: python -m gauntlet PROGRAM")
with tempfile.TemporaryDirectory() as temporary:
    main(pathlib.Path(sys.argv[1]).resolve(), pathlib.Path(temporary))
