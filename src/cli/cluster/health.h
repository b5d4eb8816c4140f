// The health summary of `moldau cluster status`: which brokers are up, and which partitions are offline or
// under-replicated.
#pragma once

#include <boost/json/object.hpp>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/nodes.h"
#include "client/admin/reassignments.h"

namespace moldau::cli {

// The cluster state from which health_of() computes the summary.
struct ClusterReport {
  client::ClusterDescription cluster;
  std::vector<client::TopicMetadata> topics;
  std::map<std::string, int64_t> min_insync_replicas;  // by topic
  std::vector<client::Reassignment> reassignments;     // sorted by partition
  std::optional<int32_t> controller_id;                // null if no controller responds
  bool may_hide_topics = false;
  std::vector<int32_t> unresponsive_voters;  // voters that have stopped fetching from the leader
};

inline constexpr const char* hidden_topics_note =
    "Topics may be hidden, because you are not authorized to describe all of them.\n";

struct ClusterHealth {
  std::vector<int32_t> live_brokers;
  std::vector<int32_t> fenced_brokers;
  std::vector<int32_t> unregistered_brokers;  // brokers that are assigned replicas but are not registered
  std::vector<client::TopicPartition> leaderless;
  std::vector<client::TopicPartition> needs_unclean_election;  // leaderless although all replicas' brokers are up
  std::vector<client::TopicPartition> under_min_isr;           // produce requests with acks=all are rejected
  std::vector<client::TopicPartition> under_replicated;
  size_t partition_count = 0;

  [[nodiscard]] bool affects_clients() const { return !leaderless.empty() || !under_min_isr.empty(); }
  [[nodiscard]] bool is_healthy() const;
};

[[nodiscard]] ClusterHealth health_of(const ClusterReport& report);

[[nodiscard]] std::string health_text(const ClusterReport& report, const ClusterHealth& health);
[[nodiscard]] boost::json::object health_json(const ClusterReport& report, const ClusterHealth& health);

}  // namespace moldau::cli
