// Tests log directory moves on a simulated disk, with concurrent appends and with a crash at every step.
#include "storage/directory/future_log.h"

#include <gtest/gtest.h>

#include <functional>

#include "base/rounds_for_test.h"
#include "protocol/batch_builder.h"
#include "runtime/simulated/world.h"
#include "storage/log/log_move.h"
#include "storage/log/log_tiering.h"
#include "storage/open_files.h"
#include "storage/partition_directory.h"

namespace moldau::storage {
namespace {

using runtime::Environment;
using runtime::task;
using runtime::simulated::Node;
using runtime::simulated::World;

constexpr int64_t second_us = 1'000'000;
constexpr int64_t first_timestamp_ms = 1'750'000'000'000;
constexpr const char* future_name = "t-0.0123456789abcdef0123456789abcdef-future";
constexpr const char* deleted_name = "t-0.0123456789abcdef0123456789abcdef-delete";

Bytes single_record_producer_batch(int64_t producer, int32_t sequence) {
  protocol::BatchOptions options;
  options.producer_id = ProducerId(producer);
  options.producer_epoch = ProducerEpoch(0);
  options.base_sequence = sequence;
  protocol::BatchBuilder builder(options);
  builder.append(first_timestamp_ms + sequence, std::nullopt, as_bytes("value " + std::to_string(sequence)));
  return builder.finish();
}

// Two log directories on one machine, and the current and future logs of one partition.
struct Directories {
  explicit Directories(Environment& env) : environment(env), open_files(env.files(), 64) {}

  Environment& environment;
  OpenFiles open_files;
  DirectoryHealthPtr source_health = std::make_shared<DirectoryHealth>("/a");
  DirectoryHealthPtr target_health = std::make_shared<DirectoryHealth>("/b");
  std::shared_ptr<Log> current;
  std::shared_ptr<Log> future;
  int acknowledged = 0;  // number of records from producer 7, all flushed
  bool is_moved = false;

