#include "fuzz/batches.h"

#include "protocol/batch_builder.h"
#include "protocol/delivery_headers.h"
#include "schedules/delivery/record_times.h"

namespace moldau::sim::fuzz {

using protocol::Codec;

// Returns the uncompressed records for a batch of the given kind, and sets `count` to their number.
static Bytes uncompressed_records(std::string_view kind, int32_t& count) {
  const bool is_huge = kind.starts_with("huge-");
  const size_t size_bytes = is_huge ? 200 << 20 : 14 << 20;
  protocol::Writer writer;
  const auto add = [&](int32_t offset_delta, ByteView value, protocol::RecordHeaders headers = {}) {
    protocol::write_record(writer, 0, offset_delta, as_bytes(count % 2 == 0 ? "a" : "b"), value, headers);
    ++count;
  };
  protocol::HeadersBuilder delay_header;
  delay_header.add(
      {protocol::deliver_after_header, as_bytes(kind == "times-largest" ? "9223372036854775807" : "1000")});
  if (kind.ends_with("value")) {
    add(0, Bytes(size_bytes), delay_header.headers());
  } else if (kind.ends_with("headers")) {
    const Bytes empty_headers(is_huge ? size_bytes / 4 : size_bytes);  // an empty header is two zero bytes
    add(0, {}, {empty_headers, static_cast<uint32_t>(empty_headers.size() / 2)});
  } else if (kind.ends_with("records")) {
    while (count < (is_huge ? 1'000'000 : 100'000)) add(count, {});
  } else if (kind.starts_with("times")) {
    while (count < 20'000) add(count, {}, count % 2 == 0 ? delay_header.headers() : protocol::RecordHeaders());
  } else {
    const int32_t step = kind == "offsets-repeat" ? 0 : kind == "offsets-leap" ? -400'000'000 : 1;
    while (count < 5)
      add(count == 4 && step < 0 ? INT32_MAX : count * step, as_bytes("value"),
          count == 2 ? delay_header.headers() : protocol::RecordHeaders());
  }
  return writer.take();
}

Bytes make_batch(std::string_view kind, bool is_transactional, const Values& variables, int64_t now_ms,
                 runtime::simulated::Random& random) {
  protocol::RecordBatchHeader header{.base_offset = Offset(0), .base_timestamp_ms = now_ms, .max_timestamp_ms = now_ms};
  const Bytes records = uncompressed_records(kind, header.count);
  const Codec codec = kind.starts_with("offsets") ? Codec::none  // Kafka accepts odd deltas only uncompressed
                      : records.size() > 20 << 20 ? Codec::zstd
                      : records.size() > 1000     ? static_cast<Codec>(random.between(1, 4))
                                                  : static_cast<Codec>(random.between(0, 4));
  const Bytes payload = protocol::compress(codec, records, codec == Codec::gzip ? std::optional(1) : std::nullopt);
  header.attributes = static_cast<int16_t>(codec);
  if (is_transactional) {
    header.attributes |= protocol::transactional_bit;
    header.producer_id = ProducerId(std::stoll(variables.at("producerId")));
    header.producer_epoch = ProducerEpoch(static_cast<int16_t>(std::stoi(variables.at("producerEpoch"))));
    header.base_sequence = 0;
  }
  header.last_offset_delta = header.count - 1;
  Bytes batch(protocol::record_batch_header_bytes);
  batch.insert(batch.end(), payload.begin(), payload.end());
  header.length = static_cast<int32_t>(batch.size() - protocol::batch_overhead_bytes);
  protocol::write_batch_header(batch, header);
  header.crc = protocol::batch_crc(batch);
  protocol::write_batch_header(batch, header);
  return batch;
}

}  // namespace moldau::sim::fuzz
