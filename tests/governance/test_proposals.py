"""Drift becomes pull requests on a real Gitea."""
import concurrent.futures
import dataclasses
import pathlib
import statistics
import tempfile
import time

import pytest

from tests.harness import sites
from tests.harness.assertions import assert_equal
from tests.harness.processes import wait_for
from tests.harness.program import Row
from tests.harness.sites import Site

from . import drifts, history
from .gitea import EMAIL, ROBOT, Gitea, Repository, new_key
from .tools import CONDA_FORGE, find, require_signing

FILE, BRANCH = "access/prod.toml", "retrograph/access-prod"
COMMENTS = "# Reviewed every quarter.", "# Analysts work for the harbor office.", "# agreed in the contract"
BATCH_SECONDS = 8


@dataclasses.dataclass
class Environment:
    """A server, and the repository with its access file."""

    site: Site
    repository: Repository
    may_have_branch: bool = False

    @property
    def command(self) -> str:
        return f"access propose {FILE} --repo {self.repository.url} --token-file token --signing-key key --email {EMAIL}"

    def propose(self, options: str = "") -> str:
        [row] = self.site.program.rows(f"{self.command} {options}")
        if row["result"] == "closed" or (row["result"] == "no drift" and self.may_have_branch):
            self.repository.gitea.await_background_work()
        self.may_have_branch = row["result"] not in ("closed", "no drift")
        return str(row["result"])

    def limit(self, name: str, value: int) -> None:
        self.site.run("system", f"CALL tenant.setLimits('globex', {{{name}: {value}}})")

    def request(self) -> Row:
        requests = self.repository.requests()
        assert_equal(len(requests), 1)
        return requests[0]

    def copy(self, branch: str = "main") -> pathlib.Path:
        """The access file in a new clone."""
        self.repository.download(branch, self.site.program.folder / "clone")
        return self.site.program.folder / "clone" / FILE

    def has_parity(self, file: pathlib.Path) -> bool:
        done = self.site.program.attempt(f"access plan {file} --check")
        assert done.returncode == 0 or " change" in done.stderr.splitlines()[-1], done
        return done.returncode == 0

    def apply(self) -> pathlib.Path:
        """Does what CI does after a merge."""
        file = self.copy()
        self.site.program.run(f"access plan {file}")
        self.site.program.run(f"access apply {file}")
        assert self.has_parity(file), "the live state differs from the file that was applied"
        return file

    def settle(self) -> None:
        """Undoes the drift that a check has left, so that it does not count against the next one."""
        self.site.program.run(f"access apply {self.copy()} --yes")
        self.propose()


@pytest.fixture(scope="module")
def shared_environment(shared_program):
    program, path = shared_program, find(CONDA_FORGE, "gitea")
    require_signing()
    history.plant(program)
    with tempfile.TemporaryDirectory() as folder, sites.server(program) as site, Gitea(path, pathlib.Path(folder)) as gitea:
        new_key(program.folder / "key")
        gitea.add_signing_key(program.folder / "key")
        (program.folder / "token").write_text(gitea.tokens[ROBOT])
        drifts.begin(site)
        yield Environment(site, Repository(gitea, "access", {FILE: with_comments(program.run("access export"))}))


@pytest.fixture
def environment(shared_environment):
    yield shared_environment
    shared_environment.settle()


@pytest.fixture(scope="module")
def seconds():
    """The times from a drift to its pull request."""
    taken: list[float] = []
    yield taken
    if taken:
        times = f"{statistics.median(taken):.1f} s in the median and {max(taken):.1f} s at most"
        print(f"\n{len(taken)} of {len(drifts.DRIFTS)} drifts are mended; from drift to pull request: {times}")


def with_comments(text: str) -> str:
    text = text.replace("[roles.analyst", f"{COMMENTS[1]}\n[roles.analyst", 1)
    lines = [f"{line}  {COMMENTS[2]}" if "unitsPerSecond" in line else line for line in text.splitlines()]
    text = "\n".join([COMMENTS[0], *lines, ""])
    assert all(comment in text for comment in COMMENTS), text
    return text


@pytest.mark.parametrize("name", drifts.DRIFTS)
def test_a_pull_request_mends(environment: Environment, name: str, seconds: list[float]) -> None:
    site, repository, old = environment.site, environment.repository, environment.copy()
    site.run("system", drifts.DRIFTS[name])
    began = time.monotonic()
    assert_equal(environment.propose(), "opened")
    taken, request, drifted = time.monotonic() - began, environment.request(), site.program.run("access export")
    assert not environment.has_parity(old), "the drift is not noticed"

    verification = repository.api("GET", f"/git/commits/{repository.head(BRANCH)}")["commit"]["verification"]
    assert verification["verified"], verification["reason"]
    assert "` admin ` changed the live state" in request["body"], request["body"]
    assert not [secret for secret in drifts.SECRETS if secret in request["title"] + request["body"]], request["body"]
    if name == "a new denial":
        # Half of the people are older than 40. The analyst's query of passports had no row before either.
        assert f"| user ` ana ` | 2 | 0 | {drifts.PEOPLE // 2} |" in request["body"], request["body"]

    repository.merge(request)
    file = environment.apply()
    assert_equal(site.program.run("access export"), drifted)
    assert_equal([comment for comment in COMMENTS if comment not in file.read_text()], [])
    tests = sorted(file.with_suffix(".tests").glob("*.toml"))
    assert tests or "## Policy tests" not in request["body"]
    assert tests or name != "a new denial", "there are no policy tests"
    if tests:
        site.program.run("policy test", *map(str, tests))
    assert not [test for test in tests if drifts.VALUE in test.read_text()]
    assert_equal(environment.propose(), "no drift")
    seconds.append(taken)


