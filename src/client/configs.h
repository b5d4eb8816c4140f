// Settings of topics, brokers and groups, many at a time (KIP-226, KIP-339). The calling shard's cluster.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "client/topics.h"

namespace moldau::client {

using ConfigEntries = std::map<std::string, ConfigEntry>;  // by name

// Null if the setting is missing or is no number.
[[nodiscard]] std::optional<int64_t> number_in(const ConfigEntries& entries, const std::string& name);

// The named settings of each topic, or all if `names` is empty; topics that do not exist any more are left out. So are
// those that the broker refuses to describe, if `refused` is there to take their names; otherwise the first of them is
// the error.
task<client_result<std::map<std::string, ConfigEntries>>> configs_of_topics(
    Cluster& cluster, std::vector<std::string> topics, std::vector<std::string> names,
    std::vector<std::string>* refused = nullptr);
// The same of groups.
task<client_result<std::map<std::string, ConfigEntries>>> configs_of_groups(
    Cluster& cluster, std::vector<std::string> groups, std::vector<std::string> names,
    std::vector<std::string>* refused = nullptr);
// All settings of one group, which need not exist.
task<client_result<ConfigEntries>> configs_of_group(Cluster& cluster, std::string group);
// Asks the broker itself, because no other knows its settings. Without a broker: what was set for all of them while
// they run. `names`: null for every setting.
task<client_result<ConfigEntries>> configs_of_broker(Cluster& cluster, std::optional<int32_t> broker_id,
                                                     std::optional<std::vector<std::string>> names);
// Changes settings of one broker, which must be running, or of all.
task<client_result<>> alter_broker_configs(Cluster& cluster, std::optional<int32_t> broker_id,
                                           std::vector<ConfigChange> changes, bool is_dry_run = false);
// The group need not exist yet.
task<client_result<>> alter_group_configs(Cluster& cluster, std::string group, std::vector<ConfigChange> changes,
                                          bool is_dry_run = false);

}  // namespace moldau::client
