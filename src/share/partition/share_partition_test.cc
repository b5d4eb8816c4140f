#include "share/partition/share_partition.h"

#include <gmock/gmock.h>

#include <random>

#include "coordinators/share_state/share_partition_state.h"

namespace moldau::share {
namespace {

using protocol::ErrorCode;
using testing::ElementsAre;
using testing::IsEmpty;
using enum RecordState;

constexpr int8_t accept = 1, release = 2, reject = 3, renew = 4;

LockHolderPtr member(const std::string& id, uint64_t connection = 1) {
  return std::make_shared<const LockHolder>(LockHolder{id, connection});
}

// A share-partition over a log with ten records per batch.
struct World {
  explicit World(const StoredState& stored = {.start_offset = 0}) : partition(stored) {}

  std::vector<AcquiredRange> fetch(const LockHolderPtr& holder, int32_t max_records = 500, int64_t log_end = 1'000,
                                   bool is_strict = false) {
    const auto from = partition.next_offset(limits);
    if (!from || *from >= log_end) return {};
    std::vector<ReadBatch> batches;
    for (int64_t at = *from / 10 * 10; at < log_end; at += 10) batches.push_back({at, at + 9});
    return partition.acquire(holder, batches, {.max_records = max_records, .is_strict = is_strict}, limits, now_ms);
  }
  ErrorCode acknowledge(const std::string& id, int64_t first, int64_t last, std::vector<int8_t> types) {
    const Acknowledgement batch{first, last, types};
    const auto outcome = partition.acknowledge(id, {&batch, 1}, limits, now_ms);
    return outcome ? ErrorCode::none : outcome.error().error;
  }
  void persist(bool succeeds = true) {
    while (const auto write = partition.take_write()) {
      last_write = *write;
      partition.complete_write(succeeds, now_ms);
      if (!succeeds) return;
    }
  }

