// Data that Kafka's checksums do not cover is validated against the manifest and the seal.
#include <gtest/gtest.h>

#include "protocol/transaction_marker.h"
#include "storage/checkpoints.h"
#include "storage/compaction/log_cleaning.h"
#include "storage/directory/log_directory.h"
#include "storage/log/log_bytes.h"
#include "storage/log/log_for_test.h"
#include "storage/log/log_integrity.h"
#include "storage/seal.h"
#include "storage/segment/segment_verification.h"

namespace moldau::storage::test {
namespace {

using protocol::ErrorCode;

// Three segments of four batches of two records each, at offsets 0, 8 and 16. Epoch 1 begins at offset 4, epoch 3
// at 18.
struct SealFixture {
  static constexpr int64_t first_ms = 1'750'000'000'000;
  static constexpr size_t base_offset_byte = 7, epoch_byte = 15;

  LogWorld world;
  LogSeal seal;
  size_t batch_bytes = batch_of(2).size();

  SealFixture() {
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
  void flip_bits(int64_t base, size_t batch, size_t byte, int bits) {
    file(base).at(batch * batch_bytes + byte) ^= static_cast<std::byte>(bits);
  }

  void stop() {
    EXPECT_TRUE(now(log().flush()));
    seal = LogIntegrity::seal(log());
    EXPECT_TRUE(now(log().close()));
    world.log.reset();
  }
  // Simulates a process crash that leaves a seal written before the last batches were committed.
  void kill() {
    seal = LogIntegrity::seal(log());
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
    SealFixture fixture;
    fixture.abort_transaction();
    fixture.append_as_follower(40);
    is_clean ? fixture.stop() : fixture.kill();
    fixture.open(is_clean);
    EXPECT_TRUE(fixture.world.report.corruption.empty());
    EXPECT_EQ(fixture.log().log_end_offset(), Offset(42));
    for (int64_t offset = 0; offset < 42; ++offset) EXPECT_EQ(fixture.error_at(offset), ErrorCode::none) << offset;
  }
}

TEST(LogSeal, short_log_is_incomplete_until_caught_up) {
  SealFixture fixture;
  fixture.stop();
  fixture.file(16).resize(2 * fixture.batch_bytes);
  fixture.open(true);
  EXPECT_TRUE(fixture.log().corruption().is_incomplete);
  EXPECT_EQ(fixture.log().log_end_offset(), Offset(20));

  fixture.stop();
  fixture.open(true);
  EXPECT_TRUE(fixture.log().corruption().is_incomplete) << "a restart must not clear the incomplete flag";
}

TEST(LogSeal, tail_lost_in_a_power_loss_is_not_corruption_unless_it_was_flushed) {
  for (const int64_t flushed : {20, 22}) {
    SealFixture fixture;
    fixture.seal = LogIntegrity::seal(fixture.log());
    fixture.seal.recovery_point = Offset(flushed);
    fixture.world.crash();
    fixture.file(16).resize(2 * fixture.batch_bytes);
    fixture.world.open(fixture.options());
    const LogCorruption expected =
        flushed == 20 ? LogCorruption{.lost_tail_end = Offset(24)} : LogCorruption{.is_incomplete = true};
    EXPECT_EQ(fixture.log().corruption(), expected);

    fixture.stop();
    fixture.seal = decode_seal(encode_seal({.entries = {{.topic = "t", .log = fixture.seal}}}))->entries.front().log;
    fixture.open(true);
    EXPECT_EQ(fixture.log().corruption(), expected);
  }
}

TEST(LogSeal, gap_in_a_log_from_kafka_is_kept_if_its_cleaner_has_been_there) {
  for (const int64_t cleaner_offset : {0, 16}) {
    SealFixture fixture;
    fixture.stop();
    for (const std::string& path : {SealFixture::path(8), std::string("/data/t-0/moldau.manifest")})
      fixture.world.environment.disk.files.erase(path);
    LogOptions options = fixture.options();
    options.had_clean_shutdown = true;
    options.seal.reset();
    options.cleaner_offset = Offset(cleaner_offset);
    fixture.world.open(std::move(options));
    EXPECT_EQ(
        fixture.log().corruption(),
        (cleaner_offset == 0 ? LogCorruption{.truncation_offset = Offset(0), .is_suspected = true} : LogCorruption{}));
    if (cleaner_offset > 0) continue;
    EXPECT_EQ(now(LogIntegrity::find_suspected_gaps(fixture.log())).value(),
              (std::vector{std::pair(Offset(8), Offset(16))}));
    now(LogIntegrity::dismiss_suspicion(fixture.log()));
    fixture.kill();
    fixture.open(false);
    EXPECT_EQ(fixture.log().corruption(), LogCorruption{});
  }
}

TEST(LogSeal, missing_or_short_segment_must_be_replicated_again) {
  for (const int64_t base : {0, 8}) {
    for (const bool is_missing : {true, false}) {
      SealFixture fixture;
      fixture.kill();
      if (is_missing)
        fixture.world.environment.disk.files.erase(SealFixture::path(base));
      else
        fixture.file(base).resize(fixture.batch_bytes);
      fixture.open(false);
      ASSERT_EQ(fixture.log().corruption().truncation_offset, Offset(base));
      EXPECT_NE(fixture.error_at(base + 4), ErrorCode::none) << "the read silently skipped missing records";

      ASSERT_TRUE(now(LogIntegrity::truncate_corruption(fixture.log(), LeaderEpoch(4))));
      EXPECT_LE(fixture.log().log_end_offset(), Offset(base));
      EXPECT_EQ(fixture.log().corruption(), LogCorruption{.is_incomplete = true});
    }
  }
}

TEST(LogSeal, detects_missing_segment_without_manifest_or_seal) {
  for (const int64_t base : {0, 8}) {
    SealFixture fixture;
    fixture.stop();
    fixture.world.environment.disk.files.erase(SealFixture::path(base));
    LogOptions options = fixture.options();
    options.had_clean_shutdown = true;
    options.seal.reset();
    fixture.world.open(std::move(options));
    EXPECT_EQ(fixture.log().corruption().truncation_offset, Offset(0)) << base;
  }
}

TEST(LogSeal, log_start_offset_reverted_by_crash_is_not_corruption) {
  for (const int64_t start : {3, 10, 24}) {
    SealFixture fixture;
    const LogSeal before = LogIntegrity::seal(fixture.log());
    ASSERT_TRUE(now(fixture.log().delete_records_before(Offset(start))));
    fixture.kill();
    fixture.seal = before;
    fixture.world.environment.disk.files.erase("/data/t-0/moldau.end");  // as on a full disk
    fixture.open(false);
    EXPECT_TRUE(fixture.world.report.corruption.empty()) << start;
    EXPECT_EQ(fixture.log().leader_epochs().epoch_of(Offset(5)), LeaderEpoch(1));
  }
}

TEST(LogSeal, deleted_records_stay_deleted_unless_the_log_is_truncated_below_them) {
  for (const auto& [truncation, start] : {std::pair(24, 10), {20, 10}, {4, 0}}) {
    SealFixture fixture;
    ASSERT_TRUE(now(fixture.log().delete_records_before(Offset(10))));
    ASSERT_TRUE(now(fixture.log().truncate_to(Offset(truncation))));
    for (int crashes = 0; crashes < 2; ++crashes) {
      fixture.world.crash();
      fixture.open(false);
      EXPECT_EQ(fixture.log().log_start_offset(), Offset(start)) << truncation;
    }
  }
}

TEST(LogSeal, compaction_does_not_mask_corrupt_leader_epoch) {
  SealFixture fixture;
  fixture.stop();
  fixture.flip_bits(8, 3, SealFixture::epoch_byte, 2);
  fixture.world.config.is_compacted = true;
  fixture.open(true);
  const auto cleaned =
      now(clean_log(fixture.log(), {.first_dirty_offset = Offset(0), .first_uncleanable_offset = Offset(16)}, {}));
  ASSERT_FALSE(cleaned);
  EXPECT_EQ(cleaned.error().code, ErrorCode::corrupt_message);
}

TEST(LogSeal, compaction_verifies_segments_with_unknown_layout) {
  SealFixture fixture;
  fixture.stop();
  fixture.flip_bits(0, 3, SealFixture::base_offset_byte - 1, 1);
  fixture.world.config.is_compacted = true;
  LogOptions options = fixture.options();
  options.had_clean_shutdown = true;
  options.keeps_manifest = false;
  options.seal.reset();
  fixture.world.open(std::move(options));
  fixture.log().update_high_watermark(Offset(24));
  const auto cleaned =
      now(clean_log(fixture.log(), {.first_dirty_offset = Offset(8), .first_uncleanable_offset = Offset(16)}, {}));
  ASSERT_FALSE(cleaned);
  EXPECT_EQ(LogIntegrity::quarantined_ranges(fixture.log()).size(), 1U);
}

TEST(LogSeal, batch_with_corrupt_base_offset_or_leader_epoch_is_not_served) {
  for (const size_t byte : {SealFixture::base_offset_byte, SealFixture::epoch_byte}) {
    for (size_t batch = 0; batch < 4; ++batch) {
      SealFixture fixture;
      fixture.stop();
      fixture.flip_bits(8, batch, byte, 1);
      fixture.open(true);
      EXPECT_EQ(fixture.error_at(8 + 2 * static_cast<int64_t>(batch)), ErrorCode::corrupt_message)
          << byte << " " << batch;
      ASSERT_EQ(LogIntegrity::quarantined_ranges(fixture.log()).size(), 1U);
      EXPECT_EQ(LogIntegrity::quarantined_ranges(fixture.log())[0].size_bytes, fixture.batch_bytes);
    }
  }
}

TEST(LogSeal, detects_base_offset_shifted_within_gap) {
  SealFixture fixture;
  fixture.append_as_follower(40);
  fixture.append_as_follower(60);
  fixture.stop();
  fixture.flip_bits(16, 4, SealFixture::base_offset_byte, 4);
  fixture.open(true);
  EXPECT_EQ(fixture.error_at(24), ErrorCode::corrupt_message);
}

TEST(LogSeal, recovery_does_not_turn_corrupt_base_offset_into_gap) {
  SealFixture fixture;
  fixture.kill();
  fixture.flip_bits(16, 2, SealFixture::base_offset_byte, 32);
  fixture.world.environment.disk.files.erase(SealFixture::path(16, FileKind::offset_index));
  fixture.open(false);
  EXPECT_EQ(fixture.log().log_end_offset(), Offset(20));
}

TEST(LogSeal, batches_lost_from_closed_segment_leave_no_gap_after_power_loss) {
  for (const int64_t flushed : {8, 16, 24}) {
    SealFixture fixture;
    fixture.kill();
    fixture.file(8).resize(fixture.batch_bytes);
    LogOptions options = fixture.options();
    options.recovery_point = Offset(flushed);
    fixture.world.open(std::move(options));
    if (flushed == 8)
      EXPECT_EQ(fixture.log().log_end_offset(), Offset(10));
    else
      EXPECT_EQ(fixture.error_at(12), ErrorCode::corrupt_message) << flushed;
  }
}

TEST(LogSeal, follower_truncating_into_gap_resumes_at_start_of_gap) {
  SealFixture fixture;
  fixture.append_as_follower(40);
  ASSERT_TRUE(now(fixture.log().truncate_to(Offset(30), LeaderEpoch(3))));
  EXPECT_EQ(fixture.log().log_end_offset(), Offset(24));
}

TEST(LogSeal, rebuilds_corrupt_leader_epoch_checkpoint) {
  for (const char* text :
       {"", "0\n3\n0 0\n1 6\n3 18\n", "0\n3\n0 0\n1 4\n2 18\n", "0\n2\n0 0\n1 4\n", "0\n3\n0 0\n1"}) {
    SealFixture fixture;
    const auto entries = fixture.log().leader_epochs().entries();
    const std::vector<EpochEntry> written(entries.begin(), entries.end());
    fixture.stop();
    put_file(fixture.world, "leader-epoch-checkpoint", to_bytes(std::string_view(text)));
    fixture.open(true);
    EXPECT_TRUE(std::ranges::equal(fixture.log().leader_epochs().entries(), written)) << text;
    EXPECT_FALSE(fixture.log().corruption().is_corrupt()) << text;
  }
}

TEST(LogSeal, corrupt_transaction_index_never_exposes_aborted_records) {
  SealFixture fixture;
  fixture.abort_transaction();
  fixture.file(16, FileKind::transaction_index).at(9) ^= std::byte{1};
  EXPECT_FALSE(fixture.read_committed());

  fixture.stop();
  fixture.open(true);
  fixture.log().update_high_watermark(fixture.log().log_end_offset());
  const auto read = fixture.read_committed();
  ASSERT_TRUE(read);
  EXPECT_EQ(read->aborted, (std::vector<AbortedRange>{{ProducerId(7), Offset(24)}}));
}

TEST(LogSeal, rebuilds_lost_transaction_index_after_snapshot_and_crash) {
  SealFixture fixture;
  fixture.abort_transaction();
  ASSERT_TRUE(now(fixture.log().take_producer_snapshot()));
  fixture.kill();
  fixture.file(16, FileKind::transaction_index).clear();
  fixture.open(false);
  fixture.log().update_high_watermark(fixture.log().log_end_offset());
  const auto read = fixture.read_committed();
  ASSERT_TRUE(read);
  EXPECT_EQ(read->aborted, (std::vector<AbortedRange>{{ProducerId(7), Offset(24)}}));
}

TEST(LogSeal, retention_does_not_trust_corrupt_time_index) {
  SealFixture fixture;
  fixture.stop();
  fixture.file(0, FileKind::time_index).resize(12);
  fixture.world.environment.clock_ms = SealFixture::first_ms + fixture.world.config.retention_ms + 2;
  fixture.open(true);
  EXPECT_EQ(now(fixture.log().delete_old_segments()).value(), 0);
}

TEST(LogSeal, verification_expires_after_several_minutes) {
  SealFixture fixture;
  fixture.stop();
  fixture.open(true);
  ASSERT_EQ(fixture.error_at(10), ErrorCode::none);
  fixture.flip_bits(8, 1, fixture.batch_bytes - 2, 1);
  fixture.world.environment.clock_ms += 600'000;
  EXPECT_EQ(fixture.error_at(10), ErrorCode::corrupt_message);
}

TEST(LogSeal, without_manifest_one_epoch_mismatch_is_corruption_but_many_are_tolerated) {
  for (const size_t mismatches : {1U, 3U}) {
    SealFixture fixture;
    fixture.stop();
    for (size_t batch = 1; batch <= mismatches; ++batch) fixture.flip_bits(8, batch, SealFixture::epoch_byte, 0x10);
    LogOptions options = fixture.options();
    options.had_clean_shutdown = true;
    options.seal.reset();
    fixture.world.open(std::move(options));
    EXPECT_EQ(fixture.error_at(10), mismatches == 1 ? ErrorCode::corrupt_message : ErrorCode::none);
    EXPECT_EQ(fixture.error_at(12), ErrorCode::none);
  }
}

TEST(LogSeal, without_manifest_missing_leader_epoch_is_not_corruption) {
  SealFixture fixture;
  fixture.stop();
  store_be(fixture.file(8).data() + fixture.batch_bytes + SealFixture::epoch_byte - 3, no_leader_epoch.value());
  LogOptions options = fixture.options();
  options.had_clean_shutdown = true;
  options.seal.reset();
  fixture.world.open(std::move(options));
  EXPECT_EQ(fixture.error_at(10), ErrorCode::none);
}

TEST(LogSeal, truncation_does_not_trust_preceding_corrupt_header) {
  constexpr size_t last_offset_delta_byte = 23;
  for (const size_t byte : {last_offset_delta_byte, last_offset_delta_byte + 3}) {
    SCOPED_TRACE(byte);
    SealFixture fixture;
    fixture.stop();
    fixture.open(true);
    fixture.flip_bits(16, 2, byte, 1);
    ASSERT_EQ(fixture.error_at(20), ErrorCode::corrupt_message);
    ASSERT_TRUE(now(fixture.log().truncate_to(Offset(22), LeaderEpoch(4))));
    const Offset end = fixture.log().log_end_offset();
    EXPECT_TRUE(end == Offset(20) || (end == Offset(22) && fixture.error_at(21) == ErrorCode::corrupt_message))
        << end.value();
    EXPECT_EQ(fixture.error_at(19), ErrorCode::none);
  }
}

TEST(LogSeal, truncation_does_not_rebuild_producer_state_from_corrupt_batches) {
  constexpr size_t length_byte = 8, magic_byte = 16, attributes_byte = 22, producer_id_byte = 50;
  for (const size_t byte : {SealFixture::base_offset_byte, length_byte, magic_byte, attributes_byte, producer_id_byte})
    for (const bool is_quarantined : {true, false}) {
      SCOPED_TRACE(fmt::format("byte {}, quarantined: {}", byte, is_quarantined));
      SealFixture fixture;
      fixture.abort_transaction();  // records at offsets 24 and 25, abort marker at 26
      fixture.log().update_high_watermark(Offset(26));
      fixture.stop();
      fixture.open(true);
      fixture.flip_bits(16, 4, byte, 0x10);
      if (is_quarantined) ASSERT_EQ(fixture.error_at(24), ErrorCode::corrupt_message);
      ASSERT_TRUE(now(fixture.log().truncate_to(Offset(26), LeaderEpoch(4))));
      // The corrupt batch must be either truncated or reported. Otherwise the refetched marker would complete a
      // transaction that the producer state never saw begin.
      if (fixture.log().log_end_offset() <= Offset(24)) continue;
      EXPECT_EQ(fixture.log().corruption().truncation_offset, Offset(16));
      EXPECT_FALSE(fixture.world.environment.disk.files.contains(fixture.path(26, FileKind::producer_snapshot)));
    }
}

TEST(LogSeal, corruption_does_not_hide_sole_producer_after_crash) {
  constexpr size_t magic_byte = 16, producer_id_sign_byte = 43;
  for (const size_t byte : {magic_byte, producer_id_sign_byte})
    for (const bool is_before_startup : {true, false}) {
      SCOPED_TRACE(fmt::format("byte {}, before startup: {}", byte, is_before_startup));
      SealFixture fixture;
      fixture.begin_transaction();  // at offset 24
      for (int i = 0; i < 200; ++i) ASSERT_TRUE(append(fixture.world, batch_of(2), 3));
      fixture.kill();
      if (is_before_startup) fixture.flip_bits(16, 4, byte, 0x80);
      fixture.open(false);
      if (!is_before_startup) {
        fixture.flip_bits(16, 4, byte, 0x80);
        ASSERT_TRUE(now(LogIntegrity::verify_segment(
            fixture.log(), fixture.log().segments_between(Offset(16), Offset(17)).front(), {})));
        EXPECT_EQ(LogIntegrity::quarantined_ranges(fixture.log()).size(), 1U);
      }
      EXPECT_EQ(fixture.log().corruption().needs_truncation(), is_before_startup);
    }
}

TEST(LogSeal, stale_segment_does_not_resurrect_truncated_records) {
  SealFixture fixture;
  fixture.log().update_high_watermark(Offset(16));
  const Bytes older = fixture.file(16);
  ASSERT_TRUE(now(fixture.log().truncate_to(Offset(16))));
  ASSERT_TRUE(append(fixture.world, batch_of(2), 4));
  fixture.stop();
  fixture.file(16) = older;
  fixture.open(true);
  EXPECT_LE(fixture.log().corruption().truncation_offset, Offset(16));
  EXPECT_TRUE(fixture.log().corruption().needs_truncation());
}

TEST(LogSeal, detects_stale_segment_of_same_size_despite_matching_epoch_checkpoint) {
  for (const bool has_newer_segment : {true, false}) {
    SCOPED_TRACE(has_newer_segment);
    SealFixture fixture;
    fixture.log().update_high_watermark(Offset(22));
    const Bytes older = fixture.file(16);
    ASSERT_TRUE(now(fixture.log().truncate_to(Offset(22))));
    ASSERT_TRUE(append(fixture.world, batch_of(2), 4));
    if (has_newer_segment) {
      ASSERT_TRUE(now(fixture.log().roll()));
      ASSERT_TRUE(append(fixture.world, batch_of(2), 4));
    }
    fixture.stop();
    ASSERT_EQ(fixture.file(16).size(), older.size());
    fixture.file(16) = older;
    put_file(fixture.world, "leader-epoch-checkpoint", to_bytes(std::string_view("0\n3\n0 0\n1 4\n3 18\n")));
    fixture.open(true);
    EXPECT_TRUE(fixture.log().corruption().needs_truncation());
  }
}

TEST(LogSeal, detects_emptied_segment_above_recovery_point_after_power_loss) {
  SealFixture fixture;
  fixture.kill();
  fixture.file(8).clear();
  LogOptions options = fixture.options();
  options.had_clean_shutdown = false;
  options.recovery_point = options.high_watermark = Offset(0);
  options.seal.reset();
  fixture.world.open(std::move(options));
  EXPECT_EQ(fixture.log().corruption().truncation_offset, Offset(8));
}

TEST(LogSeal, detects_gap_in_compacted_log_without_manifest_after_power_loss) {
  for (const bool is_deleted : {false, true}) {
    SealFixture fixture;
    fixture.kill();
    fixture.file(8).clear();
    if (is_deleted) ASSERT_TRUE(now(fixture.world.environment.disk.remove(SealFixture::path(8))));
    fixture.world.environment.disk.bytes_of("/data/t-0/moldau.manifest").clear();
    fixture.world.config.is_compacted = true;
    LogOptions options = fixture.options();
    options.had_clean_shutdown = false;
    options.recovery_point = Offset(0);
    fixture.world.open(std::move(options));
    EXPECT_EQ(fixture.log().corruption().truncation_offset, Offset(is_deleted ? 0 : 8));
  }
}

TEST(LogSeal, detects_missing_segment_listed_as_empty_in_stale_manifest) {
  for (const bool is_power_loss : {true, false}) {
    SCOPED_TRACE(is_power_loss);
    SealFixture fixture;
    const Bytes older = fixture.world.environment.disk.bytes_of("/data/t-0/moldau.manifest");
    ASSERT_TRUE(now(fixture.log().roll()));
    ASSERT_TRUE(append(fixture.world, batch_of(2), 3));
    fixture.kill();
    put_file(fixture.world, "moldau.manifest", older);
    fixture.world.environment.disk.files.erase(fixture.path(16));
    LogOptions options = fixture.options();
    options.had_clean_shutdown = false;
    options.crashed_without_reboot = !is_power_loss;
    fixture.world.open(std::move(options));
    EXPECT_TRUE(fixture.log().corruption().is_corrupt());
    EXPECT_TRUE(fixture.log().log_end_offset() == Offset(16) || fixture.error_at(16) == ErrorCode::corrupt_message);
  }
}

TEST(LogSeal, corruption_is_detected_again_after_crash_before_seal_update) {
  SealFixture fixture;
  fixture.stop();
  ASSERT_TRUE(now(fixture.world.environment.disk.remove(SealFixture::path(8))));
  fixture.open(true);
  fixture.world.crash();
  fixture.open(false);
  EXPECT_EQ(fixture.log().corruption().truncation_offset, Offset(8));

  LogIntegrity::accept_data_loss(fixture.log());
  fixture.stop();
  fixture.open(true);
  EXPECT_FALSE(fixture.log().corruption().is_corrupt());
}

// A history that is rebuilt from corrupt batches would agree with them, or with an older seal.
TEST(LogSeal, corrupt_leader_epoch_is_detected_again_after_crash_before_seal_update) {
  for (const int epoch : {3, 68}) {  // instead of 4: the previous one, and an impossible one
    SCOPED_TRACE(epoch);
    SealFixture fixture;
    fixture.kill();
    fixture.open(false);
    ASSERT_TRUE(append(fixture.world, batch_of(2), 4));
    fixture.world.crash();
    fixture.flip_bits(16, 4, SealFixture::epoch_byte, epoch ^ 4);
    for (int startup = 0; startup < 2; ++startup) {
      fixture.open(false);
      EXPECT_TRUE(fixture.log().corruption().needs_truncation()) << startup;
      fixture.world.crash();
    }
  }
}

// Startup changes files before the seal has its findings. It must not remove the evidence.
TEST(LogSeal, no_finding_is_lost_in_a_crash_before_seal_update) {
  using Damage = void (*)(SealFixture&, int64_t base);
  const std::pair<const char*, Damage> damages[] = {
      {"deleted",
       [](SealFixture& f, int64_t base) { EXPECT_TRUE(now(f.world.environment.disk.remove(f.path(base)))); }},
      {"emptied", [](SealFixture& f, int64_t base) { f.file(base).clear(); }},
      {"a byte shorter", [](SealFixture& f, int64_t base) { f.file(base).pop_back(); }},
      {"a batch shorter", [](SealFixture& f, int64_t base) { f.file(base).resize(3 * f.batch_bytes); }},
      {"first offset", [](SealFixture& f, int64_t base) { f.flip_bits(base, 0, f.base_offset_byte, 1); }},
      {"last offset", [](SealFixture& f, int64_t base) { f.flip_bits(base, 3, f.base_offset_byte, 1); }},
      {"first epoch", [](SealFixture& f, int64_t base) { f.flip_bits(base, 0, f.epoch_byte, 2); }},
      {"last epoch", [](SealFixture& f, int64_t base) { f.flip_bits(base, 3, f.epoch_byte, 2); }},
      {"last record", [](SealFixture& f, int64_t base) { f.flip_bits(base, 3, f.batch_bytes - 1, 1); }},
  };
  int findings = 0;
  for (const auto& [name, damage] : damages)
    for (const int64_t base : {0, 8, 16})
      for (const bool is_clean : {true, false}) {
        SCOPED_TRACE(fmt::format("{} in segment {}, clean: {}", name, base, is_clean));
        SealFixture fixture;
        LogIntegrity::set_persist_end_offset(fixture.log(), true);
        fixture.append_as_follower(24);
        // The seal of a clean shutdown vouches for records above the high watermark during only one startup.
        fixture.log().update_high_watermark(Offset(26));
        is_clean ? fixture.stop() : fixture.kill();
        damage(fixture, base);
        fixture.open(is_clean);
        const LogCorruption first = fixture.log().corruption();
        findings += first.is_corrupt();
        fixture.world.crash();
        fixture.open(false);
        EXPECT_GE(fixture.log().corruption().needs_truncation(), first.needs_truncation());
        EXPECT_GE(fixture.log().corruption().is_corrupt(), first.is_corrupt());
      }
  EXPECT_GT(findings, 20);
}

TEST(LogSeal, empty_epoch_history_is_rebuilt_although_an_old_seal_matches_it) {
  SealFixture fixture;
  const auto entries = fixture.log().leader_epochs().entries();
  const std::vector<EpochEntry> written(entries.begin(), entries.end());
  fixture.world.crash();
  fixture.seal = {.epochs_crc = 1};  // as when the log was created
  put_file(fixture.world, "leader-epoch-checkpoint", to_bytes(std::string_view("0\n0\n")));
  fixture.open(false);
  EXPECT_TRUE(std::ranges::equal(fixture.log().leader_epochs().entries(), written));
  EXPECT_FALSE(fixture.log().corruption().is_corrupt());
}

// A crash right after broker registration invalidates the seal, as does running Apache Kafka on the directory.
TEST(LogSeal, manifest_detects_loss_in_compacted_log_without_seal) {
  for (const bool is_deleted : {false, true}) {
    SealFixture fixture;
    fixture.world.config.is_compacted = true;
    fixture.stop();
    fixture.file(8).erase(fixture.file(8).begin(),
                          fixture.file(8).begin() + static_cast<ptrdiff_t>(fixture.batch_bytes));
    fixture.file(8).resize(fixture.batch_bytes);  // leave offset gaps on both sides, as compaction might
    if (is_deleted) ASSERT_TRUE(now(fixture.world.environment.disk.remove(SealFixture::path(8))));
    for (int start = 0; start < 2; ++start) {
      LogOptions options = fixture.options();
      options.seal.reset();
      fixture.world.open(std::move(options));
      EXPECT_EQ(fixture.log().corruption().truncation_offset, Offset(is_deleted ? 0 : 8)) << "startup " << start;
      fixture.world.crash();
    }
  }
}

TEST(LogSeal, compaction_does_not_mask_emptied_segment) {
  SealFixture fixture;
  fixture.stop();
  fixture.file(0).clear();
  fixture.world.config.is_compacted = true;
  LogOptions options = fixture.options();
  options.had_clean_shutdown = true;
  options.seal.reset();
  fixture.world.environment.disk.bytes_of("/data/t-0/moldau.manifest").clear();
  fixture.world.open(std::move(options));
  fixture.log().update_high_watermark(Offset(24));
  EXPECT_FALSE(
      now(clean_log(fixture.log(), {.first_dirty_offset = Offset(0), .first_uncleanable_offset = Offset(16)}, {})));
  EXPECT_EQ(LogIntegrity::quarantined_ranges(fixture.log()).size(), 1U);
}

TEST(LogSeal, compaction_does_not_mask_concurrently_detected_corruption) {
  SealFixture fixture;
  fixture.world.config.is_compacted = true;
  fixture.log().update_config(fixture.world.config);
  const auto corrupt_during_compaction = [&fixture](uint64_t) -> runtime::task<void> {
    if (!now(fixture.log().environment().files().status(SealFixture::path(0) + ".cleaned"))) co_return;
    if (fixture.log().has_corruption()) co_return;
    fixture.flip_bits(8, 1, SealFixture::epoch_byte, 1);
    EXPECT_TRUE(co_await LogIntegrity::verify_segment(
        fixture.log(), fixture.log().segments_between(Offset(8), Offset(9)).front(), {}));
  };
  EXPECT_FALSE(now(clean_log(fixture.log(), {.first_dirty_offset = Offset(0), .first_uncleanable_offset = Offset(16)},
                             {.throttle = corrupt_during_compaction})));
  EXPECT_EQ(LogIntegrity::quarantined_ranges(fixture.log()).size(), 1U);
}

TEST(LogSeal, detects_gap_left_by_backup_copied_over_log) {
  enum StartupMode { sealed_cleanly, without_seal, after_power_loss };
  for (const bool is_compacted : {false, true})
    for (const StartupMode start : {sealed_cleanly, without_seal, after_power_loss}) {
      SCOPED_TRACE(fmt::format("compacted: {}, startup mode: {}", is_compacted, int{start}));
      SealFixture fixture;
      const auto backup =
          std::pair(fixture.file(16), fixture.world.environment.disk.bytes_of("/data/t-0/moldau.manifest"));
      fixture.append_as_follower(24);
      ASSERT_TRUE(now(fixture.log().roll()));
      fixture.append_as_follower(26);
      fixture.stop();
      std::tie(fixture.file(16), fixture.world.environment.disk.bytes_of("/data/t-0/moldau.manifest")) = backup;
      fixture.world.config.is_compacted = is_compacted;
      LogOptions options = fixture.options();
      options.had_clean_shutdown = start != after_power_loss;
      if (start == after_power_loss) options.recovery_point = Offset(0);
      if (start != sealed_cleanly) options.seal.reset();
      fixture.world.open(std::move(options));
      EXPECT_EQ(fixture.log().corruption().truncation_offset, Offset(16));
    }
}

TEST(LogSeal, exact_log_end_offset_is_known_after_crash_if_it_is_persisted) {
  enum Action { nothing, truncated, shortened };
  for (const Action action : {nothing, truncated, shortened}) {
    SCOPED_TRACE(action);
    SealFixture fixture;
    LogIntegrity::set_persist_end_offset(fixture.log(), true);
    fixture.append_as_follower(24);
    if (action == truncated) ASSERT_TRUE(now(fixture.log().truncate_to(Offset(24))));
    fixture.kill();
    if (action == shortened) fixture.file(16).resize(4 * fixture.batch_bytes);
    fixture.open(false);
    EXPECT_EQ(fixture.log().corruption().is_incomplete, action == shortened);
  }
}

TEST(LogSeal, persisted_end_offset_shows_a_loss_until_the_log_is_complete) {
  for (const auto complete : {LogIntegrity::mark_complete, LogIntegrity::accept_data_loss}) {
    SealFixture fixture;
    LogIntegrity::set_persist_end_offset(fixture.log(), true);
    fixture.append_as_follower(24);
    fixture.append_as_follower(26);
    fixture.kill();
    fixture.file(16).resize(4 * fixture.batch_bytes);
    fixture.open(false);
    LogIntegrity::set_persist_end_offset(fixture.log(), true);
    fixture.append_as_follower(24);
    fixture.world.crash();
    fixture.open(false);
    EXPECT_TRUE(fixture.log().corruption().is_incomplete);

    complete(fixture.log());
    fixture.world.crash();
    fixture.open(false);
    EXPECT_FALSE(fixture.log().corruption().is_incomplete);
  }
}

TEST(LogSeal, snapshot_from_wrong_offset_does_not_close_open_transaction) {
  SealFixture fixture;
  ASSERT_TRUE(append(fixture.world,
                     batch_of(2, SealFixture::first_ms,
                              {.producer_id = ProducerId(7),
                               .producer_epoch = ProducerEpoch(0),
                               .base_sequence = 0,
                               .is_transactional = true}),
                     3));
  ASSERT_TRUE(now(fixture.log().take_producer_snapshot()));
  fixture.log().update_high_watermark(Offset(26));
  fixture.stop();
  fixture.file(26, FileKind::producer_snapshot) = Bytes(fixture.file(8, FileKind::producer_snapshot));
  fixture.open(true);
  EXPECT_EQ(fixture.log().last_stable_offset(), Offset(24));
}

TEST(LogSeal, raising_delete_retention_does_not_extend_caught_up_window) {
  SealFixture fixture;
  fixture.world.config.is_compacted = true;
  fixture.world.config.delete_retention_ms = 2 * 3'600'000;
  fixture.log().update_config(fixture.world.config);
  LogIntegrity::mark_caught_up(fixture.log());
  fixture.stop();
  fixture.world.config.delete_retention_ms = 24 * 3'600'000;
  fixture.open(true);
  EXPECT_TRUE(LogIntegrity::was_recently_caught_up(fixture.log()));
  fixture.world.environment.clock_ms += 3 * 3'600'000;
  EXPECT_FALSE(LogIntegrity::was_recently_caught_up(fixture.log()));
}

TEST(LogSeal, rebuilds_time_index_pointing_past_log_end_offset) {
  SealFixture fixture;
  fixture.stop();
  fixture.file(16, FileKind::time_index).back() ^= std::byte{0x80};
  fixture.open(true);
  for (int i = 0; i < 2; ++i) ASSERT_TRUE(append(fixture.world, batch_of(2, SealFixture::first_ms + 100 + i), 3));
  fixture.stop();
  EXPECT_EQ(fixture.file(16, FileKind::time_index).back(), std::byte{27 - 16});
}

TEST(LogSeal, batch_corrupted_between_appends_is_not_served) {
  for (const size_t byte : {SealFixture::base_offset_byte, SealFixture::epoch_byte, size_t{70}}) {
    SCOPED_TRACE(byte);
    SealFixture fixture;
    for (int i = 0; i < 100; ++i) {
      if (i == 90) fixture.flip_bits(16, 1, byte, 2);
      fixture.world.environment.clock_ms += 5;
      ASSERT_TRUE(append(fixture.world, batch_of(2), 3));
    }
    EXPECT_EQ(fixture.error_at(18), ErrorCode::corrupt_message);
    EXPECT_EQ(fixture.error_at(100), ErrorCode::none);
  }
}

TEST(LogSeal, reverification_is_limited_by_budget) {
  DirectoryHealth health("/data");
  const auto megabytes_at = [&health](int64_t now_ms) {
    int granted = 0;
    while (health.try_spend_verification_budget(1'000'000, SealFixture::first_ms + now_ms)) ++granted;
    return granted;
  };
  EXPECT_EQ(megabytes_at(0), 17);
  EXPECT_EQ(megabytes_at(1000), 4);
  EXPECT_GT(megabytes_at(-3'600'000), 0);
}

TEST(LogSeal, file_shortened_during_read_is_not_mistaken_for_log_end) {
  SealFixture fixture;
  Bytes bytes;
  fixture.file(8).resize(fixture.batch_bytes * 3 / 2);
  const auto read = now(read_log_bytes(fixture.log(), Offset(8), 1000, bytes));
  ASSERT_FALSE(read);
  EXPECT_EQ(read.error().code, ErrorCode::corrupt_message);
}

TEST(LogSeal, seal_overrides_checkpoints_unless_broker_epoch_changed) {
  for (const int64_t last_epoch : {7, 9}) {
    LogWorld world;
    auto directory = now(LogDirectory::open(world.environment, "/data")).value();
    ASSERT_TRUE(now(
        directory->write_seal({7, false, {{.topic = "t", .topic_id = Uuid{1, 2}, .log = {.log_start = Offset(10)}}}})));
    ASSERT_TRUE(now(directory->write_checkpoint(Checkpoint::log_starts, {{"t", 0, Offset(90)}})));
    directory.reset();

    directory = now(LogDirectory::open(world.environment, "/data")).value();
    ASSERT_TRUE(now(directory->begin_run(last_epoch, 11)));
    LogOptions options = world.options();
    directory->fill_log_options(options);
    EXPECT_EQ(options.log_start_offset, Offset(last_epoch == 7 ? 10 : 90));
  }
}

TEST(LogSeal, recorded_corruption_survives_broker_epoch_change) {
  LogWorld world;
  auto directory = now(LogDirectory::open(world.environment, "/data")).value();
  ASSERT_TRUE(now(
      directory->write_seal({7, false, {{.topic = "t", .log = {.corruption = {.truncation_offset = Offset(5)}}}}})));
  directory.reset();

  directory = now(LogDirectory::open(world.environment, "/data")).value();
  ASSERT_TRUE(now(directory->begin_run(9, 11)));
  LogOptions options = world.options();
  directory->fill_log_options(options);
  ASSERT_TRUE(options.seal);
  EXPECT_EQ(options.seal->corruption.truncation_offset, Offset(5));
}

}  // namespace
}  // namespace moldau::storage::test
