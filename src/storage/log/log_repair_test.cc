// Repair restores corrupt batches from another replica and changes nothing else.
#include "storage/log/log_repair.h"

#include <gtest/gtest.h>

#include <random>

#include "base/log.h"
#include "base/rounds_for_test.h"
#include "protocol/record_batch.h"
#include "storage/log/log_for_test.h"
#include "storage/log/log_integrity.h"
#include "storage/segment/segment_verification.h"

namespace moldau::storage::test {
namespace {

using protocol::ErrorCode;
using runtime::task;

struct ScopedLoggingOff {
  ScopedLoggingOff() { set_log_level(LogLevel::off); }
  ~ScopedLoggingOff() { set_log_level(level); }
  LogLevel level = log_level();
};

// A fake replica that serves its batches up to `end`.
struct FakeSourceReplica {
  std::map<Offset, Bytes> batches;  // by base offset
  std::vector<AbortedRange> aborted;
  Offset end;
  size_t batches_per_fetch = 2;

  task<log_result<ReplicaRecords>> read(Offset from) const {
    ReplicaRecords records{.aborted = aborted, .end = end};
    auto at = batches.upper_bound(from);
    if (at != batches.begin() && protocol::read_batch_header(std::prev(at)->second).last_offset() >= from) --at;
    for (size_t i = 0; i < batches_per_fetch && at != batches.end() && at->first < end; ++i, ++at)
      append_bytes(records.batches, at->second);
    return runtime::ready(log_result<ReplicaRecords>(std::move(records)));
  }
};

std::map<Offset, Bytes> batches_of(Log& log) {
  std::map<Offset, Bytes> found;
  for (Offset next = log.log_start_offset(); next < log.log_end_offset();) {
    const auto read = now(log.read(next, 1 << 20, true, ReadIsolation::log_end));
    EXPECT_TRUE(read) << read.error().message;
    if (!read || !read->file) break;
    const Bytes bytes = bytes_of(*read);
    protocol::BatchCursor cursor(bytes);
    for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
      found[(*batch)->base_offset] = Bytes((*batch)->bytes.begin(), (*batch)->bytes.end());
      next = protocol::read_batch_header((*batch)->bytes).next_offset();
    }
  }
  return found;
}

// A log with three segments, and an identical second replica.
struct RepairWorld {
  const ScopedLoggingOff logging_off;
  LogWorld world;
  FakeSourceReplica source;
  std::vector<Offset> base_offsets;
  std::vector<Offset> reported;  // the first offset of each range that was reported as repaired

