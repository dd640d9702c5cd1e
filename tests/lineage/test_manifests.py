"""The libraries of W3C PROV and of OpenLineage read what `retrograph manifest` says of an import and an export."""
import json
from typing import Any

from openlineage.client.event_v2 import InputDataset, Job, OutputDataset, Run, RunEvent, RunState
from openlineage.client.serde import Serde
from prov.model import ProvActivity, ProvAgent, ProvDocument, ProvEntity, ProvGeneration, ProvUsage

PEOPLE = 2500
BATCH = 1000


def check_prov(text: str, generated: int) -> None:
    document = ProvDocument.deserialize(content=text, format="json")
    kinds = [ProvEntity, ProvActivity, ProvAgent, ProvGeneration, ProvUsage]
    counts = [len(list(document.get_records(kind))) for kind in kinds]
    # One job by one user, which uses one entity and generates the others.
    assert counts == [generated + 1, 1, 1, generated, 1], counts
    assert "people" in document.get_provn()


def without_facets(value: object) -> Any:
    if isinstance(value, dict):
        return {name: without_facets(of) for name, of in value.items() if of or not name.lower().endswith("facets")}
    return [without_facets(item) for item in value] if isinstance(value, list) else value


def check_lineage(text: str) -> None:
    events = [json.loads(line) for line in text.splitlines()]
    for event in events:
        read = RunEvent(
            eventType=RunState[event["eventType"]],
            eventTime=event["eventTime"],
            run=Run(event["run"]["runId"]),
            job=Job(**event["job"]),
            inputs=[InputDataset(**dataset) for dataset in event["inputs"]],
            outputs=[OutputDataset(**dataset) for dataset in event["outputs"]],
            producer=event["producer"],
        )
        # It names the version of the schema that it knows, and adds empty facets.
        written = without_facets(Serde.to_dict(read)) | {"schemaURL": event["schemaURL"]}
        assert event == written, written
    assert [event["eventType"] for event in events] == ["START", "COMPLETE"]


def test_the_manifests_of_an_import_and_an_export_are_read(program):
    rows = "".join(f"{number},Person {number}\n" for number in range(PEOPLE))
    (program.folder / "people.csv").write_text(f"id:ID,name\n{rows}")
    program.run(f"import csv --graph g --nodes people.csv --batch {BATCH}")
    program.run("export g --to people.jsonl --job", "all people")
    # An import makes a version with each commit, an export one file.
    for job, generated in [("people", -(-PEOPLE // BATCH)), ("all people", 1)]:
        check_prov(program.run("manifest g --as prov", job), generated)
        check_lineage(program.run("manifest g --as openlineage", job))
