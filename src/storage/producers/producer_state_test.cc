#include "storage/producers/producer_state.h"

#include <gtest/gtest.h>

#include "storage/producers/producer_snapshot.h"

namespace moldau::storage {
namespace {

constexpr ProducerId pid{7};

log_result<> add(ProducerState& state, int16_t epoch, int32_t first_sequence, int32_t count, Offset base_offset,
                 bool transactional = false) {
  ProducerAppend append = state.prepare(pid, AppendOrigin::client);
  MOLDAU_CHECK(append.append_data(ProducerEpoch(epoch), first_sequence, increment_sequence(first_sequence, count - 1),
                                  1000, base_offset, base_offset + (count - 1), transactional));
  state.apply(append);
  return {};
}

TEST(ProducerState, sequences_must_be_consecutive_and_wrap_around) {
  EXPECT_EQ(increment_sequence(INT32_MAX, 1), 0);
  EXPECT_EQ(decrement_sequence(1, 3), INT32_MAX - 1);
  ProducerState state{ProducerStateConfig{}};
  ASSERT_TRUE(add(state, 0, INT32_MAX - 1, 2, Offset(0)));
  EXPECT_FALSE(add(state, 0, 1, 1, Offset(2)));
  ASSERT_TRUE(add(state, 0, 0, 1, Offset(2)));
  ASSERT_NE(state.find(pid)->find_duplicate(ProducerEpoch(0), INT32_MAX - 1, INT32_MAX), nullptr);
}

TEST(ProducerState, caches_last_five_batches) {
  ProducerState state{ProducerStateConfig{}};
  for (int i = 0; i < 6; ++i) ASSERT_TRUE(add(state, 0, i, 1, Offset(i)));
  EXPECT_EQ(state.find(pid)->find_duplicate(ProducerEpoch(0), 0, 0), nullptr);
  const BatchMetadata* oldest = state.find(pid)->find_duplicate(ProducerEpoch(0), 1, 1);
  ASSERT_NE(oldest, nullptr);
  EXPECT_EQ(oldest->first_offset(), Offset(1));
}

TEST(ProducerState, new_epoch_starts_at_sequence_zero_and_fences_old_epoch) {
  ProducerState state{ProducerStateConfig{}};
  ASSERT_TRUE(add(state, 1, 4, 1, Offset(0)));
  EXPECT_EQ(add(state, 0, 5, 1, Offset(1)).error().code, protocol::ErrorCode::invalid_producer_epoch);
  EXPECT_EQ(add(state, 2, 5, 1, Offset(1)).error().code, protocol::ErrorCode::out_of_order_sequence_number);
  EXPECT_TRUE(add(state, 2, 0, 1, Offset(1)));
}

TEST(ProducerState, transaction_is_unstable_until_marker_is_replicated) {
  ProducerState state{ProducerStateConfig{}};
  ASSERT_TRUE(add(state, 0, 0, 2, Offset(5), true));
  EXPECT_EQ(state.first_unstable_offset(), Offset(5));
  ProducerAppend append = state.prepare(pid, AppendOrigin::coordinator);
  const auto completed = append.append_marker({true, 3}, ProducerEpoch(0), Offset(7), 1000, 0);
  ASSERT_TRUE(completed && *completed);
  state.apply(append);
  state.complete(**completed);
  EXPECT_EQ(state.first_unstable_offset(), Offset(5));
  state.on_high_watermark_updated(Offset(7));
  EXPECT_EQ(state.first_unstable_offset(), Offset(5));
  state.on_high_watermark_updated(Offset(8));
  EXPECT_EQ(state.first_unstable_offset(), std::nullopt);
}

// Followers can replicate a marker while the leader is still writing its transaction index.
TEST(ProducerState, transaction_is_stable_if_marker_was_replicated_before_completion) {
  ProducerState state{ProducerStateConfig{}};
  ASSERT_TRUE(add(state, 0, 0, 2, Offset(5), true));
  ProducerAppend append = state.prepare(pid, AppendOrigin::coordinator);
  const auto completed = append.append_marker({true, 3}, ProducerEpoch(0), Offset(7), 1000, 0);
  ASSERT_TRUE(completed && *completed);
  state.apply(append);
  state.on_high_watermark_updated(Offset(8));
  state.complete(**completed);
  EXPECT_EQ(state.first_unstable_offset(), std::nullopt);
}

TEST(ProducerState, late_marker_does_not_end_next_transaction) {
  ProducerState state{ProducerStateConfig{}};
  ASSERT_TRUE(add(state, 1, 0, 1, Offset(0), true));
  const auto marker = [&state](int epoch) {
    ProducerAppend append = state.prepare(pid, AppendOrigin::coordinator);
    return append.append_marker({true, 0}, ProducerEpoch(static_cast<int16_t>(epoch)), Offset(1), 1000, 2);
  };
  ASSERT_FALSE(marker(1)) << "this marker belongs to the previous transaction";
  EXPECT_EQ(marker(1).error().code, protocol::ErrorCode::invalid_producer_epoch);
  EXPECT_TRUE(marker(2));
}

// The client retries its first batch while the original append is still in progress.
TEST(ProducerState, verification_is_cleared_when_transaction_opens) {
  ProducerState state{ProducerStateConfig{}};
  ProducerAppend append = state.prepare(pid, AppendOrigin::client);
  ASSERT_TRUE(append.append_data(ProducerEpoch(0), 0, 0, 1000, Offset(0), Offset(0), true));
  EXPECT_NE(state.start_verification(pid, 0, ProducerEpoch(0), true, 1000), 0U);
  state.apply(append);
  EXPECT_TRUE(add(state, 0, 1, 1, Offset(1), true));
}

TEST(ProducerState, verification_by_fenced_producer_does_not_affect_new_epoch) {
  ProducerState state{ProducerStateConfig{}};
  ASSERT_TRUE(add(state, 1, 0, 1, Offset(0), true));
  EXPECT_NE(state.start_verification(pid, 0, ProducerEpoch(0), true, 1000), 0U);
  EXPECT_TRUE(add(state, 1, 1, 1, Offset(1), true));
}

// Two instances of an application can use different transaction protocols, as during an upgrade of its client library.
// Only version 2 starts each transaction at sequence 0.
TEST(ProducerState, verification_follows_the_transaction_protocol_of_the_new_epoch) {
  for (const bool supports_epoch_bump : {false, true}) {
    ProducerState state{ProducerStateConfig{}};
    state.start_verification(pid, 0, ProducerEpoch(0), !supports_epoch_bump, 1000);
    state.start_verification(pid, 8, ProducerEpoch(1), supports_epoch_bump, 1000);
    EXPECT_EQ(add(state, 1, 8, 1, Offset(0), true).has_value(), !supports_epoch_bump);
  }
}

TEST(ProducerState, expires_idle_producers_without_open_transaction) {
  ProducerState state{ProducerStateConfig{.producer_id_expiration_ms = 100}};
  ASSERT_TRUE(add(state, 0, 0, 1, Offset(0)));
  state.expire(1099);
  EXPECT_EQ(state.producer_count(), 1U);
  state.expire(1100);
  EXPECT_EQ(state.producer_count(), 0U);
  ASSERT_TRUE(add(state, 0, 0, 1, Offset(0), true));
  state.expire(99999);
  EXPECT_EQ(state.producer_count(), 1U);
}

TEST(ProducerState, expires_producers_in_slices) {
  ProducerState state{ProducerStateConfig{.producer_id_expiration_ms = 100}};
  for (int64_t id = 0; id < 3; ++id) state.load(ProducerId(id), {});
  EXPECT_EQ(state.expire(99999, ProducerId(0), 2), ProducerId(2));
  EXPECT_EQ(state.producer_count(), 1U);
  EXPECT_EQ(state.expire(99999, ProducerId(2), 2), std::nullopt);
  EXPECT_EQ(state.producer_count(), 0U);
}

TEST(ProducerSnapshot, round_trips_and_detects_every_bit_flip) {
  ProducerState state{ProducerStateConfig{}};
  ASSERT_TRUE(add(state, 3, 0, 2, Offset(5), true));
  const Bytes file = encode_snapshot(state);
  EXPECT_EQ(file.size(), 56U);
  const auto decoded = decode_snapshot(file);
  ASSERT_TRUE(decoded);
  ASSERT_EQ(decoded->size(), 1U);
  EXPECT_EQ(decoded->front().id, pid);
  EXPECT_EQ(decoded->front().entry.transaction_first_offset, Offset(5));
  EXPECT_EQ(decoded->front().entry.last_sequence(), 1);
  for (size_t bit = 0; bit < file.size() * 8; ++bit) {
    Bytes corrupt = file;
    corrupt[bit / 8] ^= std::byte{1} << (bit % 8);
    EXPECT_FALSE(decode_snapshot(corrupt)) << bit;
  }
  Bytes longer = file;
  longer.push_back(std::byte{0});
  EXPECT_FALSE(decode_snapshot(longer));
}

TEST(ProducerState, stores_producers_in_ordered_map) {
  ProducerState state{ProducerStateConfig{}};
  for (const int64_t id : {3, 1, 2}) state.load(ProducerId(id), {});
  EXPECT_TRUE(std::ranges::is_sorted(state.producers(), {}, [](const auto& entry) { return entry.first; }));
}

}  // namespace
}  // namespace moldau::storage
