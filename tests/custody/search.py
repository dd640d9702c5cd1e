"""Takes directories apart into every piece of data that they hold, and finds what is sealed in the pieces."""
import base64
import contextlib
import dataclasses
import hashlib
import io
import json
import pathlib
import re
from collections.abc import Iterable, Iterator

import pyarrow
import pyarrow.parquet
import zstandard
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from . import rocks

FILE, LOG_RECORD, PARQUET = "file", "log record", "Parquet cell"
CHUNK_BYTES = 4 << 20
COLD_FRAME_BYTES = (16 << 10) + 16
# In the row of a cold file, the key follows the hash within so many bytes.
COLD_ROW_BYTES = 600

# A sealed value is bound to the token of its property. The graphs of this suite have fewer properties than this.
PROPERTY_TOKENS = tuple(token.to_bytes(4) for token in range(16))
# In a record: the tag, the key id as a varint, and the length of the ciphertext, which is a multiple of 16.
IN_RECORD = re.compile(rb"(?=\x13([\x80-\xff]{0,9}[\x00-\x7f])([\x20\x30\x40\x50\x60\x70]))")
# In an index key: the tag, the key id, and the ciphertext with its zeros escaped.
IN_INDEX_KEY = re.compile(rb"(?=\x38(.{8})((?:[^\x00]|\x00\xff){32,112})\x00\x00)", re.DOTALL)
# The two-byte length of a statement, the head of its CBOR map, its format and its id. The opening follows the statement.
STATEMENT = re.compile(rb"([\x80-\xff][\x01-\x7f])[\xa0-\xb7]\x00\x01\x01\x50(.{16})", re.DOTALL)


@dataclasses.dataclass(frozen=True)
class Piece:
    """Some bytes of a file, after decryption with a repository's key and after decompression."""

    form: str
    data: bytes


@dataclasses.dataclass(frozen=True)
class Sealed:
    """What may be a ciphertext. An opening has the id of its receipt, and a value has none."""

    leaves: tuple[int, ...]
    contexts: tuple[bytes, ...]
    ciphertext: bytes
    receipt: bytes | None = None


class Places:
    """The pieces of some directories at one moment, by the names of these."""

    places: dict[str, set[Piece]]

    def texts(self, place: str, form: str | None = None) -> list[bytes]:
        return [piece.data for piece in self.places[place] if form in (None, piece.form)]

    def places_with(self, needles: Iterable[bytes]) -> set[str]:
        wanted = list(needles)
        joined = {place: b"\0".join(self.texts(place)) for place in self.places}
        return {place for place, text in joined.items() if any(needle in text for needle in wanted)}


def cells(value: object) -> Iterator[bytes]:
    if isinstance(value, bytes):
        yield value
    elif isinstance(value, dict | list | tuple):
        for item in value.values() if isinstance(value, dict) else value:
            yield from cells(item)
    elif value is not None:
        yield str(value).encode()


def pieces_of(data: bytes, form: str = FILE) -> Iterator[Piece]:
    """The bytes themselves, and the content of the tables or the Parquet file in them. Log entries can carry tables."""
    yield Piece(form, data)
    if data.startswith(b"PAR1") and data.endswith(b"PAR1"):
        table = pyarrow.parquet.ParquetFile(io.BytesIO(data)).read(use_threads=False)
        # Instants cannot hold text, and converting them needs a database of time zones.
        columns = [column.to_pylist() for column in table.columns if not pyarrow.types.is_timestamp(column.type)]
        yield from (Piece(PARQUET, cell) for cell in cells(columns))
    for magic in re.finditer(re.escape(rocks.TABLE_MAGIC), data):
        for codec, row in rocks.table_rows(data[: magic.end()]):
            yield from pieces_of(row, codec)


