// ShareFetch and ShareAcknowledge: share group members acquire and acknowledge records (KIP-932).
//
// Both APIs process acknowledgements first. ShareFetch then reads the session's partitions in order until the request's
// record or byte limit is reached. If no records are available, the request is parked, and reads again when a partition
// changes.
#include <algorithm>
#include <set>

#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/group_request.h"
#include "broker/handlers/set_error.h"
#include "broker/leader_hint.h"
#include "broker/metered_request.h"
#include "broker/partition_requests.h"
#include "broker/reply.h"
#include "broker/share_groups.h"
#include "metadata/client_view.h"
#include "protocol/messages/share_acknowledge_request.h"
#include "protocol/messages/share_acknowledge_response.h"
#include "protocol/messages/share_fetch_request.h"
#include "protocol/messages/share_fetch_response.h"
#include "share/share_reader.h"

namespace moldau::broker {

using protocol::ErrorCode;
using protocol::ShareAcknowledgeRequest;
using protocol::ShareAcknowledgeResponse;
using protocol::ShareFetchRequest;
using protocol::ShareFetchResponse;
using replicas::FetchWatch;
using replicas::Partition;
using runtime::task;
using security::Operation;
using security::ResourceType;
using share::ShareReadResult;

namespace {

constexpr int8_t record_limit_mode = 1;  // the ShareAcquireMode that makes max_records a strict limit

// The error that a member gets for a partition. A replica in a failed or hung log directory answers KAFKA_STORAGE_ERROR
// even after another has become the leader. The Java share consumer then refreshes its metadata, but stays with this
// broker until it hears NOT_LEADER_OR_FOLLOWER.
ErrorCode error_for_member(const RequestContext& context, const TopicIdPartition& topic_partition, ErrorCode error) {
  if (error != ErrorCode::kafka_storage_error) return error;
  const metadata::MetadataImagePtr image = context.image();
  const metadata::Topic* topic = image->find_topic(topic_partition.topic_id);
  const metadata::Partition* partition = topic == nullptr ? nullptr : topic->find(topic_partition.partition);
  const bool is_leader = partition != nullptr && partition->leader == context.broker.config.node_id.value();
  return is_leader ? error : ErrorCode::not_leader_or_follower;
}

// The acknowledgements for one partition, and their result.
struct PartitionAcknowledgements {
  TopicIdPartition topic_partition;
  std::vector<share::Acknowledgement> batches;  // the acknowledge types point into the request
  share::ShareError outcome;
};

struct AcknowledgeCall {
  static constexpr bool is_concurrent = true;  // each call waits for the share state to be persisted
  security::Authorized access;
  replicas::PartitionKey key;
  share::ShareReaders* readers = nullptr;
  const std::string* group = nullptr;
  share::LockHolderPtr holder;
  PartitionAcknowledgements* acknowledgements = nullptr;

  [[nodiscard]] task<void> run(Partition& partition) const { return apply(*this, partition); }
  void reject(ErrorCode error) const { acknowledgements->outcome = {error, {}}; }

