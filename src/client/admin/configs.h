// Describes and alters topic, broker and group configs in batches (KIP-226, KIP-339). Call on the shard that owns the
// Cluster.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/topics.h"
#include "client/cluster.h"

namespace moldau::client {

using ConfigEntries = std::map<std::string, ConfigEntry>;  // by name

// Returns null if the config is missing or is not a number.
[[nodiscard]] std::optional<int64_t> config_as_number(const ConfigEntries& entries, const std::string& name);

// Returns the configs in `names` for each topic, or all configs if `names` is empty. Topics that no longer exist are
// omitted. If `rejected` is not null, it receives the names of topics that failed with any other error; otherwise the
// first such error is returned.
task<client_result<std::map<std::string, ConfigEntries>>> describe_topic_configs(
    Cluster& cluster, std::vector<std::string> topics, std::vector<std::string> names,
    std::vector<std::string>* rejected = nullptr);
// Like describe_topic_configs(), for groups.
task<client_result<std::map<std::string, ConfigEntries>>> describe_group_configs(
    Cluster& cluster, std::vector<std::string> groups, std::vector<std::string> names,
    std::vector<std::string>* rejected = nullptr);
// Returns all configs of one group. The group need not exist.
task<client_result<ConfigEntries>> fetch_group_config(Cluster& cluster, std::string group);
// Returns a broker's configs. The request goes to that broker, because no other broker knows those configs. Without
// `broker_id`, returns the cluster-wide dynamic defaults. Returns every config if `names` is nullopt.
task<client_result<ConfigEntries>> describe_broker_configs(Cluster& cluster, std::optional<int32_t> broker_id,
                                                           std::optional<std::vector<std::string>> names);
// Alters the configs of one running broker, or the cluster-wide defaults if `broker_id` is null.
task<client_result<>> alter_broker_configs(Cluster& cluster, std::optional<int32_t> broker_id,
                                           std::vector<ConfigChange> changes, bool is_dry_run = false);
// Alters a group's configs. The group need not exist yet.
task<client_result<>> alter_group_configs(Cluster& cluster, std::string group, std::vector<ConfigChange> changes,
                                          bool is_dry_run = false);

}  // namespace moldau::client
