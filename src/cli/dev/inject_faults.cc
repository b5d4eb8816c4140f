#include "cli/dev/inject_faults.h"

#include "broker/reply.h"
#include "groups/error_responses.h"
#include "groups/offsets/offset_fetch_versions.h"
#include "protocol/messages/add_offsets_to_txn_response.h"
#include "protocol/messages/end_txn_response.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/messages/init_producer_id_response.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "protocol/messages/share_acknowledge_response.h"
#include "protocol/messages/share_fetch_response.h"
#include "runtime/shard.h"

namespace moldau::cli {

namespace {

using broker::Reply;
using broker::RequestContext;
using protocol::ApiKey;
using protocol::ErrorCode;
using runtime::task;

template <class Response>
task<Reply> fail_whole_request(RequestContext& context, ErrorCode error) {
  Response response;
  response.error_code = error;
  co_return make_reply(context, response);
}

task<Reply> fail_produce(RequestContext& context, ErrorCode error) {
  MOLDAU_DECODE(ProduceRequest, request, context);
  if (request.acks == 0) co_return Reply{.close_connection = true};
  protocol::ProduceResponse response;
  for (const auto& topic : request.topic_data) {
    response.responses.push_back({.name = topic.name, .topic_id = topic.topic_id});
    for (const auto& partition : topic.partition_data)
      response.responses.back().partition_responses.push_back(
          {.index = partition.index, .error_code = error, .base_offset = -1});
  }
  co_return make_reply(context, response);
}

// An incremental fetch need not name its partitions, so its client is first made to send them all.
task<Reply> fail_fetch(RequestContext& context, ErrorCode error) {
  MOLDAU_DECODE(FetchRequest, request, context);
  protocol::FetchResponse response;
  for (const auto& topic : request.topics) {
    response.responses.push_back({.topic = topic.topic, .topic_id = topic.topic_id});
    for (const auto& partition : topic.partitions)
      response.responses.back().partitions.push_back({.partition_index = partition.partition,
                                                      .error_code = error,
                                                      .high_watermark = -1,
                                                      .records = protocol::Records(ByteView())});
  }
  if (request.session_epoch > 0) response = {.error_code = ErrorCode::fetch_session_id_not_found};
  co_return make_reply(context, response);
}

task<Reply> fail_list_offsets(RequestContext& context, ErrorCode error) {
  MOLDAU_DECODE(ListOffsetsRequest, request, context);
  protocol::ListOffsetsResponse response;
  for (const auto& topic : request.topics) {
    response.topics.push_back({.name = topic.name});
    for (const auto& partition : topic.partitions)
      response.topics.back().partitions.push_back({.partition_index = partition.partition_index, .error_code = error});
  }
  co_return make_reply(context, response);
}

task<Reply> fail_offset_commit(RequestContext& context, ErrorCode error) {
  MOLDAU_DECODE(OffsetCommitRequest, request, context);
  const groups::Response response =
      groups::make_error_response(groups::Request(std::move(request)), context.version, error);
  co_return make_reply(context, std::get<protocol::OffsetCommitResponse>(response));
}

task<Reply> fail_txn_offset_commit(RequestContext& context, ErrorCode error) {
  MOLDAU_DECODE(TxnOffsetCommitRequest, request, context);
  const groups::Response response = groups::make_error_response(
      groups::Request(groups::TransactionalCommit{std::move(request)}), context.version, error);
  co_return make_reply(context, std::get<protocol::TxnOffsetCommitResponse>(response));
}

task<Reply> fail_offset_fetch(RequestContext& context, ErrorCode error) {
  MOLDAU_DECODE(OffsetFetchRequest, request, context);
  std::vector<protocol::OffsetFetchResponse::OffsetFetchResponseGroup> failed;
  for (const groups::OffsetFetchGroup& requested : groups::offset_fetch_groups(request, context.version))
    failed.push_back(groups::offset_fetch_error(requested.group, context.version, error));
  co_return make_reply(context, groups::offset_fetch_response(std::move(failed), context.version));
}

constexpr std::pair<ApiKey, task<Reply> (*)(RequestContext&, ErrorCode)> error_responders[] = {
    {ApiKey::produce, fail_produce},
    {ApiKey::fetch, fail_fetch},
    {ApiKey::list_offsets, fail_list_offsets},
    {ApiKey::offset_commit, fail_offset_commit},
    {ApiKey::offset_fetch, fail_offset_fetch},
    {ApiKey::join_group, fail_whole_request<protocol::JoinGroupResponse>},
    {ApiKey::heartbeat, fail_whole_request<protocol::HeartbeatResponse>},
    {ApiKey::sync_group, fail_whole_request<protocol::SyncGroupResponse>},
    {ApiKey::init_producer_id, fail_whole_request<protocol::InitProducerIdResponse>},
    {ApiKey::add_offsets_to_txn, fail_whole_request<protocol::AddOffsetsToTxnResponse>},
    {ApiKey::end_txn, fail_whole_request<protocol::EndTxnResponse>},
    {ApiKey::txn_offset_commit, fail_txn_offset_commit},
    {ApiKey::consumer_group_heartbeat, fail_whole_request<protocol::ConsumerGroupHeartbeatResponse>},
    {ApiKey::share_group_heartbeat, fail_whole_request<protocol::ShareGroupHeartbeatResponse>},
    {ApiKey::share_fetch, fail_whole_request<protocol::ShareFetchResponse>},
    {ApiKey::share_acknowledge, fail_whole_request<protocol::ShareAcknowledgeResponse>}};

// Such a request does not get the error, and so does not use up the fault.
bool is_incremental_fetch(RequestContext& context) {
  if (context.api_key != std::to_underlying(ApiKey::fetch)) return false;
  protocol::Reader reader = broker::body_reader(context);  // decode_request() would release the frame
  const auto request = protocol::decode<protocol::FetchRequest>(reader, context.version);
  return request && request->session_epoch > 0;
}

bool use_once(DevFault& fault) {
  for (int64_t remaining = fault.remaining; remaining > 0;)
    if (fault.remaining.compare_exchange_weak(remaining, remaining - 1)) return true;
  return false;
}

task<Reply> spoil_response(RequestContext& context, DevFault::Rule rule, task<Reply> serve) {
  Reply reply = co_await std::move(serve);
  if (rule.kind == DevFault::Kind::lose) co_return Reply{.close_connection = true};
  runtime::Shard& shard = runtime::Shard::current();
  constexpr int64_t step_ms = 20;  // the node cannot stop before this returns
  for (const int64_t end_ms = shard.now_ms() + rule.delay_ms;
       shard.now_ms() < end_ms && !context.connection.watch->closed();)
    co_await runtime::sleep_ms(std::min(step_ms, end_ms - shard.now_ms()));
  co_return reply;
}

}  // namespace

std::vector<ApiKey> apis_with_injected_errors() {
  std::vector<ApiKey> keys;
  for (const auto& [key, respond] : error_responders) keys.push_back(key);
  return keys;
}

task<Reply> inject_faults(DevCluster& cluster, int32_t node_id, RequestContext& context, task<Reply> serve) {
  for (DevFault& fault : cluster.faults) {
    if (fault.remaining <= 0) continue;
    const DevFault::Rule rule = fault.rule;
    if (rule.api_key != context.api_key || (rule.node_id != 0 && rule.node_id != node_id)) continue;
    const bool is_error = rule.kind == DevFault::Kind::error;
    if (!(is_error && is_incremental_fetch(context)) && !use_once(fault)) continue;
    if (!is_error) return spoil_response(context, rule, std::move(serve));
    for (const auto& [key, respond] : error_responders)
      if (std::to_underlying(key) == rule.api_key) return respond(context, static_cast<ErrorCode>(rule.error_code));
  }
  return serve;
}

}  // namespace moldau::cli
