// ControllerChannel: the way from any shard to the active controller, in this process or at another node.
//
// Owned by the node, which connects it before anything is asked. A request has passed its gate: `access` proves that.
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

// A client's request that this broker passes on as it is, and who sent it.
struct ForwardedRequest {
  ByteView frame;  // header and body, without the size
  const security::Principal* principal = nullptr;
  std::string_view client_host;
};

class ControllerChannel {
 public:
  explicit ControllerChannel(runtime::Environment& environment) : shard_(environment.quorum_shard()) {}

  // Of a controller; it may become the active one.
  void connect(ActiveController& controller, Voter& voter) {
    controller_ = &controller;
    voter_ = &voter;
  }
  // Of a node that is not alone.
  void connect(RemoteController& controller) { remote_ = &controller; }
  // Whether another node's controller decides. Clients' requests for it are then forwarded.
  [[nodiscard]] bool is_remote() const {
    return remote_ != nullptr && (controller_ == nullptr || !controller_->is_active());
  }

  // The leader of the metadata quorum as this node knows it; -1: none.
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

  // Returns once what the request changed is durable and every shard of this node has applied it. The files of deleted
  // topics are set aside later, because there may be thousands: clients only have to see that the topics are gone. If
  // the metadata log cannot be written the response says KAFKA_STORAGE_ERROR, and nothing was changed. A remote
  // controller answers once the change is committed; if none answers, the response says REQUEST_TIMED_OUT, and the
  // change may take effect later. `requester`, if it is a client that asks, must live until then.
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
  // For other nodes, which ask on the controller's listener. Returns once the change is durable: they follow the
  // metadata by themselves. The response says NOT_CONTROLLER if this node does not lead the metadata quorum.
  template <class Request>
  [[nodiscard]] runtime::task<Response<Request>> serve([[maybe_unused]] security::Authorized access, Request request,
                                                       int16_t version,
                                                       const controller::Requester* requester = nullptr) {
    // This node authorizes the client's next forwarded request.
    constexpr bool changes_acls =
        std::is_same_v<Request, protocol::CreateAclsRequest> || std::is_same_v<Request, protocol::DeleteAclsRequest>;
    return change_by(std::move(request), version, changes_acls ? Until::applied_here_or_timeout : Until::committed,
                     requester);
  }

  // Lets a controller of this node decide on a request whose answer depends on who asks: `decide` checks that. Returns
  // as ask() does, and `not_controller` if this node does not lead the metadata quorum.
  [[nodiscard]] runtime::task<protocol::ErrorCode> decide_here(int16_t version, ActiveController::Decide decide);

  // Whether a part of the response says NOT_CONTROLLER.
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

  // Hands a client's request to a remote controller, which checks the client's access (KIP-590). Returns the response
  // with its header, or the error for the client.
  [[nodiscard]] runtime::task<result<Bytes, protocol::ErrorCode>> forward(ForwardedRequest request);

  // Elections, and changes of the voters.
  template <class Request>
  [[nodiscard]] auto ask_voter([[maybe_unused]] security::Authorized access, Request request,
                               std::string listener_name) {
    MOLDAU_ASSERT(voter_ != nullptr);
    return runtime::call_on(shard_, [this, asked = std::move(request), listener = std::move(listener_name)]() mutable {
      return voter_->serve(std::move(asked), std::move(listener));
    });
  }

  // From now on, requests to a remote controller wait no longer than this for an answer, all together.
  void limit_wait(int64_t wait_ms);

  // For other nodes, which follow the metadata log; see FollowerFetches.
  [[nodiscard]] runtime::task<FileResponse<protocol::FetchResponse>> fetch(security::Authorized access,
                                                                           protocol::FetchRequest request,
                                                                           FetchCaller caller);
  [[nodiscard]] runtime::task<FileResponse<protocol::FetchSnapshotResponse>> fetch_snapshot(
      security::Authorized access, protocol::FetchSnapshotRequest request, FetchCaller caller);
  // To be called when the connection of a waiting fetch has closed. From any shard.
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
    // If only the log failed, parts that were refused before keep their reason.
    if (error == protocol::ErrorCode::kafka_storage_error)
      refuse(response, error, "The metadata log cannot be written.", true);
    else if (error != protocol::ErrorCode::none)
      refuse(response, error, std::string(protocol::error_message(error)), false);
    co_return response;
  }
  // This node is the active controller, unless another one is elected meanwhile.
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

  // Calls `visit` with each part of a response that has an error code of its own.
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
  // Every part of the response reports the error, and none what the decision would have done.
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
    // Old versions have only the errors of the partitions.
    if constexpr (std::is_same_v<Response, protocol::ElectLeadersResponse>)
      for (auto& topic : response.replica_election_results) std::ranges::for_each(topic.partition_result, set_error);
    if constexpr (std::is_same_v<Response, protocol::AlterPartitionReassignmentsResponse>)
      for (auto& topic : response.responses) std::ranges::for_each(topic.partitions, set_error);
    if constexpr (std::is_same_v<Response, protocol::UpdateFeaturesResponse>) response.results.clear();
  }

  runtime::Shard& shard_;
  // A node that is alone has the first two, a broker only the last one.
  ActiveController* controller_ = nullptr;
  Voter* voter_ = nullptr;
  RemoteController* remote_ = nullptr;
};

}  // namespace moldau::quorum
