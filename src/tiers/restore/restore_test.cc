#include "client/admin/configs.h"
#include "protocol/messages/delete_records_request.h"
#include "protocol/messages/delete_records_response.h"
#include "tiers/restore/lost_cluster_for_test.h"

namespace moldau::tiers::test {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;

int64_t committed_offset(LostCluster& cluster, const std::string& group) {
  int64_t offset = -2;
  cluster.run_client([&](Cluster& client) -> task<void> {
    const auto offsets = co_await client::committed_offsets(client, group, client::Isolation::read_committed);
    if (offsets) offset = offsets->empty() ? -1 : offsets->front().offset;
  });
  return offset;
}

void commit_offset(LostCluster& cluster, const std::string& group, int64_t offset) {
  cluster.run_client([&](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::commit_offsets(client, group, {{{"events", 0}, offset}}));
  });
}

// Returns the producer id.
int64_t write_transaction(LostCluster& cluster, const std::string& id, bool should_commit) {
  int64_t producer_id = -1;
  cluster.run_client([&](Cluster& client) -> task<void> {
    client::TransactionalProducer producer(client, {.transactional_id = id, .timeout_ms = 900'000});
    EXPECT_TRUE(co_await producer.init());
    producer.begin();
    EXPECT_TRUE(co_await producer.send(cluster.next_record("events", id)));
    EXPECT_TRUE(co_await producer.commit_offsets(id, {{{"events", 0}, 1}}));
    EXPECT_TRUE(co_await producer.flush());
    if (should_commit) {
      EXPECT_TRUE(co_await producer.commit());
    }
    producer_id = producer.producer_id().value();
    co_await producer.close();
  });
  return producer_id;
}

std::string topic_config(LostCluster& cluster, const std::string& topic, const std::string& key) {
  std::string value;
  cluster.run_client([&](Cluster& client) -> task<void> {
    value = (co_await client::describe_topic_configs(client, {topic}, {key})).value()[topic][key].value.value_or("");
  });
  return value;
}

void delete_records(LostCluster& cluster, int64_t start) {
  cluster.run_client([&](Cluster& client) -> task<void> {
    protocol::DeleteRecordsRequest request{.timeout_ms = 5000};
    request.topics.push_back({.name = "events", .partitions = {{.partition_index = 0, .offset = start}}});
    EXPECT_TRUE(co_await client.call_any<protocol::DeleteRecordsResponse>(std::move(request)));
  });
}

Values values_below(const Values& values, int64_t end) { return {values.begin(), values.lower_bound(end)}; }

TEST(Restore, aborts_open_transactions_and_their_offsets) {
  LostCluster cluster;
  cluster.write("events", 30);
  write_transaction(cluster, "open", false);
  write_transaction(cluster, "done", true);
  cluster.back_up();
  cluster.recover();
  EXPECT_EQ(cluster.report->topics["events"].aborted_transactions, 1);
  const Replay replay = cluster.read("events");
  EXPECT_EQ(replay.end, 34);
  EXPECT_FALSE(replay.values.contains(30));
  EXPECT_THAT(replay.values, Contains(testing::Pair(31, HasSubstr("done"))));
  EXPECT_EQ(committed_offset(cluster, "open"), -1);
  EXPECT_EQ(committed_offset(cluster, "done"), 1);
}

TEST(Restore, new_producers_get_higher_ids) {
  LostCluster cluster;
  cluster.write("events", 1);
  cluster.back_up();
  int64_t highest = write_transaction(cluster, "a", true);
  // The second restore finds no trace of the first one's producers.
  for (int round = 0; round < 2; ++round) {
    cluster.recover();
    cluster.bucket.faults.is_full = true;
    const int64_t id = write_transaction(cluster, "a", true);
    EXPECT_GT(id, std::exchange(highest, id) + 1'000'000);
    cluster.lose_all_disks();
    cluster.bucket.faults.is_full = false;
  }
}

TEST(Restore, lowers_offsets_that_are_beyond_the_log) {
  LostCluster cluster;
  cluster.write("events", 5);
  commit_offset(cluster, "behind", 3);
  commit_offset(cluster, "ahead", 9);
  cluster.back_up();
  cluster.recover();
  EXPECT_THAT(cluster.report->lowered_offsets, testing::ElementsAre(LoweredOffset{"ahead", "events", 0, 9, 5}));
  EXPECT_EQ(committed_offset(cluster, "behind"), 3);
  EXPECT_EQ(committed_offset(cluster, "ahead"), 5);
}

TEST(Restore, deleted_records_stay_deleted) {
  LostCluster cluster;
  const Values written = cluster.write("events", 50);
  cluster.back_up();
  for (const int64_t start : {7, 45, 50}) {
    delete_records(cluster, start);
    cluster.back_up();
    cluster.recover();
    EXPECT_THAT(cluster.report->damage, IsEmpty());
    const Replay replay = cluster.read("events");
    ASSERT_EQ(replay.start, start);
    EXPECT_EQ(replay.values, Values(written.lower_bound(start), written.end()));
  }
}

TEST(Restore, segments_that_expired_since_the_last_backup_do_not_hide_later_ones) {
  LostCluster cluster(1, 1, "moldau.remote.backup.interval.ms=60000\n");
  Values written = cluster.write("events", 5);
  ASSERT_TRUE(cluster.world.run_until([&] { return !cluster.keys("tails/").empty(); }, 130 * LostCluster::second_us));
  written.merge(cluster.write("events", 65));
  cluster.world.run_for(3 * LostCluster::second_us);
  delete_records(cluster, 30);
  cluster.world.run_for(3 * LostCluster::second_us);
  ASSERT_EQ(cluster.keys(".rsm-manifest").size(), 2U);
  cluster.recover();
  const Replay replay = cluster.read("events");
  EXPECT_GT(replay.start, 5);
  EXPECT_GT(replay.end, 50);
  EXPECT_EQ(replay.values, Values(written.lower_bound(replay.start), written.lower_bound(replay.end)));
}

TEST(Restore, topic_that_is_no_longer_backed_up_returns_empty) {
  LostCluster cluster;
  cluster.write("table", 5);
  cluster.back_up();
  cluster.run_client([](Cluster& client) -> task<void> {
    const std::vector<client::ConfigChange> changes{{"cleanup.policy", "delete"}};
    EXPECT_TRUE(co_await client::alter_topic_configs(client, "table", changes, false));
  });
  cluster.world.run_for(3 * LostCluster::interval_us / 2);
  cluster.recover();
  EXPECT_THAT(cluster.report->notes, Contains(HasSubstr("table was no longer tiered or compacted")));
  EXPECT_FALSE(cluster.report->topics["table"].is_backed_up);
  EXPECT_THAT(cluster.read("table").values, IsEmpty());
}

TEST(Restore, restored_cluster_grows_and_can_be_restored_again) {
  LostCluster cluster(3);
  Values events = cluster.write("events", 50);
  cluster.write("table", 50);
  cluster.back_up();
  cluster.lose_all_disks();
  ASSERT_EQ(cluster.restore(), "");
  cluster.recover();  // before the first restore has ever run
  events.merge(cluster.write("events", 30));
  cluster.write("table", 5);
  cluster.back_up();
  EXPECT_THAT(cluster.problems(1), IsEmpty());
  cluster.start(2);
  cluster.start(3);
  ASSERT_TRUE(cluster.run_until_ready());
  for (const char* topic : {"events", "table", "__remote_log_metadata"}) cluster.assign(topic, {2, 3, 1});
  events.merge(cluster.write("events", 30));
  cluster.write("table", 5);
  EXPECT_EQ(cluster.read("events").values, events);
  const Replay table = cluster.read("table");
  cluster.back_up();
  cluster.recover();
  EXPECT_THAT(cluster.report->damage, IsEmpty());
  EXPECT_EQ(cluster.read("events").values, events);
  EXPECT_EQ(cluster.read("table").table, table.table);
}

TEST(Restore, refuses_a_running_cluster_and_a_used_directory) {
  LostCluster cluster;
  cluster.write("events", 5);
  cluster.back_up();
  LostCluster::Machine& spare = cluster.world.add_node("10.0.0.9");
  EXPECT_THAT(cluster.restore({}, &spare), HasSubstr("10.0.0.1:9092 still responds"));
  cluster.kill(1);
  EXPECT_THAT(cluster.restore(), HasSubstr("/data is not empty"));
  cluster.world.after(LostCluster::second_us, [&] { cluster.bucket.objects["new"] = {}; });
  EXPECT_THAT(cluster.restore({}, &spare), HasSubstr("still being written"));
  EXPECT_THAT(spare.disk.files(), IsEmpty());
  EXPECT_EQ(cluster.keys("owners/").size(), 1U);
  cluster.bucket.objects.clear();
  EXPECT_THAT(cluster.restore({}, &spare), HasSubstr("holds no backup"));
}

TEST(Restore, former_owner_changes_nothing_in_the_store) {
  LostCluster cluster;
  cluster.write("events", 50);
  cluster.back_up();
  ASSERT_EQ(cluster.restore({.is_forced = true}, &cluster.world.add_node("10.0.0.9")), "");
  cluster.world.run_for(11 * LostCluster::second_us);
  const std::vector<std::string> keys = cluster.keys("");
  cluster.write("table", 5);
  cluster.run_client(
      [](Cluster& client) -> task<void> { EXPECT_TRUE(co_await client::delete_topic(client, "events")); });
  cluster.world.run_for(8 * LostCluster::second_us);
  EXPECT_EQ(cluster.keys(""), keys);
  EXPECT_THAT(cluster.problems(1), Contains(HasSubstr("belongs to cluster " + cluster.report->cluster_id)));
}

TEST(Restore, dry_run_and_drill_never_write_even_to_a_bucket_of_kafka) {
  LostCluster cluster;
  const Values events = cluster.write("events", 50);
  cluster.back_up();
  cluster.lose_all_disks();
  std::erase_if(cluster.bucket.objects, [](const auto& object) { return object.first.starts_with("moldau/"); });
  const objects::RequestCounts counts = cluster.bucket.counts;
  ASSERT_EQ(cluster.restore({.is_dry_run = true}), "");
  EXPECT_THAT(cluster.machine(1).disk.files(), IsEmpty());
  const int64_t restored = cluster.report->topics["events"].offsets;
  EXPECT_GT(restored, 30);
  ASSERT_EQ(cluster.restore({.is_read_only = true}), "");
  cluster.start_restored();
  EXPECT_EQ(cluster.read("events").values, values_below(events, restored));
  EXPECT_EQ(topic_config(cluster, "events", "retention.ms"), "-1");
  cluster.write("events", 30);
  cluster.world.run_for(7 * LostCluster::second_us);
  EXPECT_THAT(cluster.problems(1), IsEmpty());
  cluster.run_client(
      [](Cluster& client) -> task<void> { EXPECT_TRUE(co_await client::delete_topic(client, "events")); });
  cluster.world.run_for(5 * LostCluster::second_us);
  EXPECT_EQ(cluster.bucket.counts.puts + cluster.bucket.counts.deletes, counts.puts + counts.deletes);
}

TEST(Restore, interrupted_restore_can_run_again) {
  LostCluster cluster;
  const Values events = cluster.write("events", 50);
  cluster.back_up();
  cluster.lose_all_disks();
  LostCluster::Machine& machine = cluster.machine(1);
  const auto has_file = [&](std::string_view name) {
    return std::ranges::any_of(machine.disk.files(), [&](const std::string& path) { return path.ends_with(name); });
  };
  for (int64_t duration_us = 0; !has_file("meta.properties"); duration_us += 3'000) {
    cluster.begin_restore(machine, {.is_forced = true});
    cluster.world.run_for(duration_us);
    ASSERT_TRUE(machine.is_running() || cluster.report) << cluster.report.error();
    if (machine.is_running()) cluster.world.crash(machine);
    // A node refuses a directory that has any other file, but no meta.properties.
    EXPECT_TRUE(has_file("meta.properties") || has_file("moldau.restoring") || !has_file(".log"));
  }
  cluster.start_restored();
  EXPECT_EQ(cluster.read("events").values, events);
}

TEST(Restore, keeps_the_retention_that_was_the_default) {
  LostCluster cluster(1, 1, "log.retention.hours=8760\n");
  cluster.create("year", {{"remote.storage.enable", "true"}});
  cluster.back_up();
  cluster.lose_all_disks();
  ASSERT_EQ(cluster.restore(), "");
  EXPECT_THAT(cluster.report->notes, Contains(HasSubstr("now have retention.ms=31536000000")));
}

TEST(Restore, falls_back_to_an_older_snapshot) {
  LostCluster cluster;
  cluster.back_up();
  cluster.create("young", {{"remote.storage.enable", "true"}, {"retention.ms", "100000"}});
  cluster.back_up();
  const Values young = cluster.write("young", 30);
  cluster.back_up();
  for (const std::string& key : cluster.keys(".checkpoint"))
    if (as_text(cluster.bucket.objects[key].bytes).contains("young")) cluster.damage(key);
  cluster.recover();
  EXPECT_THAT(cluster.report->damage, Contains(HasSubstr("metadata snapshot")));
  EXPECT_EQ(topic_config(cluster, "table", "cleanup.policy"), "compact");
  EXPECT_EQ(topic_config(cluster, "young", "retention.ms"), "-1");
  EXPECT_EQ(cluster.read("young").values, young);
}

TEST(Restore, log_ends_before_a_bad_tail_and_the_rest_is_preserved) {
  for (const bool is_missing : {false, true}) {
    LostCluster cluster;
    Values events;
    for (int round = 0; round < 3; ++round) {
      events.merge(cluster.write("events", 3));
      cluster.back_up();
    }
    const std::vector<std::string> tails = cluster.keys("tails/");
    const int64_t end = parse_tail({tails[1]})->from.value();
    is_missing ? void(cluster.bucket.objects.erase(tails[1])) : cluster.damage(tails[1]);
    cluster.recover();
    EXPECT_THAT(cluster.report->damage, Contains(HasSubstr(fmt::format("offsets {} to 8 are not restored", end))));
    events = values_below(events, end);
    events.merge(cluster.write("events", 10));
    cluster.back_up();
    EXPECT_EQ(cluster.keys("unrestored/").size(), tails.size() - (is_missing ? 2 : 1));
    cluster.recover();
    EXPECT_THAT(cluster.report->damage, IsEmpty());
    EXPECT_EQ(cluster.read("events").values, events);
  }
}

TEST(Restore, bad_manifest_leaves_a_gap_that_consumers_do_not_skip) {
  for (const auto& [index, is_missing] : {std::pair(0, true), {1, false}, {2, true}}) {
    LostCluster cluster;
    const Values events = cluster.write("events", 70);
    cluster.back_up();
    const std::vector<std::string> manifests = cluster.keys(".rsm-manifest");
    ASSERT_EQ(manifests.size(), 3U);
    const ObjectName name = *parse_object_key(manifests[index]);
    is_missing ? void(cluster.bucket.objects.erase(manifests[index])) : cluster.damage(manifests[index]);
    cluster.recover();
    EXPECT_THAT(cluster.report->damage,
                Contains(HasSubstr(fmt::format("no complete segment holds offsets {} to", name.base_offset))));
    EXPECT_EQ(cluster.read("events").values, values_below(events, name.base_offset.value()));
    EXPECT_EQ(cluster.read("events", client::Isolation::read_committed, 65).values,
              Values(events.find(65), events.end()));
    EXPECT_EQ(cluster.keys(name.segment_id.to_string()).size(), is_missing ? 2U : 3U);
  }
}

}  // namespace
}  // namespace moldau::tiers::test
