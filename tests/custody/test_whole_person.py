"""An erasure reaches the other features that keep a person's values, or would bring them back."""

import json

from tests.harness import sites
from tests.harness.assertions import assert_equal
from tests.harness.processes import wait_for
from tests.harness.sites import PASSWORD

from . import search

NAME, OTHER = "Quill Norabel", "Omar Veld"
SUBJECT = "MATCH (p:Person {id: 1}) RETURN p"
BY_NAME = "PRIVATE EPSILON 0.5 MATCH (p:Person) RETURN p.name, count(*)"


def test_the_records_of_system_that_quote_the_name_lose_it(program):
    with sites.server(program) as site:
        site.run("system", "CREATE DATABASE shop", f"CREATE USER ana SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED")
        site.run("system", "CREATE ROLE analyst", "GRANT PRIVATE ON GRAPH shop TO analyst", "GRANT ROLE analyst TO ana")
        site.run(
            "shop",
            f"CREATE (:Person {{id: 1, name: '{NAME}'}}), (:Person {{id: 2, name: '{OTHER}'}})",
            f"CALL privacy.declare('shop', {{unit: 'Person', keys: {{`Person.name`: ['{NAME}', '{OTHER}']}}}})",
            "CALL privacy.release('shop', 'january')",
            "CALL privacy.setBudget('shop', 'tenant', 'main', {epsilon: 5, period: 'total'})",
        )
        ask = f"query shop {site.credential('ana')}"
        assert NAME in program.run(ask, BY_NAME)
        program.run(ask, f"PRIVATE EPSILON 0.5 MATCH (p:Person) WHERE p.name = '{NAME}' RETURN count(*)")
        site.run("system", f"CALL release.start('shop', \"MATCH (p:Person {{name: '{NAME}'}}) SET p.vip = true\")")

        program.run("erase shop --properties name --subject", SUBJECT)
        wait_for("the erasure to be final", lambda: program.rows("erasure list")[0]["state"] == "final")
        program.refuses("named a value that was erased", ask, BY_NAME)
        assert_equal(site.value("system", "CALL release.list() YIELD change RETURN change"), None)
        stored = b"\0".join(piece.data for piece in search.in_directory(program.folder / program.data))
        assert OTHER.encode() in stored and NAME.encode() not in stored


def test_an_adapter_skips_and_counts_the_erased_person(program):
    records = [{"id": 1, "name": NAME}, {"id": 2, "name": OTHER}]
    (program.folder / "people.jsonl").write_text("".join(json.dumps(record) + "\n" for record in records))
    program.run("adapter init people --from people.jsonl --label Person")
    deliver = "adapter run people --from people.jsonl --graph shop"
    program.run(deliver)
    program.run("erase shop --properties name --subject", SUBJECT)
    for is_deleted in False, True:
        if is_deleted:
            program.run("query shop", "MATCH (p:Person {id: 1}) DELETE p")
        assert "1 skipped as erased" in program.attempt(deliver).stderr
        assert_equal(program.rows("query shop", "MATCH (p:Person) RETURN collect(p.name) AS names"), [{"names": [OTHER]}])
