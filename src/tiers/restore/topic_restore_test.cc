// Restores of one topic into a running cluster.
#include "tiers/restore/lost_cluster_for_test.h"

namespace moldau::tiers::test {
namespace {

using testing::Contains;
using testing::HasSubstr;

TEST(TopicRestore, deleted_topic_returns_with_its_offsets_settings_and_groups) {
  LostCluster cluster(3);
  cluster.write("events", 50);
  cluster.write_transaction("done", true);
  cluster.delete_records("events", 7);
  cluster.commit_offset("reader", "events", 20);
  const Values committed = cluster.read("events").values;
  cluster.write_transaction("open", false);
  cluster.back_up();
  EXPECT_THAT(cluster.restore_one_topic("events", "events"), HasSubstr("the topic events exists"));
  cluster.delete_topic("events");
  cluster.world.run_for(10 * LostCluster::second_us);
  EXPECT_THAT(cluster.restore_one_topic("other", "other"), HasSubstr("no restore point has a topic other"));
  ASSERT_EQ(cluster.restore_one_topic("events", "events"), "");
  EXPECT_EQ(cluster.committed_offset("reader"), 20);
  EXPECT_EQ(cluster.topic_config("events", "remote.storage.enable"), "true");
  Values expected = committed;
  expected.merge(cluster.write("events", 3));
  for (const int leader : {1, 2, 3}) {
    cluster.assign("events", {leader, leader % 3 + 1, (leader + 1) % 3 + 1});
    const Replay replay = cluster.read("events");
    EXPECT_EQ(replay.start, 7);
    EXPECT_EQ(replay.values, expected);
  }
  cluster.back_up();
  cluster.recover();
  EXPECT_EQ(cluster.read("events").values, expected);
}

TEST(TopicRestore, earlier_state_of_a_compacted_topic_returns_under_another_name) {
  LostCluster cluster;
  cluster.write("table", 60);
  const int64_t point_ms = cluster.back_up();
  const Replay before = cluster.read("table");
  cluster.write("table", 60);
  cluster.back_up();
  ASSERT_EQ(cluster.restore_one_topic("table", "copy", {.at_ms = point_ms, .is_dry_run = true}), "");
  ASSERT_EQ(cluster.restore_one_topic("table", "copy", {.at_ms = point_ms}), "");
  const Replay copy = cluster.read("copy");
  EXPECT_EQ(copy.table, before.table);
  EXPECT_EQ(copy.end, 60);
}

TEST(TopicRestore, log_can_start_within_a_batch) {
  LostCluster cluster(3);
  cluster.create("plain");
  cluster.write_batch("plain", 5);
  cluster.delete_records("plain", 2);
  const Replay before = cluster.read("plain");
  ASSERT_EQ(before.values.size(), 3U);
  cluster.back_up();
  ASSERT_EQ(cluster.restore_one_topic("plain", "copy"), "");
  cluster.assign("copy", {3, 2, 1});
  cluster.back_up();
  cluster.recover();
  for (const char* topic : {"plain", "copy"}) {
    const Replay replay = cluster.read(topic);
    EXPECT_EQ(replay.start, 2) << topic;
    EXPECT_EQ(replay.values, before.values) << topic;
  }
}

TEST(TopicRestore, producers_of_another_cluster_are_not_confused_with_its_own) {
  decltype(objects::SimulatedBucket::objects) foreign;
  Values expected;
  {
    LostCluster other(1, 2);
    other.create("plain");
    expected = other.write("plain", 1);
    other.back_up();
    foreign = other.bucket.objects;
  }
  LostCluster cluster(1, 1, "moldau.remote.backup.interval.ms=0\n");
  cluster.world.run_for(2 * second_us);
  std::swap(cluster.bucket.objects, foreign);
  ASSERT_EQ(cluster.restore_one_topic("plain", "plain"), "");
  std::swap(cluster.bucket.objects, foreign);
  expected[1] = cluster.write("plain", 1, [](client::OutgoingRecord& record) { record.value = to_bytes("new"); })[1];
  EXPECT_EQ(expected[1], "new");
  EXPECT_EQ(cluster.read("plain").values, expected);
}

TEST(TopicRestore, interrupted_restore_keeps_producers_waiting_and_continues) {
  LostCluster cluster;
  Values events = cluster.write("events", 90);
  cluster.back_up();
  cluster.delete_topic("events");
  const std::string segment = cluster.keys(".log").at(2);
  cluster.damage(segment);
  EXPECT_THAT(cluster.restore_one_topic("events", "events"), HasSubstr(segment));
  const int64_t reached = cluster.read("events").end;
  EXPECT_THAT(reached, testing::AllOf(testing::Gt(0), testing::Lt(90)));
  std::optional<int64_t> offset;
  cluster.spawn_client([&](Cluster& client) -> task<void> {
    client::Producer producer(client, {});
    EXPECT_TRUE(co_await producer.send(cluster.next_record("events"),
                                       [&](const auto& sent) { offset = sent ? sent->offset : -1; }));
    co_await producer.close();
  });
  cluster.world.run_for(3 * LostCluster::second_us);
  EXPECT_EQ(offset, std::nullopt);
  cluster.damage(segment);
  ASSERT_EQ(cluster.restore_one_topic("events", "events"), "");
  cluster.world.run_for(3 * LostCluster::second_us);
  EXPECT_EQ(offset, 90);
  EXPECT_EQ(values_below(cluster.read("events").values, 90), events);
}

TEST(TopicRestore, what_an_abandoned_restore_has_left_is_not_taken_for_the_topic) {
  LostCluster cluster;
  const Values events = cluster.write("events", 90);
  cluster.back_up();
  cluster.delete_topic("events");
  const std::string segment = cluster.keys(".log").at(2);
  cluster.damage(segment);
  ASSERT_NE(cluster.restore_one_topic("events", "events"), "");
  cluster.back_up();
  cluster.delete_topic("events");
  cluster.damage(segment);
  ASSERT_EQ(cluster.restore_one_topic("events", "events"), "");
  EXPECT_EQ(cluster.read("events").values, events);
}

TEST(TopicRestore, names_an_earlier_topic_of_the_same_name) {
  LostCluster cluster;
  cluster.write("table", 5);
  cluster.back_up();
  cluster.delete_topic("table");
  cluster.create("table");
  cluster.back_up();
  ASSERT_EQ(cluster.restore_one_topic("table", "copy"), "");
  EXPECT_THAT(cluster.report.notes, Contains(HasSubstr("An earlier topic had the same name")));
}

}  // namespace
}  // namespace moldau::tiers::test