 private:
  static task<void> apply(const AcknowledgeCall& call, Partition& partition) {
    const std::shared_ptr<share::ShareReader> reader = call.readers->open(*call.group, partition);
    call.acknowledgements->outcome = co_await reader->acknowledge(call.holder, call.acknowledgements->batches);
  }
};

template <class Request>
std::vector<PartitionAcknowledgements> acknowledgements_in(const Request& request) {
  std::vector<PartitionAcknowledgements> acknowledgements;
  for (const auto& topic : request.topics)
    for (const auto& partition : topic.partitions) {
      if (partition.acknowledgement_batches.empty()) continue;
      PartitionAcknowledgements& item =
          acknowledgements.emplace_back(TopicIdPartition{topic.topic_id, partition.partition_index});
      for (const auto& batch : partition.acknowledgement_batches)
        item.batches.push_back({batch.first_offset, batch.last_offset, batch.acknowledge_types});
    }
  return acknowledgements;
}

template <ApiKey api>
task<void> acknowledge(RequestContext& context, const Gate<api>& gate, const std::string& group,
                       const share::LockHolderPtr& holder, std::vector<PartitionAcknowledgements>& acknowledgements) {
  const metadata::MetadataImagePtr image = context.image();
  std::vector<AcknowledgeCall> calls;
  for (PartitionAcknowledgements& item : acknowledgements) {
    const auto topic = resolve_topic<Operation::read>(gate, *image, "", item.topic_partition.topic_id);
    if (!topic)
      item.outcome = {topic.error(), {}};
    else if (!topic->has(item.topic_partition.partition))
      item.outcome = {ErrorCode::unknown_topic_or_partition, {}};
    else
      calls.push_back({.access = topic->access,
                       .key = {item.topic_partition.topic_id, item.topic_partition.partition},
                       .readers = &context.broker.share_readers,
                       .group = &group,
                       .holder = holder,
                       .acknowledgements = &item});
  }
  co_await call_partitions(context.broker.replicas, std::move(calls));
  for (PartitionAcknowledgements& item : acknowledgements) {
    item.outcome.error = error_for_member(context, item.topic_partition, item.outcome.error);
    if (item.outcome.error != ErrorCode::invalid_record_state) continue;
    NotableClient client = describe_client(context, ClientBehavior::acknowledged_too_late);
    client.topic = image->find_topic(item.topic_partition.topic_id)->name;
    client.detail = group;
    client.record_count = 1;  // of requests
    context.shard.notable_clients.record(std::move(client));
  }
}

struct ReadCall {
  security::Authorized access;
  replicas::PartitionKey key;
  share::ShareReaders* readers = nullptr;
  const std::string* group = nullptr;
  share::LockHolderPtr holder;
  share::AcquireOptions options;
  uint64_t max_bytes = 0;
  std::shared_ptr<FetchWatch> watch;
  ShareReadResult* result = nullptr;

  [[nodiscard]] task<void> run(Partition& partition) const { return read_one(*this, partition); }
  void reject(ErrorCode error) const { result->error = error; }

 private:
  static task<void> read_one(const ReadCall& call, Partition& partition) {
    const std::shared_ptr<share::ShareReader> reader = call.readers->open(*call.group, partition);
    *call.result = co_await reader->read(call.holder, call.options, call.max_bytes, call.watch);
  }
};

struct SharePartitionRead {
  TopicIdPartition topic_partition;
  ShareReadResult read;
};

// The first response of a session lists every partition, including those without records (KIP-932).
void add_empty_reads(const ShareFetchRequest& request, std::vector<SharePartitionRead>& reads) {
  std::set<std::pair<Uuid, int32_t>> listed;
  for (const SharePartitionRead& item : reads)
    listed.emplace(item.topic_partition.topic_id, item.topic_partition.partition);
  for (const auto& topic : request.topics)
    for (const auto& partition : topic.partitions) {
      const TopicIdPartition topic_partition{topic.topic_id, partition.partition_index};
      if (listed.emplace(topic_partition.topic_id, topic_partition.partition).second)
        reads.push_back({.topic_partition = topic_partition, .read = {}});
    }
}

// Reads each partition within the remaining record and byte limits. Returns only the partitions with records or an
// error.
task<std::vector<SharePartitionRead>> read_share_partitions(RequestContext& context,
                                                            const Gate<ApiKey::share_fetch>& gate,
                                                            const ShareFetchRequest& request, const std::string& group,
                                                            const ShareSession& session,
                                                            const std::shared_ptr<FetchWatch>& watch) {
  const metadata::MetadataImagePtr image = context.image();
  std::vector<SharePartitionRead> reads;
  int64_t records_left = request.max_records > 0 ? request.max_records : INT32_MAX;
  uint64_t bytes_left =
      static_cast<uint64_t>(std::clamp(request.max_bytes, 1, context.broker.config.fetch.fetch_max_bytes));
  const std::vector<TopicIdPartition> partitions(session.partitions().begin(),
                                                 session.partitions().end());  // copied, since the session may change
  for (const TopicIdPartition& topic_partition : partitions) {
    if (records_left <= 0 || bytes_left == 0) break;
    if (context.shard.shard.should_yield()) co_await runtime::yield();
    SharePartitionRead item{topic_partition, {}};
    const auto topic = resolve_topic<Operation::read>(gate, *image, "", topic_partition.topic_id);
    if (!topic) {
      item.read.error = topic.error();
    } else if (!topic->has(topic_partition.partition)) {
      item.read.error = ErrorCode::unknown_topic_or_partition;
    } else {
      const share::AcquireOptions options{.max_records = static_cast<int32_t>(records_left),
                                          .batch_size = std::max(request.batch_size, 1),
                                          .is_strict = request.share_acquire_mode == record_limit_mode};
      std::vector<ReadCall> call;
      call.push_back({.access = topic->access,
                      .key = {topic_partition.topic_id, topic_partition.partition},
                      .readers = &context.broker.share_readers,
                      .group = &group,
                      .holder = session.holder,
                      .options = options,
                      .max_bytes = bytes_left,
                      .watch = watch,
                      .result = &item.read});
      co_await call_partitions(context.broker.replicas, std::move(call), context.metered_client);
      item.read.error = error_for_member(context, topic_partition, item.read.error);
    }
    for (const share::AcquiredRange& range : item.read.acquired)
      records_left -= range.last_offset - range.first_offset + 1;
    bytes_left -= std::min(bytes_left, item.read.batches.size_bytes());
    if (item.read.error != ErrorCode::none || !item.read.acquired.empty()) reads.push_back(std::move(item));
  }
  co_return reads;
}

// Adds the current leader for a client that contacted the wrong broker. Any other error gets "unknown": unlike in
// Fetch, the field's default is a valid broker id.
template <class Response, class PartitionResponse>
void add_share_leader_hint(const RequestContext& context, const TopicIdPartition& topic_partition, ErrorCode error,
                           Response& response, PartitionResponse& partition_response) {
  if (error != ErrorCode::none)
    partition_response.current_leader.leader_id = partition_response.current_leader.leader_epoch = -1;
  add_leader_hint(context, context.image()->find_topic(topic_partition.topic_id), topic_partition.partition, error,
                  response, partition_response);
}

// The entries of a response, by partition.
template <class Response>
class PartitionEntries {
 public:
  explicit PartitionEntries(Response& response) : topics_(response.responses) {}

