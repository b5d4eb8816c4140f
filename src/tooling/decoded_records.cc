#include "tooling/decoded_records.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>

#include "base/human_readable.h"
#include "client/fetcher.h"
#include "serde/kafka_types.h"
#include "tooling/internal_records.h"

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

// A long of 2^24 or more begins like a frame. If no schema confirms the frame, the long is the likelier reading.
void prefer_long(serde::Decoded& decoded, ByteView bytes) {
  if (bytes.size() != 8 || !decoded.id || !decoded.json.empty() || !decoded.format.empty() ||
      decoded.payload.size() == 8)
    return;
  if (!decoded.error.empty()) decoded.error += ". It may be a long instead";
  decoded.id.reset();
  decoded.payload = bytes;
}

// Leaves a record alone that is too large, or not what its topic should hold.
void decode_internal(const serde::RecordCodec& codec, RecordDecoder decoder, const client::FetchedRecord& record,
                     DecodedRecord& decoded) {
  constexpr size_t max_expansion = 32;
  if (record.key_bytes() + record.value_bytes() > codec.options().max_bytes / max_expansion) return;
  const auto view_of = [](const std::optional<Bytes>& bytes) {
    return bytes ? std::optional<ByteView>(*bytes) : std::nullopt;
  };
  const boost::json::object json = decode_record_to_json(decoder, view_of(record.key), view_of(record.value));
  if (!json.contains("type")) return;
  const auto set = [&json](serde::Decoded& field, const char* member) {
    if (json.contains(member) && !json.at(member).is_null())
      field = {.json = to_utf8(boost::json::serialize(json.at(member))),
               .format = "internal",
               .type = std::string(json.at("type").as_string())};
  };
  set(decoded.key, "key");
  set(decoded.value, json.contains("data") ? "data" : "value");
  decoded.is_internal = true;
}

}  // namespace

const serde::Decoded& DecodedRecord::header(size_t index) const {
  static const serde::Decoded undecoded;
  return index < headers.size() ? headers[index] : undecoded;
}

result<void, std::string> RecordTypes::add_header(std::string_view text) {
  const size_t equals = text.rfind('=');
  if (equals == std::string_view::npos || serde::find_kafka_type(text.substr(equals + 1)).empty())
    return fail(fmt::format("'{}' is not NAME=TYPE, where the type is {}", printable(text), serde::kafka_type_names));
  headers[std::string(text.substr(0, equals))] = text.substr(equals + 1);
  return {};
}

DecodedRecord decode_record(serde::RecordCodec& codec, std::string_view topic, const client::FetchedRecord& record,
                            const RecordTypes& types) {
  using enum serde::Side;
  DecodedRecord decoded;
  if (const RecordDecoder decoder = decoder_for(topic); decoder != RecordDecoder::none) {
    decode_internal(codec, decoder, record, decoded);
    return decoded;
  }
  if (record.key) {
    decoded.key = codec.decode(topic, key, *record.key, record.headers, record.omitted_key_bytes, types.key);
    prefer_long(decoded.key, *record.key);
  }
  if (record.value) {
    decoded.value = codec.decode(topic, value, *record.value, record.headers, record.omitted_value_bytes, types.value);
    prefer_long(decoded.value, *record.value);
  }
  constexpr size_t max_typed_headers = 1000;
  for (size_t i = 0; i < std::min(record.headers.size(), max_typed_headers); ++i) {
    const auto& [name, bytes] = record.headers[i];
    const auto chosen = types.headers.find(name);
    const std::string_view type = chosen != types.headers.end() ? chosen->second : serde::type_of_known_header(name);
    if (type.empty() || !bytes) continue;
    serde::Decoded header = serde::decode_as(type, *bytes);
    if (chosen == types.headers.end() && !header.error.empty()) continue;
    decoded.headers.resize(i);
    decoded.headers.push_back(std::move(header));
  }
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
  if (!guess) return printable(as_text(bytes));
  return (guess->starts_with('{') ? "[Protobuf?] " : "[long?] ") + *guess;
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
