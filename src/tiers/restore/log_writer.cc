#include "tiers/restore/log_writer.h"

#include "protocol/batch_builder.h"
#include "protocol/legacy_batch.h"
#include "protocol/transaction_marker.h"
#include "schedules/delivery/schedule_producer.h"
#include "storage/producers/producer_snapshot.h"

namespace moldau::tiers {

using runtime::task;
using storage::log_result;

task<log_result<>> LogWriter::open(Offset start) {
  storage::LogOptions options{.environment = &environment_,
                              .open_files = &open_files_,
                              .health = target_.directory->files->health(),
                              .topic = target_.topic,
                              .partition = target_.partition,
                              .topic_id = target_.topic_id,
                              .config = target_.config,
                              .log_start_offset = start,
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
    for (const storage::SnapshotProducer producer : *producers) {
      observe(producer.id);
      if (producer.entry.transaction_first_offset != no_offset) open_transactions_[producer.id] = producer.entry.epoch;
    }
  if (target_.directory == nullptr) co_return log_result<>{};
  target_.config.is_tiered = true;
  MOLDAU_CO_CHECK(co_await open(prefix.log_start));
  co_return co_await log_->start_after(prefix);
}

void LogWriter::observe(ProducerId id) {
  if (!delivery::ScheduleProducer::is_schedule_id(id)) max_producer_id_ = std::max(max_producer_id_, id.value());
}

void LogWriter::observe(const protocol::RecordBatchHeader& header) {
  end_ = header.next_offset();
  size_bytes_ += header.size_bytes();
  observe(header.producer_id);
  if (header.is_control())
    open_transactions_.erase(header.producer_id);
  else if (header.is_transactional() && header.count > 0)
    open_transactions_[header.producer_id] = header.producer_epoch;
}

task<log_result<>> LogWriter::write(ByteView batches, Offset base_offset) {
  if (batches.empty() || target_.directory == nullptr) co_return log_result<>{};
  // The log start offset may lie within the first batch.
  if (log_ == nullptr) MOLDAU_CO_CHECK(co_await open(std::min(base_offset, log_start_)));
  if (storage::LogConfig config = log_->config(); batches.size() > config.segment_bytes) {
    config.segment_bytes = static_cast<uint32_t>(batches.size());  // it was lowered after the batch was written
    log_->update_config(config);
  }
  MOLDAU_CO_CHECK(co_await log_->append_as_follower(batches, LeaderEpoch(INT32_MAX)));
  log_->update_high_watermark(log_->log_end_offset());
  co_return log_result<>{};
}

task<log_result<>> LogWriter::append(ByteView batches) {
  const size_t max_group_bytes = std::min<size_t>(1 << 20, target_.config.segment_bytes / 4);
  size_t begin = 0;
  Offset base_offset = end_;
  protocol::BatchCursor cursor(batches);
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
    const protocol::RecordBatchHeader header = protocol::read_header_any_magic((*batch)->bytes);
    const size_t position = cursor.position() - (*batch)->bytes.size();
    if (header.next_offset() <= end_) {
      begin = cursor.position();
      continue;
    }
    // One append goes to one segment, whose index holds 32-bit relative offsets.
    if (cursor.position() - begin > max_group_bytes || header.next_offset() - base_offset > INT32_MAX) {
      MOLDAU_CO_CHECK(co_await write(batches.subspan(begin, position - begin), base_offset));
      begin = position;
    }
    if (begin == position) base_offset = header.base_offset;
    observe(header);
    if (on_batch) on_batch((*batch)->bytes);
  }
  co_return co_await write(batches.subspan(begin), base_offset);
}

task<log_result<>> LogWriter::append_own(Bytes batch, LeaderEpoch epoch) {
  if (!std::exchange(has_own_epoch_, true)) (void)epochs_.assign(epoch, end_);
  protocol::patch_base_offset(batch, end_);
  protocol::patch_leader_epoch(batch, epoch);
  co_return co_await append(batch);
}

task<log_result<int64_t>> LogWriter::abort_transactions(LeaderEpoch epoch) {
  if (log_ != nullptr)
    for (const storage::ActiveProducer& producer : log_->active_producers())
      if (producer.transaction_start_offset != no_offset) open_transactions_[producer.producer_id] = producer.epoch;
  const auto open = open_transactions_;
  for (const auto& [id, producer_epoch] : open) {
    // The higher epoch fences a producer that has survived the cluster.
    const ProducerEpoch fenced = producer_epoch.value() < INT16_MAX ? producer_epoch + 1 : producer_epoch;
    MOLDAU_CO_CHECK(co_await append_own(protocol::marker_batch({id, fenced}, environment_.wall_clock_ms()), epoch));
  }
  co_return std::ssize(open);
}

task<log_result<>> LogWriter::append_records(const std::vector<groups::CoordinatorRecord>& records, LeaderEpoch epoch) {
  constexpr size_t max_batch_bytes = 16 << 10;
  for (auto record = records.begin(); record != records.end();) {
    protocol::BatchBuilder batch({});
    for (; record != records.end() && batch.uncompressed_size_bytes() < max_batch_bytes; ++record)
      batch.append(environment_.wall_clock_ms(),
                   record->key.empty() ? std::nullopt : std::optional<ByteView>(record->key), ByteView(*record->value));
    MOLDAU_CO_CHECK(co_await append_own(batch.finish(), epoch));
  }
  co_return log_result<>{};
}

task<log_result<>> LogWriter::close() {
  (void)epochs_.truncate_from_end(end_);
  (void)epochs_.truncate_from_start(log_start_);
  if (target_.directory == nullptr || end_ == Offset(0)) co_return log_result<>{};
  if (log_ == nullptr) MOLDAU_CO_CHECK(co_await open(log_start_));
  MOLDAU_CO_CHECK(co_await log_->remove_deleted_files(INT64_MAX));
  MOLDAU_CO_CHECK(co_await log_->flush());
  MOLDAU_CO_CHECK(co_await log_->close());
  // The batches of a compacted log do not show where each epoch began, and the tails are identified by that.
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
