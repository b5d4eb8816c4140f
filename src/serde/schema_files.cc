#include "serde/schema_files.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <set>

#include "base/human_readable.h"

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

    static const RE2 avro_name(
        R"re("(?:name|namespace|doc|default)"\s*:\s*"(?:[^"\\]|\\.)*"|"([\w.]+)"|"(?:[^"\\]|\\.)*")re");
    static const RE2 import(R"re(\bimport\s+(?:public\s+|weak\s+)?["']([^"']+)["'])re");
    static const RE2 reference(R"re("\$ref"\s*:\s*"([^"#]+))re");
    const RE2& pattern = source_.format == Format::avro   ? avro_name
                         : source_.format == Format::json ? reference
                                                          : import;
    re2::StringPiece rest(text);
    for (std::string name; RE2::FindAndConsume(&rest, pattern, &name);) {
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
