#include "cli/cluster/leader_move_warning.h"

#include <fmt/format.h>

#include <set>

#include "doctor/detectors/formatting.h"
#include "protocol/client_behavior.h"
#include "protocol/messages/describe_producers_request.h"
#include "protocol/messages/describe_producers_response.h"

namespace moldau::cli {

client::task<void> warn_about_leader_moves(const Context& context, client::Cluster& cluster) {
  constexpr int64_t max_idle_ms = 600'000;  // the default connections.max.idle.ms
  const auto metadata = co_await cluster.metadata(std::vector<std::string>());
  if (!metadata) co_return;
  std::set<std::string> producers;
  for (const auto& broker : metadata->brokers) {
    const auto connection = co_await cluster.broker(broker.node_id);
    if (!connection) continue;
    protocol::DescribeProducersRequest request;
    request.lists_notable_writers = true;
    const auto response = co_await (*connection)->call<protocol::DescribeProducersResponse>(std::move(request));
    if (!response) continue;
    for (const auto& client : response->message.notable_clients)
      if (client.behavior == std::to_underlying(protocol::ClientBehavior::kafkajs_writes_to_partitions) &&
          client.last_timestamp > cluster.environment().wall_clock_ms() - max_idle_ms)
        producers.insert(fmt::format("\"{}\" on {} (topic {})", client.client_id, client.host, client.topic));
  }
  if (!producers.empty())
    warn(context, fmt::format("these producers look like KafkaJS, which can lose records in silence if a leader moves "
                              "during a send() to several "
                              "partitions: {}. Pause them, or have each send() write to one partition",
                              doctor::format_list({producers.begin(), producers.end()})));
}

}  // namespace moldau::cli
