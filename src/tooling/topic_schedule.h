// The status of a schedule topic for `topic describe` and the console: its target and each partition's pending records.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/schedules.h"
#include "client/admin/topics.h"

namespace moldau::tooling {

struct TopicSchedule {
  std::string target;                              // empty: none, or unknown
  std::vector<client::ScheduleStatus> partitions;  // by index
};

// Returns null for a regular topic. `configs` is null if the user is not authorized to describe them; the partition
// leaders' responses then determine whether it is a schedule topic.
client::task<std::optional<TopicSchedule>> describe_schedule(client::Cluster& cluster,
                                                             const client::TopicMetadata& topic,
                                                             const std::vector<client::ConfigEntry>* configs);

// A per-partition table, followed by the reasons for any blocked deliveries.
[[nodiscard]] std::string schedule_text(const TopicSchedule& schedule);
[[nodiscard]] boost::json::object schedule_json(const TopicSchedule& schedule);

}  // namespace moldau::tooling
