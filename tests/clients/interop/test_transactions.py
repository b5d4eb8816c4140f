"""Transactions: the Java client's whole API gets the answers that it gets from Apache Kafka, with both generations of the protocol."""
import subprocess

from confluent_kafka import Producer

from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.node import moldau_binary


def use_old_transactions(world):
    world.tool("kafka-features", "downgrade", "--feature", "transaction.version=0").ok()


def test_new_generation(world):
    """Every call of the Java client ends as with Apache Kafka (transaction.version 2)."""
    world.create("after", 2)
    with world.transcript("transactions") as t:
        t.run("Transactions", "after")


def test_old_generation(world):
    """The same for clients of transaction.version 0."""
    world.create("before", 2)
    use_old_transactions(world)
    with world.transcript("transactions_before") as t:
        t.run("Transactions", "before")
    world.tool("kafka-features", "upgrade", "--feature", "transaction.version=2").ok()


def test_wrong(world):
    """Wrong requests in every version get Apache Kafka's errors and write nothing."""
    world.create("wrong-after", 2)
    with world.transcript("transactions_wrong") as t:
        t.run("WrongTransactions", "wrong-after")


def test_wrong_before(world):
    """Wrong requests get the same errors with transaction.version 0."""
    world.create("wrong-before", 2)
    use_old_transactions(world)
    with world.transcript("transactions_wrong_before") as t:
        t.run("WrongTransactions", "wrong-before")


def test_shown(world):
    """kafka-transactions and moldau transaction tell an open one from one that hangs."""
    world.create("left-open")
    producer = Producer({"bootstrap.servers": world.bootstrap, "transactional.id": "left-open", "linger.ms": 0})
    producer.init_transactions(TIMEOUT)
    producer.begin_transaction()
    producer.produce("left-open", b"v")
    producer.flush()
    check("Ongoing" in world.tool("kafka-transactions", "describe", "--transactional-id", "left-open").ok(), "it is not open")
    hanging = world.tool("kafka-transactions", "find-hanging", "--broker-id", "1", "--max-transaction-timeout", "0").ok()
    check("left-open" not in hanging, f"it hangs: {hanging}")
    if world.target == "moldau":
        listed = moldau(world, "transaction", "list", "--open").stdout
        check("left-open" in listed, f"it is not listed: {listed}")
        equal(moldau(world, "transaction", "find-hanging", "--older-than", "0s").stdout, "No transaction hangs.\n", "what hangs")
        refused = moldau(world, "transaction", "abort", "left-open", "0", "0", "-y")
        check(refused.returncode == 1 and "does not hang" in refused.stderr, f"it was aborted: {refused}")
    producer.commit_transaction(TIMEOUT)


def moldau(world, *words):
    return subprocess.run([moldau_binary(), *words, "-b", world.bootstrap], capture_output=True, text=True, timeout=TIMEOUT)
