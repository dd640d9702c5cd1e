"""Parquet, as pyarrow and `retrograph export` write it."""
import datetime
import random
import uuid
from decimal import Decimal
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq

from .graph import node, nodes, relationship
from .importer import MEBIBYTE, Importer
from .people import AS_KNOWS, AS_PEOPLE, ENDS, KNOWS, PEOPLE, expected, together

UTC = datetime.UTC
NOON = datetime.datetime(2024, 2, 29, 12, 30, 15, 123000)
EARLY = datetime.datetime(1969, 12, 31, 23, 59, 59, 999999)
TOKEN = uuid.UUID("12345678-1234-5678-1234-567812345678")

# The type of a column, its values, and what they become if that is something else.
TYPES: dict[str, tuple[Any, list[Any], list[Any] | None]] = {
    "bool": (pa.bool_(), [True, False], None),
    "int8": (pa.int8(), [-128, 127], None),
    "int16": (pa.int16(), [-(2**15), 2**15 - 1], None),
    "int32": (pa.int32(), [-(2**31), 2**31 - 1], None),
    "int64": (pa.int64(), [-(2**63), 2**63 - 1], None),
    "uint8": (pa.uint8(), [0, 255], None),
    "uint32": (pa.uint32(), [0, 2**32 - 1], None),
    "uint64": (pa.uint64(), [2**63 - 1, 2**64 - 1], [str(2**63 - 1), str(2**64 - 1)]),
    "small_uint64": (pa.uint64(), [0, 2**63 - 1], None),
    "float16": (pa.float16(), [0.5, -2.0], None),
    "float32": (pa.float32(), [0.25, -3.0], None),
    "float64": (pa.float64(), [0.1 + 0.2, 5e-324], None),
    "unbounded": (pa.float64(), [float("nan"), float("-inf")], None),
    "string": (pa.string(), ["", " a;b,\"c\"\n北京 "], None),
    "lookalike": (pa.string(), ["007", "\\N"], None),
    "large": (pa.large_string(), ["x", "y"], None),
    "category": (pa.dictionary(pa.int8(), pa.string()), ["red", "red"], None),
    "binary": (pa.binary(), [b"", b"\0\xff"], None),
    "fixed": (pa.binary(2), [b"ab", b"\0\xff"], None),
    "uuid": (pa.uuid(), [TOKEN.bytes, TOKEN.bytes], [str(TOKEN), str(TOKEN)]),
    "price": (pa.decimal128(9, 2), [Decimal("19.99"), Decimal("-0.05")], [19.99, -0.05]),
    "count": (pa.decimal128(18, 0), [Decimal(2**53 + 1), Decimal(0)], [2**53 + 1, 0]),
    "exact": (
        pa.decimal256(50, 10),
        [Decimal("12345678901234567890.0123456789"), Decimal("1.5")],
        [12345678901234567890.0123456789, 1.5],
    ),
    "date": (pa.date32(), [datetime.date(1, 1, 1), datetime.date(9999, 12, 31)], None),
    "time_ms": (pa.time32("ms"), [datetime.time(0), NOON.time()], None),
    "time_us": (pa.time64("us"), [EARLY.time(), NOON.time()], None),
    "local_ms": (pa.timestamp("ms"), [NOON, datetime.datetime(1900, 1, 1)], None),
    "local_us": (pa.timestamp("us"), [NOON, EARLY], None),
    "local_ns": (pa.timestamp("ns"), [1, None], [{"$localdatetime": "1970-01-01T00:00:00.000000001"}, None]),
    "instant": (pa.timestamp("us", "Europe/Oslo"), [NOON.replace(tzinfo=UTC), EARLY.replace(tzinfo=UTC)], None),
    "nothing": (pa.null(), [None, None], None),
    "integers": (pa.list_(pa.int64()), [[1, 2, 3], []], None),
    "strings": (pa.large_list(pa.string()), [["a;b", ""], ["[c]"]], None),
    "pair": (pa.list_(pa.float64(), 2), [[0.5, 1.0], [2.0, 3.0]], None),
    "dates": (pa.list_(pa.date32()), [[NOON.date()], []], None),
}


def write(importer: Importer, name: str, rows: list[dict[str, Any]], **options: Any) -> None:
    pq.write_table(pa.Table.from_pylist(rows), importer.folder / name, **options)


