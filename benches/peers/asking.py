"""How a peer is asked: first what is compared, then what is timed, each family of questions for a bounded time."""
import json
from collections.abc import Callable, Iterator
from pathlib import Path
from time import perf_counter
from typing import Any

from history import Question

# How to ask each family of questions; called with whether it is about now, the past or all time.
Families = dict[str, Callable[[str, Question], Any]]


class Plan:
    """What the peers are to be asked, as it stands in a folder."""

    def __init__(self, folder: Path) -> None:
        plan = json.loads((folder / "questions.json").read_text())
        self.seconds: float = plan["seconds"]
        self.families: list[tuple[str, str, list[Any], list[Any]]] = plan["families"]

    def answers(self, families: Families, plain: Callable[[str, Any], Any]) -> dict[str, list[Any]]:
        """What is answered to the questions to compare, made comparable by `plain`."""
        return {
            f"{name}, {when}": [plain(name, families[name](when, Question(*asked))) for asked in within_time(compared, self.seconds)]
            for name, when, compared, _ in self.families
            if name in families
        }

    def times(self, families: Families) -> dict[str, list[float]]:
        """How many microseconds each call took."""
        found: dict[str, list[float]] = {}
        for name, when, _, timed in self.families:
            if name in families:
                times = found[f"{name}, {when}"] = []
                for asked in within_time(timed, self.seconds):
                    question = Question(*asked)
                    begin = perf_counter()
                    families[name](when, question)
                    times.append((perf_counter() - begin) * 1e6)
        return found


def within_time[T](questions: list[T], seconds: float) -> Iterator[T]:
    """The questions until the time is over, but three of them in any case."""
    stop = perf_counter() + seconds
    for number, question in enumerate(questions):
        if number >= 3 and perf_counter() > stop:
            break
        yield question


def peak_memory(process: int | str = "self") -> int:
    """The most bytes that a process has had in memory at once."""
    status = Path(f"/proc/{process}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) * 1024


def size(path: Path) -> int:
    """The bytes of a file, or of all files in a folder."""
    return sum(file.stat().st_size for file in [path, *path.rglob("*")] if file.is_file())
