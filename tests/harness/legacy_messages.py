"""Encodes the legacy message formats (magic 0 and 1), which predate Kafka 0.11."""
import gzip
import struct
import zlib

EPOCH_MS = 1_750_000_000_000


def length_prefixed(data):
    return struct.pack(">i", -1) if data is None else struct.pack(">i", len(data)) + data


def message(magic, offset, key, value, timestamp_ms=None, attributes=0):
    timestamp = struct.pack(">q", EPOCH_MS + offset if timestamp_ms is None else timestamp_ms) if magic else b""
    body = struct.pack(">bb", magic, attributes) + timestamp + length_prefixed(key) + length_prefixed(value)
    return struct.pack(">qiI", offset, len(body) + 4, zlib.crc32(body)) + body


def wrapper(magic, records):
    """Returns a compressed wrapper message for (offset, key, value) tuples. In magic 1, inner offsets are relative
    (KIP-31).
    """
    base = records[0][0] if magic else 0
    inner = b"".join(message(magic, offset - base, key, value, EPOCH_MS + offset) for offset, key, value in records)
    return message(magic, records[-1][0], None, gzip.compress(inner, mtime=0), attributes=1)
