// Record batches (magic 2): the header, iteration over batches and their records, and the header fields that a leader
// may change in place. docs/internals/record-batch.md describes the layout.
//
// A batch has the same format on the wire, in memory and on disk, so it is never re-encoded. BatchCursor also handles
// batches of magic 0 and 1 from old data directories; protocol/legacy_batch.h reads their records.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "protocol/batch_error.h"
#include "protocol/compression.h"
#include "protocol/record.h"

namespace moldau::protocol {

inline constexpr size_t batch_overhead_bytes = 12;       // base offset and length field, not counted in the length
inline constexpr size_t batch_up_to_magic_bytes = 17;    // the minimum needed to determine a batch's format
inline constexpr size_t record_batch_header_bytes = 61;  // v2 header size, including base offset and length
inline constexpr int64_t no_timestamp_ms = -1;

enum class TimestampType : int8_t { none = -1, create_time = 0, log_append_time = 1 };

// Bits of `attributes`.
inline constexpr int16_t codec_mask = 0x07;
inline constexpr int16_t log_append_time_bit = 0x08;
inline constexpr int16_t transactional_bit = 0x10;
inline constexpr int16_t control_bit = 0x20;
inline constexpr int16_t delete_horizon_bit = 0x40;

// Adds untrusted numbers from a batch. Overflow wraps around, as in Kafka.
[[nodiscard]] constexpr int64_t wrapping_sum(int64_t a, int64_t b) {
  return static_cast<int64_t>(static_cast<uint64_t>(a) + static_cast<uint64_t>(b));
}

struct RecordBatchHeader {
  Offset base_offset;
  int32_t length = 0;  // the number of bytes after this field
  LeaderEpoch leader_epoch = no_leader_epoch;
  int8_t magic = 2;
  uint32_t crc = 0;
  int16_t attributes = 0;
  int32_t last_offset_delta = 0;
  int64_t base_timestamp_ms = no_timestamp_ms;  // holds the delete horizon if delete_horizon_bit is set (KIP-534)
  int64_t max_timestamp_ms = no_timestamp_ms;
  ProducerId producer_id = no_producer_id;
  ProducerEpoch producer_epoch = no_producer_epoch;
  int32_t base_sequence = -1;
  int32_t count = 0;

  [[nodiscard]] size_t size_bytes() const { return static_cast<size_t>(length) + batch_overhead_bytes; }
  [[nodiscard]] Offset last_offset() const { return Offset(wrapping_sum(base_offset.value(), last_offset_delta)); }
  [[nodiscard]] Offset next_offset() const { return Offset(wrapping_sum(last_offset().value(), 1)); }
  [[nodiscard]] bool is_transactional() const { return (attributes & transactional_bit) != 0; }
  [[nodiscard]] bool is_control() const { return (attributes & control_bit) != 0; }
  [[nodiscard]] bool has_producer_id() const { return producer_id > no_producer_id; }
  [[nodiscard]] TimestampType timestamp_type() const {
    return (attributes & log_append_time_bit) != 0 ? TimestampType::log_append_time : TimestampType::create_time;
  }
  [[nodiscard]] std::optional<Codec> codec() const { return codec_of_attributes(attributes); }
  [[nodiscard]] std::optional<int64_t> delete_horizon_ms() const {
    return (attributes & delete_horizon_bit) != 0 ? std::optional(base_timestamp_ms) : std::nullopt;
  }
  // The sequence number of the last record; -1 if there is none. Sequence numbers wrap from 2^31 - 1 to 0.
  [[nodiscard]] int32_t last_sequence() const;
};

// Adds `increment` to a sequence number, which wraps from 2^31 - 1 to 0.
[[nodiscard]] int32_t advance_sequence(int32_t sequence, int32_t increment);

// `batch` must hold at least record_batch_header_bytes.
[[nodiscard]] RecordBatchHeader read_batch_header(ByteView batch);
// Writes all header fields as given; `crc` and `length` are not recomputed.
void write_batch_header(MutableByteView batch, const RecordBatchHeader& header);

// The CRC-32C of a v2 batch, which covers everything from the attributes on.
[[nodiscard]] uint32_t batch_crc(ByteView batch);
[[nodiscard]] bool is_batch_crc_valid(ByteView batch);

// Update the base offset or the partition leader epoch in place. The CRC does not cover these fields, so it stays
// valid.
void patch_base_offset(MutableByteView batch, Offset base_offset);
void patch_leader_epoch(MutableByteView batch, LeaderEpoch epoch);
// Sets the timestamp type and max timestamp in place. If either changes, also clears the reserved attribute bits, as
// Kafka does, and updates the CRC.
void patch_timestamp(MutableByteView batch, TimestampType type, int64_t max_timestamp_ms);

// One framed batch of any magic. Its contents are not validated.
struct BatchBytes {
  ByteView bytes;
  int8_t magic = 2;
  Offset base_offset;  // the first eight bytes; in a compressed v0 or v1 batch, the offset of its last record
};

// Iterates over consecutive batches in `bytes`. A truncated batch at the end is not an error: iteration stops, and
// position() is the start of the truncated batch.
class BatchCursor {
 public:
  explicit BatchCursor(ByteView bytes) : bytes_(bytes) {}
  // Returns the next batch, or null at the end. Checks that a v2 batch is at least as long as its header, but does not
  // verify the CRC.
  [[nodiscard]] result<std::optional<BatchBytes>, BatchError> next();
  [[nodiscard]] size_t position() const { return position_; }

 private:
  ByteView bytes_;
  size_t position_ = 0;
};

inline constexpr size_t decompressed_max_bytes = 0x7fffffff;

// The maximum decompressed size of a batch whose records, plus about 100 bytes of overhead each, must fit in
// `memory_bytes`. For code that holds all records of a batch in memory.
[[nodiscard]] constexpr size_t max_decompressed_bytes(const RecordBatchHeader& header, size_t memory_bytes) {
  constexpr size_t bytes_per_record = 96;
  const size_t bookkeeping_bytes = header.count > 0 ? static_cast<size_t>(header.count) * bytes_per_record : 0;
  return memory_bytes > bookkeeping_bytes ? memory_bytes - bookkeeping_bytes : 0;
}

// Iterates over the records of one v2 batch with a complete header. Does not verify the CRC. Holds only one
// decompressed record at a time.
class RecordIterator {
 public:
  // `batch` must outlive the iterator. Decompresses at most `max_bytes`.
  explicit RecordIterator(ByteView batch, size_t max_bytes = decompressed_max_bytes,
                          int32_t max_record_bytes = INT32_MAX);
  ~RecordIterator();
  RecordIterator(RecordIterator&&) noexcept;
  RecordIterator& operator=(RecordIterator&&) noexcept;

  // Returns the next record, valid until the next call, or null after the last one. Returns an error instead of the
  // last record if any bytes follow it.
  [[nodiscard]] result<const Record*, BatchError> next();
  [[nodiscard]] const RecordBatchHeader& header() const { return header_; }

 private:
  [[nodiscard]] result<void, BatchError> read_compressed();
  [[nodiscard]] result<void, BatchError> check_no_trailing_bytes();

  RecordBatchHeader header_;
  ByteView rest_;  // only for uncompressed batches
  std::unique_ptr<class DecompressedBytes> decompressed_;
  int32_t max_record_bytes_;
  Record record_;
  int32_t read_count_ = 0;
};

}  // namespace moldau::protocol
