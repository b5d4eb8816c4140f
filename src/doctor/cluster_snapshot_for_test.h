// Test fixture: a snapshot of a two-broker cluster, which each test extends as needed.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "doctor/detectors/detectors.h"

namespace moldau::doctor {

inline constexpr int64_t test_now_ms = 1'750'000'000'000;
inline constexpr int64_t minute_ms = 60'000;
inline const client::TopicPartition test_partition{"orders", 0};

struct SnapshotForTest : ClusterSnapshot {
  SnapshotForTest() {
    now_ms = test_now_ms;
    window_ms = 10 * minute_ms;
    pass_interval_ms = 3'000;
    has_group_history = true;
    brokers = {{.id = 1}, {.id = 2}};
  }

  // Adds a topic that meets the durability baseline, with 1,000 records per partition in the lookback window.
  TopicSnapshot& add_topic(const std::string& name, size_t partitions) {
    TopicSnapshot& topic = topics[name];
    topic.metadata.name = name;
    topic.metadata.partitions.resize(partitions, {.leader_id = 1, .replicas = {1, 2, 3}, .isr = {1, 2, 3}});
    topic.partitions.resize(partitions, {.start = 0, .end = 1'000, .window_start_offset = 0, .bytes = 100'000});
    for (const auto& [setting, value] : {std::pair{"min.insync.replicas", "2"},
                                         {"unclean.leader.election.enable", "false"},
                                         {"cleanup.policy", "delete"},
                                         {"retention.ms", "604800000"}})
      topic.settings[setting] = {.name = setting, .value = value};
    return topic;
  }

  // Adds a stable group whose single member is assigned this partition and has committed `committed`.
  GroupSnapshot& add_group(const std::string& id, const client::TopicPartition& partition, int64_t committed) {
    GroupSnapshot& group = groups[id];
    group.description = {.id = id, .state = "Stable", .type = "classic"};
    group.description.members = {{.id = "m1", .client_id = "worker", .host = "/10.0.0.1", .assignment = {partition}}};
    group.positions[partition] = {.committed = committed,
                                  .first_pass_committed = committed,
                                  .lag = {find(partition) == nullptr ? 0 : find(partition)->end - committed}};
    return group;
  }
};

// Returns an unconsumed record of the given age.
[[nodiscard]] inline UnreadRecord make_unread_record(int64_t offset, int64_t age_ms) {
  return {.offset = offset,
          .timestamp_ms = test_now_ms - age_ms,
          .arrival_ms = test_now_ms - age_ms,
          .content = {{.size_bytes = 20, .key = to_bytes("user-7"), .value_prefix = to_bytes("{\"amount\": NaN}")}}};
}

}  // namespace moldau::doctor
