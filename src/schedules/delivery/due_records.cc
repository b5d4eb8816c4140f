#include "schedules/delivery/due_records.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "base/assert.h"
#include "protocol/batch_builder.h"
#include "protocol/delivery_headers.h"
#include "protocol/legacy_batch.h"
#include "schedules/delivery/record_times.h"

namespace moldau::delivery {

using protocol::BatchRejection;
using protocol::Codec;
using protocol::ErrorCode;
using protocol::Record;
using protocol::RecordBatchHeader;

namespace {

constexpr std::string_view missing_key = "the record has no key, but the target is compacted";

// Reads records from slices, decoding each batch only once.
class SliceReader {
 public:
  explicit SliceReader(size_t memory_bytes) : memory_bytes_(memory_bytes) {}

  // Returns the first record of the slice at or after offset `from`, or null if there is none.
  result<const Record*, protocol::BatchError> seek(const BatchSlice& slice, int64_t from) {
    if (from >= slice.offsets.end) return nullptr;
    if (slice.batch.data() != batch_) open(slice.batch);
    while (current_ && *current_ != nullptr && (*current_)->offset.value() < from) read((*current_)->offset + 1);
    if (current_ && *current_ != nullptr && (*current_)->offset.value() >= slice.offsets.end) return nullptr;
    return current_;
  }
  [[nodiscard]] const RecordBatchHeader& header() const { return records_->header(); }

 private:
  void open(ByteView batch) {
    batch_ = batch.data();
    records_.reset();
    if (protocol::read_header_any_magic(batch).magic < 2) {
      auto converted = protocol::convert_legacy_batch(batch, memory_bytes_);
      if (!converted) {
        current_ = fail(std::move(converted.error()));
        return;
      }
      batch = converted_ = std::move(*converted);
    }
    records_.emplace(batch, protocol::max_decompressed_bytes(protocol::read_batch_header(batch), memory_bytes_));
    read(header().base_offset);
  }
  // Delivery identifies records by offset, so validate each record's offset here. Kafka validates offset deltas only in
  // compressed batches.
  void read(Offset min_offset) {
    current_ = records_->next();
    if (!current_ || *current_ == nullptr) return;
    const Offset max_offset = header().count > header().last_offset_delta ? min_offset : header().last_offset();
    if ((*current_)->offset < min_offset || (*current_)->offset > max_offset)
      current_ = fail(protocol::BatchError{protocol::BatchError::Reason::malformed,
                                           "the offset deltas in the batch are not consecutive from 0"});
  }

