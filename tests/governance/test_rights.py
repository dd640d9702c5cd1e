"""Unused roles. The server really runs on earlier days, with the clock of the fault tests."""
import dataclasses
import struct
import subprocess
from unittest import mock

import pytest

from tests.harness.assertions import assert_equal
from tests.harness.program import ENVIRONMENT, ROOT, Program

CLOCK = ROOT / "jepsen/src/cluster/preload.c"
DAY_MICROS = 86_400_000_000
PASSWORD = "a password of the tests"
# On the days between these, the server does not run.
DAYS_AGO = [6, 4, 2, 0]


@pytest.fixture(scope="module")
def program(shared_program):
    program = dataclasses.replace(shared_program, settings={})
    library, settings = program.folder / "clock.so", program.folder / "clock"
    subprocess.run(["cc", "-O2", "-shared", "-fPIC", CLOCK, "-o", library], check=True)
    (program.folder / "ana.credential").write_text(f"ana:{PASSWORD}")
    for ago in DAYS_AGO:
        settings.write_bytes(struct.pack("=qq", -ago * DAY_MICROS, 0))
        with mock.patch.dict(ENVIRONMENT, LD_PRELOAD=str(library), PRELOAD_SETTINGS=str(settings)), program.serving("--graph", "g"):
            for user in {DAYS_AGO[0]: ["ana", "ben"], 0: ["newcomer"]}.get(ago, []):
                program.run("query system", f"CREATE USER {user} SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED")
                program.run("query system", f"GRANT ROLE reader TO {user}")
            program.run("query g --credential ana.credential", "MATCH (n) RETURN count(n)")
    with program.serving():
        yield program


def unused(program: Program, days: int) -> list[str]:
    return [row["subject"] for row in program.rows(f"forecast --unused {days}") if "reader" in row["subject"]]


def test_a_role_is_unused_if_it_was_held_and_not_used(program: Program) -> None:
    assert_equal(unused(program, 2), ["role reader of ben"])


def test_days_without_a_record_do_not_count(program: Program) -> None:
    assert_equal(unused(program, 5), [])
