"""Admin UIs routinely query security, quotas, transactions and newer group types. A node with none configured
responds as Apache Kafka does.
"""
from kafka import KafkaAdminClient

from tests.harness.checks import check


def test_nothing_to_describe(world):
    """With no ACLs, users, quotas, tokens, transactions or pending elections, the tools' output matches Apache
    Kafka.
    """
    with world.transcript("unbuilt") as t:
        t.run("kafka-topics", "--create", "--topic", "elected")
        t.run("kafka-acls", "--list")
        t.run("kafka-acls", "--add", "--allow-principal", "User:ann", "--operation", "read", "--topic", "elected", keep="Error")
        for kind in ("users", "clients", "ips"):
            t.run("kafka-configs", "--describe", "--entity-type", kind)
        t.run("kafka-configs", "--describe", "--entity-type", "users", "--entity-name", "ann")
        t.run("kafka-transactions", "list")
        t.run("kafka-leader-election", "--election-type", "preferred", "--all-topic-partitions", keep="^(Error|Successfully|Valid)")
        t.run("kafka-leader-election", "--election-type", "preferred", "--topic", "elected", "--partition", "0")
        t.run("kafka-leader-election", "--election-type", "unclean", "--topic", "missing", "--partition", "0", keep="Error|No such")
        t.run("kafka-topics", "--delete", "--topic", "elected")


def test_guessed_version(world):
    """kafka-python infers the latest broker version that it knows."""
    admin = KafkaAdminClient(bootstrap_servers=world.bootstrap)
    version = admin._manager.broker_version if hasattr(admin, "_manager") else admin._client.config["api_version"]
    admin.close()
    check(tuple(version)[:2] >= (4, 0), f"it inferred {version}")
