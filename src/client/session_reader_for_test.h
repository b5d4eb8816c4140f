// Test support: a consumer that reads all partitions of a topic from one broker in a fetch session (KIP-227). Like real
// clients, it includes a partition in a request only when its offset has changed.
#pragma once

#include <vector>

#include "client/cluster.h"
#include "client/fetched_records.h"
#include "protocol/messages/fetch_request.h"

namespace moldau::client {

class SessionReader {
 public:
  // A partition's state as of the broker's latest response.
  struct Position {
    int64_t offset = 0;
    int64_t high_watermark = -1;
    int64_t log_start_offset = -1;
    int32_t preferred_replica = -1;
    protocol::ErrorCode error = protocol::ErrorCode::none;
    friend bool operator==(const Position&, const Position&) = default;
  };

  SessionReader(BrokerPtr broker, const TopicMetadata& topic)
      : positions(topic.partitions.size()),
        broker_(std::move(broker)),
        topic_id_(topic.id),
        sent_offsets_(positions.size(), -1) {
    request.min_bytes = 1;
    request.session_epoch = 0;
  }

  // Returns a copy of this reader that has the same positions but uses no fetch session.
  [[nodiscard]] SessionReader sessionless() const {
    SessionReader other = *this;
    other.request.session_id = 0;
    other.request.session_epoch = -1;
    return other;
  }

  // Sends one request, and advances the positions past the returned records. Returns false if the session is lost.
  task<bool> fetch(int32_t max_wait_ms) {
    request.max_wait_ms = max_wait_ms;
    request.topics.clear();
    request.topics.emplace_back().topic_id = topic_id_;
    for (size_t i = 0; i < positions.size(); ++i) {
      if (std::exchange(sent_offsets_[i], positions[i].offset) == positions[i].offset && request.session_epoch > 0)
        continue;
      auto& entry = request.topics[0].partitions.emplace_back();
      entry.partition = static_cast<int32_t>(i);
      entry.fetch_offset = positions[i].offset;
      entry.partition_max_bytes = 1 << 20;
    }
    const auto response = co_await broker_->call<protocol::FetchResponse>(request, max_wait_ms);
    if (!response || response->message.error_code != protocol::ErrorCode::none) co_return false;
    request.session_id = response->message.session_id;
    if (request.session_id != 0) ++request.session_epoch;
    for (const auto& topic : response->message.responses) {
      for (const auto& data : topic.partitions) {
        Position& position = positions.at(static_cast<size_t>(data.partition_index));
        const int64_t next = decode_partition(data, {}, position.offset, Isolation::read_uncommitted).next_offset;
        position = {std::max(position.offset, next), data.high_watermark, data.log_start_offset,
                    data.preferred_read_replica, data.error_code};
      }
    }
    co_return true;
  }

  protocol::FetchRequest request;   // tests may set its limits, isolation level and rack
  std::vector<Position> positions;  // indexed by partition id

 private:
  BrokerPtr broker_;
  Uuid topic_id_;
  std::vector<int64_t> sent_offsets_;
};

}  // namespace moldau::client
