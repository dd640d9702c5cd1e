"""Takes every kind of record in `graph.recordKinds()` through every kind of copy, and checks the outcome that its fate declares.

A failure names the step and the label. A source takes seconds to make, so the tests of a database share two.
"""

import contextlib
import dataclasses
import functools
from collections.abc import Iterator
from typing import Any

import pytest
from neo4j.time import Duration

from tests.harness import sites
from tests.harness.assertions import assert_equal
from tests.harness.processes import wait_for

from . import records, samples
from .database import MEDIA, REGION, Database, refusal
from .records import BOUND, CHECKS, Outcome, Records, Step, of_group
from .samples import PARTNER, ROLE, TENANT, Source
from .settings import grantees, settings

# How long a feature may take to list the records of a restored graph.
LISTING_SECONDS_MAX = 30

prepare = functools.cache(samples.prepare)


def create_source(database: Database, name: str) -> Source:
    prepare(database)
    return samples.create_source(database, name)


@functools.cache
def shared_source(database: Database) -> tuple[Source, dict[str, str]]:
    """The source, and its backup on each medium."""
    source = create_source(database, "harbor")
    return source, {medium: database.back_up(source.name, medium) for medium in MEDIA}


@functools.cache
def spare_source(database: Database) -> Source:
    """A source without restored copies, which would share its hold. It is released first, and dropped in the last test."""
    return create_source(database, "wreck")


@pytest.fixture
def source(database):
    return shared_source(database)[0]


@pytest.fixture
def other(database, on_server, on_cluster):
    """The server and the cluster are each other's other database."""
    return on_cluster if database is on_server else on_server


@dataclasses.dataclass
class Watch:
    """Compares the records of a database before and after each step that is taken with a source."""

    database: Database
    source: Source
    subtests: pytest.Subtests

    def __post_init__(self) -> None:
        self.fates = records.fates(self.database)
        self.note_source()

    def note_source(self) -> None:
        """Notes what copies are to get from now on."""
        found = records.snapshot(self.source.database)
        self.originals = {label: of_group(found[label], self.source.group) for label in found}
        self.settings: dict[str, Any] = settings(self.source.database, self.source.name)

    def snapshot(self) -> dict[str, Records]:
        found = records.snapshot(self.database)
        # The steps of a release change its own record, but must leave that of the sample alone.
        found["Release"] = {key: it for key, it in found["Release"].items() if it["state"] == "removed"}
        return found

    @contextlib.contextmanager
    def step(self, name: str, is_restore: bool = False, drops: str | None = None) -> Iterator[list[str]]:
        """The block takes the step, and adds the names of the graphs that it has made to the list."""
        database, copies = self.database, list[str]()
        before, dropped = self.snapshot(), database.group(drops) if drops else None
        yield copies
        step = Step([database.group(copy) for copy in copies], is_restore, dropped)
        if is_restore:
            self.await_listing(step)
        after = self.snapshot()
        for label, fate in self.fates.items():
            with self.subtests.test(f"{name}: {label} ({fate})"):
                CHECKS[fate](Outcome(step, self.originals[label], before[label], after[label]))
        for copy in copies:
            self.assert_settings(name, copy)

    def await_listing(self, step: Step) -> None:
        labels = [label for label, fate in self.fates.items() if fate == "restored" and records.active(self.originals[label])]

        def are_listed() -> bool:
            text = "MATCH (r:{} {{group: $group}}) RETURN r.group"
            return all(self.database.run(text.format(label), group=copy) for label in labels for copy in step.copies)

        wait_for(f"the restored graph to get its records of {labels}", are_listed, LISTING_SECONDS_MAX)

    def assert_settings(self, step: str, graph: str) -> None:
        for name, found in settings(self.database, graph).items():
            with self.subtests.test(f"{step}: {name} of {graph}"):
                assert_equal(found, self.settings[name])

    def assert_budget_is_shared(self, graph: str) -> None:
        """What is spent on a graph counts on the budget of the source."""

        def spent() -> float:
            [budget] = [row for row in self.database.read("SHOW BUDGETS YIELD *") if row["graph"] == self.source.name]
            return float(budget["spent"])

        before = spent()
        samples.spend(self.database, graph)
        assert_equal(spent(), before + 1)


