// Tests in which one node has corrupt files, a slow disk, or a misrouted address. sim/sweep has many more corruption
// cases.
#include <array>

#include "base/crc32c.h"
#include "client/admin/nodes.h"
#include "client/admin/reassignments.h"
#include "client/session_reader_for_test.h"
#include "quorum/raft/quorum_state.h"
#include "server/cluster_for_test.h"
#include "server/orders_for_test.h"
#include "storage/seal.h"

namespace moldau::server {
namespace {

using runtime::simulated::Disk;
using runtime::simulated::InodePtr;
using Volume = std::map<std::string, Bytes>;

Volume snapshot_disk(const Disk& disk) {
  Volume volume;
  for (const std::string& path : disk.files("/data")) {
    InodePtr file;
    EXPECT_EQ(disk.find(path, file), 0);
    volume[path] = file->cached;
  }
  return volume;
}

// Restores the disk's files to `volume`. Rewrites only the files that differ, so that the run file of a crashed process
// remains valid.
void restore(Disk& disk, const Volume& volume) {
  const Volume before = snapshot_disk(disk);
  for (const auto& [path, bytes] : before) {
    if (!volume.contains(path)) (void)disk.remove(path);
    (void)disk.remove(path.substr(0, path.rfind('/')));  // succeeds only if the directory is now empty
  }
  for (const auto& [path, bytes] : volume) {
    if (before.contains(path) && before.at(path) == bytes) continue;
    InodePtr file;
    (void)disk.create_directories(path.substr(0, path.rfind('/')));
    ASSERT_EQ(disk.open(path, runtime::OpenMode::truncate, 0, file), 0);
    ASSERT_EQ(disk.write(*file, 0, bytes, 0), 0);
  }
}

struct ThreeNodeWorld {
  static constexpr int64_t second_us = TestCluster::second_us;
  static constexpr auto segment = "/data/orders-0/00000000000000000000.log";

  explicit ThreeNodeWorld(TestCluster::Controllers controllers,
                          std::vector<std::pair<std::string, std::string>> configs = {}, uint64_t seed = 1)
      : cluster(3, seed, "log.cleaner.backoff.ms=200\n", controllers) {
    for (const int id : {1, 2, 3}) cluster.machine(id).disk.max_preallocation_bytes = 4096;
    EXPECT_TRUE(cluster.run_until_ready());
    configs.emplace_back("min.insync.replicas", "2");
    cluster.run_client([&](Cluster& client) -> task<void> {
      co_await create_orders_topic(client, 3, 1, configs);
      if (configs.size() == 1) co_await produce(client, 0, 10, sent);
    });
    cluster.world.run_for(second_us);
  }

  void stop(std::initializer_list<int> ids) {
    for (const int id : ids) {
      cluster.request_stop(id);
      EXPECT_TRUE(cluster.world.run_until([&] { return !cluster.machine(id).is_running(); }, 60 * second_us));
    }
  }
  void start(std::initializer_list<int> ids) {
    for (const int id : ids) cluster.start(id);
    EXPECT_TRUE(cluster.run_until_ready());
  }
  void modify_disk(int id, const std::function<void(Volume&)>& corrupt) {
    Volume volume = snapshot_disk(cluster.machine(id).disk);
    corrupt(volume);
    restore(cluster.machine(id).disk, volume);
  }
  [[nodiscard]] bool reports_problem(int id, std::string_view fragment) {
    const auto matches = [fragment](const std::string& problem) { return problem.contains(fragment); };
    return cluster.world.run_until([&] { return std::ranges::any_of(cluster.problems(id), matches); }, 60 * second_us);
  }
  void expect_no_data_loss(size_t isr_size) {
    cluster.run_client([&](Cluster& client) -> task<void> {
      co_await wait_for_isr(client, isr_size);
      EXPECT_EQ(co_await read_all(client, sent.acknowledged.size()), sent.acknowledged);
    });
  }
  [[nodiscard]] int active_controller() {
    int id = -1;
    cluster.run_client([&](Cluster& client) -> task<void> {
      if (const auto quorum = co_await client::describe_quorum(client)) id = quorum->leader_id;
    });
    return id;
  }

