// Admin operations on topics: create, delete, add partitions, and describe and alter configs. Each operation sends one
// request, which is retried only after a disconnect. Call on the shard that owns the Cluster.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cluster.h"

namespace moldau::client {

struct NewTopic {
  std::string name;
  int32_t partitions = -1;          // -1: the broker's default
  int16_t replication_factor = -1;  // -1: the broker's default
  std::vector<std::pair<std::string, std::string>> configs;
  bool validate_only = false;
};

struct ConfigEntry {
  enum class Source : int8_t {
    unknown = 0,
    topic = 1,
    broker_dynamic = 2,
    cluster_dynamic = 3,
    static_broker_config = 4,
    default_config = 5,
    group = 8
  };
  std::string name;
  std::optional<std::string> value;  // null if sensitive or unset
  Source source = Source::unknown;
  bool is_read_only = false;
  bool is_sensitive = false;
};

struct CreatedTopic {
  Uuid id;  // zero before CreateTopics version 7
  int32_t partitions = -1;
  int16_t replication_factor = -1;
  std::vector<ConfigEntry> configs;  // empty before CreateTopics version 5
};

struct ConfigChange {
  std::string name;
  std::optional<std::string> value;  // null resets the config to its default
};

task<client_result<CreatedTopic>> create_topic(Cluster& cluster, NewTopic topic);
task<client_result<>> delete_topic(Cluster& cluster, std::string name);
// Adds partitions to a topic. `total` is the new partition count.
task<client_result<>> set_partition_count(Cluster& cluster, std::string topic, int32_t total, bool validate_only);
task<client_result<std::vector<ConfigEntry>>> topic_configs(Cluster& cluster, std::string name);
task<client_result<>> alter_topic_configs(Cluster& cluster, std::string name, std::vector<ConfigChange> changes,
                                          bool validate_only);

}  // namespace moldau::client
