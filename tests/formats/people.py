"""A small graph that every format can hold."""
import csv
import io
from collections.abc import Iterable, Sequence
from typing import Any

from .graph import Properties, node, nodes, relationship

PEOPLE: list[dict[str, Any]] = [
    {"id": "a", "name": "Ana, \"the first\""},
    {"id": "b", "name": "Bjørn <&> 北京 🙂"},
    {"id": "c", "name": "two\nlines"},
    {"id": "d", "name": None},
]
KNOWS: list[dict[str, Any]] = [
    {"from": "a", "to": "b", "how": "school"},
    {"from": "a", "to": "b", "how": "work"},
    {"from": "c", "to": "c", "how": None},
]
AS_PEOPLE = "--label Person --id-column id"
ENDS = "--source-column from --target-column to"
AS_KNOWS = f"--type KNOWS {ENDS} --existing Person.id"


def expected(people: Sequence[Properties] = PEOPLE, knows: Sequence[Properties] = KNOWS) -> list[str]:
    ends = {person["id"]: node("Person", person) for person in people}
    return nodes("Person", people) + [
        relationship(ends[it["from"]], "KNOWS", {key: it[key] for key in it.keys() - {"from", "to"}}, ends[it["to"]])
        for it in knows
    ]


def together(people: str, knows: str) -> str:
    """The arguments that load both files in one import."""
    return f"--nodes Person={people} --relationships KNOWS={knows} --id-column id {ENDS}"


def table(rows: Sequence[Properties]) -> list[list[Any]]:
    """A header and the rows below it."""
    return [list(rows[0]), *(list(row.values()) for row in rows)]


def as_csv(rows: Iterable[Sequence[Any]], **dialect: Any) -> str:
    text = io.StringIO()
    csv.writer(text, **dialect).writerows(rows)
    return text.getvalue()
