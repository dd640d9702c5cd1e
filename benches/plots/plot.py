"""Draws the figures of `retrograph-bench scale`, as SVG files beside them.

    REQUIREMENTS=benches/plots/requirements.txt scripts/python.sh benches/plots/plot.py target/plots/scale.jsonl
"""
import argparse
import json
from collections import defaultdict
from math import log
from pathlib import Path
from typing import Any

from matplotlib import rcParams
from matplotlib.axes import Axes
from matplotlib.figure import Figure

Line = dict[str, Any]

# Growth is drawn up to so many relationships.
MODELLED = 10**8


def by_family(lines: list[Line], key: str) -> dict[str, list[Line]]:
    """The times of those lines that have a key."""
    found = defaultdict(list)
    for line in lines:
        if key in line and "family" in line:
            found[line["family"]].append(line)
    return found


def growth(axes: Axes, lines: list[Line]) -> None:
    """Time by size. Beyond the largest graph it goes on as between the last two."""
    for family, points in by_family(lines, "relationships").items():
        sizes, times, limits = ([point[key] for point in points] for key in ("relationships", "median", "limit"))
        colour = axes.plot(sizes, times, marker="o", label=family)[0].get_color()
        axes.plot(sizes, limits, ":", color=colour)
        if len(sizes) > 1 and sizes[-1] < MODELLED:
            power = log(times[-1] / times[-2]) / log(sizes[-1] / sizes[-2])
            modelled = times[-1] * (MODELLED / sizes[-1]) ** power
            axes.plot([sizes[-1], MODELLED], [times[-1], modelled], "--", color=colour)
    axes.set(xscale="log", yscale="log", xlabel="relationships (dotted: the loop by hand)", ylabel="median, µs")
    axes.legend(loc="upper left", bbox_to_anchor=(1, 1))


def memory(axes: Axes, lines: list[Line]) -> None:
    """Time by how many times the read images are larger than the memory."""
    parts: list[int] = []
    for family, points in by_family(lines, "memory_part").items():
        parts = [point["memory_part"] for point in points]
        axes.plot(parts, [point["median"] for point in points], marker="o", label=family)
    axes.set(xscale="log", yscale="log", xlabel="size of all read images / memory", ylabel="median, µs")
    axes.set_xticks(parts, [str(part) for part in parts])
    axes.minorticks_off()
    axes.legend(loc="upper left", bbox_to_anchor=(1, 1))


def writes(axes: Axes, lines: list[Line]) -> None:
    """Time beside writes on the same cores."""
    beside_writes(axes, [line for line in lines if line.get("cores") == "shared"])


def writes_apart(axes: Axes, lines: list[Line]) -> None:
    """The same where the reader has a core to itself."""
    beside_writes(axes, [line for line in lines if line.get("cores") == "apart"])


def beside_writes(axes: Axes, points: list[Line]) -> None:
    """Time beside writes of each kind, by that at rest."""
    families = list(by_family(points, "at_rest"))
    kinds = list(dict.fromkeys(point["writes"] for point in points))
    height = 0.8 / max(len(kinds), 1)
    for number, kind in enumerate(kinds):
        own = [point for point in points if point["writes"] == kind]
        places = [families.index(point["family"]) + (number + 0.5) * height - 0.4 for point in own]
        axes.barh(places, [point["ratio"] for point in own], height, label=kind)
        axes.plot([point["limit_ratio"] for point in own], places, "|", color="black")
    axes.set_yticks(range(len(families)), families)
    axes.axvline(1.3, color="black", linestyle=":")
    axes.invert_yaxis()
    least = min((point["commits_a_second"] for point in points), default=0)
    axes.set(xlabel=f"time beside {least:,.0f} commits a second or more / time at rest\n(dotted: the goal; marks: if they go to another graph)")
    axes.legend(title="written", loc="upper left", bbox_to_anchor=(1, 1))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("figures", type=Path, help="what retrograph-bench scale has printed")
    figures = parser.parse_args().figures
    lines = [json.loads(line) for line in figures.read_text().splitlines()]
    # Text stays text, and the same figures give the same files.
    rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "retrograph"})
    for draw in (growth, memory, writes, writes_apart):
        figure = Figure(figsize=(8, 4), layout="constrained")
        draw(figure.subplots(), lines)
        figure.savefig(figures.with_name(f"{draw.__name__}.svg"), metadata={"Date": None, "Creator": None})


if __name__ == "__main__":
    main()
