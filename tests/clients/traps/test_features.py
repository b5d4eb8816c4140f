"""Features that some libraries lack or implement in a costly way."""
import re
import time

import pytest

from tests.clients.traps.forwarder import Forwarder
from tests.clients.traps.libraries import expect, for_each
from tests.clients.traps.table import affected
from tests.harness import log_files, records
from tests.harness.checks import equal, eventually

pytestmark = pytest.mark.qualify("installing eight libraries takes minutes")


def test_share_groups(world, libraries):
    """A library has a share consumer if its API names one; each of those then consumes a record."""
    world.start({})
    world.create("jobs")
    records.write(world.node, "jobs", ["job"])
    has_consumer = for_each(libraries, lambda library: re.search(r"Share(Consumer|Group)?\b", library.exported_names()))
    expect("no share consumer", {name: not found for name, found in has_consumer.items()})

    def consume(library):
        world.moldau("group", "alter", library.name, "--set", "share.auto.offset.reset=earliest")
        value, *acknowledgments = library.run("share", topic="jobs")
        equal(value, "job", f"the record that {library.name} acquired")
        return "RENEW" not in acknowledgments
    expect("no lock renewal", for_each({name: libraries[name] for name in libraries if has_consumer[name]}, consume))


def test_lz4_block_size(world, libraries):
    """KafkaJS has no lz4."""
    del libraries["KafkaJS"]
    world.start(libraries)

    def declared_block_bytes(library):
        library.run("send", "order " * 100, codec="lz4")
        frame = world.batches(library.topic)[0].data[log_files.BATCH_HEADER_SIZE:]
        equal(frame[:4], bytes.fromhex("04224d18"), f"the lz4 magic number from {library.name}")
        return 1 << 8 + 2 * (frame[5] >> 4 & 7)
    sizes = for_each(libraries, declared_block_bytes)
    equal((sizes["franz-go"], sizes["kafka-go"]), (1 << 20, 4 << 20), "the block sizes")
    expect("large lz4 blocks", {name: size > 64 << 10 for name, size in sizes.items()})


def test_all_brokers_replaced(world, libraries):
    """The only broker moves to another address. The bootstrap address follows it, as a DNS name or a load balancer would."""
    world.start(libraries)
    node = world.node
    forwarder, settings = Forwarder(world, world.port, node.port), {"bootstrap": f"127.0.0.1:{world.port}"}
    for_each(libraries, lambda library: library.run("send", "before", **settings))
    node.stop()
    for name in ("listeners", "advertised.listeners"):
        node.properties[name] = node.properties[name].replace(f":{node.port},", f":{node.port + 5},")
    forwarder.target_port = node.port = node.port + 5
    node.start()

    stuck = {name: libraries.pop(name) for name in affected("no return to the bootstrap address")}
    for library in stuck.values():
        library.request("send", "after", **settings)
    for_each(libraries, lambda library: eventually(lambda: not library.error_of("send", "after", **settings), f"{library.name} recovers"))
    time.sleep(5)
    for library in stuck.values():
        equal(world.copies(library.topic, "after"), 0, f"the records that {library.name} has written since")
        library.stop()
    for_each(stuck, lambda library: library.run("send", "restarted", **settings))
