"""Sends requests to one certain broker. Kafka's clients choose the broker by themselves."""
import collections
import json
import socket
import struct

from tests.harness.checks import TIMEOUT

LIST_OFFSETS, METADATA, FIND_COORDINATOR, CREATE_TOPICS, INIT_PRODUCER_ID, END_TXN = 2, 3, 10, 19, 22, 26

Partition = collections.namedtuple("Partition", "leader epoch replicas isr offline")


def string(text):
    return struct.pack(">h", len(text.encode())) + text.encode()


def array(elements):
    return struct.pack(">i", len(elements)) + b"".join(elements)


def ask(port, api, version, body, timeout=TIMEOUT, host="127.0.0.1"):
    """Returns the response behind its correlation id. Raises an OSError if none comes in time."""
    frame = struct.pack(">hhih", api, version, 0, -1) + body
    with socket.create_connection((host, port), timeout=timeout) as connection:
        connection.sendall(struct.pack(">i", len(frame)) + frame)
        (size,) = struct.unpack(">i", exactly(connection, 4))
        return exactly(connection, size)[4:]


def exactly(connection, size):
    data = b""
    while len(data) < size:
        more = connection.recv(size - len(data))
        if not more:
            raise ConnectionError("the broker closed the connection")
        data += more
    return data


class Metadata:
    """What a broker says of its cluster. `brokers` maps the id of each unfenced broker to its port. `topics` maps a
    topic's name and the partition's index to a Partition; its leader -1 means none."""

    def __init__(self, answer):
        self.answer, self.at = answer, 4  # behind the throttle time
        self.brokers = dict(self.array(self.broker))
        self.cluster_id, self.controller = self.string(), self.number("i")
        if self.controller < 0:  # all the listed brokers are fenced
            self.brokers = {}
        self.topics = dict(self.array(self.topic))

    def number(self, kind):
        (value,) = struct.unpack_from(">" + kind, self.answer, self.at)
        self.at += struct.calcsize(">" + kind)
        return value

    def string(self):
        size = self.number("h")
        self.at += max(size, 0)
        return None if size < 0 else self.answer[self.at - size:self.at].decode()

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
    return Metadata(ask(port, METADATA, 8, struct.pack(">i???", -1, False, False, False), timeout=timeout, host=host))


def create_topic(port, name, partitions=1, replication_factor=1, configs=None, replicas=(), host="127.0.0.1"):
    """Creates a topic. Either `replicas` has a list of brokers for each partition, or both numbers count. Returns the
    error code and message."""
    numbers = (-1, -1) if replicas else (partitions, replication_factor)
    assignments = [struct.pack(">i", partition) + array([struct.pack(">i", b) for b in brokers])
                   for partition, brokers in enumerate(replicas)]
    topic = string(name) + struct.pack(">ih", *numbers) + array(assignments)
    topic += array([string(key) + string(value) for key, value in (configs or {}).items()])
    answer = ask(port, CREATE_TOPICS, 4, array([topic]) + struct.pack(">i?", TIMEOUT * 500, False), host=host)
    at = 4 + 4 + len(string(name))  # behind the throttle time, the number of topics, and the name
    code, size = struct.unpack_from(">hh", answer, at)
    return code, answer[at + 4:at + 4 + max(size, 0)].decode()


def error_of_list_offsets(port, topic, partition, leader_epoch, host="127.0.0.1"):
    """Asks for the latest offset as a client that knows this leader epoch (-1: none). Returns the error code."""
    partitions = array([struct.pack(">iiq", partition, leader_epoch, -1)])
    answer = ask(port, LIST_OFFSETS, 4, struct.pack(">ib", -1, 0) + array([string(topic) + partitions]), host=host)
    return struct.unpack_from(">h", answer, 4 + 4 + len(string(topic)) + 4 + 4)[0]


def transaction_coordinator(port, transactional_id):
    """Returns the id of the coordinator's broker, or -1 if there is none yet."""
    answer = ask(port, FIND_COORDINATOR, 1, string(transactional_id) + b"\1")
    error, message_size = struct.unpack_from(">hh", answer, 4)
    return -1 if error else struct.unpack_from(">i", answer, 8 + max(message_size, 0))[0]


def init_producer(port, transactional_id):
    """Returns the producer's id and epoch, or None after an error."""
    error, *producer = struct.unpack_from(">hqh", ask(port, INIT_PRODUCER_ID, 1, string(transactional_id) + struct.pack(">i", 60_000)), 4)
    return None if error else producer


def error_of_commit(port, transactional_id, producer):
    """Commits as a client does that leaves it to the leaders to add partitions (EndTxn version 5)."""
    no_tags, name = b"\0", transactional_id.encode()
    body = no_tags + bytes([len(name) + 1]) + name + struct.pack(">qh?", *producer, True) + no_tags
    return struct.unpack_from(">h", ask(port, END_TXN, 5, body), 5)[0]


def decoded(tools, port, api, version, body):
    """Sends a request of a flexible version. Returns the response as Kafka's own classes read it."""
    answer = bytes(4) + ask(port, api, version, b"\0" + body)  # the header ends with its tagged fields: none
    return json.loads(tools.run("DecodeAnswers", stdin=f"{api} {version} {answer.hex()}\n").ok())
