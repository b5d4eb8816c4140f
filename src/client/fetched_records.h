// From the bytes of a Fetch response to records: what a caller gets, the limits that it sets, and PartitionDecoder,
// which decodes one partition of a response piece by piece. No I/O; any one thread.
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
  int32_t max_bytes = 50 << 20;           // of one response
  int32_t partition_max_bytes = 1 << 20;  // a larger first batch still comes whole
  // A poll ends with the record that reaches this, counting decompressed bytes and the records' own structures.
  size_t poll_max_bytes = 16 << 20;
  // Of a record's key, of its value, and of its headers together. No record has more than `max_record_headers`.
  size_t field_max_bytes = 1 << 30;
  bool truncates = false;          // what exceeds these limits is omitted; otherwise it is the partition's error
  bool first_record_only = false;  // of each partition of a response
  // Holds one response at a time, and no decompressor between polls, whose window may take many megabytes. Slower:
  // leaders are asked in turn, and a batch that takes several polls is decompressed from its start in each.
  bool saves_memory = false;
};

inline constexpr size_t max_record_headers = 100'000;
inline constexpr size_t preview_field_max_bytes = 1 << 20;

// `options` for a caller that only looks at records, perhaps inside a node. Besides one response, a poll then needs at
// most 2 MiB and three times `field_max_bytes`, whatever the records are.
[[nodiscard]] FetchOptions for_preview(FetchOptions options, size_t field_max_bytes = preview_field_max_bytes);

struct FetchedRecord {
  int64_t offset = -1;
  int64_t timestamp_ms = -1;
  protocol::TimestampType timestamp_type = protocol::TimestampType::create_time;
  std::optional<Bytes> key;
  std::optional<Bytes> value;
  std::vector<std::pair<std::string, std::optional<Bytes>>> headers;
  bool has_producer_id = false;  // written by an idempotent or transactional producer
  // What FetchOptions::truncates has cut from the end of each. A header is whole or missing.
  uint32_t omitted_key_bytes = 0;
  uint32_t omitted_value_bytes = 0;
  uint32_t omitted_headers = 0;

  // As they were written; 0 for null.
  [[nodiscard]] size_t key_bytes() const { return (key ? key->size() : 0) + omitted_key_bytes; }
  [[nodiscard]] size_t value_bytes() const { return (value ? value->size() : 0) + omitted_value_bytes; }
};

struct FetchedPartition {
  TopicPartition partition;
  std::vector<FetchedRecord> records;
  int64_t next_offset = -1;  // where the next poll goes on
  int64_t high_watermark = -1;
  int64_t last_stable_offset = -1;
  int64_t log_start_offset = -1;
  int32_t broker_id = -1;      // that answered; -1: none did
  std::optional<Error> error;  // at `next_offset`; what came before it was read
};

class PartitionDecoder {
 public:
  // Decodes the records from `offset` on that the isolation level allows. The bytes of `data.records` must outlive it.
  PartitionDecoder(const protocol::FetchResponse::PartitionData& data, TopicPartition partition, int64_t offset,
                   const FetchOptions& options);
  PartitionDecoder(PartitionDecoder&&) noexcept;
  ~PartitionDecoder();

  // Returns the next records and takes their cost from `left_bytes`, until that is 0 or the decoder is done. Sets
  // `error` at a damaged batch, and at a record beyond the limits unless the options truncate it.
  [[nodiscard]] FetchedPartition decode(size_t& left_bytes);
  [[nodiscard]] bool is_done() const;
  [[nodiscard]] const TopicPartition& partition() const;
  [[nodiscard]] int64_t next_offset() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// Decodes all records of the partition at once, however much memory they take.
[[nodiscard]] FetchedPartition read_fetched(const protocol::FetchResponse::PartitionData& data,
                                            TopicPartition partition, int64_t offset, Isolation isolation);

}  // namespace moldau::client
