#include <algorithm>
#include <string>

#include "doctor/collectors/collectors.h"

namespace moldau::doctor {

namespace {

constexpr int64_t max_dead_letters = 1'000;  // maximum read from each partition

// Returns the offset to start reading at, for each partition whose lookback window contains dead letters that have not
// been resent.
std::map<TopicPartition, int64_t> dead_letter_start_offsets(ClusterSnapshot& snapshot) {
  const auto resend_group_entry = snapshot.groups.find(std::string(client::resend_group_id));
  std::map<TopicPartition, int64_t> start_offsets;
  for (const auto& [name, topic] : snapshot.topics) {
    const auto setting = topic.settings.find(std::string(client::dead_letter_enable_config));
    if (setting == topic.settings.end() || setting->second.value != "true") continue;
    for (size_t index = 0; index < topic.partitions.size(); ++index) {
      const TopicPartition topic_partition{name, static_cast<int32_t>(index)};
      const PartitionSnapshot& partition = topic.partitions[index];
      int64_t start = std::max(partition.window_start_offset, partition.end - max_dead_letters);
      if (resend_group_entry != snapshot.groups.end())
        if (const auto resent = resend_group_entry->second.positions.find(topic_partition);
            resent != resend_group_entry->second.positions.end())
          start = std::max(start, resent->second.committed);
      if (partition.recent_records() == 0 || start >= partition.end) continue;
      start_offsets[topic_partition] = start;
      snapshot.has_more_dead_letters = snapshot.has_more_dead_letters || (start > partition.window_start_offset &&
                                                                          start == partition.end - max_dead_letters);
    }
  }
  return start_offsets;
}

task<void> collect_share_group_configs(CollectorContext& context) {
  std::vector<std::string> groups;
  for (const auto& [id, group] : context.snapshot.groups)
    if (group.is_share_group()) groups.push_back(id);
  if (groups.empty()) co_return;
  const std::string auto_create = "errors.deadletterqueue.auto.create.topics.enable";
  const std::string prefix = "errors.deadletterqueue.topic.name.prefix";
  if (auto broker_configs = co_await client::describe_broker_configs(
          context.cluster, context.snapshot.brokers.front().id, std::vector<std::string>{auto_create, prefix})) {
    context.snapshot.auto_creates_dead_letter_topics = (*broker_configs)[auto_create].value == "true";
    context.snapshot.dead_letter_prefix = (*broker_configs)[prefix].value.value_or("");
  }
  std::vector<std::string> unauthorized;
  auto configs = co_await client::describe_group_configs(
      context.cluster, std::move(groups), {std::string(client::dead_letter_topic_config)}, &unauthorized);
  if (!configs) co_return context.record_skipped(configs.error().message, "share group configs");
  for (auto& [id, settings] : *configs) context.snapshot.groups[id].settings = std::move(settings);
  for (const std::string& id : unauthorized)
    context.record_skipped("not authorized to describe its configs (DESCRIBE_CONFIGS)", "group " + id);
}

}  // namespace

task<void> collect_dead_letters(CollectorContext& context) {
  co_await collect_share_group_configs(context);
  const auto visit = [&context](const TopicPartition& topic_partition, client::FetchedRecord& record) -> size_t {
    auto dead_letter = client::read_dead_letter(topic_partition, record);
    if (!dead_letter) return 0;                                             // not a dead letter
    dead_letter->record.headers = decltype(dead_letter->record.headers)();  // clear() would keep the memory
    for (std::optional<Bytes>* field : {&dead_letter->record.key, &dead_letter->record.value})
      if (*field && (*field)->size() > max_value_prefix_bytes)
        *field = to_bytes(ByteView(**field).first(max_value_prefix_bytes));
    const size_t string_bytes = 2 * dead_letter->source.topic.size() + dead_letter->source_topic_id.size() +
                                dead_letter->group.size() + dead_letter->delivery_count.size() +
                                dead_letter->reason.size();
    context.snapshot.dead_letters.push_back(std::move(*dead_letter));
    return sizeof(client::DeadLetter) + string_bytes + 2 * max_value_prefix_bytes;
  };
  co_await read_records(context, dead_letter_start_offsets(context.snapshot), context.options.sample_max_bytes / 2,
                        visit);
}

}  // namespace moldau::doctor
