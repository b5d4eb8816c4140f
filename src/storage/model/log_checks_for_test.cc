// Invariants that are checked after each step.
#include <gtest/gtest.h>

#include <algorithm>

#include "storage/file_names.h"
#include "storage/log/log.h"
#include "storage/model/log_scenario_for_test.h"

namespace moldau::storage::test {

namespace {

// Filters aborted transactions from fetched batches, as Kafka's consumer does.
class AbortedTransactionFilter {
 public:
  explicit AbortedTransactionFilter(std::vector<AbortedRange> ranges) : ranges_(std::move(ranges)) {
    std::ranges::sort(ranges_, {}, &AbortedRange::first_offset);
  }
  bool should_skip(const ModelBatch& batch) {
    for (; next_ < ranges_.size() && ranges_[next_].first_offset <= batch.last_offset; ++next_)
      producers_.insert(ranges_[next_].producer_id);
    if (batch.is_control && !batch.is_commit() && !batch.records.empty()) producers_.erase(batch.producer_id);
    return batch.is_control || (batch.is_transactional && producers_.contains(batch.producer_id));
  }

 private:
  std::vector<AbortedRange> ranges_;
  size_t next_ = 0;
  std::set<ProducerId> producers_;
};

}  // namespace

bool LogScenario::matches_producer(const ModelProducer& producer, const ProducerEntry* entry) const {
  if (entry == nullptr || entry->epoch != producer.epoch || entry->last_sequence() != producer.last_sequence)
    return false;
  const Offset first = entry->transaction_first_offset;
  // If a transaction began below the log start offset, the log may still report an earlier first offset whose batch was
  // deleted. This is harmless, because those offsets cannot be read.
  return first == producer.transaction_first_offset ||
         (first != no_offset && first < producer.transaction_first_offset &&
          producer.transaction_first_offset < model_.start_offset);
}

// Returns all batches in the segment files, including batches below the log start offset, which compaction still
// processes.
task<std::vector<ModelBatch>> LogScenario::read_all_batches() {
  std::vector<ModelBatch> batches;
  for (const SegmentInfo& segment : log_->segments()) {
    const auto bytes = co_await runtime::read_file(
        environment_->files(), log_->directory() + "/" + file_name(segment.base_offset, FileKind::log));
    EXPECT_TRUE(bytes);
    if (!bytes) continue;
    EXPECT_EQ(bytes->size(), segment.size_bytes);
    for (ModelBatch& batch : decode_batches(*bytes)) batches.push_back(std::move(batch));
  }
  co_return batches;
}

task<std::vector<ModelBatch>> LogScenario::consume(ReadIsolation isolation) {
  std::vector<ModelBatch> consumed;
  Offset fetch_offset = log_->log_start_offset();
  while (true) {
    const auto read = co_await log_->read(fetch_offset, 700, true, isolation);
    EXPECT_TRUE(read) << read.error().message;
    if (!read || read->size_bytes == 0) co_return consumed;
    Bytes bytes(read->size_bytes);
    const auto bytes_read = co_await read->file->read_at(read->position, bytes);
    EXPECT_TRUE(bytes_read && *bytes_read == bytes.size());
    AbortedTransactionFilter aborted(read->aborted);
    const Offset previous_fetch_offset = fetch_offset;
    for (ModelBatch& batch : decode_batches(bytes)) {
      EXPECT_GE(batch.last_offset, fetch_offset);
      fetch_offset = batch.next_offset();
      if (isolation != ReadIsolation::committed || !aborted.should_skip(batch)) consumed.push_back(std::move(batch));
    }
    EXPECT_GT(fetch_offset, previous_fetch_offset);
    if (fetch_offset <= previous_fetch_offset) co_return consumed;
  }
}

task<void> LogScenario::check() {
  check_offsets();
  check_producers();
  co_await check_read();
  co_await check_timestamp_lookup();
  if (pick(10) == 0) co_await check_all();
}

void LogScenario::check_offsets() {
  EXPECT_EQ(log_->log_start_offset(), model_.start_offset);
  EXPECT_EQ(log_->log_end_offset(), model_.end_offset);
  EXPECT_EQ(log_->high_watermark(), model_.high_watermark);
  EXPECT_EQ(log_->last_stable_offset(), model_.last_stable_offset());
  EXPECT_LE(log_->recovery_point(), log_->durable_end_offset());
  EXPECT_LE(log_->durable_end_offset(), model_.end_offset);
  durable_end_offset_ = std::max(durable_end_offset_, log_->durable_end_offset());
  // Epochs below any previous log start offset are permanently discarded.
  epochs_known_from_ = std::max(epochs_known_from_, model_.start_offset);
  if (model_.batches.empty()) return;
  const ModelBatch& batch = model_.batches[static_cast<size_t>(pick(std::ssize(model_.batches)))];
  if (batch.base_offset >= epochs_known_from_)
    EXPECT_EQ(log_->leader_epochs().epoch_of(batch.base_offset), batch.leader_epoch) << test::describe(batch);
}

// Checks the state that the log needs to accept each producer's next batch.
void LogScenario::check_producers() {
  const auto producers = model_.producers();
  for (const auto& [id, entry] : log_->producers().producers())
    EXPECT_TRUE(producers.contains(id) || retired_producers_.contains(id))
        << "producer " << id.value() << " should have been removed";
  for (const auto& [id, producer] : producers) {
    const ProducerEntry* entry = log_->producers().find(id);
    if (retired_producers_.contains(id) || matches_producer(producer, entry)) continue;
    ADD_FAILURE() << fmt::format(
        "producer {} has state: {}; expected: epoch {}, sequence {}, transaction first offset {}", id,
        entry == nullptr ? "none"
                         : fmt::format("epoch {}, sequence {}, transaction first offset {}", entry->epoch,
                                       entry->last_sequence(), entry->transaction_first_offset),
        producer.epoch, producer.last_sequence, producer.transaction_first_offset);
  }
}

task<void> LogScenario::check_read() {
  const auto isolation = std::array{ReadIsolation::log_end, ReadIsolation::high_watermark,
                                    ReadIsolation::committed}[static_cast<size_t>(pick(3))];
  const Offset from = model_.start_offset + pick(model_.end_offset - model_.start_offset + 1);
  const auto max_bytes = static_cast<uint32_t>(1 + pick(1'500));
  const auto read = co_await log_->read(from, max_bytes, true, isolation);
  EXPECT_TRUE(read) << read.error().message;
  if (!read) co_return;
  // Markers and aborted batches are returned at every isolation level.
  std::vector<ModelBatch> expected;
  for (const ModelBatch& batch : model_.batches)
    if (batch.last_offset >= from && batch.base_offset < model_.read_upper_bound(isolation)) expected.push_back(batch);
  if (expected.empty() || from >= model_.read_upper_bound(isolation)) {
    EXPECT_EQ(read->size_bytes, 0U) << "from " << from.value();
    co_return;
  }
  EXPECT_EQ(read->first_batch_offset, expected.front().base_offset) << "from " << from.value();
  if (!read->file) co_return;
  Bytes bytes(read->size_bytes);
  const auto bytes_read = co_await read->file->read_at(read->position, bytes);
  EXPECT_TRUE(bytes_read && *bytes_read == bytes.size());
  const std::vector<ModelBatch> actual = decode_batches(bytes);
  EXPECT_FALSE(actual.empty());
  EXPECT_LE(actual.size(), expected.size());
  for (size_t i = 0; i < std::min(actual.size(), expected.size()); ++i) EXPECT_EQ(actual[i], expected[i]);
}

task<void> LogScenario::check_timestamp_lookup() {
  const int64_t target_ms = now_ms() - pick(pick(2) == 0 ? 2'000 : 60'000) + 300;
  const auto found = co_await log_->offset_for_timestamp(target_ms);
  EXPECT_TRUE(found) << found.error().message;
  if (!found) co_return;
  const auto expected = model_.offset_for_timestamp(target_ms);
  EXPECT_EQ(found->has_value(), expected.has_value()) << "lookup of timestamp " << target_ms;
  if (!*found || !expected) co_return;
  EXPECT_EQ((*found)->offset, expected->offset) << "lookup of timestamp " << target_ms;
  EXPECT_EQ((*found)->timestamp_ms, expected->timestamp_ms);
  EXPECT_EQ((*found)->leader_epoch, expected->leader_epoch);
}

task<void> LogScenario::check_all() {
  for (const auto isolation : {ReadIsolation::log_end, ReadIsolation::committed}) {
    const std::vector<ModelBatch> consumed = co_await consume(isolation);
    const std::vector<ModelBatch> expected = model_.readable_batches(model_.start_offset, isolation);
    const auto [actual_it, expected_it] = std::ranges::mismatch(consumed, expected);
    if (actual_it != consumed.end())
      EXPECT_EQ(*actual_it, expected_it == expected.end() ? ModelBatch{} : *expected_it);
    else if (expected_it != expected.end())
      ADD_FAILURE() << "missing: " << test::describe(*expected_it);
  }
}

}  // namespace moldau::storage::test
