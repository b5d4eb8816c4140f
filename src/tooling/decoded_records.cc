#include "tooling/decoded_records.h"

#include <fmt/format.h>

#include "base/human_readable.h"
#include "client/fetcher.h"

namespace moldau::tooling {

namespace {

client::task<std::optional<client::FetchedRecord>> fetch_quoted_record(client::Cluster& cluster,
                                                                       const doctor::QuotedRecord& quoted) {
  client::Fetcher fetcher(cluster, client::for_preview({.partition_max_bytes = 64 << 10, .first_record_only = true}));
  fetcher.assign({quoted.topic, quoted.partition}, quoted.offset);
  auto fetched = co_await fetcher.poll(0);
  if (!fetched || fetched->empty() || fetched->front().records.empty()) co_return std::nullopt;
  client::FetchedRecord& record = fetched->front().records.front();
  if (record.offset != quoted.offset) co_return std::nullopt;
  co_return std::move(record);
}

void describe_side(std::vector<std::string>& lines, std::string_view side, const serde::Decoded& decoded) {
  constexpr size_t max_evidence_bytes = 500;
  if (!decoded.json.empty())
    lines.push_back(fmt::format("Its {}, decoded: {}", side, shortened(decoded.json, max_evidence_bytes)));
  else if (!decoded.error.empty())
    lines.push_back(fmt::format("Its {} cannot be decoded: {}", side, decoded.error));
  else if (decoded.id)
    lines.push_back(fmt::format("Its {} seems to have the schema {}, which a schema registry could decode: {}", side,
                                decoded.id->to_string(),
                                shortened(readable_text(decoded, decoded.payload), max_evidence_bytes)));
}

}  // namespace

DecodedRecord decode_record(serde::RecordCodec& codec, std::string_view topic, const client::FetchedRecord& record) {
  using enum serde::Side;
  DecodedRecord decoded;
  if (record.key) decoded.key = codec.decode(topic, key, *record.key, record.headers, record.omitted_key_bytes);
  if (record.value)
    decoded.value = codec.decode(topic, value, *record.value, record.headers, record.omitted_value_bytes);
  return decoded;
}

client::task<void> run_with_codec(runtime::Environment& environment, const serde::RecordCodec& codec,
                                  runtime::Job work) {
  if (codec.options().has_schemas())
    co_await environment.run_off_shard(std::move(work));
  else
    work();
}

std::string readable_text(const serde::Decoded& decoded, ByteView bytes) {
  if (!decoded.json.empty()) return decoded.json;
  const std::optional<std::string> guess = serde::guess_json(decoded);
  if (decoded.id)
    return fmt::format("[schema {}] {}", decoded.id->to_string(), guess ? *guess : printable(as_text(decoded.payload)));
  return guess ? "[Protobuf?] " + *guess : printable(as_text(bytes));
}

std::string shortened(std::string text, size_t max_bytes) {
  if (text.size() <= max_bytes) return text;
  while (max_bytes > 0 && (text[max_bytes] & 0xC0) == 0x80) --max_bytes;
  text.resize(max_bytes);
  return text + "...";
}

client::task<void> add_decoded_evidence(client::Cluster& cluster, serde::RecordCodec& codec,
                                        std::vector<doctor::Finding>& findings) {
  constexpr int max_records = 20;
  constexpr int64_t time_limit_ms = 10'000;
  const int64_t deadline_ms = cluster.environment().uptime_ms() + time_limit_ms;
  int count = 0;
  for (doctor::Finding& finding : findings) {
    if (!finding.record) continue;
    if (++count > max_records || cluster.environment().uptime_ms() > deadline_ms) break;
    const std::optional<client::FetchedRecord> record = co_await fetch_quoted_record(cluster, *finding.record);
    if (!record) continue;
    std::vector<std::string> lines;
    co_await run_with_codec(cluster.environment(), codec, [&] {
      const DecodedRecord decoded = decode_record(codec, finding.subject.topic, *record);
      describe_side(lines, "key", decoded.key);
      describe_side(lines, "value", decoded.value);
    });
    const auto quote = finding.evidence.begin() + static_cast<ptrdiff_t>(finding.record->evidence_index);
    finding.evidence.insert(quote + 1, lines.begin(), lines.end());
  }
}

}  // namespace moldau::tooling
