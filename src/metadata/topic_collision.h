// Finds colliding topic names. Kafka replaces '.' with '_' in metric names, so topics whose names differ only in these
// characters would share metrics.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "metadata/image.h"

namespace moldau::metadata {

// Returns an existing topic that collides with `name`; a topic does not collide with itself.
[[nodiscard]] std::optional<std::string> colliding_topic(const MetadataImage& image, std::string_view name);

}  // namespace moldau::metadata
