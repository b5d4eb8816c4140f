#include "serde/schema_cache.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/human_readable.h"
#include "serde/schema_files.h"

namespace moldau::serde {

namespace {

constexpr int64_t recheck_interval_ms = 5'000;  // for files and unknown ids
constexpr int64_t min_pause_ms = 1'000;
constexpr int64_t pause_per_wasted_ms = 6;
constexpr int max_misses_in_a_row = 50;
constexpr size_t entry_overhead_bytes = 1'000;
constexpr size_t max_cached_topics = 10'000;

CompiledSchema compile_named(const SchemaSource& source, std::string_view name) {
  CompiledSchema schema = compile_schema(source);
  if (!schema) return fail(fmt::format("{} is unusable: {}", name, printable(schema.error())));
  return schema;
}

}  // namespace

SchemaCache::SchemaCache(RegistryOptions registry, Dependencies dependencies) : dependencies_(std::move(dependencies)) {
  if (!registry.url.empty()) registry_.emplace(std::move(registry), dependencies_);
}

const CompiledSchema* SchemaCache::cached(const Key& key) const {
  const auto found = entries_.find(key);
  if (found == entries_.end()) return nullptr;
  const Entry& entry = found->second;
  return entry.expiry_ms == INT64_MAX || dependencies_.now_ms() < entry.expiry_ms ? &entry.schema : nullptr;
}

CompiledSchema SchemaCache::store(const Key& key, CompiledSchema schema, int64_t expiry_ms) {
  const size_t bytes = entry_overhead_bytes + (schema ? (*schema)->memory_bytes() : schema.error().size());
  if (const auto old = entries_.extract(key)) bytes_ -= old.mapped().bytes;
  if (bytes_ + bytes > max_bytes) {
    entries_.clear();
    bytes_ = 0;
  }
  bytes_ += bytes;
  entries_.emplace(key, Entry{schema, expiry_ms, bytes});
  return schema;
}

CompiledSchema SchemaCache::find(const SchemaId& id, size_t stream) {
  if (const CompiledSchema* schema = cached(id)) return *schema;
  const int64_t start_ms = dependencies_.now_ms();
  if (start_ms < outage_end_ms_) return fail(outage_);
  Misses& misses = misses_[stream % misses_.size()];
  if (misses.count >= max_misses_in_a_row && start_ms < misses.last_ms + min_pause_ms)
    return fail(
        fmt::format("the registry was not asked, because it did not know the last {} ids", max_misses_in_a_row));

  const auto found = registry_->find(id);
  const int64_t now_ms = dependencies_.now_ms();
  const int64_t pause_ms = pause_per_wasted_ms * (now_ms - start_ms);
  if (found) {
    misses.count = 0;
    return store(id, compile_named(found->source, "the schema with " + id.to_string()), INT64_MAX);
  }
  if (found.error().kind == RegistryError::Kind::unavailable) {
    outage_ = found.error().message;
    outage_end_ms_ = now_ms + std::max(min_pause_ms, pause_ms);
    return fail(outage_);
  }
  // A slow miss counts as several.
  misses = {static_cast<int>(std::min<int64_t>(misses.count + 1 + (now_ms - start_ms) / 200, max_misses_in_a_row)),
            now_ms + pause_ms};
  return store(id, fail(found.error().message), now_ms + std::max(recheck_interval_ms, pause_ms));
}

result<std::pair<std::shared_ptr<Schema>, int32_t>, std::string> SchemaCache::find_version(std::string_view subject,
                                                                                           std::string_view version) {
  const auto found = registry_->find_version(subject, version);
  if (!found) return fail(found.error().message);
  MOLDAU_TRY(auto schema, compile_named(found->source, fmt::format("the schema with id {}", found->id)));
  return std::pair(std::move(schema), found->id);
}

CompiledSchema SchemaCache::load_file(const std::string& path) {
  if (const CompiledSchema* schema = cached(path)) return *schema;
  const auto source = read_schema_file(path);
  return store(path, source ? compile_named(*source, path) : fail(source.error()),
               dependencies_.now_ms() + recheck_interval_ms);
}

SchemaCache::TopicFiles SchemaCache::find_files(const std::string& directory, std::string_view topic, Side side) {
  auto& files = files_by_topic_[static_cast<size_t>(side)];
  if (const int64_t now_ms = dependencies_.now_ms(); now_ms >= files_expiry_ms_ || files.size() > max_cached_topics) {
    files_by_topic_ = {};
    files_expiry_ms_ = now_ms + recheck_interval_ms;
  }
  auto found = files.find(topic);
  if (found == files.end())
    found = files
                .emplace(topic, TopicFiles{find_schema_file(directory, topic, side).value_or(""),
                                           read_type_file(directory, topic, side)})
                .first;
  return found->second;
}

}  // namespace moldau::serde
