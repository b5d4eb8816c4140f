"""Kafka Connect and its connectors."""
import json

from tests.clients.ecosystem.catalog import program
from tests.harness.checks import equal
from tests.harness.connect import FILES, VERSION, Worker
from tests.harness.postgres import Postgres
from tests.harness.records import committed, create_topics


@program("Kafka Connect", VERSION, "processing",
         "a distributed worker copies a file into a topic, and the topic into a file")
def test_connect(world):
    lines = [f"line {number}" for number in range(1000)]
    source, sink = world.directory / "source.txt", world.directory / "sink.txt"
    source.write_text("".join(f"{line}\n" for line in lines))
    with world.start_node() as node, Worker(world.directory / "connect", node, world.port + 10, FILES) as worker:
        create_topics(node, "lines", partitions=1)
        worker.start()
        worker.run("source", {"connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector",
                              "file": str(source), "topic": "lines"})
        worker.run("sink", {"connector.class": "org.apache.kafka.connect.file.FileStreamSinkConnector",
                            "file": str(sink), "topics": "lines"})
        worker.expect(lambda: sink.exists() and sink.read_text().count("\n") >= len(lines), "the lines are copied")
        worker.stop()
        equal([value for _, value in committed(node, "lines")], lines, "the topic")
        equal(sink.read_text().splitlines(), lines, "the sink's file")


DEBEZIUM = "3.7.1.Final"
JSON = {f"{part}.converter{name}": value for part in ("key", "value")
        for name, value in (("", "org.apache.kafka.connect.json.JsonConverter"), (".schemas.enable", "false"))}


@program("Debezium", DEBEZIUM, "processing",
         "publishes the rows of a PostgreSQL table, and then each change exactly once despite a Connect crash")
def test_debezium(world):
    with world.start_node() as node, Postgres(world.directory / "postgres", world.port + 11, wal_level="logical") as database, \
            Worker(world.directory / "debezium", node, world.port + 10,
                   f"io.debezium:debezium-connector-postgres:{DEBEZIUM}",
                   {"exactly.once.source.support": "enabled", **JSON}) as worker:
        database.sql("CREATE TABLE fruit (name text PRIMARY KEY, pieces int)")
        database.sql("INSERT INTO fruit VALUES ('apple', 1), ('pear', 2)")
        worker.start()
        worker.run("shop", {
            "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "exactly.once.support": "required",
            "database.hostname": "127.0.0.1", "database.port": database.port, "database.user": "me",
            "database.dbname": "postgres", "plugin.name": "pgoutput", "topic.prefix": "shop"})

        def changes():
            """Returns (name, operation, pieces) of each record. A tombstone has only the name."""
            for key, value in committed(node, "shop.public.fruit"):
                change = json.loads(value) if value else {}
                yield json.loads(key)["name"], change.get("op"), (change.get("after") or {}).get("pieces")

        expected = [("apple", "r", 1), ("pear", "r", 2)]
        worker.expect(lambda: len(list(changes())) >= 2, "the rows are in the topic")
        database.sql("UPDATE fruit SET pieces = 3 WHERE name = 'apple'")
        expected += [("apple", "u", 3)]
        worker.expect(lambda: len(list(changes())) >= 3, "the update is in the topic")
        worker.kill()
        database.sql("DELETE FROM fruit WHERE name = 'pear'")
        database.sql("INSERT INTO fruit VALUES ('plum', 4)")
        expected += [("pear", "d", None), ("pear", None, None), ("plum", "c", 4)]
        worker.start()
        worker.expect(lambda: len(list(changes())) >= len(expected), "the changes made during the outage are in the topic")
        equal(list(changes()), expected, "the changes in the topic")
    return ("set `exactly.once.support=required`: otherwise, a crash soon after the snapshot repeats it, without the "
            "deletes made meanwhile")
