"""The database among other processes, threads and signals."""

# The linter's environment has no pytest.
# mypy: allow-untyped-decorators

import subprocess
import sys
import textwrap
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

import retrograph
from retrograph import Database

ENDLESS = "UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b UNWIND range(1, 1000) AS c RETURN sum((a * b + c) % 7)"


def run(data: Path, script: str, without: tuple[str, ...] = ()) -> list[str]:
    """The lines that a script prints in a process of its own, where signals and forks cannot disturb pytest."""
    start = f"import sys\nsys.modules.update(dict.fromkeys({without}))\n"
    start += f"import os, signal, threading, retrograph\ndata, ENDLESS = {str(data)!r}, {ENDLESS!r}\n"
    return subprocess.check_output([sys.executable, "-c", start + textwrap.dedent(script)], text=True, timeout=120).splitlines()


def test_a_directory_in_use_is_a_clear_error(db: Database, data: Path) -> None:
    with pytest.raises(retrograph.DataDirectoryError, match="in use"):
        retrograph.open(data)
    script = """
        try:
            retrograph.open(data)
        except retrograph.DataDirectoryError as error:
            print(error)
    """
    assert "in use" in run(data, script)[0]
    assert db.query("case", "RETURN 1").rows == [(1,)]


def test_use_after_fork_is_a_clear_error_and_the_parent_goes_on(data: Path) -> None:
    script = """
        db = retrograph.open(data, create=True)
        db.create_graph("case")
        transaction = db.transaction("case")
        transaction.query("CREATE ()")
        if os.fork() == 0:
            signal.alarm(60)
            other = lambda: retrograph.open(data + "-other", create=True)
            for use in (db.graphs, lambda: db.query("case", "RETURN 1"), transaction.commit, other):
                try:
                    use()
                except retrograph.ForkError as error:
                    print("fork" in str(error))
            sys.exit(3)
        print(os.waitstatus_to_exitcode(os.wait()[1]))
        transaction.commit()
        print(db.query("case", "MATCH (n) RETURN count(n)").rows)
    """
    assert run(data, script) == ["True", "True", "True", "True", "3", "[(1,)]"]


@pytest.mark.parametrize("call", ['db.query("case", text)', 'db.transaction("case").query(text)'])
def test_sigint_cancels_a_query_and_the_database_stays_usable(data: Path, call: str) -> None:
    script = f"""
        signal.signal(signal.SIGINT, signal.default_int_handler)
        db = retrograph.open(data, create=True)
        db.create_graph("case")
        text = "CREATE () WITH 1 AS one " + ENDLESS
        threading.Timer(0.5, os.kill, (os.getpid(), signal.SIGINT)).start()
        try:
            {call}
        except KeyboardInterrupt:
            print("interrupted")
        db.query("case", "CREATE ()")
        print(db.query("case", "MATCH (n) RETURN count(n)").rows)
    """
    assert run(data, script) == ["interrupted", "[(1,)]"]


def test_another_thread_runs_during_a_query_until_its_timeout(db: Database) -> None:
    def endless() -> tuple[float, float]:
        start = time.monotonic()
        with pytest.raises(retrograph.QueryError) as raised:
            db.query("case", ENDLESS, timeout=3)
        assert "TimedOut" in raised.value.code
        return start, time.monotonic()

    answered = []
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(endless)
        while not running.done():
            db.query("case", "RETURN 1")
            answered.append(time.monotonic())
    start, end = running.result()
    assert any(start + 0.5 < at < end - 0.5 for at in answered)


def test_the_package_works_without_its_extras(data: Path) -> None:
    script = """
        import datetime
        db = retrograph.open(data, create=True)
        db.create_graph("case")
        db.load_nodes("case", [{"day": datetime.date(2026, 1, 10)}], "Day")
        result = db.query("case", "MATCH (n) RETURN n.day")
        print(result.rows[0][0])
        try:
            result.to_pandas()
        except ImportError as error:
            print(error)
    """
    lines = run(data, script, without=("numpy", "pandas", "pyarrow", "networkx"))
    assert lines == ["2026-01-10", "this conversion needs pandas: pip install pandas"]
