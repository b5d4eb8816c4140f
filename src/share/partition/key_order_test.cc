// Tests for share groups with key-ordered delivery.
#include <gmock/gmock.h>

#include <map>
#include <random>
#include <set>

#include "base/rounds_for_test.h"
#include "coordinators/share_state/share_partition_state.h"
#include "share/partition/share_partition.h"

namespace moldau::share {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

enum AckType : int8_t { ack_accept = 1, ack_release = 2, ack_reject = 3 };

uint64_t hash_of(int key) { return key == 0 ? 0 : no_key + static_cast<uint64_t>(key); }

// A share-partition with persisted state, over a log with the given keys in batches of five. A key of -1 marks a
// missing record.
struct KeyOrderWorld {
  explicit KeyOrderWorld(std::vector<int> record_keys) : keys(std::move(record_keys)) { limits.is_key_ordered = true; }

  [[nodiscard]] std::vector<ReadBatch> read(int64_t from) const {
    std::vector<ReadBatch> batches;
    const auto end = static_cast<int64_t>(keys.size());
    for (int64_t at = from / 5 * 5; from < end && at < end && batches.size() < 4; at += 5) {
      ReadBatch batch{.first_offset = at, .last_offset = std::min(at + 4, end - 1), .records = {}};
      for (int64_t offset = at; offset <= batch.last_offset; ++offset)
        if (const int key = keys[static_cast<size_t>(offset)]; key >= 0)
          batch.records.push_back({offset, hash_of(key)});
      batches.push_back(std::move(batch));
    }
    return batches;
  }
  // Returns the acquired offsets.
  std::vector<int64_t> fetch(const std::string& member, int32_t max_records = 500) {
    std::vector<AcquiredRange> acquired;
    const auto holder = std::make_shared<const LockHolder>(LockHolder{member, 1});
    const AcquireOptions options{.max_records = max_records};
    int64_t min_offset = 0;
    while (true) {
      partition.advance_log_start(log_start);
      const auto from = partition.next_offset(limits, min_offset);
      if (!from) break;
      const std::vector<ReadBatch> batches = read(*from);
      if (batches.empty()) break;
      if (!partition.acquire_in_order(holder, *from, batches, options, limits, now_ms, acquired)) break;
      min_offset = acquired.empty() ? 0 : batches.back().last_offset + 1;
    }
    std::vector<int64_t> offsets;
    for (const AcquiredRange& range : acquired)
      for (int64_t at = range.first_offset; at <= range.last_offset; ++at) offsets.push_back(at);
    return offsets;
  }
  [[nodiscard]] bool acknowledge(const std::string& member, int64_t offset, AckType ack_type) {
    const int8_t type = ack_type;
    const Acknowledgement acknowledgement{offset, offset, {&type, 1}};
    return partition.acknowledge(member, {&acknowledgement, 1}, limits, now_ms).has_value();
  }
  // Fetches and accepts records until none remain, and returns their offsets.
  std::vector<int64_t> accept_all() {
    std::vector<int64_t> accepted;
    for (int empty_fetches = 0; empty_fetches < 2; persist()) {  // a fetch may merely discover a deleted record
      const std::vector<int64_t> fetched = fetch("z");
      empty_fetches = fetched.empty() ? empty_fetches + 1 : 0;
      for (const int64_t offset : fetched) EXPECT_TRUE(acknowledge("z", offset, ack_accept));
      accepted.insert(accepted.end(), fetched.begin(), fetched.end());
    }
    return accepted;
  }
  // Returns whether all changes were persisted. A failed write may or may not have reached the coordinator.
  bool persist(bool succeeds = true, bool reaches_coordinator = true) {
    while (auto write = partition.take_write()) {
      if (!stores_keys)
        for (StateBatch& batch : write->batches) batch.key_hash = unknown_key;
      if (succeeds || reaches_coordinator)
        apply(stored, {.start_offset = write->start_offset,
                       .delivery_complete_count = write->delivery_complete_count,
                       .batches = write->batches});
      partition.complete_write(succeeds, now_ms);
      if (!succeeds) return false;
    }
    return true;
  }
  // Whether a new leader would consider the record complete, given the persisted state.
  [[nodiscard]] bool is_persisted_as_complete(int64_t offset) const {
    if (offset < stored.start_offset) return true;
    const auto find = [this](int64_t at) {
      for (const StateBatch& batch : stored.batches)
        if (batch.first_offset <= at && at <= batch.last_offset) return batch;
      return StateBatch{at, at, RecordState::available, 0};
    };
    const StateBatch batch = find(offset);
    if (batch.state != RecordState::available) return true;
    if (batch.delivery_count != complete_or_blocked_sentinel) return false;
    const int key = keys[static_cast<size_t>(offset)];
    for (int64_t before = stored.start_offset; before < offset; ++before) {
      const StateBatch other = find(before);
      const int other_key = keys[static_cast<size_t>(before)];
      const bool may_be_same = other.key_hash != unknown_key ? other.key_hash == hash_of(key)
                                                             : other_key == -1 || (key > 0 && other_key == key);
      if (may_be_same && other.state == RecordState::available && other.delivery_count != complete_or_blocked_sentinel)
        return false;
    }
    return true;
  }
  void restart() {
    partition = SharePartition(stored);
    partition.advance_log_start(log_start);
  }
  void remove_before(int64_t offset) {
    log_start = offset;
    std::fill_n(keys.begin(), offset, -1);
    partition.advance_log_start(offset);
  }

