// Resolves which quota applies to a client, and which clients share that quota (KIP-13, KIP-55). The result depends
// only on the cluster metadata.
//
// Kafka: ClientQuotaManager.DefaultQuotaCallback.
#pragma once

#include <optional>
#include <string>

#include "metadata/image.h"

namespace moldau::quotas {

using ClientQuotas = decltype(metadata::MetadataImage::client_quotas);

inline constexpr const char* producer_byte_rate = "producer_byte_rate";
inline constexpr const char* consumer_byte_rate = "consumer_byte_rate";
inline constexpr const char* request_percentage = "request_percentage";
inline constexpr const char* controller_mutation_rate = "controller_mutation_rate";
inline constexpr const char* connection_creation_rate = "connection_creation_rate";

// Client ids are truncated to this length to bound memory, so longer ids with the same prefix share a quota.
inline constexpr size_t max_client_id_bytes = 256;

// Identifies the clients that share a quota: all clients with this user and client id. An unset field matches any
// value.
struct QuotaScope {
  std::optional<std::string> user;
  std::optional<std::string> client_id;
  friend auto operator<=>(const QuotaScope&, const QuotaScope&) = default;
};

struct Limit {
  double rate = 0;
  QuotaScope scope;
};

// Returns the quota of the most specific entity that defines `key`, or nullopt if no quota applies. As in Kafka,
// client-id quotas do not apply to a client with an empty id.
[[nodiscard]] std::optional<Limit> find_limit(const ClientQuotas& quotas, const std::string& key,
                                              const std::string& user, const std::string& client_id);

}  // namespace moldau::quotas