  [[nodiscard]] LogOptions options(const DirectoryHealthPtr& health, const std::string& name) {
    LogOptions log_options;
    log_options.environment = &environment;
    log_options.open_files = &open_files;
    log_options.health = health;
    log_options.directory = health->path() + "/" + name;
    log_options.topic = "t";
    log_options.topic_id = Uuid{1, 2};
    log_options.config.flush_messages = 1;
    log_options.config.segment_bytes = 600;  // a few batches
    log_options.config.segment_index_bytes = 4096;
    log_options.config.file_delete_delay_ms = 0;
    return log_options;
  }
  task<void> open() {
    for (const auto& health : {source_health, target_health})
      EXPECT_TRUE(co_await runtime::make_directories(environment.files(), health->path()));
    current = std::move(*co_await Log::open(options(source_health, "t-0")));
    LogOptions log_options = options(target_health, future_name);
    log_options.config = future_log_config(log_options.config);
    future = std::move(*co_await Log::open(std::move(log_options)));
  }
  task<bool> append(int64_t producer, int32_t sequence) {
    while (true) {
      const std::shared_ptr<Log> log = current;
      Bytes batch = single_record_producer_batch(producer, sequence);
      const auto appended = co_await log->append_as_leader({.records = batch});
      if (!appended && log != current) continue;  // the logs were swapped while the append was blocked
      EXPECT_TRUE(appended) << appended.error().message;
      if (appended) log->update_high_watermark(log->log_end_offset());
      co_return appended && appended->is_duplicate;
    }
  }
  task<void> append_until_moved(int max_records) {
    for (int appends_left_after_move = 3; acknowledged < max_records && appends_left_after_move > 0;
         appends_left_after_move -= static_cast<int>(is_moved)) {
      co_await append(7, acknowledged);
      ++acknowledged;
    }
  }
  // Transactions can start even while the swap blocks appends.
  task<void> verify_until_moved() const {
    for (int64_t id = 100; !is_moved; ++id) {
      const uint64_t guard = current->start_verification(ProducerId(id), 0, ProducerEpoch(0), false);
      co_await runtime::sleep_ms(1);
      EXPECT_TRUE(current->is_verified(ProducerId(id), guard));
    }
  }
  task<void> move() {
    EXPECT_TRUE(co_await align_future(*current, *future));
    Bytes buffer;
    while (!is_moved) {
      while (true) {
        const auto copied = co_await copy_to_future(*current, *future, 200, buffer);
        EXPECT_TRUE(copied) << copied.error().message;
        if (!copied) co_return;
        if (*copied == 0) break;
      }
      const std::shared_ptr<Log> old_log = current;
      std::optional write_lock(co_await LogMove::block_writes(*old_log));
      const auto promoted = co_await promote_future(*old_log, *future, write_lock, [this] { current = future; });
      write_lock.reset();
      EXPECT_TRUE(promoted) << promoted.error().message;
      if (!promoted) co_return;
      if (!*promoted) continue;
      EXPECT_TRUE(co_await LogMove::rename_directory(*old_log, deleted_name));
      EXPECT_TRUE(co_await LogMove::sync_parent_directory(*old_log));
      co_await old_log->abandon();
      is_moved = true;
    }
  }
  task<void> close() {
    for (const auto& log : {current, future}) co_await log->abandon();
  }
};

std::vector<std::string> values_of(ByteView bytes) {
  std::vector<std::string> values;
  protocol::BatchCursor cursor(bytes);
  while (true) {
    const auto batch = cursor.next();
    if (!batch || !*batch) return values;
    protocol::RecordIterator records((*batch)->bytes);
    while (true) {
      const auto record = records.next();
      if (!record || *record == nullptr) break;
      if ((*record)->value) values.emplace_back(as_text(*(*record)->value));
    }
  }
}

task<std::vector<std::string>> read_all(Log& log) {
  std::vector<std::string> values;
  for (Offset next = log.log_start_offset(); next < log.log_end_offset();) {
    const auto read = co_await log.read(next, 1, true, ReadIsolation::log_end);
    EXPECT_TRUE(read && read->file);
    if (!read || !read->file) co_return values;
    Bytes bytes(read->size_bytes);
    EXPECT_TRUE(co_await read->file->read_at(read->position, bytes));
    for (std::string& value : values_of(bytes)) values.push_back(std::move(value));
    next = protocol::read_batch_header(bytes).next_offset();
  }
  co_return values;
}

TEST(FutureLog, replaces_the_current_log_under_concurrent_appends) {
  for (uint64_t seed = 0; seed < rounds_for_test(30); ++seed) {
    World world(seed);
    Node& node = world.add_node("node");
    world.boot(node, [&](Environment& environment) -> task<void> {
      Directories dirs(environment);
      co_await dirs.open();
      // A producer whose only record is deleted before the move.
      EXPECT_FALSE(co_await dirs.append(3, 0));
      for (; dirs.acknowledged < 6; ++dirs.acknowledged) co_await dirs.append(7, dirs.acknowledged);
      EXPECT_TRUE(co_await dirs.current->roll());
      EXPECT_TRUE(co_await dirs.current->delete_records_before(Offset(2)));
      runtime::Scope tasks;
      tasks.spawn(dirs.append_until_moved(40));
      tasks.spawn(dirs.verify_until_moved());
      tasks.spawn(dirs.move());
      co_await tasks.join();
      EXPECT_EQ(dirs.current->directory(), "/b/t-0");
      EXPECT_EQ(dirs.current->log_start_offset(), Offset(2));
      EXPECT_EQ(dirs.current->log_end_offset(), Offset(dirs.acknowledged + 1));
      EXPECT_EQ(dirs.current->config().flush_messages, 1);
      const auto values = co_await read_all(*dirs.current);
      EXPECT_EQ(values.size(), static_cast<size_t>(dirs.acknowledged - 1)) << "seed " << seed;
      for (size_t i = 0; i < values.size(); ++i) EXPECT_EQ(values[i], "value " + std::to_string(i + 1));
      EXPECT_TRUE(co_await dirs.append(3, 0))
          << "a retry of the producer's deleted record was not detected as a duplicate";
      EXPECT_TRUE(co_await dirs.append(7, dirs.acknowledged - 1));
      co_await dirs.close();
    });
    ASSERT_TRUE(world.run_until([&] { return !node.is_running(); }, 60 * second_us)) << "seed " << seed;
  }
}

// Runs a scenario on a fresh machine with an open current log and future log, then closes both.
void run_move_scenario(const std::function<task<void>(Node&, Directories&)>& scenario) {
  World world(1);
  Node& node = world.add_node("node");
  world.boot(node, [&](Environment& environment) -> task<void> {
    Directories dirs(environment);
    co_await dirs.open();
    co_await scenario(node, dirs);
    co_await dirs.close();
  });
  ASSERT_TRUE(world.run_until([&] { return !node.is_running(); }, 60 * second_us));
}

TEST(FutureLog, truncates_to_the_divergence_point_before_resuming) {
  run_move_scenario([](Node&, Directories& dirs) -> task<void> {
    for (int i = 0; i < 8; ++i) co_await dirs.append(7, i);
    Bytes buffer;
    EXPECT_TRUE(co_await copy_to_future(*dirs.current, *dirs.future, 1, buffer));
    while (dirs.future->log_end_offset() < Offset(8))
      EXPECT_TRUE(co_await copy_to_future(*dirs.current, *dirs.future, 1, buffer));
    EXPECT_TRUE(co_await dirs.current->truncate_to(Offset(5)));
    EXPECT_FALSE(contains_all_of(*dirs.current, *dirs.future));
    EXPECT_TRUE(co_await align_future(*dirs.current, *dirs.future));
    EXPECT_EQ(dirs.future->log_end_offset(), Offset(5));
    // If the current log no longer has any of the copied offsets, the future log restarts at the new log start offset.
    EXPECT_TRUE(co_await dirs.current->truncate_fully_and_start_at(Offset(100)));
    EXPECT_TRUE(co_await align_future(*dirs.current, *dirs.future));
    EXPECT_EQ(dirs.future->log_start_offset(), Offset(100));
    EXPECT_EQ(dirs.future->log_end_offset(), Offset(100));
  });
}

TEST(FutureLog, has_no_gap_if_local_retention_deletes_segments_while_it_starts) {
  run_move_scenario([](Node& node, Directories& dirs) -> task<void> {
    for (int i = 0; i < 30; ++i) co_await dirs.append(7, i);
    LogConfig config = dirs.current->config();
    config.is_tiered = true;
    dirs.current->update_config(config);
    const auto offload = [](Log& log, Offset end) -> task<void> {
      EXPECT_GT((co_await LogTiering::delete_local_segments(log, {Offset(0), end, *log.latest_epoch()})).value_or(0),
                0);
    };
    co_await offload(*dirs.current, Offset(10));
    node.disk_faults = {.deferred = 1, .slow = 0};
    runtime::Scope retention;
    retention.spawn(offload(*dirs.current, Offset(20)));
    Bytes buffer;
    EXPECT_TRUE(co_await copy_to_future(*dirs.current, *dirs.future, 1, buffer));
    co_await retention.join();
    EXPECT_EQ(dirs.future->log_start_offset(), Offset(0));
    EXPECT_EQ(dirs.future->log_end_offset(), dirs.future->local_start_offset() + 1);
  });
}

// The whole first batch is copied verbatim, although consumers see only part of it.
TEST(FutureLog, copies_a_log_whose_start_offset_is_inside_a_batch) {
  run_move_scenario([](Node&, Directories& dirs) -> task<void> {
    protocol::BatchBuilder builder(protocol::BatchOptions{});
    for (int i = 0; i < 4; ++i) builder.append(first_timestamp_ms, std::nullopt, as_bytes("value"));
    Bytes batch = builder.finish();
    EXPECT_TRUE(co_await dirs.current->append_as_leader({.records = batch}));
    dirs.current->update_high_watermark(Offset(4));
    EXPECT_TRUE(co_await dirs.current->delete_records_before(Offset(2)));
    co_await dirs.move();
    EXPECT_EQ(dirs.current->directory(), "/b/t-0");
    EXPECT_EQ(dirs.current->log_start_offset(), Offset(2));
    EXPECT_EQ(dirs.current->log_end_offset(), Offset(4));
  });
}

// Before the move, all records were deleted and the log was truncated mid-batch, so the empty future log starts and
// ends at an offset that has no record. A crash then restores the deleted records, but only in the old log.
TEST(FutureLog, empty_future_log_does_not_diverge_from_a_log_with_resurrected_records) {
  run_move_scenario([](Node&, Directories& dirs) -> task<void> {
    const auto append = [](Log& log, int64_t producer) -> task<void> {
      Bytes batch = single_record_producer_batch(producer, 0);
      EXPECT_TRUE(co_await log.append_as_leader(
          {.records = batch, .leader_epoch = LeaderEpoch(static_cast<int32_t>(20 - producer))}));
    };
    for (const int64_t producer : {9, 8, 7}) co_await append(*dirs.current, producer);
    EXPECT_TRUE(co_await dirs.future->truncate_fully_and_start_at(Offset(4)));
    for (const bool prefer_second : {false, true}) {
      LogChoice choice = choose_log(*dirs.current, *dirs.future, prefer_second);
      EXPECT_FALSE(choice.use_second);
      EXPECT_FALSE(choice.loses_records);
      choice = choose_log(*dirs.future, *dirs.current, prefer_second);
      EXPECT_TRUE(choice.use_second);
      EXPECT_FALSE(choice.loses_records);
    }
    // If the future log has a record that the other log lacks, from an older leader epoch, discarding the future log
    // must be reported as data loss.
    co_await append(*dirs.future, 10);
    const LogChoice choice = choose_log(*dirs.current, *dirs.future, false);
    EXPECT_FALSE(choice.use_second);
    EXPECT_TRUE(choice.loses_records);
  });
}

TEST(FutureLog, corrupt_batches_are_not_copied) {
  run_move_scenario([](Node& node, Directories& dirs) -> task<void> {
    for (int i = 0; i < 3; ++i) co_await dirs.append(7, i);
    node.disk.flip_bit("/a/t-0/00000000000000000000.log", 100, 3);
    Bytes buffer;
    const auto copied = co_await copy_to_future(*dirs.current, *dirs.future, 1000, buffer);
    EXPECT_FALSE(copied);
    if (!copied) EXPECT_EQ(copied.error().code, protocol::ErrorCode::corrupt_message);
    EXPECT_EQ(dirs.future->log_end_offset(), Offset(0));
    EXPECT_FALSE(dirs.current->is_offline());
  });
}

TEST(FutureLog, copy_does_not_use_reserved_disk_space) {
  run_move_scenario([](Node&, Directories& dirs) -> task<void> {
    for (int i = 0; i < 3; ++i) co_await dirs.append(7, i);
    dirs.target_health->set_free_space(10);
    Bytes buffer;
    EXPECT_FALSE(co_await copy_to_future(*dirs.current, *dirs.future, 1000, buffer));
    dirs.target_health->set_free_space(10'000);
    EXPECT_TRUE(co_await copy_to_future(*dirs.current, *dirs.future, 1000, buffer));
    EXPECT_EQ(dirs.future->log_end_offset(), Offset(3));
  });
}

// Mimics startup: opens the logs that have the partition's name and chooses the log that contains the other.
task<void> expect_acknowledged_records(Environment& environment, int acknowledged, std::string context) {
  Directories dirs(environment);
  std::vector<std::shared_ptr<Log>> candidate_logs;
  for (const auto& health : {dirs.source_health, dirs.target_health}) {
    runtime::FileSystem& files = environment.files();
    if (!co_await files.status(health->path() + "/t-0")) continue;
    auto opened = co_await Log::open(dirs.options(health, "t-0"));
    EXPECT_TRUE(opened) << context;
    if (opened) candidate_logs.push_back(std::move(*opened));
  }
  EXPECT_FALSE(candidate_logs.empty()) << context << " no directory holds the partition";
  if (!candidate_logs.empty()) {
    Log& chosen = candidate_logs.size() == 2 && contains_all_of(*candidate_logs[1], *candidate_logs[0])
                      ? *candidate_logs[1]
                      : *candidate_logs[0];
    if (candidate_logs.size() == 2)
      EXPECT_TRUE(contains_all_of(chosen, *candidate_logs[0]) && contains_all_of(chosen, *candidate_logs[1]))
          << context;
    const auto values = co_await read_all(chosen);
    EXPECT_GE(values.size(), static_cast<size_t>(acknowledged))
        << context << " acknowledged records are lost in " << chosen.directory();
    for (size_t i = 0; i < values.size(); ++i) EXPECT_EQ(values[i], "value " + std::to_string(i)) << context;
  }
  for (const auto& log : candidate_logs) co_await log->abandon();
}

TEST(FutureLog, complete_log_survives_a_crash_at_any_step) {
  int crashes = 0;
  for (uint64_t seed = 0; seed < rounds_for_test(40); ++seed) {
    for (uint64_t steps = 0;; ++steps) {
      World world(seed);
      Node& node = world.add_node("node");
      Directories* process_dirs = nullptr;  // in the process's coroutine frame, which outlives the crash
      bool is_open = false;
      bool done = false;
      world.boot(node, [&](Environment& environment) -> task<void> {
        Directories dirs(environment);
        process_dirs = &dirs;
        co_await dirs.open();
        is_open = true;
        runtime::Scope tasks;
        tasks.spawn(dirs.append_until_moved(12));
        tasks.spawn(dirs.move());
        co_await tasks.join();
        done = true;
        co_await runtime::sleep_ms(1'000'000);
      });
      ASSERT_TRUE(world.run_until([&] { return is_open; }, 60 * second_us));
      for (uint64_t i = 0; i < steps && !done; ++i) world.step();
      const std::string context = fmt::format("seed {}, {} steps:", seed, steps);
      const int acknowledged = process_dirs->acknowledged;
      const bool was_done = done;
      if (crashes++ % 3 == 0)
        world.kill(node);
      else
        world.crash(node);
      world.boot(node, [&](Environment& environment) {
        return expect_acknowledged_records(environment, acknowledged, context);
      });
      ASSERT_TRUE(world.run_until([&] { return !node.is_running(); }, 60 * second_us)) << context;
      if (was_done) break;
    }
  }
  EXPECT_GT(crashes, static_cast<int>(rounds_for_test(2000)));
}

}  // namespace
}  // namespace moldau::storage
