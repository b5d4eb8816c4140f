// What `topic describe` and the console show of a schedule topic: its target, and what waits in each partition.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <vector>

#include "client/schedules.h"
#include "client/topics.h"

namespace moldau::cli {

struct TopicSchedule {
  std::string target;                              // empty: none, or unknown
  std::vector<client::ScheduleStatus> partitions;  // by index
};

// Null for an ordinary topic. `configs` is null if the user may not see them; then the leaders tell.
client::task<std::optional<TopicSchedule>> describe_schedule(client::Cluster& cluster,
                                                             const client::TopicMetadata& topic,
                                                             const std::vector<client::ConfigEntry>* configs);

// A table of the partitions, and why records are not delivered.
[[nodiscard]] std::string schedule_text(const TopicSchedule& schedule);
[[nodiscard]] boost::json::object schedule_json(const TopicSchedule& schedule);

}  // namespace moldau::cli
