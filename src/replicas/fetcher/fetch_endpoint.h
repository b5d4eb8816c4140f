// FetchEndpoint: the broker that a ReplicaFetcher fetches from, and as whom. It is a leader of this cluster, or a
// broker of a mirror's source. Used on the fetcher's shard.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "client/connection.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "replicas/replica_shard.h"

namespace moldau::replicas {

class FetchEndpoint {
 public:
  struct Limits {
    int32_t min_bytes = 1;
    int32_t max_bytes = 0;
    int32_t partition_max_bytes = 0;
    int16_t max_version = INT16_MAX;
  };
  struct Topic {
    Uuid id;
    std::string name;  // needed before Fetch version 13
  };

  virtual ~FetchEndpoint() = default;

  [[nodiscard]] virtual runtime::task<client::client_result<std::shared_ptr<client::BrokerConnection>>> connect(
      runtime::Scope& scope) = 0;
  // The broker's epoch, if the fetcher is to keep track of whether that incarnation responds.
  [[nodiscard]] virtual std::optional<int64_t> broker_epoch() const { return std::nullopt; }
  // A request that says who is fetching, and nothing else.
  [[nodiscard]] virtual protocol::FetchRequest empty_request() const { return {}; }
  [[nodiscard]] virtual Limits limits() const = 0;

  // Translate between our topic ids and what the broker calls the topics.
  [[nodiscard]] virtual Topic remote_topic(const Uuid& id) const { return {id, {}}; }
  [[nodiscard]] virtual Uuid local_topic(const protocol::FetchResponse::FetchableTopicResponse& topic) const {
    return topic.topic_id;
  }

  // Returns the time before which the next fetch must not be sent, in microseconds on the shard's clock.
  [[nodiscard]] virtual int64_t on_response(size_t /*size_bytes*/, int64_t /*duration_us*/) { return 0; }
  // The connection has failed, or could not be opened. `is_repeated`: the same error as the last time.
  virtual void on_error(const client::Error& error, bool is_repeated, size_t partition_count) = 0;
};

// The broker `leader` of this cluster, from which this one fetches as a follower.
[[nodiscard]] std::unique_ptr<FetchEndpoint> make_leader_endpoint(ReplicaShard& shard, int32_t leader);

}  // namespace moldau::replicas
