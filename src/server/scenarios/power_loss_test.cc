// All machines lose power under load, with default settings, so that each log keeps a different part of its tail.
#include "client/admin/configs.h"
#include "client/admin/delete_records.h"
#include "client/admin/features.h"
#include "client/admin/reassignments.h"
#include "client/groups/groups.h"
#include "client/offsets.h"
#include "protocol/legacy_batch.h"
#include "server/orders_for_test.h"

namespace moldau::server {
namespace {

struct PowerLossWorld {
  static constexpr int64_t second_us = TestCluster::second_us;

  PowerLossWorld(uint64_t seed, bool has_eligible_leader_replicas, TestCluster::Controllers controllers,
                 const std::string& properties = {})
      : cluster(3, seed, properties, controllers) {
    for (const int id : {1, 2, 3}) cluster.machine(id).disk.max_preallocation_bytes = 4096;
    EXPECT_TRUE(cluster.run_until_ready());
    cluster.run_client([&](Cluster& client) -> task<void> {
      const std::vector<client::FeatureUpdate> downgrade{{"eligible.leader.replicas.version", 0, true}};
      if (!has_eligible_leader_replicas) EXPECT_TRUE(co_await client::update_features(client, downgrade, false));
      co_await create_orders_topic(client, 3, 1, {{"min.insync.replicas", "2"}});
      co_await produce(client, 0, 100, sent, 70);  // outlasts a checkpoint of the high watermark
    });
  }

  void flush_disks() {
    for (const int id : {1, 2, 3}) {
      for (const auto& file : cluster.machine(id).disk.all_files()) runtime::simulated::Disk::sync(*file);
      cluster.machine(id).disk.sync_all_directories();
    }
  }

  // Node `id` keeps the first `kept[id - 1]` records, or with SIZE_MAX whatever was flushed.
  void cut_power(std::array<size_t, 3> kept, std::initializer_list<int> ids = {1, 2, 3}) {
    for (const int id : ids) {
      runtime::simulated::InodePtr file;
      const bool has_replica = cluster.machine(id).disk.find("/data/orders-0/00000000000000000000.log", file) == 0;
      if (!has_replica || kept.at(static_cast<size_t>(id - 1)) == SIZE_MAX) {
        cluster.world.crash(cluster.machine(id));
        continue;
      }
      protocol::BatchCursor cursor(file->cached);
      for (size_t i = 0; i < kept.at(static_cast<size_t>(id - 1)); ++i) ASSERT_TRUE(cursor.next().value());
      const Bytes surviving(file->cached.begin(), file->cached.begin() + static_cast<ptrdiff_t>(cursor.position()));
      cluster.world.crash(cluster.machine(id));
      file->cached = file->durable = surviving;
      file->min_size_bytes = surviving.size();
    }
  }

  // The log must continue after the first `count` records, on `isr_size` replicas.
  void expect_to_continue_after(int64_t count, size_t isr_size) {
    cluster.run_client([&](Cluster& client) -> task<void> {
      co_await wait_for_isr(client, isr_size);
      sent.acknowledged.erase(sent.acknowledged.lower_bound(count), sent.acknowledged.end());
      co_await produce(client, 1000, 1, sent);
      EXPECT_EQ(sent.acknowledged.rbegin()->first, count);
      EXPECT_EQ(co_await read_all(client, sent.acknowledged.size()), sent.acknowledged);
    });
  }

