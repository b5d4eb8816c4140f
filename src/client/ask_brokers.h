// Queries that need a response from several brokers, such as the list of all groups. The calling shard's cluster.
#pragma once

#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "client/cluster.h"

namespace moldau::client {

// Calls `query` with the cluster's metadata on `topics` (null: all), and again with newer metadata while it fails with
// a retriable error, up to the retry timeout: a broker that has died is listed until the controller fences it.
template <class Query>
std::invoke_result_t<Query, Cluster&, const protocol::MetadataResponse&> ask_brokers(
    Cluster& cluster, std::optional<std::vector<std::string>> topics, Query query) {
  const int64_t deadline_us = cluster.retry_deadline_us();
  while (true) {
    MOLDAU_CO_TRY(const auto metadata, co_await cluster.metadata(topics));
    auto outcome = co_await query(cluster, metadata);
    if (outcome || !is_worth_retrying(outcome.error())) co_return outcome;
    if (!co_await cluster.back_off(deadline_us)) co_return outcome;
  }
}

}  // namespace moldau::client
