from os import PathLike
from typing import Any, TypedDict, final, type_check_only

@type_check_only
class Answer(TypedDict):
    columns: list[str]
    rows: list[tuple[Any, ...]]
    version: int | None
    counters: dict[str, int]
    plan: str | None
    receipt: tuple[str, bytes, bytes] | None

@final
class Database:
    def __new__(cls, path: str | PathLike[str], create: bool, actor: str | None) -> Database: ...
    def close(self) -> None: ...
    def graphs(self) -> list[str]: ...
    def create_graph(self, name: str) -> None: ...
    def begin(self, graph: str, as_of: int | str | None, valid_at: str | None, read_only: bool) -> int: ...
    def commit(self, number: int) -> int: ...
    def rollback(self, number: int) -> None: ...
    def run(
        self,
        place: str | int,
        text: str,
        parameters: dict[str, Any],
        as_of: int | str | None,
        valid_at: str | None,
        receipt: bool,
        timeout: float | None,
    ) -> Answer: ...

def verify_receipt(message: bytes, opening: bytes, keys: str) -> None: ...
