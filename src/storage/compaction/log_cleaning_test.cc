#include "storage/compaction/log_cleaning.h"

#include <gtest/gtest.h>

#include "storage/compaction/cleanable_log.h"
#include "storage/log/log_for_test.h"
#include "storage/log/log_swap.h"

namespace moldau::storage::test {
namespace {

constexpr int64_t start_ms = 1'750'000'000'000;

// A compacted log whose segments are rolled explicitly with `roll`.
struct CompactedWorld : LogWorld {
  CompactedWorld() {
    config.is_compacted = true;
    config.has_delete_policy = false;
    config.index_interval_bytes = 1;
    config.file_delete_delay_ms = 0;
    config.timestamp_after_max_ms = INT64_MAX;
  }

  void put(std::string_view key, std::string_view value, int64_t timestamp_ms = start_ms) {
    protocol::BatchBuilder builder({});
    builder.append(timestamp_ms, as_bytes(key), as_bytes(value));
    ASSERT_TRUE(append(*this, builder.finish()));
    log->update_high_watermark(log->log_end_offset());
  }
  void roll() { ASSERT_TRUE(now(log->roll())); }
  CleanableLog measure(std::optional<Offset> checkpoint = std::nullopt) {
    auto found = now(measure_cleanable(*log, checkpoint, environment.clock_ms));
    EXPECT_TRUE(found) << found.error().message;
    return found.value_or(CleanableLog());
  }
  log_result<CleaningResult> clean(std::optional<Offset> checkpoint = std::nullopt,
                                   CleaningOptions cleaning_options = {}) {
    return now(clean_log(*log, measure(checkpoint).range, cleaning_options));
  }
  std::map<std::string, Bytes> contents() {
    std::map<std::string, Bytes> all;
    for (const auto& [path, node] : environment.disk.files) all[path] = node->bytes;
    return all;
  }
  // The temporary compaction files in the partition directory.
  std::vector<std::string> leftover_files() {
    std::vector<std::string> names;
    for (const auto& [path, node] : environment.disk.files)
      if (path.ends_with(".cleaned") || path.ends_with(".swap")) names.push_back(path);
    return names;
  }
};

TEST(LogCleaning, applies_decompression_limits_while_building_the_offset_map) {
  CompactedWorld world;
  world.open();
  world.put("a", "small");
  world.roll();
  protocol::BatchBuilder builder({.codec = protocol::Codec::zstd});
  builder.append(start_ms, as_bytes("b"), as_bytes(std::string(2000, 'v')));
  ASSERT_TRUE(append(world, builder.finish()));
  world.put("c", "small");
  world.roll();
  world.config.max_decompressed_message_bytes = 1000;
  world.log->update_config(world.config);
  bool has_started_rewriting = false;
  CleaningOptions cleaning_options;
  cleaning_options.throttle = [&](uint64_t) {
    if (!world.leftover_files().empty()) has_started_rewriting = true;
    return runtime::ready();
  };
  const auto cleaned = world.clean(std::nullopt, cleaning_options);
  ASSERT_FALSE(cleaned);
  EXPECT_NE(cleaned.error().message.find("max.decompressed.message.bytes"), std::string::npos);
  EXPECT_FALSE(has_started_rewriting);
}

TEST(LogCleaning, merges_small_segments_and_retains_the_latest_record_per_key) {
  CompactedWorld world;
  world.open();
  for (int i = 0; i < 4; ++i) {
    world.put("a", "old");
    world.put("b", "new");
    world.roll();
  }
  const auto outcome = world.clean();
  ASSERT_TRUE(outcome) << outcome.error().message;
  EXPECT_TRUE(outcome->is_finished);
  EXPECT_EQ(outcome->next_dirty_offset, Offset(8));
  EXPECT_EQ(outcome->counts.records_read, 8U);
  EXPECT_EQ(outcome->counts.records_written, 2U);
  ASSERT_EQ(world.log->segment_count(), 2U);
  EXPECT_EQ(world.log->segments().front().base_offset, Offset(0));
  const auto read = now(world.log->read(Offset(0), 1000, true, ReadIsolation::log_end));
  ASSERT_TRUE(read);
  EXPECT_EQ(read->first_batch_offset, Offset(6));
  EXPECT_TRUE(world.leftover_files().empty());
}

// An old and a new record for one key in separate segments, plus a record in the active segment.
struct SupersededRecordWorld : CompactedWorld {
  SupersededRecordWorld() {
    open();
    put("a", "old");
    roll();
    put("a", "new");
    roll();
    put("b", "active");
  }
};

// Otherwise a power loss could lose a key's newer record after its older record was deleted.
TEST(LogCleaning, makes_records_durable_before_cleaning) {
  SupersededRecordWorld world;
  ASSERT_LT(world.log->durable_end_offset(), Offset(3));
  const CleanableLog found = world.measure();
  ASSERT_EQ(found.range.first_uncleanable_offset, Offset(2));
  CleaningOptions cleaning_options;
  Offset durable = no_offset;
  cleaning_options.should_stop = [&] {
    if (durable == no_offset) durable = world.log->durable_end_offset();
    return false;
  };
  ASSERT_TRUE(now(clean_log(*world.log, found.range, cleaning_options)));
  EXPECT_EQ(durable, Offset(3)) << "the records must be durable before the first block is read";
}

// After a failed flush the kernel marks the dirty pages clean, so the cleaner's concurrent fsync succeeds without
// making the records durable.
TEST(LogCleaning, concurrent_flush_failure_aborts_the_round_without_changes) {
  SupersededRecordWorld world;
  const CleaningRange range = world.measure().range;
  const Offset durable = world.log->durable_end_offset();
  ASSERT_LT(durable, Offset(3));
  const auto before = world.contents();
  world.environment.disk.on_sync = [&] { world.health->set_offline("another flush has failed"); };
  const auto outcome = now(clean_log(*world.log, range, {}));
  ASSERT_FALSE(outcome) << "the round relied on records that are not durable";
  EXPECT_EQ(outcome.error().code, protocol::ErrorCode::kafka_storage_error);
  EXPECT_EQ(world.log->durable_end_offset(), durable);
  EXPECT_EQ(world.contents(), before);
}

TEST(LogCleaning, aborted_record_supersedes_nothing_if_its_marker_is_truncated_meanwhile) {
  CompactedWorld world;
  world.open();
  world.put("a", "committed");
  protocol::BatchOptions options{
      .producer_id = ProducerId(7), .producer_epoch = ProducerEpoch(0), .base_sequence = 0, .is_transactional = true};
  protocol::BatchBuilder aborted(options);
  aborted.append(start_ms, as_bytes(std::string_view("a")), as_bytes(std::string_view("aborted")));
  ASSERT_TRUE(append(world, aborted.finish()));
  world.roll();
  options.base_offset = Offset(2);
  options.leader_epoch = LeaderEpoch(0);
  options.base_sequence = -1;
  options.is_control = true;
  protocol::BatchBuilder marker(options);
  marker.append(start_ms, from_hex("00000000"), from_hex("000000000001"));
  ASSERT_TRUE(now(world.log->append_as_follower(marker.finish(), LeaderEpoch(0))));
  ASSERT_TRUE(now(world.log->close()));
  world.log.reset();
  world.reopen(true, Offset(3), Offset(0), Offset(2));  // the marker is not committed
  const CleaningRange range = world.measure().range;
  ASSERT_EQ(range.first_uncleanable_offset, Offset(2));
  ASSERT_TRUE(now(world.log->truncate_to(Offset(2), LeaderEpoch(1))));
  ASSERT_TRUE(now(clean_log(*world.log, range, {})));
  const auto read = now(world.log->read(Offset(0), 1000, true, ReadIsolation::log_end));
  EXPECT_TRUE(as_text(bytes_of(read.value())).contains("committed"));
}

// A fetch may still hold a segment or its file after the cleaner has replaced the segment and even deleted the file.
TEST(LogCleaning, readers_of_a_replaced_segment_can_continue) {
  for (const size_t open_files : {4U, 64U}) {
    CompactedWorld world;
    OpenFiles file_cache(world.environment.disk, open_files);
    LogOptions options = world.options();
    options.open_files = &file_cache;
    world.open(std::move(options));
    for (int i = 0; i < 20; ++i) world.put("a", "value");
    world.roll();
    world.put("a", "last");
    world.roll();
    const auto before = now(world.log->read(Offset(0), 100'000, true, ReadIsolation::log_end));
    ASSERT_TRUE(before);
    const Bytes bytes = bytes_of(*before);
    const SegmentPtr old_segment = world.log->segments_between(Offset(0), Offset(1)).front();
    ASSERT_TRUE(world.clean());
    ASSERT_TRUE(now(world.log->remove_deleted_files(INT64_MAX)));
    EXPECT_EQ(bytes_of(*before), bytes);
    const auto found = now(old_segment->find(Offset(7)));
    ASSERT_TRUE(found) << found.error().message;
    ASSERT_TRUE(*found);
    EXPECT_EQ((*found)->base_offset, Offset(7));
    const auto file = now(old_segment->log_file());
    ASSERT_TRUE(file);
    Bytes reread(bytes.size());
    ASSERT_EQ(now((*file)->read_at(0, reread)), reread.size());
    EXPECT_EQ(reread, bytes);
    world.crash();
  }
}

TEST(LogCleaning, corrupt_batch_leaves_the_log_unchanged) {
  CompactedWorld world;
  world.open();
  world.put("a", "1");
  world.put("a", "2");
  world.roll();
  world.environment.disk.bytes_of(world.path("00000000000000000000.log"))[100] ^= std::byte{1};
  const auto files = world.environment.disk.files;
  const auto outcome = world.clean();
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().code, protocol::ErrorCode::corrupt_message);
  EXPECT_NE(outcome.error().message.find("position 70 of /data/t-0/00000000000000000000.log"), std::string::npos)
      << outcome.error().message;
  EXPECT_EQ(world.environment.disk.files, files);
  EXPECT_FALSE(world.log->is_offline());
}

TEST(LogCleaning, full_disk_only_aborts_the_round) {
  CompactedWorld world;
  world.open();
  for (int i = 0; i < 10; ++i) world.put(std::to_string(i), std::string(1000, 'v'));
  world.roll();
  const auto original_bytes = world.log->segments().front().size_bytes;
  world.environment.disk.free_space_bytes = 500;
  const auto outcome = world.clean();
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().io_error_number, ENOSPC);
  EXPECT_FALSE(world.log->is_offline());
  EXPECT_EQ(world.log->segments().front().size_bytes, original_bytes);
  EXPECT_TRUE(world.leftover_files().empty());
  world.environment.disk.free_space_bytes = INT64_MAX;
  EXPECT_TRUE(world.clean());
}

TEST(LogCleaning, failed_sync_takes_the_directory_offline_before_any_swap) {
  CompactedWorld world;
  world.open();
  world.put("a", "1");
  world.put("a", "2");
  world.roll();
  ASSERT_TRUE(now(world.log->flush()));
  const Bytes before = world.environment.disk.bytes_of(world.path("00000000000000000000.log"));
  world.environment.disk.fail_syncs_with = EIO;
  EXPECT_FALSE(world.clean());
  EXPECT_TRUE(world.log->is_offline());
  EXPECT_EQ(world.environment.disk.bytes_of(world.path("00000000000000000000.log")), before);
}

TEST(LogCleaning, output_is_discarded_if_retention_deleted_a_source_segment) {
  CompactedWorld world;
  world.config.has_delete_policy = true;
  world.open();
  world.put("a", "1");
  world.roll();
  world.put("a", "2");
  world.roll();
  const std::vector<SegmentPtr> group = world.log->segments_between(Offset(0), Offset(2));
  auto output = now(LogSwap::create_cleaned_segment(*world.log, Offset(0)));
  ASSERT_TRUE(output);
  ASSERT_TRUE(now(world.log->delete_records_before(Offset(1))));
  ASSERT_EQ(now(world.log->delete_old_segments()), 1);
  EXPECT_EQ(now(LogSwap::replace_segments(*world.log, *output, group)), false);
  EXPECT_TRUE(world.leftover_files().empty());
  EXPECT_EQ(world.log->segments().front().base_offset, Offset(1));
}

TEST(LogCleaning, stops_between_blocks_on_request) {
  CompactedWorld world;
  world.open();
  for (int i = 0; i < 10; ++i) world.put("a", "value");
  world.roll();
  CleaningOptions cleaning_options;
  int polls = 0;
  cleaning_options.should_stop = [&polls] { return ++polls > 2; };
  const auto outcome = world.clean(std::nullopt, cleaning_options);
  ASSERT_TRUE(outcome);
  EXPECT_FALSE(outcome->is_finished);
  EXPECT_TRUE(world.leftover_files().empty());
}

TEST(LogCleaning, resumes_where_the_offset_map_filled_up) {
  CompactedWorld world;
  world.open();
  for (const char* key : {"a", "b", "c", "d", "a", "b"}) world.put(key, "v");
  world.roll();
  CleaningOptions cleaning_options;
  cleaning_options.offset_map = {OffsetMapLimits::slot_bytes * 3, 1.0};
  const auto first = world.clean(std::nullopt, cleaning_options);
  ASSERT_TRUE(first);
  EXPECT_EQ(first->next_dirty_offset, Offset(3));
  EXPECT_EQ(first->counts.records_written, 6U);
  const auto second = world.clean(first->next_dirty_offset, cleaning_options);
  ASSERT_TRUE(second);
  EXPECT_EQ(second->next_dirty_offset, Offset(6));
  EXPECT_EQ(second->counts.records_written, 4U);
}

TEST(LogCleaning, preserves_the_modification_time_of_replaced_segments) {
  CompactedWorld world;
  world.open();
  world.put("a", "1", -1);
  world.put("a", "2", -1);
  world.roll();
  const int64_t written_ms = world.environment.clock_ms;
  world.environment.advance_ms(1'000'000);
  ASSERT_TRUE(world.clean());
  EXPECT_EQ(now(world.log->segments_between(Offset(0), Offset(1)).front()->largest_timestamp_ms()), written_ms);
}

// --- cleanable range ---

TEST(CleanableLog, excludes_the_active_segment_and_unreplicated_records) {
  CompactedWorld world;
  world.open();
  world.put("a", "1");
  world.roll();
  world.put("a", "2");
  world.roll();
  world.put("a", "3");
  CleanableLog found = world.measure();
  EXPECT_EQ(found.range.first_dirty_offset, Offset(0));
  EXPECT_EQ(found.range.first_uncleanable_offset, Offset(2));
  EXPECT_DOUBLE_EQ(found.dirty_ratio(), 1.0);
  EXPECT_TRUE(found.needs_cleaning(world.config));
  found = world.measure(Offset(1));
  EXPECT_DOUBLE_EQ(found.dirty_ratio(), 0.5);
  EXPECT_FALSE(found.needs_cleaning(world.config));  // does not exceed min.cleanable.dirty.ratio
  world.log->update_high_watermark(Offset(1));
  EXPECT_EQ(world.measure().range.first_uncleanable_offset, Offset(1));
  EXPECT_EQ(world.measure(Offset(2)).cleanable_bytes, 0U);
}

TEST(CleanableLog, excludes_segments_within_min_compaction_lag) {
  CompactedWorld world;
  world.config.min_compaction_lag_ms = 1000;
  world.open();
  world.put("a", "1", start_ms);
  world.roll();
  world.put("a", "2", start_ms + 500);
  world.roll();
  EXPECT_EQ(world.measure().range.first_uncleanable_offset, Offset(0));
  world.environment.advance_ms(1000);
  EXPECT_EQ(world.measure().range.first_uncleanable_offset, Offset(1));
  world.environment.advance_ms(500);
  EXPECT_EQ(world.measure().range.first_uncleanable_offset, Offset(2));
}

TEST(CleanableLog, max_compaction_lag_overrides_the_dirty_ratio) {
  CompactedWorld world;
  world.config.max_compaction_lag_ms = 1000;
  world.config.min_cleanable_dirty_ratio = 1.0;
  world.open();
  world.put("a", "1", start_ms);
  world.roll();
  EXPECT_FALSE(world.measure().needs_cleaning(world.config));
  world.environment.advance_ms(1001);
  EXPECT_EQ(world.measure().compaction_delay_ms, 1);
  EXPECT_TRUE(world.measure().needs_cleaning(world.config));
  EXPECT_FALSE(world.measure(Offset(1)).needs_cleaning(world.config));
}

TEST(CleanableLog, invalid_checkpoint_resets_to_the_log_start_offset) {
  CompactedWorld world;
  world.open();
  world.put("a", "1");
  world.put("a", "2");
  world.roll();
  ASSERT_TRUE(now(world.log->delete_records_before(Offset(1))));
  for (const Offset invalid : {Offset(0), Offset(3)}) {
    EXPECT_TRUE(world.measure(invalid).is_checkpoint_invalid);
    EXPECT_EQ(world.measure(invalid).range.first_dirty_offset, Offset(1));
  }
  EXPECT_FALSE(world.measure(Offset(2)).is_checkpoint_invalid);
}

}  // namespace
}  // namespace moldau::storage::test
