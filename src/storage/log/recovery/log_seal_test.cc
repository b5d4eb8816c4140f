// Data that Kafka's checksums do not cover is validated against the manifest and the seal.
#include <gtest/gtest.h>

#include "protocol/transaction_marker.h"
#include "storage/checkpoints.h"
#include "storage/compaction/log_cleaning.h"
#include "storage/directory/log_directory.h"
#include "storage/log/log_bytes.h"
#include "storage/log/log_for_test.h"
#include "storage/seal.h"
#include "storage/segment/segment_verification.h"

namespace moldau::storage::test {
namespace {

using protocol::ErrorCode;

// Three segments of four batches of two records each, at offsets 0, 8 and 16. Epoch 1 begins at offset 4, epoch 3
// at 18.
struct SealedLog {
  static constexpr int64_t first_ms = 1'750'000'000'000;
  static constexpr size_t base_offset_byte = 7, epoch_byte = 15;

  LogWorld world;
  LogSeal seal;
  size_t batch_bytes = batch_of(2).size();

  SealedLog() {
    world.config.index_interval_bytes = 1;
    open(true);
    for (int i = 0; i < 12; ++i) {
      if (i == 4 || i == 8) EXPECT_TRUE(now(log().roll()));
      EXPECT_TRUE(append(world, batch_of(2, first_ms + i), i < 2 ? 0 : i < 9 ? 1 : 3));
    }
    log().update_high_watermark(Offset(24));
  }

  [[nodiscard]] Log& log() { return *world.log; }
  [[nodiscard]] static std::string path(int64_t base, FileKind kind = FileKind::log) {
    return file_path("/data/t-0", Offset(base), kind);
  }
  [[nodiscard]] Bytes& file(int64_t base, FileKind kind = FileKind::log) {
    return world.environment.disk.bytes_of(path(base, kind));
  }
  void flip(int64_t base, size_t batch, size_t byte, int bits) {
    file(base).at(batch * batch_bytes + byte) ^= static_cast<std::byte>(bits);
  }

  void stop() {
    EXPECT_TRUE(now(log().flush()));
    seal = log().seal();
    EXPECT_TRUE(now(log().close()));
    world.log.reset();
  }
  // Simulates a process crash that leaves a seal written before the last batches were committed.
  void kill() {
    seal = log().seal();
    seal.high_watermark = Offset(18);
    seal.committed_epoch = LeaderEpoch(1);
    world.crash();
  }
  [[nodiscard]] LogOptions options() {
    LogOptions log_options = world.options();
    log_options.keeps_manifest = true;
    log_options.seal = seal;
    log_options.recovery_point = seal.recovery_point;
    log_options.high_watermark = seal.high_watermark;
    log_options.leader_epoch = LeaderEpoch(4);
    return log_options;
  }
  void open(bool is_clean) {
    LogOptions log_options = options();
    log_options.had_clean_shutdown = is_clean;
    log_options.crashed_without_reboot = !is_clean;
    world.open(std::move(log_options));
  }

  [[nodiscard]] ErrorCode error_at(int64_t offset) {
    const auto read = now(log().read(Offset(offset), 1, true, ReadIsolation::log_end));
    return read ? ErrorCode::none : read.error().code;
  }

  // Appends a batch at `base_offset` as a follower.
  void append_as_follower(int64_t base_offset) {
    Bytes batch = batch_of(2);
    store_be(batch.data(), base_offset);
    store_be(batch.data() + 12, int32_t{3});
    EXPECT_TRUE(now(log().append_as_follower(batch, LeaderEpoch(3))));
  }