  TestCluster cluster;
  ProduceResults sent;
};

void truncate_segment_to_half(Volume& volume) {
  volume.at(ThreeNodeWorld::segment).resize(volume.at(ThreeNodeWorld::segment).size() / 2);
}

void expect_last_to_stop_repaired(const std::function<void(Volume&)>& corrupt) {
  ThreeNodeWorld world(TestCluster::Controllers::dedicated);
  world.stop({1, 2, 3});
  world.modify_disk(3, corrupt);
  world.start({3});
  EXPECT_TRUE(world.reports_problem(3, "waiting for a leader"));
  world.start({1, 2});
  world.expect_no_data_loss(3);
  EXPECT_EQ(snapshot_disk(world.cluster.machine(3).disk).at(world.segment),
            snapshot_disk(world.cluster.machine(2).disk).at(world.segment));
}

TEST(CorruptNode, last_broker_to_stop_does_not_lead_with_truncated_segment) {
  expect_last_to_stop_repaired(truncate_segment_to_half);
}

// In the ISR it can become the last eligible replica, which a crash must not leave marked as corrupt.
void expect_sealed_as_intact_in_isr(ThreeNodeWorld& world, int id) {
  world.cluster.run_client([](Cluster& client) { return wait_for_isr(client, 3); });
  const auto seal =
      storage::decode_seal(as_text(snapshot_disk(world.cluster.machine(id).disk).at("/data/.moldau_seal")));
  EXPECT_FALSE(seal.value().find("orders", 0)->log.corruption.is_corrupt());
}

TEST(CorruptNode, withdrawn_replica_is_sealed_as_intact_before_rejoining_isr) {
  ThreeNodeWorld world(TestCluster::Controllers::dedicated);
  world.stop({1, 2, 3});
  world.modify_disk(3, truncate_segment_to_half);
  world.start({3});
  EXPECT_TRUE(world.reports_problem(3, "waiting for a leader"));
  world.start({1, 2});
  expect_sealed_as_intact_in_isr(world, 3);
}

TEST(CorruptNode, replica_that_was_not_eligible_is_sealed_as_intact_before_rejoining_isr) {
  ThreeNodeWorld world(TestCluster::Controllers::dedicated);
  world.stop({3});
  world.modify_disk(3, [&](Volume& volume) { volume.at(world.segment).clear(); });
  world.start({3});
  expect_sealed_as_intact_in_isr(world, 3);
}

TEST(CorruptNode, last_broker_to_stop_does_not_lead_without_partition_directory) {
  expect_last_to_stop_repaired(
      [](Volume& volume) { std::erase_if(volume, [](const auto& file) { return file.first.contains("orders-0"); }); });
}

TEST(CorruptNode, followers_keep_committed_records_that_leader_silently_lost) {
  ThreeNodeWorld world(TestCluster::Controllers::dedicated);
  world.stop({1, 2, 3});
  world.modify_disk(3, [](Volume& volume) {
    truncate_segment_to_half(volume);
    Bytes& file = volume.at("/data/.moldau_seal");
    storage::DirectorySeal seal = storage::decode_seal(as_text(file)).value();
    seal.entries.clear();
    file = to_bytes(storage::encode_seal(seal));
  });
  world.start({3});
  world.start({1, 2});
  // Node 1 shut down first, so it is not an eligible leader replica.
  EXPECT_TRUE(world.reports_problem(1, "refusing to truncate. This replica cannot be elected"));
  EXPECT_TRUE(world.reports_problem(2, "refusing to truncate. Stop node 3"));
  world.stop({3});
  world.start({3});
  world.expect_no_data_loss(3);
}

TEST(CorruptNode, cluster_recovers_when_two_of_three_crashed_nodes_restart) {
  for (const int absent : {1, 2, 3}) {
    ThreeNodeWorld world(TestCluster::Controllers::every_broker);
    for (const int id : {1, 2, 3}) world.cluster.kill(id);
    world.start({absent % 3 + 1, (absent + 1) % 3 + 1});
    world.cluster.world.run_for(15 * TestCluster::second_us);
    world.expect_no_data_loss(2);
  }
}

// No checkpoint covers the last records, and the replica that has lost them can reach no other for a minute.
TEST(CorruptNode, crashed_replica_without_its_last_records_does_not_lead_while_the_others_are_away) {
  for (const int damaged : {1, 2, 3}) {
    SCOPED_TRACE(damaged);
    ThreeNodeWorld world(TestCluster::Controllers::dedicated);
    world.cluster.world.run_for(10 * world.second_us);
    const size_t checkpointed = snapshot_disk(world.cluster.machine(damaged).disk).at(world.segment).size();
    world.cluster.run_client([&](Cluster& client) { return produce(client, 10, 3, world.sent); });
    for (const int id : {1, 2, 3}) world.cluster.kill(id);
    world.modify_disk(damaged, [&](Volume& volume) { volume.at(world.segment).resize(checkpointed); });
    world.cluster.start(damaged);
    world.cluster.world.run_for(60 * world.second_us);
    world.start({damaged % 3 + 1, (damaged + 1) % 3 + 1});
    world.expect_no_data_loss(3);
  }
}

TEST(CorruptNode, compacted_log_missing_segment_manifest_and_seal_is_repaired) {
  ThreeNodeWorld world(TestCluster::Controllers::dedicated,
                       {{"cleanup.policy", "compact"}, {"segment.ms", "100"}, {"min.compaction.lag.ms", "3600000"}});
  world.cluster.run_client([](Cluster& client) -> task<void> {
    client::Producer producer(client, {.linger_ms = 0});
    for (const std::string_view key : {"a", "b", "c"}) {
      EXPECT_TRUE(co_await producer.send({.topic = topic, .partition = 0, .key = to_bytes(key)}, [](const auto&) {}));
      co_await producer.flush();
      co_await runtime::sleep_ms(500);
    }
    co_await producer.close();
  });
  world.stop({3});
  const std::string middle = "/data/orders-0/00000000000000000001.log";
  world.modify_disk(3, [&](Volume& volume) {
    for (const char* file : {middle.c_str(), "/data/orders-0/moldau.manifest", "/data/.moldau_seal"})
      EXPECT_EQ(volume.erase(file), 1U) << file;
  });
  world.start({3});
  world.cluster.run_client([](Cluster& client) { return wait_for_isr(client, 3); });
  const auto records_of = [&](int id) {
    std::string records;
    for (const auto& [path, bytes] : snapshot_disk(world.cluster.machine(id).disk))
      if (path.contains("orders-0") && path.ends_with(".log")) records += as_text(bytes);
    return records;
  };
  EXPECT_EQ(records_of(3), records_of(1));
}

// Returns a world whose stopped nodes have three segments with one record each.
std::unique_ptr<ThreeNodeWorld> stopped_with_three_segments() {
  auto world = std::make_unique<ThreeNodeWorld>(
      TestCluster::Controllers::dedicated, std::vector<std::pair<std::string, std::string>>{{"segment.ms", "100"}});
  world->cluster.run_client([&](Cluster& client) { return produce(client, 0, 3, world->sent, 500); });
  world->stop({1, 2, 3});
  return world;
}

// Node 3 is alone in the ISR, and finds these files missing when its log wakes.
std::unique_ptr<ThreeNodeWorld> with_lone_leader_that_lost(std::initializer_list<const char*> files) {
  auto world = stopped_with_three_segments();
  world->start({1, 2, 3});
  world->expect_no_data_loss(3);
  world->stop({1, 2});
  world->cluster.world.run_for(120 * TestCluster::second_us);
  world->modify_disk(3, [&](Volume& volume) {
    for (const char* file : files) EXPECT_EQ(volume.erase(file), 1U);
  });
  world->cluster.run_client([](Cluster& client) -> task<void> {
    const auto metadata = co_await client.topic(topic);
    client::SessionReader reader((co_await client.broker(3)).value(), **metadata);
    (void)co_await reader.fetch(1000);
  });
  return world;
}

// Its log start offset would make consumers skip those records, and the other replicas delete them.
TEST(CorruptNode, lone_leader_without_its_first_segment_resigns) {
  const auto world = with_lone_leader_that_lost({ThreeNodeWorld::segment});
  EXPECT_TRUE(world->reports_problem(3, "waiting for a leader"));
  world->start({1, 2});
  world->expect_no_data_loss(3);
}

TEST(CorruptNode, followers_keep_the_records_before_a_leaders_unexplained_start) {
  const auto world = with_lone_leader_that_lost({ThreeNodeWorld::segment, "/data/orders-0/moldau.manifest"});
  world->start({1, 2});
  world->cluster.world.run_for(20 * TestCluster::second_us);
  world->expect_no_data_loss(3);
}

TEST(CorruptNode, no_replica_is_erased_for_a_gap_that_all_have) {
  const auto world = stopped_with_three_segments();
  std::map<int, InodePtr> first_segments;
  for (const int id : {1, 2, 3}) {
    world->modify_disk(id, [](Volume& volume) {
      std::erase_if(volume, [](const auto& file) {
        return file.first.contains("orders-0/00000000000000000001.") || file.first.contains("orders-0/moldau.");
      });
    });
    ASSERT_EQ(world->cluster.machine(id).disk.find(world->segment, first_segments[id]), 0);
  }
  world->sent.acknowledged.erase(1);
  world->start({1, 2, 3});
  world->cluster.world.run_for(20 * TestCluster::second_us);
  world->expect_no_data_loss(3);
  for (const auto& [id, before] : first_segments) {
    InodePtr now;
    ASSERT_EQ(world->cluster.machine(id).disk.find(world->segment, now), 0);
    EXPECT_EQ(now, before) << id;
    EXPECT_THAT(world->cluster.problems(id), testing::IsEmpty());
  }
}

TEST(CorruptNode, two_corrupt_replicas_are_erased_one_after_the_other) {
  const auto world = stopped_with_three_segments();
  for (const int id : {1, 2}) {
    world->modify_disk(id, [](Volume& volume) { volume.erase("/data/orders-0/00000000000000000001.log"); });
    world->cluster.machine(id).disk_faults.sync_us = 300'000;  // prolongs the repair
  }
  world->start({1, 2, 3});
  const auto is_erased = [&](int id) {
    InodePtr last;
    return world->cluster.machine(id).disk.find("/data/orders-0/00000000000000000002.log", last) != 0;
  };
  EXPECT_FALSE(
      world->cluster.world.run_until([&] { return is_erased(1) && is_erased(2); }, 60 * TestCluster::second_us));
  world->expect_no_data_loss(3);
}

TEST(CorruptNode, a_replica_that_missed_a_tombstone_replicates_the_log_from_its_start) {
  ThreeNodeWorld world(TestCluster::Controllers::dedicated, {{"cleanup.policy", "compact"},
                                                             {"delete.retention.ms", "1000"},
                                                             {"segment.ms", "100"},
                                                             {"min.cleanable.dirty.ratio", "0"}});
  const auto write = [&](std::string key, std::optional<Bytes> value) {
    world.cluster.run_client([&](Cluster& client) -> task<void> {
      client::Producer producer(client, {.linger_ms = 0});
      EXPECT_TRUE(co_await producer.send({.topic = topic, .partition = 0, .key = to_bytes(key), .value = value},
                                         [](const auto&) {}));
      co_await producer.flush();
      co_await producer.close();
    });
    world.cluster.world.run_for(2 * TestCluster::second_us);
  };
  const auto has_deleted_value = [&](int id) {
    return std::ranges::any_of(snapshot_disk(world.cluster.machine(id).disk), [](const auto& file) {
      return file.first.ends_with(".log") && as_text(file.second).contains("deleted value");
    });
  };
  write("deleted", to_bytes(std::string_view("deleted value")));
  world.stop({3});
  ASSERT_TRUE(has_deleted_value(3));
  write("deleted", std::nullopt);
  for (int i = 0; i < 5; ++i) write("other", to_bytes(std::string_view("value")));
  ASSERT_FALSE(has_deleted_value(1));
  world.start({3});
  world.expect_no_data_loss(3);
  world.cluster.world.run_for(5 * TestCluster::second_us);
  EXPECT_FALSE(has_deleted_value(3));
}

TEST(CorruptNode, an_unclean_election_revives_a_partition_whose_only_replica_was_lost) {
  TestCluster cluster(1);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client([](Cluster& client) { return create_orders_topic(client, 1); });
  cluster.kill(1);
  restore(cluster.machine(1).disk, {});
  cluster.start(1);
  ASSERT_TRUE(cluster.run_until_ready());
  ProduceResults sent;
  cluster.run_client([&](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::elect_leaders(client, client::ElectionType::unclean,
                                               std::vector<client::TopicPartition>{{topic, 0}}));
    co_await leader_of(client);
    co_await produce(client, 0, 1, sent);
  });
  EXPECT_EQ(sent.acknowledged.size(), 1U);
}

TEST(CorruptNode, volume_from_another_installation_is_rejected) {
  ThreeNodeWorld earlier(TestCluster::Controllers::every_broker, {}, 2);
  earlier.stop({3});
  ThreeNodeWorld world(TestCluster::Controllers::every_broker);
  world.stop({3});
  restore(world.cluster.machine(3).disk, snapshot_disk(earlier.cluster.machine(3).disk));
  world.cluster.start(3);
  world.cluster.world.run_for(10 * TestCluster::second_us);
  ASSERT_NE(world.cluster.starting_node(3), nullptr);
  EXPECT_TRUE(world.cluster.starting_node(3)->not_ready_reason().contains("a volume from another installation"));
  world.expect_no_data_loss(2);
}

TEST(CorruptNode, rolled_back_voter_does_not_elect_lagging_voter) {
  ThreeNodeWorld world(TestCluster::Controllers::every_broker);
  world.stop({1});
  const Volume older = snapshot_disk(world.cluster.machine(3).disk);
  world.cluster.run_client([](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::create_topic(client, {.name = "meanwhile", .partitions = 1, .replication_factor = 2}));
  });
  world.cluster.world.run_for(TestCluster::second_us);
  world.stop({2, 3});
  restore(world.cluster.machine(3).disk, older);
  for (const int id : {1, 3}) world.cluster.start(id);
  world.cluster.world.run_for(3 * TestCluster::second_us);
  world.start({2});
  world.cluster.run_client([](Cluster& client) -> task<void> {
    EXPECT_EQ((co_await client.metadata(std::vector<std::string>{"meanwhile"}))->topics.at(0).partitions.size(), 1U);
  });
}