def test_each_compression(importer: Importer) -> None:
    """All files go into one graph, each with its own label."""
    codecs, rows = ["none", "snappy", "gzip", "brotli", "lz4", "zstd"], [{"n": n, "text": f"row {n % 7}"} for n in range(200)]
    for codec in codecs:
        write(importer, f"{codec}.parquet", rows, compression=codec)
    graph = importer.load("parquet " + " ".join(f"--nodes {codec}={codec}.parquet" for codec in codecs))
    graph.equals(it for codec in codecs for it in nodes(codec, rows))


def test_types_and_nulls(importer: Importer) -> None:
    layouts: dict[str, dict[str, Any]] = {
        "Default": {},
        "Second": {"data_page_version": "2.0", "use_dictionary": False, "store_decimal_as_integer": True},
        "Older": {"use_compliant_nested_type": False, "row_group_size": 1},
    }
    table = pa.table({name: pa.array([first, None, last], kind) for name, (kind, (first, last), _) in TYPES.items()})
    for label, options in layouts.items():
        pq.write_table(table, importer.folder / f"{label}.parquet", **options)
    first, last = ({name: (read or written)[at] for name, (_, written, read) in TYPES.items()} for at in (0, 1))
    graph = importer.load("parquet " + " ".join(f"--nodes {label}={label}.parquet" for label in layouts))
    graph.equals(it for label in layouts for it in nodes(label, [first, {}, last]))


def test_a_column_of_decimals_has_one_type(importer: Importer) -> None:
    """The value that no float holds is in the last row group."""
    amounts = [Decimal("1500.5"), Decimal(2000), Decimal("2500.123456789012345678")]
    columns = {
        "amount": pa.array(amounts, pa.decimal128(38, 18)),
        "amounts": pa.array([[it] for it in amounts], pa.list_(pa.decimal128(38, 18))),
        "account": pa.array([1, 2, 10**30], pa.decimal128(38, 0)),
    }
    pq.write_table(pa.table(columns), importer.folder / "t.parquet", row_group_size=1)
    rows = [{"amount": float(it), "amounts": [float(it)], "account": str(n)} for it, n in zip(amounts, (1, 2, 10**30), strict=True)]
    done, _ = importer.measured("parquet t.parquet --label T")
    assert done.returncode == 0 and "`amount` becomes floats, which round 1 value" in done.stderr, done
    importer.graph().equals(nodes("T", rows))
    importer.load("parquet t.parquet --label T --column amount:string")
    texts = importer.program.rows(f"query g{importer.count}", "MATCH (t:T) RETURN t.amount AS amount ORDER BY amount")
    assert [Decimal(it["amount"]) for it in texts] == amounts, texts


def test_lists_with_nulls_become_json(importer: Importer) -> None:
    owners = [{"name": "X", "pct": 50}, {"name": "Y", "pct": None}]
    write(importer, "p.parquet", [{"id": 1, "owners": owners, "tags": ["a", None]}])
    row = {"id": 1, "owners_name": ["X", "Y"], "owners_pct": "[50,null]", "tags": '["a",null]'}
    importer.load(f"parquet p.parquet {AS_PEOPLE}").equals(nodes("Person", [row]))


def test_partitions_become_columns(importer: Importer) -> None:
    rows: list[dict[str, Any]] = [{"id": 1, "country": "NO"}, {"id": 2, "country": "São Tomé"}, {"id": 3, "country": None}]
    pq.write_to_dataset(pa.Table.from_pylist(rows), importer.folder / "set", ["country"], basename_template="{i}.parquet")
    importer.load("parquet --nodes 'P=set/*/*.parquet'").equals(nodes("P", rows))


def test_rows_that_share_a_long_text_load_in_bounded_memory(importer: Importer) -> None:
    """All rows but the first repeat an id, so that the texts pass through the reader and are not stored."""
    peaks = []
    for count in (1, 600):
        texts = pa.DictionaryArray.from_arrays([0] * count, ["x" * MEBIBYTE])
        pq.write_table(pa.table({"id": [1] * count, "text": texts}), importer.folder / "d.parquet", compression="zstd")
        done, peak = importer.measured(f"parquet d.parquet {AS_PEOPLE} --batch 10 --skip-rejects --rejects /dev/null")
        assert done.returncode == 0, done.stderr
        peaks.append(peak)
    importer.graph().equals(nodes("Person", [{"id": 1, "text": "x" * MEBIBYTE}]))
    assert peaks[1] < peaks[0] + 200 * MEBIBYTE, peaks


