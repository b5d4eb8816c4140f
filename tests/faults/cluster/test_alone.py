"""Nodes of the guests' kind without others: Moldau needs no JVM."""
import collections
import random
import subprocess
import time

from cluster.coordinates import records_of
from cluster.leads import PARTITIONS, move_leaders
from cluster.traffic import LIBRDKAFKA, Traffic, read
from harness.cluster import replicas_on, settle
from harness.requests import error_of_commit, init_producer, transaction_coordinator
from harness.runner import Skipped, case, check, equal, eventually

NOT_COORDINATOR, INVALID_TXN_STATE = 16, 48


@case("alone: three equal nodes, each broker and controller, keep every acknowledged record")
def equal_nodes(world):
    cluster = world.new_cluster("equals", controller=None, peers=0, guests=3)
    try:
        cluster.start()
        cluster.create_topic("moving", replicas_on(cluster.brokers, PARTITIONS), {"min.insync.replicas": "2"})
        cluster.create_topic("copies", replicas_on(cluster.brokers, PARTITIONS), {"min.insync.replicas": "2"})
        java = ({"kind": "producer", "name": "java"}, {"kind": "transactions", "name": "transactions"},
                {"kind": "copier", "name": "copier", "group": "copying-group", "to": "copies"})
        with Traffic(cluster, "moving", java, LIBRDKAFKA) as traffic:
            reader = subprocess.Popen([cluster.guest.program, "consume", "moving", "--from-beginning", "-b", cluster.bootstrap], stdout=subprocess.DEVNULL,
                                      stderr=subprocess.PIPE, text=True)
            move_leaders(cluster, "moving", world.given.rounds)
            log = traffic.finish()
        ended = reader.poll()
        reader.kill()
        equal(ended, None, f"the command that reads has ended: {reader.communicate()[1]}")
        equal(records_of(read(cluster, "copies")), records_of(log), "the records that were copied exactly once")
        cluster.check_nodes()
    finally:
        cluster.close()


@case("alone: a coordinator that may have been replaced gives a transactional producer no fatal error")
def doubtful_coordinator(world):
    if world.given.guest == "kafka":
        raise Skipped("Apache Kafka does: findings/kafka-replaced-coordinator-ends-producer.sh")
    cluster = world.new_cluster("doubtful", controller=None, peers=0, guests=3)
    try:
        for node in cluster.brokers:
            node.properties["broker.session.timeout.ms"] = "3000"
        cluster.start()
        eventually(lambda: transaction_coordinator(cluster.guest.port, "paying") > 0, "the transactional id has a coordinator")
        coordinator = cluster.broker(transaction_coordinator(cluster.guest.port, "paying"))
        producer = eventually(lambda: init_producer(coordinator.port, "paying"), "the producer has an id")
        # To a coordinator, a transaction that began at its successor looks like none.
        equal(error_of_commit(coordinator.port, "paying", producer), INVALID_TXN_STATE, "the answer of a coordinator that is sure")
        for node in cluster.brokers:
            if node is not coordinator:
                node.freeze()
        time.sleep(0.1)  # for what they had sent already
        equal(error_of_commit(coordinator.port, "paying", producer), NOT_COORDINATOR, "the answer of one that hears no other node")
        cluster.check_nodes()
    finally:
        cluster.close()


@case("alone: kafka-reassign-partitions --throttle limits how fast a new replica is copied, and only that one")
def throttled_move(world):
    cluster = world.new_cluster("throttled", controller=world.given.guest, peers=0, guests=3)
    size, rate = 8_000_000, 1_000_000
    try:
        cluster.start()
        cluster.create_topic("moved", [[1, 2]], {"min.insync.replicas": "2"})

        def produce(size):
            subprocess.run(["kcat", "-P", "-b", cluster.bootstrap, "-t", "moved", "-p", "0", "-X", "acks=all"],
                           input=("x" * 999 + "\n") * (size // 1000), text=True, check=True, timeout=60)

        produce(size)
        plan = cluster.plan([{"topic": "moved", "partition": 0, "replicas": [1, 2, 3]}], version=1)
        began = time.monotonic()
        cluster.tool("kafka-reassign-partitions", "--reassignment-json-file", plan, "--execute", "--throttle", str(rate)).ok()
        writing = time.monotonic()
        produce(100_000)
        check(time.monotonic() - writing < 2, "the replicas in sync are not held back")
        settle(lambda: cluster.look().topics["moved"][0].isr != [1, 2, 3] and "not in sync", 60)
        took = time.monotonic() - began
        check(size / rate - 3 < took < size / rate * 2 + 10, f"the copy took {took:.1f} s")
        said = cluster.tool("kafka-reassign-partitions", "--reassignment-json-file", plan, "--verify").ok()
        check("is completed" in said and "Clearing topic-level throttles" in said, said)
        cluster.check_nodes()
    finally:
        cluster.close()


@case("alone: records with delivery times come once and not too early, whichever leader dies")
def delivery_times(world):
    from confluent_kafka import Consumer, Producer, TopicPartition
    cluster = world.new_cluster("delays", controller=None, peers=0, guests=3)
    try:
        cluster.start()
        cluster.create_topic("timed", [[1, 2, 3]], {"min.insync.replicas": "2", "moldau.delivery.delay.ms": "0"})
        failed = []
        producer = Producer({"bootstrap.servers": cluster.bootstrap, "log_level": 0, "enable.idempotence": True, "message.timeout.ms": 60_000})
        # In no group: a member that loses its session together with its coordinators reads again what it had not committed.
        consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "log_level": 0, "group.id": "none", "enable.auto.commit": False,
                             "auto.offset.reset": "error"})
        consumer.assign([TopicPartition("timed", 0, 0)])
        wanted, early, got = 0, [], collections.defaultdict(list)

        def read(seconds):
            end = time.time() + seconds
            while time.time() < end:
                for message in consumer.consume(1000, 0.1):
                    if message.error():
                        continue
                    number, due_ms = map(int, message.value().split())
                    got[number].append(message.offset())
                    if time.time() * 1000 < due_ms:
                        early.append(number)

        for round_number in range(4):
            for _ in range(1000):
                now_ms = int(time.time() * 1000)
                due_ms = now_ms + random.choice((0, 500, 2000, 5000))
                producer.produce("timed", f"{wanted} {due_ms}".encode(), headers=[("moldau.deliver.at", str(due_ms).encode())],
                                 on_delivery=lambda error, _: error and failed.append(error))
                wanted += 1
            if round_number < 3:
                leader = cluster.broker(cluster.look().topics["timed"][0].leader)
                leader.kill()
                read(1)
                cluster.make_whole()
            producer.flush(60)
        for _ in range(30):
            read(1)
            if len(got) == wanted:
                break
        read(1)
        consumer.close()
        equal((failed, early), ([], []), "records that were refused, and those that came early")
        equal(len(got), wanted, "records that came")
        equal({number: offsets for number, offsets in got.items() if len(offsets) > 1}, {}, "the offsets of those that came twice")
        cluster.check_nodes()
    finally:
        cluster.close()
