// Cluster: a client's view of one cluster: its brokers, the connections to them, and cached topic metadata.
//
// Connections are opened on first use and reopened after they close. Topic metadata is fetched on a cache miss and
// dropped when a caller invalidates it; nothing is refreshed in the background. Use a Cluster from one shard only, and
// call close() before destroying it.
#pragma once

#include <compare>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/connection.h"
#include "protocol/messages/metadata_response.h"
#include "runtime/stop_token.h"

namespace moldau::client {

struct ClusterOptions {
  std::vector<runtime::Address> bootstrap{{"127.0.0.1", 9092}};
  ConnectionOptions connection;
  int64_t retry_timeout_ms = 30'000;  // how long to keep retrying retriable errors
  int64_t retry_backoff_ms = 100;
  size_t max_group_description_bytes = size_t{4} << 30;  // memory limit for group descriptions; see GroupBudget
};

struct PartitionMetadata {
  int32_t leader_id = -1;  // -1 if there is no leader
  int32_t leader_epoch = -1;
  std::vector<int32_t> replicas;
  std::vector<int32_t> isr;
  std::vector<int32_t> offline_replicas;
};

struct TopicMetadata {
  std::string name;
  Uuid id;
  bool is_internal = false;
  std::vector<PartitionMetadata> partitions;  // indexed by partition id
};

// A FindCoordinator key: a group id (the default) or a transactional id.
struct CoordinatorKey {
  enum class Kind : int8_t { group = 0, transaction = 1 };  // as in FindCoordinator

  CoordinatorKey(std::string group_id) : id(std::move(group_id)) {}  // NOLINT: a group's id is its key
  CoordinatorKey(Kind key_kind, std::string key_id) : kind(key_kind), id(std::move(key_id)) {}

  Kind kind = Kind::group;
  std::string id;
  friend auto operator<=>(const CoordinatorKey&, const CoordinatorKey&) = default;
};

using BrokerPtr = std::shared_ptr<BrokerConnection>;
// Topic metadata is shared rather than copied, because a topic may have thousands of partitions and callers look up the
// topic once per partition.
using TopicPtr = std::shared_ptr<const TopicMetadata>;

[[nodiscard]] client_result<TopicMetadata> topic_of(std::string name,
                                                    protocol::MetadataResponse::MetadataResponseTopic raw);

// A request about more topics would delay the broker's other clients, or exceed its limits.
inline constexpr size_t topics_per_request = 1'000;

class Cluster {
 public:
  Cluster(runtime::Environment& environment, ClusterOptions options);
  ~Cluster();

  // A connection to any broker that can be reached.
  task<client_result<BrokerPtr>> any_broker();
  // A connection to the given broker.
  task<client_result<BrokerPtr>> broker(int32_t node_id);
  // A connection to the group or transaction coordinator for `key`, discovered with FindCoordinator.
  task<client_result<BrokerPtr>> coordinator(CoordinatorKey key);
  task<client_result<BrokerPtr>> group_coordinator(std::string group_id) { return coordinator(std::move(group_id)); }

  // Returns a topic's metadata, from the cache if possible. Waits up to the retry timeout for every partition to have a
  // leader. With `allow_auto_create`, the broker creates a missing topic if auto.create.topics.enable is set, and the
  // call waits for the topic to appear. Without `wait_for_leaders`, the current metadata is returned and cached even if
  // some partitions are leaderless.
  task<client_result<TopicPtr>> topic(std::string name, bool allow_auto_create = false, bool wait_for_leaders = true);
  // Fetches current metadata for the given topics, or for all topics if `topics` is nullopt.
  task<client_result<protocol::MetadataResponse>> metadata(std::optional<std::vector<std::string>> topics,
                                                           bool with_authorized_operations = false);
  // Current metadata for all topics, sorted by name. Partitions may be leaderless.
  task<client_result<std::vector<TopicMetadata>>> all_topics();
  // Likewise for those of `names` that exist and may be described.
  task<client_result<std::vector<TopicMetadata>>> existing_topics(std::vector<std::string> names);
  // Like all_topics(), except that a Moldau cluster with very many topics leaves out the healthy ones.
  struct NotableTopics {
    std::vector<TopicMetadata> topics;
    int64_t omitted = 0;
    bool may_describe_all = false;  // only known if some were omitted
  };
  task<client_result<NotableTopics>> notable_topics();
  // Caches these topics, even with leaderless partitions, so that topic() returns them until they are invalidated.
  void cache_topics(const std::vector<TopicMetadata>& topics);
  void invalidate_topic(const std::string& name) { topics_.erase(name); }
  void invalidate_coordinator(const CoordinatorKey& key) { coordinators_.erase(key); }

  // Sends a request to any broker, and retries until the retry timeout if the connection is lost. Error codes in the
  // response are left to the caller.
  template <class Response>
  Call<Response> call_any(AnyRequest request, int64_t extra_timeout_ms = 0) {
    return Call<Response>(exchange_with_any(std::move(request), extra_timeout_ms));
  }

  // Sends a request to a coordinator. `code_of` extracts the error code from the Response. Rediscovers the coordinator
  // and retries after a disconnect, NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE or COORDINATOR_LOAD_IN_PROGRESS. For
  // `extra_timeout_ms`, see BrokerConnection::call.
  template <class Response, class CodeOf>
  Call<Response> call_coordinator(CoordinatorKey key, AnyRequest request, CodeOf code_of,
                                  int16_t max_version = INT16_MAX, int64_t extra_timeout_ms = 0) {
    const auto code_of_raw = [code_of](const RawResponse& raw) {
      Response response;
      protocol::Reader reader(raw.body());
      read(reader, response, raw.version);
      return reader.failed() ? protocol::ErrorCode::none : code_of(response);
    };
    return Call<Response>(
        exchange_with_coordinator(std::move(key), std::move(request), code_of_raw, max_version, extra_timeout_ms));
  }

  [[nodiscard]] runtime::Environment& environment() { return environment_; }
  [[nodiscard]] const ClusterOptions& options() const { return options_; }
  // The retry deadline, on the shard's clock, for an operation that starts now.
  [[nodiscard]] int64_t retry_deadline_us() const;
  // Sleeps for the retry backoff. Returns false if that would exceed the deadline, or after cancel().
  task<bool> back_off(int64_t deadline_us);

  // Closes all connections and disables reconnects and retries, so that every pending call completes promptly.
  void cancel();
  // Closes every connection and waits for the reader tasks.
  task<void> close();

 private:
  task<client_result<RawResponse>> exchange_with_any(AnyRequest request, int64_t extra_timeout_ms);
  task<client_result<RawResponse>> exchange_with_coordinator(
      CoordinatorKey key, AnyRequest request, std::function<protocol::ErrorCode(const RawResponse&)> code_of,
      int16_t max_version, int64_t extra_timeout_ms);
  task<client_result<BrokerPtr>> connect(runtime::Address address);
  void update_brokers(const protocol::MetadataResponse& response);
  TopicPtr discard_stale_leaders(TopicMetadata topic);
  void close_connections();

  runtime::Environment& environment_;
  ClusterOptions options_;
  runtime::Scope reader_tasks_;
  BrokerPtr bootstrap_;
  std::map<int32_t, runtime::Address> addresses_;
  std::map<int32_t, BrokerPtr> brokers_;
  std::map<std::string, TopicPtr> topics_;
  std::map<std::string, TopicPtr> last_seen_metadata_;  // retains leader epochs even after a topic is invalidated
  std::map<CoordinatorKey, int32_t> coordinators_;
  runtime::Mutex connect_mutex_;
  runtime::StopToken stop_;
};

}  // namespace moldau::client
