// Disasters that a part of the cluster survives: leaders find the store ahead of their logs.
#include "tiers/restore/lost_cluster_for_test.h"

namespace moldau::tiers::test {
namespace {

using testing::Contains;
using testing::HasSubstr;

const std::vector<std::string> topics{"events", "table", "plain"};

// Each topic has its replicas on these brokers, and the controller is elsewhere.
void prepare(LostCluster& cluster, const std::vector<int32_t>& replicas) {
  cluster.create("plain");
  for (const std::string& topic : topics) cluster.assign(topic, replicas);
}

std::map<std::string, Replay> write_and_back_up(LostCluster& cluster, int count) {
  std::map<std::string, Replay> written;
  for (const std::string& topic : topics) cluster.write(topic, count);
  cluster.back_up();
  for (const std::string& topic : topics) written[topic] = cluster.read(topic);
  return written;
}

void expect_continued(LostCluster& cluster, const std::map<std::string, Replay>& written) {
  for (const auto& [topic, before] : written) {
    EXPECT_EQ(
        cluster.write(topic, 1, [](client::OutgoingRecord& record) { record.key = to_bytes("new"); }).begin()->first,
        before.end)
        << topic;
    Replay after = cluster.read(topic);
    after.table.erase("new");
    EXPECT_EQ(after.table, before.table) << topic;
    if (topic != "table") {
      EXPECT_EQ(values_below(after.values, before.end), before.values) << topic;
    }
  }
}

TEST(LostLogs, only_replica_that_lost_its_disk_continues_after_the_backup) {
  LostCluster cluster(1, 1, "", LostCluster::Controllers::dedicated);
  prepare(cluster, {1});
  cluster.commit_offset("reader", "plain", 7);
  const auto written = write_and_back_up(cluster, 50);
  cluster.world.replace_disk(cluster.machine(1));
  cluster.start_all();
  cluster.run_client([](Cluster& client) -> task<void> {
    std::vector<client::TopicPartition> all;
    const auto topics = co_await client.all_topics();
    for (const client::TopicMetadata& topic : topics.value())
      for (int32_t index = 0; index < std::ssize(topic.partitions); ++index) all.push_back({topic.name, index});
    EXPECT_TRUE(co_await client::elect_leaders(client, client::ElectionType::unclean, all));
  });
  expect_continued(cluster, written);
  EXPECT_EQ(cluster.committed_offset("reader"), 7);
  cluster.back_up();
  cluster.world.run_for(6 * second_us);
  EXPECT_THAT(cluster.problems(1), testing::IsEmpty());
}

TEST(LostLogs, only_replica_that_wakes_without_its_records_continues_after_the_backup) {
  for (const bool has_restarted : {false, true}) {
    LostCluster cluster;
    cluster.create("plain");
    const Values plain = cluster.write("plain", 10);
    cluster.back_up();
    cluster.world.run_for(2 * second_us);
    if (has_restarted) cluster.shut_down(1);
    runtime::simulated::Disk& disk = cluster.machine(1).disk;
    runtime::simulated::InodePtr file;
    ASSERT_EQ(disk.find("/data/plain-0/00000000000000000000.log", file), 0);
    ASSERT_EQ(disk.truncate(*file, file->cached.size() / 2, 0), 0);
    if (has_restarted) cluster.start_all();
    EXPECT_EQ(cluster.write("plain", 1).begin()->first, 10);
    EXPECT_EQ(values_below(cluster.read("plain").values, 10), plain);
    cluster.back_up();
    EXPECT_THAT(cluster.problems(1), testing::Not(Contains(HasSubstr("the store is ahead"))));
  }
}

TEST(LostLogs, stale_follower_continues_after_the_backup) {
  LostCluster cluster(3, 1, "", LostCluster::Controllers::dedicated);
  prepare(cluster, {2, 3});
  write_and_back_up(cluster, 5);
  cluster.shut_down(3);
  const auto written = write_and_back_up(cluster, 70);
  cluster.world.replace_disk(cluster.machine(2));
  cluster.start(3);
  cluster.world.run_for(12 * second_us);  // until the session of broker 2 has expired
  for (const std::string& topic : topics) cluster.elect_unclean(topic);
  expect_continued(cluster, written);
  cluster.start(2);
  ASSERT_TRUE(cluster.run_until_ready());
  for (const auto& [topic, before] : written) {
    cluster.assign(topic, {2, 3});
    EXPECT_EQ(cluster.read(topic).end, before.end + 1);
  }
}

TEST(LostLogs, stale_follower_continues_wherever_the_backup_starts) {
  LostCluster cluster(3, 1, "", LostCluster::Controllers::dedicated);
  std::map<std::string, int64_t> starts;
  for (int64_t start = 0; start <= 9; ++start) {
    const std::string topic = fmt::format("from-{}", start);
    cluster.create(topic);
    cluster.assign(topic, {2, 3});
    cluster.write_batch(topic, 3);
    starts[topic] = start;
  }
  cluster.shut_down(3);
  for (const auto& [topic, start] : starts)
    for (int batch = 0; batch < 2; ++batch) cluster.write_batch(topic, 3);
  cluster.back_up();
  std::map<std::string, Values> written;
  for (const auto& [topic, start] : starts) {
    cluster.delete_records(topic, start);
    written[topic] = cluster.read(topic).values;
    ASSERT_EQ(std::ssize(written[topic]), 9 - start) << topic;
  }
  cluster.back_up();
  cluster.world.replace_disk(cluster.machine(2));
  cluster.start(3);
  cluster.world.run_for(12 * second_us);  // until the session of broker 2 has expired
  for (const auto& [topic, start] : starts) {
    cluster.elect_unclean(topic);
    const Replay replay = cluster.read(topic, client::Isolation::read_committed, start);
    EXPECT_EQ(replay.start, start <= 3 ? 0 : start) << topic;  // a log that reaches the point keeps its own start
    EXPECT_EQ(replay.end, 9) << topic;
    EXPECT_EQ(replay.values, written[topic]) << topic;
  }
}

TEST(LostLogs, leader_that_diverges_from_the_backup_below_its_local_log_keeps_the_common_records) {
  LostCluster cluster(3, 1, "", LostCluster::Controllers::dedicated);
  prepare(cluster, {2, 3});
  write_and_back_up(cluster, 30);
  cluster.shut_down(3);
  write_and_back_up(cluster, 70);
  cluster.world.run_for(5 * second_us);  // for local retention
  const auto replace_leader = [&](int leader, int successor) {
    cluster.kill(leader);
    cluster.start(successor);
    cluster.world.run_for(12 * second_us);
    cluster.elect_unclean("events");
  };
  // Broker 3 can read neither the store nor __remote_log_metadata, so it reuses the offsets.
  cluster.bucket.faults.is_down = true;
  cluster.shut_down(1);
  replace_leader(2, 3);
  ASSERT_EQ(cluster.write("events", 5).begin()->first, 30);
  cluster.bucket.faults.is_down = false;
  cluster.start(1);
  cluster.world.run_for(45 * second_us);
  ASSERT_EQ(cluster.request_point().last_error, "");
  const Replay written = cluster.read("events");
  ASSERT_EQ(written.values.size(), 35);
  replace_leader(3, 2);
  expect_continued(cluster, {{"events", written}});
}

// A full disk cannot record a deletion, but the leader epochs below it are dropped later.
TEST(LostLogs, old_point_does_not_replace_a_log_whose_start_offset_was_reverted) {
  LostCluster cluster;
  cluster.write("events", 10);
  cluster.back_up();
  cluster.bucket.on_request = [](objects::RequestKind kind, const std::string& key) -> std::optional<objects::Error> {
    if (kind == objects::RequestKind::put && key.starts_with("moldau/points/")) return objects::Error{};
    return std::nullopt;
  };
  cluster.write("events", 60);
  cluster.world.run_for(6 * second_us);  // for local retention
  cluster.delete_records("events", 50);
  const Replay written = cluster.read("events");
  cluster.world.crash(cluster.machine(1));
  ASSERT_EQ(cluster.machine(1).disk.remove("/data/events-0/moldau.end"), 0);
  cluster.start_all();
  EXPECT_EQ(cluster.write("events", 1).begin()->first, 70);
  EXPECT_EQ(values_below(cluster.read("events", client::Isolation::read_committed, 50).values, 70), written.values);
}

// Puts a copy of every file into `to`.
void copy_disk(const runtime::simulated::Disk& from, runtime::simulated::Disk& to) {
  for (const std::string& path : from.files()) {
    runtime::simulated::InodePtr source;
    runtime::simulated::InodePtr copy;
    ASSERT_EQ(from.find(path, source), 0);
    to.create_directories(path.substr(0, path.rfind('/')));
    ASSERT_EQ(to.open(path, runtime::OpenMode::create, source->modified_ms, copy), 0);
    ASSERT_EQ(to.write(*copy, 0, source->cached, source->modified_ms), 0);
    runtime::simulated::Disk::sync(*copy);
  }
  to.sync_all_directories();
}

// The controller elects the broker that registers last.
TEST(LostLogs, first_leader_after_a_power_loss_gets_the_records_that_follow_the_remote_segments) {
  LostCluster cluster(3, 1, "", LostCluster::Controllers::dedicated);
  cluster.write("events", 5);
  runtime::simulated::Disk old;
  copy_disk(cluster.machine(3).disk, old);
  cluster.write("events", 70);
  cluster.world.run_for(5 * second_us);  // for local retention
  cluster.bucket.faults.is_full = true;
  cluster.write("events", 3);
  const Replay written = cluster.read("events");
  for (int id = 1; id <= 3; ++id) cluster.world.crash(cluster.machine(id));
  std::swap(cluster.machine(3).disk, old);
  for (int id = 1; id <= 3; ++id) {
    cluster.start(id);
    cluster.world.run_for(second_us);
  }
  cluster.world.run_for(20 * second_us);
  EXPECT_EQ(cluster.read("events").values, written.values);
}

TEST(LostLogs, cluster_that_was_rolled_back_says_so_and_continues_after_the_backup) {
  for (const bool is_store_down : {false, true}) {
    LostCluster cluster;
    prepare(cluster, {1});
    write_and_back_up(cluster, 5);
    cluster.shut_down(1);
    runtime::simulated::Disk old;
    copy_disk(cluster.machine(1).disk, old);
    cluster.start_all();
    cluster.create("young");
    const auto written = write_and_back_up(cluster, is_store_down ? 3 : 50);
    cluster.world.run_for(10 * second_us);
    cluster.shut_down(1);
    const int64_t last_ms = cluster.points().back().time_ms;
    std::swap(cluster.machine(1).disk, old);
    cluster.bucket.faults.is_down = is_store_down;
    cluster.start_all();
    if (!is_store_down) expect_continued(cluster, written);
    // Without the store, the same offsets get other records in the same leader epoch.
    cluster.write("plain", 6);
    cluster.bucket.faults.is_down = false;
    cluster.back_up();
    cluster.world.run_for(6 * second_us);
    EXPECT_THAT(cluster.problems(1), Contains(HasSubstr("the store is ahead")));
    cluster.shut_down(1);
    cluster.start_all();
    EXPECT_EQ(cluster.request_point().ahead_point_timestamp, last_ms);
    ASSERT_EQ(cluster.restore_one_topic("plain", "lost", {.at_ms = last_ms}), "");
    EXPECT_EQ(cluster.read("lost").values, written.at("plain").values);
    const Replay current = cluster.read("plain");
    cluster.recover();
    EXPECT_EQ(cluster.read("plain").values, current.values);
  }
}

TEST(LostLogs, sleeping_leaders_of_older_disks_continue_after_the_backup) {
  LostCluster cluster(3);
  constexpr int partitions = 30;
  cluster.create("wide", {}, partitions);
  std::vector<runtime::simulated::Disk> old(3);
  const auto write_to_all = [&] {
    int32_t next = 0;
    cluster.write("wide", partitions, [&](client::OutgoingRecord& record) { record.partition = next++; });
    cluster.back_up();
  };
  write_to_all();
  for (int id = 1; id <= 3; ++id) copy_disk(cluster.machine(id).disk, old[static_cast<size_t>(id - 1)]);
  write_to_all();
  for (int id = 1; id <= 3; ++id) cluster.world.crash(cluster.machine(id));
  for (int id = 1; id <= 3; ++id) std::swap(cluster.machine(id).disk, old[static_cast<size_t>(id - 1)]);
  cluster.start_all();
  cluster.world.run_for(20 * second_us);
  for (int id = 1; id <= 3; ++id) EXPECT_THAT(cluster.problems(id), testing::Not(Contains(HasSubstr("are gone from"))));
  EXPECT_EQ(cluster.read("wide").end, 2);
}

// The records of the point have a leader epoch that the old metadata has not reached, so the leader lowers it.
TEST(LostLogs, records_with_a_lower_leader_epoch_are_reported_as_gone_only_if_they_differ) {
  for (const bool is_store_down : {false, true}) {
    LostCluster cluster;
    cluster.create("plain");
    cluster.write("plain", 3);
    cluster.shut_down(1);
    runtime::simulated::Disk old;
    copy_disk(cluster.machine(1).disk, old);
    for (int restart = 0; restart < 3; ++restart) {
      cluster.start_all();
      cluster.shut_down(1);
    }
    cluster.start_all();
    cluster.write("plain", 3);
    cluster.back_up();
    const Values written = cluster.read("plain").values;
    cluster.shut_down(1);
    std::swap(cluster.machine(1).disk, old);
    cluster.bucket.faults.is_full = true;
    cluster.bucket.faults.is_down = is_store_down;
    cluster.start_all();
    if (is_store_down) cluster.write("plain", 3);
    const Values current = cluster.read("plain").values;
    EXPECT_EQ(current.size(), written.size());
    EXPECT_EQ(current != written, is_store_down);
    // The old metadata grows longer than that of the point, so only the logs can show a difference.
    for (int i = 0; i < 50; ++i) cluster.create(fmt::format("filler-{}", i));
    cluster.bucket.faults.is_full = cluster.bucket.faults.is_down = false;
    cluster.back_up();
    cluster.world.run_for(6 * second_us);
    EXPECT_THAT(cluster.problems(1), Contains(HasSubstr("are gone from")).Times(is_store_down ? 1 : 0));
    cluster.recover();
    EXPECT_EQ(cluster.read("plain").values, current);
  }
}

TEST(LostLogs, store_that_is_down_delays_an_unclean_election_only_briefly) {
  LostCluster cluster(3, 1, "", LostCluster::Controllers::dedicated);
  prepare(cluster, {2, 3});
  cluster.shut_down(3);
  const auto written = write_and_back_up(cluster, 5);
  cluster.bucket.faults.is_down = true;
  cluster.kill(2);
  cluster.start(3);
  cluster.world.run_for(12 * second_us);
  cluster.elect_unclean("plain");
  EXPECT_EQ(cluster.write("plain", 1).begin()->first, 0);
  cluster.bucket.faults.is_down = false;
  cluster.world.run_for(15 * second_us);
  EXPECT_THAT(cluster.problems(1), Contains(testing::AllOf(HasSubstr("the store is ahead"), HasSubstr("plain-0"))));
  EXPECT_FALSE(cluster.keys_holding(written.at("plain").values.at(4)).empty());
}

}  // namespace
}  // namespace moldau::tiers::test
