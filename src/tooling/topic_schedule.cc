#include "tooling/topic_schedule.h"

#include <fmt/format.h>

#include <boost/json/array.hpp>

#include "doctor/schedule_settings.h"
#include "tooling/table.h"

namespace moldau::tooling {

client::task<std::optional<TopicSchedule>> describe_schedule(client::Cluster& cluster,
                                                             const client::TopicMetadata& topic,
                                                             const std::vector<client::ConfigEntry>* configs) {
  doctor::ScheduleSettings settings;
  if (configs != nullptr) {
    client::ConfigEntries entries;
    for (const client::ConfigEntry& entry : *configs) entries[entry.name] = entry;
    settings = doctor::schedule_settings(entries);
    if (!settings.is_schedule) co_return std::nullopt;
  }
  std::vector<client::TopicPartition> partitions;
  for (size_t i = 0; i < topic.partitions.size(); ++i) partitions.push_back({topic.name, static_cast<int32_t>(i)});
  const client::ScheduleStatuses statuses = co_await client::describe_schedules(cluster, partitions);
  TopicSchedule schedule{.target = settings.target};
  for (const client::TopicPartition& partition : partitions) {
    client::ScheduleStatus& status = schedule.partitions.emplace_back();
    if (!statuses.contains(partition)) continue;
    status = statuses.at(partition);
    if (status.is_known)
      settings.is_schedule = true;
    else
      status.stall = "its leader is Apache Kafka, or does not have the topic's settings yet. See: moldau doctor";
  }
  if (!settings.is_schedule) co_return std::nullopt;
  co_return schedule;
}

std::string schedule_text(const TopicSchedule& schedule) {
  using enum Table::Align;
  Table table({{"PARTITION", right},
               {"PENDING", right},
               {"DUE", right},
               {"UNDELIVERABLE", right},
               {"EXPIRED", right},
               {"NEXT DUE"}});
  std::string reasons;
  for (size_t i = 0; i < schedule.partitions.size(); ++i) {
    const client::ScheduleStatus& status = schedule.partitions[i];
    if (status.waiting_count < 0)
      table.add({std::to_string(i), "?", "?", "?", "?", "?"});
    else
      table.add({std::to_string(i), format_count(status.waiting_count), format_count(status.due_count),
                 format_count(status.undeliverable_count), format_count(status.expired_count),
                 format_timestamp(status.next_due_timestamp)});
    if (!status.stall.empty()) reasons += fmt::format("Partition {} is stalled: {}\n", i, printable(status.stall));
    if (!status.first_undeliverable.empty())
      reasons += fmt::format("Partition {} has undeliverable records: {}\n", i, printable(status.first_undeliverable));
    if (status.awaits_group)
      reasons += fmt::format("Partition {} is waiting for offset commits from moldau.schedule.group.\n", i);
  }
  return table.to_string() + (reasons.empty() ? "" : "\n" + reasons);
}

boost::json::object schedule_json(const TopicSchedule& schedule) {
  const auto string_or_null = [](const std::string& value) {
    return value.empty() ? nullptr : boost::json::value(value);
  };
  boost::json::array partitions;
  for (const client::ScheduleStatus& status : schedule.partitions) {
    const auto number_or_null = [&](int64_t value) {
      return status.waiting_count < 0 || value < 0 ? nullptr : boost::json::value(value);
    };
    partitions.push_back(boost::json::object{{"partition", partitions.size()},
                                             {"waiting", number_or_null(status.waiting_count)},
                                             {"due", number_or_null(status.due_count)},
                                             {"undeliverable", number_or_null(status.undeliverable_count)},
                                             {"delivered", number_or_null(status.delivered_count)},
                                             {"expired", number_or_null(status.expired_count)},
                                             {"next_due_ms", number_or_null(status.next_due_timestamp)},
                                             {"awaits_group", status.awaits_group},
                                             {"stall", string_or_null(status.stall)},
                                             {"first_undeliverable", string_or_null(status.first_undeliverable)}});
  }
  return {{"target", string_or_null(schedule.target)}, {"partitions", std::move(partitions)}};
}

}  // namespace moldau::tooling
