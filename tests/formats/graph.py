"""Graphs in a form that can be compared. Types count, so 1, 1.0 and true differ."""
import collections
import dataclasses
import datetime
import json
import re
from collections.abc import Callable, Iterable, Mapping
from typing import Any

Properties = Mapping[str, Any]

DECODERS: dict[str, Callable[[str], Any]] = {
    "$bytes": bytes.fromhex,
    "$date": datetime.date.fromisoformat,
    "$datetime": datetime.datetime.fromisoformat,
    "$float": float,
    "$localdatetime": datetime.datetime.fromisoformat,
    "$localtime": datetime.time.fromisoformat,
}


def decoded(notation: dict[str, Any]) -> Any:
    """A value of an export. One that Python would round, such as a time with nanoseconds, stays as it is written."""
    for key, text in notation.items():
        if key in DECODERS and not re.search(r"\.\d{7}", text):
            return DECODERS[key](text)
    return notation


def spelled(properties: Properties) -> str:
    return ", ".join(f"{key}: {value!r}" for key, value in sorted(properties.items()) if value is not None)


def node(labels: str, properties: Properties) -> str:
    """A node with labels such as `Person:Actor`. A property that is None is absent."""
    return f"(:{':'.join(sorted(labels.split(':')))} {{{spelled(properties)}}})"


def nodes(labels: str, rows: Iterable[Properties]) -> list[str]:
    return [node(labels, row) for row in rows]


def relationship(start: str, type_name: str, properties: Properties, end: str) -> str:
    return f"{start}-[:{type_name} {{{spelled(properties)}}}]->{end}"


@dataclasses.dataclass(frozen=True)
class Graph:
    """Its nodes and relationships, as `node` and `relationship` write them."""

    elements: list[str]

    @staticmethod
    def of_export(text: str) -> Graph:
        # splitlines() would also split within strings, at U+2028.
        lines = [json.loads(line, object_hook=decoded) for line in text.split("\n") if line]
        ends = {it["id"]: node(":".join(it.get("labels", [])), it.get("properties", {})) for it in lines if it["type"] == "node"}
        relationships = [
            relationship(ends[it["start"]["id"]], it["label"], it.get("properties", {}), ends[it["end"]["id"]])
            for it in lines
            if it["type"] == "relationship"
        ]
        return Graph([*ends.values(), *relationships])

    def equals(self, expected: Iterable[str]) -> None:
        has, wants = collections.Counter(self.elements), collections.Counter(expected)
        missing, extra = sorted((wants - has).elements()), sorted((has - wants).elements())
        lines = [f"{len(missing)} missing:", *missing[:3], f"{len(extra)} not expected:", *extra[:3]]
        assert has == wants, "\n  ".join(lines)
