"""Nodes of four shards under ThreadSanitizer. The first race ends the node, which fails the case and leaves the report in its log.

These are those cases of the other suites in which threads meet: a request that goes from its connection's shard to others and to the
quorum's, work off the shard (recompression, cold reads), limits that all shards count towards, compaction under load, starts and stops.
"""
import pytest

from tests.clients.interop.test_cluster import test_restart  # noqa: F401
from tests.clients.interop.test_configs import test_broker_configs  # noqa: F401
from tests.clients.interop.test_groups import test_fifty_groups, test_fourth_takes_over, test_static_member, test_topic_grows  # noqa: F401
from tests.clients.interop.test_offsets import test_delete_records  # noqa: F401
from tests.clients.interop.test_producers import test_idempotent  # noqa: F401
from tests.clients.interop.test_recompression import test_append_time, test_every_codec_pair  # noqa: F401
from tests.clients.interop.test_topics import test_auto_created, test_recreated_topic  # noqa: F401
from tests.default import test_wire
from tests.default.test_bad_input import test_hostile_frames  # noqa: F401
from tests.default.test_connections import test_creation_rate, test_listeners, test_max_connections, test_per_address  # noqa: F401
from tests.default.test_console_limits import test_large_replies  # noqa: F401
from tests.default.test_http import test_metrics, test_waiting_fetch  # noqa: F401
from tests.faults.test_compaction import check_kills_while_cleaning, test_group_offsets  # noqa: F401
from tests.faults.test_crash import check_kills
from tests.harness.node import ROOT


@pytest.fixture
def program(monkeypatch):
    monkeypatch.setenv("TSAN_OPTIONS", "halt_on_error=1")
    return ROOT / "build" / "tsan" / "moldau_node"


def test_conversation(world):
    test_wire.test_conversation(world)


def test_kills(world):
    check_kills(world, 4)


def test_killed_while_cleaning(world):
    check_kills_while_cleaning(world, 4)