  void begin_transaction() {
    EXPECT_TRUE(append(world,
                       batch_of(2, first_ms,
                                {.producer_id = ProducerId(7),
                                 .producer_epoch = ProducerEpoch(0),
                                 .base_sequence = 0,
                                 .is_transactional = true}),
                       3));
  }
  void abort_transaction() {
    begin_transaction();
    Bytes marker = protocol::marker_batch({.producer_id = ProducerId(7), .producer_epoch = ProducerEpoch(0)}, first_ms);
    EXPECT_TRUE(now(log().append_as_leader(
        {.records = marker, .leader_epoch = LeaderEpoch(3), .origin = AppendOrigin::coordinator})));
    log().update_high_watermark(log().log_end_offset());
  }
  [[nodiscard]] log_result<ReadInfo> read_committed() {
    return now(log().read(Offset(24), 1000, true, ReadIsolation::committed));
  }
};

TEST(LogSeal, intact_log_reports_no_corruption_after_clean_or_unclean_shutdown) {
  for (const bool is_clean : {true, false}) {
    SealedLog sealed;
    sealed.abort_transaction();
    sealed.append_as_follower(40);
    is_clean ? sealed.stop() : sealed.kill();
    sealed.open(is_clean);
    EXPECT_TRUE(sealed.world.report.corruption.empty());
    EXPECT_EQ(sealed.log().log_end_offset(), Offset(42));
    for (int64_t offset = 0; offset < 42; ++offset) EXPECT_EQ(sealed.error_at(offset), ErrorCode::none) << offset;
  }
}

TEST(LogSeal, short_log_is_incomplete_until_caught_up) {
  SealedLog sealed;
  sealed.stop();
  sealed.file(16).resize(2 * sealed.batch_bytes);
  sealed.open(true);
  EXPECT_TRUE(sealed.log().corruption().is_incomplete);
  EXPECT_EQ(sealed.log().log_end_offset(), Offset(20));

  sealed.stop();
  sealed.open(true);
  EXPECT_TRUE(sealed.log().corruption().is_incomplete) << "a restart must not clear the incomplete flag";
}

TEST(LogSeal, missing_or_short_segment_must_be_replicated_again) {
  for (const int64_t base : {0, 8}) {
    for (const bool is_missing : {true, false}) {
      SealedLog sealed;
      sealed.kill();
      if (is_missing)
        sealed.world.environment.disk.files.erase(SealedLog::path(base));
      else
        sealed.file(base).resize(sealed.batch_bytes);
      sealed.open(false);
      ASSERT_EQ(sealed.log().corruption().from, Offset(base));
      EXPECT_NE(sealed.error_at(base + 4), ErrorCode::none) << "the read silently skipped missing records";

      ASSERT_TRUE(now(sealed.log().truncate_corruption(LeaderEpoch(4))));
      EXPECT_LE(sealed.log().log_end_offset(), Offset(base));
      EXPECT_EQ(sealed.log().corruption(), LogCorruption{.is_incomplete = true});
    }
  }
}

TEST(LogSeal, detects_missing_segment_without_manifest_or_seal) {
  for (const int64_t base : {0, 8}) {
    SealedLog sealed;
    sealed.stop();
    sealed.world.environment.disk.files.erase(SealedLog::path(base));
    LogOptions options = sealed.options();
    options.had_clean_shutdown = true;
    options.seal.reset();
    sealed.world.open(std::move(options));
    EXPECT_EQ(sealed.log().corruption().from, Offset(0)) << base;
  }
}

TEST(LogSeal, log_start_offset_reverted_by_crash_is_not_corruption) {
  for (const int64_t start : {3, 10, 24}) {
    SealedLog sealed;
    const LogSeal before = sealed.log().seal();
    ASSERT_TRUE(now(sealed.log().delete_records_before(Offset(start))));
    sealed.kill();
    sealed.seal = before;
    sealed.open(false);
    EXPECT_TRUE(sealed.world.report.corruption.empty()) << start;
    EXPECT_EQ(sealed.log().leader_epochs().epoch_of(Offset(5)), LeaderEpoch(1));
  }
}

TEST(LogSeal, compaction_does_not_mask_corrupt_leader_epoch) {
  SealedLog sealed;
  sealed.stop();
  sealed.flip(8, 3, SealedLog::epoch_byte, 2);
  sealed.world.config.is_compacted = true;
  sealed.open(true);
  const auto cleaned = now(clean_log(sealed.log(), {.first_dirty = Offset(0), .first_uncleanable = Offset(16)}, {}));
  ASSERT_FALSE(cleaned);
  EXPECT_EQ(cleaned.error().code, ErrorCode::corrupt_message);
}

TEST(LogSeal, compaction_verifies_segments_with_unknown_layout) {
  SealedLog sealed;
  sealed.stop();
  sealed.flip(0, 3, SealedLog::base_offset_byte - 1, 1);
  sealed.world.config.is_compacted = true;
  LogOptions options = sealed.options();
  options.had_clean_shutdown = true;
  options.keeps_manifest = false;
  options.seal.reset();
  sealed.world.open(std::move(options));
  sealed.log().update_high_watermark(Offset(24));
  const auto cleaned = now(clean_log(sealed.log(), {.first_dirty = Offset(8), .first_uncleanable = Offset(16)}, {}));
  ASSERT_FALSE(cleaned);
  EXPECT_EQ(sealed.log().quarantined().size(), 1U);
}

TEST(LogSeal, batch_with_corrupt_base_offset_or_leader_epoch_is_not_served) {
  for (const size_t byte : {SealedLog::base_offset_byte, SealedLog::epoch_byte}) {
    for (size_t batch = 0; batch < 4; ++batch) {
      SealedLog sealed;
      sealed.stop();
      sealed.flip(8, batch, byte, 1);
      sealed.open(true);
      EXPECT_EQ(sealed.error_at(8 + 2 * static_cast<int64_t>(batch)), ErrorCode::corrupt_message)
          << byte << " " << batch;
      ASSERT_EQ(sealed.log().quarantined().size(), 1U);
      EXPECT_EQ(sealed.log().quarantined()[0].size_bytes, sealed.batch_bytes);
    }
  }
}

TEST(LogSeal, detects_base_offset_shifted_within_gap) {
  SealedLog sealed;
  sealed.append_as_follower(40);
  sealed.append_as_follower(60);
  sealed.stop();
  sealed.flip(16, 4, SealedLog::base_offset_byte, 4);
  sealed.open(true);
  EXPECT_EQ(sealed.error_at(24), ErrorCode::corrupt_message);
}

TEST(LogSeal, recovery_does_not_turn_corrupt_base_offset_into_gap) {
  SealedLog sealed;
  sealed.kill();
  sealed.flip(16, 2, SealedLog::base_offset_byte, 32);
  sealed.world.environment.disk.files.erase(SealedLog::path(16, FileKind::offset_index));
  sealed.open(false);
  EXPECT_EQ(sealed.log().log_end_offset(), Offset(20));
}

TEST(LogSeal, batches_lost_from_closed_segment_leave_no_gap_after_power_loss) {
  for (const int64_t flushed : {8, 16, 24}) {
    SealedLog sealed;
    sealed.kill();
    sealed.file(8).resize(sealed.batch_bytes);
    LogOptions options = sealed.options();
    options.recovery_point = Offset(flushed);
    sealed.world.open(std::move(options));
    if (flushed == 8)
      EXPECT_EQ(sealed.log().log_end_offset(), Offset(10));
    else
      EXPECT_EQ(sealed.error_at(12), ErrorCode::corrupt_message) << flushed;
  }
}

TEST(LogSeal, follower_truncating_into_gap_resumes_at_start_of_gap) {
  SealedLog sealed;
  sealed.append_as_follower(40);
  ASSERT_TRUE(now(sealed.log().truncate_to(Offset(30), LeaderEpoch(3))));
  EXPECT_EQ(sealed.log().log_end_offset(), Offset(24));
}

TEST(LogSeal, rebuilds_corrupt_leader_epoch_checkpoint) {
  for (const char* text :
       {"", "0\n3\n0 0\n1 6\n3 18\n", "0\n3\n0 0\n1 4\n2 18\n", "0\n2\n0 0\n1 4\n", "0\n3\n0 0\n1"}) {
    SealedLog sealed;
    const auto entries = sealed.log().leader_epochs().entries();
    const std::vector<EpochEntry> written(entries.begin(), entries.end());
    sealed.stop();
    put_file(sealed.world, "leader-epoch-checkpoint", to_bytes(std::string_view(text)));
    sealed.open(true);
    EXPECT_TRUE(std::ranges::equal(sealed.log().leader_epochs().entries(), written)) << text;
    EXPECT_FALSE(sealed.log().corruption().is_corrupt()) << text;
  }
}

TEST(LogSeal, corrupt_transaction_index_never_exposes_aborted_records) {
  SealedLog sealed;
  sealed.abort_transaction();
  sealed.file(16, FileKind::transaction_index).at(9) ^= std::byte{1};
  EXPECT_FALSE(sealed.read_committed());

  sealed.stop();
  sealed.open(true);
  sealed.log().update_high_watermark(sealed.log().log_end_offset());
  const auto read = sealed.read_committed();
  ASSERT_TRUE(read);
  EXPECT_EQ(read->aborted, (std::vector<AbortedRange>{{ProducerId(7), Offset(24)}}));
}

TEST(LogSeal, rebuilds_lost_transaction_index_after_snapshot_and_crash) {
  SealedLog sealed;
  sealed.abort_transaction();
  ASSERT_TRUE(now(sealed.log().take_producer_snapshot()));
  sealed.kill();
  sealed.file(16, FileKind::transaction_index).clear();
  sealed.open(false);
  sealed.log().update_high_watermark(sealed.log().log_end_offset());
  const auto read = sealed.read_committed();
  ASSERT_TRUE(read);
  EXPECT_EQ(read->aborted, (std::vector<AbortedRange>{{ProducerId(7), Offset(24)}}));
}

TEST(LogSeal, retention_does_not_trust_corrupt_time_index) {
  SealedLog sealed;
  sealed.stop();
  sealed.file(0, FileKind::time_index).resize(12);
  sealed.world.environment.clock_ms = SealedLog::first_ms + sealed.world.config.retention_ms + 2;
  sealed.open(true);
  EXPECT_EQ(now(sealed.log().delete_old_segments()).value(), 0);
}

TEST(LogSeal, verification_expires_after_several_minutes) {
  SealedLog sealed;
  sealed.stop();
  sealed.open(true);
  ASSERT_EQ(sealed.error_at(10), ErrorCode::none);
  sealed.flip(8, 1, sealed.batch_bytes - 2, 1);
  sealed.world.environment.clock_ms += 600'000;
  EXPECT_EQ(sealed.error_at(10), ErrorCode::corrupt_message);
}

TEST(LogSeal, without_manifest_one_epoch_mismatch_is_corruption_but_many_are_tolerated) {
  for (const size_t mismatches : {1U, 3U}) {
    SealedLog sealed;
    sealed.stop();
    for (size_t batch = 1; batch <= mismatches; ++batch) sealed.flip(8, batch, SealedLog::epoch_byte, 0x10);
    LogOptions options = sealed.options();
    options.had_clean_shutdown = true;
    options.seal.reset();
    sealed.world.open(std::move(options));
    EXPECT_EQ(sealed.error_at(10), mismatches == 1 ? ErrorCode::corrupt_message : ErrorCode::none);
    EXPECT_EQ(sealed.error_at(12), ErrorCode::none);
  }
}

TEST(LogSeal, without_manifest_missing_leader_epoch_is_not_corruption) {
  SealedLog sealed;
  sealed.stop();
  store_be(sealed.file(8).data() + sealed.batch_bytes + SealedLog::epoch_byte - 3, no_leader_epoch.value());
  LogOptions options = sealed.options();
  options.had_clean_shutdown = true;
  options.seal.reset();
  sealed.world.open(std::move(options));
  EXPECT_EQ(sealed.error_at(10), ErrorCode::none);
}

TEST(LogSeal, truncation_does_not_trust_preceding_corrupt_header) {
  constexpr size_t last_offset_delta_byte = 23;
  for (const size_t byte : {last_offset_delta_byte, last_offset_delta_byte + 3}) {
    SCOPED_TRACE(byte);
    SealedLog sealed;
    sealed.stop();
    sealed.open(true);
    sealed.flip(16, 2, byte, 1);
    ASSERT_EQ(sealed.error_at(20), ErrorCode::corrupt_message);
    ASSERT_TRUE(now(sealed.log().truncate_to(Offset(22), LeaderEpoch(4))));
    const Offset end = sealed.log().log_end_offset();
    EXPECT_TRUE(end == Offset(20) || (end == Offset(22) && sealed.error_at(21) == ErrorCode::corrupt_message))
        << end.value();
    EXPECT_EQ(sealed.error_at(19), ErrorCode::none);
  }
}

TEST(LogSeal, truncation_does_not_rebuild_producer_state_from_corrupt_batches) {
  constexpr size_t length_byte = 8, magic_byte = 16, attributes_byte = 22, producer_id_byte = 50;
  for (const size_t byte : {SealedLog::base_offset_byte, length_byte, magic_byte, attributes_byte, producer_id_byte})
    for (const bool is_quarantined : {true, false}) {
      SCOPED_TRACE(fmt::format("byte {}, quarantined: {}", byte, is_quarantined));
      SealedLog sealed;
      sealed.abort_transaction();  // records at offsets 24 and 25, abort marker at 26
      sealed.log().update_high_watermark(Offset(26));
      sealed.stop();
      sealed.open(true);
      sealed.flip(16, 4, byte, 0x10);
      if (is_quarantined) ASSERT_EQ(sealed.error_at(24), ErrorCode::corrupt_message);
      ASSERT_TRUE(now(sealed.log().truncate_to(Offset(26), LeaderEpoch(4))));
      // The corrupt batch must be either truncated or reported. Otherwise the refetched marker would complete a
      // transaction that the producer state never saw begin.
      if (sealed.log().log_end_offset() <= Offset(24)) continue;
      EXPECT_EQ(sealed.log().corruption().from, Offset(16));
      EXPECT_FALSE(sealed.world.environment.disk.files.contains(sealed.path(26, FileKind::producer_snapshot)));
    }
}

TEST(LogSeal, corruption_does_not_hide_sole_producer_after_crash) {
  constexpr size_t magic_byte = 16, producer_id_sign_byte = 43;
  for (const size_t byte : {magic_byte, producer_id_sign_byte})
    for (const bool is_before_start : {true, false}) {
      SCOPED_TRACE(fmt::format("byte {}, before startup: {}", byte, is_before_start));
      SealedLog sealed;
      sealed.begin_transaction();  // at offset 24
      for (int i = 0; i < 200; ++i) ASSERT_TRUE(append(sealed.world, batch_of(2), 3));
      sealed.kill();
      if (is_before_start) sealed.flip(16, 4, byte, 0x80);
      sealed.open(false);
      if (!is_before_start) {
        sealed.flip(16, 4, byte, 0x80);
        ASSERT_TRUE(
            now(sealed.log().verify_segment(sealed.log().segments_between(Offset(16), Offset(17)).front(), {})));
        EXPECT_EQ(sealed.log().quarantined().size(), 1U);
      }
      EXPECT_EQ(sealed.log().corruption().needs_truncation(), is_before_start);
    }
}

TEST(LogSeal, stale_segment_does_not_resurrect_truncated_records) {
  SealedLog sealed;
  sealed.log().update_high_watermark(Offset(16));
  const Bytes older = sealed.file(16);
  ASSERT_TRUE(now(sealed.log().truncate_to(Offset(16))));
  ASSERT_TRUE(append(sealed.world, batch_of(2), 4));
  sealed.stop();
  sealed.file(16) = older;
  sealed.open(true);
  EXPECT_LE(sealed.log().corruption().from, Offset(16));
  EXPECT_TRUE(sealed.log().corruption().needs_truncation());
}

TEST(LogSeal, detects_stale_segment_of_same_size_despite_matching_epoch_checkpoint) {
  for (const bool has_newer_segment : {true, false}) {
    SCOPED_TRACE(has_newer_segment);
    SealedLog sealed;
    sealed.log().update_high_watermark(Offset(22));
    const Bytes older = sealed.file(16);
    ASSERT_TRUE(now(sealed.log().truncate_to(Offset(22))));
    ASSERT_TRUE(append(sealed.world, batch_of(2), 4));
    if (has_newer_segment) {
      ASSERT_TRUE(now(sealed.log().roll()));
      ASSERT_TRUE(append(sealed.world, batch_of(2), 4));
    }
    sealed.stop();
    ASSERT_EQ(sealed.file(16).size(), older.size());
    sealed.file(16) = older;
    put_file(sealed.world, "leader-epoch-checkpoint", to_bytes(std::string_view("0\n3\n0 0\n1 4\n3 18\n")));
    sealed.open(true);
    EXPECT_TRUE(sealed.log().corruption().needs_truncation());
  }
}

TEST(LogSeal, detects_emptied_segment_above_recovery_point_after_power_loss) {
  SealedLog sealed;
  sealed.kill();
  sealed.file(8).clear();
  LogOptions options = sealed.options();
  options.had_clean_shutdown = false;
  options.recovery_point = options.high_watermark = Offset(0);
  options.seal.reset();
  sealed.world.open(std::move(options));
  EXPECT_EQ(sealed.log().corruption().from, Offset(8));
}

TEST(LogSeal, detects_gap_in_compacted_log_without_manifest_after_power_loss) {
  for (const bool is_deleted : {false, true}) {
    SealedLog sealed;
    sealed.kill();
    sealed.file(8).clear();
    if (is_deleted) ASSERT_TRUE(now(sealed.world.environment.disk.remove(SealedLog::path(8))));
    sealed.world.environment.disk.bytes_of("/data/t-0/moldau.manifest").clear();
    sealed.world.config.is_compacted = true;
    LogOptions options = sealed.options();
    options.had_clean_shutdown = false;
    options.recovery_point = Offset(0);
    sealed.world.open(std::move(options));
    EXPECT_EQ(sealed.log().corruption().from, Offset(is_deleted ? 0 : 8));
  }
}

TEST(LogSeal, detects_missing_segment_listed_as_empty_in_stale_manifest) {
  for (const bool is_power_loss : {true, false}) {
    SCOPED_TRACE(is_power_loss);
    SealedLog sealed;
    const Bytes older = sealed.world.environment.disk.bytes_of("/data/t-0/moldau.manifest");
    ASSERT_TRUE(now(sealed.log().roll()));
    ASSERT_TRUE(append(sealed.world, batch_of(2), 3));
    sealed.kill();
    put_file(sealed.world, "moldau.manifest", older);
    sealed.world.environment.disk.files.erase(sealed.path(16));
    LogOptions options = sealed.options();
    options.had_clean_shutdown = false;
    options.crashed_without_reboot = !is_power_loss;
    sealed.world.open(std::move(options));
    EXPECT_TRUE(sealed.log().corruption().is_corrupt());
    EXPECT_TRUE(sealed.log().log_end_offset() == Offset(16) || sealed.error_at(16) == ErrorCode::corrupt_message);
  }
}

TEST(LogSeal, corruption_is_detected_again_after_crash_before_seal_update) {
  SealedLog sealed;
  sealed.stop();
  ASSERT_TRUE(now(sealed.world.environment.disk.remove(SealedLog::path(8))));
  sealed.open(true);
  sealed.world.crash();
  sealed.open(false);
  EXPECT_EQ(sealed.log().corruption().from, Offset(8));

  sealed.log().accept_data_loss();
  sealed.stop();
  sealed.open(true);
  EXPECT_FALSE(sealed.log().corruption().is_corrupt());
}

// A crash right after broker registration invalidates the seal, as does running Apache Kafka on the directory.
TEST(LogSeal, manifest_detects_loss_in_compacted_log_without_seal) {
  for (const bool is_deleted : {false, true}) {
    SealedLog sealed;
    sealed.world.config.is_compacted = true;
    sealed.stop();
    sealed.file(8).erase(sealed.file(8).begin(), sealed.file(8).begin() + static_cast<ptrdiff_t>(sealed.batch_bytes));
    sealed.file(8).resize(sealed.batch_bytes);  // leave offset gaps on both sides, as compaction might
    if (is_deleted) ASSERT_TRUE(now(sealed.world.environment.disk.remove(SealedLog::path(8))));
    for (int start = 0; start < 2; ++start) {
      LogOptions options = sealed.options();
      options.seal.reset();
      sealed.world.open(std::move(options));
      EXPECT_EQ(sealed.log().corruption().from, Offset(is_deleted ? 0 : 8)) << "startup " << start;
      sealed.world.crash();
    }
  }
}

TEST(LogSeal, compaction_does_not_mask_emptied_segment) {
  SealedLog sealed;
  sealed.stop();
  sealed.file(0).clear();
  sealed.world.config.is_compacted = true;
  LogOptions options = sealed.options();
  options.had_clean_shutdown = true;
  options.seal.reset();
  sealed.world.environment.disk.bytes_of("/data/t-0/moldau.manifest").clear();
  sealed.world.open(std::move(options));
  sealed.log().update_high_watermark(Offset(24));
  EXPECT_FALSE(now(clean_log(sealed.log(), {.first_dirty = Offset(0), .first_uncleanable = Offset(16)}, {})));
  EXPECT_EQ(sealed.log().quarantined().size(), 1U);
}

TEST(LogSeal, compaction_does_not_mask_concurrently_detected_corruption) {
  SealedLog sealed;
  sealed.world.config.is_compacted = true;
  sealed.log().update_config(sealed.world.config);
  const auto reads_between_turns = [&sealed](uint64_t) -> runtime::task<void> {
    if (!now(sealed.log().environment().files().status(SealedLog::path(0) + ".cleaned"))) co_return;
    if (sealed.log().has_corruption()) co_return;
    sealed.flip(8, 1, SealedLog::epoch_byte, 1);
    EXPECT_TRUE(co_await sealed.log().verify_segment(sealed.log().segments_between(Offset(8), Offset(9)).front(), {}));
  };
  EXPECT_FALSE(now(clean_log(sealed.log(), {.first_dirty = Offset(0), .first_uncleanable = Offset(16)},
                             {.throttle = reads_between_turns})));
  EXPECT_EQ(sealed.log().quarantined().size(), 1U);
}

TEST(LogSeal, detects_gap_left_by_backup_copied_over_log) {
  enum Start { sealed_cleanly, without_seal, after_power_loss };
  for (const bool is_compacted : {false, true})
    for (const Start start : {sealed_cleanly, without_seal, after_power_loss}) {
      SCOPED_TRACE(fmt::format("compacted: {}, startup mode: {}", is_compacted, int{start}));
      SealedLog sealed;
      const auto backup =
          std::pair(sealed.file(16), sealed.world.environment.disk.bytes_of("/data/t-0/moldau.manifest"));
      sealed.append_as_follower(24);
      ASSERT_TRUE(now(sealed.log().roll()));
      sealed.append_as_follower(26);
      sealed.stop();
      std::tie(sealed.file(16), sealed.world.environment.disk.bytes_of("/data/t-0/moldau.manifest")) = backup;
      sealed.world.config.is_compacted = is_compacted;
      LogOptions options = sealed.options();
      options.had_clean_shutdown = start != after_power_loss;
      if (start == after_power_loss) options.recovery_point = Offset(0);
      if (start != sealed_cleanly) options.seal.reset();
      sealed.world.open(std::move(options));
      EXPECT_EQ(sealed.log().corruption().from, Offset(16));
    }
}

TEST(LogSeal, exact_log_end_offset_is_known_after_crash_with_small_isr) {
  enum Action { nothing, truncated, shortened };
  for (const Action action : {nothing, truncated, shortened}) {
    SCOPED_TRACE(action);
    SealedLog sealed;
    sealed.log().set_persist_end_offset(true);
    sealed.append_as_follower(24);
    if (action == truncated) ASSERT_TRUE(now(sealed.log().truncate_to(Offset(24))));
    sealed.kill();
    if (action == shortened) sealed.file(16).resize(4 * sealed.batch_bytes);
    sealed.open(false);
    EXPECT_EQ(sealed.log().corruption().is_incomplete, action == shortened);
  }
}

TEST(LogSeal, snapshot_from_wrong_offset_does_not_close_open_transaction) {
  SealedLog sealed;
  ASSERT_TRUE(append(sealed.world,
                     batch_of(2, SealedLog::first_ms,
                              {.producer_id = ProducerId(7),
                               .producer_epoch = ProducerEpoch(0),
                               .base_sequence = 0,
                               .is_transactional = true}),
                     3));
  ASSERT_TRUE(now(sealed.log().take_producer_snapshot()));
  sealed.log().update_high_watermark(Offset(26));
  sealed.stop();
  sealed.file(26, FileKind::producer_snapshot) = Bytes(sealed.file(8, FileKind::producer_snapshot));
  sealed.open(true);
  EXPECT_EQ(sealed.log().last_stable_offset(), Offset(24));
}

TEST(LogSeal, raising_delete_retention_does_not_extend_caught_up_window) {
  SealedLog sealed;
  sealed.world.config.is_compacted = true;
  sealed.world.config.delete_retention_ms = 2 * 3'600'000;
  sealed.log().update_config(sealed.world.config);
  sealed.log().mark_caught_up();
  sealed.stop();
  sealed.world.config.delete_retention_ms = 24 * 3'600'000;
  sealed.open(true);
  EXPECT_TRUE(sealed.log().was_recently_caught_up());
  sealed.world.environment.clock_ms += 3 * 3'600'000;
  EXPECT_FALSE(sealed.log().was_recently_caught_up());
}

TEST(LogSeal, rebuilds_time_index_pointing_past_log_end_offset) {
  SealedLog sealed;
  sealed.stop();
  sealed.file(16, FileKind::time_index).back() ^= std::byte{0x80};
  sealed.open(true);
  for (int i = 0; i < 2; ++i) ASSERT_TRUE(append(sealed.world, batch_of(2, SealedLog::first_ms + 100 + i), 3));
  sealed.stop();
  EXPECT_EQ(sealed.file(16, FileKind::time_index).back(), std::byte{27 - 16});
}

TEST(LogSeal, batch_corrupted_between_appends_is_not_served) {
  for (const size_t byte : {SealedLog::base_offset_byte, SealedLog::epoch_byte, size_t{70}}) {
    SCOPED_TRACE(byte);
    SealedLog sealed;
    for (int i = 0; i < 100; ++i) {
      if (i == 90) sealed.flip(16, 1, byte, 2);
      sealed.world.environment.clock_ms += 5;
      ASSERT_TRUE(append(sealed.world, batch_of(2), 3));
    }
    EXPECT_EQ(sealed.error_at(18), ErrorCode::corrupt_message);
    EXPECT_EQ(sealed.error_at(100), ErrorCode::none);
  }
}

TEST(LogSeal, reverification_is_limited_by_budget) {
  DirectoryHealth health("/data");
  const auto megabytes_at = [&health](int64_t now_ms) {
    int granted = 0;
    while (health.try_spend_verification_budget(1'000'000, SealedLog::first_ms + now_ms)) ++granted;
    return granted;
  };
  EXPECT_EQ(megabytes_at(0), 17);
  EXPECT_EQ(megabytes_at(1000), 4);
  EXPECT_GT(megabytes_at(-3'600'000), 0);
}

TEST(LogSeal, file_shortened_during_read_is_not_mistaken_for_log_end) {
  SealedLog sealed;
  Bytes bytes;
  sealed.file(8).resize(sealed.batch_bytes * 3 / 2);
  const auto read = now(read_log_bytes(sealed.log(), Offset(8), 1000, bytes));
  ASSERT_FALSE(read);
  EXPECT_EQ(read.error().code, ErrorCode::corrupt_message);
}

TEST(LogSeal, seal_overrides_checkpoints_unless_broker_epoch_changed) {
  for (const int64_t last_epoch : {7, 9}) {
    LogWorld world;
    auto directory = now(LogDirectory::open(world.environment, "/data")).value();
    ASSERT_TRUE(now(
        directory->write_seal({7, false, {{.topic = "t", .topic_id = Uuid{1, 2}, .log = {.log_start = Offset(10)}}}})));
    ASSERT_TRUE(now(directory->write_log_starts({{"t", 0, Offset(90)}})));
    directory.reset();

    directory = now(LogDirectory::open(world.environment, "/data")).value();
    ASSERT_TRUE(now(directory->begin_run(last_epoch, 11)));
    LogOptions options = world.options();
    directory->fill(options);
    EXPECT_EQ(options.log_start_offset, Offset(last_epoch == 7 ? 10 : 90));
  }
}

TEST(LogSeal, recorded_corruption_survives_broker_epoch_change) {
  LogWorld world;
  auto directory = now(LogDirectory::open(world.environment, "/data")).value();
  ASSERT_TRUE(now(directory->write_seal({7, false, {{.topic = "t", .log = {.corruption = {.from = Offset(5)}}}}})));
  directory.reset();

  directory = now(LogDirectory::open(world.environment, "/data")).value();
  ASSERT_TRUE(now(directory->begin_run(9, 11)));
  LogOptions options = world.options();
  directory->fill(options);
  ASSERT_TRUE(options.seal);
  EXPECT_EQ(options.seal->corruption.from, Offset(5));
}

}  // namespace
}  // namespace moldau::storage::test
