// ControllerChannel: routes requests from any shard to the active controller, whether local or remote.
//
// Owned by the node, which calls connect() before the first request. The `access` argument proves that a request has
// passed its gate (authorization check).
#pragma once

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/messages/describe_quorum_request.h"
#include "protocol/messages/describe_quorum_response.h"
#include "quorum/active_controller.h"
#include "quorum/remote_controller.h"
#include "quorum/voter.h"
#include "security/gate.h"

namespace moldau::quorum {

// A client request that this broker forwards unchanged, with the client's identity.
struct ForwardedRequest {
  ByteView frame;  // header and body, without the size prefix
  const security::Principal* principal = nullptr;
  std::string_view client_host;
};

class ControllerChannel {
 public:
  explicit ControllerChannel(runtime::Environment& environment) : shard_(environment.quorum_shard()) {}

  // Attaches this node's controller, which may be active or standby.
  void connect(ActiveController& controller, Voter& voter) {
    controller_ = &controller;
    voter_ = &voter;
  }
  // Attaches the client that reaches controllers on other nodes. Not called in a single-node cluster.
  void connect(RemoteController& controller) { remote_ = &controller; }
  // Whether the active controller is on another node, in which case clients' admin requests are forwarded to that node.
  [[nodiscard]] bool is_remote() const {
    return remote_ != nullptr && (controller_ == nullptr || !controller_->is_active());
  }

  // See ActiveController::active_epoch.
  [[nodiscard]] std::optional<LeaderEpoch> active_epoch() const {
    return controller_ == nullptr ? std::nullopt : controller_->active_epoch();
  }

  // The metadata quorum leader known to this node; -1 if unknown.
  [[nodiscard]] runtime::task<int32_t> active_controller_id();

  // See ActiveController::missing_voters.
  [[nodiscard]] std::vector<int32_t> missing_voters() const {
    return controller_ == nullptr ? std::vector<int32_t>{} : controller_->missing_voters();
  }

  template <class Request>
  using HandlerResult = decltype(std::declval<controller::Controller&>().handle(
      std::declval<const Request&>(), std::declval<const controller::RequestContext&>()));
  template <class Request>
  using Response = decltype(std::declval<HandlerResult<Request>>().response);

  // Sends a request to the active controller. With a local controller, returns once the change is durable and applied
  // on every local shard. DeleteTopics waits only until the deletion is visible to clients, because there may be
  // thousands of files to move. If the metadata log cannot be written, the response has KAFKA_STORAGE_ERROR and nothing
  // is changed. A remote controller responds once the change is committed; if no controller responds, the error is
  // REQUEST_TIMED_OUT and the change may still take effect. `requester` is set for client requests and must outlive the
  // call.
  template <class Request>
  [[nodiscard]] runtime::task<Response<Request>> send([[maybe_unused]] security::Authorized access, Request request,
                                                      int16_t version,
                                                      const controller::Requester* requester = nullptr) {
    constexpr WaitUntil until = std::is_same_v<Request, protocol::DeleteTopicsRequest> ? WaitUntil::visible_locally
                                                                                       : WaitUntil::applied_locally;
    // A remote controller would not learn the requester's epoch.
    const bool is_bound_to_epoch = controller_ != nullptr && requester != nullptr && requester->controller_epoch;
    if (remote_ == nullptr || is_bound_to_epoch) return send_local(std::move(request), version, until, requester);
    if (is_remote()) return send_remote<Response<Request>>(std::move(request), version);
    return send_with_fallback(std::move(request), version, until, requester);
  }
  // Handles a request from another node on the controller listener. Returns as soon as the change is committed, since
  // the sender replays the metadata log independently. Responds with NOT_CONTROLLER if this node is not the metadata
  // quorum leader.
  template <class Request>
  [[nodiscard]] runtime::task<Response<Request>> serve([[maybe_unused]] security::Authorized access, Request request,
                                                       int16_t version,
                                                       const controller::Requester* requester = nullptr) {
    // Wait until an ACL change is applied locally; otherwise this node could authorize the client's next forwarded
    // request against the old ACLs.
    constexpr bool changes_acls =
        std::is_same_v<Request, protocol::CreateAclsRequest> || std::is_same_v<Request, protocol::DeleteAclsRequest>;
    return send_local(std::move(request), version,
                      changes_acls ? WaitUntil::applied_locally_or_timeout : WaitUntil::committed, requester);
  }

