"""Loads DATA_DIR/gleif, and compares what FOR VALID_TIME finds with the periods in the files."""
import shutil
from datetime import datetime, timedelta

from tests.harness.program import Program, Row
from tests.harness.tools import data_set

from .graphs import check_provenance, load, read, same, table, write

FILES = ("lei-records.jsonl", "relationship-records.jsonl", "field-modifications.jsonl")
LINKS = "MATCH (a:Company)-[r]->(b:Company) RETURN a.lei, type(r), b.lei"


def period_of(record: Row) -> Row:
    [period] = [period for period in record["attributes"]["relationship"]["periods"] if period["type"] == "RELATIONSHIP_PERIOD"]
    assert isinstance(period, dict)
    return period


def link_of(record: Row) -> tuple[str, str, str]:
    link = record["attributes"]["relationship"]
    return link["startNode"]["id"], link["type"], link["endNode"]["id"]


def instant(text: str | None) -> datetime | None:
    return None if text is None else datetime.fromisoformat(text)


def check_periods(program: Program, records: list[Row], as_of: str = "") -> None:
    periods = [
        (link_of(record), datetime.fromisoformat(period_of(record)["startDate"]), instant(period_of(record).get("endDate")))
        for record in records
    ]
    rows = table(program, "gleif", f"FOR VALID_TIME ALL {as_of} {LINKS}, toString(valid_from(r)), toString(valid_to(r))")
    same("the periods", ((row[:3], instant(row[3]), instant(row[4])) for row in rows), periods)
    # A period includes its start and excludes its end, so the interesting instants are at a bound and just before it.
    starts = sorted(start for _, start, _ in periods)
    for bound in {starts[0], starts[len(starts) // 2], starts[-1], *(end for *_, end in periods if end)}:
        for moment in (bound - timedelta(seconds=1), bound):
            found = table(program, "gleif", f"FOR VALID_TIME AS OF datetime('{moment.isoformat()}') {as_of} {LINKS}")
            wanted = (link for link, start, end in periods if start <= moment and (end is None or moment < end))
            same(f"what held at {moment}", found, wanted)


def test_valid_time_follows_the_periods_of_the_files(program: Program) -> None:
    source = data_set("gleif", FILES)
    companies, links, modifications = (read(source / name) for name in FILES)
    loaded = load(program, "gleif", source)
    names = {record["id"]: record["attributes"]["entity"]["legalName"]["name"] for record in companies}
    placeholders = {lei: None for record in links for lei in link_of(record)[::2] if lei not in names}
    assert placeholders, "every end has a record of its own"
    same("the companies", table(program, "gleif", "MATCH (c:Company) RETURN c.lei, c.name"), (names | placeholders).items())
    found = table(program, "gleif", "MATCH (m:Modification)-[:OF]->(c) RETURN m.id, c.lei, m.old, m.new")
    wanted = ((it["id"], *(it["attributes"][field] for field in ("lei", "valueOld", "valueNew"))) for it in modifications)
    same("the modifications", found, wanted)
    check_provenance(program, "gleif", FILES)
    assert load(program, "gleif", source) == loaded, "a second run has made a commit"

    # All periods of the data are open. An invented later delivery ends one, and moves the starts of two others.
    later = program.folder / "later"
    later.mkdir()
    for name in FILES:
        shutil.copyfile(source / name, later / name)
    corrected = read(source / FILES[1])
    oldest, second, *_, newest = sorted(map(period_of, corrected), key=lambda period: period["startDate"])
    oldest["endDate"] = second["startDate"] = newest["startDate"] = "2020-02-29T00:00:00Z"
    write(later / FILES[1], corrected)
    assert load(program, "gleif", later) == loaded + 1, "the corrections are not one commit"
    assert load(program, "gleif", later) == loaded + 1, "a second run of the corrections has made a commit"
    check_periods(program, links, f"AS OF VERSION {loaded}")
    check_periods(program, corrected)
