// Restores of a whole cluster.
#include "base/human_readable.h"
#include "client/admin/acls.h"
#include "client/admin/scram_users.h"
#include "tiers/points/encoding.h"
#include "tiers/restore/lost_cluster_for_test.h"

namespace moldau::tiers::test {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::StartsWith;

const RestoreOptions accepting_losses{.common = {.accepts_losses = true}};

std::vector<int32_t> replicas_of(LostCluster& cluster, const std::string& topic) {
  std::vector<int32_t> replicas;
  cluster.run_client([&](Cluster& client) -> task<void> {
    replicas = (co_await client.topic(topic)).value()->partitions[0].replicas;
  });
  return replicas;
}

TEST(Restore, aborts_open_transactions_and_their_offsets) {
  LostCluster cluster;
  cluster.write("events", 30);
  cluster.write_transaction("open", false);
  cluster.write_transaction("done", true);
  cluster.back_up();
  cluster.recover();
  const Replay replay = cluster.read("events");
  EXPECT_EQ(replay.end, 34);
  EXPECT_FALSE(replay.values.contains(30));
  EXPECT_THAT(replay.values, Contains(testing::Pair(31, HasSubstr("done"))));
  EXPECT_EQ(cluster.committed_offset("open"), -1);
  EXPECT_EQ(cluster.committed_offset("done"), 1);
}

TEST(Restore, new_producers_get_higher_ids) {
  LostCluster cluster;
  cluster.write("events", 1);
  cluster.back_up();
  int64_t highest = cluster.write_transaction("a", true);
  // The second restore finds no trace of the first one's producers.
  for (int round = 0; round < 2; ++round) {
    cluster.lose_all_disks();
    ASSERT_EQ(cluster.restore(), "");
    cluster.bucket.faults.is_full = true;
    cluster.start_all();
    const int64_t id = cluster.write_transaction("a", true);
    EXPECT_GT(id, std::exchange(highest, id) + 1'000'000);
    cluster.lose_all_disks();
    cluster.bucket.faults.is_full = false;
  }
}

TEST(Restore, topic_that_opted_out_returns_without_records_and_its_groups_start_over) {
  LostCluster cluster;
  cluster.create("cache", {{"moldau.backup.enable", "false"}});
  const Values cached = cluster.write("cache", 5);
  cluster.commit_offset("reader", "cache", 3);
  cluster.back_up();
  EXPECT_THAT(cluster.keys_holding(cached.at(0)), IsEmpty());
  cluster.recover();
  EXPECT_FALSE(cluster.report.topics["cache"].is_backed_up);
  EXPECT_THAT(cluster.report.lowered_offsets, testing::ElementsAre(LoweredOffset{"reader", "cache", 0, 3, 0}));
  EXPECT_EQ(cluster.committed_offset("reader"), 0);
  EXPECT_EQ(cluster.read("cache").end, 0);
}

TEST(Restore, deleted_records_stay_deleted) {
  LostCluster cluster;
  cluster.create("plain");
  std::map<std::string, Values> written{{"events", cluster.write("events", 50)}, {"plain", cluster.write("plain", 50)}};
  for (const int64_t start : {7, 45, 50}) {
    for (const auto& [topic, values] : written) cluster.delete_records(topic, start);
    cluster.back_up();
    cluster.recover();
    for (const auto& [topic, values] : written) {
      const Replay replay = cluster.read(topic);
      ASSERT_EQ(replay.start, start) << topic;
      EXPECT_EQ(replay.values, Values(values.lower_bound(start), values.end())) << topic;
    }
  }
}

// Kafka Streams deletes up to any offset. An extent that was copied before then still has the deleted batches.
TEST(Restore, log_can_start_anywhere_in_an_extent) {
  LostCluster cluster;
  std::map<std::string, int64_t> starts;
  for (const std::string is_tiered : {"false", "true"})
    for (int64_t start = 0; start <= 9; ++start) {
      const std::string topic = fmt::format("{}-{}", is_tiered, start);
      cluster.create(topic, {{"remote.storage.enable", is_tiered}});
      starts[topic] = start;
    }
  cluster.bucket.faults.is_down = true;  // so that one extent gets all batches
  for (const auto& [topic, start] : starts)
    for (int batch = 0; batch < 3; ++batch) cluster.write_batch(topic, 3);
  cluster.bucket.faults.is_down = false;
  cluster.back_up();
  std::map<std::string, Values> written;
  for (const auto& [topic, start] : starts) {
    cluster.delete_records(topic, start);
    written[topic] = cluster.read(topic).values;
    ASSERT_EQ(std::ssize(written[topic]), 9 - start) << topic;
  }
  cluster.back_up();
  ASSERT_NO_FATAL_FAILURE(cluster.recover());
  for (const auto& [topic, start] : starts) {
    const Replay replay = cluster.read(topic);
    EXPECT_EQ(replay.start, start) << topic;
    EXPECT_EQ(replay.end, 9) << topic;
    EXPECT_EQ(replay.values, written[topic]) << topic;
  }
}

TEST(Restore, at_an_earlier_time_leaves_the_later_points_restorable) {
  LostCluster cluster;
  Values events = cluster.write("events", 30);
  const int64_t early_ms = cluster.back_up();
  const Values early = events;
  events.merge(cluster.write("events", 60));
  const int64_t late_ms = cluster.back_up();
  cluster.lose_all_disks();
  EXPECT_THAT(cluster.restore({.common = {.at_ms = 1000}}), HasSubstr("the oldest restore point is that of"));
  cluster.recover({.common = {.at_ms = early_ms}});
  Values other = early;
  other.merge(cluster.write("events", 70));
  cluster.world.run_for(30 * second_us);
  EXPECT_EQ(cluster.read("events").values, other);
  cluster.recover();
  EXPECT_EQ(cluster.read("events").values, other);
  cluster.recover({.common = {.at_ms = late_ms}});
  EXPECT_EQ(cluster.read("events").values, events);
}

TEST(Restore, three_static_voters_come_back_with_their_replicas) {
  LostCluster cluster(3);
  cluster.assign("events", {3, 1});
  Values events = cluster.write("events", 50);
  const int64_t point_ms = cluster.back_up();
  cluster.lose_all_disks();
  for (const int id : {2, 1}) ASSERT_EQ(cluster.restore({}, nullptr, id), "");
  EXPECT_THAT(cluster.report.steps, Contains(HasSubstr("Restore the nodes 3 ")));
  EXPECT_THAT(cluster.restore({.brokers = {1, 2, 3, 4}}, nullptr, 3), HasSubstr("were restored with other options"));
  ASSERT_EQ(cluster.restore({}, nullptr, 3), "");
  EXPECT_GE(cluster.report.point_ms, point_ms);
  cluster.start_all();
  EXPECT_THAT(replicas_of(cluster, "events"), testing::ElementsAre(3, 1));
  events.merge(cluster.write("events", 30));
  cluster.back_up();
  cluster.kill(1);
  EXPECT_EQ(cluster.read("events").values.size(), events.size());
}

TEST(Restore, node_that_was_not_restored_is_not_elected_with_an_empty_log) {
  LostCluster cluster(3);
  cluster.assign("table", {1, 3});
  cluster.write("table", 5);
  cluster.back_up();
  cluster.lose_all_disks();
  for (const int id : {2, 3}) ASSERT_EQ(cluster.restore({}, nullptr, id), "");
  for (const int id : {1, 2}) cluster.start(id);
  cluster.world.run_for(15 * second_us);
  cluster.start(3);
  ASSERT_TRUE(cluster.run_until_ready());
  EXPECT_EQ(cluster.read("table").values.size(), 5U);
  cluster.back_up();
  cluster.kill(2);
  EXPECT_EQ(cluster.restore({.is_optional = true}, nullptr, 2), "not needed");
  cluster.world.replace_disk(cluster.machine(2));
  EXPECT_EQ(cluster.restore({.is_optional = true}, nullptr, 2), "not needed");
}

TEST(Restore, dynamic_quorum_starts_with_one_voter_and_fewer_replicas_need_acceptance) {
  LostCluster cluster(3, 1, "", LostCluster::Controllers::first_broker);
  const Values events = cluster.write("events", 50);
  cluster.back_up();
  cluster.lose_all_disks();
  EXPECT_THAT(cluster.restore(), AllOf(StartsWith("difference"), HasSubstr("--brokers 1,2,3")));
  EXPECT_THAT(cluster.restore({}, nullptr, 2), HasSubstr("--first-voter"));
  cluster.recover({.brokers = {1, 2, 3}, .first_voter = 1});
  EXPECT_EQ(replicas_of(cluster, "events").size(), 3U);
  cluster.back_up();
  cluster.lose_all_disks();
  ASSERT_EQ(cluster.restore({.accepts_differences = true}), "");
  cluster.start(1);
  ASSERT_TRUE(cluster.run_until_ready());
  EXPECT_THAT(replicas_of(cluster, "events"), testing::ElementsAre(1));
  EXPECT_EQ(cluster.read("events").values, events);
}

TEST(Restore, refuses_a_running_cluster_and_a_used_directory) {
  LostCluster cluster;
  cluster.write("events", 5);
  cluster.back_up();
  LostCluster::Machine& spare = cluster.world.add_node("10.0.0.9");
  EXPECT_THAT(cluster.restore({}, &spare), HasSubstr("10.0.0.1:9092 still responds"));
  cluster.kill(1);
  EXPECT_THAT(cluster.restore(), HasSubstr("/data is not empty"));
  cluster.world.after(second_us, [&] { cluster.bucket.objects["new"] = {}; });
  EXPECT_THAT(cluster.restore({}, &spare), HasSubstr("still being written"));
  EXPECT_THAT(spare.disk.files(), IsEmpty());
  EXPECT_EQ(cluster.keys("owners/").size(), 1U);
  cluster.bucket.objects.clear();
  EXPECT_THAT(cluster.restore({}, &spare), HasSubstr("holds no restore point"));
}

TEST(Restore, former_owner_changes_nothing_in_the_store) {
  LostCluster cluster;
  cluster.write("events", 50);
  cluster.back_up();
  ASSERT_EQ(cluster.restore({.is_forced = true}, &cluster.world.add_node("10.0.0.9")), "");
  cluster.world.run_for(11 * second_us);
  const std::vector<std::string> keys = cluster.keys("");
  cluster.write("table", 5);
  cluster.delete_topic("events");
  EXPECT_THAT(cluster.request_point(protocol::BackupAction::purge).last_error, HasSubstr("belongs to cluster"));
  cluster.world.run_for(8 * second_us);
  EXPECT_EQ(cluster.keys(""), keys);
  EXPECT_THAT(cluster.problems(1), Contains(HasSubstr("belongs to cluster " + cluster.report.cluster_id)));
}

TEST(Restore, dry_run_and_drill_never_write_even_to_a_bucket_of_kafka) {
  LostCluster cluster;
  const Values events = cluster.write("events", 50);
  cluster.back_up();
  cluster.lose_all_disks();
  std::erase_if(cluster.bucket.objects, [](const auto& object) { return object.first.starts_with("moldau/"); });
  const objects::RequestCounts counts = cluster.bucket.counts;
  ASSERT_EQ(cluster.restore({.common = {.is_dry_run = true}}), "");
  EXPECT_THAT(cluster.machine(1).disk.files(), IsEmpty());
  const int64_t restored = cluster.report.topics["events"].offsets;
  EXPECT_GT(restored, 30);
  ASSERT_EQ(cluster.restore({.is_read_only = true}), "");
  cluster.start_all();
  EXPECT_EQ(cluster.read("events").values, values_below(events, restored));
  EXPECT_EQ(cluster.topic_config("events", "retention.ms"), "-1");
  cluster.write("events", 30);
  cluster.world.run_for(7 * second_us);
  EXPECT_THAT(cluster.problems(1), IsEmpty());
  cluster.delete_topic("events");
  cluster.world.run_for(5 * second_us);
  cluster.shut_down(1);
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
  for (int64_t duration_us = 0; !has_file("meta.properties"); duration_us += 5'000) {
    cluster.begin_restore(machine, {.is_forced = true});
    cluster.world.run_for(duration_us);
    if (machine.is_running())
      cluster.world.crash(machine);
    else
      ASSERT_EQ(cluster.finish_restore(machine), "");
    // A node refuses a directory that has any other file, but no meta.properties.
    EXPECT_TRUE(has_file("meta.properties") || has_file("moldau.restoring") || !has_file(".log"));
  }
  EXPECT_EQ(cluster.keys("owners/").size(), 2U);
  cluster.start_all();
  EXPECT_EQ(cluster.read("events").values, events);
}

TEST(Restore, lone_node_keeps_the_topic_defaults_and_a_cluster_stops_for_them) {
  const std::string defaults = "log.retention.hours=8760\nlog.cleaner.min.compaction.lag.ms=777\n";
  for (const int brokers : {1, 3}) {
    LostCluster cluster(brokers, 1, defaults);
    cluster.create("year");
    cluster.back_up();
    cluster.lose_all_disks();
    cluster.restored_properties = "log.retention.hours=1\n";
    if (brokers == 3) {
      EXPECT_THAT(cluster.restore(),
                  AllOf(StartsWith("difference"), HasSubstr("retention.ms of topics was 31536000000")));
      continue;
    }
    ASSERT_EQ(cluster.restore(), "");
    EXPECT_THAT(cluster.report.notes, testing::ElementsAre(HasSubstr("now have retention.ms=31536000000")));
  }
}

TEST(Restore, stops_for_a_backup_that_would_end_or_expire_sooner) {
  LostCluster cluster;
  cluster.back_up();
  cluster.lose_all_disks();
  for (const std::string key : {"moldau.remote.backup.interval.ms", "moldau.remote.backup.retention.ms"}) {
    cluster.restored_properties = key + "=0\n";
    EXPECT_THAT(cluster.restore(), StartsWith("difference: " + key));
    cluster.restored_properties = key + "=999999999\n";
    EXPECT_EQ(cluster.restore({.common = {.is_dry_run = true}}), "");
  }
}

TEST(Restore, node_with_another_time_is_told_the_point_of_the_others) {
  LostCluster cluster(3);
  const int64_t early_ms = cluster.back_up();
  const int64_t late_ms = cluster.back_up();
  cluster.lose_all_disks();
  ASSERT_EQ(cluster.restore({.common = {.at_ms = early_ms}}), "");
  EXPECT_THAT(cluster.restore({.common = {.at_ms = late_ms}}, nullptr, 2),
              HasSubstr("Use --at " + format_timestamp(early_ms)));
}

TEST(Restore, stops_for_weaker_security_and_holds_no_secrets) {
  LostCluster cluster(
      1, 1,
      "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS\n");
  const std::vector<client::Acl> acls{{2, "events", 3, "User:alice", "*", 3, 3}};
  cluster.run_client([&](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::create_acls(client, acls));
    EXPECT_TRUE(co_await client::alter_group_configs(client, "workers", {{"share.auto.offset.reset", "earliest"}}));
    EXPECT_TRUE(co_await client::upsert_scram_user(client, "alice", "password", {sasl::ScramMechanism::sha512}));
    EXPECT_TRUE(co_await client::alter_broker_configs(client, std::nullopt, {{"plugin.token", "hunter2"}}));
    EXPECT_TRUE(co_await client::alter_broker_configs(client, std::nullopt, {{"message.max.bytes", "777777"}}));
  });
  cluster.back_up();
  int snapshots_with_the_user = 0;
  for (const std::string& key : cluster.keys(all_objects_prefix)) {
    const Bytes contents = unwrap_object(cluster.bucket.objects[key].bytes).value_or(Bytes());
    const std::string_view text = as_text(contents);
    EXPECT_FALSE(text.contains("hunter2")) << key;
    if (text.contains("\6alice") && text.substr(text.find("\6alice") + 7, 3) == "\1\1\1") ++snapshots_with_the_user;
  }
  EXPECT_GT(snapshots_with_the_user, 0) << "the salt and both keys must be empty";
  cluster.lose_all_disks();
  cluster.restored_properties = "authorizer.class.name=\nsuper.users=User:other\n";
  EXPECT_THAT(cluster.restore(), StartsWith("difference"));
  EXPECT_THAT(cluster.report.differences,
              testing::UnorderedElementsAre(HasSubstr("No ACL would be enforced"), HasSubstr("super.users"),
                                            HasSubstr("alice"), HasSubstr("plugin.token")));
  EXPECT_THAT(cluster.machine(1).disk.files(), IsEmpty());
  cluster.restored_properties = "";
  cluster.recover({.accepts_differences = true});
  cluster.run_client([&](Cluster& client) -> task<void> {
    EXPECT_EQ((co_await client::describe_acls(client, client::any_acl_filter())).value(), acls);
    EXPECT_EQ((co_await client::fetch_group_config(client, "workers")).value().at("share.auto.offset.reset").value,
              "earliest");
    EXPECT_THAT((co_await client::describe_scram_users(client)).value(), IsEmpty());
    const auto configs = (co_await client::describe_broker_configs(client, std::nullopt, std::nullopt)).value();
    EXPECT_EQ(client::config_as_number(configs, "message.max.bytes"), 777777);
    EXPECT_FALSE(configs.contains("plugin.token"));
  });
}

