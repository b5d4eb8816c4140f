// Fits the topology of a Kafka Streams application to the cluster's topics (KIP-1071): how many tasks each subtopology
// has, and which topics the application still needs for itself. A pure function.
//
// Repartition topics, through which subtopologies pass records to each other, have as many partitions as what their
// writers read, unless the application says how many. Changelogs have one for each task. Topics that are joined must
// have equally many.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "metadata/image.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/streams_group_heartbeat_request.h"
#include "protocol/messages/streams_group_topology_value.h"

namespace moldau::groups {

using Topology = protocol::StreamsGroupTopologyValue;
using TopologyPtr = std::shared_ptr<const Topology>;

// What members are told besides their tasks.
enum class StreamsStatus : int8_t {
  stale_topology = 0,
  missing_source_topics = 1,
  incorrectly_partitioned_topics = 2,
  missing_internal_topics = 3,
  shutdown_application = 4,
  assignment_delayed = 5,
  missing_client_tags = 6,
};

struct SubtopologyPlan {
  int32_t tasks = 0;
  bool is_stateful = false;
  std::vector<std::string> sources;  // the topics that it reads
};

struct TopologyPlan {
  struct Problem {
    StreamsStatus status = StreamsStatus::missing_source_topics;
    std::string detail;
  };
  std::optional<Problem> problem;                        // null: the application can run
  std::map<std::string, SubtopologyPlan> subtopologies;  // empty if topics are missing that the broker cannot create
  std::map<std::string, int32_t> internal_topics;        // with their numbers of partitions
  std::vector<protocol::CreateTopicsRequest::CreatableTopic> missing_topics;  // of those
};
using TopologyPlanPtr = std::shared_ptr<const TopologyPlan>;

// Fails with the reason if no topics could ever fit.
[[nodiscard]] result<TopologyPlan, std::string> plan_topology(const Topology& topology,
                                                              const metadata::MetadataImage& image);

[[nodiscard]] Topology stored_topology(const protocol::StreamsGroupHeartbeatRequest::Topology& sent);
// Whether they only differ in the order of their subtopologies.
[[nodiscard]] bool is_same(const Topology& a, const Topology& b);
// All topics that the application needs, existing or not.
[[nodiscard]] std::set<std::string> topics_of(const Topology& topology);

}  // namespace moldau::groups
