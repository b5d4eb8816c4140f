"""After moves between log directories, Apache Kafka opens Moldau's directories, and Moldau opens them again."""
from tests.faults.directories.test_refusals import expect_start, refused_for_its_ports
from tests.harness.checks import check, equal
from tests.harness.clients import Librdkafka, Record
from tests.harness.directories import log_dirs, node_with_directories, on, reassign, wait_until_done

TOPIC, PARTITIONS, RECORDS = "handed", 3, 300


def places(world, node):
    return {name: sorted(entry["partitions"]) for name, entry in log_dirs(world, node, TOPIC).items()}


def move_all(world, node, number):
    reassign(world, node, {f"{TOPIC}-{p}": node.directories[number] for p in range(PARTITIONS)}, "execute").ok()
    wait_until_done(world, node)


def values(node, count):
    return sorted(r.key for r in Librdkafka().consume(node.bootstrap, TOPIC, count))


def test_there_and_back(world):
    """Apache Kafka opens both directories after moves and moves the partitions back; then Moldau opens them again."""
    client = Librdkafka()
    node = node_with_directories(world, "moldau", "handed")
    with node:
        node.start()
        world.tools.run("kafka-topics", "--bootstrap-server", node.bootstrap, "--create", "--topic", TOPIC, "--partitions", str(PARTITIONS)).ok()
        client.produce(node.bootstrap, TOPIC, [Record(b"%05d" % n, b"v" * 500, partition=n % PARTITIONS) for n in range(RECORDS)], idempotent=True)
        move_all(world, node, 1)
        before = places(world, node), values(node, RECORDS)
        node.stop()
    kafka = on(world, "kafka", node)
    with kafka:
        kafka.start()
        equal((places(world, kafka), values(kafka, RECORDS)), before, "directories and records in Apache Kafka")
        client.produce(kafka.bootstrap, TOPIC, [Record(b"%05d" % n, b"w" * 500, partition=n % PARTITIONS) for n in range(RECORDS, 2 * RECORDS)])
        move_all(world, kafka, 0)
        kafkas = places(world, kafka), values(kafka, 2 * RECORDS)
        kafka.stop()
    again = on(world, "moldau", node)
    with again:
        again.start()
        equal((places(world, again), values(again, 2 * RECORDS)), kafkas, "directories and records in Moldau")
        offsets = client.produce(again.bootstrap, TOPIC, [Record(b"last", b"v", partition=0)])
        check(offsets[0][1] == 2 * RECORDS // PARTITIONS, f"the next record got {offsets[0]}")


def test_after_a_refused_start(world):
    """Apache Kafka opens what a refused start has left, and then Moldau does."""
    node = refused_for_its_ports(world)
    expect_start(on(world, "kafka", node))
    expect_start(node)