// Whichever object is gone or damaged, the restore either brings back everything or says that it cannot.
TEST(Restore, notices_each_object_that_it_needs_and_deletes_nothing) {
  LostCluster cluster(1, 1, "moldau.remote.backup.interval.ms=600000\n");
  for (int round = 0; round < 2; ++round) {
    cluster.write("events", 25);
    cluster.write("table", 3);
    cluster.back_up();
  }
  cluster.request_point(protocol::BackupAction::purge);
  cluster.lose_all_disks();
  const auto intact = cluster.bucket.objects;
  ASSERT_GT(intact.size(), 10U);
  for (const auto& [key, object] : intact) {
    if (key.contains("owners/")) continue;
    for (const bool is_missing : {true, false}) {
      // Only `tiers verify --deep` downloads the records of segments, and the indexes of all but the last.
      if (!is_missing && (key.ends_with(".log") || key.ends_with(".indexes"))) continue;
      is_missing ? void(cluster.bucket.objects.erase(key)) : cluster.damage(key);
      EXPECT_NE(cluster.restore({.is_forced = true}), "") << key << (is_missing ? " is missing" : " is damaged");
      EXPECT_GE(cluster.bucket.objects.size(), intact.size() - 1);
      cluster.bucket.objects = intact;
      cluster.lose_all_disks();
    }
  }
  EXPECT_EQ(cluster.restore(), "");
}

