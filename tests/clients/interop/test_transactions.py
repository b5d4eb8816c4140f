"""Transactions: the Java client's whole API behaves as with Apache Kafka, with transaction.version 0 and 2."""
import subprocess

from confluent_kafka import Producer

from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.node import moldau_binary


def use_old_transactions(world):
    world.tool("kafka-features", "downgrade", "--feature", "transaction.version=0").ok()


def test_transaction_version_2(world):
    """Every Java client call has the same result as with Apache Kafka (transaction.version 2)."""
    world.create("after", 2)
    with world.transcript("transactions") as t:
        t.run("Transactions", "after")


def test_transaction_version_0(world):
    """Every Java client call has the same result as with Apache Kafka (transaction.version 0)."""
    world.create("before", 2)
    use_old_transactions(world)
    with world.transcript("transactions_before") as t:
        t.run("Transactions", "before")
    world.tool("kafka-features", "upgrade", "--feature", "transaction.version=2").ok()


def test_invalid_requests(world):
    """Invalid requests of every version get Apache Kafka's errors and write nothing."""
    world.create("wrong-after", 2)
    with world.transcript("transactions_wrong") as t:
        t.run("InvalidTransactions", "wrong-after")


def test_invalid_requests_with_transaction_version_0(world):
    """Invalid requests get Apache Kafka's errors with transaction.version 0."""
    world.create("wrong-before", 2)
    use_old_transactions(world)
    with world.transcript("transactions_wrong_before") as t:
        t.run("InvalidTransactions", "wrong-before")


def test_open_transaction_is_not_hanging(world):
    """kafka-transactions and `moldau transaction` distinguish an open transaction from a hanging transaction."""
    world.create("left-open")
    producer = Producer({"bootstrap.servers": world.bootstrap, "transactional.id": "left-open", "linger.ms": 0})
    producer.init_transactions(TIMEOUT)
    producer.begin_transaction()
    producer.produce("left-open", b"v")
    producer.flush()
    check("Ongoing" in world.tool("kafka-transactions", "describe", "--transactional-id", "left-open").ok(), "the transaction is not ongoing")
    hanging = world.tool("kafka-transactions", "find-hanging", "--broker-id", "1", "--max-transaction-timeout", "0").ok()
    check("left-open" not in hanging, f"the transaction is reported as hanging: {hanging}")
    if world.target == "moldau":
        listed = moldau(world, "transaction", "list", "--open").stdout
        check("left-open" in listed, f"the transaction is not listed: {listed}")
        equal(moldau(world, "transaction", "find-hanging", "--older-than", "0s").stdout, "No hanging transactions.\n", "the hanging transactions")
        rejected = moldau(world, "transaction", "abort", "left-open", "0", "0", "-y")
        check(rejected.returncode == 1 and "is not hanging" in rejected.stderr, f"the transaction was aborted: {rejected}")
    producer.commit_transaction(TIMEOUT)


def moldau(world, *args):
    return subprocess.run([moldau_binary(), *args, "-b", world.bootstrap], capture_output=True, text=True, timeout=TIMEOUT)
