"""The salted hashes of properties, as `log::effect::root` of the crate `retrograph-graph` describes them."""
import dataclasses
import datetime
import hashlib
import hmac
import itertools
import struct
from collections.abc import Iterable, Iterator

from . import rocks

HASH_BYTES, ID_BYTES = 32, 16
IDENTITY_BYTES = range(56, 66)
# The graphs of this suite have fewer properties than this.
PROPERTY_TOKENS = range(64)
TIMELINE_TOKEN = 0xFFFFFFFF
STORED_BYTES_TAG = 6

# A timeline is a string of bytes.
Value = str | bytes | float | datetime.date | list[float]


def varint(number: int) -> bytes:
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + varint(number >> 7)


def head(major: int, number: int) -> bytes:
    """The head of an item of CBOR."""
    if number < 24:
        return bytes([major << 5 | number])
    return bytes([major << 5 | 24, number]) if number < 256 else bytes([major << 5 | 25]) + number.to_bytes(2)


def epoch_day(date: datetime.date) -> int:
    return (date - datetime.date(1970, 1, 1)).days


def canonical(value: Value) -> bytes:
    """The bytes that are hashed. A float has to need all 64 bits, and a date has to be after 1970."""
    match value:
        case str():
            return head(3, len(value.encode())) + value.encode()
        case bytes():
            return head(2, len(value)) + value
        case list():
            return head(4, len(value)) + b"".join(map(canonical, value))
        case datetime.date():
            return head(6, 100) + head(0, epoch_day(value))
        case _:
            return b"\xfb" + struct.pack(">d", value)


def node_key(node: int) -> bytes:
    return b"\0" + node.to_bytes(8)


def property_salt(commit_salt: bytes, node: int, token: int) -> bytes:
    return hashlib.sha256(commit_salt + node_key(node) + token.to_bytes(4)).digest()


def keys_in(rows: list[bytes]) -> set[bytes]:
    """The salt keys of all forks and of their parents, given the keys and values of stores."""
    # An incarnation entry ends with the hash of its key as a leaf, and the key.
    entries = [it for it in rows if it[-2 * HASH_BYTES : -HASH_BYTES] == hashlib.sha256(b"\0" + it[-HASH_BYTES:]).digest()]
    keys = {entry[-HASH_BYTES:] for entry in entries}
    # An identity has the id of the graph, its incarnation, the time of its creation, and the key. The entry names that id.
    for row in rows:
        if len(row) in IDENTITY_BYTES and any(row[:ID_BYTES] in entry for entry in entries):
            _, at = rocks.varint(row, rocks.varint(row, ID_BYTES)[1])
            keys.add(row[at : at + HASH_BYTES])
    return keys


def timelines_in(rows: Iterable[bytes], text: str) -> Iterator[bytes]:
    """All that looks like a stored string of bytes around a text."""
    for row in (it for it in rows if text.encode() in it):
        for at in (at for at in range(row.index(text.encode())) if row[at] == STORED_BYTES_TAG):
            length, start = rocks.varint(row, at + 1)
            if text.encode() in row[start : start + length]:
                yield row[start : start + length]


@dataclasses.dataclass(frozen=True)
class Guess:
    """A guess at a value, with the secrets from which its hash follows."""

    value: Value
    key: bytes
    commit_salt: bytes
    token: int
    salt: bytes


def confirmed(
    hashes: set[bytes], keys: set[bytes], node: int, versions: Iterable[int], values: list[Value]
) -> Iterator[Guess]:
    """The guesses that give one of some hashes, in commits that begin by creating a node or by replacing one of its versions."""
    encoded = [(value, canonical(value)) for value in values]
    for key, previous in itertools.product(keys, (0, *versions)):
        commit_salt = hmac.digest(key, node_key(node) + varint(previous), "sha256")
        for token in (*PROPERTY_TOKENS, TIMELINE_TOKEN):
            salt = property_salt(commit_salt, node, token)
            found = (value for value, data in encoded if hashlib.sha256(salt + data).digest() in hashes)
            yield from (Guess(value, key, commit_salt, token, salt) for value in found)


def hashes_in_redactions(rows: Iterable[bytes], erasure: str) -> set[bytes]:
    """All that may be a hash in the records of the redactions of an erasure. Each record begins with the id of the erasure."""
    records = (it for it in rows if it.startswith(varint(len(erasure)) + erasure.encode()))
    return {record[at : at + HASH_BYTES] for record in records for at in range(len(record))}
