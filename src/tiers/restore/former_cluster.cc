#include "tiers/restore/former_cluster.h"

#include "protocol/messages/metadata_request.h"
#include "protocol/messages/metadata_response.h"

namespace moldau::tiers {

using runtime::task;

// A listener that rejects this client counts, because it may belong to the cluster.
static task<log_result<>> ask_former_broker(runtime::Environment& environment, const FormerClusterQuery& query,
                                            runtime::Address address, std::optional<std::string>& sign) {
  {
    const auto probe = co_await environment.network().connect(address, query.connection.connect_timeout_ms);
    if (!probe) co_return log_result<>{};
    (*probe)->close();
  }
  runtime::Scope reader;
  const auto connection = co_await client::BrokerConnection::open(environment, reader, address, query.connection);
  std::optional<std::string> cluster_id;
  if (connection) {
    protocol::MetadataRequest request;
    request.topics.emplace();
    const auto response = co_await (*connection)->call<protocol::MetadataResponse>(std::move(request));
    if (response) cluster_id = response->message.cluster_id;
    (*connection)->close();
  }
  co_await reader.join();
  if (cluster_id && *cluster_id == query.inventory.owner->cluster_id)
    sign = fmt::format("its broker at {}:{} still responds", address.host, address.port);
  else if (!cluster_id && !sign)
    sign = fmt::format("something accepts connections at {}:{}, the address of one of its brokers", address.host,
                       address.port);
  co_return log_result<>{};
}

task<log_result<std::optional<std::string>>> find_sign_of_life(runtime::Environment& environment,
                                                               objects::ObjectStore& store, FormerClusterQuery query) {
  const int64_t quiet_until_ms = runtime::Shard::current().now_ms() + query.quiet_ms;
  query.connection.connect_timeout_ms = query.connection.request_timeout_ms = 5'000;
  std::optional<std::string> sign;
  if (query.inventory.owner)
    MOLDAU_CO_CHECK(co_await for_each_concurrently(
        query.brokers.size(), [&](size_t i) { return ask_former_broker(environment, query, query.brokers[i], sign); }));
  if (sign) co_return sign;
  co_await runtime::sleep_ms(std::max<int64_t>(quiet_until_ms - runtime::Shard::current().now_ms(), 0));
  MOLDAU_CO_TRY(const Inventory later, co_await take_inventory(store));
  if (later.keys_crc32c != query.inventory.keys_crc32c) sign = "objects are still being written or deleted";
  co_return sign;
}

}  // namespace moldau::tiers
