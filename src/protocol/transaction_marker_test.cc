#include "protocol/transaction_marker.h"

#include <gtest/gtest.h>

#include "protocol/record_batch.h"

namespace moldau::protocol {
namespace {

TEST(TransactionMarker, commit_marker_is_a_transactional_control_batch) {
  const TransactionMarker commit{
      .producer_id = ProducerId(5), .producer_epoch = ProducerEpoch(2), .is_commit = true, .coordinator_epoch = 7};
  const Bytes batch = marker_batch(commit, 1'750'000'000'000);
  const RecordBatchHeader header = read_batch_header(batch);
  EXPECT_TRUE(header.is_control());
  EXPECT_TRUE(header.is_transactional());
  EXPECT_EQ(header.producer_id, ProducerId(5));
  EXPECT_EQ(header.producer_epoch, ProducerEpoch(2));
  EXPECT_EQ(header.base_sequence, -1);
  RecordIterator records(batch);
  const auto record = records.next();
  ASSERT_TRUE(record && *record != nullptr);
  EXPECT_EQ(to_hex(*(*record)->key), "00000001");
  EXPECT_EQ(to_hex(*(*record)->value), "000000000007");
}

TEST(TransactionMarker, abort_marker_has_abort_control_type) {
  const Bytes batch = marker_batch({.producer_id = ProducerId(5), .producer_epoch = ProducerEpoch(2)}, 0);
  RecordIterator records(batch);
  const auto record = records.next();
  ASSERT_TRUE(record && *record != nullptr);
  EXPECT_EQ(to_hex(*(*record)->key), "00000000");
}

}  // namespace
}  // namespace moldau::protocol