  // Runs `operation` on the local controller, for requests whose response depends on the principal; `operation` does
  // the authorization. Returns once the change is applied on every local shard, or with `not_controller` if this node
  // is not the metadata quorum leader.
  [[nodiscard]] runtime::task<protocol::ErrorCode> run_locally(int16_t version,
                                                               ActiveController::WriteOperation operation);

  // Whether any entry in the response has the error NOT_CONTROLLER.
  template <class Response>
  [[nodiscard]] static bool has_not_controller_error(const Response& response) {
    bool is_rejected = false;
    for_each_entry(response, [&](const auto& entry) {
      is_rejected = is_rejected || entry.error_code == protocol::ErrorCode::not_controller;
    });
    return is_rejected;
  }

  [[nodiscard]] runtime::task<protocol::DescribeQuorumResponse> send(security::Authorized access,
                                                                     protocol::DescribeQuorumRequest request);

  // Forwards a client request to the remote controller, which authorizes it (KIP-590). Returns the response with its
  // header, or the error for the client.
  [[nodiscard]] runtime::task<result<Bytes, protocol::ErrorCode>> forward(ForwardedRequest request);

  // Passes a Raft election request or voter change request to the local Voter.
  template <class Request>
  [[nodiscard]] auto send_to_voter([[maybe_unused]] security::Authorized access, Request request,
                                   std::string listener_name) {
    MOLDAU_ASSERT(voter_ != nullptr);
    return runtime::call_on(shard_,
                            [this, owned_request = std::move(request), listener = std::move(listener_name)]() mutable {
                              return voter_->serve(std::move(owned_request), std::move(listener));
                            });
  }

  // Sets a deadline, `wait_ms` from now, after which requests to a remote controller are no longer retried.
  void stop_retrying_after(int64_t wait_ms);

  // Serves the nodes that replicate the metadata log; see MetadataFetchHandler.
  [[nodiscard]] runtime::task<FileResponse<protocol::FetchResponse>> fetch(security::Authorized access,
                                                                           protocol::FetchRequest request,
                                                                           MetadataFetchContext context);
  [[nodiscard]] runtime::task<FileResponse<protocol::FetchSnapshotResponse>> fetch_snapshot(
      security::Authorized access, protocol::FetchSnapshotRequest request, MetadataFetchContext context);
  // Call when the connection of a pending fetch has closed. Callable from any shard.
  void wake_fetches();

 private:
  template <class Request>
  [[nodiscard]] runtime::task<Response<Request>> send_local(Request request, int16_t version, WaitUntil until,
                                                            const controller::Requester* requester) {
    Response<Request> response;
    const ActiveController::WriteOperation operation = [&](controller::Controller& controller,
                                                           controller::RequestContext context) {
      context.requester = requester;
      auto outcome = controller.handle(request, context);
      response = std::move(outcome.response);
      if (requester != nullptr && requester->controller_epoch &&
          controller_->active_epoch() != LeaderEpoch(*requester->controller_epoch)) {
        reject(response, protocol::ErrorCode::stale_controller_epoch, "The request is from a former controller.",
               false);
        outcome.records.clear();
      } else if (const auto reason = controller_->exceeded_limit(outcome.records)) {
        reject(response, protocol::ErrorCode::policy_violation, *reason, true);
        outcome.records.clear();
      }
      return std::move(outcome.records);
    };
    const protocol::ErrorCode error = co_await change(version, until, operation);
    // On a storage error, entries that were already rejected keep their original error.
    if (error == protocol::ErrorCode::kafka_storage_error)
      reject(response, error, "The metadata log cannot be written.", true);
    else if (error != protocol::ErrorCode::none)
      reject(response, error, std::string(protocol::error_message(error)), false);
    co_return response;
  }
  // Tries the local controller, and falls back to the remote controller if leadership has moved.
  template <class Request>
  [[nodiscard]] runtime::task<Response<Request>> send_with_fallback(Request request, int16_t version, WaitUntil until,
                                                                    const controller::Requester* requester) {
    Response<Request> response = co_await send_local(request, version, until, requester);
    if (has_not_controller_error(response))
      response = co_await send_remote<Response<Request>>(std::move(request), version);
    co_return response;
  }
  [[nodiscard]] runtime::task<protocol::ErrorCode> change(int16_t version, WaitUntil until,
                                                          const ActiveController::WriteOperation& operation);
  [[nodiscard]] runtime::task<client::client_result<client::RawResponse>> exchange(
      client::AnyRequest request, int16_t max_version, RemoteController::IsFromLeader is_from_leader);

