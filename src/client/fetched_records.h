// Decodes Fetch responses into records: the result types, the caller's limits, and PartitionDecoder, which decodes one
// partition of a response incrementally. Does no I/O and is not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/offsets.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/record_batch.h"

namespace moldau::client {

struct FetchOptions {
  Isolation isolation = Isolation::read_uncommitted;
  int32_t min_bytes = 1;
  int32_t max_bytes = 50 << 20;           // per response
  int32_t partition_max_bytes = 1 << 20;  // a larger first batch is still returned in full
  // A poll stops after the record that reaches this limit, counting decompressed bytes and per-record overhead.
  size_t poll_max_bytes = 16 << 20;
  // The size limit for each of a record's key, value and combined headers. The header count is limited to
  // `max_record_headers`.
  size_t field_max_bytes = 1 << 30;
  bool truncate_fields = false;    // truncate oversized fields instead of failing the partition
  bool first_record_only = false;  // decode only one record per partition in each response
  // If set, the fetcher holds only one response at a time, and frees the decompressor between polls, because its window
  // may take many megabytes. This is slower: leaders are queried sequentially, and a batch that spans several polls is
  // decompressed from the start each time.
  bool low_memory = false;
};

inline constexpr size_t max_record_headers = 100'000;
inline constexpr size_t preview_field_max_bytes = 1 << 20;

// Adjusts `options` for previewing records, which may happen inside a broker process. In addition to one Fetch
// response, a poll then needs at most 2 MiB plus three times `field_max_bytes` of memory, regardless of the record
// sizes.
[[nodiscard]] FetchOptions for_preview(FetchOptions options, size_t field_max_bytes = preview_field_max_bytes);

struct FetchedRecord {
  int64_t offset = -1;
  int64_t timestamp_ms = -1;
  protocol::TimestampType timestamp_type = protocol::TimestampType::create_time;
  std::optional<Bytes> key;
  std::optional<Bytes> value;
  std::vector<std::pair<std::string, std::optional<Bytes>>> headers;
  bool is_transactional = false;
  bool has_producer_id = false;  // written by an idempotent or transactional producer
  // How much FetchOptions::truncate_fields removed from the end of each field. A header is either kept or omitted,
  // never truncated.
  uint32_t omitted_key_bytes = 0;
  uint32_t omitted_value_bytes = 0;
  uint32_t omitted_headers = 0;

  // The key and value sizes before truncation; 0 for a null key or value.
  [[nodiscard]] size_t key_bytes() const { return (key ? key->size() : 0) + omitted_key_bytes; }
  [[nodiscard]] size_t value_bytes() const { return (value ? value->size() : 0) + omitted_value_bytes; }
};

struct FetchedPartition {
  TopicPartition partition;
  std::vector<FetchedRecord> records;
  int64_t next_offset = -1;  // where the next poll continues
  int64_t high_watermark = -1;
  int64_t last_stable_offset = -1;
  int64_t log_start_offset = -1;
  int32_t broker_id = -1;      // the responding broker, or -1
  std::optional<Error> error;  // occurred at `next_offset`; earlier records are valid
};

class PartitionDecoder {
 public:
  // Decodes the records at or after `offset` that the isolation level allows. The bytes of `data.records` must outlive
  // the decoder.
  PartitionDecoder(const protocol::FetchResponse::PartitionData& data, TopicPartition partition, int64_t offset,
                   const FetchOptions& options);
  PartitionDecoder(PartitionDecoder&&) noexcept;
  ~PartitionDecoder();

  // Returns the next records and subtracts their memory cost from `remaining_bytes`. Stops when `remaining_bytes`
  // reaches 0 or no records are left. Sets the result's `error` on a corrupt batch, and on an oversized record unless
  // truncation is enabled.
  [[nodiscard]] FetchedPartition decode(size_t& remaining_bytes);
  [[nodiscard]] bool is_done() const;
  [[nodiscard]] const TopicPartition& partition() const;
  [[nodiscard]] int64_t next_offset() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// Decodes all of the partition's records in one call, without a memory limit.
[[nodiscard]] FetchedPartition decode_partition(const protocol::FetchResponse::PartitionData& data,
                                                TopicPartition partition, int64_t offset, Isolation isolation);

}  // namespace moldau::client
