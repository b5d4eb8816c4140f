// Replica moves between log directories: under load, canceled, and interrupted by restarts and power loss.
#include "replicas/directories/log_directories_for_test.h"

namespace moldau::replicas {

using namespace server;

namespace {

TEST(ReplicaMoves, a_move_keeps_every_record_while_producers_append) {
  for (uint64_t seed = 0; seed < 12; ++seed) {
    Machine machine(seed);
    std::string target;
    machine.run([&](TestBroker& broker) -> task<void> {
      co_await create(broker, "t", 1, {{"segment.bytes", "1048576"}});
      target = directory_of(broker, "t", 0) == "/a" ? "/b" : "/a";
      for (int i = 0; i < 20; ++i) EXPECT_EQ(co_await produce(broker, "t", 0, std::string(1000, 'x')), ErrorCode::none);
      EXPECT_EQ(co_await move_replica(broker, "t", 0, target), ErrorCode::none);
      EXPECT_EQ(co_await move_replica(broker, "t", 0, target), ErrorCode::none) << "repeating the request must succeed";
      for (int i = 0; i < 30; ++i)
        EXPECT_EQ(co_await produce(broker, "t", 0, std::string(1000, 'y')), ErrorCode::none) << "seed " << seed;
      co_await wait_for_moves(broker);
      co_await runtime::sleep_ms(500);  // the controller is notified asynchronously
      EXPECT_EQ(directory_of(broker, "t", 0), target);
      EXPECT_EQ(assigned_directory_of(broker, "t", 0), target);
      EXPECT_EQ(find(broker, "t", 0)->log().log_end_offset(), Offset(50));
      EXPECT_EQ(co_await produce(broker, "t", 0, "z"), ErrorCode::none);
      EXPECT_EQ(find(broker, "t", 0)->log().high_watermark(), Offset(51));
    });
    machine.run([&](TestBroker& broker) -> task<void> {
      EXPECT_EQ(directory_of(broker, "t", 0), target);
      EXPECT_EQ(find(broker, "t", 0)->log().log_end_offset(), Offset(51));
      co_return;
    });
  }
}

// A follower that was the leader in between names an epoch without records. Only a later epoch tells where that ends.
TEST(ReplicaMoves, a_leader_keeps_its_epoch_although_it_has_no_records) {
  for (const int records : {0, 3}) {
    SCOPED_TRACE(records);
    Machine machine;
    machine.run([&](TestBroker& broker) -> task<void> {
      co_await create(broker, "t", 1);
      for (int i = 0; i < records; ++i) EXPECT_EQ(co_await produce(broker, "t", 0, "x"), ErrorCode::none);
    });
    machine.run([&](TestBroker& broker) -> task<void> {
      const std::string target = directory_of(broker, "t", 0) == "/a" ? "/b" : "/a";
      EXPECT_EQ(co_await move_replica(broker, "t", 0, target), ErrorCode::none);
      co_await wait_for_moves(broker);
      EXPECT_EQ(directory_of(broker, "t", 0), target);
      Partition& leader = *find(broker, "t", 0);
      EXPECT_GT(leader.leader_epoch(), 0);
      for (int32_t epoch = 0; epoch <= leader.leader_epoch(); ++epoch) {
        const auto end = leader.log().end_offset_for_epoch(LeaderEpoch(epoch));
        EXPECT_TRUE(end && end->end_offset == Offset(records)) << "epoch " << epoch;
      }
    });
  }
}

TEST(ReplicaMoves, move_does_not_reorder_producer_batches) {
  for (uint64_t seed = 0; seed < 30; ++seed) {
    Machine machine(seed, 1);
    machine.run([&](TestBroker& broker) -> task<void> {
      co_await create(broker, "t", 1);
      const std::string target = directory_of(broker, "t", 0) == "/a" ? "/b" : "/a";
      int errors = 0;
      int32_t sequence = 0;
      EXPECT_EQ(co_await move_replica(broker, "t", 0, target), ErrorCode::none);
      runtime::Scope requests;
      const int64_t deadline_us = runtime::Shard::current().now_us() + 10'000'000;
      while (runtime::Shard::current().now_us() < deadline_us && directory_of(broker, "t", 0) != target) {
        while (requests.running() < 5) requests.spawn(produce_idempotent(broker, sequence++, errors));
        co_await runtime::yield();
      }
      co_await requests.join();
      EXPECT_EQ(directory_of(broker, "t", 0), target);
      EXPECT_EQ(errors, 0) << "seed " << seed;
    });
  }
}

TEST(ReplicaMoves, move_is_visible_can_be_canceled_and_resumes_after_restart) {
  Machine machine;
  std::string from;
  std::string target;
  machine.run([&](TestBroker& broker) -> task<void> {
    co_await create(broker, "t", 1);
    from = directory_of(broker, "t", 0);
    target = from == "/a" ? "/b" : "/a";
    for (int i = 0; i < 100; ++i) EXPECT_EQ(co_await produce(broker, "t", 0, std::string(1000, 'x')), ErrorCode::none);
    co_await set_move_throttle_rate(broker, "1000");
    EXPECT_EQ(co_await move_replica(broker, "t", 0, target), ErrorCode::none);
    co_await runtime::sleep_ms(2000);
    protocol::DescribeLogDirsRequest request;
    request.topics.reset();
    const auto response = co_await broker.send<protocol::DescribeLogDirsResponse>(request);
    int future_replica_count = 0;
    for (const auto& directory : response.results)
      for (const auto& topic : directory.topics)
        for (const auto& partition : topic.partitions) {
          if (!partition.is_future_key) continue;
          ++future_replica_count;
          EXPECT_EQ(directory.log_dir, target);
          EXPECT_GT(partition.offset_lag, 0);
          EXPECT_LT(partition.offset_lag, 100);
          EXPECT_GT(partition.partition_size, 0);
        }
    EXPECT_EQ(future_replica_count, 1);
    EXPECT_EQ(co_await move_replica(broker, "t", 0, from), ErrorCode::none)
        << "requesting the current directory cancels the move";
    co_await wait_for_moves(broker);
    EXPECT_EQ(directory_of(broker, "t", 0), from);
    EXPECT_EQ(co_await move_replica(broker, "t", 0, target), ErrorCode::none);
    co_await runtime::sleep_ms(2000);
    EXPECT_EQ(directory_of(broker, "t", 0), from);
  });
  machine.run([&](TestBroker& broker) -> task<void> {
    EXPECT_EQ(directory_of(broker, "t", 0), from);
    co_await set_move_throttle_rate(broker, "100000000");
    co_await wait_for_moves(broker);
    EXPECT_EQ(directory_of(broker, "t", 0), target);
    EXPECT_EQ(find(broker, "t", 0)->log().log_end_offset(), Offset(100));
  });
}

TEST(ReplicaMoves, a_move_continues_as_soon_as_its_throttle_is_raised) {
  Machine machine;
  machine.run([&](TestBroker& broker) -> task<void> {
    co_await create(broker, "t", 1);
    const std::string target = directory_of(broker, "t", 0) == "/a" ? "/b" : "/a";
    for (int i = 0; i < 20; ++i) EXPECT_EQ(co_await produce(broker, "t", 0, std::string(1000, 'x')), ErrorCode::none);
    co_await set_move_throttle_rate(broker, "1");
    EXPECT_EQ(co_await move_replica(broker, "t", 0, target), ErrorCode::none);
    co_await runtime::sleep_ms(2000);
    EXPECT_NE(directory_of(broker, "t", 0), target);
    co_await set_move_throttle_rate(broker, "100000000");
    co_await runtime::sleep_ms(2000);
    EXPECT_EQ(directory_of(broker, "t", 0), target);
  });
}

TEST(ReplicaMoves, deleting_topic_deletes_its_future_log) {
  Machine machine;
  machine.run([&](TestBroker& broker) -> task<void> {
    co_await create(broker, "t", 1);
    const std::string target = directory_of(broker, "t", 0) == "/a" ? "/b" : "/a";
    for (int i = 0; i < 100; ++i) EXPECT_EQ(co_await produce(broker, "t", 0, std::string(1000, 'x')), ErrorCode::none);
    co_await set_move_throttle_rate(broker, "1000");
    EXPECT_EQ(co_await move_replica(broker, "t", 0, target), ErrorCode::none);
    protocol::DeleteTopicsRequest request;
    request.topics.emplace_back().name = "t";
    const auto deleted = co_await broker.send<protocol::DeleteTopicsResponse>(std::move(request));
    EXPECT_EQ(deleted.responses.at(0).error_code, ErrorCode::none);
    co_await runtime::sleep_ms(100);  // the directories are renamed in the background
    for (const char* directory : {"/a", "/b"}) {
      const auto entries = co_await broker.broker().replicas.environment.files().list(directory);
      for (const auto& entry : *entries)
        EXPECT_FALSE(entry.is_directory && !entry.name.ends_with("-delete")) << directory << "/" << entry.name;
    }
  });
}

TEST(ReplicaMoves, invalid_moves_are_rejected) {
  Machine machine;
  machine.run([&](TestBroker& broker) -> task<void> {
    co_await create(broker, "t", 1);
    EXPECT_EQ(co_await move_replica(broker, "t", 0, "/nowhere"), ErrorCode::log_dir_not_found);
    EXPECT_EQ(co_await move_replica(broker, "t", 7, "/a"), ErrorCode::unknown_topic_or_partition);
    EXPECT_EQ(co_await move_replica(broker, std::string(240, 'x'), 0, "/a"), ErrorCode::invalid_topic_exception);
  });
}

// After a power loss during a move, the partition has exactly one current log, with every acknowledged and flushed
// record.
TEST(ReplicaMoves, power_loss_during_move_loses_no_records) {
  for (uint64_t seed = 0; seed < 40; ++seed) {
    Machine machine(seed);
    int acknowledged = 0;
    bool should_crash = false;
    const int records_before_crash = 3 + static_cast<int>(seed % 17);
    machine.run_and_crash(
        [&](TestBroker& broker) -> task<void> {
          co_await create(broker, "t", 1, {{"flush.messages", "1"}});
          const std::string target = directory_of(broker, "t", 0) == "/a" ? "/b" : "/a";
          for (int i = 0; i < 5; ++i, ++acknowledged) EXPECT_EQ(co_await produce(broker, "t", 0, "x"), ErrorCode::none);
          EXPECT_EQ(co_await move_replica(broker, "t", 0, target), ErrorCode::none);
          for (int i = 0; i < records_before_crash; ++i, ++acknowledged)
            EXPECT_EQ(co_await produce(broker, "t", 0, "y"), ErrorCode::none);
          should_crash = true;
          co_await runtime::sleep_ms(1'000'000);
        },
        should_crash);
    machine.run([&](TestBroker& broker) -> task<void> {
      EXPECT_NE(find(broker, "t", 0), nullptr) << "seed " << seed;
      if (find(broker, "t", 0) == nullptr) co_return;
      EXPECT_GE(find(broker, "t", 0)->log().log_end_offset(), Offset(acknowledged)) << "seed " << seed;
      co_await wait_for_moves(broker);
      int log_count = 0;
      for (int tries = 0; tries < 100 && log_count != 1; ++tries) {  // the old log is deleted after its last read
        co_await runtime::sleep_ms(10);
        log_count = 0;
        for (const char* path : {"/a/t-0", "/b/t-0"})
          if (co_await broker.broker().replicas.environment.files().status(path)) ++log_count;
      }
      EXPECT_EQ(log_count, 1) << "seed " << seed;
      EXPECT_EQ(co_await produce(broker, "t", 0, "z"), ErrorCode::none);
    });
  }
}

// A power loss may drop the tail of one future log segment but keep the next segment. Resuming the move from the end of
// that future log would leave an offset gap.
TEST(ReplicaMoves, future_log_is_rebuilt_after_power_loss) {
  constexpr int32_t records = 30;
  Machine machine;
  bool should_crash = false;
  std::string target;
  machine.run_and_crash(
      [&](TestBroker& broker) -> task<void> {
        co_await create(broker, "t", 1, {{"segment.bytes", "1048576"}, {"flush.messages", "1"}});
        for (int32_t i = 0; i < records; ++i)
          EXPECT_EQ(co_await produce(broker, "t", 0, std::string(100'000, 'x')), ErrorCode::none);
        target = directory_of(broker, "t", 0) == "/a" ? "/b" : "/a";
        co_await set_move_throttle_rate(broker, "1000000");
        EXPECT_EQ(co_await move_replica(broker, "t", 0, target), ErrorCode::none);
        co_await runtime::sleep_ms(2000);
        should_crash = true;
        co_await runtime::sleep_ms(1'000'000);
      },
      should_crash);
  std::vector<std::string> segments;
  for (const std::string& file : machine.node.disk.files(target))
    if (file.find("-future/") != std::string::npos && file.ends_with(".log")) segments.push_back(file);
  ASSERT_GE(segments.size(), 2u);
  const auto first_segment_records = static_cast<uint64_t>(std::stoll(segments[1].substr(segments[1].rfind('/') + 1)));
  runtime::simulated::InodePtr first;
  ASSERT_EQ(machine.node.disk.find(segments[0], first), 0);
  ASSERT_EQ(machine.node.disk.truncate(*first, first->cached.size() / first_segment_records * 3, 0), 0);
  machine.run([&](TestBroker& broker) -> task<void> {
    co_await set_move_throttle_rate(broker, "100000000");
    co_await wait_for_moves(broker);
    EXPECT_EQ(directory_of(broker, "t", 0), target);
    storage::Log& log = find(broker, "t", 0)->log();
    EXPECT_EQ(log.log_end_offset(), Offset(records));
    for (int32_t i = 0; i < records; ++i) {
      const auto read = co_await log.read(Offset(i), 1, true, storage::ReadIsolation::log_end);
      EXPECT_TRUE(read && read->first_batch_offset == Offset(i)) << "offset " << i;
    }
  });
}

}  // namespace
}  // namespace moldau::replicas