  std::vector<int> keys;
  int64_t log_start = 0;
  bool stores_keys = true;  // Apache Kafka's share coordinator does not persist key hashes
  SharePartitionState stored = [] {
    SharePartitionState state;
    state.start_offset = 0;
    return state;
  }();
  SharePartition partition{stored};
  DeliveryLimits limits;
  int64_t now_ms = 1'000'000;
};

// Until a new leader has recovered the keys, it cannot distinguish blocked records from complete records.
TEST(KeyOrder, new_leader_corrects_the_delivery_complete_count) {
  KeyOrderWorld world({1, 1, 1, 1, 0, 0});
  world.limits.has_dead_letter_topic = true;
  EXPECT_THAT(world.fetch("a"), ElementsAre(0, 4, 5));
  EXPECT_TRUE(world.acknowledge("a", 4, ack_reject));
  EXPECT_TRUE(world.acknowledge("a", 5, ack_accept));
  world.persist();
  world.restart();
  world.partition.mark_dead_lettered(4, 4);
  world.persist();
  EXPECT_THAT(world.fetch("a"), ElementsAre(0));
  world.persist();
  EXPECT_EQ(world.stored.delivery_complete_count, 2);
}

TEST(KeyOrder, delivers_one_record_per_key_at_a_time) {
  KeyOrderWorld world({1, 2, 1, 3, 1, 2});
  EXPECT_THAT(world.fetch("a", 2), ElementsAre(0, 1));
  EXPECT_THAT(world.fetch("b"), ElementsAre(3));
  EXPECT_TRUE(world.acknowledge("a", 0, ack_accept));
  EXPECT_THAT(world.fetch("b"), IsEmpty()) << "the acknowledgement is not persisted yet";
  world.persist();
  EXPECT_THAT(world.fetch("b"), ElementsAre(2));
  EXPECT_TRUE(world.acknowledge("a", 1, ack_reject));
  EXPECT_TRUE(world.acknowledge("b", 2, ack_release));
  world.persist();
  EXPECT_THAT(world.fetch("a"), ElementsAre(2, 5))
      << "a released record is redelivered before later records with its key";
}

TEST(KeyOrder, retry_backoff_blocks_the_key) {
  KeyOrderWorld world({1, 2, 1, 2});
  world.limits.retry_backoff_ms = world.limits.retry_backoff_max_ms = 1'000;
  EXPECT_THAT(world.fetch("a"), ElementsAre(0, 1));
  EXPECT_TRUE(world.acknowledge("a", 0, ack_release));
  EXPECT_TRUE(world.acknowledge("a", 1, ack_accept));
  world.persist();
  EXPECT_THAT(world.fetch("a"), ElementsAre(3));
  world.partition.tick(world.limits, world.now_ms + 1'000);
  EXPECT_THAT(world.fetch("a"), ElementsAre(0));
}

TEST(KeyOrder, records_without_a_key_are_unordered) {
  KeyOrderWorld world({0, 1, 0, 1, 0});
  EXPECT_THAT(world.fetch("a"), ElementsAre(0, 1, 2, 4));
}

// However many records a stuck key has, other keys make progress and the persisted state stays small.
TEST(KeyOrder, stuck_key_does_not_block_other_keys) {
  std::vector<int> keys;
  for (int i = 0; i < 100'000; ++i) {
    keys.push_back(7);
    keys.push_back(1'000 + i);
  }
  KeyOrderWorld world(std::move(keys));
  world.limits.max_record_locks = 100;
  EXPECT_THAT(world.fetch("stuck", 1), ElementsAre(0));
  size_t delivered = 0;
  while (true) {
    const std::vector<int64_t> fetched = world.fetch("b", 50);
    if (fetched.empty()) break;
    delivered += fetched.size();
    for (const int64_t offset : fetched) ASSERT_TRUE(world.acknowledge("b", offset, ack_accept));
    world.persist();
    ASSERT_LE(world.stored.batches.size(), 3u);
  }
  EXPECT_EQ(delivered, 100'000u);
  EXPECT_EQ(world.partition.in_flight_count(), 100'000);
  EXPECT_EQ(world.stored.delivery_complete_count, 100'000);
  world.restart();
  EXPECT_THAT(world.fetch("c"), ElementsAre(0)) << "accepted records are complete, and the rest are blocked";
  ASSERT_TRUE(world.acknowledge("c", 0, ack_accept));
  world.persist();
  EXPECT_THAT(world.fetch("c"), ElementsAre(2));
}

TEST(KeyOrder, deleted_record_no_longer_blocks_its_key) {
  for (const bool restarts : {false, true}) {
    KeyOrderWorld world({1, 2, 3, 1, 2, 3, 1, 2, 3});
    EXPECT_THAT(world.fetch("a"), ElementsAre(0, 1, 2));
    EXPECT_TRUE(world.acknowledge("a", 2, ack_accept));
    EXPECT_TRUE(world.acknowledge("a", 1, ack_release));
    world.persist();
    EXPECT_THAT(world.fetch("a", 1), ElementsAre(1));
    if (restarts) world.restart();
    world.remove_before(1);  // deleted by retention
    world.keys[1] = -1;      // deleted by compaction
    if (!restarts) world.partition.release_member("a", world.limits);
    world.persist();
    EXPECT_THAT(world.accept_all(), testing::UnorderedElementsAre(3, 4, 5, 6, 7, 8));
  }
}

// The first record, with or without a key, is never acknowledged. The leader changes before and after that record is
// deleted.
TEST(KeyOrder, accepted_records_are_not_redelivered_after_an_earlier_record_is_deleted) {
  for (const int first_key : {1, 0}) {
    for (const bool is_compacted : {false, true}) {
      for (const bool fetches_between : {false, true}) {
        KeyOrderWorld world({first_key, 2, 1, 3, 1});
        (void)world.fetch("a");
        EXPECT_TRUE(world.acknowledge("a", 1, ack_accept));
        EXPECT_TRUE(world.acknowledge("a", 3, ack_accept));
        world.persist();
        world.restart();
        world.keys[0] = -1;
        if (!is_compacted) world.remove_before(1);
        if (fetches_between) (void)world.fetch("b");
        world.persist();
        world.restart();
        EXPECT_THAT(world.accept_all(), ElementsAre(2, 4));
      }
    }
  }
}

TEST(KeyOrder, persists_keys_again_after_a_failed_write) {
  KeyOrderWorld world({1, 2});
  EXPECT_THAT(world.fetch("a"), ElementsAre(0, 1));
  EXPECT_TRUE(world.acknowledge("a", 1, ack_accept));
  EXPECT_FALSE(world.persist(false, false));
  EXPECT_TRUE(world.acknowledge("a", 1, ack_accept));
  world.persist();
  world.keys[0] = -1;
  world.restart();
  EXPECT_THAT(world.accept_all(), IsEmpty());
}

// If a deleted record's key is unknown, later records no longer count as complete. Their new state must be persisted
// for the next leader.
TEST(KeyOrder, loses_no_record_on_leader_change_after_a_deletion) {
  for (const bool is_compacted : {false, true}) {
    for (const bool fails_first : {false, true}) {
      KeyOrderWorld world({1, 2, 1, 2, 1});
      world.stores_keys = false;
      EXPECT_THAT(world.fetch("a"), ElementsAre(0, 1));
      EXPECT_TRUE(world.acknowledge("a", 1, ack_accept));
      world.persist();
      world.restart();
      world.keys[0] = -1;
      if (!is_compacted) world.partition.advance_log_start(1);
      EXPECT_THAT(world.fetch("b"), ElementsAre(1, 2));
      if (fails_first) {
        world.persist(false, false);
        EXPECT_TRUE(world.acknowledge("b", 1, ack_release));
      }
      world.persist();
      world.restart();
      EXPECT_THAT(world.fetch("c"), ElementsAre(1, 2));
    }
  }
}

TEST(KeyOrder, retries_persisting_the_next_record_of_a_key) {
  KeyOrderWorld world({1, 1});
  EXPECT_THAT(world.fetch("a", 1), ElementsAre(0));
  EXPECT_TRUE(world.acknowledge("a", 0, ack_accept));
  ASSERT_TRUE(world.partition.take_write());
  EXPECT_THAT(world.fetch("a"), IsEmpty());
  world.partition.complete_write(true, world.now_ms);
  EXPECT_FALSE(world.persist(false, false));
  EXPECT_EQ(world.partition.next_deadline(), world.now_ms + 1'000);
  world.partition.tick(world.limits, world.now_ms + 1'000);
  world.persist();
  EXPECT_THAT(world.fetch("a"), ElementsAre(1));
}

TEST(KeyOrder, skips_no_record_if_capacity_frees_up_during_a_scan) {
  KeyOrderWorld world({1, 2, 3, 4, 5, 6, 7, 8, 9, 10});
  world.limits.max_record_locks = 2;
  EXPECT_THAT(world.fetch("a", 1), ElementsAre(0));
  const auto holder = std::make_shared<const LockHolder>(LockHolder{"b", 1});
  std::vector<AcquiredRange> acquired;
  const std::vector<ReadBatch> batches = world.read(1);
  EXPECT_TRUE(world.partition.acquire_in_order(holder, 1, {batches.data(), 1}, {}, world.limits, 0, acquired));
  EXPECT_THAT(acquired, ElementsAre(AcquiredRange{1, 1, 1}));
  EXPECT_TRUE(world.acknowledge("a", 0, ack_accept));
  world.persist();
  EXPECT_EQ(world.partition.next_offset(world.limits, 5), std::nullopt);
  EXPECT_EQ(world.partition.next_offset(world.limits), 2);
}

TEST(KeyOrder, can_be_turned_on_and_off_while_records_are_in_flight) {
  KeyOrderWorld world({1, 1, 2, 1, 2, 2});
  world.limits.is_key_ordered = false;
  const std::vector<ReadBatch> first{{.first_offset = 0, .last_offset = 1, .records = {}}};
  ASSERT_EQ(world.partition.acquire(std::make_shared<const LockHolder>(LockHolder{"a", 1}), first, {}, world.limits, 0)
                .size(),
            1u);
  world.limits.is_key_ordered = true;
  EXPECT_THAT(world.fetch("b"), ElementsAre(2));
  EXPECT_TRUE(world.acknowledge("a", 1, ack_accept));
  world.persist();
  world.restart();
  EXPECT_THAT(world.fetch("b"), ElementsAre(0, 2));
  world.limits.is_key_ordered = false;
  EXPECT_THAT(world.fetch("c"), IsEmpty()) << "blocked records keep their order";
  EXPECT_TRUE(world.acknowledge("b", 0, ack_accept));
  EXPECT_TRUE(world.acknowledge("b", 2, ack_accept));
  world.persist();
  EXPECT_THAT(world.fetch("c"), ElementsAre(3, 4));
}

// Random members, failures, lost responses and restarts. A record is delivered only after all earlier records with its
// key are complete. In every other run, retention and compaction delete records.
TEST(KeyOrder, key_order_is_preserved_under_random_faults) {
  constexpr int records = 150;
  for (unsigned seed = 0; seed < static_cast<unsigned>(rounds_for_test(100)); ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const auto pick = [&random](int bound) { return static_cast<int>(random() % static_cast<unsigned>(bound)); };
    std::vector<int> keys;
    const int distinct_keys = 1 + pick(30);
    for (int i = 0; i < records; ++i) keys.push_back(pick(12) == 0 ? -1 : pick(distinct_keys));
    KeyOrderWorld world(keys);
    world.limits.max_record_locks = 1 + pick(30);
    world.limits.has_dead_letter_topic = pick(2) == 0;
    const bool removes = seed % 2 == 1;
    world.stores_keys = seed % 8 < 6;
    const bool may_redeliver = removes && !world.stores_keys;
    std::map<int64_t, std::string> holders;
    std::set<int64_t> done;
    std::map<int64_t, std::string> completing;  // acknowledged, but not persisted
    std::set<int64_t> maybe_completed;          // all offsets whose completion may have been persisted
    const auto delivery_count_at = [&world](int64_t offset) {
      for (const StateBatch& run : world.partition.runs())
        if (run.first_offset <= offset && offset <= run.last_offset) return int{run.delivery_count};
      return 0;
    };
    for (int step = 0; step < 50'000 && world.partition.start_offset() < records; ++step) {
      const std::string id(1, static_cast<char>('a' + pick(3)));
      switch (pick(9)) {
        case 0:
        case 1:
        case 2:
          for (const int64_t offset : world.fetch(id, 1 + pick(20))) {
            ASSERT_FALSE(holders.contains(offset)) << offset;
            ASSERT_TRUE(may_redeliver || !done.contains(offset)) << offset << " was redelivered";
            const int key = world.keys[static_cast<size_t>(offset)];
            ASSERT_NE(key, -1);
            holders[offset] = id;
            if (key == 0) continue;
            for (int64_t before = 0; before < offset; ++before)
              if (world.keys[static_cast<size_t>(before)] == key)
                ASSERT_TRUE(done.contains(before)) << offset << " overtakes " << before;
          }
          break;
        case 3:
        case 4:
        case 5: {
          if (holders.empty()) break;
          const auto [offset, holder] = *std::next(holders.begin(), pick(static_cast<int>(holders.size())));
          const AckType ack_type = pick(4) != 0 ? ack_accept : pick(4) != 0 ? ack_release : ack_reject;
          ASSERT_TRUE(world.acknowledge(holder, offset, ack_type)) << offset;
          if (ack_type != ack_release || delivery_count_at(offset) >= 5) completing.emplace(offset, holder);
          holders.erase(offset);
          break;
        }
        case 6:
          if (pick(5) != 0) break;
          world.now_ms += 31'000;
          for (const auto& [offset, holder] : holders)
            if (delivery_count_at(offset) >= 5) completing.emplace(offset, holder);
          holders.clear();
          world.partition.tick(world.limits, world.now_ms);
          break;
        case 7:
          if (pick(5) != 0) break;
          for (int64_t offset = 0; offset < records; ++offset) {
            if (world.keys[static_cast<size_t>(offset)] == -1) continue;
            const bool is_done = world.is_persisted_as_complete(offset);
            ASSERT_TRUE(is_done || may_redeliver || !done.contains(offset)) << offset << " would be redelivered";
            ASSERT_TRUE(!is_done || maybe_completed.contains(offset)) << offset << " would be lost";
            if (is_done) done.insert(offset);
          }
          world.restart();
          holders.clear();
          completing.clear();
          break;
        default:
          if (pick(3) != 0) break;
          for (const auto& [offset, holder] : completing) maybe_completed.insert(offset);
          if (world.persist(pick(5) != 0, pick(3) != 0))
            for (const auto& [offset, holder] : completing) done.insert(offset);
          else
            holders.merge(completing);  // the failed write restores the members' acquisition locks
          completing.clear();
          break;
      }
      for (const StateBatch& dead_letter : world.partition.dead_letters())
        if (pick(3) == 0) world.partition.mark_dead_lettered(dead_letter.first_offset, dead_letter.last_offset);
      if (removes && pick(50) == 0) world.keys[static_cast<size_t>(pick(records))] = -1;
      if (removes && pick(100) == 0) world.remove_before(std::min<int64_t>(world.log_start + pick(10), records));
    }
    EXPECT_EQ(world.partition.start_offset(), records);
    for (int64_t offset = 0; offset < records; ++offset)
      EXPECT_TRUE(world.keys[static_cast<size_t>(offset)] == -1 || maybe_completed.contains(offset))
          << offset << " was lost";
  }
}

}  // namespace
}  // namespace moldau::share
