#include "tiers/restore/log_writer.h"

#include "protocol/batch_builder.h"
#include "protocol/legacy_batch.h"
#include "protocol/transaction_marker.h"
#include "storage/log/log_move.h"
#include "storage/log/log_tiering.h"
#include "storage/log/restored_batches.h"
#include "storage/producers/producer_snapshot.h"

namespace moldau::tiers {

using runtime::task;
using storage::log_result;

task<log_result<>> LogWriter::open() {
  storage::LogOptions options{.environment = &environment_,
                              .open_files = &open_files_,
                              .health = target_.directory->files->health(),
                              .topic = target_.topic,
                              .partition = target_.partition,
                              .topic_id = target_.topic_id,
                              .config = target_.config,
                              .log_start_offset = log_start_,
                              .had_clean_shutdown = true};
  options.directory = fmt::format("{}/{}", target_.directory->files->path(),
                                  storage::partition_directory_name(target_.topic, target_.partition));
  options.config.flush_messages = INT64_MAX;
  MOLDAU_CO_TRY(log_, co_await storage::Log::open(std::move(options)));
  co_return log_result<>{};
}

task<log_result<>> LogWriter::start(storage::RemotePrefix prefix) {
  log_start_ = prefix.log_start;
  end_ = prefix.end;
  epochs_ = prefix.epochs;
  if (prefix.end == prefix.log_start) co_return log_result<>{};
  if (const auto producers = storage::decode_snapshot(prefix.producer_snapshot))
    for (const storage::SnapshotProducer producer : *producers)
      if (producer.entry.transaction_first_offset != no_offset) open_transactions_[producer.id] = producer.entry.epoch;
  if (target_.directory == nullptr) co_return log_result<>{};
  target_.config.is_tiered = true;
  MOLDAU_CO_CHECK(co_await open());
  co_return co_await storage::LogTiering::start_after(*log_, prefix);
}

task<log_result<>> LogWriter::append(ByteView batches) {
  protocol::BatchCursor cursor(batches);
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
    const protocol::RecordBatchHeader header = protocol::read_header_any_magic((*batch)->bytes);
    if (header.next_offset() <= end_) continue;
    end_ = header.next_offset();
    if (header.is_control())
      open_transactions_.erase(header.producer_id);
    else if (header.is_transactional() && header.count > 0)
      open_transactions_[header.producer_id] = header.producer_epoch;
    if (on_batch) on_batch((*batch)->bytes);
  }
  if (batches.empty() || target_.directory == nullptr) co_return log_result<>{};
  if (log_ == nullptr) MOLDAU_CO_CHECK(co_await open());
  MOLDAU_CO_CHECK(co_await storage::append_restored_batches(*log_, batches, LeaderEpoch(INT32_MAX)));
  log_->update_high_watermark(log_->log_end_offset());
  co_return log_result<>{};
}

task<log_result<>> LogWriter::append_own(Bytes batch, LeaderEpoch epoch) {
  if (epochs_.epoch_of(end_) != epoch) (void)epochs_.assign(epoch, end_);
  protocol::patch_base_offset(batch, end_);
  protocol::patch_leader_epoch(batch, epoch);
  co_return co_await append(batch);
}

task<log_result<>> LogWriter::skip_lost_records(Offset offset) {
  const auto open = open_transactions_;
  for (const auto& [id, producer_epoch] : open)
    if (const std::optional<LeaderEpoch> epoch = epochs_.epoch_of(end_); epoch && end_ < offset)
      MOLDAU_CO_CHECK(co_await append_own(protocol::marker_batch({id, producer_epoch}, target_.timestamp_ms), *epoch));
  co_return log_result<>{};
}

task<log_result<>> LogWriter::end_transactions(Offset end, const std::vector<ProducerId>& committing,
                                               LeaderEpoch epoch) {
  end_ = std::max(end_, end);
  const auto open = open_transactions_;
  for (const auto& [id, producer_epoch] : open) {
    // The higher epoch fences a producer that has survived the cluster.
    const ProducerEpoch fenced = producer_epoch.value() < INT16_MAX ? producer_epoch + 1 : producer_epoch;
    const bool is_commit = std::ranges::count(committing, id) > 0;
    MOLDAU_CO_CHECK(co_await append_own(protocol::marker_batch({id, fenced, is_commit}, target_.timestamp_ms), epoch));
  }
  co_return log_result<>{};
}

task<log_result<>> LogWriter::append_records(const std::vector<groups::CoordinatorRecord>& records, LeaderEpoch epoch) {
  constexpr size_t max_batch_bytes = 16 << 10;
  for (auto record = records.begin(); record != records.end();) {
    protocol::BatchBuilder batch({});
    for (; record != records.end() && batch.uncompressed_size_bytes() < max_batch_bytes; ++record)
      batch.append(target_.timestamp_ms, record->key.empty() ? std::nullopt : std::optional<ByteView>(record->key),
                   ByteView(*record->value));
    MOLDAU_CO_CHECK(co_await append_own(batch.finish(), epoch));
  }
  co_return log_result<>{};
}

task<log_result<>> LogWriter::close() {
  (void)epochs_.truncate_from_end(end_);
  (void)epochs_.truncate_from_start(log_start_);
  if (target_.directory == nullptr || end_ == Offset(0)) co_return log_result<>{};
  if (log_ == nullptr) MOLDAU_CO_CHECK(co_await open());
  if (log_->log_end_offset() < end_) MOLDAU_CO_CHECK(co_await storage::LogMove::advance_end_offset(*log_, end_));
  // The active segment would wait for the whole local retention again, which counts from its last write.
  if (target_.config.is_tiered && log_->active_base_offset() < end_) MOLDAU_CO_CHECK(co_await log_->roll());
  MOLDAU_CO_CHECK(co_await log_->remove_deleted_files(INT64_MAX));
  MOLDAU_CO_CHECK(co_await log_->flush());
  MOLDAU_CO_CHECK(co_await log_->close());
  // The batches of a compacted log do not show where each epoch began, and replicas are compared by that.
  MOLDAU_CO_CHECK(co_await runtime::write_file_atomically(
      environment_.files(), fmt::format("{}/{}", log_->directory(), storage::leader_epoch_file),
      storage::encode_leader_epochs(epochs_)));
  log_.reset();
  target_.directory->log_starts.push_back({target_.topic, target_.partition, log_start_});
  target_.directory->log_ends.push_back({target_.topic, target_.partition, end_});
  co_return log_result<>{};
}

task<log_result<>> LogWriter::discard() {
  if (log_ == nullptr) co_return log_result<>{};
  const std::string directory = log_->directory();
  co_await log_->abandon();
  log_.reset();
  MOLDAU_CO_CHECK(co_await runtime::remove_tree(environment_.files(), directory));
  co_return log_result<>{};
}

}  // namespace moldau::tiers