  size_t memory_bytes_;
  const std::byte* batch_ = nullptr;
  Bytes converted_;
  std::optional<protocol::RecordIterator> records_;
  result<const Record*, protocol::BatchError> current_ = nullptr;
};

result<RecordTimes, std::string> effective_times(const Record& record, const DeliveryOptions& options) {
  auto times = read_times(record.headers, record.timestamp_ms, options.delay_ms);
  if (times) times->priority = std::min(times->priority, options.priorities - 1);
  return times;
}

// Writes the record in its delivered form. `headers` is scratch space.
void write_delivered_record(protocol::Writer& out, const Record& record, const RecordBatchHeader& batch,
                            int64_t expiry_ms, protocol::HeadersBuilder& headers) {
  constexpr std::string_view replaced[] = {protocol::deliver_after_header,  protocol::deliver_at_header,
                                           protocol::expire_after_header,   protocol::expire_at_header,
                                           protocol::delayed_offset_header, protocol::delayed_timestamp_header};
  const auto add_number = [&headers](std::string_view key, int64_t number) {
    const fmt::format_int text(number);
    headers.add({key, as_bytes(std::string_view(text.data(), text.size()))});
  };
  headers.clear();
  for (const protocol::RecordHeader& header : record.headers)
    if (std::ranges::find(replaced, header.key) == std::end(replaced)) headers.add(header);
  if (expiry_ms != never_ms) add_number(protocol::expire_at_header, expiry_ms);
  add_number(protocol::delayed_offset_header, record.offset.value());
  // With LogAppendTime, consumers do not see the producer's timestamps, but the batch still stores them.
  add_number(protocol::delayed_timestamp_header,
             protocol::wrapping_sum(batch.base_timestamp_ms, record.timestamp_delta));
  protocol::write_record(out, 0, 0, record.key, record.value, headers.headers());
}

// Checks that the delivered record would fit in a target batch. Applies only to uncompressed deliveries, because a
// record's compressed size is not known until it is delivered.
result<void, BatchRejection> check_delivered_size(const Record& record, const RecordBatchHeader& batch,
                                                  int64_t expiry_ms, const DeliveryOptions& options) {
  constexpr size_t max_added_bytes = 256;
  if (record.size_bytes + max_added_bytes <= options.max_batch_bytes) return {};
  if ((options.codec ? options.codec : batch.codec()) != Codec::none) return {};
  protocol::Writer copy = protocol::Writer::counting();
  protocol::HeadersBuilder headers;
  write_delivered_record(copy, record, batch, expiry_ms, headers);
  const size_t size_bytes = copy.size() + protocol::record_batch_header_bytes;
  if (size_bytes <= options.max_batch_bytes) return {};
  return fail(BatchRejection{ErrorCode::message_too_large,
                             fmt::format("a record would be {} bytes in the target of this schedule topic, which "
                                         "exceeds its limit of {}. Raise the target's max.message.bytes",
                                         size_bytes, options.max_batch_bytes)});
}

}  // namespace

result<void, BatchRejection> check_deliverable(ByteView batch, const DeliveryOptions& options) {
  constexpr size_t max_errors = 1000;
  const RecordBatchHeader header = protocol::read_batch_header(batch);
  const BatchSlice whole{{header.base_offset.value(), header.next_offset().value()}, batch};
  SliceReader reader(options.batch_memory_bytes);
  std::vector<protocol::RecordError> errors;
  for (int32_t index = 0; errors.size() < max_errors; ++index) {
    const auto record = reader.seek(whole, whole.offsets.first + index);
    if (!record && record.error().reason == protocol::BatchError::Reason::too_large)
      return fail(BatchRejection{ErrorCode::message_too_large,
                                 fmt::format("a compressed batch in a schedule topic may use at most {} bytes of "
                                             "memory when decompressed. Send smaller batches",
                                             options.batch_memory_bytes)});
    if (!record) return fail(BatchRejection{ErrorCode::invalid_record, record.error().message});
    if (*record == nullptr) break;
    const auto times = effective_times(**record, options);
    if (!times)
      errors.push_back({index, times.error()});
    else if (options.needs_keys && !(*record)->key)
      errors.push_back({index, std::string(missing_key)});
    else
      MOLDAU_CHECK(check_delivered_size(**record, header, times->expiry_ms, options));
  }
  if (errors.empty()) return {};
  return fail(
      BatchRejection{ErrorCode::invalid_record, "the batch has records that cannot be delivered", std::move(errors)});
}

void UndeliverableRecords::add(OffsetRange range, std::string_view reason) {
  if (offsets.empty()) first_reason = fmt::format("offset {}: {}", range.first, reason);
  offsets.add(range);
}

void UndeliverableRecords::add(const UndeliverableRecords& other) {
  if (offsets.empty()) first_reason = other.first_reason;
  offsets.add(other.offsets);
}

ScheduledRecords read_scheduled_records(std::span<const BatchSlice> slices, const DeliveryOptions& options) {
  ScheduledRecords found;
  SliceReader reader(options.batch_memory_bytes);
  for (const BatchSlice& slice : slices)
    for (OffsetRange rest = slice.offsets; !rest.empty();) {
      const auto record = reader.seek(slice, rest.first);
      if (!record) {
        found.undeliverable.add(rest, record.error().message);
        break;
      }
      const int64_t offset = *record == nullptr ? rest.end : (*record)->offset.value();
      found.absent.add({rest.first, offset});
      if (*record == nullptr) break;
      rest.first = offset + 1;
      const auto times = effective_times(**record, options);
      PendingRange* const last = found.pending.empty() ? nullptr : &found.pending.back();
      if (!times)
        found.undeliverable.add({offset, offset + 1}, times.error());
      else if (options.needs_keys && !(*record)->key)
        found.undeliverable.add({offset, offset + 1}, missing_key);
      else if (last != nullptr && last->offsets.end == offset && last->due_ms == times->due_ms &&
               last->priority == times->priority)
        ++last->offsets.end;
      else
        found.pending.push_back({{offset, offset + 1}, times->due_ms, times->priority});
    }
  return found;
}

void DueRecords::add(std::span<const BatchSlice> slices) {
  SliceReader reader(options_.batch_memory_bytes);
  protocol::HeadersBuilder headers;
  for (const BatchSlice& slice : slices)
    for (int64_t offset = slice.offsets.first;; ++offset) {
      const Record* const record = reader.seek(slice, offset).value_or(nullptr);
      if (record == nullptr) break;
      offset = record->offset.value();
      const auto times = effective_times(*record, options_);
      if (!times) continue;
      if (times->expiry_ms <= now_ms_ && !is_retry_) {
        expired_.add({offset, offset + 1});
        continue;
      }
      const size_t position = contents_.size();
      is_over_budget_ = position > 0 && position + record->size_bytes > max_bytes;
      if (is_over_budget_) return;
      if (record->size_bytes > max_bytes) contents_.reserve(record->size_bytes + 256);
      write_delivered_record(contents_, *record, reader.header(), times->expiry_ms, headers);
      const Codec codec = options_.codec.value_or(reader.header().codec().value_or(Codec::none));
      uses_compression_ = uses_compression_ || codec != Codec::none;
      buffered_records_.push_back({times->due_ms, offset, static_cast<uint32_t>(position),
                                   static_cast<uint32_t>(contents_.size() - position), times->priority, codec});
    }
}

std::vector<DueBatch> DueRecords::build() {
  constexpr size_t max_offset_delta_bytes = 4;
  const auto delivery_order = [](const BufferedRecord& buffered) {
    return std::tuple(-buffered.priority, buffered.due_ms, buffered.offset);
  };
  if (!std::ranges::is_sorted(buffered_records_, {}, delivery_order))
    std::ranges::sort(buffered_records_, {}, delivery_order);
  const size_t max_batch_bytes = is_retry_ ? SIZE_MAX : std::min<size_t>(options_.max_batch_bytes, 512 << 10);
  std::vector<DueBatch> batches;
  for (auto buffered = buffered_records_.begin(); buffered != buffered_records_.end();) {
    DueBatch& batch = batches.emplace_back();
    protocol::BatchBuilder builder({.codec = buffered->codec});
    do {
      ByteView encoded = contents_.view().subspan(buffered->position, buffered->size_bytes);
      Record record{.offset = builder.next_offset(), .timestamp_ms = now_ms_};
      const auto read = protocol::read_record(encoded, record);
      MOLDAU_ASSERT(read.has_value());
      builder.append_record(record);
      batch.offsets.add({buffered->offset, buffered->offset + 1});
    } while (++buffered != buffered_records_.end() &&
             builder.uncompressed_size_bytes() + buffered->size_bytes + max_offset_delta_bytes <= max_batch_bytes);
    batch.bytes = builder.finish();
    if (uses_compression_) batch.bytes.shrink_to_fit();
  }
  return batches;
}

OffsetSet source_offsets(ByteView batch, size_t max_record_bytes) {
  OffsetSet offsets;
  protocol::RecordIterator records(batch, max_record_bytes + DueRecords::max_bytes);
  for (auto record = records.next(); record && *record != nullptr; record = records.next())
    if (const auto offset = protocol::find_numeric_header((*record)->headers, protocol::delayed_offset_header);
        offset && *offset < INT64_MAX)
      offsets.add({*offset, *offset + 1});
  return offsets;
}

}  // namespace moldau::delivery
