#include "storage/compaction/batch_filter.h"

#include <gtest/gtest.h>

#include "protocol/batch_builder.h"

namespace moldau::storage {
namespace {

using protocol::BatchBuilder;
using protocol::BatchOptions;
using protocol::Codec;
using protocol::RecordBatchHeader;

constexpr int64_t now_ms = 1'000'000;
constexpr int64_t retention_ms = 5'000;

// A cleaning pass that is fed one batch at a time.
struct CleaningPass {
  CleaningRules rules{.now_ms = now_ms, .delete_retention_ms = retention_ms, .upper_bound = Offset(1'000'000)};
  OffsetMap map{OffsetMapLimits(), 1000, KeyHasher(1, 2)};
  LastRecords last_records;
  CleanedTransactions transactions;
  BatchFilter filter{rules, map, last_records, transactions};

  void set_latest(std::string_view key, int64_t offset) {
    ASSERT_TRUE(map.put(map.hash(as_bytes(key)), Offset(offset)));
  }
  // The retained part of a batch; empty if the batch is dropped.
  Bytes operator()(const Bytes& batch) {
    FilteredBatches retained;
    const auto outcome = filter.filter(batch, retained);
    EXPECT_TRUE(outcome) << outcome.error().message;
    EXPECT_EQ(retained.headers.size(), retained.bytes.empty() ? 0U : 1U);
    if (!retained.headers.empty()) EXPECT_EQ(retained.headers[0].crc, protocol::read_batch_header(retained.bytes).crc);
    return retained.bytes;
  }
};

struct ExpectedRecord {
  int64_t offset;
  int64_t timestamp_ms;
  std::string key;
  std::optional<std::string> value;
  friend bool operator==(const ExpectedRecord&, const ExpectedRecord&) = default;
};

Bytes batch_of(BatchOptions options, const std::vector<ExpectedRecord>& rows) {
  options.base_offset = Offset(rows.front().offset);
  BatchBuilder builder(options);
  const protocol::RecordHeader header{"h", as_bytes("v")};
  for (const ExpectedRecord& row : rows)
    builder.append_at(Offset(row.offset), row.timestamp_ms, as_bytes(row.key),
                      row.value ? std::optional(as_bytes(*row.value)) : std::nullopt, {&header, 1});
  return builder.finish();
}

TEST(BatchFilter, rejects_a_record_above_max_decompressed_message_bytes) {
  const std::vector<ExpectedRecord> rows = {{0, now_ms, "key", std::string(1000, 'v')}};
  for (const Codec codec : {Codec::none, Codec::zstd}) {
    CleaningPass pass;
    pass.rules.limits.max_record_bytes = 1000;
    FilteredBatches retained;
    const auto outcome = pass.filter.filter(batch_of({.codec = codec}, rows), retained);
    EXPECT_EQ(outcome.has_value(), codec == Codec::none);
    if (!outcome) EXPECT_NE(outcome.error().message.find("max.decompressed.message.bytes"), std::string::npos);
  }
}

std::vector<ExpectedRecord> rows_of(const Bytes& batch) {
  EXPECT_TRUE(protocol::is_batch_crc_valid(batch));
  std::vector<ExpectedRecord> rows;
  protocol::RecordIterator records(batch);
  while (true) {
    const auto record = records.next();
    EXPECT_TRUE(record) << record.error().message;
    if (!record || *record == nullptr) return rows;
    EXPECT_EQ((*record)->headers.size(), 1U);
    rows.push_back({(*record)->offset.value(), (*record)->timestamp_ms, std::string(as_text(*(*record)->key)),
                    (*record)->value ? std::optional(std::string(as_text(*(*record)->value))) : std::nullopt});
  }
}

TEST(BatchFilter, copies_a_fully_retained_batch_verbatim) {
  CleaningPass pass;
  pass.set_latest("a", 0);
  pass.set_latest("b", 1);
  const Bytes batch = batch_of({.codec = Codec::lz4}, {{0, 10, "a", "x"}, {1, 20, "b", "y"}});
  EXPECT_EQ(pass(batch), batch);
  EXPECT_EQ(pass.filter.counts().records_written, 2U);
}

TEST(BatchFilter, preserves_offsets_timestamps_and_sequences_for_every_codec) {
  for (const Codec codec : {Codec::none, Codec::gzip, Codec::snappy, Codec::lz4, Codec::zstd}) {
    CleaningPass pass;
    pass.set_latest("b", 101);
    pass.set_latest("a", 500);
    pass.set_latest("c", 501);
    const Bytes batch = batch_of({.codec = codec,
                                  .leader_epoch = LeaderEpoch(3),
                                  .producer_id = ProducerId(7),
                                  .producer_epoch = ProducerEpoch(1),
                                  .base_sequence = 50},
                                 {{100, 10, "a", "x"}, {101, 25, "b", "y"}, {102, 30, "c", "z"}});
    const Bytes retained = pass(batch);
    EXPECT_EQ(rows_of(retained), (std::vector<ExpectedRecord>{{101, 25, "b", "y"}}));
    const RecordBatchHeader header = protocol::read_batch_header(retained);
    EXPECT_EQ(header.base_offset, Offset(100));
    EXPECT_EQ(header.last_offset(), Offset(102));
    EXPECT_EQ(header.codec(), codec);
    EXPECT_EQ(header.base_timestamp_ms, 25);
    EXPECT_EQ(header.max_timestamp_ms, 25);
    EXPECT_EQ(header.leader_epoch, LeaderEpoch(3));
    EXPECT_EQ(header.producer_id, ProducerId(7));
    EXPECT_EQ(header.last_sequence(), 52);
  }
}

TEST(BatchFilter, preserves_log_append_time) {
  CleaningPass pass;
  pass.set_latest("a", 9);
  pass.set_latest("b", 9);
  const Bytes batch = batch_of({.timestamp_type = protocol::TimestampType::log_append_time, .log_append_time_ms = 77},
                               {{8, 10, "a", "x"}, {9, 20, "b", "y"}});
  const Bytes retained = pass(batch);
  EXPECT_EQ(rows_of(retained), (std::vector<ExpectedRecord>{{9, 77, "b", "y"}}));
  EXPECT_EQ(protocol::read_batch_header(retained).timestamp_type(), protocol::TimestampType::log_append_time);
}

TEST(BatchFilter, retains_records_past_the_offset_map) {
  CleaningPass pass;
  pass.set_latest("a", 5);
  const Bytes batch = batch_of({}, {{6, 10, "a", "x"}, {7, 20, "a", "y"}});
  EXPECT_EQ(pass(batch), batch);
}

TEST(BatchFilter, drops_records_without_a_key) {
  CleaningPass pass;
  pass.set_latest("a", 9);
  BatchBuilder builder({});
  builder.append(1, std::nullopt, as_bytes("x"));
  EXPECT_TRUE(pass(builder.finish()).empty());
  EXPECT_EQ(pass.filter.counts().records_without_key, 1U);
}

// KIP-534: the delete horizon is stored in the batch header.
TEST(BatchFilter, sets_the_delete_horizon_once_and_drops_expired_tombstones) {
  CleaningPass first;
  first.set_latest("a", 0);
  first.set_latest("b", 1);
  const Bytes batch = batch_of({}, {{0, 10, "a", std::nullopt}, {1, 20, "b", "y"}});
  const Bytes batch_with_horizon = first(batch);
  EXPECT_EQ(protocol::read_batch_header(batch_with_horizon).delete_horizon_ms(), now_ms + retention_ms);
  EXPECT_EQ(rows_of(batch_with_horizon), rows_of(batch));

  CleaningPass before_horizon;
  before_horizon.rules.now_ms = now_ms + retention_ms - 1;
  before_horizon.set_latest("c", 2);
  EXPECT_EQ(before_horizon(batch_with_horizon), batch_with_horizon);

  CleaningPass after_horizon;
  after_horizon.rules.now_ms = now_ms + retention_ms;
  after_horizon.set_latest("c", 2);
  const Bytes remaining = after_horizon(batch_with_horizon);
  EXPECT_EQ(rows_of(remaining), (std::vector<ExpectedRecord>{{1, 20, "b", "y"}}));
  EXPECT_EQ(protocol::read_batch_header(remaining).delete_horizon_ms(), now_ms + retention_ms);
}

TEST(BatchFilter, omits_an_overflowing_delete_horizon) {
  CleaningPass pass;
  pass.rules.delete_retention_ms = INT64_MAX;
  pass.set_latest("a", 0);
  const Bytes retained = pass(batch_of({}, {{0, 10, "a", std::nullopt}}));
  EXPECT_FALSE(protocol::read_batch_header(retained).delete_horizon_ms());
  EXPECT_EQ(rows_of(retained), (std::vector<ExpectedRecord>{{0, 10, "a", std::nullopt}}));
}

TEST(BatchFilter, retains_the_last_batch_of_a_producer_as_an_empty_batch) {
  CleaningPass pass;
  pass.set_latest("a", 900);
  pass.last_records[ProducerId(7)] = {Offset(3), ProducerEpoch(0)};
  const BatchOptions producer_options{
      .codec = Codec::zstd, .producer_id = ProducerId(7), .producer_epoch = ProducerEpoch(0), .base_sequence = 4};
  const Bytes header_only = pass(batch_of(producer_options, {{2, 10, "a", "x"}, {3, 30, "a", "y"}}));
  ASSERT_EQ(header_only.size(), protocol::record_batch_header_bytes);
  EXPECT_TRUE(rows_of(header_only).empty());
  const RecordBatchHeader header = protocol::read_batch_header(header_only);
  EXPECT_EQ(header.base_offset, Offset(2));
  EXPECT_EQ(header.last_sequence(), 5);
  EXPECT_EQ(header.max_timestamp_ms, 30);
  EXPECT_EQ(header.codec(), Codec::none);
  EXPECT_EQ(pass(header_only), header_only);
  EXPECT_TRUE(pass(batch_of(producer_options, {{4, 10, "a", "x"}})).empty());  // not the producer's last batch
}

TEST(BatchFilter, retains_the_last_batch_of_a_round_as_an_empty_batch) {
  CleaningPass pass;
  pass.rules.upper_bound = Offset(4);
  pass.set_latest("a", 900);
  EXPECT_EQ(pass(batch_of({}, {{2, 10, "a", "x"}, {3, 30, "a", "y"}})).size(), protocol::record_batch_header_bytes);
  EXPECT_TRUE(pass(batch_of({}, {{1, 10, "a", "x"}, {2, 30, "a", "y"}})).empty());
}

TEST(BatchFilter, rejects_malformed_batches) {
  CleaningPass pass;
  pass.set_latest("a", 9);
  FilteredBatches retained;
  Bytes truncated = batch_of({}, {{0, 10, "a", "x"}});
  truncated[protocol::record_batch_header_bytes] = std::byte{0x7e};  // the record's length
  EXPECT_FALSE(pass.filter.filter(truncated, retained));
  Bytes garbled = batch_of({.codec = Codec::zstd}, {{0, 10, "a", "x"}});
  garbled.back() ^= std::byte{0x55};
  garbled[70] ^= std::byte{0x55};
  EXPECT_FALSE(pass.filter.filter(garbled, retained));
  EXPECT_TRUE(retained.bytes.empty());
}

// --- transactions ---

Bytes marker(int64_t offset, int64_t producer, bool is_commit, std::optional<int64_t> horizon_ms = std::nullopt) {
  BatchBuilder builder({.base_offset = Offset(offset),
                        .producer_id = ProducerId(producer),
                        .producer_epoch = ProducerEpoch(0),
                        .is_transactional = true,
                        .is_control = true,
                        .delete_horizon_ms = horizon_ms});
  const Bytes key = from_hex(is_commit ? "00000001" : "00000000");
  builder.append(100, key, as_bytes(std::string_view("\0\0\0\0\0\1", 6)));
  return builder.finish();
}

Bytes transactional(int64_t offset, int64_t producer, std::string_view key) {
  BatchBuilder builder({.base_offset = Offset(offset),
                        .producer_id = ProducerId(producer),
                        .producer_epoch = ProducerEpoch(0),
                        .base_sequence = 0,
                        .is_transactional = true});
  builder.append(100, as_bytes(key), as_bytes("v"));
  return builder.finish();
}

TEST(BatchFilter, drops_the_data_of_aborted_transactions_and_keeps_the_marker_for_this_pass) {
  CleaningPass pass;
  const AbortedTransaction aborted{ProducerId(1), Offset(0), Offset(2), Offset(0)};
  pass.transactions.add_aborted(std::span(&aborted, 1));
  pass.set_latest("b", 1);
  EXPECT_TRUE(pass(transactional(0, 1, "a")).empty());
  EXPECT_FALSE(pass(transactional(1, 2, "b")).empty());
  EXPECT_EQ(pass(marker(2, 1, false)), marker(2, 1, false));
  EXPECT_EQ(pass.transactions.drain_retained_aborted(), std::vector{aborted});
  EXPECT_EQ(pass(marker(3, 2, true)), marker(3, 2, true));
}

TEST(BatchFilter, drops_a_marker_without_data_after_its_delete_horizon) {
  CleaningPass pass;
  pass.set_latest("a", 900);
  const Bytes batch_with_horizon = pass(marker(2, 1, false));
  EXPECT_EQ(protocol::read_batch_header(batch_with_horizon).delete_horizon_ms(), now_ms + retention_ms);
  EXPECT_EQ(pass(batch_with_horizon), batch_with_horizon);
  CleaningPass after_horizon;
  after_horizon.rules.now_ms = now_ms + retention_ms;
  EXPECT_TRUE(after_horizon(batch_with_horizon).empty());
  EXPECT_TRUE(after_horizon.transactions.drain_retained_aborted().empty());
}

// A marker's delete horizon may have been set when its transaction appeared empty. The horizon must be ignored while
// any of the transaction's data remains (KAFKA-13727).
TEST(BatchFilter, never_drops_a_marker_before_the_data_of_its_transaction) {
  CleaningPass pass;
  pass.rules.now_ms = now_ms + 10 * retention_ms;
  const AbortedTransaction aborted{ProducerId(1), Offset(0), Offset(2), Offset(0)};
  pass.transactions.add_aborted(std::span(&aborted, 1));
  EXPECT_TRUE(pass(transactional(0, 1, "a")).empty());
  const Bytes with_horizon = marker(2, 1, false, now_ms);
  EXPECT_EQ(pass(with_horizon), with_horizon);
  pass.set_latest("b", 3);
  EXPECT_FALSE(pass(transactional(3, 1, "b")).empty());
  EXPECT_FALSE(pass(marker(4, 1, true, now_ms)).empty());
}

TEST(BatchFilter, retains_a_marker_that_preserves_the_producer_epoch) {
  CleaningPass pass;
  pass.rules.now_ms = now_ms + 10 * retention_ms;
  pass.last_records[ProducerId(1)] = {no_offset, ProducerEpoch(0)};
  const Bytes retained = pass(marker(2, 1, false, now_ms));
  ASSERT_EQ(retained.size(), protocol::record_batch_header_bytes);
  EXPECT_TRUE(protocol::read_batch_header(retained).is_control());
  EXPECT_EQ(pass(retained).size(), protocol::record_batch_header_bytes);  // an already empty batch is retained too
}

TEST(BatchFilter, keeps_the_transaction_index_entry_while_an_empty_batch_remains) {
  CleaningPass pass;
  pass.rules.now_ms = now_ms + 10 * retention_ms;
  pass.last_records[ProducerId(1)] = {Offset(0), ProducerEpoch(0)};
  const AbortedTransaction aborted{ProducerId(1), Offset(0), Offset(2), Offset(0)};
  pass.transactions.add_aborted(std::span(&aborted, 1));
  EXPECT_EQ(pass(transactional(0, 1, "a")).size(), protocol::record_batch_header_bytes);
  EXPECT_FALSE(pass(marker(2, 1, false, now_ms)).empty());
  EXPECT_EQ(pass.transactions.drain_retained_aborted(), std::vector{aborted});
}

}  // namespace
}  // namespace moldau::storage