// A starting voter rewrites a lost quorum-state from its seal. That must not replace the state of a later election.
TEST(CorruptNode, quorum_state_never_goes_back_while_a_voter_starts) {
  const std::string path = "/data/__cluster_metadata-0/quorum-state";
  for (const int64_t delay_ms : {0, 300, 600, 900, 1200, 1500}) {
    SCOPED_TRACE(delay_ms);
    ThreeNodeWorld world(TestCluster::Controllers::every_broker);
    world.stop({1, 2, 3});
    world.modify_disk(1, [&](Volume& volume) { EXPECT_EQ(volume.erase(path), 1U); });
    auto& machine = world.cluster.machine(1);
    machine.disk_faults.sync_us = 300'000;
    world.cluster.start(1);
    world.cluster.world.run_for(delay_ms * 1000);
    for (const int id : {2, 3}) world.cluster.start(id);
    int32_t epoch = -1;
    const auto has_gone_back = [&] {
      InodePtr file;
      if (machine.disk.find(path, file) != 0) return false;
      const auto state = raft::read_quorum_state(as_text(file->cached));
      return !state || state->leader_epoch < std::exchange(epoch, state->leader_epoch);
    };
    EXPECT_FALSE(world.cluster.world.run_until(has_gone_back, 10 * world.second_us));
    machine.disk_faults.sync_us = 0;
    world.expect_no_data_loss(3);
  }
}

