"""Measures an adapter as `adapter init` makes it, without its rate limit, on flat JSON records.

    scripts/python.sh -m tests.feeds.measure target/release/retrograph
"""
import argparse
import os
import pathlib
import re
import subprocess
import sys
import time
from collections.abc import Iterator

from tests.harness.program import ENVIRONMENT, Program, Row, workplace

from .graphs import table, version, write


def records(count: int) -> Iterator[Row]:
    for number in range(count):
        yield {
            "id": f"S{number:08}",
            "name": f"Example Supplier {number}",
            "country": ("DE", "FR", "JP", "BR")[number % 4],
            "staff": number * 7919 % 5000,
            "rating": number % 50 / 10,
            "since": f"{1990 + number % 35}-{1 + number % 12:02}-{1 + number % 28:02}",
        }


def timed(program: Program) -> tuple[float, float]:
    """The seconds and the peak resident MiB of a run, from the start of the process to its end."""
    command = [str(program.path), *f"adapter run suppliers --from input.jsonl --graph shop --data {program.data}".split()]
    log, began = program.folder / "run.log", time.monotonic()
    with log.open("w") as errors, subprocess.Popen(command, cwd=program.folder, env=ENVIRONMENT, stderr=errors) as process:
        _, status, usage = os.wait4(process.pid, 0)
    assert status == 0, log.read_text()
    return time.monotonic() - began, usage.ru_maxrss / (2**20 if sys.platform == "darwin" else 2**10)


def report(program: Program, sizes: tuple[int, ...]) -> None:
    write(program.folder / "sample.jsonl", records(100))
    program.run("adapter init suppliers --from sample.jsonl --label Supplier")
    manifest = program.folder / "suppliers/adapter.toml"
    text, limits = re.subn(r"(?m)^records_per_second = .*\n", "", manifest.read_text())
    assert limits == 1, f"the scaffold has no rate limit to remove:\n{text}"
    manifest.write_text(text)
    print(f"{'records':>10}  {'run':<9}  {'seconds':>7}  {'records/s':>9}  {'peak MiB':>8}")
    for size in sizes:
        write(program.folder / "input.jsonl", records(size))
        sized, versions = program.on(f"data-{size}"), set()
        for run in ("first", "unchanged"):
            seconds, peak = timed(sized)
            print(f"{size:>10,}  {run:<9}  {seconds:>7.2f}  {size / seconds:>9,.0f}  {peak:>8.0f}", flush=True)
            versions.add(version(sized, "shop"))
        assert len(versions) == 1, "the second run has made a commit"
        assert table(sized, "shop", "MATCH (s:Supplier) RETURN count(s)") == [(size,)], "records are missing"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("program", type=pathlib.Path, help="the retrograph command")
    parser.add_argument("--records", type=int, default=100_000, metavar="N", help="measure N and 10 N records (default: 100000)")
    options = parser.parse_args()
    if options.records < 1:
        parser.error("--records must be at least 1")
    with workplace(options.program) as opened:
        report(opened, (options.records, 10 * options.records))