def files(directory: pathlib.Path) -> Iterator[tuple[str, bytes]]:
    for path in sorted(directory.rglob("*")):
        # A running server may delete a file after the listing.
        with contextlib.suppress(FileNotFoundError):
            if path.is_file():
                yield path.relative_to(directory).as_posix(), path.read_bytes()


def in_file(name: str, data: bytes) -> Iterator[Piece]:
    if re.search(r"/(\d+\.log|MANIFEST-\d+)$", name):
        yield Piece(FILE, data)
        yield from (piece for record in rocks.log_records(data) for piece in pieces_of(record, LOG_RECORD))
    else:
        yield from pieces_of(data)


def in_directory(directory: pathlib.Path) -> set[Piece]:
    return {piece for name, data in files(directory) for piece in in_file(name, data)}


def decrypted_cold_file(stored: bytes, store: Iterable[Piece]) -> bytes:
    """The content of an encrypted cold file, with the key from the pieces of a data directory, as docs/reference/storage-format.md says."""
    frames = [stored[at : at + COLD_FRAME_BYTES] for at in range(0, len(stored), COLD_FRAME_BYTES)]
    digest = hashlib.sha256(stored).digest()
    rows = (piece.data[at.end() : at.end() + COLD_ROW_BYTES] for piece in store for at in re.finditer(re.escape(digest), piece.data))
    for key in (row[at : at + 32] for row in rows for at in range(len(row) - 31)):
        with contextlib.suppress(InvalidTag):
            return b"".join(AESGCM(key).decrypt(number.to_bytes(12), frame, b"") for number, frame in enumerate(frames))
    raise LookupError(f"the data directory has no key for the cold file {digest.hex()}")


def in_repository(repository: pathlib.Path, key_file: pathlib.Path, folders: tuple[str, ...]) -> set[Piece]:
    """The objects in some folders of a repository, decrypted as docs/internals/backup.md describes."""
    secret, pieces = bytes.fromhex(key_file.read_text()), set()
    for name, stored in files(repository):
        # An upload in progress has a temporary name.
        if not name.startswith(folders) or "#" in name:
            continue
        pieces.add(Piece(FILE, stored))
        sealed = base64.b64decode(json.loads(stored.splitlines()[0])["sealed"]) if name.startswith("index/") else stored
        key = HKDF(hashes.SHA256(), length=32, salt=sealed[:32], info=b"retrograph backup object").derive(secret)
        content = zstandard.decompress(AESGCM(key).decrypt(bytes(12), sealed[32:], name.encode()))
        assert len(content) < CHUNK_BYTES, f"{name} may be only a part of a file"
        pieces.update(pieces_of(content))
    return pieces


def sealed_in(data: bytes) -> Iterator[Sealed]:
    """All that looks like a sealed value or a sealed opening, at any offset. A false match does not decrypt."""
    for match in IN_RECORD.finditer(data):
        key_id, _ = rocks.varint(match[1], 0)
        yield Sealed((key_id,), PROPERTY_TOKENS, data[match.end(2) : match.end(2) + match[2][0]])
    for match in IN_INDEX_KEY.finditer(data):
        yield Sealed((int.from_bytes(match[1]),), PROPERTY_TOKENS, match[2].replace(b"\0\xff", b"\0"))
    for match in STATEMENT.finditer(data):
        opening = data[match.end(1) + rocks.varint(match[1], 0)[0] :]
        # In a row, the opening is the rest of the value. In a log entry, its length comes first.
        if opening[:1] > b"\0":
            length, at = rocks.varint(opening, 0)
            opening = opening[at : at + length]
        if opening[:1] == b"\0" and opening[1:2] > b"\0":
            names_end = 2 + 16 * opening[1]
            header_end = names_end + 2 + int.from_bytes(opening[names_end : names_end + 2])
            leaves = tuple(int.from_bytes(opening[at : at + 16]) for at in range(2, names_end, 16))
            yield Sealed(leaves, (match[2] + opening[:header_end],), opening[header_end:], match[2])
