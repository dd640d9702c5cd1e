"""Workbooks, as openpyxl writes them."""
import datetime
from collections.abc import Sequence
from typing import Any

import openpyxl
from openpyxl.utils.datetime import CALENDAR_MAC_1904

from .graph import nodes
from .importer import Importer
from .people import AS_KNOWS, AS_PEOPLE, KNOWS, PEOPLE, expected, table, together


def workbook(**sheets: Sequence[Sequence[Any]]) -> Any:
    book = openpyxl.Workbook()
    book.remove(book.active)
    for name, rows in sheets.items():
        sheet = book.create_sheet(name)
        for row in rows:
            sheet.append(row)
    return book


def test_types_in_both_date_systems(importer: Importer) -> None:
    row = {
        "id": 1,
        "text": " 007 ",
        "truth": False,
        "large": 123_456_789_012_345,
        "fraction": -0.1,
        "day": datetime.date(2024, 2, 29),
        "old": datetime.date(1904, 3, 1),
        "moment": datetime.datetime(2024, 12, 31, 23, 59, 59),
        "precise": datetime.datetime(2024, 1, 1, 8, 0, 0, 250_000),
        "time": datetime.time(9, 30),
        "term": datetime.timedelta(hours=36),
        "absent": None,
    }
    books = {name: workbook(Data=table([row])) for name in ("Windows", "Mac", "Iso")}
    books["Mac"].epoch = CALENDAR_MAC_1904
    books["Iso"].iso_dates = True
    for name, book in books.items():
        book.save(importer.folder / f"{name}.xlsx")
    graph = importer.load("xlsx " + " ".join(f"--nodes {name}={name}.xlsx" for name in books))
    graph.equals(it for name in books for it in nodes(name, [row | {"term": {"$duration": "PT36H"}}]))


def test_title_lines_and_margins(importer: Importer) -> None:
    header, *rows = ([None, *row] for row in table(PEOPLE))
    book = workbook(People=[["Staff of 2024"], [], ["Printed on", datetime.date(2024, 1, 1)], header, rows[0], [], *rows[1:]])
    book["People"].merge_cells("A1:C1")
    book["People"]["F20"].number_format = "0.00"
    book.save(importer.folder / "p.xlsx")
    importer.load(f"xlsx p.xlsx {AS_PEOPLE} --skip-lines 3").equals(expected(knows=[]))
    importer.refuses("Staff of 2024.*--skip-lines", f"xlsx p.xlsx {AS_PEOPLE}")


def test_several_sheets(importer: Importer) -> None:
    book = workbook(Notes=[["Read me"]], People=table(PEOPLE), Knows=table(KNOWS))
    book.save(importer.folder / "b.xlsx")
    importer.load(f"xlsx {together('b.xlsx!People', 'b.xlsx!Knows')}").equals(expected())
    importer.load(f"xlsx b.xlsx --sheet People {AS_PEOPLE}", f"xlsx b.xlsx --sheet Knows {AS_KNOWS}").equals(expected())
    importer.refuses("--sheet.*Notes, People, Knows", f"xlsx b.xlsx {AS_PEOPLE}")
    importer.refuses("Notes, People, Knows", f"xlsx b.xlsx --sheet Staff {AS_PEOPLE}")
    book.active = 1
    book["Notes"].sheet_state = book["Knows"].sheet_state = "hidden"
    book.save(importer.folder / "b.xlsx")
    importer.load(f"xlsx b.xlsx {AS_PEOPLE}").equals(expected(knows=[]))


def test_sheets_of_nodes_are_imported_one_after_the_other(importer: Importer) -> None:
    workbook(Cats=[["name"], ["Tom"]], Dogs=[["name"], ["Rex"], ["Bo"]]).save(importer.folder / "b.xlsx")
    graph = importer.load("xlsx b.xlsx --sheet Cats --label Cat", "xlsx b.xlsx --sheet Dogs --label Dog")
    graph.equals(nodes("Cat", [{"name": "Tom"}]) + nodes("Dog", [{"name": "Rex"}, {"name": "Bo"}]))


