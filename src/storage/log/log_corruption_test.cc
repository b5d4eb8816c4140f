// On-disk corruption: whichever bit of an old segment flips, readers get either the original data or an error, and the
// error covers only the affected batch.
#include <gtest/gtest.h>

#include <random>

#include "base/log.h"
#include "base/rounds_for_test.h"
#include "protocol/record_batch.h"
#include "storage/legacy_messages_for_test.h"
#include "storage/log/log_for_test.h"
#include "storage/log/log_integrity.h"
#include "storage/segment/segment_verification.h"

namespace moldau::storage::test {
namespace {

struct LoggingSuppressor {
  LoggingSuppressor() { set_log_level(LogLevel::off); }
  ~LoggingSuppressor() { set_log_level(level); }
  LogLevel level = log_level();
};

Bytes random_sized_batch(std::mt19937_64& random, int64_t timestamp_ms) {
  protocol::BatchBuilder builder(protocol::BatchOptions{});
  const auto count = 1 + random() % 4;
  for (uint64_t i = 0; i < count; ++i) {
    std::string value(random() % 120, 'x');
    for (char& c : value) c = static_cast<char>(random());
    builder.append(timestamp_ms, as_bytes("key"), as_bytes(value));
  }
  return builder.finish();
}

// A cleanly closed log of three segments. Tests corrupt its files and then reopen it, so that all bytes are unverified.
struct ClosedLogFixture {
  LogWorld world;
  std::map<Offset, Bytes> written_batches;  // batches by base offset
  Offset end{0};
  std::vector<Offset> base_offsets;

  explicit ClosedLogFixture(uint64_t seed, int batches_per_segment = 12) {
    std::mt19937_64 random(seed);
    world.config.index_interval_bytes = 300;
    world.open();
    for (int segment = 0; segment < 3; ++segment) {
      if (segment > 0) EXPECT_TRUE(now(world.log->roll()));
      for (int i = 0; i < batches_per_segment; ++i)
        EXPECT_TRUE(append(world, random_sized_batch(random, 1'750'000'000'000 + segment * 1000 + i)));
    }
    end = world.log->log_end_offset();
    for (const SegmentInfo& segment : world.log->segments()) base_offsets.push_back(segment.base_offset);
    EXPECT_TRUE(now(world.log->flush()));
    EXPECT_TRUE(now(world.log->close()));
    world.log.reset();
    for (const Offset base : base_offsets) {
      protocol::BatchCursor cursor(file(base, FileKind::log));
      for (auto batch = cursor.next(); batch && *batch; batch = cursor.next())
        written_batches[(*batch)->base_offset] = Bytes((*batch)->bytes.begin(), (*batch)->bytes.end());
    }
  }

  [[nodiscard]] Bytes& file(Offset base, FileKind kind) {
    return world.environment.disk.bytes_of(file_path("/data/t-0", base, kind));
  }
  void reopen() { world.reopen(true, end, Offset(0), end); }
  [[nodiscard]] Log& log() { return *world.log; }

