"""Encodes requests and record batches by hand, so that tests can send malformed ones, and decodes the responses."""
import gzip
import socket
import struct

from tests.harness.checks import TIMEOUT

PRODUCE, METADATA, API_VERSIONS = 0, 3, 18


CRC_TABLE = []
for _byte in range(256):
    _crc = _byte
    for _ in range(8):
        _crc = _crc >> 1 ^ (0x82F63B78 if _crc & 1 else 0)
    CRC_TABLE.append(_crc)


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc = crc >> 8 ^ CRC_TABLE[(crc ^ byte) & 255]
    return crc ^ 0xFFFFFFFF


def string(text):
    return struct.pack(">h", -1) if text is None else struct.pack(">h", len(text.encode())) + text.encode()


def request(api, version, body=b"", correlation=1, client="by-hand"):
    """Returns a frame with a v1 request header."""
    content = struct.pack(">hhi", api, version, correlation) + string(client) + body
    return struct.pack(">i", len(content)) + content


class Connection:
    def __init__(self, port, timeout=TIMEOUT):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=timeout)

    def send(self, data):
        self.socket.sendall(data)

    def receive(self):
        """Returns the next frame, or None if the node has closed the connection."""
        head = self.read_exactly(4)
        return None if head is None else self.read_exactly(struct.unpack(">i", head)[0])

    def read_exactly(self, size):
        received = bytearray()
        while len(received) < size:
            try:
                extra = self.socket.recv(size - len(received))
            except ConnectionResetError:
                return None
            if not extra:
                return None
            received += extra
        return bytes(received)

    def close(self):
        self.socket.close()

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        self.close()


def round_trip(port, frame):
    """Sends a frame. Returns the response, or None if the node closes the connection."""
    with Connection(port) as c:
        c.send(frame)
        return c.receive()


def varint(n):
    n = (n << 1) ^ (n >> 63)
    n &= (1 << 64) - 1
    out = b""
    while n >= 128:
        out += bytes([n & 127 | 128])
        n >>= 7
    return out + bytes([n])


def record(value=b"v", key=b"k", offset_delta=0, timestamp_delta=0, headers=b"\0"):
    body = b"\0" + varint(timestamp_delta) + varint(offset_delta)
    for part in (key, value):
        body += varint(-1) if part is None else varint(len(part)) + part
    body += headers
    return varint(len(body)) + body


def batch(records=None, count=None, last_delta=None, attributes=0, timestamp=1_700_000_000_000, max_timestamp=None, magic=2, base_offset=0,
          producer=(-1, -1, -1), crc=None, length=None, payload=None):
    """Returns a record batch. Fields without an argument get their correct values."""
    records = [record()] if records is None else records
    count = len(records) if count is None else count
    last_delta = count - 1 if last_delta is None else last_delta
    payload = b"".join(records) if payload is None else payload
    after_crc = struct.pack(">hiqqqhii", attributes, last_delta, timestamp, timestamp if max_timestamp is None else max_timestamp, *producer,
                            count) + payload
    crc = crc32c(after_crc) if crc is None else crc
    content = struct.pack(">ibI", 0, magic, crc) + after_crc
    return struct.pack(">qi", base_offset, len(content) if length is None else length) + content


def gzipped(records):
    return gzip.compress(b"".join(records))


def produce_frame(topic, partition, records, acks=-1, version=8, transactional_id=None, **header):
    data = struct.pack(">i", -1) if records is None else struct.pack(">i", len(records)) + records
    body = string(transactional_id) + struct.pack(">hi", acks, TIMEOUT * 1000) + struct.pack(">i", 1) + string(topic)
    return request(PRODUCE, version, body + struct.pack(">ii", 1, partition) + data, **header)


class ProduceResponse:
    """A Produce v8 response for a single partition."""

    def __init__(self, data):
        position = 4 + 4
        position += 2 + struct.unpack_from(">h", data, position)[0] + 4
        self.partition, self.error, self.base_offset, self.append_time, self.log_start = struct.unpack_from(">ihqqq", data, position)
        position += 30
        self.record_errors = []
        (count,) = struct.unpack_from(">i", data, position)
        position += 4
        for _ in range(count):
            index, size = struct.unpack_from(">ih", data, position)
            position += 6
            text = None
            if size >= 0:
                text = data[position:position + size].decode()
                position += size
            self.record_errors.append((index, text))
        (size,) = struct.unpack_from(">h", data, position)
        self.message = None if size < 0 else data[position + 2:position + 2 + size].decode()


def produce(port, topic, records, partition=0, **extra):
    """Sends these bytes in a Produce request. Returns the response, or None if the node closes the connection."""
    data = round_trip(port, produce_frame(topic, partition, records, **extra))
    return None if data is None else ProduceResponse(data)
