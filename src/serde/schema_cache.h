// Compiled schemas from a registry and from files, within a memory bound. Failures are cached too, so that a registry
// that is down or slow, or a topic full of unknown ids, costs a few requests and not one for each record. It blocks,
// and is not thread-safe.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <variant>

#include "serde/registry.h"

namespace moldau::serde {

class SchemaCache {
 public:
  static constexpr size_t max_bytes = 2 * max_schema_memory_bytes;

  // Without `registry.url`, only files are available.
  SchemaCache(RegistryOptions registry, Dependencies dependencies);

  [[nodiscard]] bool has_registry() const { return registry_.has_value(); }

  // Requires a registry. `stream` identifies where the id was seen, such as a hash of the topic and side: after many
  // unknown ids in a row, that stream gets one request per second.
  [[nodiscard]] CompiledSchema find(const SchemaId& id, size_t stream);

  // Requires a registry, and always asks it. Returns the schema and its id.
  [[nodiscard]] result<std::pair<std::shared_ptr<Schema>, int32_t>, std::string> find_version(std::string_view subject,
                                                                                              std::string_view version);

  // Rereads the file every few seconds.
  [[nodiscard]] CompiledSchema load_file(const std::string& path);

  struct TopicFiles {
    std::string path;
    std::string type;
  };
  // Like find_schema_file() and read_type_file(), but looks only every few seconds. Empty where there is no file.
  [[nodiscard]] TopicFiles find_files(const std::string& directory, std::string_view topic, Side side);

 private:
  struct Entry {
    CompiledSchema schema;
    int64_t expiry_ms = INT64_MAX;
    size_t bytes = 0;
  };
  using Key = std::variant<SchemaId, std::string>;  // or a path
  struct Misses {
    int count = 0;
    int64_t last_ms = 0;
  };

  [[nodiscard]] const CompiledSchema* cached(const Key& key) const;
  CompiledSchema store(const Key& key, CompiledSchema schema, int64_t expiry_ms);

  Dependencies dependencies_;
  std::optional<Registry> registry_;
  std::map<Key, Entry> entries_;
  size_t bytes_ = 0;
  std::string outage_;  // why the registry is not asked before `outage_end_ms_`
  int64_t outage_end_ms_ = INT64_MIN;
  std::array<Misses, 64> misses_;
  std::array<std::map<std::string, TopicFiles, std::less<>>, 2> files_by_topic_;  // by Side
  int64_t files_expiry_ms_ = INT64_MIN;
};

}  // namespace moldau::serde
