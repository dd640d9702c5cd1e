"""Receipts: the signed statement that a query gave an answer."""

import os
import pathlib
import tempfile
from dataclasses import dataclass, field

from . import _native
from ._errors import ReceiptError


@dataclass(frozen=True)
class Receipt:
    """`message` is the signed receipt, which may be shown. `opening` tells who asked what, and is private."""

    id: str
    message: bytes = field(repr=False)
    opening: bytes = field(repr=False)

    def verify(self, key_file: str | os.PathLike[str]) -> None:
        """Raises ReceiptError unless a key of the file, such as `signing.pub`, vouches for the receipt and its opening."""
        try:
            keys = pathlib.Path(key_file).read_text(encoding="utf-8")
        except UnicodeDecodeError as error:
            raise ReceiptError(f"{os.fspath(key_file)} is no file of public keys, such as signing.pub") from error
        _native.verify_receipt(self.message, self.opening, keys)

    def save(self, path: str | os.PathLike[str]) -> None:
        """Writes the files that `retrograph verify` reads: for `r.cose` also `r.open`, which only its owner can read."""
        target = pathlib.Path(path)
        if target.suffix == ".open":
            raise ValueError(f"{target} is the name of the opening; give the receipt another ending, such as .cose")
        # A new file has no rights for others, whichever the one that it replaces had.
        descriptor, draft = tempfile.mkstemp(dir=target.parent, prefix=f".{target.name}.")
        try:
            with os.fdopen(descriptor, "wb") as file:
                file.write(self.opening)
            os.replace(draft, target.with_suffix(".open"))
        finally:
            pathlib.Path(draft).unlink(missing_ok=True)
        target.write_bytes(self.message)
