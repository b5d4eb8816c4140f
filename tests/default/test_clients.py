"""librdkafka, kafka-python and kcat against a single node. tests/clients has more tests and more clients."""
import json
import subprocess

import pytest
from confluent_kafka import Producer

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import ALL_CODECS, KafkaPython, Librdkafka, Record
from tests.harness.records import committed


@pytest.mark.parametrize("writer, reader", [(Librdkafka(), KafkaPython()), (KafkaPython(), Librdkafka())], ids=lambda client: client.name)
def test_codecs_and_restarts(world, writer, reader):
    """A group consumes each record exactly once, with every codec, across clean and unclean restarts."""
    world.create("orders")
    for codec, end in zip(ALL_CODECS, (world.node.stop, world.node.kill) * 3):
        sent = [Record(b"%d" % n, codec.encode() * n, [("codec", codec.encode())], 0) for n in range(50)]
        writer.produce(world.bootstrap, "orders", sent, codec, idempotent=True)
        end()
        world.node.start()
        received = reader.consume(world.bootstrap, "orders", len(sent), group="billing")
        equal([r.content() for r in received], [r.content() for r in sent], f"{codec} records")


def test_transactions(world):
    """A read_committed consumer sees neither aborted records nor those of a fenced producer."""
    world.create("payments")

    def begin(producer, value):
        producer.begin_transaction()
        producer.produce("payments", value)
        equal(producer.flush(TIMEOUT), 0, "unacknowledged records")

    first, second = (Producer({"bootstrap.servers": world.bootstrap, "transactional.id": "paying"}) for _ in range(2))
    first.init_transactions(TIMEOUT)
    for value, end in (("committed", first.commit_transaction), ("aborted", first.abort_transaction)):
        begin(first, value)
        end(TIMEOUT)
    begin(first, "left open")
    second.init_transactions(TIMEOUT)
    begin(second, "last")
    second.commit_transaction(TIMEOUT)
    eventually(lambda: (None, "last") in committed(world, "payments"), "the last transaction is complete")
    equal([value for _, value in committed(world, "payments")], ["committed", "last"], "the records")


def test_kcat(world):
    """kcat writes and reads keys, values, headers, partitions and offsets."""
    world.create("kcat", 2)

    def run(*args, stdin=""):
        result = subprocess.run(["kcat", "-q", "-b", world.bootstrap, "-t", "kcat", *args], input=stdin, capture_output=True, text=True,
                                timeout=TIMEOUT)
        equal(result.returncode, 0, f"kcat {args}: {result.stderr}")
        return result.stdout

    run("-P", "-p", "0", "-K", ":", "-H", "origin=kcat", stdin="a:1\nb:2\n")
    run("-P", "-p", "1", "-z", "zstd", "-X", "enable.idempotence=true", stdin="x\ny\nz\n")
    run("-P", "-p", "1", "-Z", "-K", ":", stdin="gone:\n")
    equal(run("-C", "-p", "0", "-e", "-o", "beginning", "-f", "%o %k=%s [%h]\n"), "0 a=1 [origin=kcat]\n1 b=2 [origin=kcat]\n", "partition 0")
    equal(run("-C", "-p", "1", "-e", "-o", "1", "-Z", "-f", "%o %s\n"), "1 y\n2 z\n3 NULL\n", "partition 1 from offset 1")
    equal(run("-C", "-p", "1", "-e", "-o", "-2", "-Z", "-f", "%o %s\n"), "2 z\n3 NULL\n", "the last two records of partition 1")
    equal(sorted(run("-Q", "-t", "kcat:0:-1", "-t", "kcat:1:-2").split()), sorted("kcat [0] offset 2 kcat [1] offset 0".split()),
          "offsets queried by kcat")


def test_kcat_list(world):
    """kcat lists the node and its topics."""
    world.create("for-kcat", 2)
    output = json.loads(subprocess.run(["kcat", "-b", world.bootstrap, "-L", "-J", "-t", "for-kcat"], capture_output=True, text=True,
                                       timeout=TIMEOUT, check=True).stdout)
    check([(b["id"], b["name"]) for b in output["brokers"]] == [(1, world.bootstrap)], f"brokers: {output['brokers']}")
    partitions = [(p["partition"], p["leader"], p["replicas"], p["isrs"]) for p in output["topics"][0]["partitions"]]
    check(partitions == [(i, 1, [{"id": 1}], [{"id": 1}]) for i in (0, 1)], f"partitions: {partitions}")