  template <class Response>
  runtime::task<Response> send_remote(client::AnyRequest request, int16_t version) {
    auto outcome = co_await exchange(std::move(request), version, [](const client::RawResponse& raw_response) {
      const auto decoded = protocol::decode<Response>(raw_response.body(), raw_response.version);
      return !decoded || !has_not_controller_error(*decoded);
    });
    Response response;
    auto decoded_response = client::decode_response<Response>(std::move(outcome));
    if (decoded_response)
      response = std::move(decoded_response->message);
    else
      reject(response, protocol::ErrorCode::request_timed_out, decoded_response.error().message, false);
    co_return response;
  }

  // Calls `visit` with each response entry that has its own error code.
  template <class Response, class Visit>
  static void for_each_entry(Response& response, const Visit& visit) {
    if constexpr (requires { response.error_code; })
      visit(response);
    else if constexpr (requires { response.topics; })
      for (auto& entry : response.topics) visit(entry);
    else if constexpr (requires { response.responses; })
      for (auto& entry : response.responses) visit(entry);
    else if constexpr (requires { response.results; })
      for (auto& entry : response.results) visit(entry);
    else if constexpr (requires { response.filter_results; })
      for (auto& entry : response.filter_results) visit(entry);
    else
      for (auto& entry : response.entries) visit(entry);
  }
  // Sets the error on every response entry, and clears the results of the failed operation.
  template <class Response>
  static void reject(Response& response, protocol::ErrorCode error, const std::string& message,
                     bool keep_existing_errors) {
    const auto set_error = [&](auto& entry) {
      if (keep_existing_errors && entry.error_code != protocol::ErrorCode::none) return;
      entry.error_code = error;
      if constexpr (requires { entry.error_message; }) entry.error_message = message;
      if constexpr (requires { entry.matching_acls; }) entry.matching_acls.clear();
      if constexpr (requires { entry.num_partitions; })
        entry = {.name = entry.name, .error_code = error, .error_message = message};
    };
    for_each_entry(response, set_error);
    // Also set the error on each partition: ElectLeaders v0 has no top-level error code.
    if constexpr (std::is_same_v<Response, protocol::ElectLeadersResponse>)
      for (auto& topic : response.replica_election_results) std::ranges::for_each(topic.partition_result, set_error);
    if constexpr (std::is_same_v<Response, protocol::AlterPartitionReassignmentsResponse>)
      for (auto& topic : response.responses) std::ranges::for_each(topic.partitions, set_error);
    if constexpr (std::is_same_v<Response, protocol::UpdateFeaturesResponse>) response.results.clear();
  }

  runtime::Shard& shard_;
  // A single-node cluster sets only controller_ and voter_; a broker-only node sets only remote_.
  ActiveController* controller_ = nullptr;
  Voter* voter_ = nullptr;
  RemoteController* remote_ = nullptr;
};

}  // namespace moldau::quorum
