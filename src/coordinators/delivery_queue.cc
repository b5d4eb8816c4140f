#include "coordinators/delivery_queue.h"

#include <algorithm>
#include <charconv>

#include "base/log.h"
#include "base/mutant.h"
#include "coordinators/due_records.h"
#include "delivery/record_times.h"
#include "protocol/batch_builder.h"
#include "protocol/control_record.h"
#include "storage/batch_scanner.h"

namespace moldau::coordinators {

using delivery::WaitingRecord;
using protocol::ErrorCode;
using protocol::Record;
using protocol::RecordBatchHeader;
using protocol::RecordHeader;
using runtime::Shard;
using runtime::task;

namespace {

constexpr uint64_t history_read_bytes = 1 << 20;
constexpr size_t copied_at_once = 4'000;
constexpr size_t copied_bytes = 512 << 10;
constexpr size_t copied_on_demand = 500;     // and no more, because urgent records cannot overtake what was delivered
constexpr int64_t longest_sleep_ms = 1'000;  // the clock may be set meanwhile
constexpr int64_t pause_after_error_ms = 1'000;
constexpr size_t large_record_bytes = 1 << 20;  // takes long to compress
constexpr int64_t longest_idle_ms = 10'000;
constexpr int64_t repair_patience_us = 60'000'000;

// Of which records a batch has copies.
std::vector<Offset> delivered_records(ByteView batch) {
  std::vector<Offset> offsets;
  protocol::RecordIterator records(batch);
  for (auto record = records.next(); record && *record != nullptr; record = records.next())
    for (const RecordHeader& header : (*record)->headers) {
      if (header.key != delivery::delayed_offset_header || !header.value) continue;
      const std::string_view text = as_text(*header.value);
      int64_t offset = -1;
      if (std::from_chars(text.data(), text.data() + text.size(), offset).ec == std::errc())
        offsets.emplace_back(offset);
    }
  return offsets;
}

std::vector<WaitingRecord> waiting_records(const RecordBatchHeader& header, ByteView batch,
                                           replicas::Partition::Delivery settings) {
  std::vector<WaitingRecord> waiting;
  protocol::RecordIterator records(batch);
  for (auto record = records.next(); record && *record != nullptr; record = records.next()) {
    const delivery::RecordTimes times = delivery::read_times(**record).value_or(delivery::RecordTimes{});
    if (!delivery::is_held_back(header.attributes, times)) continue;
    // Those without a delay stay in the order of their offsets, whatever the clocks of their producers say.
    const int64_t due_ms =
        times.deliver_at_ms.value_or(settings.delay_ms > 0 ? (*record)->timestamp_ms + settings.delay_ms : 0);
    waiting.emplace_back(due_ms, (*record)->offset, std::min(times.priority, settings.priorities - 1));
  }
  return waiting;
}

std::string path_of_progress(const storage::Log& log) {
  return fmt::format("{}/{}", log.directory(), storage::delivery_file);
}

// Adds the copy of a record that has waited.
void append_copy(protocol::BatchBuilder& batch, const Record& record, int64_t expiry_ms, int64_t now_ms) {
  const std::string offset = std::to_string(record.offset.value());
  const std::string timestamp = std::to_string(record.timestamp_ms);
  const std::string expiry = std::to_string(expiry_ms);
  constexpr std::string_view replaced[] = {delivery::deliver_after_header,  delivery::deliver_at_header,
                                           delivery::expire_after_header,   delivery::expire_at_header,
                                           delivery::delayed_offset_header, delivery::delayed_timestamp_header};
  protocol::HeadersBuilder headers;
  for (const RecordHeader& header : record.headers)
    if (std::ranges::find(replaced, header.key) == std::end(replaced)) headers.add(header);
  if (expiry_ms < INT64_MAX) headers.add({delivery::expire_at_header, as_bytes(expiry)});
  headers.add({delivery::delayed_offset_header, as_bytes(offset)});
  headers.add({delivery::delayed_timestamp_header, as_bytes(timestamp)});
  batch.copy({.offset = batch.next_offset(),
              .timestamp_ms = now_ms,
              .key = record.key,
              .value = record.value,
              .headers = headers.headers()});
}

}  // namespace

DeliveryQueue::DeliveryQueue(std::shared_ptr<replicas::Partition> partition, int64_t checkpoint_interval_ms)
    : partition_(std::move(partition)),
      leader_epoch_(partition_->leader_epoch()),
      checkpoint_interval_ms_(checkpoint_interval_ms) {}

task<void> DeliveryQueue::run() {
  partition_->on_demand([this] {
    if (!std::exchange(has_demand_, true) && has_priorities()) wake();
  });
  co_await load_progress();
  while (!is_over_) {
    watch_ = std::make_shared<replicas::FetchWatch>(Shard::current());
    partition_->add_watch(watch_, false);
    if (must_begin_anew_) begin_anew();
    const bool works = co_await read_on() && (next_offset_ < history_end_ || co_await deliver_due());
    if (!is_over_) {
      if (MOLDAU_MUTANT("changed-delay-forgotten")) must_begin_anew_ = false;
      must_begin_anew_ = must_begin_anew_ || was_damage_repaired();
      co_await look_at_old_records();
      if (works)
        co_await watch_->wait_until(Shard::current().now_us() + sleep_ms() * 1000);
      else
        (void)co_await over_.wait_until(Shard::current().now_us() + pause_after_error_ms * 1000);
    }
    watch_->abandon();
  }
  partition_->on_demand(nullptr);
}

int64_t DeliveryQueue::sleep_ms() const {
  const bool waits_for_demand = has_priorities() && !has_demand_;
  if (next_offset_ < history_end_ || waits_for_demand || !waiting_.next_due_ms()) return longest_idle_ms;
  return std::clamp<int64_t>(*waiting_.next_due_ms() - now_ms(), 0, longest_sleep_ms);
}

void DeliveryQueue::wake() {
  if (watch_) watch_->fire();
}

void DeliveryQueue::settings_changed() {
  must_begin_anew_ = true;
  wake();
}

task<void> DeliveryQueue::stop() {
  is_over_ = true;
  over_.notify_all();
  wake();
  co_await work_.join();
}

// --- what waits ---

task<void> DeliveryQueue::load_progress() {
  const std::shared_ptr<storage::Log> log = partition_->shared_log();
  if (partition_->delivery_progress()) co_return;
  const auto file = co_await runtime::read_file(log->environment().files(), path_of_progress(*log));
  if (!file) co_return;  // then all is read
  const auto progress = storage::decode_delivery_progress(*file);
  if (progress && !partition_->delivery_progress()) partition_->set_delivery_progress(*progress);
}

void DeliveryQueue::begin_anew() {
  must_begin_anew_ = false;
  skipped_damage_.clear();
  checkpoint_.reset();
  repair_deadline_us_.reset();
  waiting_ = {};
  open_transactions_.clear();
  next_offset_ = partition_->log().log_start_offset();
  if (const auto& progress = partition_->delivery_progress();
      progress && progress->holds_in(partition_->log().leader_epochs(), partition_->log().log_end_offset()))
    next_offset_ = std::max(next_offset_, progress->waiting_from);
  history_end_ = partition_->log().log_end_offset();
}

// Reads up to what was the high watermark at the call: a busy producer must not keep it from delivering. False after an
// error.
task<bool> DeliveryQueue::read_on() {
  const Offset end = partition_->log().high_watermark();
  while (!is_over_ && next_offset_ < end) {
    next_offset_ = std::max(next_offset_, partition_->log().log_start_offset());
    const replicas::ReadAnswer read =
        co_await partition_->read(next_offset_, {.max_bytes = history_read_bytes, .at_least_one = true});
    if (read.error == ErrorCode::offset_out_of_range && next_offset_ < partition_->log().log_start_offset()) continue;
    if (read.error == ErrorCode::corrupt_message && skip_damage()) continue;
    if (read.error != ErrorCode::none) co_return false;
    if (read.size_bytes == 0) break;
    const Offset before = next_offset_;
    if (!co_await examine(read) || next_offset_ == before) co_return false;
    co_await runtime::yield();  // there may be much to read, and others wait for the shard
  }
  if (next_offset_ >= history_end_) waiting_.forget_delivered();
  co_return !is_over_;
}

// Other replicas repair damage within seconds, if one is in sync. Until then, nobody knows of which records there are
// copies among the damaged ones.
bool DeliveryQueue::waits_for_repair() {
  const replication::LeaderReplica* leading = partition_->leading();
  if (next_offset_ >= history_end_ || leading == nullptr || leading->followers().empty()) return false;
  const int64_t now_us = Shard::current().now_us();
  if (!repair_deadline_us_) repair_deadline_us_ = now_us + repair_patience_us;
  return now_us < *repair_deadline_us_;
}

// Goes on behind damaged records, so that they hold up no others.
bool DeliveryQueue::skip_damage() {
  if (waits_for_repair()) return false;
  for (const storage::QuarantinedRange& range : partition_->log().quarantined()) {
    if (next_offset_ < range.first_offset || range.end_offset <= next_offset_) continue;
    log_warning(
        "{}-{}: offsets {} to {} are damaged. Records among them that wait for their time are not delivered "
        "until they are repaired",
        partition_->topic(), partition_->index(), range.first_offset, range.end_offset - 1);
    next_offset_ = range.end_offset;
    skipped_damage_.push_back(range.first_offset);
    return true;
  }
  return false;
}

task<bool> DeliveryQueue::examine(const replicas::ReadAnswer& read) {
  storage::BatchScanner scanner(read.file, read.position, read.position + read.size_bytes);
  Bytes batch;
  while (true) {
    const storage::ScanStep step = scanner.next();
    if (step == storage::ScanStep::need_bytes) {
      if (!co_await scanner.fill()) co_return false;
      continue;
    }
    if (step != storage::ScanStep::batch) co_return step == storage::ScanStep::end;
    const RecordBatchHeader header = scanner.header();
    const bool is_marker = header.is_control() && open_transactions_.contains(header.producer_id);
    if (header.magic == 2 && header.next_offset() > next_offset_ &&
        (is_marker || (header.attributes & protocol::delivery_marks) != 0)) {
      batch.resize(header.size_bytes());
      const auto filled = co_await read.file->read_at(scanner.position(), batch);
      if (!filled || *filled < batch.size()) co_return false;
      if (is_marker && !co_await end_transaction(header, batch)) co_return false;
      if (!is_marker) co_await take_batch(header, batch);
    }
    next_offset_ = std::max(next_offset_, header.next_offset());
  }
}

task<void> DeliveryQueue::take_batch(const RecordBatchHeader& header, ByteView batch) {
  const bool has_copies = (header.attributes & protocol::delivered_bit) != 0;
  if (has_copies && header.base_offset >= history_end_) co_return;
  std::vector<WaitingRecord> waiting;
  std::vector<Offset> delivered;
  const auto read = [&, settings = partition_->delivery()] {
    if (has_copies)
      delivered = delivered_records(batch);
    else
      waiting = waiting_records(header, batch, settings);
  };
  if (delivery::takes_long(batch))
    co_await partition_->log().environment().run_off_shard(read);
  else
    read();
  for (const Offset offset : delivered)
    if (!MOLDAU_MUTANT("delivered-records-forgotten")) waiting_.delivered(offset);
  if (waiting.empty()) co_return;
  if (header.is_transactional()) {
    std::vector<WaitingRecord>& open = open_transactions_[header.producer_id];
    open.insert(open.end(), waiting.begin(), waiting.end());
  } else {
    for (const WaitingRecord& record : waiting) waiting_.add(record);
  }
}

// False after an error.
task<bool> DeliveryQueue::end_transaction(const RecordBatchHeader& header, ByteView marker) {
  protocol::RecordIterator records(marker);
  const auto record = records.next();
  const auto type =
      record && *record != nullptr && (*record)->key ? protocol::control_record_type(*(*record)->key) : std::nullopt;
  if (type != protocol::ControlRecordType::commit && type != protocol::ControlRecordType::abort) co_return true;
  const auto ended = open_transactions_.extract(header.producer_id);
  const std::vector<WaitingRecord>& all = ended.mapped();
  bool trusts_marker = skipped_damage_.empty();
  if (MOLDAU_MUTANT("damaged-abort-marker-ignored")) trusts_marker = true;
  if (trusts_marker) {
    if (type == protocol::ControlRecordType::commit)
      for (const WaitingRecord& waiting : all) waiting_.add(waiting);
    co_return true;
  }
  // Among the damaged records may be the end of an earlier transaction of this producer.
  const auto aborted = co_await partition_->log().aborted_between(all.front().offset(), header.next_offset());
  if (!aborted) {
    must_begin_anew_ = true;
    co_return false;
  }
  for (const WaitingRecord& waiting : all)
    if (std::ranges::none_of(*aborted, [&](const storage::AbortedTransaction& one) {
          return one.producer_id == header.producer_id && one.first_offset <= waiting.offset() &&
                 waiting.offset() <= one.last_offset;
        }))
      waiting_.add(waiting);
  co_return true;
}

bool DeliveryQueue::was_damage_repaired() const {
  if (skipped_damage_.empty()) return false;
  const std::vector<storage::QuarantinedRange> damaged = partition_->log().quarantined();
  return !std::ranges::all_of(skipped_damage_, [&damaged](Offset first) {
    return std::ranges::find(damaged, first, &storage::QuarantinedRange::first_offset) != damaged.end();
  });
}

// Lets retention delete what is done, and notes where the next leader or process begins to read.
task<void> DeliveryQueue::look_at_old_records() {
  if (must_begin_anew_ || next_offset_ < history_end_) co_return;
  if (!checkpoint_ && now_ms() >= next_checkpoint_ms_) {
    next_checkpoint_ms_ = now_ms() + checkpoint_interval_ms_;
    Offset open_from = next_offset_;
    for (const auto& [producer, records] : open_transactions_)
      open_from = std::min(open_from, records.front().offset());
    const Offset waiting_from = std::min(open_from, waiting_.oldest().value_or(open_from));
    // With priorities, records may wait for a consumer for ever. Once they are due, they age like others that nobody
    // reads.
    const Offset retained_from =
        has_priorities() ? std::min(open_from, waiting_.oldest_not_due(now_ms()).value_or(open_from)) : waiting_from;
    checkpoint_ = {waiting_from, retained_from, std::max(next_offset_, copies_end_)};
  }
  // A copy that is not committed may still be lost, and is then made again.
  if (!checkpoint_ || partition_->log().high_watermark() < checkpoint_->seen_to) co_return;
  const Checkpoint reached = *std::exchange(checkpoint_, std::nullopt);
  partition_->log().release_before(reached.retained_from);
  if (skipped_damage_.empty()) co_await write_progress(reached.waiting_from, reached.seen_to);
}

task<void> DeliveryQueue::write_progress(Offset waiting_from, Offset seen_to) {
  const std::shared_ptr<storage::Log> log = partition_->shared_log();
  const auto epoch = log->leader_epochs().epoch_of(seen_to - 1);
  if (!epoch) co_return;
  const storage::DeliveryProgress progress{waiting_from, seen_to, *epoch};
  if (partition_->delivery_progress() == progress) co_return;
  partition_->set_delivery_progress(progress);
  (void)co_await runtime::write_file_atomically(
      log->environment().files(), path_of_progress(*log),
      storage::encode_delivery_progress(progress));  // without it, more is read
}

// --- delivery ---

// False after an error.
task<bool> DeliveryQueue::deliver_due() {
  DueRecords source(*partition_);
  while (!is_over_ && !must_begin_anew_) {
    const bool by_priority = has_priorities();
    if (by_priority && !has_demand_) co_return true;
    const std::vector<WaitingRecord> due =
        by_priority ? waiting_.take_most_urgent(now_ms(), std::min(count_at_once_, copied_on_demand))
                    : waiting_.take_due(now_ms(), count_at_once_);
    if (due.empty()) co_return true;
    for (std::span<const WaitingRecord> rest = due; !rest.empty();) {
      const std::span<const WaitingRecord> now = rest.first(std::min(rest.size(), count_at_once_));
      const auto records = co_await source.read(now);
      if (!records && records.error() == ErrorCode::message_too_large) {
        count_at_once_ = std::max<size_t>(now.size() / 16, 1);
        continue;
      }
      if (!records || !co_await append_copies(*records, source.codec())) {
        must_begin_anew_ = true;
        co_return false;
      }
      rest = rest.subspan(now.size());
      count_at_once_ = std::clamp<size_t>(copied_bytes * now.size() / (source.size_bytes() + 1), 1, copied_at_once);
      co_await runtime::yield();
    }
  }
  co_return true;
}

// After an error, only the log can tell whether the copies are there.
task<bool> DeliveryQueue::append_copies(std::span<const Record> records, protocol::Codec codec) {
  const storage::LogConfig& config = partition_->log().config();
  const size_t most_bytes = std::min(copied_bytes, static_cast<size_t>(std::max(config.max_message_bytes, 0)));
  while (!records.empty()) {
    Bytes batch;
    const auto make_batch = [&, now = now_ms(), delay_ms = std::max<int64_t>(partition_->delivery().delay_ms, 0),
                             wanted = config.codec.value_or(codec)] {
      protocol::BatchBuilder copies({.codec = wanted, .delivery_marks = protocol::delivered_bit});
      bool has_times = false;
      for (; !records.empty(); records = records.subspan(1)) {
        const Record& record = records.front();
        if (copies.count() > 0 && copies.uncompressed_size_bytes() + record.size_bytes > most_bytes) break;
        const delivery::RecordTimes times = delivery::read_times(record).value_or(delivery::RecordTimes{});
        const int64_t expiry_ms = times.expiry_ms(times.deliver_at_ms.value_or(record.timestamp_ms + delay_ms));
        if (expiry_ms <= now) continue;
        has_times = has_times || expiry_ms < INT64_MAX;
        append_copy(copies, record, expiry_ms, now);
      }
      if (copies.count() == 0) return;
      batch = copies.finish();
      if (has_times) protocol::patch_delivery_marks(batch, protocol::delivered_bit | protocol::timed_bit);
    };
    if (records.front().size_bytes > large_record_bytes)
      co_await partition_->log().environment().run_off_shard(make_batch);
    else
      make_batch();
    if (batch.empty()) co_return true;
    const auto end = co_await partition_->append_own(batch, leader_epoch_);
    if (!end) {
      if (partition_->leads(leader_epoch_))
        log_warning("{}-{}: cannot deliver records whose time has come, and will try again: {}", partition_->topic(),
                    partition_->index(), protocol::error_name(end.error()));
      co_return false;
    }
    copies_end_ = *end;
    has_demand_ = false;
  }
  co_return true;
}

}  // namespace moldau::coordinators
