"""A clock that jumps a month ahead must not delete records until an operator confirms the new time."""
import re
import subprocess
import time

from confluent_kafka import Producer
from crc32c import crc32c

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.node import moldau_binary

TOPIC, DAY_MS = "old-ones", 86_400_000


def rewind_saved_clock(node, days):
    """Changes the node's saved time as if the wall clock had since jumped ahead by `days`."""
    clock_file = node.data / ".moldau_state"
    text = clock_file.read_text()
    wall_ms = int(re.search(r"wall\.ms=(\d+)", text).group(1))
    text = text.replace(f"wall.ms={wall_ms}", f"wall.ms={wall_ms - days * DAY_MS}").partition("crc32c=")[0]
    clock_file.write_text(f"{text}crc32c={crc32c(text.encode()):08x}\n")


def test_retention_waits_for_confirmation_of_clock_jump(world):
    """After a one-month jump, nothing is deleted until the command suggested in the log confirms the new time."""
    node = world.new_node(log_retention_check_interval_ms="300", log_initial_task_delay_ms="100", log_segment_delete_delay_ms="100")
    with node:
        def tool(name, *args):
            return world.tools.run(name, "--bootstrap-server", node.bootstrap, *args).ok()

        node.start()
        tool("kafka-topics", "--create", "--topic", TOPIC, "--partitions", "1", "--config", "segment.bytes=1048576", "--config", "retention.ms=-1")
        # The records are 36 days old by the wall clock, but 6 days by the clock before its jump.
        timestamp_ms = int(time.time() * 1000) - 36 * DAY_MS
        producer = Producer({"bootstrap.servers": node.bootstrap, "acks": "all", "linger.ms": 5, "log_level": 0})
        for _ in range(900):
            producer.produce(TOPIC, b"x" * 3000, partition=0, timestamp=timestamp_ms)
        equal(producer.flush(TIMEOUT), 0, "unacknowledged records")
        log = node.data / f"{TOPIC}-0"
        segments = sorted(f.name for f in log.glob("*.log"))
        check(len(segments) >= 3, f"the topic has {segments}")
        node.stop()
        rewind_saved_clock(node, 30)

        node.start()
        if "reports it as synchronized, so" in node.output(1000):  # this machine's clock is synchronized, so the node trusts it
            equal(node.metric("moldau_clock_ahead_seconds"), 0.0, "clock-ahead metric with a synchronized clock")
            return
        check(abs(node.metric("moldau_clock_ahead_seconds") - 30 * 86400) < 60, "the metric does not show how far the clock is ahead")
        tool("kafka-configs", "--alter", "--entity-type", "topics", "--entity-name", TOPIC, "--add-config", f"retention.ms={7 * DAY_MS}")
        time.sleep(3)
        equal(sorted(f.name for f in log.glob("*.log")), segments, "segments before the clock is confirmed")
        advice = eventually(lambda: re.search(r"confirm it: moldau (.*)$", node.output(1000), re.M), "the log suggests a command")
        subprocess.run([moldau_binary(), *advice.group(1).split(), "-b", node.bootstrap], check=True, timeout=TIMEOUT)
        eventually(lambda: len(list(log.glob("*.log"))) == 1, "old segments are deleted once the clock is confirmed")
        eventually(lambda: node.metric("moldau_clock_ahead_seconds") == 0, "the metric shows that the clock is trusted")
        eventually(lambda: "clock accepted" in node.output(1000), "the log reports that the clock is trusted")
        tool("kafka-configs", "--alter", "--entity-type", "brokers", "--entity-default", "--delete-config", "moldau.retention.clock.jump.max.ms")
        node.stop()
        node.start()
        equal(node.metric("moldau_clock_ahead_seconds"), 0.0, "clock-ahead metric after confirmation and restart")
        node.stop()
