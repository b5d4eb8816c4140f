// The status of a schedule topic (which holds records until they are due), for `moldau topic describe` and the console:
// the target topic and each partition's pending records.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/schedules.h"
#include "client/admin/topics.h"

namespace moldau::tooling {

struct TopicSchedule {
  std::string target;                              // target topic; empty if unset or unknown
  std::vector<client::ScheduleStatus> partitions;  // indexed by partition
};

// Returns nullopt for a regular topic. Pass null for `configs` if the user is not authorized to describe the topic's
// configs; the partition leaders' responses then determine whether the topic is a schedule topic.
client::task<std::optional<TopicSchedule>> describe_schedule(client::Cluster& cluster,
                                                             const client::TopicMetadata& topic,
                                                             const std::vector<client::ConfigEntry>* configs);

// A per-partition table, followed by the reasons for any blocked deliveries.
[[nodiscard]] std::string schedule_text(const TopicSchedule& schedule);
[[nodiscard]] boost::json::object schedule_json(const TopicSchedule& schedule);

}  // namespace moldau::tooling
