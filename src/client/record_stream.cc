#include "client/record_stream.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/reader.h"

namespace moldau::client {

static constexpr size_t varlong_max_bytes = 10;
static constexpr size_t reserved_field_max_bytes = 16 << 20;  // larger fields are allocated as data is read

RecordStream::RecordStream(ByteView batch, size_t max_buffer_bytes)
    : header_(protocol::read_batch_header(batch)), remaining_records_(header_.count) {
  const ByteView records = batch.subspan(protocol::record_batch_header_bytes);
  const auto codec = header_.codec();
  if (header_.count < 0)
    set_corruption(fmt::format("the batch has a record count of {}", header_.count));
  else if (header_.count > 0 && !codec)
    set_corruption(
        fmt::format("the batch has unknown compression codec {}", header_.attributes & protocol::codec_mask));
  else if (header_.count > 0 && *codec != protocol::Codec::none)
    decompressed_.emplace(*codec, records, size_t{INT32_MAX}, max_buffer_bytes);
  else
    window_ = records;
}

size_t RecordStream::next(FetchedRecord& record, int64_t first_offset, size_t field_max_bytes) {
  MOLDAU_ASSERT(has_next());
  remaining_bytes_ = varlong_max_bytes;
  const int64_t length = read_varlong();
  if (length < 0 || length > INT32_MAX) set_corruption("a record has an invalid length");
  if (corruption_) return 0;
  remaining_bytes_ = static_cast<size_t>(length);
  read_bytes(1, nullptr);  // attributes: none are defined
  const int64_t timestamp_delta = read_varlong();
  record.offset = protocol::wrapping_sum(header_.base_offset.value(), read_varlong());
  if (record.offset < first_offset) field_max_bytes = 0;
  record.timestamp_type = header_.timestamp_type();
  record.timestamp_ms = record.timestamp_type == protocol::TimestampType::log_append_time
                            ? header_.max_timestamp_ms
                            : protocol::wrapping_sum(header_.base_timestamp_ms, timestamp_delta);
  record.has_producer_id = header_.has_producer_id();
  record.is_transactional = header_.is_transactional();
  record.omitted_key_bytes = read_field(record.key, field_max_bytes);
  record.omitted_value_bytes = read_field(record.value, field_max_bytes);
  read_headers(record, field_max_bytes);
  if (record.omitted_headers == 0 && remaining_bytes_ > 0) set_corruption("a record is longer than its fields");
  read_bytes(remaining_bytes_, nullptr);
  if (--remaining_records_ == 0) check_no_trailing_bytes();
  return static_cast<size_t>(length);
}

void RecordStream::read_headers(FetchedRecord& record, size_t max_bytes) {
  constexpr size_t overhead_bytes = sizeof(record.headers.front());
  const int64_t count = read_varlong();
  if (count < 0 || count > INT32_MAX) return set_corruption("a record has an invalid header count");
  while (std::ssize(record.headers) < count && record.headers.size() < max_record_headers &&
         max_bytes >= overhead_bytes) {
    max_bytes -= overhead_bytes;
    std::optional<Bytes> name;
    std::optional<Bytes> value;
    if (read_field(name, max_bytes) > 0) break;
    if (!name) return set_corruption("a record has malformed headers");
    max_bytes -= name->size();
    if (read_field(value, max_bytes) > 0) break;
    max_bytes -= value ? value->size() : 0;
    record.headers.emplace_back(std::string(as_text(*name)), std::move(value));
  }
  record.omitted_headers = static_cast<uint32_t>(count - std::ssize(record.headers));
}

uint32_t RecordStream::read_field(std::optional<Bytes>& field, size_t max_bytes) {
  const int64_t length = read_varlong();
  if (corruption_ || length < 0) return 0;
  const size_t bytes_to_keep = std::min(static_cast<size_t>(length), max_bytes);
  field.emplace().reserve(std::min({bytes_to_keep, remaining_bytes_, reserved_field_max_bytes}));
  read_bytes(bytes_to_keep, &*field);
  read_bytes(static_cast<size_t>(length) - bytes_to_keep, nullptr);
  return static_cast<uint32_t>(static_cast<size_t>(length) - bytes_to_keep);
}

// Also reads varints, which have the same encoding.
int64_t RecordStream::read_varlong() {
  if (window_.size() < varlong_max_bytes) fill(varlong_max_bytes);
  protocol::Reader reader(window_.first(std::min(window_.size(), remaining_bytes_)));
  const int64_t number = reader.varlong();
  if (reader.failed()) {
    set_corruption("a record is truncated in the middle of a field");
    return 0;
  }
  window_ = window_.subspan(reader.position());
  remaining_bytes_ -= reader.position();
  return number;
}

void RecordStream::read_bytes(size_t count, Bytes* into) {
  if (count > remaining_bytes_) return set_corruption("a record's fields exceed its length");
  remaining_bytes_ -= count;
  while (count > 0) {
    if (window_.empty()) fill(1);
    if (window_.empty()) return set_corruption("a record extends beyond the end of the batch");
    const ByteView chunk = window_.first(std::min(count, window_.size()));
    if (into != nullptr) into->insert(into->end(), chunk.begin(), chunk.end());
    window_ = window_.subspan(chunk.size());
    count -= chunk.size();
  }
}

void RecordStream::fill(size_t count) {
  if (!decompressed_ || corruption_) return;
  decompressed_->consume(peeked_bytes_ - window_.size());
  const auto peeked = decompressed_->peek(count);
  if (!peeked) return set_corruption(peeked.error().message);
  window_ = *peeked;
  peeked_bytes_ = window_.size();
}

void RecordStream::check_no_trailing_bytes() {
  fill(1);
  if (!window_.empty()) set_corruption("the batch has extra bytes after its last record");
}

void RecordStream::set_corruption(std::string reason) {
  if (!corruption_) corruption_ = std::move(reason);
  window_ = {};
}

}  // namespace moldau::client
