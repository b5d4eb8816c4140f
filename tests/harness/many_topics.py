"""Creates, writes and deletes topics of one partition by the thousand, with raw requests. No client library is fast
enough at this to leave the time to the server.
"""
import struct
import time

from tests.harness.requests import array, send_request, string

PRODUCE, LIST_OFFSETS, CREATE_TOPICS, DELETE_TOPICS = 0, 2, 19, 20
TIMEOUT_SECONDS = 1800
PER_REQUEST = 1000


def names(count, prefix="device-"):
    return [f"{prefix}{n:07}" for n in range(count)]


def batches(topics):
    return (topics[n:n + PER_REQUEST] for n in range(0, len(topics), PER_REQUEST))


def call(port, api, version, body):
    return send_request(port, api, version, body, timeout=TIMEOUT_SECONDS)


def entries(response, position, count, layout, has_message=False):
    """Yields the name and the fields of each element of an array whose elements begin with a name."""
    for _ in range(count):
        end = position + 2 + struct.unpack_from(">h", response, position)[0]
        name, fields = response[position + 2:end].decode(), struct.unpack_from(layout, response, end)
        position = end + struct.calcsize(layout)
        if has_message:
            length = max(struct.unpack_from(">h", response, position)[0], 0)
            fields, position = (*fields, response[position + 2:position + 2 + length].decode()), position + 2 + length
        yield name, fields


def create(port, topics, replication_factor=1):
    """Returns {topic: message} for the first request in which topics were refused, and sends no more."""
    for batch in batches(topics):
        body = array([string(name) + struct.pack(">ihii", 1, replication_factor, 0, 0) for name in batch])
        response = call(port, CREATE_TOPICS, 4, body + struct.pack(">ib", TIMEOUT_SECONDS * 1000, 0))
        if refused := {name: message for name, (error, message) in entries(response, 8, len(batch), ">h", True) if error}:
            return refused
    return {}


def delete(port, topics):
    for batch in batches(topics):
        response = call(port, DELETE_TOPICS, 1, array([string(name) for name in batch]) + struct.pack(">i", TIMEOUT_SECONDS * 1000))
        if errors := {name: error for name, (error,) in entries(response, 8, len(batch), ">h") if error}:
            raise RuntimeError(f"cannot delete topics: {errors}")


def end_offsets(port, topics):
    """Returns {topic: end offset}, without the topics for which this broker returns an error."""
    ends = {}
    for batch in batches(topics):
        body = struct.pack(">i", -1) + array([string(name) + struct.pack(">iiq", 1, 0, -1) for name in batch])
        listed = entries(call(port, LIST_OFFSETS, 1, body), 4, len(batch), ">iihqq")
        ends |= {name: offset for name, (_, _, error, _, offset) in listed if not error}
    return ends


def produce(port, topics, records):
    """Appends the batch `records` to each topic with acks=all. Returns {topic: error code} for those that failed."""
    errors = {}
    for batch in batches(topics):
        data = struct.pack(">iii", 1, 0, len(records)) + records
        body = struct.pack(">hhi", -1, -1, 60_000) + array([string(name) + data for name in batch])
        errors |= {name: error for name, (_, _, error, _, _) in entries(call(port, PRODUCE, 3, body), 4, len(batch), ">iihqq") if error}
    return errors


def until_done(topics, attempt):
    """Calls `attempt(topics)`, which returns those that remain, until none does."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while topics := list(attempt(topics)):
        if time.monotonic() > deadline:
            raise RuntimeError(f"{len(topics)} topics remain, such as {topics[0]}")
        time.sleep(0.02)


def wait_until_usable(ports, topics):
    """Waits until one of the brokers serves each topic."""
    def unusable(remaining):
        for port in ports:
            served = end_offsets(port, remaining)
            remaining = [name for name in remaining if name not in served]
        return remaining

    for batch in batches(topics):
        until_done(batch, unusable)