TEST(CorruptNode, final_seal_covers_shutdown_producer_snapshot) {
  ThreeNodeWorld world(TestCluster::Controllers::dedicated);
  world.stop({3});
  const Volume volume = snapshot_disk(world.cluster.machine(3).disk);
  const storage::DirectorySeal seal = storage::decode_seal(as_text(volume.at("/data/.moldau_seal"))).value();
  EXPECT_EQ(seal.find("orders", 0)->log.snapshot,
            (storage::SnapshotDigest{Offset(10), crc32c(volume.at("/data/orders-0/00000000000000000010.snapshot"))}));
}

TEST(CorruptNode, a_starting_broker_outlasts_the_failure_of_the_active_controllers_disk) {
  for (const std::string_view status : {"registering", "opening its logs"}) {
    SCOPED_TRACE(status);
    ThreeNodeWorld world(TestCluster::Controllers::every_broker);
    const int active = world.active_controller(), starting = active % 3 + 1;
    world.stop({starting});
    world.cluster.start(starting);
    ASSERT_TRUE(world.cluster.world.run_until(
        [&] {
          Node* node = world.cluster.starting_node(starting);
          return node != nullptr && node->not_ready_reason().contains(status);
        },
        30 * world.second_us));
    world.cluster.machine(active).disk_faults.directories["/data"] = runtime::simulated::DirectoryFault::failed;
    EXPECT_TRUE(world.cluster.world.run_until([&] { return world.cluster.is_ready(starting); }, 60 * world.second_us));
  }
}

