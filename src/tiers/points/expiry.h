// Which restore points are kept, and which objects they need. Pure. See docs/internals/backup.md.
#pragma once

#include "tiers/points/table.h"

namespace moldau::tiers {

// The points among `earlier`, which is ordered oldest first, that are kept beside a new one.
[[nodiscard]] std::vector<KeptPoint> keep_points(const std::vector<KeptPoint>& earlier, bool is_new_point_complete,
                                                 int64_t now_ms, int64_t retention_ms);

// Whether one of `kept` may refer to a retired object or segment.
[[nodiscard]] bool is_still_needed(const Uuid& id, const Retired& retired, const std::vector<KeptPoint>& kept);

// Whether other histories, and whatever else the tables of `newest` do not account for, are old enough to delete.
[[nodiscard]] bool has_unknown_past_expired(const Point& newest, int64_t now_ms, int64_t retention_ms);

}  // namespace moldau::tiers
