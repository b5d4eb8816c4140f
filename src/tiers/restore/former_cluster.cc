#include "tiers/restore/former_cluster.h"

#include <array>

#include "protocol/messages/metadata_request.h"
#include "protocol/messages/metadata_response.h"

namespace moldau::tiers {

using runtime::task;

// A broker waits for a client's first bytes. A proxy or load balancer also accepts the connection, but closes it as
// soon as it finds no broker behind it.
static task<bool> keeps_connection_open(runtime::Environment& environment, runtime::Address address,
                                        int64_t timeout_ms) {
  const auto probe = co_await environment.network().connect(std::move(address), timeout_ms);
  if (!probe) co_return false;
  runtime::Shard& shard = runtime::Shard::current();
  bool has_timed_out = false;
  const runtime::TimerId timer = shard.call_at(shard.now_us() + timeout_ms * 1000, [&] {
    has_timed_out = true;
    (*probe)->close();
  });
  std::array<std::byte, 1> byte{};
  const auto received = co_await (*probe)->read(byte);
  shard.cancel(timer);
  (*probe)->close();
  co_return has_timed_out || received.value_or(0) > 0;
}

// A listener that rejects this client counts, because it may belong to the cluster.
static task<log_result<>> ask_former_broker(runtime::Environment& environment, const FormerClusterQuery& query,
                                            runtime::Address address, std::optional<std::string>& sign) {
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
  if (cluster_id == query.inventory.owner->cluster_id)
    sign = fmt::format("its broker at {}:{} still responds", address.host, address.port);
  if (cluster_id || sign) co_return log_result<>{};
  const bool is_open = co_await keeps_connection_open(environment, address, query.connection.connect_timeout_ms);
  if (is_open && !sign)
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
