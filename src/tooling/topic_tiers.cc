#include "tooling/topic_tiers.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <map>

#include "doctor/tier_settings.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"

namespace moldau::tooling {

// Returns each partition's offset, or nullopt where the lookup failed.
static client::task<std::vector<std::optional<int64_t>>> list_offsets_once(client::Cluster& cluster,
                                                                           const client::TopicMetadata& topic,
                                                                           int64_t timestamp) {
  std::map<int32_t, protocol::ListOffsetsRequest> requests;
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    if (topic.partitions[i].leader_id < 0) continue;
    protocol::ListOffsetsRequest& request = requests[topic.partitions[i].leader_id];
    if (request.topics.empty()) request = {.replica_id = -1, .topics = {{.name = topic.name}}, .timeout_ms = 2'000};
    request.topics.front().partitions.push_back({.partition_index = static_cast<int32_t>(i), .timestamp = timestamp});
  }
  std::vector<std::optional<int64_t>> offsets(topic.partitions.size());
  for (auto& [leader, request] : requests) {
    const auto broker = co_await cluster.broker(leader);
    if (!broker) continue;
    const auto response = co_await (*broker)->call<protocol::ListOffsetsResponse>(std::move(request));
    if (!response || response->version < doctor::first_version_with_tiered_offsets) continue;
    for (const auto& topic_response : response->message.topics)
      for (const auto& partition : topic_response.partitions)
        if (const auto index = static_cast<size_t>(partition.partition_index);
            index < offsets.size() && partition.error_code == protocol::ErrorCode::none)
          offsets[index] = partition.offset;
  }
  co_return offsets;
}

client::task<std::optional<TopicTiers>> describe_tiers(client::Cluster& cluster, const client::TopicMetadata& topic,
                                                       const std::vector<client::ConfigEntry>* configs) {
  const auto enables_tiering = [](const client::ConfigEntry& entry) {
    return entry.name == "remote.storage.enable" && entry.value == "true";
  };
  if (configs == nullptr || std::ranges::none_of(*configs, enables_tiering)) co_return std::nullopt;
  const auto local_starts = co_await list_offsets_once(cluster, topic, client::earliest_local_offset);
  const auto last_uploaded = co_await list_offsets_once(cluster, topic, doctor::latest_tiered_offset);
  TopicTiers tiers(topic.partitions.size());
  for (size_t i = 0; i < tiers.size(); ++i) {
    tiers[i].local_start = local_starts[i].value_or(-1);
    if (local_starts[i] && last_uploaded[i]) tiers[i].uploaded_end = std::max(*last_uploaded[i] + 1, *local_starts[i]);
  }
  co_return tiers;
}

void add_tiers_json(boost::json::object& topic, const TopicTiers& tiers) {
  const auto offset_json = [](int64_t offset) {
    return offset < 0 ? boost::json::value() : boost::json::value(offset);
  };
  topic["tiered"] = true;
  for (size_t i = 0; i < tiers.size(); ++i) {
    boost::json::object& partition = topic["partitions"].as_array()[i].as_object();
    partition["local_start_offset"] = offset_json(tiers[i].local_start);
    partition["uploaded_end_offset"] = offset_json(tiers[i].uploaded_end);
  }
}

}  // namespace moldau::tooling
