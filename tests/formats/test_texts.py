"""How bytes become text in each reader, and CSV for spreadsheets."""
import codecs
import csv
import gzip
import io

from .graph import nodes
from .importer import MEBIBYTE, Importer

ROWS = [{"id": "a", "name": "Müller €"}]
FILES = {
    "csv": "id,name\r\na,Müller €\r\n",
    "jsonl": '{"id": "a", "name": "Müller €"}\r\n',
    "graphml": '<graphml><key id="name" for="node" attr.name="name"/><graph>\r\n'
    '<node id="a"><data key="name">Müller €</data></node></graph></graphml>\r\n',
}


def test_a_byte_order_mark_decides(importer: Importer) -> None:
    for form, text in FILES.items():
        for encoding in ("utf-8", "utf-16-le", "utf-16-be"):
            importer.write(f"t.{form}", f"\ufeff{text}".encode(encoding))
            importer.load(f"{form} t.{form} --label T").equals(nodes("T", ROWS))


def test_other_encodings_have_to_be_named(importer: Importer) -> None:
    for form, text in FILES.items():
        for encoding in ("windows-1252", "utf-16le"):
            importer.write(f"t.{form}", text.encode(encoding))
            importer.refuses("--encoding", f"{form} t.{form} --label T", codes=(1, 4))
            importer.load(f"{form} t.{form} --label T --encoding {encoding}").equals(nodes("T", ROWS))


def test_encodings_of_statements(importer: Importer) -> None:
    program, text = importer.program, "RETURN 'Müller €' AS name;\r\n"
    program.run("graph create g")
    for encoding in ("utf-8-sig", "utf-16"):
        importer.write("s.cypher", text.encode(encoding))
        assert program.rows("query g --file s.cypher") == [{"name": "Müller €"}], encoding
    importer.write("s.cypher", text.encode("windows-1252"))
    program.refuses("--encoding", "query g --file s.cypher")
    assert program.rows("query g --file s.cypher --encoding windows-1252") == [{"name": "Müller €"}]


def test_a_final_ctrl_z_is_ignored(importer: Importer) -> None:
    for form, text in FILES.items():
        importer.write(f"t.{form}", f"{text}\x1a")
        importer.load(f"{form} t.{form} --label T").equals(nodes("T", ROWS))
    importer.write("one.csv.gz", gzip.compress(b"id\r\na\x1ab\r\nc\x1a"))
    importer.load("csv one.csv.gz --label T").equals(nodes("T", [{"id": "a\x1ab"}, {"id": "c"}]))
    read = "LOAD CSV WITH HEADERS FROM 'file:///t.csv' AS row RETURN row.id AS id, row.name AS name"
    assert importer.program.rows("query g1 --import-dir .", read) == ROWS


def test_the_time_limit_ends_load_csv_on_empty_lines(importer: Importer) -> None:
    """Members of gzip can follow each other, so 64 GiB of line feeds are quickly written."""
    importer.write("blank.csv.gz", gzip.compress(b"id\n") + gzip.compress(b"\n" * (16 * MEBIBYTE)) * 4_096)
    importer.program.run("graph create g")
    read = "LOAD CSV FROM 'file:///blank.csv.gz' AS row RETURN count(*)"
    importer.program.refuses("time limit", "query g --timeout 200ms --import-dir .", read)


def test_a_spreadsheet_gets_texts_that_stay_texts(importer: Importer) -> None:
    changed = ["007123", "4111111111111111111", "1e5", "3/4", "1-Mar", "12:30", "TRUE", "=1+1", "+49 30 1234"]
    program = importer.program
    program.run("graph create g")
    query = f"UNWIND {['Müller', *changed]} AS text RETURN text, 7 AS number"
    written = program.run("query g --spreadsheet", query)
    assert written.encode().startswith(codecs.BOM_UTF8), written
    cells = list(csv.reader(io.StringIO(written[1:])))
    assert cells == [["text", "number"], ["Müller", "7"], *([f"'{text}", "7"] for text in changed)], cells
    exact = list(csv.reader(io.StringIO(program.run("query g --output csv", query))))
    assert exact == [["text", "number"], *([text, "7"] for text in ["Müller", *changed])], exact