def test_values_that_expand_too_far_are_rejects(importer: Importer) -> None:
    """Each is in a row group of its own, between two ordinary rows."""
    items = 40_000_000
    write(importer, "small.parquet", PEOPLE)
    _, usual = importer.measured(f"parquet small.parquet {AS_PEOPLE}")
    flags = pa.ListArray.from_arrays([0, 0, items, items], pa.repeat(True, items))
    for values, empty, cause in [(flags, [], "list has more"), (pa.array(["", "x" * (128 * MEBIBYTE), ""]), "", "limit of 200")]:
        table = pa.table({"id": [1, 2, 3], "value": values})
        pq.write_table(table, importer.folder / "v.parquet", compression="zstd", row_group_size=1, write_statistics=False)
        done, peak = importer.measured(f"parquet v.parquet {AS_PEOPLE} --skip-rejects --rejects {importer.count}.csv")
        assert done.returncode == 0 and peak < usual + 32 * MEBIBYTE, (done.stderr, peak, usual)
        importer.graph().equals(nodes("Person", ({"id": n, "value": empty} for n in (1, 3))))
        (reject,) = importer.rejects(f"{importer.count - 1}.csv")
        reject.is_at("v.parquet", 2, f"`value`.*{cause}")


def test_timestamps_of_spark(importer: Importer) -> None:
    write(importer, "t.parquet", [{"at": NOON}, {"at": EARLY}], flavor="spark", use_deprecated_int96_timestamps=True)
    importer.load("parquet t.parquet --label T").equals(nodes("T", ({"at": it.replace(tzinfo=UTC)} for it in (NOON, EARLY))))


def test_rows_stay_aligned_across_pages_and_groups(importer: Importer) -> None:
    rows = [
        {"id": n, "odd": n if n % 2 else None, "list": None if n % 5 == 0 else list(range(n, n + n % 4))} for n in range(2_600)
    ]
    write(importer, "many.parquet", rows, row_group_size=1_100, data_page_size=256, write_batch_size=50)
    importer.load(f"parquet many.parquet {AS_PEOPLE} --batch 1000").equals(nodes("Person", rows))


def test_structs_become_columns(importer: Importer) -> None:
    rows: list[dict[str, Any]] = [
        {"id": 1, "home": {"city": "Oslo", "geo": {"lat": 59.9}}, "cars": [{"make": "Saab", "year": 1999}]},
        {"id": 2, "home": None, "cars": []},
    ]
    write(importer, "p.parquet", rows)
    flat: list[dict[str, Any]] = [
        {"id": 1, "home_city": "Oslo", "home_geo_lat": 59.9, "cars_make": ["Saab"], "cars_year": [1999]},
        {"id": 2, "cars_make": [], "cars_year": []},
    ]
    importer.load(f"parquet p.parquet {AS_PEOPLE}").equals(nodes("Person", flat))


def test_lists_of_lists_are_refused_unless_ignored(importer: Importer) -> None:
    write(importer, "p.parquet", [{"id": 1, "grid": [[1], [2]]}])
    importer.refuses("grid.*list of lists.*IGNORE", f"parquet p.parquet {AS_PEOPLE}")
    importer.load(f"parquet p.parquet {AS_PEOPLE} --column grid:IGNORE").equals(nodes("Person", [{"id": 1}]))


def test_relationships(importer: Importer) -> None:
    write(importer, "p.parquet", PEOPLE)
    write(importer, "k.parquet", KNOWS)
    importer.load(f"parquet {together('p.parquet', 'k.parquet')}").equals(expected())
    importer.load(f"parquet p.parquet {AS_PEOPLE}", f"parquet k.parquet {AS_KNOWS}").equals(expected())


def test_ends_that_pandas_made_floats_find_integer_ids(importer: Importer) -> None:
    people, knows = [{"id": 1}, {"id": 2}], [{"from": 1.0, "to": 2.0}]
    write(importer, "p.parquet", [{**it, "__index_level_0__": 7} for it in people])
    write(importer, "k.parquet", knows)
    importer.load(f"parquet {together('p.parquet', 'k.parquet')}").equals(expected(people, knows))
    importer.load(f"parquet p.parquet {AS_PEOPLE}", f"parquet k.parquet {AS_KNOWS}").equals(expected(people, knows))


def test_at_a_server(importer: Importer) -> None:
    people = [{**it, "born": NOON.date(), "scores": [1.5, 2.0]} for it in PEOPLE]
    write(importer, "p.parquet", people)
    write(importer, "k.parquet", KNOWS)
    with importer.program.serving():
        importer.load(f"parquet {together('p.parquet', 'k.parquet')}").equals(expected(people))
    importer.graph().equals(expected(people))


