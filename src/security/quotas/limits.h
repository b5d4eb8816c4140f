// Resolves which quota applies to a client, and which clients share it (KIP-13, KIP-55). Pure functions of the
// metadata.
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

// The clients that share a quota: all with this user and client id. Null matches any.
struct QuotaScope {
  std::optional<std::string> user;
  std::optional<std::string> client_id;
  friend auto operator<=>(const QuotaScope&, const QuotaScope&) = default;
};

struct Limit {
  double rate = 0;
  QuotaScope scope;
};

// Returns the quota of the most specific entity that has this key; null if the client is unlimited. As in Kafka,
// client-id quotas do not apply to a client with an empty id.
[[nodiscard]] std::optional<Limit> find_limit(const ClientQuotas& quotas, const std::string& key,
                                              const std::string& user, const std::string& client_id);

}  // namespace moldau::quotas