def test_every_kind_has_a_sample_and_a_known_fate(database, source, subtests):
    fates, found = records.fates(database), records.snapshot(database)
    assert not samples.sampled_labels() - fates.keys(), "there are samples of labels that the registry lacks"
    for label, fate in fates.items():
        with subtests.test(label):
            assert fate in CHECKS, f"records.py has no check for the fate `{fate}`"
            assert label in samples.sampled_labels(), f"samples.py has no sample of {label}"
            assert found[label], f"the sample has made no {label}"
            assert fate not in BOUND or of_group(found[label], source.group), f"no {label} has the group of the source"


def test_the_source_has_every_setting(database, source):
    """Otherwise a copy without settings would equal it."""
    found = settings(database, source.name)
    expected = {
        "tenant": [TENANT],
        "residency": [{"regions": [REGION]}],
        "retention": [{"hot": Duration(days=samples.RETENTION_DAYS)}],
        "text retention": [{"period": Duration(days=samples.TEXT_DAYS)}],
        "receipts": [{"share": 0.25, "required": True, "roles": [ROLE]}],
    }
    assert_equal({name: found[name] for name in expected}, expected)
    assert all(found.values()), found
    assert_equal(grantees(database, source.name), {ROLE, PARTNER})


@pytest.mark.parametrize("moment", ["present", "past"])
def test_a_fork_and_its_drop(database, source, subtests, moment):
    watch, fork = Watch(database, source, subtests), f"fork_{moment}"
    clause, people = (f"AS OF VERSION {source.early_version}", 3) if moment == "past" else ("", 4)
    with watch.step("fork") as copies:
        database.run(f"FORK GRAPH {source.name} {clause} AS {fork}")
        copies.append(fork)
    assert_equal(database.read("MATCH (p:Person) RETURN count(p) AS people", fork), [{"people": people}])
    assert_equal(grantees(database, fork), set())
    watch.assert_budget_is_shared(fork)
    with watch.step("drop of the fork", drops=fork):
        database.run(f"DROP DATABASE {fork}")
    watch.assert_settings("drop of the fork", source.name)


@pytest.mark.parametrize("medium", MEDIA)
def test_a_restore_beside_the_source(database, subtests, medium):
    source, backups = shared_source(database)
    watch, copy = Watch(database, source, subtests), f"beside_{medium}"
    with watch.step("restore", is_restore=True) as copies:
        database.restore(backups[medium], source.name, copy)
        copies.append(copy)
    assert_equal(grantees(database, copy), set())
    watch.assert_budget_is_shared(copy)
    with refusal("legal hold"):
        database.run(f"DROP DATABASE {copy}")


@pytest.mark.parametrize("medium", MEDIA)
def test_a_restore_from_another_database(database, other, subtests, medium):
    """This database has an unrelated graph with the name of the source."""
    shared_source(database)
    source, backups = shared_source(other)
    watch, copy = Watch(database, source, subtests), f"foreign_{medium}"
    with watch.step("restore", is_restore=True) as copies:
        database.restore(backups[medium], source.name, copy)
        copies.append(copy)
    assert_equal(grantees(database, copy), set())


def test_a_text_retention_is_not_restored_without_a_keyring(database, program):
    source, backups = shared_source(database)
    with sites.server(dataclasses.replace(program, settings=database.program.settings)) as site:
        for backup in backups.values():
            site.program.refuses("keyring", f"restore {backup} {source.name}")
            assert source.name not in site.graphs()


def test_a_switch_of_an_alias(database, source, subtests):
    watch = Watch(database, source, subtests)
    database.administer(f"FORK GRAPH {source.name} AS green", f"CREATE ALIAS door FOR DATABASE {source.name}")
    for target in "green", source.name:
        with watch.step(f"switch to {target}"):
            database.run(f"ALTER ALIAS door SET DATABASE TARGET {target}")
        assert_equal(database.target("door"), target)
        watch.assert_settings(f"switch to {target}", target)
        assert_equal([grantees(database, graph) for graph in (source.name, "green")], [{ROLE, PARTNER}, set()])
        watch.assert_budget_is_shared("door")
    database.administer("DROP ALIAS door FOR DATABASE", "DROP DATABASE green")


