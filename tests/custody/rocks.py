"""Reads the files of RocksDB one by one. Unlike an opened database, this also shows overwritten and deleted rows."""
import struct
from collections.abc import Iterator

import pyarrow
import zstandard

TABLE_MAGIC = (0x88E241B785F4CFF7).to_bytes(8, "little")
FOOTER_BYTES, TRAILER_BYTES = 53, 5
PARTITIONED_INDEX = 2
LOG_BLOCK_BYTES = 32 << 10
LOG_HEADER = struct.Struct("<IHB")
FULL, FIRST, MIDDLE, LAST = 1, 2, 3, 4

UNCOMPRESSED, LZ4, ZSTANDARD = "uncompressed block", "LZ4 block", "Zstandard block"
CODECS = {0: UNCOMPRESSED, 4: LZ4, 7: ZSTANDARD}

# The offset and the size of a block.
Handle = tuple[int, int]


def varint(data: bytes, at: int) -> tuple[int, int]:
    """The number at an offset, and the offset after it."""
    number, shift = 0, 0
    while data[at] >= 0x80:
        number, shift, at = number | (data[at] & 0x7F) << shift, shift + 7, at + 1
    return number | data[at] << shift, at + 1


def handle(data: bytes, at: int = 0) -> tuple[Handle, int]:
    offset, at = varint(data, at)
    size, at = varint(data, at)
    return (offset, size), at


def block(table: bytes, place: Handle) -> tuple[str, bytes]:
    """The codec and the content of a block."""
    offset, size = place
    codec, stored = CODECS[table[offset + size]], table[offset : offset + size]
    if codec == UNCOMPRESSED:
        return codec, stored
    length, at = varint(stored, 0)
    if codec == LZ4:
        return codec, pyarrow.decompress(stored[at:], length, "lz4_raw", asbytes=True)
    return codec, zstandard.decompress(stored[at:], length)


def end_of_rows(content: bytes) -> int:
    """A block ends with the offsets of its restart points and their number, whose highest bits are flags."""
    return len(content) - 4 - 4 * (int.from_bytes(content[-4:], "little") & 0x0FFFFFFF)


def rows(content: bytes) -> Iterator[tuple[bytes, bytes]]:
    """The keys and values of a block. A key is stored without the prefix that it shares with the key before it."""
    at, key, end = 0, b"", end_of_rows(content)
    while at < end:
        shared, at = varint(content, at)
        own, at = varint(content, at)
        length, at = varint(content, at)
        key, at = key[:shared] + content[at : at + own], at + own
        yield key, content[at : at + length]
        at += length


def indexed(content: bytes, is_delta_encoded: bool) -> Iterator[Handle]:
    """The blocks that an index block lists. With delta encoding, a row whose key shares a prefix has only a change of size."""
    if not is_delta_encoded:
        yield from (handle(value)[0] for _, value in rows(content))
        return
    at, offset, size, end = 0, 0, 0, end_of_rows(content)
    while at < end:
        shared, at = varint(content, at)
        own, at = varint(content, at)
        if shared == 0:
            (offset, size), at = handle(content, at + own)
        else:
            zigzag, at = varint(content, at + own)
            offset, size = offset + size + TRAILER_BYTES, size + (zigzag >> 1 ^ -(zigzag & 1))
        yield offset, size


def table_rows(data: bytes) -> Iterator[tuple[str, bytes]]:
    """Each key and each value, with its codec, of the table at the end of some bytes. The table has format 6 or 7."""
    footer = data[-FOOTER_BYTES:]
    assert footer[-12] in (6, 7), f"a table has the format {footer[-12]}"
    size = int.from_bytes(footer[13:17], "little")
    offset = len(data) - FOOTER_BYTES - TRAILER_BYTES - size
    named = {name: handle(value)[0] for name, value in rows(block(data, (offset, size))[1])}
    # The block of names follows the last block that it names. That gives the start of a table within a log entry.
    table = data[offset - max(map(sum, named.values())) - TRAILER_BYTES :]

    properties = dict(rows(block(table, named[b"rocksdb.properties"])[1]))
    is_delta_encoded = properties.get(b"rocksdb.index.value.is.delta.encoded") == b"\1"
    places = [named[b"rocksdb.index"]]
    for _ in range(2 if properties[b"rocksdb.block.based.table.index.type"][0] == PARTITIONED_INDEX else 1):
        places = [inner for place in places for inner in indexed(block(table, place)[1], is_delta_encoded)]
    if b"rocksdb.range_del" in named:
        places.append(named[b"rocksdb.range_del"])

    count = 0
    for codec, content in (block(table, place) for place in places):
        for key, value in rows(content):
            count += 1
            yield from ((codec, key), (codec, value))
    expected, _ = varint(properties[b"rocksdb.num.entries"], 0)
    assert count == expected, f"{count} rows were read from a table that has {expected}"


def log_records(data: bytes) -> Iterator[bytes]:
    """The records of a write-ahead log or a manifest, which are cut at the end of each block of the file."""
    record = b""
    for start in range(0, len(data), LOG_BLOCK_BYTES):
        at, end = start, min(start + LOG_BLOCK_BYTES, len(data))
        while at + LOG_HEADER.size <= end:
            _, length, kind = LOG_HEADER.unpack_from(data, at)
            # Space that is allocated but not written has the kind 0. Compressed and recycled logs have higher kinds.
            assert kind <= LAST, f"a log has a record of the kind {kind}"
            at += LOG_HEADER.size + length
            record = (record if kind in (MIDDLE, LAST) else b"") + data[at - length : at]
            if kind in (FULL, LAST):
                yield record