  // Consumes the log, skipping quarantined ranges, and returns the base offsets received. Every batch must match what
  // was written.
  std::set<Offset> consume(Offset from, uint32_t max_bytes) {
    std::set<Offset> received;
    for (Offset next = from; next < end;) {
      const auto read = now(log().read(next, max_bytes, true, ReadIsolation::high_watermark));
      if (!read) {
        EXPECT_EQ(read.error().code, protocol::ErrorCode::corrupt_message) << read.error().message;
        const auto quarantined = LogIntegrity::quarantined_ranges(log());
        const auto it = std::ranges::find_if(quarantined, [&](const QuarantinedRange& range) {
          return range.first_offset <= next && next < range.end_offset;
        });
        EXPECT_NE(it, quarantined.end()) << read.error().message;
        if (it == quarantined.end()) break;
        next = it->end_offset;
        continue;
      }
      const Offset before = next;
      const Bytes bytes = bytes_of(*read);
      protocol::BatchCursor cursor(bytes);
      for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
        const auto original = written_batches.find((*batch)->base_offset);
        EXPECT_NE(original, written_batches.end()) << "offset " << (*batch)->base_offset.value();
        if (original == written_batches.end()) return received;
        EXPECT_TRUE(equal((*batch)->bytes, original->second)) << "offset " << (*batch)->base_offset.value();
        // The first batch of a read may start before the fetch offset, but no offset may be skipped.
        EXPECT_LE((*batch)->base_offset, next);
        received.insert(original->first);
        next = protocol::read_batch_header((*batch)->bytes).next_offset();
      }
      EXPECT_GT(next, before);
      if (next == before) break;
    }
    return received;
  }
};

bool is_in_leader_epoch_field(ClosedLogFixture& fixture, Offset base, size_t byte) {
  size_t position = 0;
  for (auto it = fixture.written_batches.lower_bound(base); it != fixture.written_batches.end(); ++it) {
    if (byte < position + it->second.size()) return byte >= position + 12 && byte < position + 16;
    position += it->second.size();
  }
  return false;
}

TEST(LogCorruption, index_rebuild_stops_at_decreasing_offsets) {
  LogWorld world;
  world.config.index_interval_bytes = 1;
  Bytes file;
  for (const int64_t offset : {0, 50, 2, 60})
    append_bytes(file, batch_of(3, 1'750'000'000'000 + std::ssize(file), {.base_offset = Offset(offset)}));
  put_file(world, "00000000000000000000.log", std::move(file));
  world.reopen(true, Offset(100));
  EXPECT_EQ(world.log->segments().size(), 1U);
  const auto found = now(world.log->offset_for_timestamp(1'750'000'000'000));
  ASSERT_TRUE(found && *found);
  EXPECT_EQ((*found)->offset, Offset(0));
}

TEST(LogCorruption, bit_flip_is_never_served_and_quarantines_only_its_batch) {
  const LoggingSuppressor suppress_logging;
  for (uint64_t seed = 0; seed < rounds_for_test(700) && !testing::Test::HasFailure(); ++seed) {
    std::mt19937_64 random(seed);
    ClosedLogFixture fixture(seed % 7);
    const Offset base = fixture.base_offsets[seed % 2];
    Bytes& bytes = fixture.file(base, FileKind::log);
    size_t byte = random() % bytes.size();
    if (seed % 3 == 0) {  // corrupt a batch header
      auto batch = std::next(fixture.written_batches.lower_bound(base), static_cast<ptrdiff_t>(random() % 12));
      byte = 0;
      for (auto it = fixture.written_batches.lower_bound(base); it != batch; ++it) byte += it->second.size();
      byte += random() % protocol::record_batch_header_bytes;
    }
    if (is_in_leader_epoch_field(fixture, base, byte)) continue;  // the batch CRC does not cover the leader epoch
    const int bit = static_cast<int>(random() % 8);
    bytes[byte] ^= std::byte{1} << bit;
    SCOPED_TRACE(fmt::format("seed {}: bit {} of byte {} of segment {}", seed, bit, byte, base));
    fixture.reopen();
    const auto max_bytes = static_cast<uint32_t>(50 + random() % 3000);
    // A few consumers start at random offsets.
    for (int i = 0; i < 3; ++i)
      fixture.consume(Offset(static_cast<int64_t>(random() % static_cast<uint64_t>(fixture.end.value()))), max_bytes);
    const std::set<Offset> received = fixture.consume(Offset(0), max_bytes);
    EXPECT_EQ(received.size() + 1, fixture.written_batches.size());
    ASSERT_EQ(LogIntegrity::quarantined_ranges(fixture.log()).size(), 1U);
    const QuarantinedRange quarantined = LogIntegrity::quarantined_ranges(fixture.log()).front();
    EXPECT_TRUE(fixture.written_batches.contains(quarantined.first_offset));
    EXPECT_FALSE(received.contains(quarantined.first_offset));
    EXPECT_EQ(quarantined.size_bytes, fixture.written_batches.at(quarantined.first_offset).size());
  }
}

TEST(LogCorruption, index_bit_flip_never_hides_a_record) {
  const LoggingSuppressor suppress_logging;
  for (uint64_t seed = 0; seed < rounds_for_test(400) && !testing::Test::HasFailure(); ++seed) {
    std::mt19937_64 random(seed);
    ClosedLogFixture fixture(seed % 5);
    Bytes& bytes = fixture.file(fixture.base_offsets[1], seed % 2 == 0 ? FileKind::offset_index : FileKind::time_index);
    ASSERT_GT(bytes.size(), 24U);
    const size_t byte = random() % bytes.size();
    bytes[byte] ^= std::byte{1} << (random() % 8);
    SCOPED_TRACE(fmt::format("seed {}, byte {}", seed, byte));
    fixture.reopen();
    for (int i = 0; i < 4; ++i) {
      const Offset from(static_cast<int64_t>(random() % static_cast<uint64_t>(fixture.end.value())));
      const auto received = fixture.consume(from, 200);
      EXPECT_EQ(received.size(), static_cast<size_t>(std::distance(std::prev(fixture.written_batches.upper_bound(from)),
                                                                   fixture.written_batches.end())));
    }
    EXPECT_TRUE(LogIntegrity::quarantined_ranges(fixture.log()).empty());
  }
}

TEST(LogCorruption, verification_rebuilds_a_corrupt_index) {
  const LoggingSuppressor suppress_logging;
  for (const char* name : {"index", "timeindex"}) {
    ClosedLogFixture fixture(1);
    const FileKind kind = std::string_view(name) == "index" ? FileKind::offset_index : FileKind::time_index;
    const Bytes original = fixture.file(fixture.base_offsets[1], kind);
    for (size_t byte = 0; byte < original.size(); ++byte) {
      fixture.file(fixture.base_offsets[1], kind) = original;
      fixture.file(fixture.base_offsets[1], kind)[byte] ^= std::byte{0x10};
      fixture.reopen();
      const SegmentPtr segment =
          fixture.log().segments_between(fixture.base_offsets[1], fixture.base_offsets[1] + 1).front();
      const auto is_done = now(LogIntegrity::verify_segment(fixture.log(), segment, {}));
      ASSERT_TRUE(is_done && *is_done);
      EXPECT_TRUE(equal(fixture.file(fixture.base_offsets[1], kind), original)) << name << ", byte " << byte;
      fixture.world.crash();
    }
  }
}

TEST(LogCorruption, verification_finds_corruption_in_unread_batches) {
  const LoggingSuppressor suppress_logging;
  for (int n = 0; n < 12; ++n) {
    ClosedLogFixture fixture(2);
    auto batch = fixture.written_batches.find(fixture.base_offsets[1]);
    size_t position = 0;
    for (int i = 0; i < n; ++i, ++batch) position += batch->second.size();
    fixture.file(fixture.base_offsets[1], FileKind::log)[position + 40] ^= std::byte{2};
    fixture.reopen();
    const SegmentPtr segment =
        fixture.log().segments_between(fixture.base_offsets[1], fixture.base_offsets[1] + 1).front();
    const auto is_done = now(LogIntegrity::verify_segment(fixture.log(), segment, {}));
    ASSERT_TRUE(is_done && *is_done);
    ASSERT_EQ(LogIntegrity::quarantined_ranges(fixture.log()).size(), 1U) << n;
    EXPECT_EQ(LogIntegrity::quarantined_ranges(fixture.log())[0].first_offset, batch->first);
    EXPECT_EQ(LogIntegrity::quarantined_ranges(fixture.log())[0].position, position);
    EXPECT_EQ(LogIntegrity::quarantined_ranges(fixture.log())[0].size_bytes, batch->second.size());
  }
}

TEST(LogCorruption, truncated_file_loses_only_its_tail) {
  const LoggingSuppressor suppress_logging;
  for (uint64_t seed = 0; seed < rounds_for_test(150) && !testing::Test::HasFailure(); ++seed) {
    std::mt19937_64 random(seed);
    ClosedLogFixture fixture(seed % 5);
    Bytes& bytes = fixture.file(fixture.base_offsets[1], FileKind::log);
    size_t size = 1 + random() % (bytes.size() - 1);
    if (seed % 2 == 0) {  // truncate at a batch boundary
      size = 0;
      auto batch = fixture.written_batches.find(fixture.base_offsets[1]);
      for (uint64_t i = 0; i < 1 + random() % 11; ++i, ++batch) size += batch->second.size();
    }
    bytes.resize(size);
    SCOPED_TRACE(fmt::format("seed {}, truncated to {}", seed, size));
    fixture.reopen();
    const std::set<Offset> received = fixture.consume(Offset(0), 400);
    std::set<Offset> expected;
    size_t position = 0;
    for (const auto& [base, batch] : fixture.written_batches) {
      if (base < fixture.base_offsets[1] || base >= fixture.base_offsets[2]) expected.insert(base);
      if (base >= fixture.base_offsets[1] && base < fixture.base_offsets[2] && (position += batch.size()) <= size)
        expected.insert(base);
    }
    EXPECT_EQ(received, expected);
  }
}

TEST(LogCorruption, separate_corrupt_batches_yield_separate_ranges) {
  const LoggingSuppressor suppress_logging;
  ClosedLogFixture fixture(3);
  Bytes& bytes = fixture.file(Offset(0), FileKind::log);
  size_t position = 0;
  std::set<Offset> corrupted;
  int n = 0;
  for (const auto& [base, batch] : fixture.written_batches) {
    if (base >= fixture.base_offsets[1]) break;
    if (n % 4 == 1) bytes[position + 30] ^= std::byte{1};                   // a bit flip
    if (n % 4 == 3) std::memset(bytes.data() + position, 0, batch.size());  // a lost sector
    if (n % 2 == 1) corrupted.insert(base);
    position += batch.size();
    ++n;
  }
  fixture.reopen();
  const std::set<Offset> received = fixture.consume(Offset(0), 100);
  for (const auto& [base, batch] : fixture.written_batches)
    EXPECT_EQ(received.contains(base), !corrupted.contains(base)) << base.value();
  EXPECT_EQ(LogIntegrity::quarantined_ranges(fixture.log()).size(), corrupted.size());
}

TEST(LogCorruption, unreadable_sectors_are_quarantined_and_the_directory_stays_online) {
  const LoggingSuppressor suppress_logging;
  ClosedLogFixture fixture(8, 120);
  const size_t size = fixture.file(fixture.base_offsets[1], FileKind::log).size();
  ASSERT_GT(size, 3 * 4096U);
  fixture.world.environment.disk.unreadable_ranges[file_path("/data/t-0", fixture.base_offsets[1], FileKind::log)] = {
      4096, 8192};
  fixture.reopen();
  const std::set<Offset> received = fixture.consume(Offset(0), 2000);
  size_t position = 0;
  for (const auto& [base, batch] : fixture.written_batches) {
    const bool is_in_segment = base >= fixture.base_offsets[1] && base < fixture.base_offsets[2];
    const bool is_affected = is_in_segment && position + batch.size() > 4096 && position < 8192;
    if (is_in_segment) position += batch.size();
    EXPECT_EQ(received.contains(base), !is_affected) << base.value();
  }
  EXPECT_FALSE(fixture.log().is_offline());
  EXPECT_EQ(LogIntegrity::quarantined_ranges(fixture.log()).size(), 1U);
}

TEST(LogCorruption, legacy_messages_are_verified) {
  const LoggingSuppressor suppress_logging;
  for (const int8_t magic : {int8_t{0}, int8_t{1}}) {
    LogWorld world;
    std::vector<size_t> ends;
    put_file(world, "00000000000000000000.log", [&] {
      Bytes log;
      for (int64_t offset = 0; offset < 4; ++offset) {
        append_bytes(log, encode({.magic = magic, .offset = offset, .timestamp_ms = 1000 + offset}));
        ends.push_back(log.size());
      }
      const LegacyMessage inner[] = {{.offset = 4, .timestamp_ms = 1004}, {.offset = 5, .timestamp_ms = 1005}};
      append_bytes(log, encode_compressed(protocol::Codec::gzip, magic, inner));
      log[ends[1] + 30] ^= std::byte{1};  // corrupt the third message
      return log;
    }());
    world.reopen(true, Offset(6), Offset(0), Offset(6));
    const auto first = now(world.log->read(Offset(0), 1 << 20, true, ReadIsolation::log_end));
    ASSERT_TRUE(first) << first.error().message;
    EXPECT_EQ(first->size_bytes, ends[1]);
    EXPECT_FALSE(now(world.log->read(Offset(2), 1 << 20, true, ReadIsolation::log_end)));
    const auto after = now(world.log->read(Offset(3), 1 << 20, true, ReadIsolation::log_end));
    ASSERT_TRUE(after) << after.error().message;
    EXPECT_EQ(after->position, ends[2]);
    ASSERT_TRUE(now(world.log->read(Offset(4), 1 << 20, true, ReadIsolation::log_end)));
  }
}

TEST(LogCorruption, newly_appended_batches_are_already_verified) {
  ClosedLogFixture fixture(4);
  fixture.reopen();
  ASSERT_TRUE(append(fixture.world, batch_of(3)));
  fixture.log().update_high_watermark(fixture.log().log_end_offset());
  const SegmentPtr active = fixture.log().segments_between(fixture.end, fixture.end + 1).front();
  ASSERT_TRUE(now(fixture.log().read(fixture.end, 1000, true, ReadIsolation::high_watermark)));
  EXPECT_TRUE(active->integrity().is_verified(active->size_bytes() - 1, active->size_bytes()));
}

TEST(LogCorruption, timestamp_lookup_skips_a_corrupt_batch) {
  const LoggingSuppressor suppress_logging;
  ClosedLogFixture fixture(5);
  const auto third = std::next(fixture.written_batches.begin(), 2);
  size_t position =
      fixture.written_batches.begin()->second.size() + std::next(fixture.written_batches.begin())->second.size();
  fixture.file(Offset(0), FileKind::log)[position + 40] ^= std::byte{4};
  fixture.reopen();
  const auto found = now(fixture.log().offset_for_timestamp(1'750'000'000'002));  // the third batch's timestamp
  ASSERT_TRUE(found && *found);
  EXPECT_EQ((*found)->offset, std::next(third)->first);
  EXPECT_EQ(LogIntegrity::quarantined_ranges(fixture.log()).size(), 1U);
}

// The CRC does not cover a batch's base offset.
TEST(LogCorruption, truncation_does_not_index_a_corrupt_offset) {
  const LoggingSuppressor suppress_logging;
  std::mt19937_64 random(1);
  for (size_t byte = 0; byte < sizeof(int64_t); ++byte) {
    LogWorld world;
    world.open();
    ASSERT_TRUE(append(world, random_sized_batch(random, 1'750'000'000'000)));
    const Offset second = world.log->log_end_offset();
    ASSERT_TRUE(append(world, random_sized_batch(random, 1'750'000'000'001)));
    world.environment.disk.bytes_of(file_path("/data/t-0", Offset(0), FileKind::log))[byte] ^= std::byte{0x40};

    ASSERT_TRUE(now(world.log->truncate_to(second))) << "byte " << byte;
    ASSERT_TRUE(now(world.log->close()));
    const Bytes& index = world.environment.disk.bytes_of(file_path("/data/t-0", Offset(0), FileKind::time_index));
    for (size_t at = 0; at < index.size(); at += TimeIndex::entry_size)
      EXPECT_LT(load_be<int32_t>(&index[at + 8]), second.value()) << "byte " << byte;
  }
}

TEST(LogCorruption, corruption_is_rediscovered_after_restart_and_removed_by_retention) {
  const LoggingSuppressor suppress_logging;
  ClosedLogFixture fixture(6);
  fixture.file(Offset(0), FileKind::log)[70] ^= std::byte{1};
  for (int boot = 0; boot < 2; ++boot) {
    fixture.reopen();
    EXPECT_FALSE(now(fixture.log().read(Offset(0), 1000, true, ReadIsolation::high_watermark)));
    EXPECT_EQ(LogIntegrity::quarantined_ranges(fixture.log()).size(), 1U);
    if (boot == 0) fixture.world.crash();
  }
  ASSERT_TRUE(now(fixture.log().delete_records_before(fixture.base_offsets[1])));
  const auto deleted = now(fixture.log().delete_old_segments());
  ASSERT_TRUE(deleted);
  EXPECT_EQ(*deleted, 1);
  EXPECT_TRUE(LogIntegrity::quarantined_ranges(fixture.log()).empty());
}

}  // namespace
}  // namespace moldau::storage::test
