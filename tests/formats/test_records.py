"""Plain JSON records."""
import gzip
import json
import re
from collections.abc import Iterable
from typing import Any

from .graph import Properties, nodes
from .importer import Importer
from .people import AS_KNOWS, AS_PEOPLE, KNOWS, PEOPLE, expected, together


def as_lines(rows: Iterable[Properties]) -> str:
    return "".join(json.dumps(row, ensure_ascii=False) + "\n" for row in rows)


def test_lines_and_lists(importer: Importer) -> None:
    layouts: dict[str, str | bytes] = {
        "Lines": as_lines(PEOPLE),
        "Windows": "\ufeff" + as_lines(PEOPLE).replace("\n", "\r\n"),
        "List": json.dumps(PEOPLE),
        "Indented": json.dumps(PEOPLE, indent=2),
        "Sequence": "\n".join(json.dumps(it, indent=2) for it in PEOPLE),
        "Gzip": gzip.compress(as_lines(PEOPLE).encode()),
    }
    for label, content in layouts.items():
        importer.write(f"{label}.json", content)
    graph = importer.load("jsonl " + " ".join(f"--nodes {label}={label}.json" for label in layouts))
    graph.equals(it for label in layouts for it in nodes(label, PEOPLE))


def test_records_are_recognised_without_flags(importer: Importer) -> None:
    importer.write("p.jsonl", as_lines(PEOPLE))
    importer.load("jsonl p.jsonl").equals(nodes("", PEOPLE))


def test_relationships(importer: Importer) -> None:
    importer.write("p.jsonl", as_lines(PEOPLE))
    importer.write("k.json", json.dumps(KNOWS))
    importer.load(f"jsonl {together('p.jsonl', 'k.json')}").equals(expected())
    importer.load(f"jsonl p.jsonl {AS_PEOPLE}", f"jsonl k.json {AS_KNOWS}").equals(expected())


def test_standard_input(importer: Importer) -> None:
    importer.load(f"jsonl - {AS_PEOPLE}", text=json.dumps(PEOPLE)).equals(expected(knows=[]))
    importer.load(f"jsonl - {AS_PEOPLE}", text=as_lines(PEOPLE)).equals(expected(knows=[]))
    done = importer.attempt(f"jsonl - {AS_KNOWS}", as_lines(KNOWS))
    assert done.returncode == 0, done.stderr
    importer.graph().equals(expected())


def test_values_stay_exact(importer: Importer) -> None:
    plain = {"id": 2**53 + 1, "whole": 2.0, "sum": 0.1 + 0.2, "no": False, "empty": "", "zip": "007", "tags": ["a;b"], "none": []}
    nested = {"id": 2, "huge": 2**70, "home": {"city": "Oslo", "geo": {"lat": 59.9}}, "cars": [{"make": "Saab"}]}
    importer.write("p.jsonl", as_lines([plain, nested]) + '{"id": 3, "exact": 12345678901234567890.0123456789}\n')
    rows: list[dict[str, Any]] = [
        plain,
        {"id": 2, "huge": str(2**70), "home_city": "Oslo", "home_geo_lat": 59.9, "cars": '[{"make":"Saab"}]'},
        {"id": 3, "exact": "12345678901234567890.0123456789"},
    ]
    importer.load(f"jsonl p.jsonl {AS_PEOPLE}").equals(nodes("Person", rows))


def test_names_of_fields_may_have_any_characters(importer: Importer) -> None:
    rows = [{"id": 1, "dc:title": "Dune", "@type": "Book", "price (EUR)": 9.5, "dc:date": "about 1965"}]
    importer.write("p.jsonl", as_lines(rows))
    importer.load("jsonl p.jsonl --label Book --id-column id").equals(nodes("Book", rows))


def test_wrapped_records_need_their_path(importer: Importer) -> None:
    rows = [{"id": "a"}, {"id": "b"}]
    wrappers: list[tuple[Any, str, list[dict[str, str]]]] = [
        ({"total": 2, "results": rows}, "results", rows),
        ({"data": {"results": rows}}, "data.results", rows),
        ({"X1": {"name": "A"}, "X2": {"name": "B"}}, "*", [{"key": "X1", "name": "A"}, {"key": "X2", "name": "B"}]),
    ]
    for wrapper, path, records in wrappers:
        for indent in (None, 2):
            importer.write("w.json", json.dumps(wrapper, indent=indent))
            importer.refuses(re.escape(f"--records '{path}'"), "jsonl w.json --label T")
        importer.load(f"jsonl w.json --label T --records '{path}'").equals(nodes("T", records))
    importer.load("jsonl w.json --label T --records .").equals(nodes("T", [{"X1_name": "A", "X2_name": "B"}]))
    importer.refuses("no records at `rows`", "jsonl w.json --label T --records rows")


def test_rejects_have_their_line(importer: Importer) -> None:
    text = '{"id": 1}\n\n{"id": 2,\n[3]\n{"name": "nobody"}\n{"id": 1}\n{"id": 4}\n'
    importer.write("p.jsonl", text)
    graph, (broken, listed, nameless, repeated) = importer.load_with_rejects(f"jsonl p.jsonl {AS_PEOPLE}")
    graph.equals(nodes("Person", [{"id": 1}, {"id": 4}]))
    broken.is_at("p.jsonl", 3, "not JSON")
    listed.is_at("p.jsonl", 4, "object")
    nameless.is_at("p.jsonl", 5, "(?i)id")
    repeated.is_at("p.jsonl", 6, "'1' exists")
    assert broken.text == '{"id": 2,', broken


def test_a_reject_in_a_list_has_the_line_where_it_begins(importer: Importer) -> None:
    importer.write("p.json", '[\n  {"id": 1},\n  {"id": x,\n   "name": "Ben"\n  }\n]\n')
    graph, (broken,) = importer.load_with_rejects(f"jsonl p.json {AS_PEOPLE}")
    graph.equals(nodes("Person", [{"id": 1}]))
    broken.is_at("p.json", 3, "not JSON")


def test_rejects_of_standard_input_name_it(importer: Importer) -> None:
    graph, (broken,) = importer.load_with_rejects(f"jsonl - {AS_PEOPLE}", text='{"id": 1}\nx\n')
    graph.equals(nodes("Person", [{"id": 1}]))
    assert broken.file.endswith("standard-input") and broken.line == 2 and "not JSON" in broken.reason, broken


def test_wrong_files(importer: Importer) -> None:
    whole = json.dumps(PEOPLE, indent=2)
    for content, cause in [
        (whole[: len(whole) // 2], r"line \d+.*ends"),
        (whole.removesuffix("]"), r"line \d+.*ends"),
        ("id,name\na,Ana\n", "(not|no) JSON"),
        ("", "empty|no records"),
    ]:
        importer.write("bad.json", content)
        importer.refuses(rf"bad\.json.*({cause})", f"jsonl bad.json {AS_PEOPLE}", codes=(1, 4))
