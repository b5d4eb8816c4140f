// Group commits and the journal, on a simulated disk. storage/model combines them with all other changes to a log.
#include <gmock/gmock.h>

#include "base/crc32c.h"
#include "protocol/batch_builder.h"
#include "storage/directory/group_commit_for_test.h"
#include "storage/directory/log_directory.h"
#include "storage/log/log_move.h"
#include "storage/simulated_world_for_test.h"

namespace moldau::storage::test {
namespace {

using runtime::Environment;
using runtime::task;
using runtime::simulated::DirectoryFault;
using runtime::simulated::InodePtr;
using testing::HasSubstr;

constexpr auto journal_path = "/data/moldau.journal";

// A process with the logs t-0, t-1, ... of /data.
struct JournalProcess {
  JournalProcess(Environment& process, LogDirectory& opened, uint64_t journal_bytes)
      : directory(opened), open_files(process.files(), 64), commits(opened.journal(), journal_bytes, metrics) {}

  task<std::unique_ptr<Log>> open(int32_t partition) {
    LogOptions options = simulated_log_options();
    options.partition = partition;
    options.open_files = &open_files;
    options.keeps_manifest = true;
    directory.fill_log_options(options);
    auto log = co_await Log::open(std::move(options));
    MOLDAU_ASSERT(log.has_value());
    co_return std::move(*log);
  }
  task<void> append(size_t index, size_t value_bytes = 100, char letter = 'a') {
    protocol::BatchBuilder builder({});
    builder.append(0, std::nullopt, as_bytes(std::string(value_bytes, letter)));
    Bytes batch = std::move(builder).finish();
    EXPECT_TRUE(co_await logs[index]->append_as_leader({.records = batch, .leader_epoch = LeaderEpoch(0)}));
  }
  task<void> commit(size_t index) { EXPECT_TRUE(co_await commit_log(commits, *logs[index])); }
  task<void> write_to_all(size_t value_bytes = 100) {
    for (size_t i = 0; i < logs.size(); ++i) co_await append(i, value_bytes);
    runtime::Scope all;
    for (size_t i = 0; i < logs.size(); ++i) all.spawn(commit(i));
    co_await all.join();
  }
  // The first commit allocates the journal, and with the second the logs join it.
  task<void> join() {
    co_await write_to_all();
    co_await commits.stop();
    co_await write_to_all();
  }
  uint64_t count(std::string_view name) { return metrics.counter(name, "", {{"directory", "/data"}}).value(); }
  uint64_t segment_commits() {
    return metrics.counter("moldau_durable_commits_total", "", {{"directory", "/data"}, {"method", "segment"}}).value();
  }

  LogDirectory& directory;
  OpenFiles open_files;
  MetricRegistry metrics;
  GroupCommit commits;
  std::vector<std::unique_ptr<Log>> logs;
};

struct JournalWorld : SimulatedLogWorld {
  using Body = std::function<task<void>(JournalProcess&)>;

  explicit JournalWorld(int logs, uint64_t seed = 1) : SimulatedLogWorld(seed), log_count(logs) {
    node.disk_faults = {.deferred = 0, .slow = 0};
  }

  void start_process(Body body) {
    start([this, body](Environment& environment) { return run_process(environment, body); });
  }
  // The process is then idle, and `process` is valid until it ends.
  void run_process(Body body) {
    start_process(std::move(body));
    EXPECT_TRUE(world.run_until([this] { return is_finished; }, timeout_us));
  }
  void restart() {
    run_process([](JournalProcess&) { return runtime::ready(); });
  }
  // The worst outcome for the journal: the segments keep only what was flushed.
  void lose_page_cache() {
    for (const InodePtr& file : node.disk.all_files()) file->dirty.clear();
    simulate_power_loss();
  }
  [[nodiscard]] InodePtr file(const std::string& path) const {
    InodePtr found;
    return node.disk.find(path, found) == 0 ? found : nullptr;
  }
  [[nodiscard]] InodePtr segment(int partition) const {
    return file(fmt::format("/data/t-{}/00000000000000000000.log", partition));
  }
  [[nodiscard]] Log& log(size_t index = 0) const { return *process->logs[index]; }

