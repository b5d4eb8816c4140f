// Fetch: gives consumers records, as ranges of files, and lets them wait for more.
//
// The request is planned per shard. If fetch.min.bytes are not there yet, it parks: every partition keeps a watch, and
// whoever fires it has the whole request read again. The deadline, an error, or the client's going away ends the wait.
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/fetch_read.h"
#include "broker/leader_hint.h"
#include "broker/metered_request.h"
#include "broker/reply.h"
#include "replicas/other_replica.h"

namespace moldau::broker {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;
using runtime::task;
using security::Operation;
using security::ResourceType;

namespace {

constexpr int16_t first_fetch_version_by_id = 13;
constexpr int16_t first_fetch_version_with_leaders = 16;

bool is_satisfied(const std::vector<FetchedPartition>& read, int32_t min_bytes) {
  uint64_t total_bytes = 0;
  for (const FetchedPartition& partition : read) {
    if (partition.ends_wait) return true;
    total_bytes += partition.size_bytes;
  }
  return min_bytes <= 0 || total_bytes >= static_cast<uint64_t>(min_bytes);
}

// Puts the answers into the response, by topic in the order of the items; `with_records` gets those that have some.
FetchResponse make_response(FetchContext& fetch, std::vector<FetchedPartition>& read, int16_t version,
                            std::vector<FetchedPartition*>& with_records) {
  FetchResponse response;
  response.session_id = fetch.session_id;
  const bool by_id = version >= first_fetch_version_by_id;
  for (size_t i = 0; i < fetch.items.size(); ++i) {
    FetchItem& item = *fetch.items[i];
    FetchedPartition& partition = read[i];
    const bool has_records = partition.size_bytes > 0;
    // The topic is read before `include`, which may move the item within its session.
    const bool same_topic = !response.responses.empty() && (by_id ? response.responses.back().topic_id == item.topic_id
                                                                  : response.responses.back().topic == item.topic);
    const bool included = fetch.include(item, partition.answer, has_records);
    if (!included) continue;
    if (!same_topic) {
      auto& topic = response.responses.emplace_back();
      topic.topic = item.topic;
      topic.topic_id = item.topic_id;
    }
    partition.answer.records = has_records ? protocol::Records::deferred(static_cast<uint32_t>(partition.size_bytes))
                                           : protocol::Records(ByteView());
    response.responses.back().partitions.push_back(std::move(partition.answer));
    if (has_records) with_records.push_back(&partition);
  }
  return response;
}

void add_leader_hints(const RequestContext& context, FetchResponse& response) {
  if (context.version < first_fetch_version_with_leaders) return;
  for (auto& topic : response.responses)
    for (auto& result : topic.partitions)
      if (result.error_code != ErrorCode::none)
        add_leader_hint(context, context.image()->find_topic(topic.topic_id), result.partition_index, result.error_code,
                        response, result);
}

// Fills the gaps that the writer left for records, one for each partition that has some.
Reply make_fetch_reply(const RequestContext& context, const FetchResponse& response,
                       const std::vector<FetchedPartition*>& with_records) {
  Reply reply = make_reply(context, response);
  for (size_t i = 0; i < reply.ranges.size(); ++i) {  // none if the response cannot be encoded
    MOLDAU_ASSERT(reply.ranges[i].size_bytes == with_records[i]->size_bytes);
    reply.ranges[i].file = std::move(with_records[i]->file);
    reply.ranges[i].position = with_records[i]->position;
  }
  return reply;
}

// Most consumers wait most of the time, so a waiting fetch holds as little as it can.
void keep_only_items(RequestContext& context, FetchRequest& request, const FetchContext& fetch) {
  constexpr size_t watch_bytes = 64;  // for each partition
  request.topics = decltype(request.topics)();
  request.forgotten_topics_data = decltype(request.forgotten_topics_data)();
  if (context.connection.memory == nullptr) return;
  size_t bytes = fetch.items.size() * watch_bytes;
  for (const FetchItem& item : fetch.own_items) bytes += sizeof item + item.topic.size();
  context.memory = {};
  context.memory = RequestMemory::Charge(*context.connection.memory, bytes);
}

// A client that claims to be a follower but lacks CLUSTER_ACTION: refuse every partition.
Reply refuse_follower(const RequestContext& context, FetchContext& fetch) {
  std::vector<FetchedPartition> refused(fetch.items.size());
  for (size_t i = 0; i < refused.size(); ++i) {
    refused[i].answer.partition_index = fetch.items[i]->partition;
    refuse(refused[i], ErrorCode::topic_authorization_failed);
  }
  std::vector<FetchedPartition*> none;
  return make_reply(context, make_response(fetch, refused, context.version, none));
}

// The client has fetched more than its quota. It gets no records, and its session goes on (KIP-219).
Reply make_pausing_reply(RequestContext& context, int32_t session_id, int64_t pause_ms) {
  FetchResponse response;
  response.session_id = session_id;
  response.throttle_time_ms = pause_client(context, quotas::consumer_byte_rate, pause_ms);
  return make_reply(context, response);
}

// Whether a fetch that names a replica comes from that broker. Without an authorizer everybody may claim to be one, and
// must not escape the quotas by it. Only brokers know their epochs, and send them from metadata.version 3.5-IV1 on.
bool is_by_broker(const RequestContext& context, int32_t replica_id, int64_t broker_epoch) {
  constexpr int16_t first_level_with_epochs = 10;
  if (context.connection.listener_name != context.broker.config.network.inter_broker_listener_name) return false;
  const metadata::MetadataImagePtr image = context.image();
  const metadata::Broker* broker = image->find_broker(replica_id);
  if (broker == nullptr || replica_id == context.broker.config.node_id.value()) return false;
  const bool sends_epoch = image->metadata_version().level >= first_level_with_epochs;
  return broker_epoch == broker->epoch || (!sends_epoch && broker_epoch < 0);
}

}  // namespace

task<Reply> handle_fetch(RequestContext& context, Gate<ApiKey::fetch> gate) {
  MOLDAU_DECODE(FetchRequest, request, context);
  runtime::Shard& shard = context.shard.shard;
  const int32_t replica_id = std::max(request.replica_id, request.replica_state.replica_id);
  const bool is_follower = replica_id >= 0;
  if (is_follower && is_by_broker(context, replica_id, request.replica_state.replica_epoch)) context.payer = nullptr;
  const int64_t pause_ms = context.payer == nullptr ? 0 : context.payer->fetch.wait_ms(shard.now_us());
  // A full request would open a session, which the client would not take from a response without partitions.
  if (pause_ms > 0 && request.session_epoch <= 0) co_return make_pausing_reply(context, 0, pause_ms);
  FetchContext fetch =
      context.shard.fetch_sessions.open(request, context.version, shard.now_us(), context.connection.principal.name);
  if (fetch.error != ErrorCode::none) {
    FetchResponse refused;
    refused.error_code = fetch.error;
    refused.session_id = 0;
    co_return make_reply(context, refused);
  }
  if (pause_ms > 0) co_return make_pausing_reply(context, fetch.session_id, pause_ms);
  if (is_follower && !gate.may_on_cluster<Operation::cluster_action>()) co_return refuse_follower(context, fetch);
  FetchTerms terms{.version = context.version,
                   .read_committed = request.isolation_level == 1,
                   .is_debugging = request.replica_id == replicas::debugging_consumer_id ||
                                   request.replica_state.replica_id == replicas::debugging_consumer_id,
                   .max_bytes = std::min(request.max_bytes, context.broker.config.fetch.fetch_max_bytes)};
  if (is_follower) {
    terms.follower = {replica_id, request.replica_state.replica_epoch};
  } else if (context.broker.config.replication.selects_by_rack) {
    terms.rack = request.rack_id;
    terms.listener = context.connection.listener_name;
  }
  if (context.payer != nullptr) {
    terms.payer = context.payer;
    terms.max_bytes = std::min(terms.max_bytes, context.payer->max_fetch_bytes());
  }
  int64_t deadline_us = context.received_us + int64_t{std::max(request.max_wait_ms, 0)} * 1000;
  // What comes after the end of its login is not for this client.
  if (context.connection.sasl != nullptr) deadline_us = std::min(deadline_us, context.connection.sasl->expires_us());

  std::vector<FetchedPartition> read;
  while (true) {
    const metadata::MetadataImagePtr image = context.image();
    const bool may_wait = shard.now_us() < deadline_us && !fetch.items.empty() && !context.connection.watch->closed();
    auto watch = may_wait ? std::make_shared<replicas::FetchWatch>(shard) : nullptr;
    read = co_await read_partitions(context.broker.replicas, fetch, *image, gate, terms, watch);
    if (!may_wait) break;
    if (is_satisfied(read, request.min_bytes) || context.connection.watch->closed()) {
      watch->abandon();
      break;
    }
    read = std::vector<FetchedPartition>();
    keep_only_items(context, request, fetch);
    if (context.connection.watch->closed())
      watch->fire();
    else
      context.connection.watch->on_close(watch.get(), [watch] { watch->fire(); });
    co_await watch->wait_until(deadline_us);
    watch->abandon();
    if (!context.connection.watch->closed()) context.connection.watch->remove(watch.get());
  }
  uint64_t total_bytes = 0;
  for (const FetchedPartition& partition : read) {
    if (partition.size_bytes == 0) continue;
    total_bytes += partition.size_bytes;
    context.shard.count_fetched({partition.topic_id, partition.answer.partition_index}, partition.size_bytes);
  }
  // The next request waits if this was too much.
  if (context.payer != nullptr) context.payer->fetch.take(static_cast<double>(total_bytes), shard.now_us());
  std::vector<FetchedPartition*> with_records;
  FetchResponse response = make_response(fetch, read, context.version, with_records);
  add_leader_hints(context, response);
  co_return make_fetch_reply(context, response, with_records);
}

}  // namespace moldau::broker
