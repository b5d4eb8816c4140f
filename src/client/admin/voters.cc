#include "client/admin/voters.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include "base/text.h"
#include "client/admin/configs.h"
#include "client/admin/nodes.h"
#include "protocol/messages/add_raft_voter_request.h"
#include "protocol/messages/add_raft_voter_response.h"
#include "protocol/messages/describe_cluster_request.h"
#include "protocol/messages/describe_cluster_response.h"
#include "protocol/messages/describe_quorum_request.h"
#include "protocol/messages/describe_quorum_response.h"
#include "protocol/messages/remove_raft_voter_request.h"
#include "protocol/messages/remove_raft_voter_response.h"
#include "protocol/topic_name.h"

namespace moldau::client {

using protocol::DescribeQuorumResponse;
using protocol::ErrorCode;

namespace {

constexpr int8_t controllers_endpoint = 2;  // EndpointType in DescribeCluster (KIP-919)
constexpr int32_t change_timeout_ms = 30'000;
constexpr int64_t observer_timeout_ms = 5'000;  // how long to wait for a new controller to become an observer
constexpr int64_t observer_poll_interval_ms = 100;

struct Quorum {
  int32_t leader_id = -1;
  std::vector<DescribeQuorumResponse::ReplicaState> voters;
  std::vector<DescribeQuorumResponse::ReplicaState> observers;
  std::vector<DescribeQuorumResponse::Node> nodes;
};

task<client_result<Quorum>> fetch_quorum(Cluster& cluster) {
  protocol::DescribeQuorumRequest request;
  request.topics = {
      {.topic_name = std::string(protocol::cluster_metadata_topic), .partitions = {{.partition_index = 0}}}};
  MOLDAU_CO_TRY(auto decoded, co_await cluster.call_any<DescribeQuorumResponse>(std::move(request)));
  DescribeQuorumResponse& response = decoded.message;
  ErrorCode error = response.error_code;
  if (error == ErrorCode::none && !response.topics.empty() && !response.topics[0].partitions.empty())
    error = response.topics[0].partitions[0].error_code;
  if (error != ErrorCode::none) co_return fail(server_error(error, "cannot describe the metadata quorum"));
  auto& partition = response.topics.at(0).partitions.at(0);
  co_return Quorum{partition.leader_id, std::move(partition.current_voters), std::move(partition.observers),
                   std::move(response.nodes)};
}

Error voter_error(std::string message, std::string advice, Error::Kind kind = Error::Kind::invalid) {
  return {.kind = kind, .message = std::move(message), .advice = std::move(advice)};
}

task<client_result<protocol::DescribeClusterResponse>> request_controllers(runtime::Environment& environment,
                                                                           runtime::Address address,
                                                                           ConnectionOptions options) {
  runtime::Scope reader_scope;
  const auto connection =
      co_await BrokerConnection::open(environment, reader_scope, std::move(address), std::move(options));
  if (!connection) {
    co_await reader_scope.join();
    co_return fail(connection.error());
  }
  protocol::DescribeClusterRequest request;
  request.endpoint_type = controllers_endpoint;
  auto controllers = co_await (*connection)->call<protocol::DescribeClusterResponse>(std::move(request));
  (*connection)->close();
  co_await reader_scope.join();
  if (!controllers) co_return fail(std::move(controllers).error());
  co_return std::move(controllers->message);
}

// Returns the listener's security protocol according to a broker, or an empty string if no broker discloses it.
task<std::string> describe_security_protocol(Cluster& cluster, std::string listener) {
  const auto description = co_await describe_cluster(cluster);
  if (!description) co_return "";
  const std::vector<std::string> keys{"listener.security.protocol.map"};
  const std::string prefix = "," + upper_case(listener) + ":";
  for (const BrokerDescription& broker : description->brokers) {
    if (broker.is_fenced) continue;
    auto configs = co_await describe_broker_configs(cluster, broker.id, keys);
    if (!configs) continue;
    std::string entries = "," + upper_case((*configs)[keys.front()].value.value_or(""));
    std::erase(entries, ' ');
    if (!entries.contains(prefix)) continue;
    entries.erase(0, entries.find(prefix) + prefix.size());
    co_return entries.substr(0, entries.find(','));
  }
  co_return "";
}

// Only a controller listener lists the controllers. It often requires less than the broker listener that the client is
// configured for. The authenticated broker must confirm that: after a failed handshake, the peer may be an impostor.
task<client_result<protocol::DescribeClusterResponse>> describe_controllers(Cluster& cluster, std::string listener,
                                                                            runtime::Address address) {
  ConnectionOptions options = cluster.options().connection;
  if (options.security != nullptr) {
    const std::string security_protocol = co_await describe_security_protocol(cluster, std::move(listener));
    Security security = *options.security;
    if (security_protocol == "SSL" || security_protocol == "PLAINTEXT") security.credentials = nullptr;
    if (security_protocol == "PLAINTEXT") security.tls = nullptr;
    options.security = std::make_shared<const Security>(std::move(security));
  }
  auto controllers = co_await request_controllers(cluster.environment(), std::move(address), std::move(options));
  if (!controllers)
    controllers.error().advice =
        "This command must also reach the active controller's listener, and needs DESCRIBE_CONFIGS on the cluster to "
        "look up its security protocol. Use a --command-config file that both listeners accept, or "
        "kafka-metadata-quorum add-controller";
  co_return controllers;
}

// Finds the running one among a node's observers. For five minutes, a leader also lists directories that are gone, and
// Apache Kafka's accepts them as voters. The fetch time of such a one can advance once more, when its last fetch ends.
class RunningObserver {
 public:
  std::optional<Uuid> update(const Quorum& quorum, int32_t node_id) {
    for (const auto& observer : quorum.observers) {
      if (observer.replica_id != node_id) continue;
      std::set<int64_t>& times = fetch_times_[observer.replica_directory_id];
      times.insert(observer.last_fetch_timestamp);
      if (times.size() > 2) return observer.replica_directory_id;
    }
    return std::nullopt;
  }

