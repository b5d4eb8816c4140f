// BlockingClient: a client process whose calls advance the simulation until they complete, so that a scenario can be a
// plain function instead of a coroutine.
//
// Must be called from the simulator's driver code, not from a shard. Instances are never destroyed.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "client/cluster.h"
#include "runtime/simulated/simulated_environment.h"
#include "sweep/three_nodes.h"

namespace moldau::sim {

class BlockingClient {
 public:
  explicit BlockingClient(ThreeNodes& nodes) : nodes_(nodes), machine_(nodes.world.add_node("10.0.9.1")) {
    nodes.world.boot(machine_, [this](runtime::Environment& environment) { return run_client(environment); });
    nodes.run_until([this] { return cluster_.has_value(); });
  }

  // Calls a `client/` function with the cluster followed by these arguments.
  template <class Result, class... Parameters>
  Result call(runtime::task<Result> (*function)(client::Cluster&, Parameters...),
              std::type_identity_t<Parameters>... arguments) {
    std::optional<Result> result;
    machine_.environment()->shards().front()->post(
        [&] { calls_->spawn(store(function(*cluster_, std::move(arguments)...), result)); });
    nodes_.run_until([&] { return result.has_value(); });
    return std::move(*result);
  }

  // Sends one request to one broker.
  template <class Response>
  client::client_result<client::DecodedResponse<Response>> send(int broker, client::AnyRequest request,
                                                                int16_t max_version = INT16_MAX) {
    if (broker < 0) return fail(client::server_error(protocol::ErrorCode::leader_not_available, "the partition"));
    return call(exchange<Response>, broker, std::move(request), max_version);
  }

  [[nodiscard]] int64_t wall_clock_ms() const { return machine_.environment()->wall_clock_ms(); }

 private:
  runtime::task<void> run_client(runtime::Environment& environment) {
    client::ClusterOptions options{.bootstrap = {}, .retry_timeout_ms = 500};
    for (const int id : node_ids) options.bootstrap.push_back({nodes_.machine(id).host, 9092});
    options.connection.connect_timeout_ms = 500;
    options.connection.request_timeout_ms = 3000;
    calls_.emplace();
    cluster_.emplace(environment, std::move(options));
    while (true) co_await runtime::sleep_ms(3'600'000);
  }

  template <class Result>
  static runtime::task<void> store(runtime::task<Result> work, std::optional<Result>& result) {
    result = co_await std::move(work);
  }

  template <class Response>
  static runtime::task<client::client_result<client::DecodedResponse<Response>>> exchange(client::Cluster& cluster,
                                                                                          int broker,
                                                                                          client::AnyRequest request,
                                                                                          int16_t max_version) {
    const client::client_result<client::BrokerPtr> connection = co_await cluster.broker(broker);
    if (!connection) co_return fail(connection.error());
    co_return co_await (*connection)->call<Response>(std::move(request), 0, max_version);
  }

  ThreeNodes& nodes_;
  runtime::simulated::Node& machine_;
  std::optional<runtime::Scope> calls_;
  std::optional<client::Cluster> cluster_;
};

}  // namespace moldau::sim
