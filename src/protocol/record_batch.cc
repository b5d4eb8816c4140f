#include "protocol/record_batch.h"

#include <fmt/format.h>

#include <limits>

#include "base/assert.h"
#include "base/crc32c.h"
#include "protocol/decompressed_bytes.h"
#include "protocol/reader.h"

namespace moldau::protocol {

namespace {

constexpr size_t leader_epoch_offset = 12;
constexpr size_t magic_offset = 16;
constexpr size_t crc_offset = 17;
constexpr size_t attributes_offset = 21;  // the CRC covers everything from here on
constexpr size_t max_timestamp_offset = 35;
constexpr int32_t min_batch_length = 14;  // the length of an empty magic 0 message
constexpr int16_t known_attributes = 0x7f;

BatchError error(BatchError::Reason reason, std::string message) { return {reason, std::move(message)}; }

}  // namespace

int32_t advance_sequence(int32_t sequence, int32_t increment) {
  constexpr int64_t sequences = int64_t{1} << 31;
  return static_cast<int32_t>((int64_t{sequence} + increment) % sequences);
}

int32_t RecordBatchHeader::last_sequence() const {
  return base_sequence == -1 ? -1 : advance_sequence(base_sequence, last_offset_delta);
}

RecordBatchHeader read_batch_header(ByteView batch) {
  MOLDAU_ASSERT(batch.size() >= record_batch_header_bytes);
  const std::byte* data = batch.data();
  RecordBatchHeader header;
  header.base_offset = Offset(load_be<int64_t>(data));
  header.length = load_be<int32_t>(data + 8);
  header.leader_epoch = LeaderEpoch(load_be<int32_t>(data + leader_epoch_offset));
  header.magic = load_be<int8_t>(data + magic_offset);
  header.crc = load_be<uint32_t>(data + crc_offset);
  header.attributes = load_be<int16_t>(data + attributes_offset);
  header.last_offset_delta = load_be<int32_t>(data + 23);
  header.base_timestamp_ms = load_be<int64_t>(data + 27);
  header.max_timestamp_ms = load_be<int64_t>(data + max_timestamp_offset);
  header.producer_id = ProducerId(load_be<int64_t>(data + 43));
  header.producer_epoch = ProducerEpoch(load_be<int16_t>(data + 51));
  header.base_sequence = load_be<int32_t>(data + 53);
  header.count = load_be<int32_t>(data + 57);
  return header;
}

void write_batch_header(MutableByteView batch, const RecordBatchHeader& header) {
  MOLDAU_ASSERT(batch.size() >= record_batch_header_bytes);
  std::byte* data = batch.data();
  store_be(data, header.base_offset.value());
  store_be(data + 8, header.length);
  store_be(data + leader_epoch_offset, header.leader_epoch.value());
  store_be(data + magic_offset, header.magic);
  store_be(data + crc_offset, header.crc);
  store_be(data + attributes_offset, header.attributes);
  store_be(data + 23, header.last_offset_delta);
  store_be(data + 27, header.base_timestamp_ms);
  store_be(data + max_timestamp_offset, header.max_timestamp_ms);
  store_be(data + 43, header.producer_id.value());
  store_be(data + 51, header.producer_epoch.value());
  store_be(data + 53, header.base_sequence);
  store_be(data + 57, header.count);
}

uint32_t batch_crc(ByteView batch) {
  MOLDAU_ASSERT(batch.size() >= record_batch_header_bytes);
  return crc32c(batch.subspan(attributes_offset));
}

bool is_batch_crc_valid(ByteView batch) { return batch_crc(batch) == load_be<uint32_t>(batch.data() + crc_offset); }

void patch_base_offset(MutableByteView batch, Offset base_offset) {
  MOLDAU_ASSERT(batch.size() >= record_batch_header_bytes);
  store_be(batch.data(), base_offset.value());
}

void patch_leader_epoch(MutableByteView batch, LeaderEpoch epoch) {
  MOLDAU_ASSERT(batch.size() >= record_batch_header_bytes);
  store_be(batch.data() + leader_epoch_offset, epoch.value());
}

void patch_timestamp(MutableByteView batch, TimestampType type, int64_t max_timestamp_ms) {
  const RecordBatchHeader header = read_batch_header(batch);
  if (header.timestamp_type() == type && header.max_timestamp_ms == max_timestamp_ms) return;
  auto attributes = static_cast<int16_t>(header.attributes & known_attributes & ~log_append_time_bit);
  if (type == TimestampType::log_append_time) attributes |= log_append_time_bit;
  store_be(batch.data() + attributes_offset, attributes);
  store_be(batch.data() + max_timestamp_offset, max_timestamp_ms);
  store_be(batch.data() + crc_offset, batch_crc(batch));
}

result<std::optional<BatchBytes>, BatchError> BatchCursor::next() {
  const ByteView rest = bytes_.subspan(position_);
  if (rest.size() < batch_overhead_bytes) return std::nullopt;
  const auto length = load_be<int32_t>(rest.data() + 8);
  if (length < min_batch_length)
    return fail(error(BatchError::Reason::too_short,
                      fmt::format("a batch has length {}, but the minimum is {}", length, min_batch_length)));
  if (rest.size() < batch_up_to_magic_bytes) return std::nullopt;
  const auto magic = load_be<int8_t>(rest.data() + magic_offset);
  if (magic < 0 || magic > 2)
    return fail(error(BatchError::Reason::unknown_magic, fmt::format("a batch has unknown magic {}", magic)));
  const size_t size = static_cast<size_t>(length) + batch_overhead_bytes;
  if (rest.size() < size) return std::nullopt;
  if (magic == 2 && size < record_batch_header_bytes)
    return fail(
        error(BatchError::Reason::too_short, fmt::format("a batch of {} bytes is shorter than its header", size)));
  position_ += size;
  return BatchBytes{rest.first(size), magic, Offset(load_be<int64_t>(rest.data()))};
}

RecordIterator::RecordIterator(ByteView batch, size_t max_bytes, int32_t max_record_bytes)
    : header_(read_batch_header(batch)),
      rest_(batch.subspan(record_batch_header_bytes)),
      max_record_bytes_(max_record_bytes) {
  const auto codec = header_.codec();
  if (codec && *codec != Codec::none && header_.count > 0)
    decompressed_ = std::make_unique<DecompressedBytes>(*codec, rest_, max_bytes);
}

RecordIterator::~RecordIterator() = default;
RecordIterator::RecordIterator(RecordIterator&&) noexcept = default;
RecordIterator& RecordIterator::operator=(RecordIterator&&) noexcept = default;

result<const Record*, BatchError> RecordIterator::next() {
  if (header_.count < 0)
    return fail(error(BatchError::Reason::malformed, fmt::format("the batch has a record count of {}", header_.count)));
  if (read_count_ == header_.count) return nullptr;
  if (!header_.codec())
    return fail(error(BatchError::Reason::unknown_codec,
                      fmt::format("the batch has unknown compression codec {}", header_.attributes & codec_mask)));
  if (decompressed_) {
    MOLDAU_CHECK(read_compressed());
  } else {
    MOLDAU_CHECK(read_record(rest_, record_));
  }
  if (++read_count_ == header_.count) MOLDAU_CHECK(check_no_trailing_bytes());

  record_.offset = Offset(wrapping_sum(header_.base_offset.value(), record_.offset_delta));
  record_.timestamp_ms = header_.timestamp_type() == TimestampType::log_append_time
                             ? header_.max_timestamp_ms
                             : wrapping_sum(header_.base_timestamp_ms, record_.timestamp_delta);
  return &record_;
}

result<void, BatchError> RecordIterator::read_compressed() {
  constexpr size_t max_prefix_bytes = 5;
  MOLDAU_TRY(const ByteView front, decompressed_->peek(max_prefix_bytes));
  Reader prefix(front);
  const int32_t length = prefix.varint();
  if (prefix.failed() || length < 0)
    return fail(error(BatchError::Reason::malformed, "the decompressed data ends before the last record"));
  MOLDAU_CHECK(check_record_size(length, max_record_bytes_));
  const size_t size = prefix.position() + static_cast<size_t>(length);
  MOLDAU_TRY(ByteView record_bytes, decompressed_->peek(size));
  MOLDAU_CHECK(read_record(record_bytes, record_));
  decompressed_->consume(size);
  return {};
}

result<void, BatchError> RecordIterator::check_no_trailing_bytes() {
  if (!decompressed_) {
    if (rest_.empty()) return {};
  } else {
    MOLDAU_TRY(const bool at_end, decompressed_->is_exhausted());
    if (at_end) return {};
  }
  return fail(error(BatchError::Reason::malformed, "the batch has extra bytes after its last record"));
}

}  // namespace moldau::protocol
