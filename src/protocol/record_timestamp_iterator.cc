#include "protocol/record_timestamp_iterator.h"

#include <algorithm>

#include "protocol/decompressed_bytes.h"
#include "protocol/reader.h"

namespace moldau::protocol {

static constexpr size_t max_record_prefix_bytes = 5 + 1 + 10 + 5;  // length, attributes, timestamp, offset

RecordTimestampIterator::RecordTimestampIterator(ByteView batch)
    : header_(read_batch_header(batch)), uncompressed_(batch) {
  const auto codec = header_.codec();
  if (codec && *codec != Codec::none && header_.count > 0)
    decompressed_ =
        std::make_unique<DecompressedBytes>(*codec, batch.subspan(record_batch_header_bytes), decompressed_max_bytes);
}

RecordTimestampIterator::~RecordTimestampIterator() = default;

result<std::optional<OffsetAndTimestamp>, BatchError> RecordTimestampIterator::next() {
  if (decompressed_) return next_compressed();
  MOLDAU_TRY(const Record* record, uncompressed_.next());
  if (record == nullptr) return std::nullopt;
  return OffsetAndTimestamp{record->offset, record->timestamp_ms};
}

result<std::optional<OffsetAndTimestamp>, BatchError> RecordTimestampIterator::next_compressed() {
  if (read_count_ >= header_.count) return std::nullopt;
  ++read_count_;
  MOLDAU_TRY(const ByteView front, decompressed_->peek(max_record_prefix_bytes));
  Reader reader(front);
  const int32_t length = reader.varint();
  const size_t size = reader.position() + static_cast<size_t>(std::max(length, 0));
  (void)reader.int8();
  const int64_t timestamp_delta = reader.varlong();
  const int32_t offset_delta = reader.varint();
  if (reader.failed() || reader.position() > size)
    return fail(BatchError{BatchError::Reason::malformed, "the decompressed data ends before the last record"});
  MOLDAU_TRY(const bool is_complete, decompressed_->skip(size));
  if (!is_complete)
    return fail(BatchError{BatchError::Reason::malformed, "the decompressed data ends inside a record"});
  return OffsetAndTimestamp{Offset(wrapping_sum(header_.base_offset.value(), offset_delta)),
                            header_.timestamp_type() == TimestampType::log_append_time
                                ? header_.max_timestamp_ms
                                : wrapping_sum(header_.base_timestamp_ms, timestamp_delta)};
}

}  // namespace moldau::protocol
