"""The exceptions of the package. The native module finds them here by name."""

from typing import Any


class Error(Exception):
    """The base of all errors of Retrograph."""


class DataDirectoryError(Error):
    """The data directory cannot be opened: it is missing, damaged or in use."""


class ClosedError(Error):
    """The database is closed, or the transaction has ended."""


class ForkError(Error):
    """The database was opened before a fork, and its threads exist only in the parent."""


class ReceiptError(Error):
    """A receipt is damaged, or no trusted key has signed it."""


class LoadError(Error):
    """A frame does not fit the graph. Nothing of it was loaded."""


class QueryError(Error):
    """A query or a commit failed. `code` is the one that Bolt sends; if `is_transient`, another attempt may succeed."""

    def __init__(self, message: str, code: str, is_transient: bool) -> None:
        super().__init__(message)
        self.message = message
        self.code = code
        self.is_transient = is_transient

    def __reduce__(self) -> tuple[Any, ...]:
        # Process pools pickle errors, and the default would pass only the message.
        return type(self), (self.message, self.code, self.is_transient)
