"""The steps that the tests of erasure and of redaction have in common."""
import datetime
import json
import shutil

from tests.harness.processes import wait_for
from tests.harness.program import Program


def import_lines(program: Program, graph: str, name: str, lines: list[dict[str, object]], options: str = "") -> None:
    (program.folder / name).write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    program.run(f"import jsonl --graph {graph} {options} {name}")


def wait_for_archive(program: Program, graphs: set[str]) -> None:
    """Waits until the archive has all that some graphs have now. A graph is listed once it has a backup."""
    now = datetime.datetime.now(datetime.UTC)

    def is_archived() -> bool:
        rows = program.rows("backup list --key backup.key", program.url("repository"))
        return graphs <= {row["graph"] for row in rows if datetime.datetime.fromisoformat(row["until"]["$datetime"]) > now}

    wait_for("the archive", is_archived)


def check_replay(program: Program, name: str, verdict: str, alone: str | None = None) -> None:
    """A replay uses the client's copy of the opening if it lies beside the receipt, and else the one that the graph keeps.

    `alone` is the verdict in the second case, if that differs.
    """
    shutil.copy(program.folder / f"{name}.cose", program.folder / "alone.cose")
    for receipt, expected in ((name, verdict), ("alone", alone or verdict)):
        done = program.attempt(f"replay {receipt}.cose")
        assert done.returncode == 0 and done.stderr.startswith(f"{expected}:"), f"{name} in {program.data}: {done}"