def test_own_export_is_imported_again(importer: Importer) -> None:
    """Properties come back under the names of their columns, which end in the type."""
    importer.program.run("graph create shop")
    (ids,) = importer.program.rows(
        "query shop",
        """CREATE (a:Person:Actor {name: 'Ana', born: date('2024-02-29'), tags: ['x;y', '']}), (b:Person {size: 1.5}),
            (a)-[k:KNOWS {since: 2020}]->(b), (b)-[l:LIKES]->(b), (c {alone: true})
        RETURN id(a) AS a, id(b) AS b, id(c) AS c, id(k) AS k, id(l) AS l""",
    )
    importer.program.run("export shop --format parquet --to out")
    graph = importer.load(
        "parquet --nodes out/nodes.parquet --relationships out/relationships.parquet --id-column id --source-column src "
        "--target-column dst --column labels:LABEL --column type:TYPE --column from_version:IGNORE"
    )
    ana = node("Actor:Person", {"id": ids["a"], "name_string": "Ana", "born_date": NOON.date(), "tags_strings": ["x;y", ""]})
    other, alone = node("Person", {"id": ids["b"], "size_float": 1.5}), node("", {"id": ids["c"], "alone_boolean": True})
    knows = relationship(ana, "KNOWS", {"id": ids["k"], "since_integer": 2020}, other)
    graph.equals([ana, other, alone, knows, relationship(other, "LIKES", {"id": ids["l"]}, other)])


def test_rejects_have_their_row(importer: Importer) -> None:
    write(importer, "p.parquet", [*PEOPLE, {"id": "a", "name": "again"}, {"id": None, "name": "nobody"}], row_group_size=2)
    write(importer, "k.parquet", [*KNOWS, {"from": "a", "to": "zed", "how": "never"}])
    graph, (repeated, nameless, dangling) = importer.load_with_rejects(f"parquet {together('p.parquet', 'k.parquet')}")
    graph.equals(expected())
    repeated.is_at("p.parquet", 5, "'a' exists")
    nameless.is_at("p.parquet", 6, "(?i)id")
    dangling.is_at("k.parquet", 4, "zed")
    assert nameless.column == 1, nameless


def test_wrong_files_and_flags(importer: Importer) -> None:
    write(importer, "p.parquet", PEOPLE)
    write(importer, "k.parquet", KNOWS)
    whole = (importer.folder / "p.parquet").read_bytes()
    for content in (b"", whole[: len(whole) // 2], whole[:-1], b"id,name\na,Ana\nb,Ben\n"):
        importer.write("bad.parquet", content)
        importer.refuses(r"bad\.parquet.*Parquet", f"parquet bad.parquet {AS_PEOPLE}")
    importer.refuses(r"absent\.parquet", f"parquet absent.parquet {AS_PEOPLE}")
    importer.refuses("key.*id, name", "parquet p.parquet --id-column key")
    importer.refuses("--type", f"parquet k.parquet {ENDS}")
    importer.refuses("--source-column", "parquet k.parquet --type KNOWS")
    importer.refuses("import parquet", f"csv p.parquet {AS_PEOPLE}")


def test_damage_gives_no_panic(importer: Importer) -> None:
    """Without checksums, some damage cannot be noticed, so an import may also succeed."""
    rows = [{"id": n, "name": f"name {n % 9}", "list": [n] * (n % 3)} for n in range(100)]
    write(importer, "p.parquet", rows, compression="none", store_schema=False)
    whole, chance = (importer.folder / "p.parquet").read_bytes(), random.Random(1)
    for _ in range(20):
        at = chance.randrange(4, len(whole) - 16)
        importer.write("bad.parquet", whole[:at] + chance.randbytes(8) + whole[at + 8 :])
        importer.count += 1
        done = importer.attempt("parquet bad.parquet --label P")
        assert done.returncode == 0 or (done.returncode in (1, 4) and "bad.parquet" in done.stderr), (at, done)


def test_a_page_with_a_wrong_checksum_is_refused(importer: Importer) -> None:
    write(importer, "p.parquet", [{"name": "Annabel"}], compression="none", write_page_checksum=True, write_statistics=False)
    importer.write("bad.parquet", (importer.folder / "p.parquet").read_bytes().replace(b"Annabel", b"Annabex"))
    importer.refuses(r"bad\.parquet.*(?i:checksum|damaged)", "parquet bad.parquet --label P")
