"""`upgrade plan` is compared with what really happens to the stores of released versions."""
import contextlib
import json
import os
import pathlib
import re
import subprocess
import tarfile
import tempfile
from unittest import mock

import interfaces
import pytest
import rocksdict

from tests.harness.assertions import assert_equal
from tests.harness.cluster import Cluster
from tests.harness.processes import wait_for
from tests.harness.program import ROOT, Program, Row
from tests.harness.tools import skip

from .files import assert_unchanged, fingerprint

COMPAT = pathlib.Path(os.environ.get("COMPAT_DIR", ROOT.parent / "shared/compat")).resolve()
# The commit that wrote each store, and how many receipts its graphs keep.
WRITERS = {"format-1": "dadd8fc", "format-5": "dceee60"}
RECEIPTS = {"format-1": {}, "format-5": {"firms": 4}}


@pytest.fixture
def stores():
    if not all((COMPAT / store / "data.tar.gz").is_file() for store in WRITERS):
        skip(f"{COMPAT} lacks stores.", "Set COMPAT_DIR to the folder with the stores of released versions.")


def unpacked(program: Program, store: str, setting: str = "") -> Program:
    """The program in a folder with a fresh copy of a store, and a configuration."""
    folder = pathlib.Path(tempfile.mkdtemp(dir=program.folder))
    with tarfile.open(COMPAT / store / "data.tar.gz") as packed:
        packed.extractall(folder)
    (folder / "retrograph.toml").write_text(f"{setting}\n")
    return Program(program.path, folder)


def plan(program: Program, options: str = "", code: int = 0) -> list[Row]:
    done = program.attempt(f"upgrade plan {options} --output json")
    assert done.returncode == code and done.stdout, f"the plan exits with {done.returncode}:\n{done.stdout}{done.stderr}"
    return [json.loads(line) for line in done.stdout.splitlines()]


def about(topic: str, findings: list[Row]) -> dict[str, str]:
    return {row["subject"]: row["finding"] for row in findings if row["topic"] == topic}


def stored_formats(data: pathlib.Path) -> dict[int, int]:
    """The format of each group, as another build of RocksDB reads it from row 1 of the family `meta`."""
    formats = {}
    for group in (data / "groups").iterdir():
        options, access = rocksdict.Options(raw_mode=True), rocksdict.AccessType.read_only()
        store = rocksdict.Rdict(str(group), options, column_families={"meta": options}, access_type=access)
        formats[int(group.name)] = int.from_bytes(store.get_column_family("meta")[b"\1"], "big")
    return formats


def in_words(old: int, new: int) -> str:
    return f"format {old} stays" if old == new else f"format {old} becomes format {new}"


@pytest.mark.usefixtures("stores")
@pytest.mark.parametrize("setting", ["", "format_level = 5"])
@pytest.mark.parametrize(("store", "source"), [("format-1", "data"), ("format-5", "data"), ("format-5", "backup")])
def test_formats_and_receipts_are_as_planned(program: Program, store: str, source: str, setting: str) -> None:
    program = unpacked(program, store, setting)
    untouched = fingerprint(program.folder)
    findings = plan(program, "--config retrograph.toml" + " --backup backup" * (source == "backup"))
    assert_unchanged(program.folder, untouched)
    assert_equal(list(about("release", findings)), [WRITERS[store]])

    # A backup only stands in for the data directory, so the plan is about that directory in either case.
    before = stored_formats(program.folder / "data")
    with program.serving("--config", "retrograph.toml", "--no-auth"):
        graphs = program.rows("query system", "MATCH (g:Graph) RETURN g.name AS name, g.group AS number")
        groups = {row["name"]: row["number"] for row in graphs}
        for graph in groups:
            program.run(f"query {graph}", "MATCH (n) RETURN count(n)")
        replayed = {graph: program.rows(f"replay --all {graph}") for graph in groups}
    after = stored_formats(program.folder / "data")

    formats = about("format", findings)
    no_return = formats.pop("point of no return")
    happened = {graph: (before[group], after[group]) for graph, group in (groups | {"system": 0}).items()}
    assert_equal(formats, {graph: in_words(*numbers) for graph, numbers in happened.items()})
    can_return = max(after.values()) <= max(before.values())
    assert no_return.startswith(("none while", "the first use")) == can_return, f"{happened}, but the plan says: {no_return}"

    counts = {graph: RECEIPTS[store].get(graph, 0) for graph in groups}
    verdicts = {graph: [(row["verdict"], row["receipts"]) for row in rows] for graph, rows in replayed.items()}
    assert_equal(verdicts, {graph: [("identical", count)] if count else [] for graph, count in counts.items()})
    told = {graph: f"identical: {count} of {count}" if count else "the graph has no receipts" for graph, count in counts.items()}
    assert_equal([(row["subject"], row["finding"]) for row in findings if row["topic"] == "receipts"], sorted(told.items()))
    print(", ".join(f"{graph} {old} to {new}" for graph, (old, new) in sorted(happened.items())))


