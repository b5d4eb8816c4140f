"""Sends requests to a specific broker, unlike Kafka clients, which choose the broker themselves."""
import collections
import json
import socket
import struct

from tests.harness.checks import TIMEOUT

FETCH, LIST_OFFSETS, METADATA, FIND_COORDINATOR, CREATE_TOPICS, INIT_PRODUCER_ID, END_TXN = 1, 2, 3, 10, 19, 22, 26

Partition = collections.namedtuple("Partition", "leader epoch replicas isr offline")


def string(text):
    return struct.pack(">h", len(text.encode())) + text.encode()


def array(elements):
    return struct.pack(">i", len(elements)) + b"".join(elements)


def send_request(port, api, version, body, timeout=TIMEOUT, host="127.0.0.1"):
    """Returns the response bytes after the correlation id. Raises an OSError on timeout."""
    frame = struct.pack(">hhih", api, version, 0, -1) + body
    with socket.create_connection((host, port), timeout=timeout) as connection:
        connection.sendall(struct.pack(">i", len(frame)) + frame)
        (size,) = struct.unpack(">i", read_exactly(connection, 4))
        return read_exactly(connection, size)[4:]


def read_exactly(connection, size):
    data = b""
    while len(data) < size:
        chunk = connection.recv(size - len(data))
        if not chunk:
            raise ConnectionError("the broker closed the connection")
        data += chunk
    return data


class Metadata:
    """A parsed Metadata response. `brokers` maps each unfenced broker's id to its port. `topics` maps topic name and
    partition index to a Partition, whose leader is -1 if there is none.
    """

    def __init__(self, response):
        self.response, self.position = response, 4  # skip the throttle time
        self.brokers = dict(self.array(self.broker))
        self.cluster_id, self.controller = self.string(), self.number("i")
        if self.controller < 0:  # all the listed brokers are fenced
            self.brokers = {}
        self.topics = dict(self.array(self.topic))

    def number(self, kind):
        (value,) = struct.unpack_from(">" + kind, self.response, self.position)
        self.position += struct.calcsize(">" + kind)
        return value

    def string(self):
        size = self.number("h")
        self.position += max(size, 0)
        return None if size < 0 else self.response[self.position - size:self.position].decode()

    def array(self, element):
        return [element() for _ in range(self.number("i"))]

    def broker(self):
        broker, _, port, _ = self.number("i"), self.string(), self.number("i"), self.string()
        return broker, port

    def topic(self):
        _, name, _ = self.number("h"), self.string(), self.number("?")
        partitions = dict(self.array(self.partition))
        self.number("i")  # authorized operations
        return name, partitions

    def partition(self):
        _, index, leader, epoch = self.number("h"), self.number("i"), self.number("i"), self.number("i")
        return index, Partition(leader, epoch, *(self.array(lambda: self.number("i")) for _ in range(3)))


def metadata_of(port, host="127.0.0.1", timeout=TIMEOUT):
    """Returns the Metadata of the broker at this port, with all topics."""
    return Metadata(send_request(port, METADATA, 8, struct.pack(">i???", -1, False, False, False), timeout=timeout, host=host))


def create_topic(port, name, partitions=1, replication_factor=1, configs=None, replicas=(), host="127.0.0.1"):
    """Creates a topic from the assignment in `replicas` or, without one, from `partitions` and `replication_factor`.
    Returns the error code and message.
    """
    numbers = (-1, -1) if replicas else (partitions, replication_factor)
    assignments = [struct.pack(">i", partition) + array([struct.pack(">i", b) for b in brokers])
                   for partition, brokers in enumerate(replicas)]
    topic = string(name) + struct.pack(">ih", *numbers) + array(assignments)
    topic += array([string(key) + string(value) for key, value in (configs or {}).items()])
    response = send_request(port, CREATE_TOPICS, 4, array([topic]) + struct.pack(">i?", TIMEOUT * 500, False), host=host)
    position = 4 + 4 + len(string(name))  # skip the throttle time, topic count and name
    code, size = struct.unpack_from(">hh", response, position)
    return code, response[position + 4:position + 4 + max(size, 0)].decode()


def list_offsets_error(port, topic, partition, leader_epoch, host="127.0.0.1"):
    """Requests the latest offset with the given current leader epoch (-1: none). Returns the error code."""
    partitions = array([struct.pack(">iiq", partition, leader_epoch, -1)])
    response = send_request(port, LIST_OFFSETS, 4, struct.pack(">ib", -1, 0) + array([string(topic) + partitions]), host=host)
    return struct.unpack_from(">h", response, 4 + 4 + len(string(topic)) + 4 + 4)[0]


def fetch(port, topic, offset):
    """Fetches from partition 0 as a consumer that may read from a follower. Returns the response."""
    topics = array([string(topic) + array([struct.pack(">iiqqi", 0, -1, offset, -1, 1)])])
    return send_request(port, FETCH, 11, struct.pack(">iiiibii", -1, 0, 0, 1, 0, 0, -1) + topics + array([]) + string(""))


def fetch_error(port, topic, offset):
    return struct.unpack_from(">h", fetch(port, topic, offset), 10 + 4 + len(string(topic)) + 4 + 4)[0]


def transaction_coordinator(port, transactional_id):
    """Returns the coordinator's broker id, or -1 if there is none yet."""
    response = send_request(port, FIND_COORDINATOR, 1, string(transactional_id) + b"\1")
    error, message_size = struct.unpack_from(">hh", response, 4)
    return -1 if error else struct.unpack_from(">i", response, 8 + max(message_size, 0))[0]


def init_producer(port, transactional_id):
    """Returns the producer's id and epoch, or None after an error."""
    error, *producer = struct.unpack_from(">hqh", send_request(port, INIT_PRODUCER_ID, 1, string(transactional_id) + struct.pack(">i", 60_000)), 4)
    return None if error else producer


def end_txn_error(port, transactional_id, producer):
    """Commits the transaction with EndTxn v5, which implies that partition leaders add partitions to the transaction
    implicitly (KIP-890). Returns the error code.
    """
    no_tags, name = b"\0", transactional_id.encode()
    body = no_tags + bytes([len(name) + 1]) + name + struct.pack(">qh?", *producer, True) + no_tags
    return struct.unpack_from(">h", send_request(port, END_TXN, 5, body), 5)[0]


def decoded(tools, port, api, version, body):
    """Sends a flexible-version request. Returns the response as decoded by Kafka's own classes."""
    response = bytes(4) + send_request(port, api, version, b"\0" + body)  # the header ends with an empty tagged field section
    return json.loads(tools.run("DecodeResponses", stdin=f"{api} {version} {response.hex()}\n").ok())
