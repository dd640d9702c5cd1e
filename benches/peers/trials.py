"""How one query is timed in one database, and how its answers are compared with those of another."""
import math
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, field
from statistics import median
from time import perf_counter
from typing import Any

from past import figure
from snb_parameters import Values

Rows = Sequence[Sequence[Any]]

# Runs a text with parameters, and gives its rows and the milliseconds that it took. It raises `Unanswered` otherwise.
Ask = Callable[[str, Values], tuple[Rows, float]]

# Retrograph builds a page after three misses.
WARMING_ROUNDS_MIN = 4

TIMED_ROUNDS = 5

# Sums of floats depend on the order of their terms.
TOLERANCE = 1e-9

TIMEOUT, MEMORY, ERROR = "timeout", "out of memory", "error"


class Unanswered(Exception):
    """A query ended without an answer, for one of the reasons `TIMEOUT`, `MEMORY` and `ERROR`."""

    def __init__(self, reason: str, message: str) -> None:
        super().__init__(message)
        self.reason = reason


@dataclass
class Trial:
    """What came of asking one database one query."""

    # Every answer, including those of the warm-up, with the number of its set of parameters.
    answers: list[tuple[int, Rows]] = field(default_factory=list)
    times_ms: list[float] = field(default_factory=list)
    failure: Unanswered | None = None

    @property
    def median_ms(self) -> float | None:
        return None if self.failure else median(self.times_ms)

    def cell(self) -> str:
        """The median in milliseconds, or why there is none."""
        return self.failure.reason if self.failure else figure(median(self.times_ms))

    def ask_each(self, ask: Ask, text: str, parameters: list[Values]) -> list[float]:
        """Asks once with each set of parameters, unless the query has failed, and gives the times."""
        times = []
        for number, values in enumerate(parameters):
            if self.failure:
                break
            try:
                rows, took = ask(text, values)
            except Unanswered as failure:
                self.failure = failure
            else:
                self.answers.append((number, rows))
                times.append(took)
        return times


def once(ask: Ask, text: str, parameters: list[Values]) -> Trial:
    """Times a query without a warm-up."""
    trial = Trial()
    trial.times_ms = trial.ask_each(ask, text, parameters)
    return trial


def repeated(
    ask: Ask,
    text: str,
    parameters: list[Values],
    seconds: float,
    warming_seconds: float = 0,
    settle: Callable[[], None] = lambda: None,
) -> Trial:
    """Warms a query up for at least `warming_seconds`, lets the database settle, and times the query.

    A slow query gets fewer rounds: no further one begins after a third of `seconds` of the warm-up, or of the timed runs.
    """
    trial, rounds, begin = Trial(), 0, perf_counter()
    while not trial.failure and (rounds < WARMING_ROUNDS_MIN or perf_counter() - begin < warming_seconds):
        trial.ask_each(ask, text, parameters)
        rounds += 1
        if perf_counter() - begin > seconds / 3:
            break
    settle()
    begin = perf_counter()
    for _ in range(TIMED_ROUNDS):
        trial.times_ms += trial.ask_each(ask, text, parameters)
        if perf_counter() - begin > seconds / 3:
            break
    return trial


def is_same(one: Any, other: Any) -> bool:
    """Whether two answers, rows or values are equal. Order counts, and an integer never equals a float."""
    if isinstance(one, list | tuple) and isinstance(other, list | tuple):
        return len(one) == len(other) and all(map(is_same, one, other))
    if isinstance(one, float) and isinstance(other, float):
        return math.isclose(one, other, rel_tol=TOLERANCE)
    return type(one) is type(other) and bool(one == other)


def difference(trials: dict[str, Trial]) -> str:
    """Describes the first two answers to the same parameters that differ, within a trial or between trials, if there are any."""
    seen: dict[int, tuple[str, Rows]] = {}
    for name, trial in trials.items():
        for number, rows in trial.answers:
            first, expected = seen.setdefault(number, (name, rows))
            if not is_same(expected, rows):
                pairs = (pair for pair in zip(expected, rows, strict=False) if not is_same(*pair))
                one, other = next(pairs, (f"{len(expected)} rows", f"{len(rows)} rows"))
                return f"with parameter set {number}, {first} has {one} and {name} has {other}"
    return ""


def faults(query: str, trials: dict[str, Trial]) -> list[str]:
    """What fails a comparison: different answers, and errors. Running out of time or memory is a result."""
    found = [f"{name}: {trial.failure}" for name, trial in trials.items() if trial.failure and trial.failure.reason == ERROR]
    return [f"{query}, {fault}" for fault in [*found, difference(trials)] if fault]


def verdict(trials: dict[str, Trial], references: Collection[str]) -> str:
    """Whether the answers are the same. That takes one of the `references` and one other trial, neither of which has failed."""
    if difference(trials):
        return "DIFFER"
    missing = [name for name, trial in trials.items() if trial.failure]
    if {name in references for name in trials if name not in missing} != {True, False}:
        return "not compared"
    return f"same, without {' and '.join(missing)}" if missing else "same"


def ratio(trial: Trial, base: Trial, seconds: float) -> str:
    """How many times as long as `base` a trial takes. A timeout after `seconds` may give a bound."""
    own, other = trial.median_ms, base.median_ms
    if own and other:
        return figure(own / other)
    if other and has_timed_out(trial, base):
        return f"> {figure(1e3 * seconds / other)}"
    if own and has_timed_out(base, trial):
        return f"< {figure(own / (1e3 * seconds))}"
    return ""


def has_timed_out(trial: Trial, beside: Trial) -> bool:
    """Whether the median of a trial is known to exceed the time limit. One slow set of parameters among several says nothing."""
    return trial.failure is not None and trial.failure.reason == TIMEOUT and all(number == 0 for number, _ in beside.answers)


def heading(title: str, columns: Iterable[str]) -> None:
    """Begins a table in Markdown."""
    names = list(columns)
    print(f"\n## {title}\n\n| {' | '.join(names)} |\n|{' --- |' * len(names)}")
