"""Runs the examples through a cluster, and kills the leader while each of them runs.

Meanwhile every driver makes payments. Those that it was told are certain have to be at every member in the end, once. Those of
the Python driver also have to go on while the leader is paused.
"""
import collections
import contextlib
import itertools
import re
import signal
import subprocess
import threading
import time

import pytest

from tests.harness.cluster import DEFAULT_GRAPH
from tests.harness.processes import SECONDS_MAX, Process, wait_for
from tests.harness.program import ROOT
from tests.harness.tools import RUN_SECONDS_MAX

from .clients import go, java, javascript, python, rust, variables

RUNS_MAX = 4
PAUSE_SECONDS_MAX = 240
# How a program ends if a commit has an unknown outcome, or if a connection broke that was not the driver's to make again.
PROMISED = re.compile(
    r"^neo4j\.exceptions\.(IncompleteCommit|ServiceUnavailable|SessionExpired)"
    r"|ConnectivityError: |^Error: (IOError|ConnectionError)|TransactionCommitFailed"
    # The JavaScript driver takes a connection that breaks during the login for an error of the protocol, and does not try again.
    r"|^Neo4jError: (Failed to connect to server.*ECONNRESET|Connection was closed by server)",
    re.MULTILINE,
)
# For each language, the program that makes payments, and then the examples.
LANGUAGES = {
    "python": lambda: [python(f"python/{name}.py") for name in ("payments", "accounts", "accounts_async", "users")],
    "javascript": lambda: [javascript(f"javascript/{name}.mjs") for name in ("payments", "accounts")],
    "go": lambda: [go("v6", "run", package) for package in ("./payments", ".")],
    "java": lambda: [java("6.5.0", name) for name in ("Payments", "Accounts")],
    "rust": lambda: [rust(name) for name in ("payments", "retrograph-example-neo4rs")],
}


class Client(Process):
    """A program that is given the address of one member. Its log is its standard output."""

    def __init__(self, cluster, name, command, member, **how):
        program = cluster.site.program
        environment = variables(program, f"neo4j://127.0.0.1:{member.port}", DEFAULT_GRAPH)
        environment["MEMBERS"] = " ".join(f"127.0.0.1:{port}" for port in cluster.site.ports)
        super().__init__(command, program.folder / f"{name}.out", cwd=ROOT, env=environment, **how)
        self.name, self.errors = name, program.folder / f"{name}.log"

    def start(self):
        with self.errors.open("w") as self.how["stderr"]:
            super().start()

    def lines(self):
        return self.output.splitlines()

    def wait(self):
        assert self.child
        return self.child.wait(RUN_SECONDS_MAX)


class Payer(Client):
    """Is given ten ids a second until `finish`, and prints those whose payments are certain."""

    def __init__(self, cluster, name, command):
        super().__init__(cluster, name, command, cluster.members[0], stdin=subprocess.PIPE, bufsize=0)
        self.is_over = threading.Event()

    def start(self):
        super().start()
        assert self.child
        threading.Thread(target=self.feed, args=[self.child.stdin], daemon=True).start()

    def feed(self, pipe):
        with contextlib.suppress(BrokenPipeError), pipe:
            for number in itertools.count(1):
                pipe.write(f"{self.name}-{number}\n".encode())
                if self.is_over.wait(0.1):
                    return

    def await_payments(self, count, seconds_max=SECONDS_MAX):
        wanted = len(self.lines()) + count
        self.await_condition(f"to make {count} more payments", lambda: len(self.lines()) >= wanted, seconds_max)

    def finish(self):
        self.is_over.set()
        assert self.wait() == 0, self.errors.read_text()
        print(f"{self.name}: {len(self.lines())} payments are certain, {self.errors.read_text().count('once more')} errors as promised")


def disturb(cluster, command):
    """Runs an example with the address of a follower, and kills the leader once it has printed something."""
    leader = cluster.await_members()
    with Client(cluster, "example", command, cluster.members[leader.number % 3]) as example:
        assert example.child
        deadline = time.monotonic() + RUN_SECONDS_MAX
        while not example.output and example.child.poll() is None and time.monotonic() < deadline:
            time.sleep(0.02)
        leader.kill()
        before = example.output.count("\n")
        cluster.await_members()
        leader.start()
        cluster.await_members()
        if example.wait() == 0:
            return "passed" if example.output.count("\n") > before else "done before the kill"
    assert PROMISED.search(example.errors.read_text()), example.output + example.errors.read_text()
    return "interrupted as promised"


def survive(cluster, command):
    """A failover that is broken gives the same errors as bad luck does, so every repetition loses a leader too."""
    outcomes: list[str] = []
    while "passed" not in outcomes:
        assert len(outcomes) < RUNS_MAX, f"no run went on across the loss of the leader: {outcomes}"
        outcomes.append(disturb(cluster, command))
    print(f"{command[-1]}: {', '.join(outcomes)}")


def outlast_pause(cluster, payer):
    """A leader that is stopped keeps its connections open and silent."""
    cluster.await_members()
    # The driver has to be connected to the present leader: its timeout for silence does not apply to a new connection.
    payer.await_payments(20)
    leader = cluster.await_members()
    follower = cluster.members[leader.number % 3]
    leader.server.send_signal(signal.SIGSTOP)
    try:
        wait_for("another leader", lambda: any(role == "leader" and it != leader.number for it, role in cluster.roles(follower).items()))
        payer.await_payments(5, PAUSE_SECONDS_MAX)
    finally:
        leader.server.send_signal(signal.SIGCONT)
    cluster.await_members()


@pytest.mark.parametrize("languages", [["python"], ["javascript", "go", "java", "rust"]], ids=["python6", "others"])
def test_drivers_survive_the_loss_of_the_leader(cluster, languages, subtests):
    with contextlib.ExitStack() as running:
        payers, examples = {}, []
        for language in languages:
            with subtests.test(f"installing {language}"):
                payments, *others = LANGUAGES[language]()
                payers[language] = running.enter_context(Payer(cluster, language, payments))
                examples += others
        for command in examples:
            with subtests.test(" ".join(map(str, command))):
                survive(cluster, command)
        if "python" in payers:
            with subtests.test("payments while the leader is paused"):
                outlast_pause(cluster, payers["python"])
        for language, payer in payers.items():
            with subtests.test(f"payments of {language}"):
                payer.finish()
    certain = {payment for payer in payers.values() for payment in payer.lines()}
    for member in cluster.members:
        rows = member.program.rows("query --credential 1/admin.credential", "MATCH (p) WHERE p.id =~ '[a-z]+-[0-9]+' RETURN p.id")
        found = collections.Counter(row["p.id"] for row in rows)
        assert certain - found.keys() == set(), f"{member} has lost payments"
        assert [payment for payment, count in found.items() if count > 1] == [], f"{member} has payments twice"
