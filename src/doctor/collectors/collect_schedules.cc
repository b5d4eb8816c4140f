#include <utility>

#include "doctor/collectors/collectors.h"
#include "doctor/schedule_settings.h"

namespace moldau::doctor {

task<void> collect_schedules(CollectorContext& context) {
  std::vector<TopicPartition> partitions;
  for (const auto& [name, topic] : context.snapshot.topics) {
    // If the topic's configs are unknown, query it only if its leaders run Moldau. The query extends DescribeProducers,
    // so an Apache Kafka leader would return all of the partition's producers instead.
    if (topic.settings.empty() ? !topic.are_producers_known : !schedule_settings(topic.settings).is_schedule) continue;
    for (int32_t index = 0; index < std::ssize(topic.partitions); ++index)
      if (!context.is_leader_unresponsive({name, index})) partitions.push_back({name, index});
  }
  client::ScheduleStatuses statuses = co_await client::describe_schedules(context.cluster, partitions);
  for (const TopicPartition& partition : partitions) {
    TopicSnapshot& topic = context.snapshot.topics.at(partition.topic);
    const auto status = statuses.find(partition);
    const bool has_status = status != statuses.end();
    if (topic.settings.empty() && !(has_status && status->second.is_known)) continue;
    if (!has_status || status->second.waiting_count < 0)
      context.record_skipped("some leaders did not report their pending records", "topic " + partition.topic);
    if (has_status) topic.schedules[partition.partition] = std::move(status->second);
  }
}

}  // namespace moldau::doctor
