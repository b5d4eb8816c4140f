"""Compares scheduled delivery in Moldau with another Moldau build and with RabbitMQ.

RabbitMQ delays messages by letting them expire in one queue and dead-lettering them to another. It uses durable
queues, persistent messages and publisher confirms. Each message has 100 bytes and its own delay. Server CPU time
is measured from the first message until the last one is consumed.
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
    def __init__(self, program, directory, port):
        self.node = Node("moldau", directory / "moldau", port, program=program)
        self.node.start()
        self.topic, self.target = "later", "due"
        requests.create_topic(port, self.target)
        if requests.create_topic(port, self.topic, configs={"moldau.schedule.target": self.target})[0] == INVALID_CONFIG:
            self.target = self.topic  # a build that predates schedule topics
            requests.create_topic(port, self.topic, configs={"moldau.delivery.delay.ms": "0"})
        eventually(lambda: not requests.list_offsets_error(port, self.topic, 0, -1), "the node serves the topic")

    @property
    def process(self):
        return self.node.process

    def write(self, messages, delay_ms, *options):
        return programs.write(self.node.bootstrap, self.topic, messages, "--header", f"{HEADER}={delay_ms}", *options)

    def write_each(self, delays_ms, batch_size=100, rate=float("inf")):
        """Writes one message per delay, at up to `rate` per second. Returns the number written."""
        def record(index, delay_ms):
            header = b"".join(raw.varint(len(text)) + text.encode() for text in (HEADER, str(delay_ms)))
            return raw.record(bytes(100), None, index, headers=raw.varint(1) + header)

        start_time = time.monotonic()
        with raw.Connection(self.node.port) as connection:
            for first in range(0, len(delays_ms), batch_size):
                time.sleep(max(start_time + first / rate - time.monotonic(), 0))
                records = [record(*entry) for entry in enumerate(delays_ms[first:first + batch_size])]
                connection.send(raw.produce_frame(self.topic, 0, raw.batch(records, timestamp=int(time.time() * 1000))))
                equal(raw.ProduceResponse(connection.receive()).error, 0, "Produce error code")
        return len(delays_ms)

    def read(self, messages):
        programs.run(programs.MOLDAU, "consume", self.target, "--from-beginning", "--count", messages, "--quiet", "-b", self.node.bootstrap)

    def end_offset(self):
        """Returns the target topic's end offset, or -1 while it has no leader."""
        request = {"replicaId": -1, "topics": [{"name": self.target, "partitions": [{"timestamp": -1}]}]}
        return call(self.node.port, "ListOffsets", 6, request)["topics"][0]["partitions"][0].get("offset", -1)

    def close(self):
        self.node.kill()
        shutil.rmtree(self.node.directory)


def server_name(text):
    if text not in SERVERS and not shutil.which(text.partition("=")[2]):
        raise ValueError(text)
    return text


def start(name, directory, port):
    if name in rabbitmq.KINDS:
        return rabbitmq.RabbitMq(name, directory, port)
    path = name.partition("=")[2]
    return Moldau(path and os.path.abspath(path), directory, port)


def cpu_cost(server, write):
    before = cpu_seconds(server.process.pid)
    written = write()
    server.read(written)
    return {"messages per CPU second": written / max(cpu_seconds(server.process.pid) - before, 1 / TICKS)}


def memory_cost(server, write):
    """Measures memory per pending message. Only the second write counts, because the first also allocates buffers
    and loads code.
    """
    def settled_mb():
        time.sleep(5 if isinstance(server, Moldau) else 60)  # RabbitMQ returns most of its memory only after half a minute
        return resident_mb(server.process.pid)

    write()
    first_write_mb = settled_mb()
    written = write()
    second_write_mb = settled_mb()
    return {"memory in MB": second_write_mb, "bytes per message": (second_write_mb - first_write_mb) * 1e6 / written}


def equal_delays(server, args):
    return cpu_cost(server, lambda: server.write(args.messages, DELAY_MS))


def random_delays(server, args):
    delays_ms = random.Random(1).choices(range(DELAY_MS, 2 * DELAY_MS), k=args.messages)
    return cpu_cost(server, lambda: server.write_each(delays_ms))


def trickle(server, args):
    return cpu_cost(server, lambda: server.write_each([1000] * args.trickle, batch_size=1, rate=1000))


def waiting_equal(server, args):
    return memory_cost(server, lambda: server.write(args.waiting // 2, HOUR_MS))


def waiting_distinct(server, args):
    rng = random.Random(1)
    return memory_cost(server, lambda: server.write_each(rng.sample(range(HOUR_MS, DAY_MS), args.waiting // 2)))


def restart(server, args):
    """Measures how soon delivery resumes after a restart. The first message stays pending for a day, while many
    later messages are delivered. Those are only 10 bytes each, so that the logs fit in memory.
    """
    server.write_each([DAY_MS])
    written = 0
    while written < args.delivered:  # write in chunks: each chunk has a single timestamp, which must not get older than the delay
        written += server.write(min(args.delivered - written, 500_000), DELAY_MS, "--size", 10)
    server.read(written)
    server.write_each([DELAY_MS])  # becomes due while the node is down
    end = server.end_offset()
    server.node.stop()
    time.sleep(DELAY_MS / 1000)
    start_time = time.monotonic()
    server.node.start()
    while server.end_offset() <= end:
        check(time.monotonic() < start_time + TIMEOUT, "delivery does not resume")
        time.sleep(0.002)
    return {"ms until delivery resumes": (time.monotonic() - start_time) * 1000, "peak memory in MiB": server.node.peak_mib()}


LOADS = {load.__name__.replace("_", "-"): load for load in (equal_delays, random_delays, trickle, waiting_equal, waiting_distinct, restart)}
RABBITMQ_LOADS = (equal_delays, waiting_equal)  # equal delays only: RabbitMQ expires messages only at the head of a queue


def measure(directory, args):
    programs.build()
    if set(args.servers) & set(rabbitmq.KINDS):
        rabbitmq.install()
    print(f"{'':48}" + "".join(f"{name.partition('=')[0]:>18}" for name in args.servers))
    for title in args.loads:
        load, stats = LOADS[title], {}
        for name in args.servers * args.rounds:
            if name in rabbitmq.KINDS and load not in RABBITMQ_LOADS:
                continue
            server = start(name, directory, args.port)
            try:
                for metric_name, value in load(server, args).items():
                    stats.setdefault(metric_name, {}).setdefault(name, []).append(value)
            finally:
                server.close()
        for metric_name, values in stats.items():
            cells = (f"{statistics.median(values[name]):,.1f}" if name in values else "" for name in args.servers)
            print(f"{f'{title}: {metric_name}':48}" + "".join(f"{cell:>18}" for cell in cells), flush=True)
