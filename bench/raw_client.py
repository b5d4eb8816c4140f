"""A minimal client without retries, for detecting when a node first serves a request."""
import socket
import struct
import time

CRC_TABLE = []
for n in range(256):
    for _ in range(8):
        n = (n >> 1) ^ (0x82F63B78 if n & 1 else 0)
    CRC_TABLE.append(n)


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc = (crc >> 8) ^ CRC_TABLE[(crc ^ byte) & 0xFF]
    return crc ^ 0xFFFFFFFF


def varint(number):
    number = (number << 1) ^ (number >> 63)
    out = b""
    while number > 0x7F:
        out += bytes([number & 0x7F | 0x80])
        number >>= 7
    return out + bytes([number])


def one_batch(size):
    value = b"x" * (size - 80)
    record = b"\0" + varint(0) + varint(0) + varint(-1) + varint(len(value)) + value + varint(0)
    now = int(time.time() * 1000)
    tail = struct.pack(">hiqqqhii", 0, 0, now, now, -1, -1, -1, 1) + varint(len(record)) + record
    return struct.pack(">qiibI", 0, len(tail) + 9, -1, 2, crc32c(tail)) + tail


class Client:
    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=120)

    def call(self, api, version, body):
        frame = struct.pack(">hhih", api, version, 1, -1) + body
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)
        size = struct.unpack(">i", self.socket.recv(4, socket.MSG_WAITALL))[0]
        return self.socket.recv(size, socket.MSG_WAITALL)

    def create(self, topic, partitions):
        name = topic.encode()
        response = self.call(19, 2, struct.pack(">ih", 1, len(name)) + name + struct.pack(">ihiiib", partitions, 1, 0, 0, 60000, 0))
        code = struct.unpack(">h", response[4 + 4 + 4 + 2 + len(name):][:2])[0]
        if code:
            raise SystemExit(f"{topic} cannot be created: error {code}")

    def produce(self, topic, partitions, batch):
        """Produces a batch to each partition. Returns the set of nonzero error codes."""
        name = topic.encode()
        body = struct.pack(">hhii", -1, -1, 60000, 1) + struct.pack(">h", len(name)) + name + struct.pack(">i", len(partitions))
        body += b"".join(struct.pack(">ii", p, len(batch)) + batch for p in partitions)
        response = self.call(0, 3, body)
        position = 4 + 4 + 2 + len(name) + 4
        return {code for code in (struct.unpack_from(">h", response, position + 22 * i + 4)[0] for i in range(len(partitions))) if code}