  // Returns the partition's entry, creating it if needed. The reference is valid until the next call.
  auto& entry_for(const TopicIdPartition& topic_partition) {
    const auto [topic, is_new_topic] = topic_positions_.try_emplace(topic_partition.topic_id, topics_.size());
    if (is_new_topic) topics_.emplace_back().topic_id = topic_partition.topic_id;
    auto& partitions = topics_[topic->second].partitions;
    const auto [partition, is_new] = positions_.try_emplace(topic_partition, partitions.size());
    if (is_new) partitions.emplace_back().partition_index = topic_partition.partition;
    return partitions[partition->second];
  }

 private:
  decltype(Response::responses)& topics_;
  std::map<Uuid, size_t> topic_positions_;
  std::map<TopicIdPartition, size_t> positions_;
};

// Validates the group id and member id, and authorizes the caller.
template <ApiKey api>
result<void, share::ShareError> check_member(const RequestContext& context, const Gate<api>& gate,
                                             const std::string& group, const std::string& member) {
  const auto reject = [](ErrorCode error, std::string_view reason) {
    return fail(share::ShareError{error, std::string(reason)});
  };
  if (!are_share_groups_enabled(context)) return reject(ErrorCode::unsupported_version, share_groups_not_enabled);
  if (group.empty() || member.empty())
    return reject(ErrorCode::invalid_request, "The group id and the member id must not be empty.");
  // Limit the member id's length, because each acquired offset range may store a copy. Clients normally send UUIDs.
  if (member.size() > 255) return reject(ErrorCode::invalid_request, "The member id must not exceed 255 bytes.");
  if (group.size() > max_stored_group_id_bytes) return reject(ErrorCode::invalid_group_id, share_group_id_too_long);
  if (!gate.template may<Operation::read, ResourceType::group>(group))
    return reject(ErrorCode::group_authorization_failed,
                  protocol::error_message(ErrorCode::group_authorization_failed));
  return {};
}

// Opens the member's session, and arranges for its acquisition locks to be released when the connection closes.
result<ShareSessionPtr, ErrorCode> open_session(RequestContext& context, const std::string& group,
                                                const std::string& member, int32_t epoch) {
  const std::shared_ptr<ConnectionWatch>& watch = context.connection.watch;
  if (watch->closed()) return fail(ErrorCode::share_session_not_found);
  ShareSessions& sessions = context.shard.share_sessions;
  const bool is_first_session = !sessions.contains(watch.get());
  auto session_result = sessions.open(watch.get(), group, member, epoch);
  if (session_result && is_first_session)
    watch->on_close(&sessions, [&sessions, key = watch.get(), readers = &context.broker.share_readers] {
      if (const auto connection = sessions.close(key)) readers->connection_closed(*connection);
    });
  return session_result;
}

}  // namespace

task<Reply> handle_share_fetch(RequestContext& context, Gate<ApiKey::share_fetch> gate) {
  MOLDAU_DECODE(ShareFetchRequest, request, context);
  ShareFetchResponse response;
  const auto reject = [&](ErrorCode error, std::string reason) {
    set_error(response, error, std::move(reason));
    return make_reply(context, response);
  };
  const std::string group = request.group_id.value_or("");
  if (const auto allowed = check_member(context, gate, group, request.member_id.value_or("")); !allowed)
    co_return reject(allowed.error().error, allowed.error().message);
  const bool is_final_epoch = request.share_session_epoch == ShareSessions::final_epoch;
  std::vector<PartitionAcknowledgements> acknowledgements = acknowledgements_in(request);
  if (request.share_session_epoch == ShareSessions::initial_epoch && !acknowledgements.empty())
    co_return reject(ErrorCode::invalid_request, "The first request of a share session cannot acknowledge records.");
  const auto session_result = open_session(context, group, request.member_id.value_or(""), request.share_session_epoch);
  if (!session_result)
    co_return reject(session_result.error(), std::string(protocol::error_message(session_result.error())));
  ShareSession& session = **session_result;
  if (request.share_session_epoch == ShareSessions::initial_epoch)
    co_await context.broker.share_readers.on_member_start(group);
  for (const auto& topic : request.topics)
    for (const auto& partition : topic.partitions)
      if (!session.add({topic.topic_id, partition.partition_index})) {
        (void)open_session(context, group, session.holder->member, ShareSessions::final_epoch);
        co_return reject(ErrorCode::share_session_limit_reached,
                         "The broker has reached its memory limit for partitions in share sessions.");
      }
  for (const auto& topic : request.forgotten_topics_data)
    for (const int32_t partition : topic.partitions) session.remove({topic.topic_id, partition});

  if (!acknowledgements.empty()) co_await acknowledge(context, gate, group, session.holder, acknowledgements);
  std::vector<SharePartitionRead> reads;
  runtime::Shard& shard = context.shard.shard;
  const int64_t throttle_ms =
      context.metered_client == nullptr ? 0 : context.metered_client->fetch.remaining_throttle_ms(shard.now_us());
  if (is_final_epoch) {
    co_await context.broker.share_readers.release_member(group, session.holder->member);
  } else if (!request.is_renew_ack && throttle_ms > 0) {
    // Earlier responses exceeded the quota. Acquire nothing: the locks could expire while the connection is muted.
    response.throttle_time_ms = throttle_client(context, quotas::consumer_byte_rate, throttle_ms);
  } else if (!request.is_renew_ack) {
    const int64_t deadline_us = context.received_us + int64_t{std::max(request.max_wait_ms, 0)} * 1000;
    while (true) {
      // Do not delay acknowledgement results by long polling.
      const bool may_wait = acknowledgements.empty() && shard.now_us() < deadline_us && !session.partitions().empty() &&
                            !context.connection.watch->closed();
      auto watch = may_wait ? std::make_shared<FetchWatch>(shard) : nullptr;
      reads = co_await read_share_partitions(context, gate, request, group, session, watch);
      // If the connection closed during the read, the member's acquisition locks may have been released before these
      // records were acquired. The member will never receive the records, so release their locks too.
      if (context.connection.watch->closed())
        context.broker.share_readers.connection_closed(session.holder->connection, false);
      if (!may_wait) break;
      if (!reads.empty() || context.connection.watch->closed()) {
        watch->cancel();
        break;
      }
      context.connection.watch->on_close(watch.get(), [watch] { watch->fire(); });
      co_await watch->wait_until(deadline_us);
      watch->cancel();
      if (!context.connection.watch->closed()) context.connection.watch->remove(watch.get());
    }
  }
  if (request.share_session_epoch == ShareSessions::initial_epoch) add_empty_reads(request, reads);

  response.acquisition_lock_timeout_ms = share_lock_duration_ms(context, group);
  PartitionEntries entries(response);
  for (const PartitionAcknowledgements& item : acknowledgements) {
    auto& entry = entries.entry_for(item.topic_partition);
    entry.acknowledge_error_code = item.outcome.error;
    if (item.outcome.error != ErrorCode::none)
      entry.acknowledge_error_message = item.outcome.message.empty()
                                            ? std::string(protocol::error_message(item.outcome.error))
                                            : item.outcome.message;
    add_share_leader_hint(context, item.topic_partition, item.outcome.error, response, entry);
  }
  std::map<TopicIdPartition, const share::ShareFetchBatches*> batches_by_partition;
  for (const SharePartitionRead& item : reads) {
    auto& entry = entries.entry_for(item.topic_partition);
    entry.error_code = item.read.error;
    if (item.read.error != ErrorCode::none)
      entry.error_message =
          item.read.message.empty() ? std::string(protocol::error_message(item.read.error)) : item.read.message;
    add_share_leader_hint(context, item.topic_partition, item.read.error, response, entry);
    for (const share::AcquiredRange& range : item.read.acquired) {
      auto& acquired = entry.acquired_records.emplace_back();
      acquired.first_offset = range.first_offset;
      acquired.last_offset = range.last_offset;
      acquired.delivery_count = range.delivery_count;
    }
    if (item.read.batches.size_bytes() > 0) {
      protocol::Records records(item.read.batches.rebuilt);
      records.deferred_bytes = static_cast<uint32_t>(item.read.batches.range_bytes());
      entry.records = records;
      context.shard.record_fetched_bytes({item.topic_partition.topic_id, item.topic_partition.partition},
                                         item.read.batches.size_bytes());
      if (context.metered_client != nullptr)
        context.metered_client->fetch.charge(static_cast<double>(item.read.batches.size_bytes()), shard.now_us());
      session.move_to_end(item.topic_partition);
      batches_by_partition.emplace(item.topic_partition, &item.read.batches);
    }
  }
  // The reply has one placeholder range for each partition whose records come from files, in response order. Replace
  // each placeholder with the partition's actual file ranges.
  Reply reply = make_reply(context, response);
  if (reply.ranges.empty()) co_return reply;
  std::vector<Reply::FileRange> ranges;
  auto placeholder = reply.ranges.begin();
  for (const auto& topic : response.responses)
    for (const auto& partition : topic.partitions) {
      const auto read = batches_by_partition.find({topic.topic_id, partition.partition_index});
      if (read == batches_by_partition.end() || read->second->ranges.empty()) continue;
      const share::ShareFetchBatches& batches = *read->second;
      MOLDAU_ASSERT(placeholder != reply.ranges.end() && placeholder->size_bytes == batches.range_bytes());
      const size_t begin = placeholder->after_bytes - batches.rebuilt.size();
      for (const auto& range : batches.ranges)
        ranges.push_back({begin + range.insert_position, range.file, range.position, range.size_bytes});
      ++placeholder;
    }
  MOLDAU_ASSERT(placeholder == reply.ranges.end());
  reply.ranges = std::move(ranges);
  co_return reply;
}

task<Reply> handle_share_acknowledge(RequestContext& context, Gate<ApiKey::share_acknowledge> gate) {
  MOLDAU_DECODE(ShareAcknowledgeRequest, request, context);
  ShareAcknowledgeResponse response;
  const auto reject = [&](ErrorCode error, std::string reason) {
    set_error(response, error, std::move(reason));
    return make_reply(context, response);
  };
  const std::string group = request.group_id.value_or("");
  if (const auto allowed = check_member(context, gate, group, request.member_id.value_or("")); !allowed)
    co_return reject(allowed.error().error, allowed.error().message);
  if (request.share_session_epoch == ShareSessions::initial_epoch)
    co_return reject(ErrorCode::invalid_share_session_epoch, "ShareAcknowledge cannot open a share session.");
  const auto session_result = open_session(context, group, request.member_id.value_or(""), request.share_session_epoch);
  if (!session_result)
    co_return reject(session_result.error(), std::string(protocol::error_message(session_result.error())));
  const share::LockHolderPtr holder = (*session_result)->holder;
  std::vector<PartitionAcknowledgements> acknowledgements = acknowledgements_in(request);
  co_await acknowledge(context, gate, group, holder, acknowledgements);
  if (request.share_session_epoch == ShareSessions::final_epoch)
    co_await context.broker.share_readers.release_member(group, holder->member);
  response.acquisition_lock_timeout_ms = share_lock_duration_ms(context, group);
  PartitionEntries entries(response);
  for (const PartitionAcknowledgements& item : acknowledgements) {
    auto& entry = entries.entry_for(item.topic_partition);
    entry.error_code = item.outcome.error;
    if (item.outcome.error != ErrorCode::none)
      entry.error_message = item.outcome.message.empty() ? std::string(protocol::error_message(item.outcome.error))
                                                         : item.outcome.message;
    add_share_leader_hint(context, item.topic_partition, item.outcome.error, response, entry);
  }
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