 private:
  std::map<Uuid, std::set<int64_t>> fetch_times_;  // by directory id
};

// Builds the AddRaftVoter request. Queries the quorum leader, which knows all controllers.
task<client_result<AnyRequest>> build_add_voter_request(Cluster& cluster, int32_t node_id, RunningObserver& observer) {
  using State = DescribeQuorumResponse::ReplicaState;
  MOLDAU_CO_TRY(const Quorum quorum, co_await fetch_quorum(cluster));
  if (std::ranges::find(quorum.voters, node_id, &State::replica_id) != quorum.voters.end())
    co_return fail(
        voter_error(fmt::format("node {} is already a voter", node_id),
                    std::ranges::count(quorum.observers, node_id, &State::replica_id) == 0
                        ? ""
                        : "Its disk was replaced, so remove the old voter first: moldau cluster remove-voter " +
                              std::to_string(node_id)));
  const std::optional<Uuid> directory_id = observer.update(quorum, node_id);
  if (!directory_id)
    co_return fail(voter_error(fmt::format("node {} is not a running observer of the metadata quorum", node_id),
                               "Start it with process.roles=controller or broker,controller, and list the cluster's "
                               "controllers in controller.quorum.bootstrap.servers",
                               Error::Kind::timed_out));
  const auto leader = std::ranges::find(quorum.nodes, quorum.leader_id, &DescribeQuorumResponse::Node::node_id);
  if (leader == quorum.nodes.end() || leader->listeners.empty())
    co_return fail(voter_error("the cluster does not report its controller endpoints",
                               "Use kafka-metadata-quorum add-controller"));

  const auto& listener = leader->listeners.front();
  const runtime::Address address{listener.host, static_cast<uint16_t>(listener.port)};
  MOLDAU_CO_TRY(const auto controllers, co_await describe_controllers(cluster, listener.name, address));
  if (controllers.error_code != ErrorCode::none)
    co_return fail(server_error(controllers.error_code,
                                fmt::format("cannot list the controllers at {}", address.to_string()),
                                controllers.error_message.value_or("")));
  const auto& controller_nodes = controllers.brokers;
  const auto new_voter =
      std::ranges::find_if(controller_nodes, [&](const auto& node) { return node.broker_id == node_id; });
  if (new_voter == controller_nodes.end())
    co_return fail(voter_error(fmt::format("node {} is not a controller", node_id),
                               "Only a node with controller in process.roles can become a voter",
                               Error::Kind::timed_out));

  protocol::AddRaftVoterRequest add_request;
  add_request.cluster_id.reset();
  add_request.timeout_ms = change_timeout_ms;
  add_request.voter_id = node_id;
  add_request.voter_directory_id = *directory_id;
  add_request.listeners.push_back({listener.name, new_voter->host, static_cast<uint16_t>(new_voter->port), {}});
  co_return AnyRequest(std::move(add_request));
}

template <class Response>
task<client_result<>> send_voter_change(Cluster& cluster, AnyRequest request, std::string error_prefix) {
  MOLDAU_CO_TRY(const auto decoded, co_await cluster.call_any<Response>(std::move(request), change_timeout_ms));
  if (decoded.message.error_code == ErrorCode::none) co_return client_result<>{};
  Error error = server_error(decoded.message.error_code, error_prefix, decoded.message.error_message.value_or(""));
  error.advice.clear();  // the broker's message already includes advice
  co_return fail(std::move(error));
}

}  // namespace

task<client_result<>> add_voter(Cluster& cluster, int32_t node_id) {
  const int64_t deadline_ms = runtime::Shard::current().now_ms() + observer_timeout_ms;
  RunningObserver observer;
  auto request = co_await build_add_voter_request(cluster, node_id, observer);
  while (!request && request.error().kind == Error::Kind::timed_out &&
         runtime::Shard::current().now_ms() < deadline_ms) {
    co_await runtime::sleep_ms(observer_poll_interval_ms);
    request = co_await build_add_voter_request(cluster, node_id, observer);
  }
  if (!request) co_return fail(std::move(request).error());
  co_return co_await send_voter_change<protocol::AddRaftVoterResponse>(
      cluster, *std::move(request), fmt::format("cannot add node {} as a voter", node_id));
}

task<client_result<>> remove_voter(Cluster& cluster, int32_t node_id) {
  MOLDAU_CO_TRY(const Quorum quorum, co_await fetch_quorum(cluster));
  const auto voter = std::ranges::find(quorum.voters, node_id, &DescribeQuorumResponse::ReplicaState::replica_id);
  if (voter == quorum.voters.end()) co_return fail(voter_error(fmt::format("node {} is not a voter", node_id), ""));
  protocol::RemoveRaftVoterRequest request;
  request.cluster_id.reset();
  request.voter_id = node_id;
  request.voter_directory_id = voter->replica_directory_id;
  co_return co_await send_voter_change<protocol::RemoveRaftVoterResponse>(
      cluster, std::move(request), fmt::format("cannot remove voter {}", node_id));
}

}  // namespace moldau::client
