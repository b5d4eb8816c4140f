// Fetch: returns records as file ranges, with long polling.
//
// Reads are grouped by shard. If fewer than fetch.min.bytes are available, the request is parked with a watch on each
// partition, and a partition is read again when its watch fires. The deadline, an error or a client disconnect also
// ends the wait.
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/fetch/fetch_read.h"
#include "broker/leader_hint.h"
#include "broker/metered_request.h"
#include "broker/reply.h"
#include "replicas/peer_replica.h"

namespace moldau::broker {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;
using runtime::task;

namespace {

constexpr int16_t first_fetch_version_with_leader_hints = 16;

bool is_satisfied(const std::vector<FetchedPartition>& read, int32_t min_bytes) {
  uint64_t total_bytes = 0;
  for (const FetchedPartition& partition : read) {
    if (partition.completes_fetch) return true;
    total_bytes += partition.size_bytes;
  }
  return min_bytes <= 0 || total_bytes >= static_cast<uint64_t>(min_bytes);
}

// A request's most recent read: the queued items that were not idle, and their results.
struct LastRead {
  std::vector<FetchItem*> items;
  std::vector<FetchedPartition> results;
};

// Builds the response, grouped by topic in queue order.
FetchResponse make_response(const FetchContext& fetch, LastRead& read, const FetchOptions& options) {
  FetchResponse response;
  response.session_id = fetch.session->id;
  const auto add = [&](FetchItem& item, FetchedPartition& result) {
    if (!fetch.update_and_should_include(item, result.data, result.size_bytes > 0)) return;
    auto& topics = response.responses;
    if (topics.empty() || topics.back().topic_id != item.topic_id || topics.back().topic != item.topic) {
      topics.emplace_back().topic = item.topic;
      topics.back().topic_id = item.topic_id;
    }
    result.data.records = result.file != nullptr ? protocol::Records::deferred(static_cast<uint32_t>(result.size_bytes))
                                                 : protocol::Records(ByteView(result.bytes));
    topics.back().partitions.push_back(std::move(result.data));
  };
  size_t next = 0;
  for (FetchItem* item : fetch.session->queue.items()) {
    if (next < read.items.size() && read.items[next] == item) {
      add(*item, read.results[next++]);
    } else {
      FetchedPartition result = idle_result(*item, options.read_committed);
      add(*item, result);
    }
  }
  fetch.session->queue.remove_idle();
  return response;
}

void add_leader_hints(const RequestContext& context, FetchResponse& response) {
  if (context.version < first_fetch_version_with_leader_hints) return;
  for (auto& topic : response.responses)
    for (auto& result : topic.partitions)
      if (result.error_code != ErrorCode::none)
        add_leader_hint(context, context.image()->find_topic(topic.topic_id), result.partition_index, result.error_code,
                        response, result);
}

// Encodes the response and attaches each partition's segment file to the file range reserved for its records.
Reply make_fetch_reply(const RequestContext& context, const FetchResponse& response,
                       std::vector<FetchedPartition>& results) {
  Reply reply = make_reply(context, response);
  auto result = results.begin();
  for (Reply::FileRange& range : reply.ranges) {  // empty if encoding failed
    while (result->file == nullptr) ++result;
    MOLDAU_ASSERT(range.size_bytes == result->size_bytes);
    range.file = std::exchange(result->file, nullptr);
    range.position = result->position;
  }
  return reply;
}

// Most consumers spend most of their time long polling, so minimize the memory that a parked fetch holds.
void shrink_parked_fetch(RequestContext& context, FetchRequest& request, const FetchContext& fetch) {
  constexpr size_t watch_bytes = sizeof(ItemWatch) + 48;  // includes the shared_ptr control block and pointers
  request.topics = decltype(request.topics)();
  request.forgotten_topics_data = decltype(request.forgotten_topics_data)();
  if (context.connection.memory == nullptr) return;
  size_t bytes = sizeof(FetchSession);
  for (const FetchItem& item : fetch.session->sessionless_items) bytes += sizeof item + item.topic.size() + watch_bytes;
  context.memory = {};
  context.memory = RequestMemory::Charge(*context.connection.memory, bytes);
}

// Rejects every partition for a client that claims to be a follower but lacks CLUSTER_ACTION.
Reply reject_follower(const RequestContext& context, const FetchContext& fetch) {
  LastRead denied{.items = fetch.items_to_read({.version = -1}, false)};
  for (const FetchItem* item : denied.items) {
    denied.results.emplace_back().data.partition_index = item->partition;
    reject(denied.results.back(), ErrorCode::topic_authorization_failed);
  }
  return make_reply(context, make_response(fetch, denied, {}));
}

// Returns a value that changes whenever idle partitions must be read again to revalidate leadership. A leader that has
// lost contact with the controller relies on follower fetches to confirm its leadership, and must reject consumers once
// those fetches stop (Partition::may_serve_as_leader). No watch fires in that case, so the value changes periodically
// while the metadata is stale, starting well before the broker session expires.
int64_t leadership_check_tick(const RequestContext& context) {
  const int64_t session_timeout_us = int64_t{context.broker.config.quorum.broker_session_timeout_ms} * 1000;
  const int64_t now_us = context.shard.shard.now_us();
  const bool is_metadata_current = context.broker.replicas.metadata_caught_up_us >= now_us - session_timeout_us / 3;
  return is_metadata_current ? 0 : now_us / std::max<int64_t>(session_timeout_us / 32, 1);
}

ReadConditions conditions_of(const RequestContext& context, const FetchOptions& options) {
  return {.version = options.version,
          .read_committed = options.read_committed,
          .follower = options.follower,
          .rack_hash = std::hash<std::string>()(options.rack),
          .acl_version = context.shard.acl_version,
          .leadership_check_tick = leadership_check_tick(context)};
}

// Returns when a watch of the fetch has fired, the connection has closed, or the deadline has passed.
task<void> wait_for_change(RequestContext& context, const FetchContext& fetch, int64_t deadline_us) {
  ConnectionWatch& connection = *context.connection.watch;
  if (connection.closed()) co_return;
  const auto watch = std::make_shared<replicas::FetchWatch>(context.shard.shard);
  fetch.session->queue.set_waiter(watch);
  context.connection.parked_fetch = watch;
  connection.on_close(watch.get(), [waiter = watch.get()] { waiter->fire(); });
  co_await watch->wait_until(deadline_us);
  watch->cancel();
  if (!connection.closed()) connection.remove(watch.get());
  co_await runtime::yield();  // let this event loop iteration's other appends and commits reach the response
}

// The client exceeded its fetch quota. It gets an empty response, and its session stays valid (KIP-219).
Reply make_throttled_reply(RequestContext& context, int32_t session_id, int64_t throttle_ms) {
  FetchResponse response;
  response.session_id = session_id;
  response.throttle_time_ms = throttle_client(context, quotas::consumer_byte_rate, throttle_ms);
  return make_reply(context, response);
}

// Whether a fetch with a replica id really comes from that broker. Without an authorizer, any client could claim to be
// a follower in order to bypass quotas. The broker epoch serves as proof: only brokers know it, and followers include
// it in fetches since metadata.version 3.5-IV1 (KIP-903).
bool is_fetch_from_broker(const RequestContext& context, int32_t replica_id, int64_t broker_epoch) {
  constexpr int16_t first_level_with_broker_epochs = 10;
  if (context.connection.listener_name != context.broker.config.network.inter_broker_listener_name) return false;
  const metadata::MetadataImagePtr image = context.image();
  const metadata::Broker* broker = image->find_broker(replica_id);
  if (broker == nullptr || replica_id == context.broker.config.node_id.value()) return false;
  const bool sends_epoch = image->metadata_version().level >= first_level_with_broker_epochs;
  return broker_epoch == broker->epoch || (!sends_epoch && broker_epoch < 0);
}

// kafka-go's Reader passes aborted records and transaction markers on to the application.
void record_kafka_go_read(RequestContext& context, const FetchItem& item, const FetchedPartition& partition) {
  const bool has_aborted = partition.data.aborted_transactions && !partition.data.aborted_transactions->empty();
  if (!has_aborted && partition.last_transaction_ms < 0) return;
  NotableClient client = describe_client(
      context, has_aborted ? ClientBehavior::kafka_go_reads_aborted_records : ClientBehavior::kafka_go_reads_markers);
  client.topic = item.topic;
  if (!has_aborted) client.last_timestamp = std::min(client.last_timestamp, partition.last_transaction_ms);
  context.shard.notable_clients.record(std::move(client));
}

void record_transactional_read(RequestContext& context, const FetchItem& item, const FetchedPartition& partition) {
  if (partition.size_bytes > 0) mark_inspected(context);
  if (is_kafka_go_reader(context.version, context.client_id)) return record_kafka_go_read(context, item, partition);
  const auto record = [&](ClientBehavior behavior) {
    NotableClient client = describe_client(context, behavior);
    const metadata::Topic* topic = context.image()->find_topic(partition.topic_id);
    client.topic = topic == nullptr ? item.topic : topic->name;
    context.shard.notable_clients.record(std::move(client));
  };
  const std::string& software = context.connection.software_name;
  if (partition.has_aborted_records) record(ClientBehavior::reads_aborted_records);
  if (partition.last_transaction_ms >= 0 && (software == "librdkafka" || software.starts_with("confluent-kafka-")))
    record(ClientBehavior::librdkafka_reads_markers);
}

}  // namespace

task<Reply> handle_fetch(RequestContext& context, Gate<ApiKey::fetch> gate) {
  MOLDAU_DECODE(FetchRequest, request, context);
  runtime::Shard& shard = context.shard.shard;
  const int32_t replica_id = std::max(request.replica_id, request.replica_state.replica_id);
  const bool is_follower = replica_id >= 0;
  if (is_follower && is_fetch_from_broker(context, replica_id, request.replica_state.replica_epoch))
    context.metered_client = nullptr;
  const int64_t throttle_ms =
      context.metered_client == nullptr ? 0 : context.metered_client->fetch.remaining_throttle_ms(shard.now_us());
  // Do not create a session for a throttled full fetch: the client ignores the session id of an empty response.
  if (throttle_ms > 0 && request.session_epoch <= 0) co_return make_throttled_reply(context, 0, throttle_ms);
  FetchContext fetch =
      context.shard.fetch_sessions.open(request, context.version, shard.now_us(), context.connection.principal.name);
  if (fetch.error != ErrorCode::none) {
    FetchResponse error_response;
    error_response.error_code = fetch.error;
    error_response.session_id = 0;
    co_return make_reply(context, error_response);
  }
  if (throttle_ms > 0) co_return make_throttled_reply(context, fetch.session->id, throttle_ms);
  if (is_follower && !gate.admit_as_node()) co_return reject_follower(context, fetch);
  FetchOptions options{.version = context.version,
                       .read_committed = request.isolation_level == 1,
                       .is_debugging_consumer = request.replica_id == replicas::debugging_consumer_id ||
                                                request.replica_state.replica_id == replicas::debugging_consumer_id,
                       .finds_transactions = is_kafka_go_reader(context.version, context.client_id) ||
                                             (!is_follower && !context.connection.software_name.starts_with("moldau") &&
                                              is_due_for_inspection(context)),
                       .max_bytes = std::min(request.max_bytes, context.broker.config.fetch.fetch_max_bytes),
                       .reader = std::hash<std::string>()(context.connection.peer.host) + context.connection.peer.port,
                       .max_files = context.shard.max_open_files_per_fetch};
  if (is_follower) {
    options.follower = {replica_id, request.replica_state.replica_epoch};
    ++context.connection.follower_fetch_count;  // completes this connection's parked fetch; see
                                                // ReplicaFetcher::interrupt_delayed_fetch
    if (const auto parked_fetch = context.connection.parked_fetch.lock()) parked_fetch->fire();
  } else if (context.broker.config.replication.selects_by_rack) {
    options.rack = request.rack_id;
    options.listener = context.connection.listener_name;
  }
  if (context.metered_client != nullptr) {
    options.metered_client = context.metered_client;
    options.max_bytes = std::min(options.max_bytes, context.metered_client->max_fetch_bytes());
  }
  int64_t deadline_us = context.received_us + int64_t{std::max(request.max_wait_ms, 0)} * 1000;
  // Do not return records that arrive after the SASL session expires.
  if (context.connection.sasl != nullptr) deadline_us = std::min(deadline_us, context.connection.sasl->expires_us());

  const uint64_t initial_fetch_count = context.connection.follower_fetch_count;
  LastRead read;
  int64_t woken_us = context.received_us;
  while (true) {
    const metadata::MetadataImagePtr image = context.image();
    const bool may_wait = shard.now_us() < deadline_us && !fetch.is_empty() && !context.connection.watch->closed();
    read.items = fetch.items_to_read(conditions_of(context, options), may_wait);
    context.shard.partition_reads.add(read.items.size());
    if (!read.items.empty())
      read.results = co_await read_partitions(context.broker.replicas, read.items, *image, gate, options);
    const bool is_interrupted = context.connection.follower_fetch_count != initial_fetch_count;
    if (!may_wait || is_interrupted || is_satisfied(read.results, request.min_bytes)) break;
    read = {};
    shrink_parked_fetch(context, request, fetch);
    co_await wait_for_change(context, fetch, deadline_us);
    woken_us = shard.now_us();
  }
  context.shard.fetch_latency.record_us(shard.read_clock_us() - woken_us);
  uint64_t total_bytes = 0;
  for (const FetchedPartition& partition : read.results) {
    if (partition.size_bytes == 0) continue;
    total_bytes += partition.size_bytes;
    context.shard.record_fetched_bytes({partition.topic_id, partition.data.partition_index}, partition.size_bytes);
  }
  if (options.finds_transactions)
    for (size_t i = 0; i < read.results.size(); ++i)
      record_transactional_read(context, *read.items[i], read.results[i]);
  // If this response exceeds the fetch quota, the client's next fetch is throttled.
  if (context.metered_client != nullptr)
    context.metered_client->fetch.charge(static_cast<double>(total_bytes), shard.now_us());
  FetchResponse response = make_response(fetch, read, options);
  add_leader_hints(context, response);
  co_return make_fetch_reply(context, response, read.results);
}

}  // namespace moldau::broker