TEST(CorruptNode, node_without_room_for_its_metadata_log_hands_over_its_roles) {
  ThreeNodeWorld world(TestCluster::Controllers::every_broker);
  const int full = world.active_controller();
  world.cluster.machine(full).disk.capacity_bytes = 0;  // another program has taken the reserve and the ballast
  int attempts = 0;
  world.cluster.world.set_trace_sink([&](const std::string& event) { attempts += event.contains("quorum-state"); });
  world.cluster.run_client([](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::create_topic(client, {.name = "new", .partitions = 3, .replication_factor = 3}));
  });
  const auto expect_isr_after_session = [&](auto matcher) {
    world.cluster.world.run_for(9 * world.second_us);
    world.cluster.run_client([&](Cluster& client) -> task<void> {
      const auto metadata = co_await client.metadata(std::vector<std::string>{"new"});
      for (const auto& partition : metadata.value().topics.at(0).partitions) EXPECT_THAT(partition.isr_nodes, matcher);
    });
  };
  expect_isr_after_session(testing::UnorderedElementsAre(full % 3 + 1, (full + 1) % 3 + 1));
  world.cluster.world.set_trace_sink(nullptr);
  EXPECT_LT(attempts, 200) << "it retries without a pause";
  EXPECT_TRUE(world.reports_problem(full, "is full"));
  world.cluster.machine(full).disk.capacity_bytes = UINT64_MAX;
  expect_isr_after_session(testing::SizeIs(3));
  EXPECT_THAT(world.cluster.problems(full), testing::IsEmpty());
}

