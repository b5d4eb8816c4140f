// Client quotas for users, client ids and IP addresses (KIP-546). Call on the shard that owns the Cluster.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"

namespace moldau::client {

// Maps "user", "client-id" or "ip" to a name. A null name is the default entity.
using QuotaEntity = std::map<std::string, std::optional<std::string>>;
using QuotaValues = std::map<std::string, double>;  // by key, such as producer_byte_rate

task<client_result<std::map<QuotaEntity, QuotaValues>>> describe_client_quotas(Cluster& cluster);

struct QuotaChange {
  std::string key;
  std::optional<double> value;  // null removes the quota
};
task<client_result<>> alter_client_quotas(Cluster& cluster, const QuotaEntity& entity,
                                          const std::vector<QuotaChange>& changes, bool is_dry_run = false);

}  // namespace moldau::client
