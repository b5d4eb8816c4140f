"""Delivery at a time: Moldau beside another build of it, and beside RabbitMQ, which delays messages by letting them expire in one
queue and moving them to another. RabbitMQ's queues are durable, its messages persistent and confirmed.

Each message has 100 bytes and its own delay. CPU time is the server's, from the first message until the last one was consumed.
"""
import os
import random
import shutil
import statistics
import time

from tests.harness import raw, requests
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.messages import call
from tests.harness.node import Node
from process_cost import TICKS, cpu_seconds, resident_mb
from queues import programs, rabbitmq

SERVERS = ("moldau", *rabbitmq.KINDS)
HEADER = "moldau.deliver.after"
DELAY_MS = 10_000
HOUR_MS = 3_600_000
DAY_MS = 24 * HOUR_MS
INVALID_CONFIG = 40


class Moldau:
    def __init__(self, program, folder, port):
        self.node = Node("moldau", folder / "moldau", port, program=program)
        self.node.start()
        self.topic, self.target = "later", "due"
        requests.create_topic(port, self.target)
        if requests.create_topic(port, self.topic, configs={"moldau.schedule.target": self.target})[0] == INVALID_CONFIG:
            self.target = self.topic  # a build from before schedule topics
            requests.create_topic(port, self.topic, configs={"moldau.delivery.delay.ms": "0"})
        eventually(lambda: not requests.error_of_list_offsets(port, self.topic, 0, -1), "the node serves the topic")

    @property
    def process(self):
        return self.node.process

    def write(self, messages, delay_ms, *options):
        return programs.write(self.node.bootstrap, self.topic, messages, "--header", f"{HEADER}={delay_ms}", *options)

    def write_each(self, delays_ms, batch_size=100, rate=float("inf")):
        """Writes a message for each delay, at most `rate` a second. Returns how many."""
        def record(index, delay_ms):
            header = b"".join(raw.varint(len(text)) + text.encode() for text in (HEADER, str(delay_ms)))
            return raw.record(bytes(100), None, index, headers=raw.varint(1) + header)

        began = time.monotonic()
        with raw.Connection(self.node.port) as connection:
            for at in range(0, len(delays_ms), batch_size):
                time.sleep(max(began + at / rate - time.monotonic(), 0))
                records = [record(*each) for each in enumerate(delays_ms[at:at + batch_size])]
                connection.send(raw.produce_frame(self.topic, 0, raw.batch(records, timestamp=int(time.time() * 1000))))
                equal(raw.Produced(connection.answer()).error, 0, "the error of a batch")
        return len(delays_ms)

    def read(self, messages):
        programs.run(programs.MOLDAU, "consume", self.target, "--from-beginning", "--count", messages, "--quiet", "-b", self.node.bootstrap)

    def end_offset(self):
        """Of the target; -1 while it has no leader."""
        request = {"replicaId": -1, "topics": [{"name": self.target, "partitions": [{"timestamp": -1}]}]}
        return call(self.node.port, "ListOffsets", 6, request)["topics"][0]["partitions"][0].get("offset", -1)

    def end(self):
        self.node.kill()
        shutil.rmtree(self.node.folder)


def server_name(text):
    if text not in SERVERS and not shutil.which(text.partition("=")[2]):
        raise ValueError(text)
    return text


def start(name, folder, port):
    if name in rabbitmq.KINDS:
        return rabbitmq.RabbitMq(name, folder, port)
    path = name.partition("=")[2]
    return Moldau(path and os.path.abspath(path), folder, port)


def cpu_cost(server, write):
    before = cpu_seconds(server.process.pid)
    written = write()
    server.read(written)
    return {"messages per CPU second": written / max(cpu_seconds(server.process.pid) - before, 1 / TICKS)}


def memory_cost(server, write):
    """The first messages also pay for buffers and code, so those of a second call tell what each one costs."""
    def settled_mb():
        time.sleep(5 if isinstance(server, Moldau) else 60)  # RabbitMQ returns most of its memory only after half a minute
        return resident_mb(server.process.pid)

    write()
    half = settled_mb()
    written = write()
    full = settled_mb()
    return {"memory in MB": full, "bytes per message": (full - half) * 1e6 / written}


def equal_delays(server, given):
    return cpu_cost(server, lambda: server.write(given.messages, DELAY_MS))


def random_delays(server, given):
    delays_ms = random.Random(1).choices(range(DELAY_MS, 2 * DELAY_MS), k=given.messages)
    return cpu_cost(server, lambda: server.write_each(delays_ms))


def trickle(server, given):
    return cpu_cost(server, lambda: server.write_each([1000] * given.trickle, batch_size=1, rate=1000))


def waiting_equal(server, given):
    return memory_cost(server, lambda: server.write(given.waiting // 2, HOUR_MS))


def waiting_distinct(server, given):
    draws = random.Random(1)
    return memory_cost(server, lambda: server.write_each(draws.sample(range(HOUR_MS, DAY_MS), given.waiting // 2)))


def restart(server, given):
    """The first message is due tomorrow. Those that pass it have 10 bytes, so that their logs fit into memory."""
    server.write_each([DAY_MS])
    written = 0
    while written < given.delivered:  # in parts, because each has one timestamp, which must not be older than its delay
        written += server.write(min(given.delivered - written, 500_000), DELAY_MS, "--size", 10)
    server.read(written)
    server.write_each([DELAY_MS])  # becomes due while the node is down
    end = server.end_offset()
    server.node.stop()
    time.sleep(DELAY_MS / 1000)
    began = time.monotonic()
    server.node.start()
    while server.end_offset() <= end:
        check(time.monotonic() < began + TIMEOUT, "delivery does not resume")
        time.sleep(0.002)
    return {"ms until delivery resumes": (time.monotonic() - began) * 1000, "peak memory in MiB": server.node.peak_mib()}


LOADS = {load.__name__.replace("_", "-"): load for load in (equal_delays, random_delays, trickle, waiting_equal, waiting_distinct, restart)}
RABBITMQ_LOADS = (equal_delays, waiting_equal)  # only the first message of a queue can expire


def measure(folder, given):
    programs.build()
    if set(given.servers) & set(rabbitmq.KINDS):
        rabbitmq.install()
    print(f"{'':48}" + "".join(f"{name.partition('=')[0]:>18}" for name in given.servers))
    for title in given.loads:
        load, figures = LOADS[title], {}
        for name in given.servers * given.rounds:
            if name in rabbitmq.KINDS and load not in RABBITMQ_LOADS:
                continue
            server = start(name, folder, given.port)
            try:
                for figure, value in load(server, given).items():
                    figures.setdefault(figure, {}).setdefault(name, []).append(value)
            finally:
                server.end()
        for figure, values in figures.items():
            cells = (f"{statistics.median(values[name]):,.1f}" if name in values else "" for name in given.servers)
            print(f"{f'{title}: {figure}':48}" + "".join(f"{cell:>18}" for cell in cells), flush=True)
