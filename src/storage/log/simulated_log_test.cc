// Tests logs on a simulated disk, covering power loss and races with slow I/O.
#include "base/metrics.h"
#include "base/rounds_for_test.h"
#include "protocol/batch_builder.h"
#include "storage/compaction/log_cleaning.h"
#include "storage/directory/log_directory.h"
#include "storage/log/log_for_test.h"
#include "storage/log/log_integrity.h"
#include "storage/log/log_move.h"
#include "storage/log/log_repair.h"
#include "storage/run_file.h"
#include "storage/simulated_world_for_test.h"

namespace moldau::storage::test {
namespace {

using runtime::Environment;
using runtime::task;

constexpr int64_t first_ms = 1'750'000'000'000;

Bytes batch_at(int64_t timestamp_ms, size_t value_bytes = 5) {
  protocol::BatchBuilder builder(protocol::BatchOptions{});
  const std::string value(value_bytes, 'v');
  builder.append(timestamp_ms, std::nullopt, as_bytes(value));
  return builder.finish();
}

task<void> append_at(Log& log, int64_t timestamp_ms) {
  Bytes batch = batch_at(timestamp_ms);
  EXPECT_TRUE(co_await log.append_as_leader({.records = batch}));
}

// Checks timestamp lookups for the first `count` records, which are one millisecond apart.
task<void> expect_timestamp_lookups(Log& log, int count) {
  for (int i = 0; i < count; ++i) {
    const auto found = co_await log.offset_for_timestamp(first_ms + i);
    EXPECT_TRUE(found && *found && (*found)->offset == Offset(i)) << "record " << i;
  }
}

struct FlushedLogWorld : SimulatedLogWorld {
  explicit FlushedLogWorld(uint64_t seed) : SimulatedLogWorld(seed) { options.config.flush_messages = 1; }
};

TEST(SimulatedLog, acknowledged_record_survives_process_crash) {
  SimulatedLogWorld world(1);
  world.run_until_idle([](Log& log) { return append_at(log, first_ms); });
  world.kill();
  world.run([](Log& log) -> task<void> {
    EXPECT_EQ(log.log_end_offset(), Offset(1));
    co_return;
  });
}

// Unsynced data can survive a power loss by chance, so inspect the durable disk state directly.
TEST(SimulatedLog, flush_messages_makes_record_and_directory_entry_durable_before_ack) {
  FlushedLogWorld world(1);
  world.node.disk_faults.deferred = 1;
  world.options.config.segment_bytes = 100;  // one batch per segment
  world.run([&](Log& log) -> task<void> {
    for (int i = 0; i < 3; ++i) {
      co_await append_at(log, first_ms + i);
      runtime::simulated::InodePtr directory;
      EXPECT_EQ(world.node.disk.find("/data/t-0", directory), 0);
      const auto segment = directory->durable_entries.find(file_name(Offset(i), FileKind::log));
      const size_t kept_bytes = segment == directory->durable_entries.end() ? 0 : segment->second->durable.size();
      EXPECT_EQ(kept_bytes, batch_at(first_ms).size()) << "record " << i;
    }
  });
}

TEST(SimulatedLog, tiered_log_notices_a_missing_first_segment_after_power_loss) {
  for (uint64_t seed = 0; seed < rounds_for_test(20); ++seed) {
    FlushedLogWorld world(seed);
    world.options.config.is_tiered = world.options.keeps_manifest = true;
    world.options.config.segment_bytes = 100;  // one batch per segment
    world.run_until_idle([](Log& log) -> task<void> {
      for (int i = 0; i < 3; ++i) co_await append_at(log, first_ms + i);
    });
    world.simulate_power_loss();
    ASSERT_EQ(world.node.disk.remove(file_path("/data/t-0", Offset(0), FileKind::log)), 0);
    world.options.seal.emplace();
    world.run([&](Log& log) -> task<void> {
      EXPECT_EQ(log.corruption().truncation_offset, Offset(0)) << "seed " << seed;
      co_return;
    });
  }
}

// Flushes five records individually, one millisecond apart, then rolls and optionally appends a sixth.
TEST(SimulatedLog, timestamp_lookup_finds_rolled_segment_after_power_loss) {
  for (uint64_t seed = 0; seed < rounds_for_test(60); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    FlushedLogWorld world(seed);
    const bool appends_after_roll = seed % 2 == 0;
    Offset recovery_point(0);
    world.run_until_idle([&](Log& log) -> task<void> {
      for (int i = 0; i < 5; ++i) co_await append_at(log, first_ms + i);
      if (!appends_after_roll) recovery_point = log.recovery_point();
      EXPECT_TRUE(co_await log.roll());
      if (!appends_after_roll) co_return;
      co_await append_at(log, first_ms + 5);
      recovery_point = log.recovery_point();
    });
    world.simulate_power_loss();
    world.options.recovery_point = recovery_point;
    world.run([appends_after_roll](Log& log) -> task<void> {
      EXPECT_EQ(log.log_end_offset(), Offset(appends_after_roll ? 6 : 5));
      co_await expect_timestamp_lookups(log, 5);
    });
  }
}

// If a roll writes index entries while the same records are being flushed, that flush must cover them.
TEST(SimulatedLog, timestamp_lookup_finds_segment_rolled_during_flush_after_power_loss) {
  for (uint64_t seed = 0; seed < rounds_for_test(60); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SimulatedLogWorld world(seed);
    world.node.disk_faults = {.deferred = 1, .max_latency_us = 20'000, .slow = 0};
    Offset recovery_point(0);
    world.run_until_idle([&](Log& log) -> task<void> {
      for (int i = 0; i < 2; ++i) co_await append_at(log, first_ms + i);
      runtime::Scope concurrent;
      concurrent.spawn([](Log& target) -> task<void> { EXPECT_TRUE(co_await target.flush()); }(log));
      co_await runtime::sleep_ms(static_cast<int64_t>(seed % 30));
      EXPECT_TRUE(co_await log.roll());
      co_await concurrent.join();
      co_await append_at(log, first_ms + 2);
      EXPECT_TRUE(co_await log.flush());
      recovery_point = log.recovery_point();
    });
    world.simulate_power_loss();
    world.options.recovery_point = recovery_point;
    world.run([](Log& log) { return expect_timestamp_lookups(log, 3); });
  }
}

// A read triggers reverification in the active segment, invalidating bytes that a concurrent lookup has just verified.
TEST(SimulatedLog, timestamp_lookup_succeeds_with_concurrent_reads) {
  for (uint64_t seed = 0; seed < rounds_for_test(60); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SimulatedLogWorld world(seed);
    world.node.disk_faults = {.deferred = 1, .max_latency_us = 3000, .slow = 0};
    world.run_until_idle([](Log& log) -> task<void> {
      for (int i = 0; i < 20; ++i) co_await append_at(log, first_ms + i);
    });
    world.kill();
    world.run([seed](Log& log) -> task<void> {
      co_await append_at(log, first_ms + 20);
      runtime::Scope concurrent;
      concurrent.spawn([](Log& read, int64_t delay_ms) -> task<void> {
        co_await runtime::sleep_ms(delay_ms);
        EXPECT_TRUE(co_await read.read(Offset(0), 1, true, ReadIsolation::log_end));
      }(log, static_cast<int64_t>(seed % 6)));
      co_await expect_timestamp_lookups(log, 1);
      co_await concurrent.join();
    });
  }
}

TEST(SimulatedLog, lookups_during_a_truncation_find_neither_disk_failure_nor_corruption) {
  for (uint64_t seed = 0; seed < rounds_for_test(40); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SimulatedLogWorld world(seed);
    world.node.disk_faults = {.deferred = 1, .max_latency_us = 3000, .slow = 0};
    world.options.config.index_interval_bytes = 1;
    world.run([](Log& log) -> task<void> {
      for (int i = 0; i < 20; ++i) co_await append_at(log, first_ms + i);
      EXPECT_TRUE(co_await log.roll());
      EXPECT_TRUE(co_await log.flush());
      const auto look_up = [&log](int64_t delay_ms) -> task<void> {
        co_await runtime::sleep_ms(delay_ms);
        (void)co_await log.offset_for_timestamp(first_ms + 10);
      };
      runtime::Scope lookups;
      for (int64_t delay_ms = 0; delay_ms < 30; ++delay_ms) lookups.spawn(look_up(delay_ms));
      EXPECT_TRUE(co_await log.truncate_to(Offset(0)));
      co_await lookups.join();
      EXPECT_FALSE(log.is_offline() || log.has_corruption());
    });
  }
}

// An append that is queued when another append's flush fails must not flush again, because a second fsync would succeed
// without persisting anything.
TEST(SimulatedLog, nothing_is_acknowledged_after_failed_flush) {
  for (uint64_t seed = 0; seed < rounds_for_test(40); ++seed) {
    FlushedLogWorld world(seed);
    int acknowledged = 0;
    world.run([&](Log& log) -> task<void> {
      co_await append_at(log, first_ms);  // checkpoints the leader epoch, which needs its own sync
      world.node.disk_faults.fail_next_syncs = 1;
      runtime::Scope appends;
      for (int i = 0; i < 3; ++i)
        appends.spawn([](Log& to, int& count) -> task<void> {
          Bytes batch = batch_at(first_ms);
          if (co_await to.append_as_leader({.records = batch})) ++count;
        }(log, acknowledged));
      co_await appends.join();
    });
    EXPECT_EQ(acknowledged, 0) << "seed " << seed;
  }
}

// A flush fails, the process restarts and serves data from the page cache, and then power is lost. Everything served or
// acknowledged since the restart must survive.
TEST(SimulatedLog, data_from_failed_flush_is_made_durable_before_being_served) {
  for (uint64_t seed = 0; seed < rounds_for_test(60); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    FlushedLogWorld world(seed);
    bool has_failed = false;
    Offset recovery_point(0);
    world.run_until_idle([&](Log& log) -> task<void> {
      for (int i = 0; i < 5; ++i) {
        co_await append_at(log, first_ms + i);
        if (i == 2) EXPECT_TRUE(co_await log.roll());
      }
      recovery_point = log.recovery_point();
      world.node.disk_faults.sync_error = 0.5;      // affects the log, an index or the run file
      Bytes lost = batch_at(first_ms + 5, 20'000);  // spans pages that no later write dirties
      has_failed = !co_await log.append_as_leader({.records = lost});
    });
    world.node.disk_faults.sync_error = 0;
    world.kill();
    world.run([&](Environment& environment) -> task<void> {
      const auto last = co_await read_run_file(environment, "/data");
      EXPECT_TRUE(last && last->had_failed_flush == has_failed);
    });
    world.options.recovery_point = recovery_point;
    world.options.had_failed_flush = has_failed;
    Offset visible_end(0);
    world.run_until_idle([&](Log& log) -> task<void> {
      co_await append_at(log, first_ms + 6);
      visible_end = log.log_end_offset();
    });
    EXPECT_EQ(visible_end, Offset(7));
    world.simulate_power_loss();
    world.options.had_failed_flush = false;
    world.run([&](Log& log) -> task<void> {
      EXPECT_EQ(log.log_end_offset(), visible_end);
      co_await expect_timestamp_lookups(log, 7);
    });
  }
}

// The process is killed as soon as it detects the flush failure.
TEST(SimulatedLog, flush_failure_just_before_crash_is_seen_at_next_startup) {
  for (uint64_t seed = 0; seed < rounds_for_test(60); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SimulatedLogWorld world(seed);
    const auto health = std::make_shared<DirectoryHealth>("/data");
    world.start([&](Environment& environment) -> task<void> {
      EXPECT_TRUE(co_await runtime::make_directories(environment.files(), "/data"));
      EXPECT_TRUE(co_await keep_run_file_open(environment.files(), health));
      const auto file = co_await environment.files().open("/data/file", runtime::OpenMode::create);
      EXPECT_TRUE(file);
      world.node.disk_faults.deferred = 1;
      world.node.disk_faults.fail_next_syncs = 1;
      const auto synced = co_await (*file)->sync();
      EXPECT_FALSE(synced);
      co_await record_failed_flush(environment.files(), health, synced.error().message());
    });
    EXPECT_TRUE(world.world.run_until([&] { return health->is_offline(); }, world.timeout_us));
    world.kill();
    world.run([](Environment& environment) -> task<void> {
      const auto last = co_await read_run_file(environment, "/data");
      EXPECT_TRUE(last && last->had_failed_flush);
    });
  }
}

// Closing writes the remaining index entries and producer state. Both must be durable, because the clean shutdown
// marker skips recovery.
TEST(SimulatedLog, clean_shutdown_survives_power_loss) {
  for (uint64_t seed = 0; seed < rounds_for_test(60); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SimulatedLogWorld world(seed);
    world.options.config.index_interval_bytes = 1;
    world.options.producers.producer_id_expiration_ms = INT64_MAX;
    world.run([](Log& log) -> task<void> {
      for (int i = 0; i < 5; ++i) {
        protocol::BatchBuilder builder(
            {.producer_id = ProducerId(7), .producer_epoch = ProducerEpoch(0), .base_sequence = i});
        builder.append(first_ms + i, std::nullopt, as_bytes("value"));
        Bytes batch = builder.finish();
        EXPECT_TRUE(co_await log.append_as_leader({.records = batch}));
      }
      EXPECT_TRUE(co_await log.flush());
      EXPECT_TRUE(co_await log.close());
    });
    world.run([](Environment& environment) -> task<void> {
      auto directory = std::move(*co_await LogDirectory::open(environment, "/data"));
      EXPECT_TRUE(co_await directory->mark_clean_shutdown(1));
    });
    world.node.disk.crash(world.world.random());
    world.run([](Environment& environment) -> task<void> {
      EXPECT_TRUE((*co_await LogDirectory::open(environment, "/data"))->had_clean_shutdown());
    });
    world.options.had_clean_shutdown = true;
    world.run([](Log& log) -> task<void> {
      EXPECT_EQ(log.log_end_offset(), Offset(5));
      co_await expect_timestamp_lookups(log, 5);
      const ProducerEntry* producer = log.producers().find(ProducerId(7));
      EXPECT_TRUE(producer != nullptr && producer->last_sequence() == 4);
    });
  }
}

// Reads from the log start offset and looks up timestamps until stopped. Concurrently deleted offsets are out of range.
task<void> read_until_stopped(Log& log, const bool& stop) {
  while (!stop) {
    const auto read = co_await log.read(log.log_start_offset(), 1000, true, ReadIsolation::high_watermark);
    EXPECT_TRUE(read || read.error().code == protocol::ErrorCode::offset_out_of_range);
    const auto found = co_await log.offset_for_timestamp(first_ms + 3);
    EXPECT_TRUE(found) << found.error().message;
    co_await runtime::yield();
  }
}

TEST(SimulatedLog, retention_fails_concurrent_reads_only_for_deleted_offsets) {
  for (uint64_t seed = 0; seed < rounds_for_test(60); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SimulatedLogWorld world(seed);
    world.max_open_files = 4;
    world.options.config.retention_bytes = 1;
    world.run([](Log& log) -> task<void> {
      bool stop = false;
      runtime::Scope readers;
      for (int i = 0; i < 3; ++i) readers.spawn(read_until_stopped(log, stop));
      for (int i = 0; i < 12; ++i) {
        co_await append_at(log, first_ms + i);
        log.update_high_watermark(log.log_end_offset());
        if (i % 2 == 1) EXPECT_TRUE(co_await log.roll());
        if (i % 4 == 3) EXPECT_TRUE(co_await log.delete_old_segments());
      }
      stop = true;
      co_await readers.join();
      EXPECT_FALSE(log.is_offline());
    });
  }
}

// A coordinator or a schedule would take an empty result for the end of a compacted log, and skip the rest.
task<void> read_until_repaired(Log& log, Offset from) {
  while (true) {
    if (const auto read = co_await log.read(from, 1000, true, ReadIsolation::log_end)) {
      EXPECT_GT(read->size_bytes, 0U);
      co_return;
    }
    co_await runtime::yield();
  }
}

TEST(SimulatedLog, corrupt_records_never_look_compacted_while_they_are_replaced) {
  SimulatedLogWorld world(1);
  world.node.disk_faults.deferred = 1;
  world.options.config.segment_bytes = 100;  // one batch per segment
  world.run([](Log& log) -> task<void> {
    for (int i = 0; i < 3; ++i) co_await append_at(log, first_ms + i);
  });
  runtime::simulated::InodePtr file;
  ASSERT_EQ(world.node.disk.find(file_path(world.options.directory, Offset(0), FileKind::log), file), 0);
  const ReplicaRecords intact{.batches = file->cached, .aborted = {}, .end = Offset(3)};
  file->cached.back() ^= std::byte{1};
  world.options.recovery_point = Offset(3);
  world.run([&](Log& log) -> task<void> {
    log.update_high_watermark(Offset(3));
    EXPECT_FALSE(co_await log.read(Offset(0), 1000, true, ReadIsolation::log_end));
    runtime::Scope readers;
    readers.spawn(read_until_repaired(log, Offset(0)));
    const RepairOptions options{.read = [&](Offset) { return runtime::ready(log_result<ReplicaRecords>(intact)); }};
    EXPECT_TRUE(co_await repair_log(log, options));
    co_await readers.join();
  });
}

TEST(SimulatedLog, repair_finds_nothing_to_do_after_waiting_for_a_truncation) {
  SimulatedLogWorld world(1);
  world.node.disk_faults.deferred = 1;
  world.run([](Log& log) -> task<void> { co_await append_at(log, first_ms); });
  world.options.config.is_compacted = true;
  runtime::simulated::InodePtr file;
  ASSERT_EQ(world.node.disk.find(file_path(world.options.directory, Offset(0), FileKind::log), file), 0);
  world.options.recovery_point = Offset(1);
  world.run([&](Log& log) -> task<void> {
    file->cached.back() ^= std::byte{1};
    EXPECT_TRUE(co_await LogIntegrity::verify_segment(log, log.segments_between(Offset(0), Offset(1)).at(0), {}));
    EXPECT_TRUE(log.has_corruption());
    std::optional lock(co_await LogMove::block_writes(log));
    runtime::Scope queued;
    queued.spawn([](Log& truncated) -> task<void> {
      EXPECT_TRUE(co_await truncated.truncate_to(Offset(0), LeaderEpoch(1)));
    }(log));
    queued.spawn([](Log& repaired) -> task<void> {
      const RepairOptions options{.on_repaired = [](const SegmentRepair&) { ADD_FAILURE() << "nothing is corrupt"; }};
      EXPECT_TRUE(co_await repair_log(repaired, options));
    }(log));
    lock.reset();
    co_await queued.join();
  });
}

// A single-record transaction followed by its abort marker.
Bytes aborted_transaction(Offset at) {
  protocol::BatchOptions options{.base_offset = at,
                                 .leader_epoch = LeaderEpoch(0),
                                 .producer_id = ProducerId(7),
                                 .producer_epoch = ProducerEpoch(0),
                                 .base_sequence = static_cast<int32_t>(at.value() / 2),
                                 .is_transactional = true};
  protocol::BatchBuilder records(options);
  records.append(first_ms, std::nullopt, as_bytes(std::string_view("v")));
  options.base_offset = at + 1;
  options.base_sequence = -1;
  options.is_control = true;
  protocol::BatchBuilder marker(options);
  marker.append(first_ms, from_hex("00000000"), from_hex("000000000001"));
  Bytes both = records.finish();
  append_bytes(both, marker.finish());
  return both;
}

task<void> read_aborted(Log& log, Offset from, int64_t delay_ms) {
  co_await runtime::sleep_ms(delay_ms);
  const auto read = co_await log.read(from, 1000, true, ReadIsolation::committed);
  if (read && read->size_bytes > 0) EXPECT_FALSE(read->aborted.empty()) << "aborted records appear committed";
  if (!read) EXPECT_NE(read.error().code, protocol::ErrorCode::corrupt_message);
}

void read_aborted_during(task<void> (*remove_files)(Log&)) {
  for (uint64_t seed = 0; seed < rounds_for_test(100); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    FlushedLogWorld world(seed);
    world.run([](Log& log) -> task<void> {
      for (int i = 0; i < 12; i += 2) {
        EXPECT_TRUE(co_await log.append_as_follower(aborted_transaction(Offset(i)), LeaderEpoch(0)));
        EXPECT_TRUE(co_await log.roll());
      }
    });
    world.options.recovery_point = world.options.high_watermark = Offset(12);
    world.options.had_clean_shutdown = true;
    world.max_open_files = 4;
    world.options.config.retention_ms = -1;
    world.options.config.retention_bytes = 1;
    world.node.disk_faults.slow = 0.2;  // so that segment files are deleted mid-read
    world.node.disk_faults.max_slow_us = 20'000;
    world.run([&](Log& log) -> task<void> {
      runtime::Scope readers;
      for (int i = 0; i < 12; i += 2)
        for (int64_t later_ms = 0; later_ms < 4; ++later_ms) readers.spawn(read_aborted(log, Offset(i), later_ms));
      co_await runtime::sleep_ms(3);
      co_await remove_files(log);
      co_await readers.join();
    });
  }
}

TEST(SimulatedLog, retention_does_not_expose_aborted_records) {
  read_aborted_during([](Log& log) -> task<void> { EXPECT_TRUE(co_await log.delete_old_segments()); });
}

TEST(SimulatedLog, power_loss_does_not_hide_a_corrupt_transaction_index) {
  for (uint64_t seed = 0; seed < 10; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SimulatedLogWorld world(seed);
    world.options.keeps_manifest = true;
    world.options.seal.emplace();
    world.run_until_idle([](Log& log) -> task<void> {
      for (int i = 0; i < 6; i += 2) {
        EXPECT_TRUE(co_await log.append_as_follower(aborted_transaction(Offset(i)), LeaderEpoch(0)));
        EXPECT_TRUE(co_await log.roll());
      }
      EXPECT_TRUE(co_await log.flush());
    });
    world.simulate_power_loss();
    runtime::simulated::InodePtr file;
    const std::string path = file_path(world.options.directory, Offset(0), FileKind::transaction_index);
    ASSERT_EQ(world.node.disk.find(path, file), 0);
    file->cached.at(9) ^= std::byte{1};  // the producer id
    world.options.recovery_point = world.options.high_watermark = Offset(6);
    world.run([](Log& log) -> task<void> {
      const auto read = co_await log.read(Offset(0), 1000, true, ReadIsolation::committed);
      EXPECT_EQ(read.value().aborted, (std::vector<AbortedRange>{{ProducerId(7), Offset(0)}}));
    });
  }
}

TEST(SimulatedLog, truncating_a_marker_does_not_expose_aborted_records) {
  read_aborted_during([](Log& log) -> task<void> {
    runtime::Scope readers;
    for (int64_t later_ms = 0; later_ms < 40; ++later_ms) readers.spawn(read_aborted(log, Offset(10), later_ms));
    EXPECT_TRUE(co_await log.truncate_to(Offset(11), LeaderEpoch(1)));
    co_await readers.join();
  });
}

TEST(SimulatedLog, moving_a_replica_does_not_expose_aborted_records) {
  read_aborted_during([](Log& log) -> task<void> {
    EXPECT_TRUE(co_await LogMove::rename_directory(log, "t-0.0123456789abcdef0123456789abcdef-delete"));
  });
}

// Writes twelve records, one millisecond apart and two per segment, then stops the process, so that the test starts
// with nothing cached.
void write_before_restart(SimulatedLogWorld& world) {
  world.max_open_files = 4;
  world.run([](Log& log) -> task<void> {
    for (int i = 0; i < 12; ++i) {
      co_await append_at(log, first_ms + i);
      if (i % 2 == 1) EXPECT_TRUE(co_await log.roll());
    }
  });
  world.options.recovery_point = world.options.high_watermark = Offset(12);
  world.options.had_clean_shutdown = true;
}

// A lookup must succeed regardless of concurrent deletion.
task<void> expect_lookup_succeeds(Log& log, int64_t timestamp_ms) {
  const auto found = co_await log.offset_for_timestamp(timestamp_ms);
  EXPECT_TRUE(found) << found.error().message;
}

TEST(SimulatedLog, timestamp_lookups_succeed_during_retention) {
  for (uint64_t seed = 0; seed < rounds_for_test(100); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    FlushedLogWorld world(seed);
    write_before_restart(world);
    world.run([](Log& log) -> task<void> {
      runtime::Scope readers;
      for (int i = 0; i < 12; i += 2) {
        for (const int64_t timestamp_ms : {first_ms + i, first_ms + i + 3, max_timestamp})
          readers.spawn(expect_lookup_succeeds(log, timestamp_ms));
        EXPECT_TRUE(co_await log.delete_records_before(Offset(i + 2)));
        EXPECT_TRUE(co_await log.delete_old_segments());
      }
      co_await readers.join();
      EXPECT_FALSE(log.is_offline());
    });
  }
}

// The lookup may fail because the log is being deleted.
task<void> look_up(Log& log, int64_t timestamp_ms) { (void)co_await log.offset_for_timestamp(timestamp_ms); }

// Topic deletion or partition reassignment renames the partition directory during a read.
TEST(SimulatedLog, read_of_deleted_log_does_not_take_directory_offline) {
  for (uint64_t seed = 0; seed < rounds_for_test(100); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    FlushedLogWorld world(seed);
    write_before_restart(world);
    world.run([](Log& log) -> task<void> {
      const DirectoryHealthPtr health = log.health();
      runtime::Scope readers;
      for (int i = 0; i < 12; ++i) readers.spawn(look_up(log, first_ms + i));
      EXPECT_TRUE(co_await LogMove::rename_directory(log, "t-0.0123456789abcdef0123456789abcdef-delete"));
      co_await readers.join();
      EXPECT_FALSE(health->is_offline());
    });
  }
}

task<void> expect_offset_for_timestamp(Log& log, int64_t timestamp_ms, Offset offset) {
  const auto found = co_await log.offset_for_timestamp(timestamp_ms);
  EXPECT_TRUE(found && *found && (*found)->offset == offset);
}

// One lookup has loaded the time index's size, but not yet its last entry, when the other lookups need that entry. The
// files are backdated because the modification time is the fallback for an empty index, and would mask the bug.
TEST(SimulatedLog, concurrent_lookups_load_index_consistently) {
  for (uint64_t seed = 0; seed < rounds_for_test(60); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    FlushedLogWorld world(seed);
    world.run([](Log& log) -> task<void> {
      for (int i = 0; i < 4; ++i) {
        co_await append_at(log, first_ms + i);
        if (i == 1) EXPECT_TRUE(co_await log.roll());
      }
      EXPECT_TRUE(co_await log.close());
    });
    for (const std::string& file : world.node.disk.files("/data"))
      EXPECT_EQ(world.node.disk.set_modified_ms(file, 0), 0);
    world.options.recovery_point = Offset(4);
    world.options.had_clean_shutdown = true;
    world.run([](Log& log) -> task<void> {
      runtime::Scope readers;
      for (int i = 0; i < 6; ++i) readers.spawn(expect_offset_for_timestamp(log, first_ms + 1, Offset(1)));
      co_await readers.join();
    });
  }
}

// Offset gaps are normal in a compacted log, so only the manifest reveals lost records. The manifest must therefore
// survive the power loss.
TEST(SimulatedLog, compacted_log_ends_at_closed_segment_shortened_by_power_loss) {
  int dropped = 0;
  for (uint64_t seed = 0; seed < rounds_for_test(300); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SimulatedLogWorld world(seed);
    world.options.config.segment_bytes = 1100;  // two batches per segment; each batch fills a sector
    world.options.config.is_compacted = world.options.keeps_manifest = true;
    world.options.seal.emplace();
    world.run_until_idle([](Log& log) -> task<void> {
      for (int i = 0; i < 7; ++i) {
        protocol::BatchBuilder builder(protocol::BatchOptions{});
        builder.append(first_ms + i, as_bytes("k"), Bytes(441));
        Bytes batch = builder.finish();
        EXPECT_EQ(batch.size(), 512U);
        EXPECT_TRUE(co_await log.append_as_leader({.records = batch}));
      }
    });
    world.simulate_power_loss();
    world.run([&](Log& log) -> task<void> {
      dropped += world.report.segments_dropped > 0 ? 1 : 0;
      EXPECT_FALSE(log.corruption().is_corrupt()) << log.corruption_reason();
      co_await expect_timestamp_lookups(log, static_cast<int>(log.log_end_offset().value()));
    });
  }
  EXPECT_GT(dropped, 0);
}

TEST(SimulatedLog, crash_during_compaction_is_not_corruption) {
  constexpr int records = 9;
  int interrupted = 0;
  for (uint64_t seed = 0; seed < rounds_for_test(300); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SimulatedLogWorld world(seed);
    world.node.disk_faults = {.deferred = 1, .max_latency_us = 2000, .slow = 0};
    world.options.config.segment_bytes = 200;  // two batches per segment
    world.options.config.is_compacted = world.options.keeps_manifest = true;
    world.options.seal.emplace();
    bool is_finished = false;
    world.run_until_idle([&](Log& log) -> task<void> {
      for (int i = 0; i < records; ++i) {
        protocol::BatchBuilder builder(protocol::BatchOptions{});
        builder.append(first_ms + i, as_bytes(i % 4 == 0 ? std::to_string(i) : "k"), as_bytes("v"));
        Bytes batch = builder.finish();
        EXPECT_TRUE(co_await log.append_as_leader({.records = batch}));
      }
    });
    world.kill();
    world.options.crashed_without_reboot = true;
    world.start([&](Log& log) -> task<void> {
      log.update_high_watermark(Offset(records));
      EXPECT_TRUE(co_await clean_log(
          log, {.first_dirty_offset = Offset(0), .first_uncleanable_offset = Offset(records - 1)}, {}));
      is_finished = true;
    });
    world.world.run_for(static_cast<int64_t>(seed % 300) * 1000);
    interrupted += is_finished ? 0 : 1;
    world.kill();
    world.run([](Log& log) -> task<void> {
      EXPECT_FALSE(log.corruption().is_corrupt()) << log.corruption_reason();
      co_return;
    });
  }
  EXPECT_GT(interrupted, 0);
}

// Recovery drops the segments after a torn segment. A second power loss must not restore the dropped segments once
// newer records have been appended.
TEST(SimulatedLog, segments_dropped_by_recovery_do_not_reappear) {
  constexpr int64_t later_ms = first_ms + 1000;
  int dropped = 0;
  for (uint64_t seed = 0; seed < rounds_for_test(300); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SimulatedLogWorld world(seed);
    world.options.config.segment_bytes = 1500;  // two batches per segment
    world.run_until_idle([](Log& log) -> task<void> {
      for (int i = 0; i < 11; ++i) {
        Bytes batch = batch_at(first_ms + i, 600);
        EXPECT_TRUE(co_await log.append_as_leader({.records = batch}));
      }
    });
    world.simulate_power_loss();
    int64_t kept = 0;
    world.run_until_idle([&](Log& log) -> task<void> {
      kept = log.log_end_offset().value();
      dropped += world.report.segments_dropped > 0 ? 1 : 0;
      co_await append_at(log, later_ms);
    });
    world.simulate_power_loss();
    world.run([kept](Log& log) -> task<void> {
      const auto found = co_await log.offset_for_timestamp(first_ms + kept);
      EXPECT_TRUE(found && (!*found || (*found)->timestamp_ms == later_ms))
          << "a dropped record reappeared after offset " << kept;
    });
  }
  EXPECT_GT(dropped, 0);
}

// Rolls, appends a record and commits it. The roll's background flush is delayed, so that only the commit syncs any
// data.
task<void> commit_in_new_segment(Log& log, runtime::simulated::DiskFaults& disk) {
  const auto saved_latency_us = std::exchange(disk.max_latency_us, 60'000'000);
  EXPECT_TRUE(co_await log.roll());
  co_await runtime::sleep_ms(1);
  disk.max_latency_us = saved_latency_us;
  co_await append_at(log, first_ms + 1000);
  EXPECT_TRUE(co_await log.sync_records());
}

// A torn tail that recovery truncated must not reappear and cause later committed records to be truncated.
TEST(SimulatedLog, commit_after_truncated_tail_survives_next_power_loss) {
  int truncations = 0;
  for (uint64_t seed = 0; seed < rounds_for_test(300); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SimulatedLogWorld world(seed);
    world.run_until_idle([](Log& log) -> task<void> {
      co_await append_at(log, first_ms);
      EXPECT_TRUE(co_await log.flush());
      Bytes batch = batch_at(first_ms + 1, 600);
      EXPECT_TRUE(co_await log.append_as_leader({.records = batch}));
    });
    world.simulate_power_loss();
    world.options.recovery_point = Offset(1);
    Offset durable_end(0);
    world.run_until_idle([&](Log& log) -> task<void> {
      truncations += world.report.bytes_truncated > 0 ? 1 : 0;
      co_await commit_in_new_segment(log, world.node.disk_faults);
      durable_end = log.durable_end_offset();
    });
    world.simulate_power_loss();
    world.run([durable_end](Log& log) -> task<void> {
      EXPECT_GE(log.log_end_offset(), durable_end);
      co_return;
    });
  }
  EXPECT_GT(truncations, 0);
}

// A failed append truncates its partial write, which must not reappear and invalidate later committed records.
TEST(SimulatedLog, commit_after_failed_append_survives_next_power_loss) {
  for (uint64_t seed = 0; seed < rounds_for_test(300); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SimulatedLogWorld world(seed);
    Offset durable_end(0);
    world.run_until_idle([&](Log& log) -> task<void> {
      co_await append_at(log, first_ms);
      EXPECT_TRUE(co_await log.sync_records());
      world.node.disk.capacity_bytes = world.node.disk.used_bytes() + 300;
      world.node.disk_faults.early_writeback = 0.5;
      Bytes batch = batch_at(first_ms + 1, 600);
      EXPECT_FALSE(co_await log.append_as_leader({.records = batch}));
      world.node.disk.capacity_bytes = UINT64_MAX;
      co_await commit_in_new_segment(log, world.node.disk_faults);
      durable_end = log.durable_end_offset();
    });
    world.simulate_power_loss();
    world.run([durable_end](Log& log) -> task<void> {
      EXPECT_EQ(log.log_end_offset(), durable_end);
      co_return;
    });
  }
}

// Readers take no lock, and the first one to use a corrupt index rebuilds it.
TEST(SimulatedLog, lookups_and_appends_wait_for_the_rebuild_of_an_index) {
  for (uint64_t seed = 0; seed < rounds_for_test(20); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SimulatedLogWorld world(seed);
    world.options.config.index_interval_bytes = 1;
    world.run([](Log& log) -> task<void> {
      for (int i = 0; i < 20; ++i) {
        Bytes batch = batch_at(first_ms + i, 20'000);  // the rebuild then needs many reads
        EXPECT_TRUE(co_await log.append_as_leader({.records = batch}));
      }
      EXPECT_TRUE(co_await log.close());
    });
    runtime::simulated::InodePtr time_index;
    ASSERT_EQ(world.node.disk.find("/data/t-0/00000000000000000000.timeindex", time_index), 0);
    time_index->cached.resize(5);
    world.options.had_clean_shutdown = true;
    world.node.disk_faults.deferred = 1;
    world.run([](Log& log) -> task<void> {
      runtime::Scope clients;
      const auto find_last = [](Log& in) -> task<void> {
        const auto found = co_await in.offset_for_timestamp(first_ms + 19);
        EXPECT_TRUE(found && *found && (*found)->offset == Offset(19));
      };
      for (int i = 20; i < 30; ++i) {
        clients.spawn(find_last(log));
        co_await runtime::sleep_ms(1);
        clients.spawn(append_at(log, first_ms + i));
      }
      co_await clients.join();
      co_await expect_timestamp_lookups(log, 30);
    });
  }
}

}  // namespace
}  // namespace moldau::storage::test
