"""The records that features keep in `system`, and what each fate says about them."""

import dataclasses
from collections.abc import Callable, Sequence

from tests.harness.program import Row

from .database import Database

# The properties of the records with one label, by element id.
Records = dict[str, Row]
# What a copy's record does not share with that of its source.
OWN_PROPERTIES = frozenset({"group", "graph"})


def fates(database: Database) -> dict[str, str]:
    """The registry: the fate of each label."""
    return {row["label"]: row["fate"] for row in database.read("CALL graph.recordKinds() YIELD label, fate RETURN label, fate")}


def snapshot(database: Database) -> dict[str, Records]:
    """The records of each label in the registry, which all members have alike."""
    found: dict[str, Records] = {label: {} for label in fates(database)}
    text = f"MATCH (r:{'|'.join(found)}) RETURN labels(r) AS labels, elementId(r) AS id, properties(r) AS fields ORDER BY id"
    for row in database.read(text):
        for label in found.keys() & row["labels"]:
            found[label][row["id"]] = row["fields"]
    return found


def of_group(records: Records, group: int | None) -> list[Row]:
    return [record for record in records.values() if group is not None and record.get("group") == group]


@dataclasses.dataclass(frozen=True)
class Step:
    """What has happened between two snapshots. Graphs are named by their groups."""

    # The graphs that were made.
    copies: Sequence[int] = ()
    is_restore: bool = False
    dropped: int | None = None


@dataclasses.dataclass(frozen=True)
class Outcome:
    """The records of one label before and after a step. `originals` are those of the graph that was copied."""

    step: Step
    originals: list[Row]
    before: Records
    after: Records

    @property
    def added(self) -> Records:
        return {key: record for key, record in self.after.items() if key not in self.before}

    def assert_kept(self, but_of: int | None = None, ignored: frozenset[str] = frozenset()) -> None:
        """The earlier records are unchanged, except that those of one group are gone."""
        gone = of_group(self.before, but_of)
        expected = {key: without(record, ignored) for key, record in self.before.items() if record not in gone}
        found = {key: without(record, ignored) for key, record in self.after.items() if key in self.before}
        assert found == expected, f"the earlier records are {found}, but should be {expected}"

    def assert_given(self, records: list[Row], essence: Callable[[Row], Row] | None = None) -> None:
        """Each copy has got the likes of some records, and no other record was added."""
        essence = essence or (lambda record: without(record, OWN_PROPERTIES))

        def listed(pairs: list[tuple[int | None, Row]]) -> list[str]:
            return sorted(f"group {group}: {sorted(essence(record).items())}" for group, record in pairs)

        found = listed([(record.get("group"), record) for record in self.added.values()])
        expected = listed([(copy, record) for copy in self.step.copies for record in records])
        assert found == expected, f"the new records are {found}, but should be {expected}"


def without(record: Row, keys: frozenset[str]) -> Row:
    return {key: value for key, value in record.items() if key not in keys}


def active(records: list[Row]) -> list[Row]:
    """A record that has ended is not listed again for a restored graph, even if the backup has it as active."""
    return [record for record in records if record.get("state", "active") == "active"]


def untouched(outcome: Outcome) -> None:
    outcome.assert_kept()
    outcome.assert_given([])


def restored(outcome: Outcome) -> None:
    outcome.assert_kept()
    outcome.assert_given(active(outcome.originals) if outcome.step.is_restore else [])


def copied(outcome: Outcome) -> None:
    outcome.assert_kept(but_of=outcome.step.dropped)
    outcome.assert_given(outcome.originals)


def derived(outcome: Outcome) -> None:
    # The feature notes in the background that a graph is gone. Only it knows the content, which the settings of the copy show.
    outcome.assert_kept(ignored=frozenset({"dropped"}))
    outcome.assert_given(outcome.originals, essence=lambda _: {})


# The check of each fate.
CHECKS: dict[str, Callable[[Outcome], None]] = {
    "server": untouched,
    "shared": untouched,
    "stays": untouched,
    "restored": restored,
    "copied": copied,
    "derived": derived,
}
# The records of these fates name their graph in the property `group`.
BOUND = {"stays", "restored", "copied", "derived"}
