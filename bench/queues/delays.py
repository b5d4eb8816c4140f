"""Delivery at a time: Moldau beside RabbitMQ, which delays messages by letting them expire in one queue and moving them to another.

Each message has 100 bytes and its own delay. RabbitMQ's queues are durable, its messages persistent and confirmed. Counted is the server's CPU time from
the first message until the last one was consumed, and the memory that it uses while many messages wait.
"""
import shutil
import statistics
import time

from tests.harness.node import Node
from process_cost import cpu_seconds, resident_mb
from queues import programs, rabbitmq

SERVERS = ("moldau", *rabbitmq.KINDS)
TOPIC = "later"
DELAY_MS = 10_000
HOUR_MS = 3_600_000
SETTLING_SECONDS = 60  # RabbitMQ returns most of its memory only after half a minute


class Moldau:
    def __init__(self, folder, port):
        self.node = Node("moldau", folder / "moldau", port)
        self.node.start()
        self.process = self.node.process
        programs.run(programs.MOLDAU, "topic", "create", TOPIC, "--set", "moldau.delivery.delay.ms=0", "-b", self.node.bootstrap)

    def write(self, messages, delay_ms):
        return programs.write(self.node.bootstrap, TOPIC, messages, "--header", f"moldau.deliver.after={delay_ms}")

    def read(self, messages):
        programs.run(programs.MOLDAU, "consume", TOPIC, "--from-beginning", "--count", messages, "--quiet", "-b", self.node.bootstrap)

    def end(self):
        self.node.kill()
        shutil.rmtree(self.node.folder)


def start(kind, folder, port):
    return Moldau(folder, port) if kind == "moldau" else rabbitmq.RabbitMq(kind, folder, port)


def deliver(server, messages):
    before = cpu_seconds(server.process.pid)
    written = server.write(messages, DELAY_MS)
    server.read(written)
    return {"messages_per_cpu_second": written / (cpu_seconds(server.process.pid) - before)}


def let_wait(server, messages):
    idle = resident_mb(server.process.pid)
    server.write(messages, HOUR_MS)
    time.sleep(SETTLING_SECONDS)
    full = resident_mb(server.process.pid)
    return {"memory_in_mb": full, "of_which_messages": full - idle}


def measure(folder, given):
    programs.build()
    if set(given.servers) - {"moldau"}:
        rabbitmq.install()
    print(f"{'':48}" + "".join(f"{kind:>18}" for kind in given.servers))
    for title, work, messages in (("delayed", deliver, given.messages), ("waiting", let_wait, given.waiting)):
        rounds = []
        for _ in range(given.rounds):
            rounds.append({})
            for kind in given.servers:
                server = start(kind, folder, given.port)
                try:
                    rounds[-1][kind] = work(server, messages)
                finally:
                    server.end()
        for figure in rounds[0][given.servers[0]]:
            values = (statistics.median(one[kind][figure] for one in rounds) for kind in given.servers)
            print(f"{f'{messages:,} {title}, ' + figure.replace('_', ' '):48}" + "".join(f"{value:>18,.0f}" for value in values), flush=True)