TEST(CorruptNode, append_that_finds_no_room_after_the_next_election_is_repeated_there) {
  ThreeNodeWorld world(TestCluster::Controllers::every_broker);
  auto& machine = world.cluster.machine(world.active_controller());
  machine.disk.capacity_bytes = 0;
  machine.disk_faults.deferred = 1;
  machine.disk_faults.max_latency_us = 1'000'000;
  world.cluster.run_client([](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::create_topic(client, {.name = "new", .partitions = 1, .replication_factor = 1}));
  });
}

TEST(CorruptNode, controller_with_slow_disk_resigns_and_reports_it) {
  ThreeNodeWorld world(TestCluster::Controllers::every_broker);
  const int slow = world.active_controller();
  world.cluster.machine(slow).disk_faults.sync_us = 2'500'000;
  world.cluster.spawn_client([](Cluster& client) -> task<void> {
    for (const char* name : {"a", "b", "c"})
      (void)co_await client::create_topic(client, {.name = name, .partitions = 1, .replication_factor = 1});
  });
  EXPECT_TRUE(world.reports_problem(slow, "check that disk"));
  world.cluster.world.run_for(20 * TestCluster::second_us);
  const int successor = world.active_controller();
  EXPECT_TRUE(successor > 0 && successor != slow) << successor;
}

TEST(CorruptNode, wiped_voter_that_reaches_only_itself_does_not_create_new_cluster) {
  ThreeNodeWorld world(TestCluster::Controllers::every_broker);
  const auto host = [&](int id) { return world.cluster.machine(id).host; };
  world.cluster.kill(1);
  world.cluster.world.replace_disk(world.cluster.machine(1));
  for (const int other : {2, 3}) world.cluster.world.wire().misdirect(host(1), host(other), host(1));
  world.cluster.start(1);
  world.cluster.world.run_for(10 * TestCluster::second_us);
  world.cluster.world.wire().clear_misdirections();
  ASSERT_TRUE(world.cluster.run_until_ready());
  world.expect_no_data_loss(3);
}

TEST(CorruptNode, voters_reconnect_after_reaching_wrong_nodes) {
  ThreeNodeWorld world(TestCluster::Controllers::every_broker);
  world.stop({1, 2, 3});
  const auto host = [&](int id) { return world.cluster.machine((id - 1) % 3 + 1).host; };
  for (const int id : {1, 2, 3}) {
    world.cluster.world.wire().misdirect(host(id), host(id + 1), host(id + 2));
    world.cluster.world.wire().misdirect(host(id), host(id + 2), host(id + 1));
    world.cluster.start(id);
  }
  world.cluster.world.run_for(10 * TestCluster::second_us);
  world.cluster.world.wire().clear_misdirections();
  ASSERT_TRUE(world.cluster.run_until_ready());
  world.expect_no_data_loss(3);
}

}  // namespace
}  // namespace moldau::server