def test_there_is_one_request_for_all_drifts(environment: Environment) -> None:
    environment.limit("rows", 1000)
    assert_equal(environment.propose(), "opened")
    number, commit = environment.request()["number"], environment.repository.head(BRANCH)
    assert_equal((environment.propose(), environment.repository.head(BRANCH)), ("unchanged", commit))
    environment.limit("queued", 77)
    assert_equal(environment.propose(), "updated")
    request = environment.request()
    assert_equal((request["number"], request["title"]), (number, f"Change 2 rules in {FILE}"))
    assert environment.has_parity(environment.copy(BRANCH))
    assert not environment.has_parity(environment.copy()), "the command has merged"


def test_a_drift_that_is_undone_closes_its_request(environment: Environment) -> None:
    environment.limit("rows", 2000)
    assert_equal(environment.propose(), "opened")
    environment.apply()
    assert_equal((environment.propose(), environment.repository.requests()), ("closed", []))
    environment.limit("rows", 2000)
    assert_equal(environment.propose(), "opened")
    assert "| 0 times |" not in environment.request()["body"], environment.request()["body"]


def test_a_declined_request_is_not_opened_again(environment: Environment) -> None:
    environment.limit("rows", 3000)
    assert_equal(environment.propose(), "opened")
    environment.repository.close(environment.request())
    assert_equal((environment.propose(), environment.repository.requests()), ("declined", []))
    environment.limit("rows", 3001)
    assert_equal(environment.propose(), "opened")


def test_policy_tests_notice_a_lost_denial(environment: Environment) -> None:
    environment.site.run("system", "DENY READ {salary} ON GRAPH harbor NODES Person TO analyst")
    assert_equal(environment.propose(), "opened")
    file = environment.copy(BRANCH)
    command = f"policy test {file.with_suffix('.tests') / 'harbor.toml'}"
    environment.site.program.run(command)
    file.write_text(file.read_text().replace("{salary}", "{wage}"))
    assert_equal(environment.site.program.attempt(command).returncode, 1)


def test_small_changes_are_batched(environment: Environment) -> None:
    began, batch = time.monotonic(), f"--batch {BATCH_SECONDS}s"
    environment.limit("rows", 4000)
    assert_equal((environment.propose(batch), environment.repository.requests()), ("waiting", []))
    environment.limit("queued", 88)
    wait_for("the batch", lambda: environment.propose(batch) == "opened")
    assert time.monotonic() - began >= BATCH_SECONDS
    assert_equal(environment.request()["title"], f"Change 2 rules in {FILE}")


def test_a_rule_that_keeps_changing_is_proposed(environment: Environment) -> None:
    deadline, value = time.monotonic() + 3 * BATCH_SECONDS, 5000
    while time.monotonic() < deadline:
        environment.limit("rows", value := value + 1)
        if environment.propose(f"--batch {BATCH_SECONDS}s") == "opened":
            return
    raise AssertionError("each change begins the wait anew")


def test_runs_at_the_same_time_open_one_request(environment: Environment) -> None:
    environment.limit("rows", 6000)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        results = list(pool.map(environment.propose, [""] * 3))
    assert_equal((results.count("opened"), len(environment.repository.requests())), (1, 1))


def test_a_forge_that_is_down_is_tried_again(environment: Environment) -> None:
    gitea, latest = environment.repository.gitea, environment.repository.requests("all")
    environment.limit("rows", 7000)
    gitea.stop()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        try:
            environment.site.program.refuses("trying again", environment.command)
            running = pool.submit(environment.site.program.attempt, environment.command)
        finally:
            gitea.start()
    # If Gitea starts slowly, it is the next run that opens the request.
    assert_equal(environment.propose(), "unchanged" if running.result().returncode == 0 else "opened")
    assert_equal(environment.request()["number"], max((request["number"] for request in latest), default=0) + 1)


def test_a_wrong_token_is_refused_and_not_shown(environment: Environment) -> None:
    token = "0123456789" * 4
    (environment.site.program.folder / "wrong").write_text(token)
    done = environment.site.program.attempt(environment.command.replace("-file token", "-file wrong"))
    assert done.returncode == 1 and token not in done.stderr and "trying again" not in done.stderr, done


def test_a_stale_plan_is_not_applied(environment: Environment) -> None:
    file, program = environment.copy(), environment.site.program
    environment.limit("rows", 8000)
    program.run(f"access plan {file}")
    environment.limit("queued", 99)
    before = program.run("access export")
    program.refuses("plan", f"access apply {file}")
    assert_equal(program.run("access export"), before)


def test_the_fix_of_a_forecast_is_proposed(environment: Environment) -> None:
    tight = history.UNITS_PER_SECOND * 3 // 4
    limit = "CALL tenant.list() YIELD name, limits WHERE name = 'acme' RETURN limits.unitsPerSecond"
    environment.site.run("system", f"CALL tenant.setLimits('acme', {{unitsPerSecond: {tight}}})")
    assert_equal(environment.propose(), "opened")
    environment.repository.merge(environment.request())
    assert_equal(environment.propose("--forecast"), "opened")
    assert "Forecast for" in environment.request()["body"], environment.request()["body"]
    environment.repository.merge(environment.request())
    assert_equal(environment.site.value("system", limit), tight)
    environment.apply()
    assert environment.site.value("system", limit) > tight
    # The rejections under the old limit are no reason to raise the new one.
    assert_equal(environment.propose("--forecast"), "no drift")
