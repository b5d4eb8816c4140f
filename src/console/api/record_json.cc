#include "console/api/record_json.h"

#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/parse.hpp>

#include "base/base64.h"
#include "base/human_readable.h"
#include "base/log.h"
#include "console/api/api_request.h"
#include "serde/schema_files.h"

namespace moldau::console {

namespace {

constexpr size_t max_preview_headers = 100;  // headers per record; ten times as many for a full record
constexpr size_t preview_bytes = 8 * 1024;   // per key or value, unless the full record is requested
constexpr size_t json_object_bytes = 512;

// Returns up to `size` leading bytes without splitting a UTF-8 character.
std::string_view utf8_prefix(std::string_view text, size_t size) {
  for (size_t trimmed = 0; trimmed <= std::min<size_t>(3, size); ++trimmed)
    if (is_utf8(text.substr(0, size - trimmed))) return text.substr(0, size - trimmed);
  return text.substr(0, size);
}

class RecordJsonBuilder {
 public:
  RecordJsonBuilder(bool is_full_record, size_t& memory_bytes)
      : max_bytes_(is_full_record ? client::preview_field_max_bytes : preview_bytes), memory_bytes_(memory_bytes) {}

  void put_field(boost::json::object& json, const std::string& name, const std::optional<Bytes>& bytes,
                 size_t omitted_bytes, const serde::Decoded& decoded) {
    if (!bytes) json[name] = nullptr;
    if (!decoded.json.empty()) json[name] = limited(decoded.json, 0);
    if (bytes) {
      const std::string_view text = limited(as_text(*bytes), omitted_bytes);
      if (decoded.json.empty() && !decoded.id && is_utf8(text))
        json[name] = text;
      else
        json[name + "_base64"] = to_base64(as_bytes(text));
    }
    json[name + "_size"] = bytes ? boost::json::value(bytes->size() + omitted_bytes) : nullptr;
    if (const std::string schema = serde::describe_schema(decoded); !schema.empty()) {
      json[name + "_schema"] = boost::json::parse(schema);
      memory_bytes_ += json_object_bytes + schema.size();
    }
    if (!decoded.error.empty()) json[name + "_error"] = limited(decoded.error, 0);
    if (decoded.json.empty() && omitted_bytes == 0)
      if (const auto guess = serde::guess_json(decoded)) json[name + "_guess"] = limited(*guess, 0);
  }

  [[nodiscard]] bool is_truncated() const { return is_truncated_; }

 private:
  std::string_view limited(std::string_view text, size_t omitted_bytes) {
    if (text.size() > max_bytes_ || omitted_bytes > 0) {
      text = utf8_prefix(text, std::min(text.size(), max_bytes_));
      is_truncated_ = true;
    }
    memory_bytes_ += text.size();
    return text;
  }

  size_t max_bytes_;
  size_t& memory_bytes_;
  bool is_truncated_ = false;
};

}  // namespace

serde::CodecOptions codec_options_of(const metadata::ConfigMap& config) {
  serde::CodecOptions options{
      .registry = {.url = metadata::node_value<"moldau.console.schema.registry.url">(config),
                   .user_info = metadata::node_value<"moldau.console.schema.registry.user.info">(config)},
      .directory = metadata::node_value<"moldau.console.schema.directory">(config),
      .max_bytes = 8 << 20};
  auto checked = serde::check_registry_url(options.registry.url);
  if (const std::string path = metadata::node_value<"moldau.console.schema.registry.trusted.certificates">(config);
      !path.empty()) {
    if (auto certificates = serde::read_trusted_certificates(path))
      options.registry.trusted_certificates = *std::move(certificates);
    else
      checked = fail(certificates.error());
  }
  if (!checked) {
    log_warning("the console will not use moldau.console.schema.registry.url: {}", checked.error());
    options.registry = {};
  }
  return options;
}

boost::json::object record_json(int32_t partition, const client::FetchedRecord& record,
                                const tooling::DecodedRecord& decoded, bool is_full_record, size_t& memory_bytes) {
  boost::json::object json{
      {"partition", partition}, {"offset", record.offset}, {"timestamp", number_or_null(record.timestamp_ms)}};
  memory_bytes += json_object_bytes;
  RecordJsonBuilder builder(is_full_record, memory_bytes);
  builder.put_field(json, "key", record.key, record.omitted_key_bytes, decoded.key);
  builder.put_field(json, "value", record.value, record.omitted_value_bytes, decoded.value);
  boost::json::array headers;
  for (const auto& [name, value] : record.headers) {
    if (headers.size() == max_preview_headers * (is_full_record ? 10 : 1)) break;
    const std::string header_name = printable(std::string_view(name).substr(0, preview_bytes));
    boost::json::object header{{"name", header_name}};
    memory_bytes += json_object_bytes + header_name.size();
    builder.put_field(header, "value", value, 0, decoded.header(headers.size()));
    headers.push_back(std::move(header));
  }
  const size_t header_count = record.headers.size() + record.omitted_headers;
  if (builder.is_truncated() || header_count > headers.size()) json["truncated"] = true;
  json["headers"] = std::move(headers);
  json["header_count"] = header_count;
  return json;
}

}  // namespace moldau::console
