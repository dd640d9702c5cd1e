"""Lets a script say that a check cannot run; skips.sh describes what becomes of that."""
import pathlib
import subprocess


def skip(name: str, reason: str, remedy: str) -> None:
    """Notes that this check cannot run, why, and how to get what it lacks."""
    subprocess.run([pathlib.Path(__file__).resolve().parents[2] / "scripts/skips.sh", "note", name, reason, remedy], check=True)
