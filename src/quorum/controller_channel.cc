#include "quorum/controller_channel.h"

#include "protocol/messages/default_principal_data.h"
#include "protocol/messages/envelope_request.h"
#include "protocol/messages/envelope_response.h"
#include "runtime/address_bytes.h"

namespace moldau::quorum {

using protocol::ErrorCode;
using runtime::task;

task<ErrorCode> ControllerChannel::change(int16_t version, WaitUntil until,
                                          const ActiveController::WriteOperation& operation) {
  MOLDAU_ASSERT(controller_ != nullptr);
  return runtime::call_on(
      shard_, [this, version, until, &operation] { return controller_->change(version, until, operation); });
}

task<int32_t> ControllerChannel::active_controller_id() {
  return runtime::call_on(shard_, [this] {
    const auto leader = remote_ != nullptr ? remote_->leader() : voter_ != nullptr ? voter_->leader() : std::nullopt;
    return runtime::ready(leader ? leader->id : -1);
  });
}

task<ErrorCode> ControllerChannel::run_locally(int16_t version, ActiveController::WriteOperation operation) {
  if (controller_ == nullptr) co_return ErrorCode::not_controller;
  co_return co_await change(version, WaitUntil::applied_locally, operation);
}

task<client::client_result<client::RawResponse>> ControllerChannel::exchange(
    client::AnyRequest request, int16_t max_version, RemoteController::IsFromLeader is_from_leader) {
  return runtime::call_on(
      shard_, [this, max_version, owned_request = std::move(request), predicate = std::move(is_from_leader)] {
        return remote_->exchange(owned_request, max_version, predicate);
      });
}

task<protocol::DescribeQuorumResponse> ControllerChannel::send([[maybe_unused]] security::Authorized access,
                                                               protocol::DescribeQuorumRequest request) {
  MOLDAU_ASSERT(controller_ != nullptr);
  return runtime::call_on(shard_, [this, owned_request = std::move(request)] {
    return runtime::ready(controller_->describe(owned_request));
  });
}

// --- metadata log replication ---

task<FileResponse<protocol::FetchResponse>> ControllerChannel::fetch([[maybe_unused]] security::Authorized access,
                                                                     protocol::FetchRequest request,
                                                                     MetadataFetchContext context) {
  MOLDAU_ASSERT(controller_ != nullptr);
  return runtime::call_on(
      shard_, [this, owned_request = std::move(request), owned_context = std::move(context)]() mutable {
        return controller_->fetch_handler().fetch(std::move(owned_request), std::move(owned_context));
      });
}

task<FileResponse<protocol::FetchSnapshotResponse>> ControllerChannel::fetch_snapshot(
    [[maybe_unused]] security::Authorized access, protocol::FetchSnapshotRequest request,
    MetadataFetchContext context) {
  MOLDAU_ASSERT(controller_ != nullptr);
  return runtime::call_on(
      shard_, [this, owned_request = std::move(request), owned_context = std::move(context)]() mutable {
        return controller_->fetch_handler().fetch_snapshot(std::move(owned_request), std::move(owned_context));
      });
}

void ControllerChannel::stop_retrying_after(int64_t wait_ms) {
  if (remote_ != nullptr) shard_.post([this, wait_ms] { remote_->stop_retrying_after(wait_ms); });
}

void ControllerChannel::wake_fetches() {
  shard_.post([this] { controller_->fetch_handler().wake(); });
}

// --- forwarding ---

// Serializes the principal as Kafka's DefaultKafkaPrincipalBuilder does: an int16 version, then DefaultPrincipalData.
static Bytes encode_principal(const security::Principal& principal) {
  protocol::DefaultPrincipalData data;
  data.type = principal.type;
  data.name = principal.name;
  data.token_authenticated = principal.is_token_authenticated;
  protocol::Writer writer;
  writer.int16(0);
  protocol::encode(writer, data, 0);
  return writer.take();
}

task<result<Bytes, ErrorCode>> ControllerChannel::forward(ForwardedRequest request) {
  MOLDAU_ASSERT(remote_ != nullptr);
  protocol::EnvelopeRequest envelope;
  envelope.request_data = to_bytes(request.frame);
  envelope.request_principal = encode_principal(*request.principal);
  envelope.client_host_address = runtime::address_bytes(request.client_host);
  auto outcome = co_await exchange(std::move(envelope), 0, [](const client::RawResponse& raw_response) {
    const auto decoded = protocol::decode<protocol::EnvelopeResponse>(raw_response.body(), raw_response.version);
    return !decoded || decoded->error_code != ErrorCode::not_controller;
  });
  auto decoded_response = client::decode_response<protocol::EnvelopeResponse>(std::move(outcome));
  if (!decoded_response) co_return fail(ErrorCode::request_timed_out);
  if (decoded_response->message.error_code != ErrorCode::none || !decoded_response->message.response_data)
    co_return fail(decoded_response->message.error_code == ErrorCode::none ? ErrorCode::unknown_server_error
                                                                           : decoded_response->message.error_code);
  co_return std::move(*decoded_response->message.response_data);
}

}  // namespace moldau::quorum