  TestCluster cluster;
  ProduceResults sent;
};

task<void> commit(Cluster& client, std::string group, int64_t offset) {
  EXPECT_TRUE(co_await client::commit_offsets(client, group, {{.partition = {topic, 0}, .offset = offset}}));
}

task<int64_t> committed(Cluster& client, std::string group) {
  co_return (co_await client::committed_offsets(client, group)).value().at(0).offset;
}

class PowerLoss : public testing::TestWithParam<bool> {};

TEST_P(PowerLoss, the_most_complete_replica_prevails) {
  std::array<size_t, 3> kept{0, 20, 40};
  for (uint64_t seed = 1; seed <= 3; ++seed, std::ranges::rotate(kept, kept.begin() + 1)) {
    for (const auto controllers : {TestCluster::Controllers::dedicated, TestCluster::Controllers::every_broker}) {
      SCOPED_TRACE(fmt::format("seed {}, controllers {}", seed, static_cast<int>(controllers)));
      PowerLossWorld world(1, GetParam(), controllers);
      world.cut_power(kept);
      for (const int id : {1, 2, 3}) world.cluster.start(id);
      ASSERT_TRUE(world.cluster.run_until_ready());
      world.expect_to_continue_after(40, 3);
    }
  }
}

TEST_P(PowerLoss, the_most_complete_replica_prevails_if_the_log_starts_within_a_batch) {
  std::array<size_t, 3> kept{10, 10, SIZE_MAX};
  for (int turn = 0; turn < 3; ++turn, std::ranges::rotate(kept, kept.begin() + 1)) {
    SCOPED_TRACE(turn);
    PowerLossWorld world(1, GetParam(), TestCluster::Controllers::dedicated);
    world.cluster.run_client([](Cluster& client) -> task<void> {
      client::Producer producer(client, {.linger_ms = 1000});
      for (int i = 0; i < 10; ++i) EXPECT_TRUE(co_await producer.send({.topic = topic, .partition = 0}));
      co_await producer.flush();
      co_await producer.close();
      (void)co_await client::delete_records(client, {{{topic, 0}, 105}});
    });
    world.flush_disks();
    world.cut_power(kept);
    for (const int id : {1, 2, 3}) world.cluster.start(id);
    world.cluster.run_client([](Cluster& client) -> task<void> {
      co_await wait_for_isr(client, 3);
      for (const auto& [timestamp, offset] : {std::pair(client::earliest_offset, 105), {client::latest_offset, 110}})
        EXPECT_EQ((co_await client::find_offsets(client, {{{topic, 0}, timestamp}})).value().at(0).offset, offset);
    });
  }
}

TEST_P(PowerLoss, the_most_complete_replica_prevails_if_only_it_was_compacted) {
  for (const auto& [compacted, may_sleep] :
       {std::pair(1, true), {2, true}, {3, true}, {1, false}, {2, false}, {3, false}}) {
    SCOPED_TRACE(fmt::format("{} {}", compacted, may_sleep));
    PowerLossWorld world(1, GetParam(), TestCluster::Controllers::dedicated,
                         may_sleep ? "" : "moldau.partition.sleep.ms=-1\n");
    world.cluster.run_client([&](Cluster& client) -> task<void> {
      EXPECT_TRUE(co_await client::alter_broker_configs(client, compacted, {{"log.roll.ms", "100"}}, false));
      co_await produce(client, 100, 5, world.sent, 500);
      EXPECT_TRUE(co_await client::alter_topic_configs(client, topic, {{"cleanup.policy", "compact"}}, false));
    });
    world.cluster.world.run_for(40 * world.second_us);  // the cleaner removes the records, which have no keys
    world.flush_disks();
    std::array<size_t, 3> kept{10, 10, 10};
    kept.at(static_cast<size_t>(compacted - 1)) = SIZE_MAX;
    world.cut_power(kept);
    for (const int id : {1, 2, 3}) world.cluster.start(id);
    ASSERT_TRUE(world.cluster.run_until_ready());
    // Replicas that were asleep notice their loss only when they are read. A leader that does so before the others are
    // back in the ISR is the last eligible replica, and waits for an unclean election (docs/limits.md).
    world.cluster.run_client([](Cluster& client) -> task<void> {
      co_await wait_for_isr(client, 3);
      (void)co_await read_all(client, 1);
    });
    world.cluster.world.run_for(20 * world.second_us);
    world.cluster.run_client([](Cluster& client) -> task<void> {
      co_await wait_for_isr(client, 3);
      // A replica that fetched the tail as a follower may still have its own first records.
      EXPECT_THAT(co_await read_all(client, 1), testing::Contains(testing::Pair(104, "value-104")));
    });
  }
}

TEST_P(PowerLoss, a_partition_waits_for_a_late_replica_that_may_have_more) {
  for (const int late : {1, 2, 3}) {
    SCOPED_TRACE(late);
    PowerLossWorld world(1, GetParam(), TestCluster::Controllers::dedicated);
    std::array<size_t, 3> kept{10, 10, 10};
    kept.at(static_cast<size_t>(late - 1)) = 100;
    world.cut_power(kept);
    for (const int id : {late % 3 + 1, (late + 1) % 3 + 1}) world.cluster.start(id);
    world.cluster.world.run_for(100 * world.second_us);
    EXPECT_THAT(world.cluster.problems(late % 3 + 1), testing::Contains(testing::HasSubstr("power loss")));
    world.cluster.start(late);
    ASSERT_TRUE(world.cluster.run_until_ready());
    world.expect_to_continue_after(100, 3);
  }
}

// As with stale DNS, when restarted pods have traded addresses.
TEST_P(PowerLoss, a_node_at_the_address_of_a_late_replica_is_not_taken_for_it) {
  for (const int late : {1, 2, 3}) {
    SCOPED_TRACE(late);
    PowerLossWorld world(1, GetParam(), TestCluster::Controllers::dedicated);
    std::array<size_t, 3> kept{10, 10, 10};
    kept.at(static_cast<size_t>(late - 1)) = 100;
    world.cut_power(kept);
    for (const int id : {late % 3 + 1, (late + 1) % 3 + 1}) world.cluster.start(id);
    world.cluster.world.run_for(20 * world.second_us);
    runtime::simulated::Wire& wire = world.cluster.world.wire();
    const auto listener = wire.listener_at({world.cluster.machine(late % 3 + 1).host, 9092});
    ASSERT_NE(listener, nullptr);
    for (const int owner : {late, late % 3 + 1}) {
      wire.unlisten(*listener);
      listener->address.host = world.cluster.machine(owner).host;
      listener->closed = false;
      ASSERT_EQ(wire.listen(listener), 0);
      world.cluster.world.run_for(20 * world.second_us);
    }
    world.cluster.start(late);
    ASSERT_TRUE(world.cluster.run_until_ready());
    world.expect_to_continue_after(100, 3);
  }
}

TEST_P(PowerLoss, an_unclean_election_keeps_what_the_running_replicas_have) {
  for (const int absent : {1, 2, 3}) {
    SCOPED_TRACE(absent);
    PowerLossWorld world(1, GetParam(), TestCluster::Controllers::dedicated);
    world.cut_power({10, 20, 30});
    for (const int id : {absent % 3 + 1, (absent + 1) % 3 + 1}) world.cluster.start(id);
    world.cluster.world.run_for(60 * world.second_us);
    world.cluster.run_client([](Cluster& client) -> task<void> {
      EXPECT_TRUE(co_await client::elect_leaders(client, client::ElectionType::unclean,
                                                 std::vector<client::TopicPartition>{{topic, 0}}));
    });
    world.expect_to_continue_after(absent == 3 ? 20 : 30, 2);
  }
}

// The commits have no leader epoch, and the log has outgrown them before anybody asks.
TEST_P(PowerLoss, a_group_does_not_skip_new_records_at_lost_offsets) {
  for (const auto controllers : {TestCluster::Controllers::dedicated, TestCluster::Controllers::every_broker}) {
    PowerLossWorld world(1, GetParam(), controllers);
    world.cluster.run_client([&](Cluster& client) -> task<void> {
      for (const char* group : {"a", "b", "c", "d"}) co_await commit(client, group, 90);
      co_await commit(client, "behind", 30);
    });
    world.flush_disks();
    world.cut_power({20, 40, 10});
    for (const int id : {1, 2, 3}) world.cluster.start(id);
    ASSERT_TRUE(world.cluster.run_until_ready());
    world.cluster.run_client([&](Cluster& client) -> task<void> {
      co_await produce(client, 1000, 100, world.sent);
      for (const char* group : {"a", "b", "c", "d"}) EXPECT_EQ(co_await committed(client, group), 40);
      EXPECT_EQ(co_await committed(client, "behind"), 30);
      co_await commit(client, "a", 120);
      co_await runtime::sleep_ms(5000);
      EXPECT_EQ(co_await committed(client, "a"), 120);
    });
    world.cut_power({140, 140, 140});
    for (const int id : {1, 2, 3}) world.cluster.start(id);
    ASSERT_TRUE(world.cluster.run_until_ready());
    world.cluster.run_client([&](Cluster& client) -> task<void> {
      for (const char* group : {"b", "c", "d"}) EXPECT_EQ(co_await committed(client, group), 40);
    });
  }
}

TEST_P(PowerLoss, a_group_does_not_skip_them_if_its_coordinator_returns_last) {
  PowerLossWorld world(1, GetParam(), TestCluster::Controllers::dedicated);
  world.cluster.run_client([&](Cluster& client) -> task<void> {
    co_await commit(client, "a", 90);
    for (const int32_t index : {0, 1, 2, 3})
      EXPECT_TRUE(co_await client::reassign(client, {{{"__consumer_offsets", index}, std::vector{3}}}));
    EXPECT_TRUE(co_await client::reassign(client, {{{topic, 0}, std::vector{1, 2}}}));
    co_await runtime::sleep_ms(10'000);
  });
  world.flush_disks();
  world.cut_power({20, 40, 0});
  world.cluster.world.run_for(20 * world.second_us);  // all are fenced before the first returns; see docs/limits.md
  for (const int id : {1, 2}) world.cluster.start(id);
  ASSERT_TRUE(world.cluster.run_until_ready());
  world.cluster.run_client([&](Cluster& client) { return produce(client, 1000, 100, world.sent); });
  world.cluster.start(3);
  ASSERT_TRUE(world.cluster.run_until_ready());
  world.cluster.run_client([](Cluster& client) -> task<void> { EXPECT_EQ(co_await committed(client, "a"), 40); });
}

// The others are back before the absent broker has been fenced.
TEST_P(PowerLoss, a_group_does_not_skip_them_if_its_coordinator_stays_away) {
  const std::vector<std::string> groups{"a", "b", "c", "d"};
  std::vector<client::TopicPartition> partitions{{topic, 0}};
  for (const int32_t index : {0, 1, 2, 3}) partitions.push_back({"__consumer_offsets", index});
  PowerLossWorld world(1, GetParam(), TestCluster::Controllers::dedicated);
  world.cluster.run_client([&](Cluster& client) -> task<void> {
    for (const std::string& group : groups) co_await commit(client, group, 90);
    for (const client::TopicPartition& partition : partitions) {
      EXPECT_TRUE(co_await client::reassign(client, {{partition, std::vector{3, 1, 2}}}));
      EXPECT_TRUE(co_await client::elect_leaders(client, client::ElectionType::preferred, {partition}));
    }
    co_await runtime::sleep_ms(10'000);
  });
  world.flush_disks();
  // If its connections closed, the controller might fence node 3 first.
  world.cluster.world.pause(world.cluster.machine(3), 3600 * world.second_us);
  world.cut_power({20, 40}, {1, 2});
  for (const int id : {1, 2}) world.cluster.start(id);
  world.cluster.world.run_for(60 * world.second_us);
  if (!GetParam())  // with ELR, the last known leader is one that has returned
    EXPECT_THAT(world.cluster.problems(1), testing::Contains(testing::HasSubstr("__consumer_offsets-0 has no leader")));
  world.cluster.run_client([&](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::elect_leaders(client, client::ElectionType::unclean, partitions));
    co_await produce(client, 1000, 100, world.sent);
    for (const std::string& group : groups) EXPECT_EQ(co_await committed(client, group), 40);
  });
}

TEST_P(PowerLoss, a_schedule_repeats_a_lost_delivery_at_once) {
  PowerLossWorld world(1, GetParam(), TestCluster::Controllers::dedicated);
  world.cluster.run_client([](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::create_topic(client, {"later", 1, 3, {{"moldau.schedule.target", topic}}}));
    client::Producer producer(client, {.linger_ms = 0});
    for (const char* value : {"kept", "lost"}) {
      EXPECT_TRUE(
          co_await producer.send({.topic = "later", .partition = 0, .value = to_bytes(value)}, [](const auto&) {}));
      co_await runtime::sleep_ms(5000);
    }
    co_await producer.close();
  });
  world.flush_disks();
  world.cut_power({101, 101, 101});
  for (const int id : {1, 2, 3}) world.cluster.start(id);
  ASSERT_TRUE(world.cluster.run_until_ready());
  world.cluster.run_client(
      [](Cluster& client) -> task<void> {
        auto records = co_await read_all(client, 102);
        EXPECT_EQ(records[101], "lost");
        EXPECT_EQ(records.size(), 102U);
      },
      30 * world.second_us);
}

INSTANTIATE_TEST_SUITE_P(EligibleLeaderReplicas, PowerLoss, testing::Bool());

}  // namespace
}  // namespace moldau::server
