#include "transactions/transaction.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "transactions/transaction_records.h"

namespace moldau::transactions {
namespace {

constexpr ProducerId new_producer{9};
constexpr int8_t v2_client = version_with_epoch_bump;
const Partitions both_partitions{{"t", 0}, {"t", 1}};

ProducerIdAndEpoch producer(int64_t id, int epoch) {
  return {ProducerId(id), ProducerEpoch(static_cast<int16_t>(epoch))};
}

Transaction in_state(TransactionState state, int epoch = 5) {
  Transaction transaction{.producer = producer(1, epoch), .previous_producer_id = ProducerId(1), .timeout_ms = 60'000};
  transaction.state = state;
  if (state == TransactionState::ongoing) transaction.partitions = both_partitions;
  return transaction;
}

ErrorCode end_error(TransactionState state, int epoch, bool is_commit, int8_t version) {
  const auto ended = end_transaction(in_state(state), {producer(1, epoch), is_commit, version}, new_producer, 1);
  return ended ? ErrorCode::none : ended.error();
}

// --- InitProducerId ---

TEST(Transaction, epoch_starts_at_0_and_is_bumped_for_each_new_producer) {
  const auto first = init_producer({.producer = {.id = new_producer}}, {.timeout_ms = 1000}, new_producer, 7);
  EXPECT_EQ(first->producer, producer(9, 0));
  EXPECT_EQ(first->state, TransactionState::empty);
  EXPECT_EQ(first->timeout_ms, 1000);
  EXPECT_EQ(init_producer(*first, {}, no_producer_id, 8)->producer, producer(9, 1));
}

TEST(Transaction, recovering_producer_gets_an_epoch_bump_unless_fenced) {
  const Transaction current = in_state(TransactionState::complete_abort);
  const auto bumped = init_producer(current, {.expected = producer(1, 5)}, no_producer_id, 1);
  EXPECT_EQ(bumped->producer, producer(1, 6));
  EXPECT_EQ(init_producer(*bumped, {.expected = producer(1, 5)}, no_producer_id, 2)->producer, producer(1, 6))
      << "a retry";
  const auto other = init_producer(*bumped, {}, no_producer_id, 3);
  EXPECT_EQ(init_producer(*other, {.expected = producer(1, 6)}, no_producer_id, 4).error(), ErrorCode::producer_fenced);
  EXPECT_EQ(init_producer(current, {.expected = producer(2, 5)}, no_producer_id, 1).error(),
            ErrorCode::producer_fenced);
}

TEST(Transaction, epoch_exhaustion_rotates_the_producer_id) {
  const Transaction last = in_state(TransactionState::complete_commit, 32766);
  EXPECT_EQ(init_producer(last, {}, new_producer, 1)->producer, producer(9, 0));
  const auto recovered = init_producer(last, {.expected = producer(1, 32766)}, new_producer, 1);
  EXPECT_EQ(recovered->producer, producer(9, 0));
  EXPECT_EQ(init_producer(*recovered, {.expected = producer(1, 32766)}, no_producer_id, 2)->producer, producer(9, 0));
}

// --- EndTxn ---

TEST(Transaction, end_txn_for_v1_clients_matches_kafka) {
  using enum TransactionState;
  const auto ended = end_transaction(in_state(ongoing), {producer(1, 5), true, 0}, no_producer_id, 3);
  EXPECT_EQ((*ended)->state, prepare_commit);
  EXPECT_EQ((*ended)->producer, producer(1, 5));
  EXPECT_EQ(end_error(ongoing, 4, true, 0), ErrorCode::producer_fenced);
  EXPECT_EQ(end_error(empty, 5, false, 0), ErrorCode::invalid_txn_state);
  EXPECT_EQ(end_error(complete_commit, 5, false, 0), ErrorCode::invalid_txn_state);
  EXPECT_EQ(end_error(complete_abort, 5, true, 0), ErrorCode::invalid_txn_state);
  EXPECT_EQ(end_transaction(in_state(complete_commit), {producer(1, 5), true, 0}, no_producer_id, 3), std::nullopt);
  EXPECT_EQ(end_transaction(in_state(complete_abort), {producer(1, 5), false, 0}, no_producer_id, 3), std::nullopt);
}

TEST(Transaction, end_txn_bumps_the_epoch_for_v2_clients) {
  using enum TransactionState;
  const auto ended = end_transaction(in_state(ongoing), {producer(1, 5), false, v2_client}, no_producer_id, 3);
  EXPECT_EQ((*ended)->state, prepare_abort);
  EXPECT_EQ((*ended)->producer, producer(1, 6));
  const Transaction completed = complete_transaction(**ended, 4);
  EXPECT_EQ(completed.state, complete_abort);
  EXPECT_EQ(end_transaction(completed, {producer(1, 5), false, v2_client}, no_producer_id, 5), std::nullopt)
      << "a retry";
  EXPECT_EQ(end_transaction(completed, {producer(1, 5), true, v2_client}, no_producer_id, 5).error(),
            ErrorCode::invalid_txn_state);
}

TEST(Transaction, late_end_txn_does_not_end_the_next_transaction) {
  const auto ended =
      end_transaction(in_state(TransactionState::ongoing), {producer(1, 5), true, v2_client}, no_producer_id, 3);
  const auto next = add_partitions(complete_transaction(**ended, 4), both_partitions, v2_client, 5);
  EXPECT_EQ(end_transaction(*next, {producer(1, 5), true, v2_client}, no_producer_id, 6).error(),
            ErrorCode::producer_fenced);
}

// The fenced v2 client's epoch is one below the v1 client's, so its request looks like a retry of the EndTxn that ended
// this transaction.
TEST(Transaction, fenced_v2_client_does_not_get_the_epoch_of_a_v1_client) {
  const Transaction ended_by_old_client = in_state(TransactionState::complete_abort);
  EXPECT_EQ(end_transaction(ended_by_old_client, {producer(1, 4), false, v2_client}, new_producer, 1).error(),
            ErrorCode::producer_fenced);
}

// With implicit partition adds, the client cannot know whether a transaction has started.
TEST(Transaction, v2_clients_may_abort_an_empty_transaction) {
  using enum TransactionState;
  for (const TransactionState state : {empty, complete_commit, complete_abort}) {
    const auto ended = end_transaction(in_state(state), {producer(1, 5), false, v2_client}, no_producer_id, 3);
    ASSERT_TRUE(ended) << name_of(state);
    EXPECT_EQ((*ended)->state, prepare_abort);
    EXPECT_EQ((*ended)->producer, producer(1, 6));
    EXPECT_EQ((*ended)->start_ms, 3);
    EXPECT_EQ(end_error(state, 5, true, v2_client), ErrorCode::invalid_txn_state) << name_of(state);
  }
}

TEST(Transaction, end_txn_at_the_max_epoch_rotates_the_producer_id) {
  const auto ended = end_transaction(in_state(TransactionState::ongoing, 32766), {producer(1, 32766), true, v2_client},
                                     new_producer, 3);
  EXPECT_EQ((*ended)->producer, producer(1, 32767)) << "the markers use the maximum epoch";
  EXPECT_EQ((*ended)->next_producer_id, new_producer);
  const Transaction completed = complete_transaction(**ended, 4);
  EXPECT_EQ(completed.producer, producer(9, 0));
  EXPECT_EQ(end_transaction(completed, {producer(1, 32766), true, v2_client}, no_producer_id, 5), std::nullopt)
      << "a retry";
}

// The Java client aborts after its transaction has timed out.
TEST(Transaction, an_abort_after_the_timeout_succeeds) {
  const Transaction fenced =
      complete_transaction(abort_and_fence(in_state(TransactionState::ongoing), v2_client, 3), 4);
  EXPECT_EQ(fenced.producer, producer(1, 6));
  EXPECT_EQ(end_transaction(fenced, {producer(1, 5), false, v2_client}, no_producer_id, 5), std::nullopt);
  EXPECT_EQ(end_transaction(fenced, {producer(1, 5), true, v2_client}, no_producer_id, 5).error(),
            ErrorCode::invalid_txn_state);
  EXPECT_EQ(end_transaction(fenced, {producer(1, 5), false, 0}, no_producer_id, 5).error(), ErrorCode::producer_fenced);

  const Transaction last =
      complete_transaction(abort_and_fence(in_state(TransactionState::ongoing, 32766), v2_client, 3), 4);
  EXPECT_EQ(check_producer(last, producer(1, 32767)), ErrorCode::producer_fenced) << "no client has this epoch";
  const auto ended = end_transaction(last, {producer(1, 32766), false, v2_client}, new_producer, 5);
  ASSERT_TRUE(ended);
  EXPECT_EQ(complete_transaction(**ended, 6).producer, producer(9, 0));
}

// Apache Kafka may leave an ongoing transaction with the maximum epoch in __transaction_state.
TEST(Transaction, can_be_aborted_at_the_max_epoch) {
  const Transaction aborted = abort_and_fence(in_state(TransactionState::ongoing, 32767), v2_client, 3);
  EXPECT_EQ(aborted.producer, producer(1, 32767));
  EXPECT_EQ(aborted.version, 0) << "leaders would reject the marker";
  EXPECT_EQ(init_producer(complete_transaction(aborted, 4), {}, new_producer, 5)->producer, producer(9, 0));
}

// --- records ---

TEST(TransactionRecord, round_trips) {
  for (const int16_t level : {0, 1, 2}) {
    Transaction written = in_state(TransactionState::ongoing);
    written.start_ms = 100;
    written.updated_ms = 200;
    if (level > 0) written.version = v2_client;
    const TransactionRecord record = transaction_record("id", written, ProducerId(level > 0 ? 1 : -1), level);
    EXPECT_EQ(load_be<int16_t>(record.value->data()), level > 0 ? 1 : 0);
    const auto parsed = parse_transaction_record(record.key, ByteView(*record.value));
    ASSERT_TRUE(parsed) << parsed.error();
    EXPECT_EQ((*parsed)->transactional_id, "id");
    if (level == 0) written.previous_producer_id = no_producer_id;
    EXPECT_EQ((*parsed)->transaction, written);
  }
}

TEST(TransactionRecord, reports_malformed_records) {
  const TransactionRecord good = transaction_record("id", in_state(TransactionState::empty), no_producer_id, 1);
  Bytes value = *good.value;
  value[1] = std::byte{7};
  EXPECT_THAT(parse_transaction_record(good.key, ByteView(value)).error(), testing::HasSubstr("version 7"));
  EXPECT_FALSE(parse_transaction_record(good.key, ByteView(*good.value).first(9)));
  EXPECT_FALSE(parse_transaction_record(good.key, ByteView()));
  EXPECT_EQ((*parse_transaction_record(good.key, std::nullopt))->transaction, std::nullopt) << "an expired id";
}

}  // namespace
}  // namespace moldau::transactions
