"""CSV with plain headers, in the layout of APOC, and with the flags of neo4j-admin."""
import csv

from .graph import Properties, node, nodes, relationship
from .importer import STOPPED_BY_REJECTS, Importer
from .people import AS_KNOWS, AS_PEOPLE, KNOWS, PEOPLE, as_csv, expected, table, together

APOC = [
    ["_id", "_labels", "born", "name", "_start", "_end", "_type", "name", "since"],
    ["0", ":Actor:Person", "1964", "Keanu, \"K\"", "", "", "", "", ""],
    ["1", ":Movie", "", "The\nMatrix", "", "", "", "", ""],
    ["2", "", "", "unlabelled", "", "", "", "", ""],
    ["", "", "", "", "0", "1", "ACTED_IN", "Neo", "1999"],
    ["", "", "", "", "1", "1", "CITES", "", ""],
]


def apoc_elements(born: object, since: object) -> list[str]:
    actor, movie = node("Actor:Person", {"born": born, "name": "Keanu, \"K\""}), node("Movie", {"name": "The\nMatrix"})
    acted = relationship(actor, "ACTED_IN", {"name": "Neo", "since": since}, movie)
    return [actor, movie, node("", {"name": "unlabelled"}), acted, relationship(movie, "CITES", {}, movie)]


def test_flags_name_the_columns(importer: Importer) -> None:
    importer.write("p.csv", as_csv(table(PEOPLE)))
    importer.write("k.csv", as_csv(table(KNOWS)))
    importer.load(f"csv {together('p.csv', 'k.csv')}").equals(expected())
    importer.load(f"csv p.csv {AS_PEOPLE}", f"csv k.csv {AS_KNOWS}").equals(expected())
    importer.refuses("key.*id, name", "csv p.csv --id-column key")


def test_title_lines(importer: Importer) -> None:
    importer.write("p.csv", 'Staff, 12" records\r\n\r\n' + as_csv(table([*PEOPLE, PEOPLE[0]]), delimiter=";"))
    graph, (repeated,) = importer.load_with_rejects(f"csv p.csv {AS_PEOPLE} --skip-lines 2")
    graph.equals(expected(knows=[]))
    repeated.is_at("p.csv", 9, "'a' exists")
    importer.refuses("--skip-lines", f"csv p.csv {AS_PEOPLE} --skip-lines 100")


def test_a_row_does_not_become_the_header(importer: Importer) -> None:
    for first in ('36,"ALDER AIR","CUBA"', '"Goroka",-6.081689834590001,"PG"', '36,"ALDER AIR",-0- ,-0- '):
        importer.write("t.csv", f"{first}\n{first}\n")
        importer.refuses("no header.*file of its own", "csv t.csv --label P")
    importer.write("header.csv", "id,name,type,title\n")
    importer.write("t.csv", '36,"ALDER AIR",-0- ,-0- \r\n173,"BIRCH CO",vessel,-0- \r\n\x1a')
    rows = [{"id": "36", "name": "ALDER AIR"}, {"id": "173", "name": "BIRCH CO", "type": "vessel"}]
    importer.load("csv --nodes P=header.csv,t.csv --null '-0- '").equals(nodes("P", rows))
    importer.write("y.csv", "country,2023,2024\nNO,a,b\n")
    importer.load("csv y.csv --label P").equals(nodes("P", [{"country": "NO", "2023": "a", "2024": "b"}]))


def test_layout_of_apoc(importer: Importer) -> None:
    for quoting in (csv.QUOTE_ALL, csv.QUOTE_MINIMAL):
        importer.write("all.csv", as_csv(APOC, quoting=quoting))
        importer.load("csv all.csv").equals(apoc_elements("1964", "1999"))
    importer.load("csv all.csv --column born:int --column since:int").equals(apoc_elements(1964, 1999))
    typed = ["_id:id", "_labels:label", "born:long", "name", "_start:id", "_end:id", "_type:label", "name", "since:long"]
    importer.write("typed.csv", as_csv([typed, *APOC[1:]], quoting=csv.QUOTE_ALL))
    importer.load("csv typed.csv").equals(apoc_elements(1964, 1999))


def test_rejects_of_apoc_are_listed_once(importer: Importer) -> None:
    importer.write("all.csv", as_csv([*APOC, ["9", ":Short"], ["", "", "", "", "0", "77", "KNOWS", "", ""]]))
    graph, (short, dangling) = importer.load_with_rejects("csv all.csv")
    graph.equals(apoc_elements("1964", "1999"))
    short.is_at("all.csv", 8, "2 columns")
    dangling.is_at("all.csv", 9, "77")


def test_flags_of_neo4j_admin_for_fields(importer: Importer) -> None:
    text = 'id:ID|name|note|tags:string[]\n007|"say \\"hé\\"\nagain"|""|a,b|extra\n8|  Ben  |x|\n'
    importer.write("p.csv", text.encode("cp1252"))
    flags = (
        "--delimiter='|' --array-delimiter=U+002C --id-type=INTEGER --input-encoding=windows-1252 --legacy-style-quoting=true "
        "--multiline-fields=true --ignore-extra-columns=true --ignore-empty-strings --trim-strings=true"
    )
    rows: list[Properties] = [
        {"id": 7, "name": 'say "hé"\nagain', "tags": ["a", "b"]},
        {"id": 8, "name": "Ben", "note": "x"},
    ]
    importer.load(f"csv --nodes=Person=p.csv {flags}").equals(nodes("Person", rows))
    importer.write("q.csv", 'id:ID,name,note\n007,  Ben  ,""\n')
    graph = importer.load("csv --nodes=Person=q.csv --id-type=string --trim-strings=false --ignore-empty-strings=false")
    graph.equals(nodes("Person", [{"id": "007", "name": "  Ben  ", "note": ""}]))


def test_flags_of_neo4j_admin_for_bad_rows(importer: Importer) -> None:
    importer.write("p.csv", "id:ID\na\nb\na\n")
    importer.write("k.csv", ":START_ID,:END_ID\na,b\na,zed\n")
    command = "csv --nodes=Person=p.csv --relationships=KNOWS=k.csv --skip-duplicate-nodes=true --skip-bad-relationships"
    importer.load(f"{command} --report-file=bad.csv").equals(expected([{"id": "a"}, {"id": "b"}], [{"from": "a", "to": "b"}]))
    repeated, dangling = importer.rejects("bad.csv")
    repeated.is_at("p.csv", 4, "'a' exists")
    dangling.is_at("k.csv", 3, "zed")
    for tolerance in (0, 1):
        importer.refuses("reject", f"{command} --bad-tolerance={tolerance}", codes=(STOPPED_BY_REJECTS,))
