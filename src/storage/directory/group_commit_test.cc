#include "storage/directory/group_commit.h"

#include <gtest/gtest.h>

#include "storage/log/log_for_test.h"

namespace moldau::storage::test {
namespace {

struct Member : CommitMember {
  explicit Member(Log& log) : log_(log) {}
  [[nodiscard]] std::shared_ptr<Log> log_to_commit() override { return {std::shared_ptr<void>(), &log_}; }
  void on_commit(const log_result<>& outcome) override { outcomes.push_back(outcome.has_value()); }
  Log& log_;
  std::vector<bool> outcomes;
};

// Several partitions in one log directory.
struct CommitWorld : LogWorld {
  std::vector<std::unique_ptr<Log>> logs;
  std::vector<std::shared_ptr<Member>> members;
  MetricRegistry metrics;
  GroupCommit commits{environment.disk,
                      health,
                      {.rounds = &metrics.counter("rounds", ""),
                       .logs = &metrics.counter("logs", ""),
                       .flush_latency = &metrics.histogram("flush", "")}};

  explicit CommitWorld(int count) {
    environment.disk.files["/data/meta.properties"] = std::make_shared<MemoryFileSystem::Node>();
    for (int i = 0; i < count; ++i) {
      LogOptions log_options = options();
      log_options.partition = i;
      log_options.directory = "/data/t-" + std::to_string(i);
      logs.push_back(std::move(*now(Log::open(std::move(log_options)))));
      members.push_back(std::make_shared<Member>(*logs.back()));
    }
  }
  ~CommitWorld() {
    for (const auto& partition_log : logs) now(partition_log->abandon());
  }
  void append(size_t index) {
    Bytes batch = batch_of(3);
    EXPECT_TRUE(now(logs[index]->append_as_leader({.records = batch, .leader_epoch = LeaderEpoch(0)})));
    environment.disk.sync_count = 0;  // ignore the sync of the leader epoch checkpoint
  }
  void append_to_all() {
    for (size_t i = 0; i < logs.size(); ++i) append(i);
  }
  // Commits all logs in one round.
  void commit_all() {
    for (const auto& member : members) commits.request(member);
    now(commits.stop());
  }
};

TEST(GroupCommit, few_logs_are_synced_individually) {
  CommitWorld world(3);
  world.append_to_all();
  for (const auto& log : world.logs) EXPECT_EQ(log->durable_end_offset(), Offset(0));
  world.commit_all();
  for (const auto& log : world.logs) EXPECT_EQ(log->durable_end_offset(), Offset(3));
  for (const auto& member : world.members) EXPECT_EQ(member->outcomes, std::vector<bool>{true});
  EXPECT_EQ(world.environment.disk.sync_count, 3u);
  EXPECT_EQ(world.environment.disk.file_system_sync_count, 0u);
  EXPECT_EQ(world.metrics.counter("rounds", "").value(), 1u);
}

TEST(GroupCommit, many_logs_share_one_flush) {
  CommitWorld world(20);
  world.append_to_all();
  world.commit_all();
  for (const auto& log : world.logs) EXPECT_EQ(log->durable_end_offset(), Offset(3));
  EXPECT_EQ(world.environment.disk.sync_count, 0u);
  EXPECT_EQ(world.environment.disk.file_system_sync_count, 1u);
  EXPECT_EQ(world.metrics.counter("logs", "").value(), 20u);
}

TEST(GroupCommit, repeated_requests_complete_once_per_round) {
  CommitWorld world(1);
  world.commits.request(world.members[0]);
  world.append(0);
  world.commit_all();
  EXPECT_EQ(world.members[0]->outcomes.size(), world.metrics.counter("logs", "").value());
  EXPECT_EQ(world.logs[0]->durable_end_offset(), Offset(3));
}

TEST(GroupCommit, failed_flush_takes_the_directory_offline_and_commits_nothing) {
  for (const int count : {1, 20}) {
    CommitWorld world(count);
    world.append_to_all();
    world.environment.disk.fail_syncs_with = EIO;
    world.commit_all();
    EXPECT_TRUE(world.health->is_offline());
    for (const auto& member : world.members) EXPECT_EQ(member->outcomes.front(), false);
    for (const auto& log : world.logs) EXPECT_EQ(log->durable_end_offset(), Offset(0));
    // The flush is not retried, because the kernel may falsely report success the next time.
    world.environment.disk.fail_syncs_with = 0;
    world.commits.request(world.members[0]);
    now(world.commits.stop());
    EXPECT_EQ(world.members[0]->outcomes, (std::vector<bool>{false, false}));
    EXPECT_EQ(world.logs[0]->durable_end_offset(), Offset(0));
  }
}

TEST(GroupCommit, concurrent_truncation_invalidates_the_commit) {
  CommitWorld world(1);
  Log& log = *world.logs[0];
  world.append(0);
  world.append(0);
  const auto pending = now(log.begin_commit());
  ASSERT_TRUE(pending);
  ASSERT_TRUE(now(log.truncate_to(Offset(3))));
  world.append(0);
  log.end_commit(*pending);
  EXPECT_EQ(log.durable_end_offset(), Offset(0));
}

TEST(GroupCommit, log_flush_also_advances_the_durable_end) {
  CommitWorld world(1);
  world.append(0);
  ASSERT_TRUE(now(world.logs[0]->flush()));
  EXPECT_EQ(world.logs[0]->durable_end_offset(), Offset(3));
}

}  // namespace
}  // namespace moldau::storage::test
