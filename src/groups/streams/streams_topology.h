// Resolves a Kafka Streams topology against the cluster's topic metadata (KIP-1071): computes the task count of each
// subtopology and the internal topics that must still be created. A pure function.
//
// A repartition topic carries records between subtopologies. Unless the application specifies a partition count, the
// topic inherits the largest partition count among the upstream subtopology's source topics. A changelog topic has one
// partition per task. Copartitioned topics must have the same partition count.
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

// The status codes in a StreamsGroupHeartbeat response.
enum class StreamsStatus : int8_t {
  stale_topology = 0,
  missing_source_topics = 1,
  incorrectly_partitioned_topics = 2,
  missing_internal_topics = 3,
  shutdown_application = 4,
  assignment_delayed = 5,
  missing_client_tags = 6,
};

struct ConfiguredSubtopology {
  int32_t task_count = 0;
  bool is_stateful = false;
  std::vector<std::string> sources;  // source and repartition source topics
};

struct ConfiguredTopology {
  struct TopicConfigurationError {
    StreamsStatus status = StreamsStatus::missing_source_topics;
    std::string detail;
  };
  std::optional<TopicConfigurationError> configuration_error;  // null if the topology is ready
  // Empty if source topics are missing or partition counts conflict.
  std::map<std::string, ConfiguredSubtopology> subtopologies;
  std::map<std::string, int32_t> internal_topics;                             // partition count by topic
  std::vector<protocol::CreateTopicsRequest::CreatableTopic> missing_topics;  // internal topics to create
};
using ConfiguredTopologyPtr = std::shared_ptr<const ConfiguredTopology>;

// Resolves the topology against the topic metadata in `image`. Fails with an error message if the topology is invalid
// or exceeds a size limit.
[[nodiscard]] result<ConfiguredTopology, std::string> configure_topology(const Topology& topology,
                                                                         const metadata::MetadataImage& image);

[[nodiscard]] Topology to_stored_topology(const protocol::StreamsGroupHeartbeatRequest::Topology& source);
// Whether the topologies are equal, ignoring subtopology order.
[[nodiscard]] bool is_same_topology(const Topology& a, const Topology& b);
// All source and internal topics of the topology, whether or not they exist.
[[nodiscard]] std::set<std::string> topics_of(const Topology& topology);

}  // namespace moldau::groups