  explicit RepairWorld(uint64_t seed = 1) {
    std::mt19937_64 random(seed);
    world.config.index_interval_bytes = 300;
    world.open();
    for (int segment = 0; segment < 3; ++segment) {
      if (segment > 0) EXPECT_TRUE(now(world.log->roll()));
      for (int i = 0; i < 12; ++i)
        EXPECT_TRUE(append(world, batch_of(1 + static_cast<int>(random() % 5), 1'750'000'000'000 + i), segment));
    }
    for (const SegmentInfo& segment : world.log->segments()) base_offsets.push_back(segment.base_offset);
    source = {.batches = batches_of(*world.log), .aborted = {}, .end = world.log->log_end_offset()};
  }
  Bytes& file(Offset base, FileKind kind = FileKind::log) {
    return world.environment.disk.bytes_of(file_path("/data/t-0", base, kind));
  }
  [[nodiscard]] bool is_in_leader_epoch_field(Offset base, size_t byte) const {
    size_t position = 0;
    auto at = source.batches.find(base);
    for (; byte >= position + at->second.size(); ++at) position += at->second.size();
    return byte >= position + 12 && byte < position + 16;
  }
  // Shuts down, lets `inject` modify the files, restarts, and verifies every segment.
  template <class Inject>
  void corrupt(Inject inject) {
    const Offset end = world.log->log_end_offset();
    ASSERT_TRUE(now(world.log->flush()));
    ASSERT_TRUE(now(world.log->close()));
    world.log.reset();
    inject();
    world.reopen(true, end, Offset(0), end);
    verify_all();
  }
  void verify_all() {
    for (const SegmentPtr& segment : world.log->segments_between(Offset(0), world.log->log_end_offset()))
      ASSERT_TRUE(now(LogIntegrity::verify_segment(*world.log, segment, {})));
  }
  log_result<> repair(const std::function<void()>& before_fetch = [] {}) {
    const auto read = [&](Offset from) {
      before_fetch();
      return source.read(from);
    };
    const auto on_repaired = [this](const SegmentRepair& repair) {
      EXPECT_FALSE(repair.replaced_all_segments);
      EXPECT_GT(repair.bytes_copied, 0U);
      for (const CorruptRange& range : repair.ranges) reported.push_back(range.first_offset);
    };
    return now(repair_log(*world.log, {.read = read, .should_stop = {}, .on_repaired = on_repaired}));
  }
};

TEST(LogRepair, restores_all_corrupt_batches_and_changes_no_others) {
  for (uint64_t seed = 0; seed < rounds_for_test(300) && !testing::Test::HasFailure(); ++seed) {
    std::mt19937_64 random(seed);
    RepairWorld fixture(seed);
    const Offset base = fixture.base_offsets[seed % 3];
    SCOPED_TRACE(fmt::format("seed {}, segment {}", seed, base));
    fixture.corrupt([&] {
      Bytes& bytes = fixture.file(base);
      // Leave the end of the last segment intact, because it is read when the log is opened.
      const size_t size = base == fixture.base_offsets.back() ? bytes.size() / 2 : bytes.size();
      for (uint64_t i = 0; i < 1 + seed % 3; ++i) {
        const size_t at = random() % size;
        if (fixture.is_in_leader_epoch_field(base, at)) continue;  // the batch CRC does not cover the leader epoch
        if (i == 0 && seed % 5 == 0 && base != fixture.base_offsets.back())
          bytes.resize(at);
        else if (at < bytes.size())
          bytes[at] ^= std::byte{1} << (random() % 8);
      }
    });
    const auto outcome = fixture.repair();
    ASSERT_TRUE(outcome) << outcome.error().message;
    fixture.verify_all();
    EXPECT_TRUE(LogIntegrity::quarantined_ranges(*fixture.world.log).empty());
    const std::map<Offset, Bytes> repaired_batches = batches_of(*fixture.world.log);
    ASSERT_EQ(repaired_batches.size(), fixture.source.batches.size());
    for (const auto& [offset, batch] : fixture.source.batches)
      EXPECT_TRUE(equal(repaired_batches.at(offset), batch)) << offset.value();
    // The repair is durable: the log is intact after a restart.
    const Offset end = fixture.world.log->log_end_offset();
    fixture.world.crash();
    fixture.world.reopen(false, end, Offset(0), end);
    fixture.verify_all();
    EXPECT_TRUE(LogIntegrity::quarantined_ranges(*fixture.world.log).empty());
    EXPECT_EQ(batches_of(*fixture.world.log).size(), fixture.source.batches.size());
  }
}

TEST(LogRepair, leaves_log_unchanged_if_source_replica_is_unusable) {
  const auto flip = [](Bytes& bytes, size_t at) { bytes[at] ^= std::byte{1}; };
  struct Case {
    const char* name;
    std::function<void(FakeSourceReplica&, Offset)> inject_fault;
  };
  const Case cases[] = {
      {"not committed yet", [](FakeSourceReplica& source, Offset at) { source.end = at; }},
      {"also corrupt", [&](FakeSourceReplica& source, Offset at) { flip(source.batches.at(at), 65); }},
      {"different leader epoch",
       [](FakeSourceReplica& source, Offset at) {
         protocol::patch_leader_epoch(source.batches.at(at), LeaderEpoch(7));
       }},
      {"extends past the corrupt range",
       [](FakeSourceReplica& source, Offset at) {
         source.batches[at] = batch_of(9, 1'750'000'000'000, {.base_offset = at, .leader_epoch = LeaderEpoch(1)});
       }},
  };
  for (const Case& test_case : cases) {
    SCOPED_TRACE(test_case.name);
    RepairWorld fixture;
    const Offset base = fixture.base_offsets[1];
    fixture.corrupt([&] { flip(fixture.file(base), 65); });
    ASSERT_EQ(LogIntegrity::quarantined_ranges(*fixture.world.log).size(), 1U);
    const Bytes before = fixture.file(base);
    test_case.inject_fault(fixture.source, base);
    EXPECT_FALSE(fixture.repair());
    EXPECT_EQ(LogIntegrity::quarantined_ranges(*fixture.world.log).size(), 1U);
    EXPECT_TRUE(equal(fixture.file(base), before));
    EXPECT_FALSE(
        fixture.world.environment.disk.files.contains(file_path("/data/t-0", base, FileKind::log, FileStage::cleaned)));
  }
}

TEST(LogRepair, reports_repaired_segment_although_the_next_one_fails) {
  RepairWorld fixture;
  const Offset first = fixture.base_offsets[0];
  const Offset second = fixture.base_offsets[1];
  fixture.corrupt([&] {
    for (const Offset base : {first, second}) fixture.file(base)[65] ^= std::byte{1};
  });
  const Offset end = std::exchange(fixture.source.end, second);
  EXPECT_FALSE(fixture.repair());
  EXPECT_EQ(fixture.reported, std::vector{first});
  fixture.source.end = end;
  EXPECT_TRUE(fixture.repair());
  EXPECT_EQ(fixture.reported, (std::vector{first, second}));
}

TEST(LogRepair, reports_corruption_that_is_found_during_the_repair) {
  RepairWorld fixture;
  Log& log = *fixture.world.log;
  const Offset first = fixture.base_offsets[0];
  const Offset second = fixture.base_offsets[1];
  const auto corrupt_and_scrub = [&](Offset base) {
    fixture.file(base)[65] ^= std::byte{1};
    EXPECT_TRUE(now(LogIntegrity::verify_segment(log, log.segments_between(base, base + 1).front(), {})));
  };
  corrupt_and_scrub(first);
  bool is_first_fetch = true;
  EXPECT_TRUE(fixture.repair([&] {
    if (std::exchange(is_first_fetch, false)) corrupt_and_scrub(second);
  }));
  EXPECT_FALSE(log.has_corruption());
  EXPECT_EQ(fixture.reported, (std::vector{first, second}));
}

Bytes single_keyed_batch(std::string_view key, std::optional<std::string_view> value) {
  protocol::BatchBuilder builder(protocol::BatchOptions{});
  builder.append(1'750'000'000'000, as_bytes(key), value ? std::optional(as_bytes(*value)) : std::nullopt);
  return builder.finish();
}

// This replica still has an old value of key `a`, and the key's tombstone is corrupt. The other replica has compacted
// both records away.
TEST(LogRepair, does_not_resurrect_deleted_key_in_compacted_log) {
  for (const bool was_formerly_compacted : {false, true}) {
    const ScopedLoggingOff logging_off;
    LogWorld world;
    world.config.is_compacted = !was_formerly_compacted;
    world.open();
    for (const Bytes& batch : {single_keyed_batch("a", "old"), single_keyed_batch("b", "value"),
                               single_keyed_batch("a", std::nullopt), single_keyed_batch("c", "value")})
      ASSERT_TRUE(append(world, batch));
    ASSERT_TRUE(now(world.log->roll()));
    ASSERT_TRUE(append(world, single_keyed_batch("d", "value")));
    const std::map<Offset, Bytes> written = batches_of(*world.log);
    const FakeSourceReplica source{.batches = {{Offset(1), written.at(Offset(1))}, {Offset(3), written.at(Offset(3))}},
                                   .aborted = {},
                                   .end = Offset(5)};
    const size_t tombstone = written.at(Offset(0)).size() + written.at(Offset(1)).size();
    world.environment.disk.bytes_of(file_path("/data/t-0", Offset(0), FileKind::log))[tombstone + 65] ^= std::byte{1};
    const SegmentPtr segment = world.log->segments_between(Offset(0), Offset(1)).front();
    ASSERT_TRUE(now(LogIntegrity::verify_segment(*world.log, segment, {})));
    ASSERT_EQ(LogIntegrity::quarantined_ranges(*world.log).size(), 1U);
    bool replaced_all_segments = false;
    const auto outcome = now(repair_log(
        *world.log,
        {.read = [&](Offset from) { return source.read(from); },
         .should_stop = {},
         .on_repaired = [&](const SegmentRepair& repair) { replaced_all_segments = repair.replaced_all_segments; }}));
    ASSERT_TRUE(outcome) << outcome.error().message;
    EXPECT_TRUE(replaced_all_segments);
    std::vector<Offset> remaining;
    for (const auto& [offset, batch] : batches_of(*world.log)) remaining.push_back(offset);
    EXPECT_EQ(remaining, (std::vector<Offset>{Offset(1), Offset(3), Offset(4)}));
  }
}

// This replica has compacted away an old value of key `a` and the key's tombstone. The other replica still has both
// records.
TEST(LogRepair, fetches_tombstone_together_with_deleted_value) {
  const ScopedLoggingOff logging_off;
  LogWorld world;
  world.config.is_compacted = true;
  world.open();
  for (const Bytes& batch :
       {single_keyed_batch("a", "old"), single_keyed_batch("b", "value"), single_keyed_batch("c", "value"),
        single_keyed_batch("a", std::nullopt), single_keyed_batch("d", "value")})
    ASSERT_TRUE(append(world, batch));
  ASSERT_TRUE(now(world.log->roll()));
  ASSERT_TRUE(append(world, single_keyed_batch("e", "value")));
  const FakeSourceReplica source{.batches = batches_of(*world.log), .aborted = {}, .end = Offset(6)};
  ASSERT_TRUE(now(world.log->flush()));
  ASSERT_TRUE(now(world.log->close()));
  world.log.reset();
  Bytes compacted = source.batches.at(Offset(1));
  compacted[65] ^= std::byte{1};
  append_bytes(compacted, source.batches.at(Offset(2)));
  append_bytes(compacted, source.batches.at(Offset(4)));
  world.environment.disk.bytes_of(file_path("/data/t-0", Offset(0), FileKind::log)) = compacted;
  world.reopen(true, Offset(6), Offset(0), Offset(6));
  ASSERT_TRUE(
      now(LogIntegrity::verify_segment(*world.log, world.log->segments_between(Offset(0), Offset(1)).front(), {})));
  ASSERT_EQ(LogIntegrity::quarantined_ranges(*world.log).size(), 1U);
  ASSERT_TRUE(now(repair_log(*world.log, {.read = [&](Offset from) { return source.read(from); }, .should_stop = {}})));
  EXPECT_EQ(batches_of(*world.log).size(), 6U);
}

// Recovery could not read the corrupt abort marker, so the rebuilt transaction index lacks that transaction.
TEST(LogRepair, restores_abort_marker_and_transaction_index_entry) {
  const ScopedLoggingOff logging_off;
  LogWorld world;
  world.open();
  const protocol::BatchOptions in_transaction{
      .producer_id = ProducerId(9), .producer_epoch = ProducerEpoch(0), .base_sequence = 0, .is_transactional = true};
  ASSERT_TRUE(append(world, batch_of(2, 1'750'000'000'000, in_transaction)));
  protocol::BatchBuilder marker(
      {.producer_id = ProducerId(9), .producer_epoch = ProducerEpoch(0), .is_transactional = true, .is_control = true});
  marker.append(1'750'000'000'000, from_hex("00000000"), from_hex("000000000001"));
  Bytes bytes = marker.finish();
  LeaderAppend marker_append{.records = bytes, .leader_epoch = LeaderEpoch(0), .origin = AppendOrigin::coordinator};
  ASSERT_TRUE(now(world.log->append_as_leader(marker_append)));
  ASSERT_TRUE(now(world.log->roll()));
  ASSERT_TRUE(append(world, batch_of(1)));
  world.log->update_high_watermark(Offset(4));
  const FakeSourceReplica source{
      .batches = batches_of(*world.log), .aborted = {{ProducerId(9), Offset(0)}}, .end = Offset(4)};
  ASSERT_TRUE(now(world.log->flush()));
  ASSERT_TRUE(now(world.log->close()));
  world.log.reset();
  const std::string file = file_path("/data/t-0", Offset(0), FileKind::log);
  world.environment.disk.bytes_of(file)[source.batches.at(Offset(0)).size() + 65] ^= std::byte{1};
  world.environment.disk.files.erase(file_path("/data/t-0", Offset(0), FileKind::transaction_index));
  world.reopen(true, Offset(4), Offset(0), Offset(4));
  const SegmentPtr segment = world.log->segments_between(Offset(0), Offset(1)).front();
  ASSERT_TRUE(now(LogIntegrity::verify_segment(*world.log, segment, {})));
  ASSERT_EQ(LogIntegrity::quarantined_ranges(*world.log).size(), 1U);
  ASSERT_TRUE(now(repair_log(*world.log, {.read = [&](Offset from) { return source.read(from); }, .should_stop = {}})));
  const auto read = now(world.log->read(Offset(0), 1 << 20, true, ReadIsolation::committed));
  ASSERT_TRUE(read);
  EXPECT_EQ(read->aborted, (std::vector<AbortedRange>{{ProducerId(9), Offset(0)}}));
}

// If the restored index entry of the inner transaction ended the scan, the outer one would be read as committed.
TEST(LogRepair, restored_abort_marker_does_not_hide_an_enclosing_aborted_transaction) {
  RepairWorld fixture;
  LogWorld& world = fixture.world;
  const auto begin_transaction = [&](ProducerId id) {
    const AbortedRange range{id, world.log->log_end_offset()};
    EXPECT_TRUE(append(
        world,
        batch_of(2, 1'750'000'000'000,
                 {.producer_id = id, .producer_epoch = ProducerEpoch(0), .base_sequence = 0, .is_transactional = true}),
        2));
    return range;
  };
  const auto abort_and_roll = [&](ProducerId id) {
    protocol::BatchBuilder marker(
        {.producer_id = id, .producer_epoch = ProducerEpoch(0), .is_transactional = true, .is_control = true});
    marker.append(1'750'000'000'000, from_hex("00000000"), from_hex("000000000001"));
    Bytes bytes = marker.finish();
    LeaderAppend marker_append{.records = bytes, .leader_epoch = LeaderEpoch(2), .origin = AppendOrigin::coordinator};
    EXPECT_TRUE(now(world.log->append_as_leader(marker_append)));
    EXPECT_TRUE(now(world.log->roll()));
  };
  const AbortedRange outer = begin_transaction(ProducerId(8));
  const AbortedRange inner = begin_transaction(ProducerId(9));
  abort_and_roll(inner.producer_id);
  abort_and_roll(outer.producer_id);
  world.log->update_high_watermark(world.log->log_end_offset());
  fixture.source = {.batches = batches_of(*world.log), .aborted = {inner, outer}, .end = world.log->log_end_offset()};
  fixture.corrupt([&] {
    fixture.file(fixture.base_offsets.back()).back() ^= std::byte{1};  // in the inner transaction's marker
    world.environment.disk.files.erase(
        file_path("/data/t-0", fixture.base_offsets.back(), FileKind::transaction_index));
  });
  ASSERT_EQ(LogIntegrity::quarantined_ranges(*world.log).size(), 1U);
  ASSERT_TRUE(fixture.repair());

  const auto aborted = now(world.log->aborted_transactions_between(outer.first_offset, inner.first_offset));
  ASSERT_TRUE(aborted);
  ASSERT_EQ(aborted->size(), 1U);
  EXPECT_EQ(aborted->front().producer_id, outer.producer_id);
}

}  // namespace
}  // namespace moldau::storage::test
