// Builds a v2 batch record by record, with any codec. Used by coordinators, the controller, clients and tests.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "base/bytes.h"
#include "base/ids.h"
#include "protocol/compression.h"
#include "protocol/record_batch.h"
#include "protocol/writer.h"

namespace moldau::protocol {

struct BatchOptions {
  Codec codec = Codec::none;
  std::optional<int> level = std::nullopt;
  Offset base_offset{0};
  LeaderEpoch leader_epoch = no_leader_epoch;
  // With log_append_time, all records have the timestamp `log_append_time_ms`.
  TimestampType timestamp_type = TimestampType::create_time;
  int64_t log_append_time_ms = no_timestamp_ms;
  ProducerId producer_id = no_producer_id;
  ProducerEpoch producer_epoch = no_producer_epoch;
  int32_t base_sequence = -1;
  bool is_transactional = false;
  bool is_control = false;
  std::optional<int64_t> delete_horizon_ms = std::nullopt;
};

class BatchBuilder {
 public:
  explicit BatchBuilder(BatchOptions options);

  // Appends a record at the next offset.
  void append(int64_t timestamp_ms, std::optional<ByteView> key, std::optional<ByteView> value,
              std::span<const RecordHeader> headers = {});
  // Appends a record at `offset`. Offsets must increase; gaps, such as those left by compaction, are allowed.
  void append_at(Offset offset, int64_t timestamp_ms, std::optional<ByteView> key, std::optional<ByteView> value,
                 std::span<const RecordHeader> headers = {});

  // Appends an existing record at its own offset, which must be at least next_offset().
  void append_record(const Record& record);
  [[nodiscard]] Offset next_offset() const { return last_offset_ + 1; }

  [[nodiscard]] int32_t count() const { return count_; }
  // The size of the finished batch without compression.
  [[nodiscard]] size_t uncompressed_size_bytes() const { return records_.size(); }
  // Returns the complete batch. Do not use the builder afterwards.
  [[nodiscard]] Bytes finish();

 private:
  BatchOptions options_;
  Writer records_;  // space for the batch header, then the uncompressed records
  Offset last_offset_;
  int64_t base_timestamp_ms_ = no_timestamp_ms;
  int64_t max_timestamp_ms_ = no_timestamp_ms;
  int32_t count_ = 0;
};

}  // namespace moldau::protocol
