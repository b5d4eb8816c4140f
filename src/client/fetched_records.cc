#include "client/fetched_records.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/human_readable.h"
#include "client/record_stream.h"
#include "protocol/legacy_batch.h"

namespace moldau::client {

namespace {

constexpr int16_t abort_marker = 0;
// A compressed batch with magic 0 or 1 must be decompressed in full. Its decompressed size is limited to this value or
// field_max_bytes, whichever is larger.
constexpr size_t legacy_batch_max_bytes = 4 << 20;

// Copies at most `max_bytes` of `view` into `field`, and returns the number of bytes omitted.
uint32_t copy_field(const std::optional<ByteView>& view, size_t max_bytes, std::optional<Bytes>& field) {
  if (!view) return 0;
  field = to_bytes(view->first(std::min(view->size(), max_bytes)));
  return static_cast<uint32_t>(view->size() - field->size());
}

Error corrupt_batch_error(const TopicPartition& partition, int64_t offset, const std::string& reason) {
  return {.kind = Error::Kind::malformed,
          .code = protocol::ErrorCode::corrupt_message,
          .message = fmt::format("{}-{}: the batch at offset {} is corrupt: {}", partition.topic, partition.partition,
                                 offset, reason),
          .advice = "Check the broker's files with: moldau log verify DIRECTORY, or skip past the batch with --offset"};
}

// Tracks which producers are inside an aborted transaction while scanning batches in offset order. The broker returns
// aborted records too, so a read_committed consumer must drop them itself, from the transaction's first offset to its
// abort marker (KIP-98).
class AbortedProducers {
 public:
  explicit AbortedProducers(const protocol::FetchResponse::PartitionData& data) {
    if (!data.aborted_transactions) return;
    for (const auto& transaction : *data.aborted_transactions)
      pending_transactions_.emplace_back(transaction.first_offset, transaction.producer_id);
    std::ranges::sort(pending_transactions_, std::greater<>{});
  }
  void advance_to(int64_t last_offset) {
    while (!pending_transactions_.empty() && pending_transactions_.back().first <= last_offset) {
      aborted_.insert(pending_transactions_.back().second);
      pending_transactions_.pop_back();
    }
  }
  void on_abort_marker(int64_t producer_id) { aborted_.erase(producer_id); }
  [[nodiscard]] bool contains(int64_t producer_id) const { return aborted_.contains(producer_id); }

 private:
  std::vector<std::pair<int64_t, int64_t>> pending_transactions_;  // (first offset, producer id), in descending order
  std::set<int64_t> aborted_;
};

// The limit on decompression buffers in low-memory mode, which the console uses. A node with little memory rejects
// batches that need larger buffers.
constexpr size_t preview_buffer_max_bytes = 24 << 20;

bool is_abort_marker(const FetchedRecord& record) {
  return record.key && record.key->size() >= 4 && load_be<int16_t>(record.key->data() + 2) == abort_marker;
}

}  // namespace

FetchOptions for_preview(FetchOptions options, size_t field_max_bytes) {
  options.max_bytes = std::min(options.max_bytes, 4 << 20);
  options.poll_max_bytes = 2 << 20;
  options.field_max_bytes = field_max_bytes;
  options.truncate_fields = true;
  options.low_memory = true;
  return options;
}

struct PartitionDecoder::State {
  FetchOptions options;
  FetchedPartition fetched;  // has records only during decode()
  AbortedProducers aborted;
  ByteView batches;                    // starts at the first unfinished batch
  std::optional<RecordStream> stream;  // reads the first batch in `batches`
  size_t remaining_bytes = 0;          // budget left in the current decode() call
  bool is_done = false;

  [[nodiscard]] bool should_continue() const { return !is_done && remaining_bytes > 0; }

  void fail_with(Error error) {
    fetched.error = std::move(error);
    is_done = true;
  }

  void decode_batch() {
    const auto batch = protocol::BatchCursor(batches).next();
    if (!batch) return fail_with(corrupt_batch_error(fetched.partition, fetched.next_offset, batch.error().message));
    if (!*batch) {
      is_done = true;
      return;
    }
    const ByteView bytes = (*batch)->bytes;
    if (!((*batch)->magic < 2 ? decode_legacy(bytes) : decode_v2(bytes))) return;
    stream.reset();
    batches = batches.subspan(bytes.size());
    is_done = is_done || batches.empty();
  }

  // decode_legacy() and decode_v2() return whether the batch has been fully consumed.
  bool decode_legacy(ByteView bytes) {
    const auto legacy = protocol::read_legacy_batch(bytes, std::max(legacy_batch_max_bytes, options.field_max_bytes));
    if (!legacy || legacy->records_error || !legacy->is_crc_valid) {
      fail_with(corrupt_batch_error(fetched.partition, fetched.next_offset,
                                    !legacy                 ? legacy.error().message
                                    : legacy->records_error ? legacy->records_error->message
                                                            : "wrong CRC"));
      return false;
    }
    for (const auto& legacy_record : legacy->records) {
      if (legacy_record.offset.value() < fetched.next_offset) continue;
      if (!should_continue()) return false;
      FetchedRecord record{.offset = legacy_record.offset.value(),
                           .timestamp_ms = legacy_record.timestamp_ms,
                           .timestamp_type = legacy->timestamp_type};
      record.omitted_key_bytes = copy_field(legacy_record.key, options.field_max_bytes, record.key);
      record.omitted_value_bytes = copy_field(legacy_record.value, options.field_max_bytes, record.value);
      add(std::move(record), legacy_record.size_bytes);
    }
    return !fetched.error;
  }

