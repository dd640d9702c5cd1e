"""How a database is asked about the present: all reads once to compare answers and to warm up, then again with the time, and writes."""
import json
import subprocess
from collections.abc import Callable
from pathlib import Path
from time import perf_counter
from typing import Any

from asking import within_time
from social import Values

# Asks one of the questions, by its name, or makes one of the writes; gives the rows.
Call = Callable[[str, Values], Any]


def ask(folder: Path, call: Call) -> dict[str, Any]:
    """The answers to compare, the microseconds that each call took, and how much there is after all writes."""
    plan = json.loads((folder / "plan.json").read_text())
    seconds: float = plan["seconds"]
    answers = {
        name: [plain(call(name, question)) for question in within_time(questions, seconds)][: plan["compared"]]
        for name, questions in plan["reads"].items()
    }
    times: dict[str, list[float]] = {}
    for name, questions in (plan["reads"] | plan["writes"]).items():
        times[name] = []
        for question in within_time(questions, seconds):
            begin = perf_counter()
            call(name, question)
            times[name].append((perf_counter() - begin) * 1e6)
    return {"answers": answers, "times": times, "left": [call(name, {})[0][0] for name in ("people", "relationships")]}


def ask_from_rust(folder: Path, program: str, queries: dict[str, str], *whom: object) -> dict[str, Any]:
    """The same by the client that lies beside the program retrograph, with the memory that it took."""
    (folder / "queries.json").write_text(json.dumps(queries))
    found: dict[str, Any] = json.loads(subprocess.check_output([*client(program), folder, *map(str, whom)]))
    found["answers"] = {name: [plain(rows) for rows in answers] for name, answers in found["answers"].items()}
    return found


def client(program: str | Path) -> list[str | Path]:
    """The command of the client in Rust that was built with the program retrograph."""
    return [Path(program).with_name("retrograph-bench"), "ask"]


def plain(rows: Any) -> list[list[Any]]:
    """Rows in an order of their own, with as many decimals as all databases agree on."""
    return sorted([round(value, 6) if isinstance(value, float) else value for value in row] for row in rows)
