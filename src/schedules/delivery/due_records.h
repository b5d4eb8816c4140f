// Converts batches of a schedule partition into batches for its target. These functions decompress and compress, but
// touch only their arguments, so they may run on any thread.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "protocol/batch_validation.h"
#include "protocol/record_batch.h"
#include "schedules/delivery/pending_records.h"

namespace moldau::delivery {

struct DeliveryOptions {
  // From the schedule topic:
  int64_t delay_ms = 0;
  int32_t priorities = 1;
  size_t batch_memory_bytes = 16 << 20;  // see protocol::max_decompressed_bytes
  // From the target topic:
  size_t max_batch_bytes = SIZE_MAX;
  bool needs_keys = false;
  std::optional<protocol::Codec> codec;  // null: keep the producer's codec
  friend bool operator==(const DeliveryOptions&, const DeliveryOptions&) = default;
};

// Checks at produce time that all records of a batch look deliverable. The batch must already have its log append time.
// Fails with INVALID_RECORD or MESSAGE_TOO_LARGE.
[[nodiscard]] result<void, protocol::BatchRejection> check_deliverable(ByteView batch, const DeliveryOptions& options);

// An offset range within one batch of any magic. Slices are passed in offset order.
struct BatchSlice {
  OffsetRange offsets;
  ByteView batch;
};

// Records that are retained but cannot currently be delivered.
struct UndeliverableRecords {
  OffsetSet offsets;
  std::string first_reason;  // why the first record is undeliverable; shown to operators

  void add(OffsetRange range, std::string_view reason);
  void add(const UndeliverableRecords& other);
};

// Each offset of the slices falls into exactly one of these categories.
struct ScheduledRecords {
  std::vector<PendingRange> pending;
  OffsetSet absent;  // offsets removed by an earlier compaction
  UndeliverableRecords undeliverable;
};
[[nodiscard]] ScheduledRecords read_scheduled_records(std::span<const BatchSlice> slices,
                                                      const DeliveryOptions& options);

struct DueBatch {
  Bytes bytes;        // producer id, epoch and sequence are not set yet
  OffsetSet offsets;  // source offsets in the schedule partition
};

// Collects due records and batches them in the order of PendingRecords::take_due().
class DueRecords {
 public:
  static constexpr size_t max_bytes = 4 << 20;  // may be exceeded by a single record

  // `is_retry` means that the records were previously sent as one batch. That batch must be rebuilt with the same
  // sequence range, even if some of its records have expired since.
  DueRecords(DeliveryOptions options, int64_t now_ms, bool is_retry)
      : options_(options), now_ms_(now_ms), is_retry_(is_retry) {}

  // Adds the records in `slices`, skipping unreadable records. Stops once is_over_budget() is true.
  void add(std::span<const BatchSlice> slices);
  [[nodiscard]] bool is_over_budget() const { return is_over_budget_; }
  [[nodiscard]] size_t count() const { return buffered_records_.size(); }
  [[nodiscard]] size_t size_bytes() const { return contents_.size(); }
  [[nodiscard]] const OffsetSet& expired() const { return expired_; }
  // Whether build() should run off the shard.
  [[nodiscard]] bool is_expensive() const { return size_bytes() > (uses_compression_ ? 32 << 10 : 1 << 20); }
  [[nodiscard]] std::vector<DueBatch> build();

 private:
  struct BufferedRecord {
    int64_t due_ms;
    int64_t offset;
    uint32_t position;  // in contents_
    uint32_t size_bytes;
    int32_t priority;
    protocol::Codec codec;
  };

  DeliveryOptions options_;
  int64_t now_ms_;
  bool is_retry_;
  std::vector<BufferedRecord> buffered_records_;
  protocol::Writer contents_;  // the records as they will be delivered
  OffsetSet expired_;
  bool uses_compression_ = false;
  bool is_over_budget_ = false;
};

// Returns the schedule partition offsets of the records in a delivered batch.
[[nodiscard]] OffsetSet source_offsets(ByteView batch, size_t max_record_bytes);

}  // namespace moldau::delivery
