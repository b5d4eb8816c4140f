// What the brokers write to the store and delete from it, as seen by a restore.
#include <ranges>

#include "tiers/restore/lost_cluster_for_test.h"

namespace moldau::tiers::test {
namespace {

using protocol::BackupAction;
using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;

const std::string only_on_request = "moldau.remote.backup.interval.ms=600000\n";

TEST(Backup, partitions_share_a_pack) {
  LostCluster cluster;
  cluster.create("wide", {}, 10);
  cluster.bucket.faults.is_down = true;
  int32_t next = 0;
  cluster.write("wide", 10,
                [&](client::OutgoingRecord& record) { record.partition = next++, record.value = to_bytes("trickle"); });
  cluster.bucket.faults.is_down = false;
  cluster.back_up();
  EXPECT_EQ(cluster.keys_holding("trickle").size(), 1U);
  const objects::RequestCounts before = cluster.bucket.counts;
  cluster.world.run_for(10 * LostCluster::interval_us);
  EXPECT_LE(cluster.bucket.counts.puts - before.puts, 11U) << "an idle round writes only its point";
}

TEST(Backup, wakes_a_sleeping_log_only_for_records_that_the_store_lacks) {
  LostCluster cluster(3, 1, only_on_request);
  cluster.create("unused");
  cluster.create("rare");
  const Values rare = cluster.write("rare", 3);
  cluster.back_up();
  cluster.world.run_for(2 * second_us);
  std::vector<std::string> operations;
  cluster.world.set_trace_sink([&](const std::string& event) {
    if (event.contains("/rare-0") || event.contains("/unused-0")) operations.push_back(event);
  });
  for (const int id : {1, 2, 3}) {
    cluster.shut_down(id);
    cluster.back_up();
    cluster.start(id);
    ASSERT_TRUE(cluster.run_until_ready());
    cluster.back_up();
  }
  cluster.run_client([](Cluster& client) -> task<void> {  // as moldau tiers verify and the doctor do
    for (const char* topic : {"rare", "unused"})
      for (const int64_t kind : {storage::earliest_local_timestamp, storage::latest_tiered_timestamp}) {
        const auto found = co_await client::find_offsets(client, {{{topic, 0}, kind}});
        EXPECT_EQ(found.value().front().offset, kind == storage::earliest_local_timestamp ? 0 : -1);
      }
  });
  cluster.world.set_trace_sink({});
  EXPECT_THAT(operations, IsEmpty());
  cluster.recover();
  EXPECT_EQ(cluster.read("rare").values, rare);
  EXPECT_EQ(cluster.read("unused").end, 0);
}

// With this much memory, a node may have 2,700 replicas, of which about 700 can be awake.
TEST(Backup, takes_several_rounds_for_more_sleeping_logs_than_can_be_open) {
  constexpr int partitions = 1000;
  LostCluster cluster(1, 1, only_on_request);
  cluster.shut_down(1);
  cluster.machine(1).memory_limit_bytes = 32 << 20;
  cluster.machine(1).disk.max_preallocation_bytes = 4096;
  cluster.start_all();
  cluster.create("wide", {}, partitions);
  const auto write_to_all = [&](std::string value) {
    int32_t next = 0;
    cluster.write("wide", partitions,
                  [&](client::OutgoingRecord& record) { record.partition = next++, record.value = to_bytes(value); });
  };
  write_to_all("first");
  cluster.back_up();
  for (const std::string& key : cluster.keys_holding("first")) cluster.bucket.objects.erase(key);
  EXPECT_EQ(cluster.request_point(BackupAction::purge).last_error, "");
  EXPECT_EQ(cluster.points().size(), 1U);
  write_to_all("second");
  cluster.world.run_for(2 * second_us);
  cluster.shut_down(1);
  EXPECT_TRUE(cluster.points().back().is_complete);
  EXPECT_THAT(cluster.keys_holding("second"), testing::SizeIs(testing::Gt(1)));
}

TEST(Backup, points_are_complete_while_topics_come_and_go) {
  LostCluster cluster(3);
  cluster.create("wide", {}, 1500);  // more than one comparison takes
  cluster.back_up();
  const size_t before = cluster.points().size();
  cluster.run_client([&](Cluster& client) -> task<void> {
    client::Producer producer(client, {.linger_ms = 0, .allow_auto_create = false});
    for (int i = 0; i < 150; ++i) {
      const std::string name = fmt::format("device-{}", i);
      EXPECT_TRUE(co_await client::create_topic(client, {.name = name, .partitions = 1, .replication_factor = 3}));
      while (!co_await producer.send(cluster.next_record(name))) co_await runtime::sleep_ms(5);  // until it is known
      co_await runtime::sleep_ms(50);
      if (i >= 70) {  // a point lacks a topic whose last records are deleted before they are copied
        EXPECT_TRUE(co_await client::delete_topic(client, fmt::format("device-{}", i - 70)));
      }
    }
    co_await producer.close();
  });
  const std::vector<PointName> points = cluster.points();
  ASSERT_GT(points.size(), before + 3);
  EXPECT_TRUE(std::ranges::all_of(points | std::views::drop(before), &PointName::is_complete));
}

TEST(Backup, point_says_what_it_lacks_and_has_everything_else) {
  LostCluster cluster(3);
  cluster.create("lonely");
  cluster.assign("lonely", {1});
  const Values lonely = cluster.write("lonely", 3);
  cluster.write_transaction("long", false);
  const int64_t complete_ms = cluster.back_up();
  cluster.kill(1);  // the backup coordinator, too
  cluster.world.run_for(5 * second_us);
  cluster.write("table", 5);
  const client::BackupStatus status = cluster.request_point();
  EXPECT_THAT(status.lacks, testing::ElementsAre("lonely-0: it has no leader"));
  EXPECT_GE(status.complete_point_timestamp, complete_ms);
  EXPECT_THAT(cluster.request_point(BackupAction::purge).last_error, HasSubstr("nothing was purged"));
  cluster.world.run_for(70 * second_us);
  for (const int id : {2, 3}) EXPECT_THAT(cluster.problems(id), Contains(HasSubstr("the backup is outdated")));
  cluster.lose_all_disks();
  EXPECT_THAT(cluster.restore(), HasSubstr("lonely-0 is older than the rest"));
  EXPECT_THAT(cluster.report.notes, Contains(HasSubstr("For the last complete point")));
  cluster.recover({.common = {.accepts_losses = true}});
  EXPECT_EQ(cluster.read("lonely").values, lonely);
  EXPECT_EQ(cluster.read("table").end, 5);
}

TEST(Backup, orderly_stop_makes_a_point) {
  for (const auto& [brokers, is_at_once] : {std::pair(1, true), {3, true}, {3, false}}) {
    LostCluster cluster(brokers, 1, only_on_request);
    cluster.world.run_for(30 * second_us);
    cluster.back_up();
    const Values events = cluster.write("events", 5);
    for (int id = 1; id <= brokers && is_at_once; ++id) cluster.request_stop(id);
    for (int id = 1; id <= brokers; ++id) cluster.shut_down(id);
    cluster.recover();
    EXPECT_EQ(cluster.read("events").values, events);
  }
}

TEST(Backup, orderly_stop_does_not_wait_for_the_copy_quota) {
  LostCluster cluster(1, 1, "remote.log.manager.copy.max.bytes.per.second=10\n");
  const Values table = cluster.write("table", 7);
  cluster.world.run_for(3 * second_us);
  cluster.shut_down(1);
  cluster.recover();
  EXPECT_EQ(cluster.read("table").values, table);
}

TEST(Backup, last_point_has_every_record_that_a_running_producer_got_acknowledged) {
  LostCluster cluster(1, 1, only_on_request);
  int64_t acknowledged = 0;
  LostCluster::Machine& machine = cluster.world.add_node("10.0.8.1");
  const auto produce = [&](runtime::Environment& environment) -> task<void> {
    Cluster client(environment, {.bootstrap = {{"10.0.0.1", 9092}}});
    client::Producer producer(client, {.linger_ms = 0});
    while (true) {
      (void)co_await producer.send(cluster.next_record("table"),
                                   [&](const auto& sent) { acknowledged += sent.has_value(); });
      co_await producer.flush();
    }
  };
  cluster.world.boot(machine, [&](runtime::Environment& environment) { return produce(environment); });
  cluster.world.run_for(second_us);
  cluster.shut_down(1);
  cluster.world.kill(machine);
  cluster.recover();
  EXPECT_THAT(acknowledged, testing::AllOf(testing::Gt(10), testing::Le(cluster.read("table").end)));
}

// franz-go takes a connection that is closed at once for a wrong TLS setting, and fails its records.
TEST(Backup, new_connections_wait_while_the_last_point_is_made) {
  LostCluster cluster(1, 1, only_on_request);
  cluster.write("events", 5);
  cluster.bucket.faults = {.min_latency_ms = 600'000};
  cluster.request_stop(1);
  cluster.world.run_for(second_us);
  std::string state = "connecting";
  const auto connect = [&](runtime::Environment& environment) -> task<void> {
    const auto connection = co_await environment.network().connect({"10.0.0.1", 9092}, 1000);
    state = connection ? "open" : "refused";
    std::array<std::byte, 1> byte{};
    if (connection) (void)co_await (*connection)->read(byte);
    state = "closed";
  };
  LostCluster::Machine& machine = cluster.world.add_node("10.0.8.1");
  cluster.world.boot(machine, [&](runtime::Environment& environment) { return connect(environment); });
  cluster.world.run_for(second_us);
  EXPECT_EQ(state, "open");
  cluster.world.kill(machine);
}

TEST(Backup, store_that_hangs_does_not_hold_up_a_stop_or_a_commit) {
  LostCluster cluster;
  cluster.write_transaction("first", true);
  cluster.bucket.faults = {.min_latency_ms = 600'000};
  int64_t since_us = cluster.world.now_us();
  for (int i = 0; i < 5; ++i) {
    cluster.write_transaction("next", true);
    cluster.world.run_for(LostCluster::interval_us / 2);
  }
  EXPECT_LT(cluster.world.now_us() - since_us, 4 * second_us);
  since_us = cluster.world.now_us();
  cluster.shut_down(1);
  EXPECT_LT(cluster.world.now_us() - since_us, 6 * second_us);
}

TEST(Backup, requested_point_is_made_as_soon_as_the_store_is_back) {
  LostCluster cluster(1, 1, only_on_request);
  cluster.back_up();
  cluster.bucket.faults.is_down = true;
  cluster.world.run_for(11 * second_us);  // until the owner of the store must be checked again
  ASSERT_NE(cluster.request_point().last_error, "");
  cluster.bucket.faults.is_down = false;
  EXPECT_EQ(cluster.request_point().last_error, "");
}

// The doctor takes them for overdue.
TEST(Backup, restored_records_are_uploaded_without_waiting_for_the_local_retention_again) {
  LostCluster cluster;
  cluster.create("quiet", {{"remote.storage.enable", "true"}, {"local.retention.ms", "3600000"}});
  const Values written = cluster.write("quiet", 3);
  cluster.back_up();
  ASSERT_THAT(cluster.keys("quiet-"), IsEmpty());
  cluster.recover();
  cluster.world.run_for(3 * second_us);
  EXPECT_THAT(cluster.keys("quiet-"), testing::Not(IsEmpty()));
  EXPECT_EQ(cluster.read("quiet").values, written);
}

TEST(Backup, tombstone_that_was_compacted_during_an_outage_takes_effect) {
  LostCluster cluster;
  cluster.write("table", 1, [](client::OutgoingRecord& record) { record.key = to_bytes("deleted"); });
  cluster.back_up();
  cluster.bucket.faults.is_down = true;
  cluster.write("table", 1,
                [](client::OutgoingRecord& record) { record.key = to_bytes("deleted"), record.value = {}; });
  for (int round = 0; round < 3; ++round) {
    cluster.write("table", 25);
    cluster.world.run_for(3 * second_us);
  }
  const Replay before = cluster.read("table");
  ASSERT_FALSE(before.values.contains(1)) << "the tombstone is still in the log";
  cluster.bucket.faults.is_down = false;
  cluster.back_up();
  cluster.recover();
  EXPECT_EQ(cluster.read("table").table, before.table);
}

// Deletes a record, a key's value and a tiered topic, each of which shares its objects with data that stays.
std::vector<std::string> write_and_erase(LostCluster& cluster) {
  cluster.create("plain");
  cluster.create("gone", {{"remote.storage.enable", "true"}});
  cluster.bucket.faults.is_down = true;
  const std::vector<std::string> erased{cluster.write("plain", 3).at(0), cluster.write("table", 3).at(0),
                                        cluster.write("gone", 30).at(0)};
  cluster.bucket.faults.is_down = false;
  cluster.world.run_for(5 * second_us);
  cluster.back_up();
  cluster.delete_records("plain", 1);
  cluster.write("table", 45);
  cluster.delete_topic("gone");
  cluster.back_up();
  for (const std::string& value : erased) EXPECT_FALSE(cluster.keys_holding(value).empty()) << value;
  return erased;
}

TEST(Backup, deleted_data_leaves_the_store_by_age_or_with_a_purge) {
  for (const bool is_purged : {false, true}) {
    LostCluster cluster(1, 1, "moldau.remote.backup.retention.ms=15000\n");
    const std::vector<std::string> erased = write_and_erase(cluster);
    if (is_purged) {
      EXPECT_EQ(cluster.request_point(BackupAction::purge).last_error, "");
      EXPECT_EQ(cluster.points().size(), 1U);
    } else {
      cluster.world.run_for((20 + 15 + 5) * second_us);  // until the pack is replaced, and its last point has expired
    }
    for (const std::string& value : erased) EXPECT_THAT(cluster.keys_holding(value), IsEmpty()) << value;
    const Replay table = cluster.read("table");
    cluster.recover();
    EXPECT_EQ(cluster.read("plain").values.size(), 2U);
    EXPECT_EQ(cluster.read("table").table, table.table);
  }
}

TEST(Backup, segments_of_an_abandoned_history_leave_the_store_by_age_or_with_a_purge) {
  for (const bool is_purged : {false, true}) {
    LostCluster cluster(1, 1, "moldau.remote.backup.retention.ms=15000\n");
    const Values events = cluster.write("events", 30);
    const int64_t early_ms = cluster.back_up();
    cluster.create("later", {{"remote.storage.enable", "true"}});
    for (const char* topic : {"events", "later"})
      cluster.write(topic, 60,
                    [](client::OutgoingRecord& record) { record.value = to_bytes(fmt::format("{:-<120}", "leak")); });
    cluster.back_up();
    cluster.recover({.common = {.at_ms = early_ms}});
    cluster.back_up();
    ASSERT_GE(cluster.keys_holding("leak").size(), 5U);
    if (is_purged)
      EXPECT_EQ(cluster.request_point(BackupAction::purge).last_error, "");
    else
      cluster.world.run_for(20 * second_us);
    EXPECT_THAT(cluster.keys_holding("leak"), IsEmpty());
    cluster.recover();
    EXPECT_EQ(cluster.read("events").values, events);
  }
}

TEST(Backup, purge_does_not_wait_for_the_leader_to_mark_its_segments) {
  LostCluster cluster(1, 1, "remote.log.manager.task.interval.ms=60000\n");
  cluster.write("events", 50);
  cluster.back_up();
  ASSERT_FALSE(cluster.keys(".log").empty());
  cluster.delete_records("events", 50);
  EXPECT_EQ(cluster.request_point(BackupAction::purge).last_error, "");
  EXPECT_THAT(cluster.keys(".log"), IsEmpty());
}

TEST(Backup, damaged_objects_are_found_and_written_again) {
  LostCluster cluster;
  const Values table = cluster.write("table", 7);
  cluster.back_up();
  for (const std::string& key : cluster.keys(all_objects_prefix))
    cluster.bucket.objects[key].bytes.back() ^= std::byte{1};
  cluster.world.run_for(65 * second_us);  // the next audit
  cluster.recover();
  EXPECT_EQ(cluster.read("table").values, table);
}

TEST(Backup, every_kept_point_has_its_objects_and_nothing_else_stays) {
  LostCluster cluster(1, 1, "moldau.remote.backup.retention.ms=8000\n");
  cluster.create("short", {{"remote.storage.enable", "true"}, {"retention.bytes", "4000"}});
  cluster.create("plain");
  for (int round = 0; round < 25; ++round) {
    for (const char* topic : {"short", "table"}) cluster.write(topic, 12);
    cluster.write("plain", 1);
    cluster.world.run_for(LostCluster::interval_us);
    if (round == 15) cluster.shut_down(1), cluster.start_all();
  }
  cluster.lose_all_disks();
  const std::vector<PointName> points = cluster.points();
  EXPECT_THAT(points.size(), testing::AllOf(testing::Ge(7U), testing::Le(12U)));
  for (const PointName& point : points)
    EXPECT_EQ(cluster.restore({.common = {.at_ms = point.time_ms, .is_dry_run = true}}), "");
  EXPECT_LE(cluster.keys(".rsm-manifest").size(), 8U);
  cluster.recover();
  const std::string former_history = points.back().history.to_string();
  cluster.back_up();
  EXPECT_FALSE(cluster.keys(all_points_prefix.data() + former_history).empty());
  cluster.world.run_for(15 * second_us);
  cluster.back_up();
  EXPECT_THAT(cluster.keys(all_points_prefix.data() + former_history), IsEmpty());
  EXPECT_THAT(cluster.keys(objects_prefix(points.back().history)), IsEmpty());
}

TEST(Backup, newest_point_outlives_its_retention_and_a_broker_without_backups_respects_it) {
  LostCluster cluster(1, 1, "moldau.remote.backup.retention.ms=0\n");
  const Values events = cluster.write("events", 50);
  cluster.back_up();
  cluster.kill(1);
  cluster.add_properties("moldau.remote.backup.interval.ms=0\n");
  cluster.restored_properties = "moldau.remote.backup.interval.ms=1000\n";
  cluster.start_all();
  cluster.delete_records("events", 50);
  cluster.delete_topic("events");
  cluster.world.run_for(30 * second_us);
  cluster.recover();
  EXPECT_EQ(cluster.read("events").values, events);
}

TEST(Backup, objects_that_vanish_are_reported_and_written_again) {
  for (const std::string_view part : {all_points_prefix, all_objects_prefix}) {
    LostCluster cluster;
    cluster.write("table", 10);
    const Values events = cluster.write("events", 30);
    cluster.back_up();
    for (const std::string& key : cluster.keys(part)) cluster.bucket.objects.erase(key);
    cluster.back_up();
    cluster.world.run_for(6 * second_us);
    EXPECT_THAT(cluster.problems(1), Contains(HasSubstr("checking the backup")));
    cluster.recover();
    EXPECT_EQ(cluster.read("table").end, 10);
    EXPECT_EQ(cluster.read("events").values, events);
  }
}

TEST(Backup, points_that_start_over_soon_notice_a_missing_segment) {
  LostCluster cluster;
  cluster.write("events", 50);
  cluster.back_up();
  for (const std::string& key : cluster.keys(all_points_prefix)) cluster.bucket.objects.erase(key);
  cluster.bucket.objects.erase(cluster.keys(".log").front());
  cluster.world.run_for(4 * LostCluster::interval_us);
  EXPECT_FALSE(cluster.points().back().is_complete);
}

TEST(Backup, segment_that_vanishes_makes_the_points_incomplete) {
  LostCluster cluster;
  cluster.write("events", 50);
  cluster.back_up();
  cluster.bucket.objects.erase(cluster.keys(".log").front());
  EXPECT_THAT(cluster.request_point().lacks, testing::ElementsAre(HasSubstr("events-0: no remote segment")));
}

// As with stale DNS, when restarted pods have traded addresses.
TEST(Backup, coordinator_keeps_no_connection_that_has_reached_another_broker) {
  LostCluster cluster(3);
  runtime::simulated::Wire& wire = cluster.world.wire();
  for (const int restarted : {1, 2, 3}) {
    const auto listener = wire.listener_at({cluster.machine(restarted % 3 + 1).host, 9092});
    cluster.kill(restarted);
    for (const int owner : {restarted, restarted % 3 + 1}) {
      wire.unlisten(*listener);
      listener->address.host = cluster.machine(owner).host;
      listener->closed = false;
      ASSERT_EQ(wire.listen(listener), 0);
      cluster.world.run_for(2 * second_us);
    }
    cluster.start(restarted);
    ASSERT_TRUE(cluster.run_until_ready());
    for (const std::string topic : {"events", "table"}) cluster.assign(topic, {restarted, restarted % 3 + 1});
    cluster.world.run_for(10 * second_us);
    cluster.back_up();
  }
}

}  // namespace
}  // namespace moldau::tiers::test
