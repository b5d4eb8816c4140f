#include "delivery/record_times.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <tuple>

#include "base/mutant.h"

namespace moldau::delivery {

using protocol::ErrorCode;
using protocol::Record;
using protocol::RecordHeader;

namespace {

constexpr std::string_view common_prefix = "moldau.";

// Null for a header that is none of ours.
result<std::optional<int64_t>, std::string> read_number(const RecordHeader& header) {
  constexpr std::string_view known[] = {deliver_after_header, deliver_at_header, expire_after_header, expire_at_header,
                                        priority_header};
  if (std::ranges::find(known, header.key) == std::end(known)) return std::nullopt;
  const std::string_view text = header.value ? as_text(*header.value) : std::string_view();
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size())
    return fail(fmt::format("header {} is not a number in decimal text", header.key));
  if (number < 0) return fail(fmt::format("header {} is negative: {}", header.key, number));
  return number;
}

int64_t later(int64_t timestamp_ms, int64_t by_ms) {
  int64_t sum = 0;
  return __builtin_add_overflow(timestamp_ms, by_ms, &sum) ? INT64_MAX : sum;
}

}  // namespace

int64_t RecordTimes::expiry_ms(int64_t since_ms) const {
  if (expire_at_ms) return *expire_at_ms;
  return expire_after_ms ? later(since_ms, *expire_after_ms) : INT64_MAX;
}

result<RecordTimes, std::string> read_times(const Record& record) {
  RecordTimes times;
  if (record.headers.size() == 0) return times;
  for (const RecordHeader& header : record.headers) {
    if (!header.key.starts_with(common_prefix)) continue;
    MOLDAU_TRY(const std::optional<int64_t> number, read_number(header));
    if (!number) continue;
    if (header.key == deliver_after_header)
      times.deliver_at_ms = later(record.timestamp_ms, *number);
    else if (header.key == deliver_at_header)
      times.deliver_at_ms = *number;
    else if (header.key == expire_after_header)
      std::tie(times.expire_after_ms, times.expire_at_ms) = std::tuple(number, std::nullopt);
    else if (header.key == expire_at_header)
      std::tie(times.expire_at_ms, times.expire_after_ms) = std::tuple(number, std::nullopt);
    else
      times.priority = static_cast<int32_t>(std::min<int64_t>(*number, INT32_MAX));
  }
  return times;
}

bool takes_long(ByteView batch) { return protocol::read_batch_header(batch).codec() != protocol::Codec::none; }

result<void, protocol::BatchRejection> mark_times(MutableByteView batch, const DeliveryTerms& terms) {
  if (batch.size() < protocol::record_batch_header_bytes || !protocol::is_batch_crc_right(batch)) return {};
  int16_t marks = terms.topic_delay_ms > 0 || terms.priorities > 1 ? protocol::delayed_bit : int16_t{0};
  std::vector<protocol::RecordError> errors;
  constexpr size_t max_errors = 1000;
  size_t max_bytes = protocol::max_decompressed_bytes(protocol::read_batch_header(batch), terms.batch_memory_bytes);
  if (MOLDAU_MUTANT("held-batch-unbounded")) max_bytes = protocol::decompressed_max_bytes;
  protocol::RecordIterator records(batch, max_bytes);
  for (int32_t index = 0; errors.size() < max_errors; ++index) {
    const auto record = records.next();
    if (!record && record.error().reason == protocol::BatchError::Reason::too_large)
      return fail(protocol::BatchRejection{
          ErrorCode::message_too_large,
          fmt::format("a compressed batch in a topic with delivery times may take {} bytes of memory when it is "
                      "decompressed. Send smaller batches",
                      terms.batch_memory_bytes)});
    if (!record) return {};
    if (*record == nullptr) break;
    // Records are told apart by their offsets. Kafka checks these only in compressed batches.
    if ((*record)->offset_delta != index)
      return fail(protocol::BatchRejection{ErrorCode::invalid_record,
                                           "the offsets in the batch do not count from 0 in steps of one"});
    protocol::Record written = **record;
    if (terms.sets_timestamps) written.timestamp_ms = terms.now_ms;
    const auto times = read_times(written);
    if (!times) {
      errors.push_back({index, times.error()});
      continue;
    }
    if (times->deliver_at_ms || times->expire_at_ms || times->expire_after_ms) marks |= protocol::timed_bit;
    const int64_t due_ms = times->deliver_at_ms.value_or(later(written.timestamp_ms, terms.topic_delay_ms));
    const bool waits = terms.topic_delay_ms > 0 || times->deliver_at_ms;
    if (waits && terms.retention_ms >= 0 && due_ms > later(terms.now_ms, terms.retention_ms))
      errors.push_back({index, fmt::format("the record would wait for {} ms, longer than retention.ms={} allows",
                                           due_ms - terms.now_ms, terms.retention_ms)});
  }
  if (!errors.empty())
    return fail(
        protocol::BatchRejection{ErrorCode::invalid_record, "invalid delivery or expiry time", std::move(errors)});
  protocol::patch_delivery_marks(batch, marks);
  return {};
}

}  // namespace moldau::delivery
