"""Files in ZIP archives, and compressed files that expand too far."""
import gzip
import io
import itertools
import pathlib
import struct
import zipfile
from collections.abc import Iterable, Mapping

from .graph import nodes
from .importer import MEBIBYTE, Importer, expect_refusal
from .people import AS_PEOPLE, KNOWS, PEOPLE, as_csv, expected, table, together
from .test_records import as_lines
from .test_workbooks import workbook

# Twice the 64 MiB to which any archive may expand.
EXPANDED_MEBIBYTES = 128
# How much more memory than a small import a refusal may take.
SPARE_BYTES = 32 * MEBIBYTE
SHEET, STRINGS = "xl/worksheets/sheet1.xml", "xl/sharedStrings.xml"
PEOPLE_CSV = as_csv(table(PEOPLE)).encode()


def pack(path: pathlib.Path, members: Mapping[str, bytes | Iterable[bytes]], method: int = zipfile.ZIP_DEFLATED) -> None:
    with zipfile.ZipFile(path, "w", method) as archive:
        for name, content in members.items():
            with archive.open(name, "w") as member:
                member.writelines([content] if isinstance(content, bytes) else content)


def expanding(start: bytes, repeated: bytes) -> Iterable[bytes]:
    return itertools.chain([start], itertools.repeat(repeated * (MEBIBYTE // len(repeated)), EXPANDED_MEBIBYTES))


def understate(path: pathlib.Path, name: str) -> None:
    """Makes an archive declare a small size for a member, in its header and in the directory."""
    with zipfile.ZipFile(path) as archive:
        member = archive.getinfo(name)
    sizes = struct.pack("<II", member.compress_size, member.file_size)
    content = path.read_bytes()
    assert content.count(sizes) == 2
    path.write_bytes(content.replace(sizes, struct.pack("<II", member.compress_size, 100_000)))


def workbook_parts() -> dict[str, bytes]:
    saved = io.BytesIO()
    workbook(People=table(PEOPLE)).save(saved)
    with zipfile.ZipFile(saved) as archive:
        return {name: archive.read(name) for name in archive.namelist()}


def refuses_in_bounded_memory(importer: Importer, form: str, small: str, large: str, member: str) -> None:
    done, usual = importer.measured(f"{form} {small} --label Person")
    assert done.returncode == 0, done.stderr
    for cause in ("limit of 200 times", "more than the archive declares"):
        done, peak = importer.measured(f"{form} {large} --label Person")
        expect_refusal(done, f"{large}.*{cause}")
        assert peak < usual + SPARE_BYTES, f"refusing {large} takes {peak} bytes, and importing {small} takes {usual}"
        understate(importer.folder / large, member)


def test_the_only_table_is_found(importer: Importer) -> None:
    members = {"data/people.csv": PEOPLE_CSV, "README.txt": b"Our staff", "__MACOSX/data/._people.csv": b"\0\5"}
    for method in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
        pack(importer.folder / "p.zip", members, method)
        importer.load(f"csv p.zip {AS_PEOPLE}").equals(expected(knows=[]))
    pack(importer.folder / "j.zip", {"people.jsonl": as_lines(PEOPLE).encode()})
    importer.load(f"jsonl j.zip {AS_PEOPLE}").equals(expected(knows=[]))


def test_zip64(importer: Importer) -> None:
    with (
        zipfile.ZipFile(importer.folder / "p.zip", "w", zipfile.ZIP_DEFLATED) as archive,
        archive.open("people.csv", "w", force_zip64=True) as member,
    ):
        member.write(PEOPLE_CSV)
    importer.load(f"csv p.zip {AS_PEOPLE}").equals(expected(knows=[]))


def test_members_are_named(importer: Importer) -> None:
    knows = as_csv(table([*KNOWS, {"from": "a", "to": "zed", "how": "never"}])).encode()
    pack(importer.folder / "b.zip", {"people.csv": PEOPLE_CSV, "more/knows.csv": knows})
    graph, (dangling,) = importer.load_with_rejects(f"csv {together('b.zip!people.csv', 'b.zip!more/knows.csv')}")
    graph.equals(expected())
    dangling.is_at("b.zip!more/knows.csv", 5, "zed")
    for name in ("b.zip", "b.zip!staff.csv"):
        importer.refuses("people.csv, more/knows.csv", f"csv {name} {AS_PEOPLE}")


def test_wrong_archives(importer: Importer) -> None:
    path, command = importer.folder / "bad.zip", f"csv bad.zip {AS_PEOPLE}"
    pack(path, {"people.csv": PEOPLE_CSV}, zipfile.ZIP_STORED)
    whole = path.read_bytes()
    path.write_bytes(whole[: len(whole) // 2])
    importer.refuses(r"bad\.zip.*no whole ZIP", command)
    path.write_bytes(whole.replace(b"Ana", b"Ann"))
    importer.refuses(r"bad\.zip.*checksum", command)
    pack(path, {"people.csv": PEOPLE_CSV}, zipfile.ZIP_BZIP2)
    importer.refuses(r"bad\.zip.*unpack it first", command)
    pack(path, {})
    importer.refuses(r"bad\.zip.*archive is empty", command)
    pack(path, {"people.csv": PEOPLE_CSV})
    importer.refuses(r"bad\.zip.*no xlsx workbook", f"xlsx bad.zip {AS_PEOPLE}")


def test_an_archive_that_expands_too_far_is_refused(importer: Importer) -> None:
    pack(importer.folder / "small.zip", {"people.csv": PEOPLE_CSV})
    pack(importer.folder / "large.zip", {"people.csv": expanding(b"id,name\n", b"a," + b"x" * 1_021 + b"\n")})
    refuses_in_bounded_memory(importer, "csv", "small.zip", "large.zip", "people.csv")


def test_gzip_that_expands_too_far_is_refused(importer: Importer) -> None:
    """The files have only blank space after their start, so that no limit on records stops the reader."""
    starts = {"csv": b"id,name\n", "jsonl": b'{"id": 1}\n', "graphml": b"<graphml><graph>", "cypher": b"RETURN 1"}
    for form, start in starts.items():
        with gzip.open(importer.folder / f"large.{form}.gz", "wb") as file:
            file.writelines(expanding(start, b"\n"))
    for form in ("csv", "jsonl", "graphml"):
        importer.refuses(rf"large\.{form}\.gz.*limit", f"{form} large.{form}.gz --label Person")
    importer.program.run("graph create q")
    importer.program.refuses("limit", "query q --file large.cypher.gz")


def test_a_cell_with_an_extension_keeps_its_value(importer: Importer) -> None:
    parts = workbook_parts()
    extension = b'<extLst><ext uri="{0}"><x:note xmlns:x="urn:example">n</x:note></ext></extLst>'
    sheet = parts[SHEET].replace(b"</c>", extension + b"</c>")
    assert sheet != parts[SHEET]
    pack(importer.folder / "e.xlsx", {**parts, SHEET: sheet})
    importer.load(f"xlsx e.xlsx {AS_PEOPLE}").equals(nodes("Person", PEOPLE))


def test_a_workbook_that_expands_too_far_is_refused(importer: Importer) -> None:
    parts = workbook_parts()
    pack(importer.folder / "small.xlsx", parts)
    for part, start in [(SHEET, b"<worksheet><sheetData><row><c t='inlineStr'><is><t>"), (STRINGS, b"<sst><si><t>")]:
        pack(importer.folder / "large.xlsx", {**parts, part: expanding(start, b"x")})
        refuses_in_bounded_memory(importer, "xlsx", "small.xlsx", "large.xlsx", part)


def test_what_a_workbook_declares_reserves_no_memory(importer: Importer) -> None:
    """A sheet states its extent, and the shared strings state their number."""
    parts = workbook_parts()
    sheet = parts[SHEET].replace(b'ref="A1:B5"', b'ref="A1:XFD1048576"')
    assert sheet != parts[SHEET]
    strings = b'<sst count="4000000000" uniqueCount="4000000000">'
    strings += parts.get(STRINGS, b"<sst></sst>").partition(b"<sst")[2].partition(b">")[2]
    pack(importer.folder / "small.xlsx", parts)
    pack(importer.folder / "wide.xlsx", {**parts, SHEET: sheet, STRINGS: strings})
    _, usual = importer.measured(f"xlsx small.xlsx {AS_PEOPLE}")
    done, peak = importer.measured(f"xlsx wide.xlsx {AS_PEOPLE}")
    assert done.returncode == 0 and peak < usual + SPARE_BYTES, (done.stderr, peak, usual)
    importer.graph().equals(nodes("Person", PEOPLE))
