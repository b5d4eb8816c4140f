"""Moves logs that contain Apache Kafka's transactions between log directories."""
from confluent_kafka import Producer

from tests.faults.directories.test_during_moves import QUIET, check_files, create, other_directory, read
from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.directories import node_with_directories, with_target, log_dir_of, reassign, wait_for_moves


def write_in_transactions(node):
    """Writes committed, aborted and idempotent batches of several producers to each partition, and leaves a transaction open in partition 2."""
    common = {"bootstrap.servers": node.bootstrap, "acks": "all", "linger.ms": 5, "batch.num.messages": 7, **QUIET}
    sent = 0
    for name in ("one", "two"):
        producer = Producer({**common, "transactional.id": name})
        producer.init_transactions(TIMEOUT)
        for number in range(12):
            producer.begin_transaction()
            for n in range(40):
                producer.produce("in-transactions", b"%s %05d" % (b"aborted" if number % 3 == 1 else b"committed", sent) + b"y" * 600, partition=n % 3)
                sent += 1
            producer.flush(TIMEOUT)
            producer.abort_transaction(TIMEOUT) if number % 3 == 1 else producer.commit_transaction(TIMEOUT)
    plain = Producer({**common, "enable.idempotence": True})
    for n in range(300):
        plain.produce("in-transactions", b"plain %05d" % n + b"z" * 600, partition=n % 3)
    equal(plain.flush(TIMEOUT), 0, "unacknowledged records")
    hanging = Producer({**common, "transactional.id": "open", "transaction.timeout.ms": 600000})
    hanging.init_transactions(TIMEOUT)
    hanging.begin_transaction()
    hanging.produce("in-transactions", b"open", partition=2)
    hanging.flush(TIMEOUT)
    for n in range(60):
        plain.produce("in-transactions", b"behind %05d" % n, partition=n % 3)
    equal(plain.flush(TIMEOUT), 0, "unacknowledged records")
    return hanging


def test_transactions(world):
    """Moves preserve an Apache Kafka log with transactions and idempotent producers, and Apache Kafka can still read
    it.
    """
    kafka = node_with_directories(world, "kafka", "transactions", log_segment_bytes=1048576)

    def describe_producers(node):
        producers = {}
        for partition in range(3):
            output = world.tools.run("kafka-transactions", "--bootstrap-server", node.bootstrap, "describe-producers", "--topic", "in-transactions",
                                     "--partition", str(partition)).ok()
            # Omit the last timestamp.
            producers[partition] = sorted(tuple(line.split()[i] for i in (0, 1, 2, 3, 5)) for line in output.splitlines()[1:])
        return producers

    def read_all(node):
        return {(p, isolation): read(node, "in-transactions", p, isolation) for p in range(3) for isolation in ("read_committed", "read_uncommitted")}

    with kafka:
        kafka.start()
        create(world, kafka, "in-transactions", partitions=3)
        hanging = write_in_transactions(kafka)
        before, producers = read_all(kafka), describe_producers(kafka)
        kafka.stop()
    del hanging
    check(any(b"aborted" in v for _, _, v in before[0, "read_uncommitted"]) and not any(b"aborted" in v for _, _, v in before[0, "read_committed"]),
          "the setup did not produce the expected aborted transactions")
    check(not any(b"behind" in v for _, _, v in before[2, "read_committed"]), "the open transaction does not hold back the last stable offset")
    node = with_target(world, "moldau", kafka)
    with node:
        node.start()
        equal(read_all(node), before, "the records before any move")
        for number in range(2):
            targets = {f"in-transactions-{p}": other_directory(world, node, f"in-transactions-{p}") for p in range(3)}
            reassign(world, node, targets, "execute").ok()
            wait_for_moves(world, node)
            equal({p: log_dir_of(world, node, p) for p in targets}, {p: d.name for p, d in targets.items()}, "the partitions' directories")
            equal(read_all(node), before, f"the records after move {number}")
            equal(describe_producers(node), producers, f"the producers after move {number}")
            node.kill()
            node.start()
            equal(read_all(node), before, f"the records after move {number} and a crash")
            equal(describe_producers(node), producers, f"the producers after move {number} and a crash")
        check_files(world, node)
    reopened = with_target(world, "kafka", kafka)
    with reopened:
        reopened.start()
        equal(read_all(reopened), before, "the records that Apache Kafka reads")
        reopened.stop()
