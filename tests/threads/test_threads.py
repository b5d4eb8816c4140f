"""Runs four-shard nodes under ThreadSanitizer. The first race aborts the node, which fails the test and leaves the
report in the node's log.

These are the tests from other suites in which threads interact: requests forwarded from the connection's shard to
other shards and to the metadata quorum's shard, offloaded work (recompression, cold reads), limits shared by all
shards, compaction under load, uploads and downloads, scheduled delivery, mirrors, startup and shutdown.
"""
import pytest

from tests.clients.interop.test_cluster import test_restart  # noqa: F401
from tests.clients.interop.test_configs import test_broker_configs  # noqa: F401
from tests.clients.interop.test_groups import test_fifty_groups, test_fourth_takes_over, test_static_member, test_topic_grows  # noqa: F401
from tests.clients.interop.test_offsets import test_delete_records  # noqa: F401
from tests.clients.interop.test_producers import test_idempotent  # noqa: F401
from tests.clients.interop.test_recompression import test_append_time, test_every_codec_pair  # noqa: F401
from tests.clients.interop.test_topics import test_auto_created, test_recreated_topic  # noqa: F401
from tests.clients.tiers import test_tiered_storage
from tests.clients.tiers.test_restore import test_share_groups_and_schedules_continue  # noqa: F401
from tests.default import test_wire
from tests.default.test_bad_input import test_hostile_frames  # noqa: F401
from tests.default.test_connections import test_creation_rate, test_listeners, test_max_connections, test_max_connections_per_ip  # noqa: F401
from tests.default.test_console_limits import test_large_responses_are_paginated  # noqa: F401
from tests.default.test_http import test_metrics, test_delayed_fetch  # noqa: F401
from tests.default.test_mirror import test_a_failed_partition_is_loud_and_the_others_go_on, test_disaster_recovery_guide  # noqa: F401
from tests.faults.test_compaction import check_kills_while_cleaning, test_group_offsets  # noqa: F401
from tests.faults.test_crash import check_kills
from tests.faults.test_schedules import test_target_was_compacted_before_a_crash  # noqa: F401
from tests.harness.node import ROOT
from tests.harness.object_stores import DirectoryStore, Garage


@pytest.fixture
def program(monkeypatch):
    monkeypatch.setenv("TSAN_OPTIONS", "halt_on_error=1")
    return ROOT / "build" / "tsan" / "moldau_node"


def test_conversation(world):
    test_wire.test_conversation(world)


@pytest.mark.parametrize("kind", (DirectoryStore, Garage))
def test_tiering(world, kind):
    test_tiered_storage.test_history_survives_a_kill_and_expires(world, kind)


def test_kills(world):
    check_kills(world, 4)


def test_killed_while_cleaning(world):
    check_kills_while_cleaning(world, 4)
