"""Runs a drill on a backup with receipts, and counts false pages together with missed incidents.

    scripts/python.sh -m tests.alerts.pages target/release/retrograph --hold 15s

An incident is a fault during which a request failed or a commit was lost. A page outside of an incident is false. A rule counts
once in a phase, on however many members it fires. The exit code is 1 if there is a false page or a missed incident.
"""
import argparse
import json
import math
import pathlib
import shutil
import signal
import subprocess
import sys

from tests.harness import sites
from tests.harness.program import ENVIRONMENT, Program, Row, workplace
from tests.releases.tenant import Tenant

from .test_files import RULES, alerts

FALSE_SHARE_MAX = 0.008
# By the rule of three, no false page among n bounds their share by 3 / n with 95 % confidence.
PAGES_NEEDED = math.ceil(3 / FALSE_SHARE_MAX)
MARK = "AsPage"


def marked(rules: str) -> str:
    """A drill prints only the names of alerts, so the names of pages get a mark."""
    for name, severity, text in alerts(rules):
        if severity == "page":
            rules = rules.replace(text, text.replace(name, name + MARK))
    return rules


def drill(program: Program, rules: str, options: list[str]) -> list[Row]:
    with sites.server(program) as site:
        Tenant(site, "harbor").create().send_traffic(30)
        program.run("backup create", str(program.folder / "backup"))
    (program.folder / "rules.yml").write_text(marked(rules))
    command = [str(program.path), "drill", "--from", "backup", "--rules", "rules.yml", "--output", "json", *options]
    done = subprocess.run(command, cwd=program.folder, env=ENVIRONMENT, stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode:
        sys.exit(f"The drill exits with {done.returncode}:\n{done.stdout}")
    return [json.loads(line) for line in done.stdout.splitlines()]


def is_incident(phase: Row) -> bool:
    # The fault `quota` is one refusal, which is what the budget is for.
    has_failures = phase["failed"] > (phase["phase"] == "quota")
    return phase["phase"] not in ("quiet", "step") and bool(has_failures or phase["lostCommits"])


def pages_of(phase: Row) -> list[str]:
    return [name.removesuffix(MARK) for name in phase["alerts"] if name.endswith(MARK)]


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="python -m tests.alerts.pages",
        description=__doc__,
        epilog="Other options go to `retrograph drill`.",
        formatter_class=argparse.RawTextHelpFormatter,
    )
    parser.add_argument("program", type=pathlib.Path, help="the retrograph command")
    parser.add_argument("--rules", type=pathlib.Path, default=RULES, help="other rules than the shipped ones")
    options, others = parser.parse_known_args()
    if not shutil.which("prometheus"):
        sys.exit("Prometheus is missing. Run scripts/test_tools.sh as root.")
    # Unwinding stops the server and removes the folder.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with workplace(options.program) as program:
        phases = drill(program, options.rules.read_text(), others)

    for phase in phases:
        tickets = [name for name in phase["alerts"] if not name.endswith(MARK)]
        print(
            f"{phase['phase']:9} {phase['failed']:4} of {phase['requests']:5} failed, p99 {phase['p99Seconds']:6.2f} s;",
            f"pages: {', '.join(pages_of(phase)) or 'none'}; other alerts: {', '.join(tickets) or 'none'}",
        )
    pages = sum(len(pages_of(phase)) for phase in phases)
    false = sum(len(pages_of(phase)) for phase in phases if not is_incident(phase))
    incidents = [phase for phase in phases if is_incident(phase)]
    missed = sum(not pages_of(phase) for phase in incidents)
    print(f"False pages: {false} of {pages}. Missed incidents: {missed} of {len(incidents)}.")
    print(f"Showing at most {FALSE_SHARE_MAX:.1%} with 95% confidence takes {PAGES_NEEDED} pages without a false one.")
    sys.exit(1 if false or missed else 0)


if __name__ == "__main__":
    main()
