#include <algorithm>
#include <string>

#include "doctor/looks.h"

namespace moldau::doctor {

namespace {

constexpr int64_t letters_max = 1'000;  // per partition

// Returns the start offset for each partition that has dead letters in the window that were not resent.
std::map<TopicPartition, int64_t> places_of_letters(Facts& facts) {
  const auto resending = facts.groups.find(std::string(client::resending_group));
  std::map<TopicPartition, int64_t> starts;
  for (const auto& [name, topic] : facts.topics) {
    const auto setting = topic.settings.find(std::string(client::takes_dead_letters_config));
    if (setting == topic.settings.end() || setting->second.value != "true") continue;
    for (size_t index = 0; index < topic.partitions.size(); ++index) {
      const TopicPartition place{name, static_cast<int32_t>(index)};
      const PartitionFacts& partition = topic.partitions[index];
      int64_t start = std::max(partition.recent_start, partition.end - letters_max);
      if (resending != facts.groups.end())
        if (const auto resent = resending->second.positions.find(place); resent != resending->second.positions.end())
          start = std::max(start, resent->second.committed);
      if (partition.recent_records() == 0 || start >= partition.end) continue;
      starts[place] = start;
      facts.has_more_dead_letters =
          facts.has_more_dead_letters || (start > partition.recent_start && start == partition.end - letters_max);
    }
  }
  return starts;
}

task<void> look_at_settings_of_share_groups(Examination& examination) {
  std::vector<std::string> groups;
  for (const auto& [id, group] : examination.facts.groups)
    if (group.is_share_group()) groups.push_back(id);
  if (groups.empty()) co_return;
  const std::string creates = "errors.deadletterqueue.auto.create.topics.enable";
  const std::string prefix = "errors.deadletterqueue.topic.name.prefix";
  if (auto of_broker = co_await client::configs_of_broker(examination.cluster, examination.facts.brokers.front().id,
                                                          std::vector<std::string>{creates, prefix})) {
    examination.facts.creates_dead_letter_topics = (*of_broker)[creates].value == "true";
    examination.facts.dead_letter_prefix = (*of_broker)[prefix].value.value_or("");
  }
  std::vector<std::string> refused;
  auto configs = co_await client::configs_of_groups(examination.cluster, std::move(groups),
                                                    {std::string(client::dead_letter_topic_config)}, &refused);
  if (!configs) co_return examination.miss(configs.error().message, "share group configs");
  for (auto& [id, settings] : *configs) examination.facts.groups[id].settings = std::move(settings);
  for (const std::string& id : refused)
    examination.miss("not authorized to describe its configs (DESCRIBE_CONFIGS)", "group " + id);
}

}  // namespace

task<void> look_at_dead_letters(Examination& examination) {
  co_await look_at_settings_of_share_groups(examination);
  const auto note = [&examination](const TopicPartition& place, client::FetchedRecord& record) -> size_t {
    auto letter = client::read_dead_letter(place, record);
    if (!letter) return 0;                                        // not a dead letter
    letter->record.headers = decltype(letter->record.headers)();  // clear() would keep the memory
    for (std::optional<Bytes>* field : {&letter->record.key, &letter->record.value})
      if (*field && (*field)->size() > shown_value_bytes) *field = to_bytes(ByteView(**field).first(shown_value_bytes));
    const size_t text_bytes = 2 * letter->source.topic.size() + letter->source_topic_id.size() + letter->group.size() +
                              letter->deliveries.size() + letter->reason.size();
    examination.facts.dead_letters.push_back(std::move(*letter));
    return sizeof(client::DeadLetter) + text_bytes + 2 * shown_value_bytes;
  };
  co_await read_records(examination, places_of_letters(examination.facts), examination.options.sample_max_bytes / 2,
                        note);
}

}  // namespace moldau::doctor
