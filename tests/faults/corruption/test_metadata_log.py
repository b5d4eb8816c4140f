"""A node must refuse to start if its metadata log is corrupt in the middle. It must report the position and modify
no files.
"""
import pathlib
import random
import struct

from tests.harness.checks import check, equal
from tests.harness.clients import Librdkafka, Record
from tests.harness.node import NodeFailed


def contents(directory):
    return {p.relative_to(directory): p.read_bytes() for p in sorted(pathlib.Path(directory).rglob("*")) if p.is_file() and p.name != ".lock"}


def failed_startup_output(node):
    """Starts the node, which must fail without changing its directory. Returns its log output."""
    before = contents(node.data)
    log_size = len(node.log_file.read_text())
    try:
        node.start()
    except NodeFailed:
        equal({str(p) for p, b in contents(node.data).items() if before.get(p) != b}, set(), "files modified by the failed startup")
        equal(sorted(map(str, contents(node.data))), sorted(map(str, before)), "files after the failed startup")
        return node.log_file.read_text()[log_size:]
    raise AssertionError("the node started with a corrupt metadata log")


def batches(file):
    data, position = file.read_bytes(), 0
    while position + 61 <= len(data):
        size = 12 + struct.unpack_from(">i", data, position + 8)[0]
        yield position, size
        position += size


def test_mid_log_corruption(world):
    """Mid-log corruption, or a batch with a newer magic, aborts startup and reports the file and position."""
    with world.new_node() as node:
        node.start()
        for number in range(5):
            world.tools.run("kafka-topics", "--bootstrap-server", node.bootstrap, "--create", "--topic", f"topic-{number}", "--partitions", "2").ok()
        node.kill()
        file = node.data / "__cluster_metadata-0" / f"{0:020}.log"
        original = file.read_bytes()
        found = list(batches(file))
        check(len(found) > 6, f"the metadata log has {len(found)} batches")
        position, size = found[len(found) // 2]
        for at, bit in ((position + size - 2, 1), (position + 10, 4), (position, 0x40)):
            corrupted = bytearray(original)
            corrupted[at] ^= bit
            file.write_bytes(corrupted)
            output = failed_startup_output(node)
            check(str(file) in output and f"position {position}" in output and "Nothing was changed" in output, f"startup output:\n{output}")
        newer = bytearray(original)
        newer[found[-1][0] + 16] = 3
        file.write_bytes(newer)
        output = failed_startup_output(node)
        check(str(file) in output and f"position {found[-1][0]}" in output and "magic 3" in output, f"startup output:\n{output}")
        file.write_bytes(original)
        node.start()
        topics = world.tools.run("kafka-topics", "--bootstrap-server", node.bootstrap, "--list").ok().split()
        equal([t for t in topics if t.startswith("topic-")], [f"topic-{n}" for n in range(5)], "topics after restoring the file")
        node.stop()


def test_lost_metadata(world):
    """Without its metadata log, the node refuses to start and keeps the partitions."""
    with world.new_node() as node:
        node.start()
        Librdkafka().produce(node.bootstrap, "kept", [Record(b"k", b"v")])
        node.stop()
        metadata = node.data / "__cluster_metadata-0"
        original = {f: f.read_bytes() for f in metadata.iterdir()}
        for f in original:
            if f.suffix == ".log":
                f.write_bytes(random.randbytes(100))
            elif not f.name.startswith("00000000000000000000-"):
                f.unlink()
        try:
            node.start()
        except NodeFailed as failed:
            check("kept-0" in str(failed) and "metadata log" in str(failed), str(failed))
        else:
            raise AssertionError("the node started")
        for f, content in original.items():
            f.write_bytes(content)
        node.start()
        equal([r.value for r in Librdkafka().consume(node.bootstrap, "kept", 1)], [b"v"], "records after restoring the metadata log")
