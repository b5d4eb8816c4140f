// ControllerChannel: routes requests from any shard to the active controller, whether local or remote.
//
// Owned by the node, which connects it before the first request. The `access` argument proves that a request has passed
// its gate.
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

  // Connects the local controller, which may become active.
  void connect(ActiveController& controller, Voter& voter) {
    controller_ = &controller;
    voter_ = &voter;
  }
  // Connects the remote controller, in a multi-node cluster.
  void connect(RemoteController& controller) { remote_ = &controller; }
  // Whether the active controller is on another node, in which case client requests for it are forwarded.
  [[nodiscard]] bool is_remote() const {
    return remote_ != nullptr && (controller_ == nullptr || !controller_->is_active());
  }

  // The metadata quorum leader known to this node; -1 if unknown.
  [[nodiscard]] runtime::task<int32_t> active_controller_id();

  // See ActiveController::missing_voters.
  [[nodiscard]] std::vector<int32_t> missing_voters() const {
    return controller_ == nullptr ? std::vector<int32_t>{} : controller_->missing_voters();
  }

  template <class Request>
  using Answer = decltype(std::declval<controller::Controller&>().handle(
      std::declval<const Request&>(), std::declval<const controller::RequestContext&>()));
  template <class Request>
  using Response = decltype(std::declval<Answer<Request>>().response);

  // Returns once the change is durable and applied on every local shard. Topic deletion waits only until it is visible
  // to clients, because there may be thousands of files to move. If the metadata log cannot be written, the response
  // has KAFKA_STORAGE_ERROR and nothing is changed. A remote controller responds once the change is committed; if none
  // responds, the error is REQUEST_TIMED_OUT and the change may still take effect. `requester` is set for client
  // requests and must outlive the call.
  template <class Request>
  [[nodiscard]] runtime::task<Response<Request>> ask([[maybe_unused]] security::Authorized access, Request request,
                                                     int16_t version,
                                                     const controller::Requester* requester = nullptr) {
    constexpr Until until =
        std::is_same_v<Request, protocol::DeleteTopicsRequest> ? Until::shown_here : Until::applied_here;
    if (is_remote()) return ask_remote<Response<Request>>(std::move(request), version);
    if (remote_ == nullptr) return change_by(std::move(request), version, until, requester);
    return ask_either(std::move(request), version, until, requester);
  }
  // Handles a request from another node on the controller listener. Returns once the change is durable, since that node
  // replays the metadata log independently. Responds with NOT_CONTROLLER if this node is not the metadata quorum
  // leader.
  template <class Request>
  [[nodiscard]] runtime::task<Response<Request>> serve([[maybe_unused]] security::Authorized access, Request request,
                                                       int16_t version,
                                                       const controller::Requester* requester = nullptr) {
    // ACL changes must be applied locally, because this node authorizes the client's next forwarded request.
    constexpr bool changes_acls =
        std::is_same_v<Request, protocol::CreateAclsRequest> || std::is_same_v<Request, protocol::DeleteAclsRequest>;
    return change_by(std::move(request), version, changes_acls ? Until::applied_here_or_timeout : Until::committed,
                     requester);
  }

  // Runs `operation` on the local controller, for requests whose response depends on the principal; `operation` does
  // the authorization. Completes like send(). Returns `not_controller` if this node is not the metadata quorum leader.
  [[nodiscard]] runtime::task<protocol::ErrorCode> decide_here(int16_t version, ActiveController::Decide decide);

  // Whether any entry in the response has the error NOT_CONTROLLER.
  template <class Response>
  [[nodiscard]] static bool is_from_follower(const Response& response) {
    bool is_refused = false;
    each_part(response, [&](const auto& part) {
      is_refused = is_refused || part.error_code == protocol::ErrorCode::not_controller;
    });
    return is_refused;
  }

  [[nodiscard]] runtime::task<protocol::DescribeQuorumResponse> ask(security::Authorized access,
                                                                    protocol::DescribeQuorumRequest request);

  // Forwards a client request to the remote controller, which authorizes it (KIP-590). Returns the response with its
  // header, or the error for the client.
  [[nodiscard]] runtime::task<result<Bytes, protocol::ErrorCode>> forward(ForwardedRequest request);

  // Handles election and voter change requests.
  template <class Request>
  [[nodiscard]] auto ask_voter([[maybe_unused]] security::Authorized access, Request request,
                               std::string listener_name) {
    MOLDAU_ASSERT(voter_ != nullptr);
    return runtime::call_on(shard_, [this, asked = std::move(request), listener = std::move(listener_name)]() mutable {
      return voter_->serve(std::move(asked), std::move(listener));
    });
  }

  // Stops retrying all requests to a remote controller `wait_ms` from now.
  void limit_wait(int64_t wait_ms);

  // Serves the nodes that replicate the metadata log; see FollowerFetches.
  [[nodiscard]] runtime::task<FileResponse<protocol::FetchResponse>> fetch(security::Authorized access,
                                                                           protocol::FetchRequest request,
                                                                           FetchCaller caller);
  [[nodiscard]] runtime::task<FileResponse<protocol::FetchSnapshotResponse>> fetch_snapshot(
      security::Authorized access, protocol::FetchSnapshotRequest request, FetchCaller caller);
  // Call when the connection of a pending fetch has closed. Callable from any shard.
  void wake_fetches();

 private:
  template <class Request>
  [[nodiscard]] runtime::task<Response<Request>> change_by(Request request, int16_t version, Until until,
                                                           const controller::Requester* requester) {
    Response<Request> response;
    const ActiveController::Decide decide = [&](controller::Controller& controller,
                                                controller::RequestContext context) {
      context.requester = requester;
      auto answer = controller.handle(request, context);
      response = std::move(answer.response);
      if (const auto reason = controller_->exceeded_limit(answer.records)) {
        refuse(response, protocol::ErrorCode::policy_violation, *reason, true);
        answer.records.clear();
      }
      return std::move(answer.records);
    };
    const protocol::ErrorCode error = co_await change(version, until, decide);
    // On a storage error, entries that were already rejected keep their original error.
    if (error == protocol::ErrorCode::kafka_storage_error)
      refuse(response, error, "The metadata log cannot be written.", true);
    else if (error != protocol::ErrorCode::none)
      refuse(response, error, std::string(protocol::error_message(error)), false);
    co_return response;
  }
  // Tries the local controller, and falls back to the remote controller if leadership has moved.
  template <class Request>
  [[nodiscard]] runtime::task<Response<Request>> ask_either(Request request, int16_t version, Until until,
                                                            const controller::Requester* requester) {
    Response<Request> response = co_await change_by(request, version, until, requester);
    if (is_from_follower(response)) response = co_await ask_remote<Response<Request>>(std::move(request), version);
    co_return response;
  }
  [[nodiscard]] runtime::task<protocol::ErrorCode> change(int16_t version, Until until,
                                                          const ActiveController::Decide& decide);
  [[nodiscard]] runtime::task<client::client_result<client::Answer>> exchange(
      client::AnyRequest request, int16_t max_version, RemoteController::IsFromLeader is_from_leader);

  template <class Response>
  runtime::task<Response> ask_remote(client::AnyRequest request, int16_t version) {
    auto answer = co_await exchange(std::move(request), version, [](const client::Answer& received) {
      const auto decoded = protocol::decode<Response>(received.body(), received.version);
      return !decoded || !is_from_follower(*decoded);
    });
    Response response;
    auto reply = client::decode_answer<Response>(std::move(answer));
    if (reply)
      response = std::move(reply->message);
    else
      refuse(response, protocol::ErrorCode::request_timed_out, reply.error().message, false);
    co_return response;
  }

  // Calls `visit` with each response entry that has its own error code.
  template <class Response, class Visit>
  static void each_part(Response& response, const Visit& visit) {
    if constexpr (requires { response.error_code; })
      visit(response);
    else if constexpr (requires { response.topics; })
      for (auto& part : response.topics) visit(part);
    else if constexpr (requires { response.responses; })
      for (auto& part : response.responses) visit(part);
    else if constexpr (requires { response.results; })
      for (auto& part : response.results) visit(part);
    else if constexpr (requires { response.filter_results; })
      for (auto& part : response.filter_results) visit(part);
    else
      for (auto& part : response.entries) visit(part);
  }
  // Sets the error on every response entry, and clears the results of the failed operation.
  template <class Response>
  static void refuse(Response& response, protocol::ErrorCode error, const std::string& message, bool keeps_reasons) {
    const auto set_error = [&](auto& part) {
      if (keeps_reasons && part.error_code != protocol::ErrorCode::none) return;
      part.error_code = error;
      if constexpr (requires { part.error_message; }) part.error_message = message;
      if constexpr (requires { part.matching_acls; }) part.matching_acls.clear();
      if constexpr (requires { part.num_partitions; })
        part = {.name = part.name, .error_code = error, .error_message = message};
    };
    each_part(response, set_error);
    // Older versions have only partition-level errors.
    if constexpr (std::is_same_v<Response, protocol::ElectLeadersResponse>)
      for (auto& topic : response.replica_election_results) std::ranges::for_each(topic.partition_result, set_error);
    if constexpr (std::is_same_v<Response, protocol::AlterPartitionReassignmentsResponse>)
      for (auto& topic : response.responses) std::ranges::for_each(topic.partitions, set_error);
    if constexpr (std::is_same_v<Response, protocol::UpdateFeaturesResponse>) response.results.clear();
  }

  runtime::Shard& shard_;
  // A single-node cluster sets only the first two; a broker-only node sets only the last.
  ActiveController* controller_ = nullptr;
  Voter* voter_ = nullptr;
  RemoteController* remote_ = nullptr;
};

}  // namespace moldau::quorum
