// Queries that need a response from several brokers, such as listing all groups. Call on the shard that owns the
// Cluster.
#pragma once

#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "client/cluster.h"

namespace moldau::client {

// Calls `query` with the metadata for `topics` (all topics if null). On a retriable error, retries with fresh metadata
// until the retry timeout, because a dead broker stays in the metadata until the controller fences it.
template <class Query>
std::invoke_result_t<Query, Cluster&, const protocol::MetadataResponse&> query_brokers(
    Cluster& cluster, std::optional<std::vector<std::string>> topics, Query query) {
  const int64_t deadline_us = cluster.retry_deadline_us();
  while (true) {
    MOLDAU_CO_TRY(const auto metadata, co_await cluster.metadata(topics));
    auto outcome = co_await query(cluster, metadata);
    if (outcome || !should_retry(outcome.error())) co_return outcome;
    if (!co_await cluster.back_off(deadline_us)) co_return outcome;
  }
}

}  // namespace moldau::client
