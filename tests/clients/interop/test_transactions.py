"""Transactions: the Java client's whole API gets the answers that it gets from Apache Kafka, with both generations of the protocol."""
import contextlib
import subprocess

from harness.node import moldau_binary
from harness.runner import case, check, equal


@contextlib.contextmanager
def old_transactions(world):
    """Lowers transaction.version to 0, and raises it again at the end."""
    world.tool("kafka-features", "downgrade", "--feature", "transaction.version=0").ok()
    try:
        yield
    finally:
        world.tool("kafka-features", "upgrade", "--feature", "transaction.version=2").ok()


@case("transactions: every call of the Java client ends as with Apache Kafka (transaction.version 2)")
def new_generation(world):
    world.create("after", 2)
    with world.transcript("transactions") as t:
        t.run("Transactions", "after")


@case("transactions: the same for clients of transaction.version 0")
def old_generation(world):
    world.create("before", 2)
    with old_transactions(world), world.transcript("transactions_before") as t:
        t.run("Transactions", "before")


@case("transactions: wrong requests in every version get Apache Kafka's errors and write nothing")
def wrong(world):
    world.create("wrong-after", 2)
    with world.transcript("transactions_wrong") as t:
        t.run("WrongTransactions", "wrong-after")


@case("transactions: wrong requests get the same errors with transaction.version 0")
def wrong_before(world):
    world.create("wrong-before", 2)
    with old_transactions(world), world.transcript("transactions_wrong_before") as t:
        t.run("WrongTransactions", "wrong-before")


@case("transactions: kafka-transactions and moldau transaction tell an open one from one that hangs")
def shown(world):
    from confluent_kafka import Producer
    world.create("left-open")
    producer = Producer({"bootstrap.servers": world.bootstrap, "transactional.id": "left-open", "linger.ms": 0})
    producer.init_transactions(30)
    producer.begin_transaction()
    producer.produce("left-open", b"v")
    producer.flush()
    check("Ongoing" in world.tool("kafka-transactions", "describe", "--transactional-id", "left-open").ok(), "it is not open")
    hanging = world.tool("kafka-transactions", "find-hanging", "--broker-id", "1", "--max-transaction-timeout", "0").ok()
    check("left-open" not in hanging, f"it hangs: {hanging}")
    if world.node.target == "moldau":
        listed = moldau(world, "transaction", "list", "--open").stdout
        check("left-open" in listed, f"it is not listed: {listed}")
        equal(moldau(world, "transaction", "find-hanging", "--older-than", "0s").stdout, "No transaction hangs.\n", "what hangs")
        refused = moldau(world, "transaction", "abort", "left-open", "0", "0", "-y")
        check(refused.returncode == 1 and "does not hang" in refused.stderr, f"it was aborted: {refused}")
    producer.commit_transaction(30)


def moldau(world, *words):
    return subprocess.run([moldau_binary(), *words, "-b", world.bootstrap], capture_output=True, text=True, timeout=30)