  SharePartition partition;
  DeliveryLimits limits;
  int64_t now_ms = 1'000'000;
  SharePartition::StateWrite last_write;
};

TEST(SharePartition, each_record_is_acquired_by_one_member) {
  World world;
  EXPECT_THAT(world.fetch(member("a"), 20), ElementsAre(AcquiredRange{0, 19, 1}));
  EXPECT_THAT(world.fetch(member("b"), 20), ElementsAre(AcquiredRange{20, 39, 1}));
  EXPECT_EQ(world.partition.in_flight_count(), 40);
}

TEST(SharePartition, splits_a_record_batch_only_in_strict_mode) {
  World world;
  EXPECT_THAT(world.fetch(member("a"), 5), ElementsAre(AcquiredRange{0, 9, 1}));
  EXPECT_THAT(world.fetch(member("a"), 5, 1'000, true), ElementsAre(AcquiredRange{10, 14, 1}));
  EXPECT_THAT(world.fetch(member("b"), 5, 1'000, true), ElementsAre(AcquiredRange{15, 19, 1}));
}

// A write that timed out may have taken effect. The lag is computed from the stored start offset.
TEST(SharePartition, persists_its_start_offset_if_all_loaded_records_are_complete) {
  World world({.start_offset = 15, .batches = {{15, 18, archived, 0}}});
  world.persist();
  EXPECT_EQ(world.last_write.start_offset, 19);
  EXPECT_FALSE(SharePartition({.start_offset = 19}).take_write());
}

TEST(SharePartition, acknowledgement_takes_effect_once_persisted) {
  World world;
  (void)world.fetch(member("a"), 20);
  EXPECT_EQ(world.acknowledge("a", 0, 9, {accept}), ErrorCode::none);
  EXPECT_EQ(world.partition.start_offset(), 0);
  world.persist();
  EXPECT_EQ(world.partition.start_offset(), 10);
  EXPECT_EQ(world.last_write.start_offset, 10);
  EXPECT_THAT(world.last_write.batches, IsEmpty());
}

TEST(SharePartition, failed_write_rolls_back_the_acknowledgement) {
  World world;
  (void)world.fetch(member("a"), 10);
  EXPECT_EQ(world.acknowledge("a", 0, 9, {accept}), ErrorCode::none);
  world.persist(false);
  EXPECT_THAT(world.partition.runs(), ElementsAre(StateBatch{0, 9, acquired, 1}));
  EXPECT_EQ(world.acknowledge("a", 0, 9, {accept}), ErrorCode::none);
  world.persist();
  EXPECT_EQ(world.partition.in_flight_count(), 0);
}

TEST(SharePartition, changes_during_a_write_are_batched_into_the_next) {
  World world;
  (void)world.fetch(member("a"), 40);
  (void)world.acknowledge("a", 30, 39, {accept});
  const auto first = world.partition.take_write();
  ASSERT_TRUE(first);
  EXPECT_THAT(first->batches, ElementsAre(StateBatch{30, 39, archived, 0}));
  EXPECT_EQ(first->delivery_complete_count, 10);
  (void)world.acknowledge("a", 0, 4, {accept});
  (void)world.acknowledge("a", 5, 9, {release});
  EXPECT_FALSE(world.partition.take_write());
  world.partition.complete_write(true, world.now_ms);
  const auto second = world.partition.take_write();
  ASSERT_TRUE(second);
  EXPECT_EQ(second->start_offset, 5);
  EXPECT_THAT(second->batches, ElementsAre(StateBatch{5, 9, available, 1}));
}

TEST(SharePartition, archives_records_removed_by_compaction) {
  World world;
  (void)world.fetch(member("a"), 40);
  world.partition.release_member("a", world.limits);
  world.persist();
  ASSERT_EQ(world.partition.next_offset(world.limits), 0);
  const std::vector<ReadBatch> remaining{{10, 19}, {30, 39}, {60, 69}};
  world.partition.skip_missing(0, remaining);
  world.persist();
  EXPECT_THAT(world.partition.runs(), ElementsAre(StateBatch{10, 19, available, 1}, StateBatch{20, 29, archived, 1},
                                                  StateBatch{30, 39, available, 1}));
  EXPECT_EQ(world.partition.next_offset(world.limits), 10);
}

TEST(SharePartition, state_stays_small_after_an_incomplete_record) {
  World world;
  (void)world.fetch(member("a"), 1'000);
  StoredState stored{.start_offset = 0};
  for (int64_t at = 1; at < 999; at += 2) {
    EXPECT_EQ(world.acknowledge("a", at, at + 1, {accept, reject}), ErrorCode::none);
    world.persist();
    stored.batches = combine(stored.batches, world.last_write.batches, 0);
  }
  EXPECT_THAT(stored.batches, ElementsAre(StateBatch{1, 998, archived, 0}));
  EXPECT_EQ(world.partition.runs().size(), 3u);
}

TEST(SharePartition, only_the_lock_holder_can_acknowledge) {
  World world;
  (void)world.fetch(member("a"), 10);
  EXPECT_EQ(world.acknowledge("b", 0, 9, {accept}), ErrorCode::invalid_record_state);
  EXPECT_EQ(world.acknowledge("a", 10, 19, {accept}), ErrorCode::invalid_request);
  EXPECT_EQ(world.acknowledge("a", 0, 9, {accept, accept}), ErrorCode::invalid_request);
  EXPECT_EQ(world.acknowledge("a", 0, 9, {5}), ErrorCode::invalid_request);
  EXPECT_EQ(world.acknowledge("a", 0, 9, {accept}), ErrorCode::none);
  EXPECT_EQ(world.acknowledge("a", 0, 9, {accept}), ErrorCode::invalid_record_state);
}

TEST(SharePartition, invalid_acknowledgement_changes_nothing) {
  World world;
  (void)world.fetch(member("a"), 10);
  (void)world.fetch(member("b"), 10);
  EXPECT_EQ(world.acknowledge("a", 0, 19, {accept}), ErrorCode::invalid_record_state);
  EXPECT_FALSE(world.partition.take_write());
}

TEST(SharePartition, lock_expiry_makes_records_available) {
  World world;
  (void)world.fetch(member("a"), 10);
  EXPECT_EQ(world.partition.next_deadline(), world.now_ms + 30'000);
  world.now_ms += 29'999;
  world.partition.tick(world.limits, world.now_ms);
  EXPECT_FALSE(world.partition.take_write());
  EXPECT_EQ(world.acknowledge("a", 5, 9, {renew}), ErrorCode::none);
  world.now_ms += 1;
  world.partition.tick(world.limits, world.now_ms);
  world.persist();
  EXPECT_THAT(world.last_write.batches, ElementsAre(StateBatch{0, 4, available, 1}));
  EXPECT_THAT(world.fetch(member("b"), 5), ElementsAre(AcquiredRange{0, 4, 2}));
  EXPECT_EQ(world.acknowledge("a", 0, 4, {accept}), ErrorCode::invalid_record_state);
}

TEST(SharePartition, disconnect_releases_only_that_connections_locks) {
  World world;
  (void)world.fetch(member("a", 1), 10);
  (void)world.fetch(member("a", 2), 10);
  world.partition.release_connection(1, world.limits);
  world.persist();
  EXPECT_THAT(world.partition.runs(), ElementsAre(StateBatch{0, 9, available, 1}, StateBatch{10, 19, acquired, 1}));
  world.partition.release_member("a", world.limits);
  world.persist();
  EXPECT_THAT(world.partition.runs(), ElementsAre(StateBatch{0, 19, available, 1}));
}

TEST(SharePartition, enforces_the_delivery_count_limit) {
  World world;
  const LockHolderPtr reader = member("a");
  for (int16_t attempt = 1; attempt <= 5; ++attempt) {
    EXPECT_THAT(world.fetch(reader, 1, 1, true), ElementsAre(AcquiredRange{0, 0, attempt}));
    (void)world.acknowledge("a", 0, 0, {release});
    world.persist();
  }
  EXPECT_EQ(world.partition.start_offset(), 1);
  EXPECT_THAT(world.fetch(reader, 1, 1), IsEmpty());
}

TEST(SharePartition, suspected_poison_records_are_delivered_in_smaller_ranges) {
  World world;
  const LockHolderPtr reader = member("a");
  std::vector<int64_t> sizes;
  for (int attempt = 0; attempt < 5; ++attempt) {
    const auto ranges = world.fetch(reader, 500, 80);
    sizes.push_back(ranges.back().last_offset - ranges.front().first_offset + 1);
    (void)world.acknowledge("a", ranges.front().first_offset, ranges.back().last_offset, {release});
    world.persist();
  }
  EXPECT_THAT(sizes, ElementsAre(80, 80, 80, 40, 1));
}

TEST(SharePartition, suspected_poison_range_is_halved_per_delivery) {
  World world;
  world.limits.max_delivery_count = 10;
  const LockHolderPtr reader = member("a");
  std::vector<int64_t> sizes;
  for (int attempt = 0; attempt < 10; ++attempt) {
    const auto ranges = world.fetch(reader, 500, 160);
    sizes.push_back(ranges.back().last_offset - ranges.front().first_offset + 1);
    (void)world.acknowledge("a", ranges.front().first_offset, ranges.back().last_offset, {release});
    world.persist();
  }
  EXPECT_THAT(sizes, ElementsAre(160, 160, 160, 160, 160, 80, 40, 20, 10, 1));
}

TEST(SharePartition, rejected_records_stay_in_flight_until_dead_lettered) {
  World world;
  world.limits.has_dead_letter_topic = true;
  (void)world.fetch(member("a"), 10);
  (void)world.acknowledge("a", 0, 9, {accept, accept, reject, accept, accept, accept, accept, accept, accept, accept});
  EXPECT_THAT(world.partition.dead_letters(), IsEmpty());
  world.persist();
  EXPECT_THAT(world.partition.dead_letters(), ElementsAre(StateBatch{2, 2, archiving, 1}));
  EXPECT_EQ(world.partition.start_offset(), 2);
  world.partition.mark_dead_lettered(2, 2);
  world.persist();
  EXPECT_EQ(world.partition.start_offset(), 10);
  EXPECT_EQ(world.partition.in_flight_count(), 0);
}

TEST(SharePartition, enforces_max_record_locks) {
  World world;
  world.limits.max_record_locks = 30;
  (void)world.fetch(member("a"), 25);
  EXPECT_EQ(world.partition.next_offset(world.limits), std::nullopt);
  (void)world.acknowledge("a", 10, 19, {accept});
  world.persist();
  EXPECT_THAT(world.fetch(member("b"), 100), ElementsAre(AcquiredRange{30, 39, 1}));
}

TEST(SharePartition, resumes_from_persisted_state) {
  World world(
      {.start_offset = 5, .batches = {{7, 8, acknowledged, 1}, {10, 10, available, 3}, {12, 14, archiving, 5}}});
  EXPECT_THAT(world.partition.runs(), ElementsAre(StateBatch{5, 6, available, 0}, StateBatch{7, 8, acknowledged, 1},
                                                  StateBatch{9, 9, available, 0}, StateBatch{10, 10, available, 3},
                                                  StateBatch{11, 11, available, 0}, StateBatch{12, 14, archiving, 5}));
  EXPECT_EQ(world.partition.in_flight_count(), 8);
  EXPECT_EQ(world.partition.next_offset(world.limits), 5);
  EXPECT_THAT(world.partition.dead_letters(), ElementsAre(StateBatch{12, 14, archiving, 5}));
}

TEST(SharePartition, drops_records_below_the_log_start_offset) {
  World world;
  (void)world.fetch(member("a"), 30);
  (void)world.acknowledge("a", 20, 24, {accept});
  world.partition.advance_log_start(22);
  EXPECT_EQ(world.acknowledge("a", 0, 19, {accept}), ErrorCode::none);
  world.persist();
  EXPECT_EQ(world.partition.start_offset(), 25);
  EXPECT_EQ(world.partition.in_flight_count(), 5);
  world.partition.advance_log_start(100);
  EXPECT_EQ(world.partition.in_flight_count(), 0);
  EXPECT_EQ(world.partition.next_offset(world.limits), 100);
}

TEST(SharePartition, acknowledging_deleted_records_waits_for_a_persisted_start_offset) {
  World world;
  (void)world.fetch(member("a"), 10);
  world.partition.advance_log_start(10);
  world.persist(false);
  const Acknowledgement batch{0, 9, {&accept, 1}};
  const WriteId awaited = world.partition.acknowledge("a", {&batch, 1}, world.limits, world.now_ms).value();
  world.persist();
  EXPECT_EQ(world.last_write.id, awaited);
  EXPECT_EQ(world.last_write.start_offset, 10);
}

TEST(SharePartition, skips_aborted_transactions) {
  World world;
  const std::vector<ReadBatch> batches{{0, 9}, {10, 19, true}, {20, 29}};
  EXPECT_THAT(world.partition.acquire(member("a"), batches, {}, world.limits, 0),
              ElementsAre(AcquiredRange{0, 9, 1}, AcquiredRange{20, 29, 1}));
}

TEST(SharePartition, backoff_grows_with_each_delivery) {
  World world;
  world.limits.retry_backoff_ms = 1'000;
  world.limits.retry_backoff_max_ms = 3'000;
  for (const int64_t backoff_ms : {1'000, 2'000, 3'000}) {
    EXPECT_EQ(world.fetch(member("a"), 1, 1).size(), 1u);
    EXPECT_EQ(world.acknowledge("a", 0, 0, {release}), ErrorCode::none);
    world.persist();
    EXPECT_EQ(world.partition.next_deadline(), world.now_ms + backoff_ms);
    world.now_ms += backoff_ms - 1;
    world.partition.tick(world.limits, world.now_ms);
    EXPECT_THAT(world.fetch(member("a"), 1, 1), IsEmpty());
    world.partition.tick(world.limits, ++world.now_ms);
  }
  EXPECT_EQ(world.fetch(member("a"), 1, 1).size(), 1u);
}

TEST(SharePartition, retry_backoff_starts_over_after_a_broker_restart) {
  World world({.start_offset = 0, .batches = {{0, 9, available, 2}}});
  world.limits.retry_backoff_ms = 1'000;
  world.limits.retry_backoff_max_ms = 60'000;
  world.partition.restore_backoffs(world.limits, world.now_ms, nullptr);
  EXPECT_THAT(world.fetch(member("a"), 10, 20), ElementsAre(AcquiredRange{10, 19, 1}));
  SharePartition reloaded({.start_offset = 0, .batches = {{0, 9, available, 2}}});
  reloaded.restore_backoffs(world.limits, world.now_ms + 500, &world.partition);
  EXPECT_EQ(reloaded.next_deadline(), world.now_ms + 2'000) << "a reload must keep the remaining backoff";
}

TEST(SharePartition, records_in_backoff_do_not_count_toward_max_record_locks) {
  World world;
  world.limits.max_record_locks = 20;
  world.limits.retry_backoff_ms = world.limits.retry_backoff_max_ms = 60'000;
  for (int64_t at = 0; at < 100; at += 20) {
    EXPECT_THAT(world.fetch(member("a"), 20), ElementsAre(AcquiredRange{at, at + 19, 1}));
    EXPECT_EQ(world.acknowledge("a", at, at + 19, {release}), ErrorCode::none);
    world.persist();
  }
}

TEST(SharePartition, unsent_delivery_is_not_counted) {
  World world;
  (void)world.fetch(member("a"), 10);
  world.partition.release_connection(1, world.limits, false);
  world.persist();
  EXPECT_THAT(world.fetch(member("b"), 10), ElementsAre(AcquiredRange{0, 9, 1}));
}

// A delivery count of -1 would mark the records as complete.
TEST(SharePartition, unsent_delivery_whose_release_fails_is_persisted_as_available) {
  World world;
  world.limits.is_key_ordered = true;
  constexpr uint64_t key = 7;
  const std::vector<ReadBatch> batches{{.first_offset = 0, .last_offset = 0, .records = {{0, key}}}};
  std::vector<AcquiredRange> ranges;
  (void)world.partition.acquire_in_order(member("a"), 0, batches, {.max_records = 1}, world.limits, world.now_ms,
                                         ranges);
  world.partition.release_connection(1, world.limits, false);
  world.persist(false);
  world.partition.tick(world.limits, world.now_ms);
  world.persist();
  EXPECT_THAT(world.last_write.batches, ElementsAre(StateBatch{0, 0, available, 0, key}));
  world.partition.release_connection(1, world.limits, false);
  world.persist();
  EXPECT_THAT(world.last_write.batches, ElementsAre(StateBatch{0, 0, available, 0, key}));
}

// Random members, failures and restarts: every record is eventually accepted or archived, and never has two lock
// holders.
TEST(SharePartition, delivers_every_record_under_random_faults) {
  for (unsigned seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    const auto pick = [&random](int bound) { return static_cast<int>(random() % static_cast<unsigned>(bound)); };
    World world;
    world.limits.max_record_locks = 50;
    constexpr int64_t records = 200;
    std::map<int64_t, std::string> holders;
    std::map<int64_t, int> accepted;
    StoredState stored{.start_offset = 0};
    std::map<int64_t, StateBatch> saved;  // persisted state by offset, as on a share coordinator
    std::vector<std::pair<int64_t, int64_t>> unconfirmed;
    for (int step = 0; step < 20'000 && world.partition.start_offset() < records; ++step) {
      const std::string id(1, static_cast<char>('a' + pick(3)));
      switch (pick(8)) {
        case 0:
        case 1:
          for (const AcquiredRange& range : world.fetch(member(id), 1 + pick(20), records, pick(2) == 0))
            for (int64_t at = range.first_offset; at <= range.last_offset; ++at) {
              ASSERT_FALSE(holders.contains(at)) << "seed " << seed << ", offset " << at << " has two holders";
              holders[at] = id;
            }
          break;
        case 2:
        case 3:
        case 4: {
          if (holders.empty()) break;
          const auto at = std::next(holders.begin(), pick(static_cast<int>(holders.size())));
          const int8_t type = pick(4) == 0 ? release : accept;
          ASSERT_EQ(world.acknowledge(at->second, at->first, at->first, {type}), ErrorCode::none) << "seed " << seed;
          if (type == accept) unconfirmed.emplace_back(at->first, 1);
          holders.erase(at);
          break;
        }
        case 5:
          world.now_ms += 31'000;
          holders.clear();
          world.partition.tick(world.limits, world.now_ms);
          break;
        case 6: {  // leader change
          for (const auto& [offset, batch] : saved) stored.batches.push_back(batch);
          world.partition = SharePartition(stored);
          stored.batches.clear();
          holders.clear();
          unconfirmed.clear();
          break;
        }
        default:
          break;
      }
      while (const auto write = world.partition.take_write()) {
        const bool succeeds = pick(10) != 0;
        if (succeeds) {
          stored.start_offset = write->start_offset;
          for (const StateBatch& batch : write->batches)
            for (int64_t at = batch.first_offset; at <= batch.last_offset; ++at)
              saved[at] = {at, at, batch.state, batch.delivery_count};
          saved.erase(saved.begin(), saved.lower_bound(stored.start_offset));
          for (const auto& [offset, count] : unconfirmed) accepted[offset] += count;
        } else {  // the acknowledging members regain their locks
          world.now_ms += 31'000;
          holders.clear();
        }
        unconfirmed.clear();
        world.partition.complete_write(succeeds, world.now_ms);
        if (!succeeds) world.partition.tick(world.limits, world.now_ms);
      }
    }
    EXPECT_EQ(world.partition.start_offset(), records) << "seed " << seed;
    for (const auto& [offset, times] : accepted) EXPECT_EQ(times, 1) << "seed " << seed << ", offset " << offset;
  }
}

}  // namespace
}  // namespace moldau::share