@pytest.mark.usefixtures("stores")
def test_an_unknown_setting_is_a_blocker(program: Program) -> None:
    program = unpacked(program, "format-5", "[admission]\nslotz = 3")
    findings = plan(program, "--config retrograph.toml --data data", code=1)
    [blocker] = [row for row in findings if row["level"] == "blocker"]
    assert blocker["topic"] == "setting" and "slotz" in blocker["subject"] + blocker["finding"], blocker
    assert about("format", findings), "the plan ends at the blocker"


def from_work_tree(*arguments: str) -> str:
    """Answers the commands that `interfaces` gives to Git from the files as they are now."""
    if arguments[0] == "show":
        return pathlib.Path(arguments[1].split(":", 1)[1]).read_text(encoding="utf-8")
    return "\n".join(map(str, pathlib.Path(arguments[-1]).rglob("*.proto")))


@pytest.mark.usefixtures("stores")
@pytest.mark.parametrize("store", WRITERS)
def test_settings_and_interfaces_agree_with_the_history(program: Program, store: str) -> None:
    if subprocess.run(["git", "cat-file", "-e", WRITERS[store]], cwd=ROOT, capture_output=True, check=False).returncode:
        skip(f"The history lacks commit {WRITERS[store]}.", "Run the suite in a full clone.")
    commit = WRITERS[store]
    with contextlib.chdir(ROOT):
        printed = sorted(set(interfaces.lines(commit)))
        with mock.patch.object(interfaces, "git", from_work_tree):
            new = {(kind, name): detail for kind, name, detail in interfaces.lines("")}
    embedded = (ROOT / f"client/cli/src/upgrade/releases/{commit}.tsv").read_text(encoding="utf-8")
    assert_equal(embedded.splitlines(), ["\t".join(fields).rstrip() for fields in printed])
    old = {(kind, name): detail for kind, name, detail in printed}

    findings = plan(unpacked(program, store))
    found = about("setting", findings) | about("interface", findings)
    assert found.pop("behaviour", None), "the plan lacks the changelog's incompatible changes"
    for kind in ("setting", "gRPC method", "Bolt version"):
        listed = found.pop(f"new {kind}s", "")
        assert_equal(set(re.findall(r"[^, ]+", listed)), {name for of, name in new.keys() - old.keys() if of == kind})
    gone = {name: f"this {kind} no longer exists" for kind, name in old.keys() - new.keys()}
    changed = {key[1]: f"the default changes from {old[key]} to {new[key]}" for key in old if new.get(key, old[key]) != old[key]}
    assert_equal(found, gone | changed)
    print(f"{len(old)} names, of which {len(gone)} are gone and {len(changed)} have another default")


def test_the_leader_comes_last(shared_program: Program, cluster: Cluster) -> None:
    program, site = shared_program, cluster.site
    first, _, third = cluster.members
    site.program.run("backup create", str(program.folder / "backup"))
    options = f"--backup backup --server http://{first.grpc} --credential 1/admin.credential"
    for leader in cluster.members[:2]:
        cluster.hand_over(leader)
        order = about("order", plan(program, options))
        expected = [member for member in cluster.members if member is not leader] + [leader]
        assert_equal(list(order), [f"member {member.number}" for member in expected])
        assert f"transfer-leader {expected[0].number}" in order[f"member {leader.number}"], order
    done = site.program.attempt("upgrade plan")
    assert done.returncode == 3 and "--backup" in done.stderr, f"the directory of a running member: {done}"
    third.kill()
    # Each member notices that by itself, whereas `cluster status` shows what the leader knows.
    down = "CALL cluster.members() YIELD id, isUp WHERE NOT isUp RETURN id"
    wait_for("both others to miss it", lambda: all(cluster.ask(member, down) == [[3]] for member in cluster.running()))
    blockers = [row["subject"] for row in plan(program, options, code=1) if row["level"] == "blocker"]
    assert_equal(blockers, ["member 3"])
