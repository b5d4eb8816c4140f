#include "serde/schema_files.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <set>

#include "base/human_readable.h"
#include "base/text.h"
#include "serde/json_node.h"

namespace moldau::serde {

namespace {

namespace fs = std::filesystem;

constexpr std::pair<std::string_view, Format> extensions[] = {
    {".avsc", Format::avro}, {".proto", Format::protobuf}, {".json", Format::json}};

bool is_file(const fs::path& path) {
  std::error_code ignored;
  return fs::is_regular_file(path, ignored);
}

// Returns at most `max_bytes` + 1 bytes, so that the caller sees whether there are more.
result<std::string, std::string> read_prefix_of(const fs::path& path, size_t max_bytes) {
  if (std::error_code error; !fs::is_regular_file(path, error))
    return fail(fmt::format("cannot read {}: {}", path.string(), error ? error.message() : "it is not a file"));
  std::ifstream file(path, std::ios::binary);
  if (!file) return fail(fmt::format("cannot read {}: {}", path.string(), std::strerror(errno)));
  std::string text(max_bytes + 1, '\0');
  text.resize(static_cast<size_t>(file.read(text.data(), std::ssize(text)).gcount()));
  text.shrink_to_fit();
  return text;
}

// Adds the names of the types that an Avro schema uses to `used`, and the short names of those that it defines to
// `defined`.
void find_avro_names(const JsonNode& type, std::vector<std::string>& used, std::set<std::string>& defined) {
  constexpr std::string_view keywords[] = {"null",   "boolean", "int",   "long", "float", "double", "bytes",
                                           "string", "record",  "error", "enum", "array", "map",    "fixed"};
  if (type.kind == JsonNode::Kind::string && std::ranges::find(keywords, type.text) == std::end(keywords) &&
      !defined.contains(type.text.substr(type.text.rfind('.') + 1)))
    used.push_back(type.text);
  if (type.kind == JsonNode::Kind::array)
    for (const JsonNode& option : type.children) find_avro_names(option, used, defined);
  if (type.kind != JsonNode::Kind::object) return;
  if (const std::string_view name = type.text_of("name"); !name.empty())
    defined.emplace(name.substr(name.rfind('.') + 1));
  for (const std::string_view member : {"type", "items", "values"})
    if (const JsonNode* nested = type.find(member)) find_avro_names(*nested, used, defined);
  if (const JsonNode* fields = type.find("fields"))
    for (const JsonNode& field : fields->children)
      if (const JsonNode* nested = field.find("type")) find_avro_names(*nested, used, defined);
}

// What the text of a schema may refer to. If it is invalid, its format will say so.
std::vector<std::string> referenced_names(Format format, const std::string& text) {
  std::vector<std::string> names;
  if (format == Format::avro) {
    std::set<std::string> defined;
    if (const auto tree = parse_json(text, max_schema_memory_bytes)) find_avro_names(*tree, names, defined);
    return names;
  }
  static const RE2 import(R"re(\bimport\s+(?:public\s+|weak\s+)?["']([^"']+)["'])re");
  static const RE2 reference(R"re("\$ref"\s*:\s*"([^"#]+))re");
  re2::StringPiece rest(text);
  for (std::string name; RE2::FindAndConsume(&rest, format == Format::json ? reference : import, &name);)
    names.push_back(name);
  return names;
}

class SchemaFileReader {
 public:
  explicit SchemaFileReader(Format format) { source_.format = format; }

  result<SchemaSource, std::string> read_root(const fs::path& path) {
    seen_.insert(path.lexically_normal());
    MOLDAU_TRY(source_.text, read(path));
    return std::move(source_);
  }

 private:
  // Returns the file's text, after collecting what it refers to. A missing reference is left for the format to report.
  result<std::string, std::string> read(const fs::path& path) {
    MOLDAU_TRY(std::string text, read_prefix_of(path, remaining_bytes_));
    if (text.size() > remaining_bytes_ || seen_.size() > max_references)
      return fail(fmt::format("{} and its references exceed {} or {} files", path.string(),
                              format_size(max_schema_text_bytes), max_references));
    remaining_bytes_ -= text.size();
    if (text.starts_with("\xEF\xBB\xBF")) text.erase(0, 3);

    for (const std::string& name : referenced_names(source_.format, text)) {
      const auto found = name.empty() ? std::nullopt : locate(path.parent_path(), name);
      if (!found || !seen_.insert(found->lexically_normal()).second) continue;
      MOLDAU_TRY(std::string referenced, read(*found));
      source_.references.push_back({name, std::move(referenced)});
    }
    return text;
  }

  [[nodiscard]] std::optional<fs::path> locate(const fs::path& directory, const std::string& name) const {
    std::vector<fs::path> candidates;
    if (source_.format == Format::avro)
      candidates = {directory / (name + ".avsc"), directory / (name.substr(name.rfind('.') + 1) + ".avsc")};
    else
      candidates = {directory / name};
    if (source_.format == Format::protobuf)
      for (fs::path above = directory; above.has_relative_path();) {
        above = above.parent_path();
        candidates.push_back(above / name);
      }
    if (source_.format == Format::json) candidates.push_back(directory / fs::path(name).filename());
    for (const fs::path& candidate : candidates)
      if (is_file(candidate) && format_of_file(candidate.string()) == source_.format) return candidate;
    return std::nullopt;
  }

  SchemaSource source_;
  std::set<fs::path> seen_;
  size_t remaining_bytes_ = max_schema_text_bytes;
};

}  // namespace

std::optional<Format> format_of_file(std::string_view path) {
  for (const auto& [extension, format] : extensions)
    if (path.ends_with(extension)) return format;
  return std::nullopt;
}

result<SchemaSource, std::string> read_schema_file(const std::string& path) {
  const auto format = format_of_file(path);
  if (!format) return fail(fmt::format("the name {} must end in .avsc, .proto or .json", path));
  std::error_code ignored;
  return SchemaFileReader(*format).read_root(fs::absolute(path, ignored));
}

std::string read_type_file(const std::string& directory, std::string_view topic, Side side) {
  if (directory.empty() || topic.contains('/')) return "";
  const auto text = read_prefix_of(fmt::format("{}/{}-{}.type", directory, topic, name_of(side)), 1000);
  return text ? std::string(trimmed(*text)) : "";
}

std::optional<std::string> find_schema_file(const std::string& directory, std::string_view topic, Side side) {
  if (directory.empty() || topic.contains('/')) return std::nullopt;
  for (const auto& [extension, format] : extensions)
    if (std::string path = fmt::format("{}/{}-{}{}", directory, topic, name_of(side), extension); is_file(path))
      return path;
  return std::nullopt;
}

result<std::string, std::string> read_trusted_certificates(const std::string& path) {
  MOLDAU_TRY(std::string text, read_prefix_of(path, 4 << 20));
  if (!text.contains("-----BEGIN CERTIFICATE-----"))
    return fail(fmt::format("{} has no certificate in PEM format", path));
  return text;
}

}  // namespace moldau::serde