def test_a_rename(database, source, subtests):
    watch = Watch(database, source, subtests)
    try:
        with watch.step("rename"):
            database.run(f"CALL graph.rename('{source.name}', 'renamed')")
        watch.assert_settings("rename", "renamed")
        assert_equal(grantees(database, "renamed"), {ROLE, PARTNER})
        watch.assert_budget_is_shared("renamed")
        # Nothing is bound to the former name.
        with watch.step("reuse of the name"):
            database.run(f"CREATE DATABASE {source.name}")
        assert_is_blank(database, source.name)
    finally:
        if "renamed" in database.site.graphs():
            database.administer(f"DROP DATABASE {source.name} IF EXISTS", f"CALL graph.rename('renamed', '{source.name}')")


def assert_is_blank(database: Database, graph: str) -> None:
    found = settings(database, graph)
    for name, value in settings(database, "neo4j").items():
        assert_equal((name, found[name]), (name, value))
    assert_equal(grantees(database, graph), set())


def test_a_release_and_its_rollback(database, subtests):
    source = spare_source(database)
    database.run(f"CREATE ALIAS port FOR DATABASE {source.name}")
    watch = Watch(database, source, subtests)
    with watch.step("start") as copies:
        candidate = database.start_release("port")
        baseline = f"{candidate}-base"
        copies += candidate, baseline

    # A hold and an offer would stay behind with the old graph, so each of them prevents the switch.
    with watch.step("refused promotion"), refusal("would stay behind"):
        database.promote("port")
    samples.release_hold(source)
    with refusal("offer"):
        database.promote("port")
    database.run("CALL psi.withdraw($offer)", offer=source.name)
    with watch.step("promotion", drops=baseline):
        database.promote("port")
    assert_equal(database.target("port"), candidate)
    watch.assert_settings("promotion", candidate)
    assert_equal(grantees(database, candidate), {ROLE, PARTNER})
    watch.assert_budget_is_shared("port")

    # On the graph that returns to service, they prevent nothing.
    samples.offer(source)
    samples.place_hold(source)
    with watch.step("rollback"):
        database.roll_back("port")
    assert_equal(database.target("port"), source.name)
    watch.assert_settings("rollback", source.name)
    assert_equal(grantees(database, source.name), {ROLE, PARTNER})
    watch.assert_budget_is_shared("port")
    database.run("DROP ALIAS port FOR DATABASE")


def test_a_drop_and_the_restores_after_it(database, subtests):
    source = spare_source(database)
    backups = {medium: database.back_up(source.name, medium) for medium in MEDIA}

    # A restored graph has the settings of the moment of the drop, which the backups lack.
    database.administer(
        "CREATE ROLE trainee",
        "DENY TRAVERSE ON GRAPH wreck NODES Person TO trainee",
        "CALL graph.retain('wreck', duration('P400D'))",
        f"CALL graph.retainTexts('wreck', duration('P{samples.TEXT_DAYS + 1}D'))",
    )
    database.run("CREATE MATERIALIZED VIEW ids AS MATCH (p:Person) RETURN p.id AS id, count(*) AS people", "wreck")
    database.program.run(f"receipts keep wreck --for 50% --required --role {ROLE} --role trainee")
    watch = Watch(database, source, subtests)
    with watch.step("refused drop"), refusal("legal hold"):
        database.run("DROP DATABASE wreck")
    samples.release_hold(source)

    # The roles have their present names. The first rename only shows what the settings look like then.
    database.run("RENAME ROLE trainee TO apprentice")
    watch.note_source()
    database.run("RENAME ROLE apprentice TO trainee")
    with watch.step("drop", drops="wreck"):
        database.run("DROP DATABASE wreck")
    database.run("RENAME ROLE trainee TO apprentice")

    for medium, copy in zip(MEDIA, ["wreck", "salvaged"], strict=True):
        with watch.step(f"restore from a {medium}", is_restore=True) as copies:
            database.restore(backups[medium], "wreck", copy)
            copies.append(copy)
        assert_equal(grantees(database, copy), set())
        watch.assert_budget_is_shared(copy)