  int log_count;
  uint64_t journal_bytes = 64 << 10;
  bool writes_seal = true;
  JournalProcess* process = nullptr;

 private:
  task<void> run_process(Environment& environment, Body body) {
    const auto directory = co_await LogDirectory::open(environment, "/data");
    MOLDAU_ASSERT(directory.has_value());
    EXPECT_TRUE(co_await (*directory)->begin_run(1, 1, true));
    JournalProcess state(environment, **directory, journal_bytes);
    for (int i = 0; i < log_count; ++i) state.logs.push_back(co_await state.open(i));
    if (writes_seal) EXPECT_TRUE(co_await (*directory)->update_seal(1));
    process = &state;
    co_await body(state);
    is_finished = true;
    co_await runtime::sleep_ms(timeout_us);
  }
};

task<void> write_five_rounds(JournalProcess& process) {
  co_await process.join();
  for (int i = 0; i < 5; ++i) co_await process.write_to_all();
}

TEST(GroupCommit, one_round_serves_all_logs_and_flushes_no_segment) {
  JournalWorld world(20);
  world.journal_bytes = 1 << 20;
  world.run_process(write_five_rounds);
  EXPECT_EQ(world.process->count("moldau_journal_rounds_total"), 5u);
  std::vector<Bytes> written;
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(world.log(i).durable_end_offset(), Offset(7));
    EXPECT_EQ(world.segment(i)->durable.size() * 7, world.segment(i)->cached.size() * 2);
    written.push_back(world.segment(i)->cached);
  }
  world.lose_page_cache();
  world.restart();
  for (int i = 0; i < 20; ++i) EXPECT_EQ(world.segment(i)->durable, written[i]);
  EXPECT_EQ(world.file(journal_path)->cached.size(), journal_format::block_bytes);
}

TEST(GroupCommit, a_round_waits_for_more_entries_unless_one_log_is_alone) {
  JournalWorld world(2);
  world.journal_bytes = 1 << 20;
  world.run_process([](JournalProcess& process) -> task<void> {
    // Returns the rounds that two commits need if they are a millisecond apart.
    const auto rounds_for_two = [&](size_t second_log) -> task<uint64_t> {
      const uint64_t before = process.count("moldau_journal_rounds_total");
      runtime::Scope commits;
      for (const size_t log : {size_t{0}, second_log}) {
        co_await process.append(log);
        commits.spawn(process.commit(log));
        co_await runtime::sleep_ms(1);
      }
      co_await commits.join();
      co_return process.count("moldau_journal_rounds_total") - before;
    };
    co_await process.join();
    EXPECT_EQ(co_await rounds_for_two(0), 2u);
    co_await process.write_to_all();
    EXPECT_EQ(co_await rounds_for_two(1), 1u);
    for (int i = 0; i < 20; ++i) co_await rounds_for_two(0);
    EXPECT_EQ(co_await rounds_for_two(0), 2u);
  });
}

TEST(GroupCommit, a_request_that_a_round_has_already_served_flushes_nothing) {
  JournalWorld world(1);
  world.run_process([](JournalProcess& process) -> task<void> {
    co_await write_five_rounds(process);
    co_await process.commit(0);
    EXPECT_EQ(process.segment_commits(), 2u);
  });
}

TEST(GroupCommit, large_batches_are_written_once) {
  JournalWorld world(1);
  world.journal_bytes = 1 << 20;
  world.run_process([](JournalProcess& process) -> task<void> {
    co_await process.join();
    co_await process.write_to_all(LogJournal::max_journaled_bytes);
    EXPECT_EQ(process.count("moldau_journal_rounds_total"), 0u);
    co_await process.write_to_all();
    EXPECT_EQ(process.count("moldau_journal_bytes_total"), 4096u);
  });
  world.lose_page_cache();
  world.restart();
  EXPECT_EQ(world.log().log_end_offset(), Offset(4));
}

// The journal wraps around several times. The second power loss comes at some step of the replay or of recovery.
TEST(GroupCommit, power_loss_at_any_step_loses_no_durable_record) {
  for (uint64_t steps = 0;; ++steps) {
    SCOPED_TRACE(steps);
    JournalWorld world(3, steps);
    world.journal_bytes = 32 << 10;
    world.node.disk_faults = {.deferred = 1, .max_latency_us = 100, .slow = 0};
    world.start_process([](JournalProcess& process) -> task<void> {
      for (size_t i = 0; i < 20; ++i) co_await process.write_to_all(i * 100);
    });
    world.world.run_until([&] { return world.process != nullptr; }, world.timeout_us);
    for (uint64_t i = 0; i < steps && !world.is_finished; ++i) world.world.step();
    const bool is_last = world.is_finished;
    if (is_last) EXPECT_GT(world.process->count("moldau_journal_write_backs_total"), 3u);
    std::vector<Offset> durable;
    for (const auto& log : world.process->logs) durable.push_back(log->durable_end_offset());
    world.simulate_power_loss();
    world.start_process([](JournalProcess&) { return runtime::ready(); });
    for (uint64_t i = 0; i < steps % 150 && !world.is_finished; ++i) world.world.step();
    world.simulate_power_loss();
    world.restart();
    ASSERT_EQ(world.file("/data/moldau.journal.damaged"), nullptr) << "a torn end is not corruption";
    for (size_t i = 0; i < durable.size(); ++i) {
      ASSERT_GE(world.log(i).log_end_offset(), durable[i]);
      ASSERT_EQ(world.log(i).corruption_reason(), "");
    }
    if (is_last) break;
  }
}

TEST(GroupCommit, truncated_records_are_not_replayed) {
  JournalWorld world(1);
  world.run_process([](JournalProcess& process) -> task<void> {
    co_await write_five_rounds(process);
    EXPECT_TRUE(co_await process.logs[0]->truncate_to(Offset(4)));
    co_await process.append(0, 100, 'b');
    co_await process.commit(0);
  });
  const Bytes written = world.segment(0)->cached;
  world.lose_page_cache();
  world.restart();
  EXPECT_EQ(world.segment(0)->cached, written);
  EXPECT_EQ(world.log().log_end_offset(), Offset(5));
}

TEST(GroupCommit, an_empty_segment_that_was_replaced_gets_no_entry_before_it_is_durable) {
  for (uint64_t seed = 0; seed < 40; ++seed) {
    JournalWorld world(1, seed);
    world.run_process([&](JournalProcess& process) -> task<void> {
      co_await process.join();
      co_await process.append(0);
      world.node.disk_faults.sync_us = 1'000'000'000;  // holds up the roll's own flush
      EXPECT_TRUE(co_await process.logs[0]->roll());
      co_await runtime::sleep_ms(1);
      world.node.disk_faults.sync_us = 0;
      co_await process.commit(0);
      EXPECT_TRUE(co_await process.logs[0]->roll());
      co_await process.write_to_all();
    });
    world.lose_page_cache();
    world.restart();
    ASSERT_EQ(world.log().log_end_offset(), Offset(4));
    ASSERT_GT(world.log().segments().back().size_bytes, 0u);
  }
}

TEST(GroupCommit, truncation_invalidates_a_commit_in_progress) {
  for (const size_t value_bytes : {100u, LogJournal::max_journaled_bytes}) {
    JournalWorld world(1);
    world.run_process([&](JournalProcess& process) -> task<void> {
      co_await process.join();
      co_await process.append(0, value_bytes);
      world.node.disk_faults.sync_us = 1'000'000;
      runtime::Scope slow;
      slow.spawn(process.commit(0));
      co_await runtime::sleep_ms(1);
      world.node.disk_faults.sync_us = 0;
      EXPECT_TRUE(co_await process.logs[0]->truncate_to(Offset(2)));
      co_await process.append(0);
      co_await slow.join();
    });
    EXPECT_EQ(world.log().durable_end_offset(), Offset(2));
  }
}

// The topic id does not tell them apart if the replica has moved away and back.
TEST(GroupCommit, records_of_a_deleted_log_are_not_replayed_into_its_successor) {
  JournalWorld world(1);
  world.run_process([](JournalProcess& process) -> task<void> {
    co_await write_five_rounds(process);
    EXPECT_TRUE(co_await LogMove::rename_directory(*process.logs[0], "t-0.0123456789abcdef0123456789abcdef-delete"));
    co_await process.logs[0]->abandon();
    process.logs[0] = co_await process.open(0);
    for (int i = 0; i < 3; ++i) {
      co_await process.append(0, 100, 'b');
      co_await process.commit(0);
    }
  });
  const Bytes written = world.segment(0)->cached;
  world.lose_page_cache();
  world.restart();
  EXPECT_EQ(world.segment(0)->cached, written);
}

// The commit joins the journal, or is a round, or is the round that starts a write-back.
TEST(GroupCommit, deletion_of_a_log_during_a_commit_is_not_a_disk_failure) {
  for (int seed = 0; seed < 60; ++seed) {
    JournalWorld world(1, seed);
    world.journal_bytes = 16 << 10;
    world.node.disk_faults = {.deferred = 1, .slow = 0};
    world.run_process([&](JournalProcess& process) -> task<void> {
      for (int i = 0; i <= seed % 3; ++i) {
        co_await process.write_to_all();
        co_await process.commits.stop();
      }
      co_await process.append(0);
      runtime::Scope commit;
      commit.spawn(process.commit(0));
      co_await runtime::sleep_ms(1 + seed / 20);
      EXPECT_TRUE(co_await LogMove::rename_directory(*process.logs[0], "t-0.0123456789abcdef0123456789abcdef-delete"));
      co_await commit.join();
      co_await process.commits.stop();
      EXPECT_FALSE(process.directory.is_offline());
    });
  }
}

TEST(GroupCommit, nothing_is_replayed_after_another_program_has_opened_the_log) {
  JournalWorld world(2);
  world.run_process(write_five_rounds);
  world.lose_page_cache();
  world.run([](Log& log) { return log.abandon(); });  // opens t-0, and knows nothing of the journal
  world.restart();
  EXPECT_EQ(world.log(0).log_end_offset(), Offset(2));
  EXPECT_EQ(world.log(1).log_end_offset(), Offset(7));
}

TEST(GroupCommit, any_corrupt_sector_with_records_is_reported) {
  for (const bool is_zeroed : {false, true})
    for (size_t block = 0; block <= 5; ++block) {  // the header, and then one for each round
      SCOPED_TRACE(block);
      JournalWorld world(1);
      world.run_process(write_five_rounds);
      world.lose_page_cache();
      const InodePtr journal = world.file(journal_path);
      if (is_zeroed) std::fill_n(&journal->cached[block * 4096], 512, std::byte{0});
      world.node.disk.flip_bit(journal_path, block * 4096 + 20, 0);
      world.restart();
      EXPECT_NE(world.file("/data/moldau.journal.damaged"), nullptr);
      EXPECT_EQ(world.log().log_end_offset(), Offset(2 + std::max<int64_t>(static_cast<int64_t>(block) - 1, 0)));
      EXPECT_TRUE(world.log().corruption().has_lost_tail());
      // A later entry proves that the missing records were durable.
      EXPECT_EQ(world.log().corruption().is_incomplete, block > 0 && block < 5);
    }
}

// `moldau log replay`, or a startup that crashes, must not use up the evidence.
TEST(GroupCommit, an_earlier_replay_does_not_change_whether_records_may_be_missing) {
  enum Damage : uint8_t { none, flipped, deleted, shortened_segment };
  for (const Damage damage : {none, flipped, deleted, shortened_segment}) {
    SCOPED_TRACE(static_cast<int>(damage));
    JournalWorld world(1);
    world.run_process(write_five_rounds);
    world.lose_page_cache();
    if (damage == flipped) world.node.disk.flip_bit(journal_path, 2 * 4096, 0);
    if (damage == deleted) world.node.disk.remove(journal_path);
    if (damage == shortened_segment) world.segment(0)->cached.clear();
    world.run([&](Environment& environment) -> task<void> {
      const auto replayed = co_await replay_journal(environment.files(), "/data");
      EXPECT_EQ(replayed.value().is_complete, damage == none);
    });
    world.restart();
    EXPECT_EQ(world.log().corruption().has_lost_tail(), damage != none);
  }
}

TEST(GroupCommit, a_lost_journal_is_found_again_until_the_seal_is_written) {
  JournalWorld world(1);
  world.run_process(write_five_rounds);
  world.lose_page_cache();
  world.node.disk.remove(journal_path);
  for (const bool writes_seal : {false, false, true}) {
    world.writes_seal = writes_seal;
    world.run_process(write_five_rounds);
    EXPECT_TRUE(world.log().corruption().has_lost_tail());
    EXPECT_EQ(world.file(journal_path) != nullptr, writes_seal);
    world.lose_page_cache();
  }
}

TEST(GroupCommit, a_journal_that_is_deleted_while_in_use_takes_the_directory_offline) {
  JournalWorld world(1);
  world.run_process([&](JournalProcess& process) -> task<void> {
    co_await write_five_rounds(process);
    co_await process.directory.update_free_space();
    EXPECT_FALSE(process.directory.is_offline());
    world.node.disk.remove(journal_path);
    co_await process.directory.update_free_space();
    EXPECT_TRUE(process.directory.is_offline());
  });
}

TEST(GroupCommit, a_round_that_the_disk_has_dropped_is_reported) {
  JournalWorld world(1);
  world.run_process(write_five_rounds);
  world.lose_page_cache();
  Bytes& journal = world.file(journal_path)->cached;
  std::copy_n(&journal[10 * 4096], 4096, &journal[2 * 4096]);
  world.restart();
  EXPECT_TRUE(world.log().corruption().is_incomplete);
}

TEST(GroupCommit, a_corrupt_journal_does_not_matter_after_a_process_crash) {
  JournalWorld world(1);
  world.run_process([](JournalProcess& process) -> task<void> {
    EXPECT_TRUE(co_await process.directory.mark_running());
    co_await write_five_rounds(process);
  });
  world.kill();
  world.node.disk.flip_bit(journal_path, 2 * 4096, 0);
  world.restart();
  EXPECT_EQ(world.log().log_end_offset(), Offset(7));
  EXPECT_EQ(world.log().corruption_reason(), "");
}

TEST(GroupCommit, a_failed_round_takes_the_directory_offline_and_commits_nothing) {
  for (const size_t value_bytes : {100u, LogJournal::max_journaled_bytes}) {
    JournalWorld world(1);
    world.run_process([&](JournalProcess& process) -> task<void> {
      co_await process.join();
      co_await process.append(0, value_bytes);
      world.node.disk_faults.fail_next_syncs = 1;
      EXPECT_FALSE(co_await commit_log(process.commits, *process.logs[0]));
      EXPECT_TRUE(process.directory.is_offline());
      // The flush is not retried, because the kernel may falsely report success the next time.
      EXPECT_FALSE(co_await commit_log(process.commits, *process.logs[0]));
    });
    EXPECT_EQ(world.log().durable_end_offset(), Offset(2));
  }
}

// The kernel then has the records only in pages that it takes for clean.
TEST(GroupCommit, records_survive_a_failed_write_back_a_restart_and_a_power_loss) {
  JournalWorld world(1);
  world.run_process([&](JournalProcess& process) -> task<void> {
    co_await process.join();
    world.node.disk_faults.deferred = 1;
    for (int i = 0; i < 8; ++i) co_await process.write_to_all();
    world.node.disk_faults.fail_next_syncs = 1;
    co_await process.commits.stop();
    EXPECT_TRUE(process.directory.is_offline());
  });
  world.kill();
  world.run([](Environment& environment) -> task<void> {
    EXPECT_TRUE(co_await replay_journal(environment.files(), "/data"));
  });
  world.node.disk.crash(world.world.random());
  world.restart();
  EXPECT_EQ(world.log().log_end_offset(), Offset(10));
}

TEST(GroupCommit, a_hung_round_commits_nothing) {
  JournalWorld world(1);
  world.run_process([&](JournalProcess& process) -> task<void> {
    co_await process.join();
    co_await process.append(0);
    world.node.disk_faults.directories["/data"] = DirectoryFault::hung;
    runtime::Scope hung;
    hung.spawn(process.commit(0));
    co_await runtime::sleep_ms(60'000);
    EXPECT_EQ(process.logs[0]->durable_end_offset(), Offset(2));
    world.node.disk_faults.directories.clear();
    co_await hung.join();
    EXPECT_EQ(process.logs[0]->durable_end_offset(), Offset(3));
  });
}

TEST(GroupCommit, segments_are_flushed_while_the_journal_is_full) {
  JournalWorld world(20);
  world.journal_bytes = 16 << 10;
  world.run_process([](JournalProcess& process) -> task<void> {
    co_await process.join();
    for (int i = 0; i < 5; ++i) co_await process.write_to_all(1000);
    EXPECT_GT(process.count("moldau_journal_overflows_total"), 0u);
  });
  EXPECT_EQ(world.file(journal_path)->cached.size(), world.journal_bytes);
  world.lose_page_cache();
  world.restart();
  for (const auto& log : world.process->logs) EXPECT_EQ(log->log_end_offset(), Offset(7));
}

TEST(GroupCommit, segments_are_flushed_until_the_disk_has_room_for_a_journal) {
  JournalWorld world(1);
  world.node.disk.capacity_bytes = 100'000;
  world.run_process([&](JournalProcess& process) -> task<void> {
    co_await write_five_rounds(process);
    EXPECT_EQ(process.segment_commits(), 7u);
    world.node.disk.capacity_bytes = UINT64_MAX;
    co_await runtime::sleep_ms(60'000);
    co_await write_five_rounds(process);
    EXPECT_EQ(process.count("moldau_journal_rounds_total"), 5u);
  });
}

TEST(GroupCommit, commit_is_retried_when_out_of_file_descriptors) {
  JournalWorld world(1);
  world.run_process([&](JournalProcess& process) -> task<void> {
    co_await process.append(0);
    world.node.disk_faults.emfile_error = 1;
    runtime::Scope waiting;
    waiting.spawn(process.commit(0));
    co_await runtime::sleep_ms(1000);
    EXPECT_EQ(process.logs[0]->durable_end_offset(), Offset(0));
    world.node.disk_faults.emfile_error = 0;
    co_await waiting.join();
    EXPECT_EQ(process.logs[0]->durable_end_offset(), Offset(1));
  });
}

TEST(GroupCommit, clean_shutdown_leaves_no_journal_and_no_token) {
  JournalWorld world(1);
  world.run_process([](JournalProcess& process) -> task<void> {
    co_await write_five_rounds(process);
    co_await process.commits.stop();
    EXPECT_TRUE(co_await process.logs[0]->close());
    EXPECT_TRUE(co_await process.directory.mark_clean_shutdown(1));
  });
  EXPECT_THAT(world.node.disk.files(), testing::Each(Not(AnyOf(HasSubstr("journal"), HasSubstr("cleaned")))));
}

TEST(GroupCommit, the_journal_of_a_newer_release_is_left_alone) {
  JournalWorld world(1);
  world.run_process(write_five_rounds);
  world.kill();
  std::string header = "moldau journal 9 9\n";
  header += fmt::format("crc32c={:08x}\n{}", crc32c(as_bytes(header)), '\0');
  std::ranges::copy(as_bytes(header), world.file(journal_path)->cached.begin());
  world.run([](Environment& environment) -> task<void> {
    const auto opened = co_await LogDirectory::open(environment, "/data");
    EXPECT_THAT(opened ? "" : opened.error().message, HasSubstr("newer release"));
    EXPECT_FALSE(co_await replay_journal(environment.files(), "/data"));
  });
  EXPECT_NE(world.file(journal_path), nullptr);
}

}  // namespace
}  // namespace moldau::storage::test
