"""The count of checks."""
import dataclasses
import pathlib
import traceback
from collections.abc import Callable


@dataclasses.dataclass
class Report:
    """A failed check is printed, and the others still run."""

    matching: str
    passed: int = 0
    failed: int = 0

    def run(self, check: Callable[..., str | None], *arguments: object) -> None:
        """Runs a check if it is wanted. A check may return what it has counted."""
        name = " ".join([check.__name__, *(text for text in arguments if isinstance(text, str))])
        if self.matching not in name:
            return
        try:
            counted = check(*arguments)
        except Exception as error:  # noqa: BLE001
            self.failed += 1
            frames = traceback.extract_tb(error.__traceback__)[1:]
            own = [frame for frame in frames if pathlib.Path(frame.filename).parent == pathlib.Path(__file__).parent]
            print(f"FAILED {name}\n{''.join(traceback.format_list(own))}  {type(error).__name__}: {error}", flush=True)
        else:
            self.passed += 1
            if counted:
                print(f"  {name}: {counted}", flush=True)


def assert_equal(found: object, expected: object) -> None:
    assert found == expected, f"found {str(found)[:1500]}, expected {str(expected)[:1500]}"
