// A helper for transaction tests.
#pragma once

#include <string>

#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "server/node_for_test.h"

namespace moldau::broker {

// Returns the last stable offset, as seen by a read_committed consumer.
inline runtime::task<int64_t> fetch_last_stable_offset(server::TestBroker& broker, std::string topic_name,
                                                       int32_t partition) {
  protocol::ListOffsetsRequest request;
  request.replica_id = -1;
  request.isolation_level = 1;
  auto& topic = request.topics.emplace_back();
  topic.name = std::move(topic_name);
  auto& requested = topic.partitions.emplace_back();
  requested.partition_index = partition;
  requested.timestamp = -1;
  const auto response = co_await broker.send<protocol::ListOffsetsResponse>(request);
  co_return response.topics.at(0).partitions.at(0).offset;
}

}  // namespace moldau::broker
