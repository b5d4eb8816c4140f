#include "tooling/record_format.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/human_readable.h"
#include "serde/json_text.h"

namespace moldau::tooling {

namespace {

constexpr std::string_view placeholder_codes = "tpoTIkvhKV";

void append_field(std::string& text, const std::optional<Bytes>& bytes, const serde::Decoded& decoded,
                  bool is_for_terminal) {
  if (decoded.format == "string" && !decoded.json.empty())
    text += is_for_terminal ? printable(as_text(*bytes)) : std::string(as_text(*bytes));
  else if (decoded.format == "uuid" && !decoded.json.empty())
    text += decoded.json.substr(1, decoded.json.size() - 2);
  else if (!decoded.json.empty())
    text += decoded.json;
  else if (bytes && is_for_terminal)
    text += readable_text(decoded, *bytes);
  else if (bytes)
    text += as_text(*bytes);
}

std::string headers_text(const client::FetchedRecord& record, const DecodedRecord& decoded) {
  std::string text;
  for (size_t i = 0; const auto& [name, value] : record.headers) {
    const std::string& json = decoded.header(i++).json;
    text += fmt::format("{}{}={}", text.empty() ? "" : ",", name,
                        !json.empty() ? json
                        : value       ? as_text(*value)
                                      : "null");
  }
  return text;
}

// Appends the member `name` with the decoded JSON, the text or null, or else `name`_base64; then what else is known.
void append_json_field(std::string& json, std::string_view name, const std::optional<Bytes>& bytes,
                       const serde::Decoded& decoded) {
  const auto begin = [&json, name](std::string_view suffix) -> std::string& {
    return json.append(",\"").append(name).append(suffix).append("\":");
  };
  if (!bytes)
    begin("") += "null";
  else if (!decoded.json.empty())
    begin("") += decoded.json;
  else if (is_utf8(as_text(*bytes)))
    append_json_string(begin(""), as_text(*bytes));
  else
    serde::append_base64(begin("_base64"), *bytes);
  if (const std::string schema = serde::describe_schema(decoded); !schema.empty()) begin("_schema") += schema;
  if (!decoded.error.empty()) append_json_string(begin("_error"), to_utf8(decoded.error));
  if (decoded.json.empty())
    if (const auto guess = serde::guess_json(decoded)) begin("_guess") += *guess;
}

std::string json_text(const client::TopicPartition& partition, const client::FetchedRecord& record,
                      const DecodedRecord& decoded) {
  std::string json = R"({"topic":)";
  append_json_string(json, to_utf8(partition.topic));
  json += fmt::format(R"(,"partition":{},"offset":{},"timestamp":{})", partition.partition, record.offset,
                      record.timestamp_ms);
  if (record.timestamp_type == protocol::TimestampType::log_append_time)
    json += R"(,"timestamp_type":"log_append_time")";
  append_json_field(json, "key", record.key, decoded.key);
  append_json_field(json, "value", record.value, decoded.value);
  for (const auto& header : record.headers) {
    json += &header == record.headers.data() ? R"(,"headers":[{"name":)" : R"(,{"name":)";
    append_json_string(json, to_utf8(header.first));
    if (!is_utf8(header.first)) serde::append_base64(json += R"(,"name_base64":)", as_bytes(header.first));
    append_json_field(json, "value", header.second,
                      decoded.header(static_cast<size_t>(&header - record.headers.data())));
    json += '}';
  }
  return json += record.headers.empty() ? "}\n" : "]}\n";
}

}  // namespace

std::optional<RecordFormat> RecordFormat::parse(std::string_view text, std::optional<std::string> delimiter) {
  RecordFormat format;
  if (text == "json") {
    format.is_json_ = true;
    return delimiter ? std::nullopt : std::optional(format);
  }
  if (text == "value") text = "%v";
  if (text == "key-value") text = "%k\\t%v";
  if (text == "full") text = "%I  %t-%p@%o  %k  %v  %h";
  if (text.find('%') == std::string_view::npos) return std::nullopt;
  std::string literal;
  bool has_terminator = false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char next = i + 1 < text.size() ? text[i + 1] : '\0';
    if (text[i] == '\\' && next != '\0') {
      ++i;
      switch (next) {
        case 'n':
          literal += '\n';
          has_terminator = true;
          break;
        case 't':
          literal += '\t';
          break;
        case '0':
          literal += '\0';
          has_terminator = true;
          break;
        case '\\':
          literal += '\\';
          break;
        default:
          return std::nullopt;
      }
    } else if (text[i] == '%') {
      ++i;
      if (next == '%') {
        literal += '%';
      } else if (next != '\0' && placeholder_codes.find(next) != std::string_view::npos) {
        format.parts_.emplace_back(std::exchange(literal, {}), next);
      } else {
        return std::nullopt;
      }
    } else {
      if (text[i] == '\n') has_terminator = true;
      literal += text[i];
    }
  }
  literal += delimiter.value_or(has_terminator ? "" : "\n");
  format.parts_.emplace_back(std::move(literal), '\0');
  return format;
}

bool RecordFormat::prints(char code) const {
  return is_json_ || std::ranges::any_of(parts_, [code](const auto& part) { return part.second == code; });
}

bool RecordFormat::is_split(std::string_view formatted) const {
  if (is_json_ || !parts_.back().first.ends_with('\n')) return false;
  std::ptrdiff_t own_newlines = 0;
  for (const auto& [literal, field] : parts_) own_newlines += std::ranges::count(literal, '\n');
  return std::ranges::count(formatted, '\n') > own_newlines;
}

std::string RecordFormat::operator()(const client::TopicPartition& partition, const client::FetchedRecord& record,
                                     const DecodedRecord& decoded, bool is_for_terminal) const {
  if (is_json_) return json_text(partition, record, decoded);
  std::string text;
  const auto size_of = [](const std::optional<Bytes>& bytes) {
    return bytes ? static_cast<int64_t>(bytes->size()) : -1;
  };
  for (const auto& [literal, field] : parts_) {
    text += literal;
    switch (field) {
      case 't':
        text += partition.topic;
        break;
      case 'p':
        text += std::to_string(partition.partition);
        break;
      case 'o':
        text += std::to_string(record.offset);
        break;
      case 'T':
        text += std::to_string(record.timestamp_ms);
        break;
      case 'I':
        text += format_timestamp(record.timestamp_ms);
        break;
      case 'k':
        append_field(text, record.key, decoded.key, is_for_terminal);
        break;
      case 'v':
        append_field(text, record.value, decoded.value, is_for_terminal);
        break;
      case 'h':
        text += is_for_terminal ? printable(headers_text(record, decoded)) : headers_text(record, decoded);
        break;
      case 'K':
        text += std::to_string(size_of(record.key));
        break;
      case 'V':
        text += std::to_string(size_of(record.value));
        break;
      default:
        break;
    }
  }
  return text;
}

}  // namespace moldau::tooling
