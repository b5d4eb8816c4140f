// For tests: the facts of a small cluster with two brokers, to which a test adds what matters to it.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "doctor/detectors.h"

namespace moldau::doctor {

inline constexpr int64_t test_now_ms = 1'750'000'000'000;
inline constexpr int64_t minute_ms = 60'000;
inline const client::TopicPartition place{"orders", 0};

struct FactsForTest : Facts {
  FactsForTest() {
    now_ms = test_now_ms;
    window_ms = 10 * minute_ms;
    observed_ms = 3'000;
    has_history = true;
    brokers = {{.id = 1}, {.id = 2}};
  }

  // A topic that follows the durable recipe and whose partitions have had 1,000 records each within the window.
  TopicFacts& add_topic(const std::string& name, size_t partitions) {
    TopicFacts& topic = topics[name];
    topic.metadata.name = name;
    topic.metadata.partitions.resize(partitions, {.leader_id = 1, .replicas = {1, 2, 3}, .isr = {1, 2, 3}});
    topic.partitions.resize(partitions, {.start = 0, .end = 1'000, .recent_start = 0, .bytes = 100'000});
    for (const auto& [setting, value] : {std::pair{"min.insync.replicas", "2"},
                                         {"unclean.leader.election.enable", "false"},
                                         {"cleanup.policy", "delete"},
                                         {"retention.ms", "604800000"}})
      topic.settings[setting] = {.name = setting, .value = value};
    return topic;
  }

  // A stable group with one member, which reads this partition and stands at `committed`.
  GroupFacts& add_group(const std::string& id, const client::TopicPartition& partition, int64_t committed) {
    GroupFacts& group = groups[id];
    group.description = {.id = id, .state = "Stable", .type = "classic"};
    group.description.members = {{.id = "m1", .client_id = "worker", .host = "/10.0.0.1", .assignment = {partition}}};
    group.positions[partition] = {.committed = committed, .committed_before = committed};
    return group;
  }
};

// The first record that a group has not read, written some time ago.
[[nodiscard]] inline UnreadRecord unread(int64_t offset, int64_t age_ms) {
  return {.offset = offset,
          .timestamp_ms = test_now_ms - age_ms,
          .size_bytes = 20,
          .key = to_bytes("user-7"),
          .value_start = to_bytes("{\"amount\": NaN}")};
}

}  // namespace moldau::doctor
