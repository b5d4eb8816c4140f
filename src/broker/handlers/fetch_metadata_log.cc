// Fetch and FetchSnapshot on a controller listener: metadata log replication (KIP-595, KIP-630).
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/reply.h"

namespace moldau::broker {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;
using runtime::task;

namespace {

constexpr int16_t first_fetch_version_using_top_level_error = 13;

// Before version 13, clients check only the partition-level errors.
FetchResponse reject_metadata_fetch(const FetchRequest& request, int16_t version) {
  FetchResponse error_response;
  error_response.error_code = ErrorCode::cluster_authorization_failed;
  if (version >= first_fetch_version_using_top_level_error) return error_response;
  for (const auto& topic : request.topics) {
    auto& topic_response = error_response.responses.emplace_back();
    topic_response.topic = topic.topic;
    for (const auto& partition : topic.partitions) {
      auto& entry = topic_response.partitions.emplace_back();
      entry.partition_index = partition.partition;
      entry.error_code = error_response.error_code;
      entry.high_watermark = -1;
    }
  }
  return error_response;
}

template <class Response>
Reply make_file_reply(const RequestContext& context, quorum::FileResponse<Response> file_response) {
  Reply reply = make_reply(context, file_response.response);
  MOLDAU_ASSERT(reply.ranges.size() <= (file_response.file == nullptr ? 0 : 1));
  for (Reply::FileRange& range : reply.ranges) {
    range.file = std::move(file_response.file);
    range.position = file_response.position;
  }
  return reply;
}

}  // namespace

task<Reply> handle_fetch_metadata_log(RequestContext& context, Gate<ApiKey::fetch> gate) {
  MOLDAU_DECODE(FetchRequest, request, context);
  const auto access = gate.may_on_cluster<security::Operation::cluster_action>();
  if (!access) co_return make_reply(context, reject_metadata_fetch(request, context.version));
  context.metered_client = nullptr;

  quorum::ControllerChannel& controller = context.broker.controller;
  const std::shared_ptr<ConnectionWatch> connection = context.connection.watch;
  const auto is_disconnected = std::make_shared<std::atomic<bool>>(connection->closed());
  if (!*is_disconnected)
    connection->on_close(is_disconnected.get(), [&controller, is_disconnected] {
      *is_disconnected = true;
      controller.wake_fetches();
    });
  quorum::MetadataFetchContext caller{context.version, context.connection.listener_name, is_disconnected};
  auto file_response = co_await controller.fetch(*access, std::move(request), std::move(caller));
  connection->remove(is_disconnected.get());
  co_return make_file_reply(context, std::move(file_response));
}

task<Reply> handle_fetch_snapshot(RequestContext& context, Gate<ApiKey::fetch_snapshot> gate) {
  MOLDAU_DECODE(FetchSnapshotRequest, request, context);
  const auto access = gate.may_on_cluster<security::Operation::cluster_action>();
  if (!access) {
    protocol::FetchSnapshotResponse error_response;
    error_response.error_code = ErrorCode::cluster_authorization_failed;
    co_return make_reply(context, error_response);
  }
  quorum::MetadataFetchContext caller{context.version, context.connection.listener_name, nullptr};
  auto file_response =
      co_await context.broker.controller.fetch_snapshot(*access, std::move(request), std::move(caller));
  co_return make_file_reply(context, std::move(file_response));
}

}  // namespace moldau::broker
