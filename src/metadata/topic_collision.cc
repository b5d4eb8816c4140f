#include "metadata/topic_collision.h"

#include "protocol/topic_name.h"

namespace moldau::metadata {

namespace {

// Backtracking search: tries both '.' and '_' at each separator position from `start` onward, and prunes prefixes that
// no topic has. Most clusters use separators consistently, so this takes only a few lookups, no matter how many topics
// share a prefix.
bool find_collision(const MetadataImage& image, std::string_view name, std::string& candidate, size_t start) {
  const size_t position = candidate.find_first_of("._", start);
  if (position == std::string::npos) return candidate != name && image.topic_ids.contains(candidate);
  for (const char separator : {'.', '_'}) {
    candidate[position] = separator;
    const std::string_view prefix = std::string_view(candidate).substr(0, position + 1);
    const auto first = image.topic_ids.lower_bound(prefix);
    if (first == image.topic_ids.end() || !first->first.starts_with(prefix)) continue;
    if (find_collision(image, name, candidate, position + 1)) return true;
  }
  return false;
}

}  // namespace

std::optional<std::string> colliding_topic(const MetadataImage& image, std::string_view name) {
  if (!protocol::has_collision_characters(name)) return std::nullopt;
  std::string candidate(name);
  if (!find_collision(image, name, candidate, 0)) return std::nullopt;
  return candidate;
}

}  // namespace moldau::metadata
