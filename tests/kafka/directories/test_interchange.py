"""After moves between log directories, Apache Kafka opens Moldau's directories, and Moldau opens them again."""
from tests.faults.directories.test_startup_failures import expect_start, check_port_conflicts
from tests.harness.checks import check, equal
from tests.harness.clients import Librdkafka, Record
from tests.harness.directories import log_dirs, node_with_directories, with_target, reassign, wait_for_moves

TOPIC, PARTITIONS, RECORDS = "handed", 3, 300


def placement(world, node):
    return {name: sorted(entry["partitions"]) for name, entry in log_dirs(world, node, TOPIC).items()}


def move_all(world, node, number):
    reassign(world, node, {f"{TOPIC}-{p}": node.directories[number] for p in range(PARTITIONS)}, "execute").ok()
    wait_for_moves(world, node)


def values(node, count):
    return sorted(r.key for r in Librdkafka().consume(node.bootstrap, TOPIC, count))


def test_round_trip_after_moves(world):
    """Apache Kafka opens both directories after moves and moves the partitions back; then Moldau opens them again."""
    client = Librdkafka()
    node = node_with_directories(world, "moldau", "handed")
    with node:
        node.start()
        world.tools.run("kafka-topics", "--bootstrap-server", node.bootstrap, "--create", "--topic", TOPIC, "--partitions", str(PARTITIONS)).ok()
        client.produce(node.bootstrap, TOPIC, [Record(b"%05d" % n, b"v" * 500, partition=n % PARTITIONS) for n in range(RECORDS)], idempotent=True)
        move_all(world, node, 1)
        before = placement(world, node), values(node, RECORDS)
        node.stop()
    kafka = with_target(world, "kafka", node)
    with kafka:
        kafka.start()
        equal((placement(world, kafka), values(kafka, RECORDS)), before, "directories and records in Apache Kafka")
        client.produce(kafka.bootstrap, TOPIC, [Record(b"%05d" % n, b"w" * 500, partition=n % PARTITIONS) for n in range(RECORDS, 2 * RECORDS)])
        move_all(world, kafka, 0)
        from_kafka = placement(world, kafka), values(kafka, 2 * RECORDS)
        kafka.stop()
    reopened = with_target(world, "moldau", node)
    with reopened:
        reopened.start()
        equal((placement(world, reopened), values(reopened, 2 * RECORDS)), from_kafka, "directories and records in Moldau")
        offsets = client.produce(reopened.bootstrap, TOPIC, [Record(b"last", b"v", partition=0)])
        check(offsets[0][1] == 2 * RECORDS // PARTITIONS, f"the next record got {offsets[0]}")


def test_after_a_failed_startup(world):
    """Apache Kafka, and then Moldau, can open the directories that a failed startup left."""
    node = check_port_conflicts(world)
    expect_start(with_target(world, "kafka", node))
    expect_start(node)
