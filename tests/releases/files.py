"""Whether a folder has changed."""
import hashlib
import pathlib


def fingerprint(folder: pathlib.Path) -> dict[str, str]:
    """The SHA-256 of each file below a folder, and an empty text for each subfolder."""
    return {
        str(path.relative_to(folder)): hashlib.sha256(path.read_bytes()).hexdigest() if path.is_file() else ""
        for path in folder.rglob("*")
    }


def assert_unchanged(folder: pathlib.Path, before: dict[str, str]) -> None:
    changed = sorted({name for name, _ in fingerprint(folder).items() ^ before.items()})
    assert not changed, f"these have changed in {folder.name}: {changed[:10]}"