def test_error_cells_are_rejects(importer: Importer) -> None:
    rows: list[list[Any]] = [["Title"], ["id", "share"], [1, 0.5], [], [2, "#DIV/0!"], [3, "#N/A"], [4, 0.25, "stray"]]
    workbook(Data=rows).save(importer.folder / "e.xlsx")
    command = f"xlsx e.xlsx {AS_PEOPLE} --skip-lines 1"
    graph, (division, absent, stray) = importer.load_with_rejects(command)
    graph.equals(nodes("Person", [{"id": 1, "share": 0.5}]))
    division.is_at("e.xlsx", 5, "#DIV/0!")
    absent.is_at("e.xlsx", 6, "#N/A")
    stray.is_at("e.xlsx", 7, "outside the columns")
    importer.load(f"{command} --column share:IGNORE --rejects-max 1").equals(nodes("Person", ({"id": n} for n in (1, 2, 3))))


def test_a_column_has_one_type(importer: Importer) -> None:
    day, moment = datetime.date(2024, 2, 29), datetime.datetime(2024, 3, 1, 8)
    typed: list[list[Any]] = [["amount", "code", "zip", "at"], [1500, 7, 10115, day], ["2500", "n/a", "01067", moment]]
    workbook(Data=typed).save(importer.folder / "t.xlsx")
    rows: list[dict[str, Any]] = [
        {"amount": 1500, "code": "7", "zip": "10115", "at": datetime.datetime(2024, 2, 29)},
        {"amount": 2500, "code": "n/a", "zip": "01067", "at": moment},
    ]
    importer.load("xlsx t.xlsx --label T").equals(nodes("T", rows))


def test_cells_are_read_as_they_are_shown(importer: Importer) -> None:
    book = workbook(Data=[["Name:", "owner", "agent", "number"], ["a", "Alder", "Ash", 123456], ["b"], ["c", "Birch", None, 7]])
    sheet = book["Data"]
    sheet.merge_cells("B2:B3")
    sheet.merge_cells("B4:C4")
    sheet["D2"].number_format, sheet["D4"].number_format = "00000000", r"000\-00"
    book.save(importer.folder / "s.xlsx")
    rows = [
        {"Name:": "a", "owner": "Alder", "agent": "Ash", "number": "00123456"},
        {"Name:": "b", "owner": "Alder"},
        {"Name:": "c", "owner": "Birch", "agent": "Birch", "number": "000-07"},
    ]
    importer.load("xlsx s.xlsx --label T").equals(nodes("T", rows))


def test_a_formula_without_a_value_is_a_reject(importer: Importer) -> None:
    workbook(Data=[["id", "price", "double"], [1, 5, "=B2*2"], [2, 6, 12]]).save(importer.folder / "f.xlsx")
    graph, (formula,) = importer.load_with_rejects(f"xlsx f.xlsx {AS_PEOPLE}")
    graph.equals(nodes("Person", [{"id": 2, "price": 6, "double": 12}]))
    formula.is_at("f.xlsx", 2, "formula has no saved value")


def test_data_does_not_become_the_header(importer: Importer) -> None:
    workbook(Data=[["#REF!"], ["a", 1], ["b", 2]]).save(importer.folder / "e.xlsx")
    importer.refuses("row 1.*#REF!", "xlsx e.xlsx --label T")
    workbook(Data=[[36, "ALDER AIR"], [173, "BIRCH CO"]]).save(importer.folder / "h.xlsx")
    importer.refuses("36.*no header", "xlsx h.xlsx --label T")


def test_wrong_files(importer: Importer) -> None:
    workbook(People=table(PEOPLE)).save(importer.folder / "p.xlsx")
    whole = (importer.folder / "p.xlsx").read_bytes()
    older_format = bytes.fromhex("d0cf11e0a1b11ae1") + bytes(1_024)
    for content in (b"", whole[: len(whole) // 2], b"id,name\na,Ana\n", older_format):
        importer.write("bad.xlsx", content)
        importer.refuses(r"bad\.xlsx.*format xlsx", f"xlsx bad.xlsx {AS_PEOPLE}")
    workbook(Empty=[]).save(importer.folder / "blank.xlsx")
    importer.refuses("sheet is empty", f"xlsx blank.xlsx {AS_PEOPLE}")
    importer.refuses("import xlsx", f"csv p.xlsx {AS_PEOPLE}")
