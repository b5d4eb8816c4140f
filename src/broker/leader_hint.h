// Returns the current leader to a client that contacted the wrong broker, saving it a Metadata request (KIP-951).
#pragma once

#include <algorithm>

#include "broker/broker.h"
#include "broker/request.h"
#include "metadata/client_view.h"

namespace moldau::broker {

// If `error` indicates stale leader metadata, sets `result.current_leader` and adds the leader to
// `response.node_endpoints`. `topic` may be null. Call this only for response versions that have these fields.
template <class Response, class PartitionResult>
void add_leader_hint(const RequestContext& context, const metadata::Topic* topic, int32_t index,
                     protocol::ErrorCode error, Response& response, PartitionResult& result) {
  const bool is_not_leader = error == protocol::ErrorCode::not_leader_or_follower;
  if (topic == nullptr || (!is_not_leader && error != protocol::ErrorCode::fenced_leader_epoch)) return;
  const metadata::Partition* partition = topic->find(index);
  // A leader that is not serving yet, or is isolated, must not name itself in the hint. The client would retry on the
  // same broker without backoff.
  if (partition == nullptr || (is_not_leader && partition->leader == context.broker.config.node_id.value())) return;
  result.current_leader.leader_id = partition->leader;
  result.current_leader.leader_epoch = partition->leader_epoch;
  const metadata::MetadataImagePtr image = context.image();
  const std::string& listener = context.connection.listener_name;
  const auto is_leader = [partition](const auto& node) { return node.node_id == partition->leader; };
  if (!metadata::is_visible(*image, partition->leader, listener) ||
      std::ranges::any_of(response.node_endpoints, is_leader))
    return;
  const metadata::Endpoint& endpoint = *metadata::visible_endpoint(*image, partition->leader, listener);
  auto& node = response.node_endpoints.emplace_back();
  node.node_id = partition->leader;
  node.host = endpoint.host;
  node.port = endpoint.port;
  node.rack = image->find_broker(partition->leader)->rack;
}

}  // namespace moldau::broker
