// Cluster: the brokers of one cluster, the connections to them, and what is known of topics.
//
// Connections are opened when first asked for and replaced when they have ended. Topic metadata is fetched
// when missing and dropped when a caller says that it proved wrong; nothing is refreshed in the background.
// One shard; close() before it is destroyed.
#pragma once

#include <compare>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/connection.h"
#include "protocol/messages/metadata_response.h"

namespace moldau::client {

struct ClusterOptions {
  std::vector<runtime::Address> bootstrap{{"127.0.0.1", 9092}};
  ConnectionOptions connection;
  int64_t retry_timeout_ms = 30'000;  // how long retriable errors are tried again
  int64_t retry_backoff_ms = 100;
  size_t groups_max_bytes = size_t{4} << 30;  // see GroupBudget
};

struct PartitionMetadata {
  int32_t leader_id = -1;  // -1: none
  int32_t leader_epoch = -1;
  std::vector<int32_t> replicas;
  std::vector<int32_t> isr;
  std::vector<int32_t> offline;
};

struct TopicMetadata {
  std::string name;
  Uuid id;
  bool is_internal = false;
  std::vector<PartitionMetadata> partitions;  // by index
};

// Whom a coordinator serves: a group, unless it says otherwise, or the producers of a transactional id.
struct CoordinatorKey {
  enum class Kind : int8_t { group = 0, transaction = 1 };  // as in FindCoordinator

  CoordinatorKey(std::string group_id) : id(std::move(group_id)) {}  // NOLINT: a group's id is its key
  CoordinatorKey(Kind which, std::string its_id) : kind(which), id(std::move(its_id)) {}

  Kind kind = Kind::group;
  std::string id;
  friend auto operator<=>(const CoordinatorKey&, const CoordinatorKey&) = default;
};

using BrokerPtr = std::shared_ptr<BrokerConnection>;
// Shared, because a topic may have thousands of partitions and callers look it up for each of them.
using TopicPtr = std::shared_ptr<const TopicMetadata>;

class Cluster {
 public:
  Cluster(runtime::Environment& environment, ClusterOptions options);
  ~Cluster();

  // A connection to any broker that can be reached.
  task<client_result<BrokerPtr>> any_broker();
  // A connection to this one.
  task<client_result<BrokerPtr>> broker(int32_t node_id);
  // A connection to the coordinator.
  task<client_result<BrokerPtr>> coordinator(CoordinatorKey key);
  task<client_result<BrokerPtr>> group_coordinator(std::string group_id) { return coordinator(std::move(group_id)); }

  // What is known of a topic, fetched if need be. A topic without a partition's leader is waited for up to
  // the retry timeout. `allow_auto_create` asks the broker to create it (if it does that at all), and waits
  // for it. Without `waits`, the topic is taken as it is now, also by later calls.
  task<client_result<TopicPtr>> topic(std::string name, bool allow_auto_create = false, bool waits = true);
  // All topics, or those named, as the broker lists them now.
  task<client_result<protocol::MetadataResponse>> metadata(std::optional<std::vector<std::string>> topics);
  // All topics as they are now, sorted by name; partitions may lack a leader.
  task<client_result<std::vector<TopicMetadata>>> all_topics();
  // Has topic() return these as they are, even those that lack a leader, until they are forgotten.
  void remember(const std::vector<TopicMetadata>& topics);
  void forget_topic(const std::string& name) { topics_.erase(name); }
  void forget_coordinator(const CoordinatorKey& key) { coordinators_.erase(key); }

  // Calls any broker, and tries again while the connection fails or `retriable_code` finds a retriable error
  // in the answer.
  template <class Response>
  Call<Response> call_any(AnyRequest request, int64_t extra_timeout_ms = 0) {
    return Call<Response>(exchange_with_any(std::move(request), extra_timeout_ms));
  }

  // Calls a coordinator, looks for it anew when it has moved (by the error code that `code_of` finds in a
  // Response), and tries again while that is retriable. `extra_timeout_ms`: see BrokerConnection::call.
  template <class Response, class CodeOf>
  Call<Response> call_coordinator(CoordinatorKey key, AnyRequest request, CodeOf code_of,
                                  int16_t max_version = INT16_MAX, int64_t extra_timeout_ms = 0) {
    const auto code_of_answer = [code_of](const Answer& answer) {
      Response response;
      protocol::Reader reader(answer.body());
      read(reader, response, answer.version);
      return reader.failed() ? protocol::ErrorCode::none : code_of(response);
    };
    return Call<Response>(
        exchange_with_coordinator(std::move(key), std::move(request), code_of_answer, max_version, extra_timeout_ms));
  }

  [[nodiscard]] runtime::Environment& environment() { return environment_; }
  [[nodiscard]] const ClusterOptions& options() const { return options_; }
  // The instant on the shard's clock until which an operation that starts now is tried again.
  [[nodiscard]] int64_t retry_deadline_us() const;
  // Waits before another try; false when that would be beyond the deadline.
  task<bool> back_off(int64_t deadline_us);

  // For a caller that was told to stop: ends the connections, opens no more, and tries nothing again, so that every
  // call ends soon.
  void give_up();
  // Ends every connection and waits for their readers.
  task<void> close();

 private:
  task<client_result<Answer>> exchange_with_any(AnyRequest request, int64_t extra_timeout_ms);
  task<client_result<Answer>> exchange_with_coordinator(CoordinatorKey key, AnyRequest request,
                                                        std::function<protocol::ErrorCode(const Answer&)> code_of,
                                                        int16_t max_version, int64_t extra_timeout_ms);
  task<client_result<BrokerPtr>> connect(runtime::Address address);
  void learn(const protocol::MetadataResponse& response);
  TopicPtr with_newest_leaders(TopicMetadata topic);
  void close_connections();

  runtime::Environment& environment_;
  ClusterOptions options_;
  runtime::Scope readers_;
  BrokerPtr bootstrap_;
  std::map<int32_t, runtime::Address> addresses_;
  std::map<int32_t, BrokerPtr> brokers_;
  std::map<std::string, TopicPtr> topics_;
  std::map<std::string, TopicPtr> last_seen_;  // also of those that were forgotten
  std::map<CoordinatorKey, int32_t> coordinators_;
  runtime::Mutex connecting_;
  bool has_given_up_ = false;
};

}  // namespace moldau::client