TEST(Restore, accepted_loss_of_a_pack_leaves_a_gap_and_keeps_the_offsets) {
  for (const int lost : {1, 2}) {
    LostCluster cluster(1, 1, "moldau.remote.backup.interval.ms=600000\n");
    cluster.create("plain");
    std::vector<Values> rounds;
    for (int round = 0; round < 3; ++round) {
      rounds.push_back(cluster.write("plain", 2));
      cluster.back_up();
    }
    cluster.lose_all_disks();
    for (const std::string& key : cluster.keys_holding(rounds[lost].begin()->second)) cluster.bucket.objects.erase(key);
    EXPECT_THAT(cluster.restore(), AllOf(StartsWith("loss: plain-0 needs"), HasSubstr("missing")));
    cluster.recover(accepting_losses);
    Values expected = rounds[0];
    expected.merge(rounds[3 - lost]);
    expected.merge(cluster.write("plain", 1));
    EXPECT_EQ(expected.rbegin()->first, 6);
    cluster.back_up();
    cluster.recover();
    EXPECT_EQ(cluster.read("plain").values, expected);
  }
}

TEST(Restore, segments_that_arrive_after_an_accepted_loss_are_read) {
  LostCluster cluster;
  const Values events = cluster.write("events", 70);
  cluster.back_up();
  cluster.lose_all_disks();
  const auto intact = cluster.bucket.objects;
  const std::vector<std::string> late = cluster.keys("/0/00000000000000000000-");
  ASSERT_EQ(late.size(), 3U);
  for (const std::string& key : late) cluster.bucket.objects.erase(key);
  EXPECT_THAT(cluster.restore(), StartsWith("loss"));
  ASSERT_EQ(cluster.restore(accepting_losses), "");
  for (const std::string& key : late) cluster.bucket.objects[key] = intact.at(key);
  cluster.start_all();
  cluster.back_up();
  EXPECT_EQ(cluster.read("events").values, events);
}

TEST(Restore, notices_that_the_newest_points_are_missing) {
  LostCluster cluster;
  for (int round = 0; round < 3; ++round) {
    cluster.write("table", 1);
    cluster.back_up();
  }
  cluster.lose_all_disks();
  const std::vector<PointName> points = cluster.points();
  for (const PointName& point : points | std::views::drop(2)) cluster.bucket.objects.erase(point.key());
  EXPECT_THAT(cluster.restore(), AllOf(StartsWith("loss"), HasSubstr("still being copied")));
}

}  // namespace
}  // namespace moldau::tiers::test
