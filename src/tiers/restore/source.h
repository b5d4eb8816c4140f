// RestoreSource: the restore point that a restore reads, and what the store lacks of it.
#pragma once

#include "tiers/bucket/inventory.h"
#include "tiers/restore/report.h"

namespace moldau::tiers {

struct RestoreSource {
  LoadedPoint point;
  metadata::MetadataRecords metadata;
};

// An error that is the operator's to resolve.
[[nodiscard]] std::unexpected<storage::Error> restore_refusal(std::string message);

// The points that are not later than `at_ms`, newest first. Fails with advice if there is none.
[[nodiscard]] log_result<std::vector<PointName>> points_until(const std::vector<PointName>& points,
                                                              std::optional<int64_t> at_ms, std::string_view location);
// If the point cannot be read, the error names the one before it among `points`.
runtime::task<log_result<RestoreSource>> load_source(runtime::Environment& environment, objects::ObjectStore& store,
                                                     PointName name, const std::vector<PointName>& points);

// Says so if the store has objects of rounds whose points it lacks, as while it is being copied.
void report_missing_points(const Inventory& inventory, RestoreReport& report);
// Reports what the point lacks of a topic, or of all if `topic` is empty, and names an earlier point that lacks
// nothing.
void report_lacks(const Point& point, std::string_view topic, const std::vector<PointName>& points,
                  RestoreReport& report);
// Adds a topic to the report, with the objects that the store lacks of it.
void report_topic(const Inventory& inventory, const LoadedPoint& point, const TopicName& topic, int32_t partitions,
                  RestoreReport& report);

}  // namespace moldau::tiers