  bool decode_v2(ByteView bytes) {
    const protocol::RecordBatchHeader header = protocol::read_batch_header(bytes);
    if (!stream) {
      if (header.last_offset().value() < fetched.next_offset) return true;
      if (!protocol::is_batch_crc_valid(bytes)) {
        fail_with(corrupt_batch_error(fetched.partition, header.base_offset.value(), "wrong CRC"));
        return false;
      }
      aborted.advance_to(header.last_offset().value());
      const bool is_aborted = options.isolation == Isolation::read_committed && header.is_transactional() &&
                              aborted.contains(header.producer_id.value());
      if (!is_aborted || header.is_control())
        stream.emplace(bytes, options.low_memory ? preview_buffer_max_bytes : SIZE_MAX);
    }
    if (stream && !decode_stream()) return false;
    fetched.next_offset = header.next_offset().value();
    return true;
  }

  bool decode_stream() {
    const protocol::RecordBatchHeader& header = stream->header();
    while (stream->has_next()) {
      if (!should_continue()) return false;
      FetchedRecord record;
      const size_t size_bytes = stream->next(record, fetched.next_offset, options.field_max_bytes);
      if (stream->corruption() || record.offset < fetched.next_offset) continue;
      if (!header.is_control())
        add(std::move(record), size_bytes);
      else if (is_abort_marker(record))
        aborted.on_abort_marker(header.producer_id.value());
    }
    if (stream->corruption())
      fail_with(corrupt_batch_error(fetched.partition, header.base_offset.value(), *stream->corruption()));
    return !fetched.error;
  }

  // Bytes omitted by truncation also count against the budget, because decompressing them took time.
  void add(FetchedRecord&& record, size_t size_bytes) {
    const bool is_truncated =
        record.omitted_key_bytes > 0 || record.omitted_value_bytes > 0 || record.omitted_headers > 0;
    if (is_truncated && !options.truncate_fields) return fail_with(record_too_large_error(record));
    const size_t cost = sizeof record + size_bytes + record.headers.capacity() * sizeof(record.headers.front());
    remaining_bytes -= std::min(cost, remaining_bytes);
    fetched.next_offset = protocol::wrapping_sum(record.offset, 1);
    fetched.records.push_back(std::move(record));
    is_done = options.first_record_only;
  }

  [[nodiscard]] Error record_too_large_error(const FetchedRecord& record) const {
    return {
        .kind = Error::Kind::invalid,
        .code = protocol::ErrorCode::message_too_large,
        .message = fmt::format("{}-{}: the record at offset {} is too large: key, value and headers are each limited "
                               "to {}, with at most {} headers",
                               fetched.partition.topic, fetched.partition.partition, record.offset,
                               format_size(options.field_max_bytes), format_count(max_record_headers)),
        .advice = "The command line accepts larger records than the console, and can skip past a record with --offset"};
  }
};

PartitionDecoder::PartitionDecoder(const protocol::FetchResponse::PartitionData& data, TopicPartition partition,
                                   int64_t offset, const FetchOptions& options)
    : state_(new State{.options = options,
                       .fetched = {.partition = std::move(partition),
                                   .next_offset = offset,
                                   .high_watermark = data.high_watermark,
                                   .last_stable_offset = data.last_stable_offset,
                                   .log_start_offset = data.log_start_offset},
                       .aborted = AbortedProducers(data),
                       .batches = data.records.bytes}) {}
PartitionDecoder::PartitionDecoder(PartitionDecoder&&) noexcept = default;
PartitionDecoder::~PartitionDecoder() = default;

bool PartitionDecoder::is_done() const { return state_->is_done; }
const TopicPartition& PartitionDecoder::partition() const { return state_->fetched.partition; }
int64_t PartitionDecoder::next_offset() const { return state_->fetched.next_offset; }

FetchedPartition PartitionDecoder::decode(size_t& remaining_bytes) {
  State& state = *state_;
  state.remaining_bytes = remaining_bytes;
  while (state.should_continue()) state.decode_batch();
  remaining_bytes = state.remaining_bytes;
  if (state.options.low_memory) state.stream.reset();
  std::vector<FetchedRecord> records = std::exchange(state.fetched.records, {});
  FetchedPartition fetched = state.fetched;
  fetched.records = std::move(records);
  return fetched;
}

FetchedPartition decode_partition(const protocol::FetchResponse::PartitionData& data, TopicPartition partition,
                                  int64_t offset, Isolation isolation) {
  size_t unlimited = SIZE_MAX;
  return PartitionDecoder(data, std::move(partition), offset, {.isolation = isolation}).decode(unlimited);
}

}  // namespace moldau::client
