#include "coordinators/share_coordinators.h"

#include "base/log.h"
#include "coordinators/record_batches.h"
#include "coordinators/share_state_messages.h"
#include "protocol/messages/delete_share_group_state_response.h"
#include "protocol/messages/initialize_share_group_state_response.h"
#include "protocol/messages/read_share_group_state_response.h"
#include "protocol/messages/read_share_group_state_summary_response.h"
#include "protocol/messages/share_acknowledge_request.h"
#include "protocol/messages/share_acknowledge_response.h"
#include "protocol/messages/share_fetch_request.h"
#include "protocol/messages/share_fetch_response.h"
#include "protocol/messages/write_share_group_state_response.h"
#include "protocol/topic_name.h"
#include "replicas/partition.h"
#include "replicas/partition_client.h"

namespace moldau::coordinators {

using protocol::ErrorCode;
using replicas::Partition;
using replicas::ReplicaShard;
using runtime::task;
using share::StateRequest;
using share::StateResult;

static constexpr int64_t state_retry_backoff_ms = 50;

static CoordinatorAppender::Batch encode_share_state(const share::StateCoordinator::Append& append, int64_t now_ms) {
  return {append.id, batch_of_records(append.records, now_ms), {}};
}

static const share::SharePartitionKey& key_of(const StateRequest& request) {
  return std::visit([](const auto& typed_request) -> const share::SharePartitionKey& { return typed_request.key; },
                    request);
}

static StateResult state_error(ErrorCode error, std::string message = "") {
  return {.error = error, .message = std::move(message), .state = {}};
}

// A share coordinator that has not responded this long after share.coordinator.write.timeout.ms is stalled or
// unreachable.
static constexpr int64_t network_margin_ms = 1'000;

ShareCoordinators::ShareCoordinators(replicas::Replicas& replicas, CreateTopic create_topic)
    : replicas_(replicas),
      create_topic_(std::move(create_topic)),
      hosts_(replicas, protocol::share_group_state_topic),
      peers_(replicas::Peers::of(replicas, replicas.config.groups.share.write_timeout_ms + network_margin_ms)),
      background_(replicas.environment.shards(),
                  [](const runtime::Shard&) { return std::make_unique<runtime::Scope>(); }) {}

// --- leadership changes ---

static task<void> prune_state_log(std::shared_ptr<Partition> partition, int64_t before) {
  const auto deleted = co_await partition->delete_records_before(Offset(before));
  if (!deleted)
    log_warning("cannot prune redundant records from {}-{}: {}", partition->topic(), partition->index(),
                deleted.error().message);
}

task<void> ShareCoordinators::became_leader(ReplicaShard&, Partition& partition) {
  if (partition.topic() != protocol::share_group_state_topic || is_stopped_) return runtime::ready();
  const metadata::ShareGroupsConfig& config = replicas_.config.groups.share;
  const auto factory = [&partition, &config] {
    return share::StateCoordinator(config.updates_per_snapshot,
                                   [&partition] { return partition.log().log_end_offset().value(); });
  };
  const auto on_side_effects = [this, &partition](share::StateCoordinator::Output& output) {
    runtime::Scope& background = background_.of(runtime::Shard::current());
    if (output.delete_before) background.spawn(prune_state_log(partition.shared_from_this(), *output.delete_before));
    for (share::SharePartitionKey& key : output.pending_dead_letter_keys) background.spawn(wake_leader(std::move(key)));
  };
  hosts_.start(std::make_unique<Hosts::Host>(replicas_.environment, partition, config.write_timeout_ms,
                                             encode_share_state, factory, on_side_effects));
  return runtime::ready();
}

task<void> ShareCoordinators::resigned(ReplicaShard&, Partition& partition) {
  return partition.topic() == protocol::share_group_state_topic ? hosts_.stop(partition.index()) : runtime::ready();
}

void ShareCoordinators::topics_deleted(ReplicaShard& shard, std::span<const metadata::TopicPtr> topics) {
  std::set<Uuid> deleted;
  for (const metadata::TopicPtr& topic : topics) deleted.insert(topic->id);
  for (const auto& [partition, host] : hosts_.of(shard.shard))
    host->handle([deleted](share::StateCoordinator& coordinator, int64_t now_ms) {
      return coordinator.on_topics_deleted(deleted, now_ms);
    });
}

task<void> ShareCoordinators::stop() {
  is_stopped_ = true;  // Set first, so that a concurrent metadata update cannot start another coordinator.
  co_await hosts_.stop_all();
  co_await peers_.stop();
  co_await background_.on_all([](runtime::Scope& tasks) { return tasks.join(); });
}

// --- requests ---

task<StateResult> ShareCoordinators::submit_local(security::Authorized, StateRequest request) {
  const std::string id = key_of(request).to_string();
  const Hosts::Result outcome =
      co_await hosts_.submit(id, {.memory_alarm = replicas_.environment.memory_alarm()}, std::move(request));
  co_return outcome ? *outcome : state_error(outcome.error());
}

namespace {

// Sends a request to a share coordinator on another broker.
struct RemoteStateSender {
  replicas::PeerConnections& peers;
  int32_t broker;

  template <class Response, class Request, class Fill>
  task<StateResult> send(const share::SharePartitionKey& key, Fill fill) const {
    const auto response = co_await peers.send<Response>(broker, make_state_message<Request>(key, fill));
    if (!response) co_return state_error(ErrorCode::network_exception, response.error());
    StateResult outcome = state_result_of(*response);
    peers.record_result(broker, outcome.error);
    co_return outcome;
  }

  task<StateResult> operator()(const share::InitializeState& typed_request) const {
    return send<protocol::InitializeShareGroupStateResponse, protocol::InitializeShareGroupStateRequest>(
        typed_request.key, [&typed_request](auto& partition) {
          partition.state_epoch = typed_request.state_epoch;
          partition.start_offset = typed_request.start_offset;
        });
  }
  task<StateResult> operator()(const share::ReadState& typed_request) const {
    return send<protocol::ReadShareGroupStateResponse, protocol::ReadShareGroupStateRequest>(
        typed_request.key, [&typed_request](auto& partition) { partition.leader_epoch = typed_request.leader_epoch; });
  }
  task<StateResult> operator()(const share::WriteState& typed_request) const {
    return send<protocol::WriteShareGroupStateResponse, protocol::WriteShareGroupStateRequest>(
        typed_request.key, [&typed_request](auto& partition) {
          partition.state_epoch = typed_request.state_epoch;
          partition.leader_epoch = typed_request.update.leader_epoch;
          partition.start_offset = typed_request.update.start_offset;
          partition.delivery_complete_count = typed_request.update.delivery_complete_count;
          share::write_state_batches(partition, typed_request.update.batches);
        });
  }
  task<StateResult> operator()(const share::DeleteState& typed_request) const {
    return send<protocol::DeleteShareGroupStateResponse, protocol::DeleteShareGroupStateRequest>(typed_request.key,
                                                                                                 [](auto&) {});
  }
  task<StateResult> operator()(const share::ReadStateSummary& typed_request) const {
    return send<protocol::ReadShareGroupStateSummaryResponse, protocol::ReadShareGroupStateSummaryRequest>(
        typed_request.key, [](auto&) {});
  }
};

// Whether a retry may succeed: the coordinator is moving, loading or unreachable.
bool is_retriable_state_error(ErrorCode error) {
  switch (error) {
    case ErrorCode::not_coordinator:
    case ErrorCode::coordinator_not_available:
    case ErrorCode::coordinator_load_in_progress:
    case ErrorCode::network_exception:
      return true;
    default:
      return false;
  }
}

}  // namespace

task<std::optional<int64_t>> ShareCoordinators::end_offset(std::string name, int32_t index) {
  const metadata::MetadataImagePtr image = replicas_.shards.of(runtime::Shard::current()).image;
  const metadata::Topic* topic = image->find_topic(name);
  const metadata::Partition* state = topic == nullptr ? nullptr : topic->find(index);
  if (state == nullptr || state->leader < 0) co_return std::nullopt;
  const replicas::PartitionClient client(replicas_, peers_, *topic, index);
  const auto end = co_await client.high_watermark();
  co_return end ? std::optional(*end) : std::nullopt;
}

// Makes a remote partition leader load the share-partition state and write its pending dead letters. No API does this
// directly, but any ShareAcknowledge triggers the load. The acknowledgement sent here is a no-op, because its member
// has acquired no records.
static task<void> wake_remote_leader(replicas::PeerConnections& peers, int32_t leader, share::SharePartitionKey key) {
  protocol::ShareFetchRequest open;
  open.group_id = key.group;
  open.member_id = "dead-letters";
  open.share_session_epoch = 0;
  open.is_renew_ack = true;  // fetches no records
  const auto opened = co_await peers.send<protocol::ShareFetchResponse>(leader, std::move(open));
  if (!opened || opened->error_code != ErrorCode::none) co_return;
  protocol::ShareAcknowledgeRequest close;
  close.group_id = key.group;
  close.member_id = "dead-letters";
  close.share_session_epoch = -1;
  auto& topic = close.topics.emplace_back();
  topic.topic_id = key.topic_id;
  auto& partition = topic.partitions.emplace_back();
  partition.partition_index = key.partition;
  partition.acknowledgement_batches.emplace_back().acknowledge_types = {0};
  (void)co_await peers.send<protocol::ShareAcknowledgeResponse>(leader, std::move(close));
}

task<void> ShareCoordinators::wake_leader(share::SharePartitionKey key) {
  const metadata::MetadataImagePtr image = replicas_.shards.of(runtime::Shard::current()).image;
  const metadata::Topic* topic = image->find_topic(key.topic_id);
  const metadata::Partition* partition = topic == nullptr ? nullptr : topic->find(key.partition);
  if (partition == nullptr || partition->leader < 0 || is_stopped_) co_return;
  if (partition->leader == replicas_.config.node_id.value())
    co_await wake_reader(std::move(key));
  else
    co_await wake_remote_leader(peers_, partition->leader, std::move(key));
}

task<StateResult> ShareCoordinators::send_once(StateRequest request) {
  const metadata::MetadataImagePtr image = replicas_.shards.of(runtime::Shard::current()).image;
  if (image->find_topic(protocol::share_group_state_topic) == nullptr) {
    co_await create_topic_(std::string(protocol::share_group_state_topic));
    co_return state_error(ErrorCode::coordinator_not_available);
  }
  const metadata::Broker* coordinator =
      coordinator_of(*image, protocol::share_group_state_topic, key_of(request).to_string());
  if (coordinator == nullptr) co_return state_error(ErrorCode::coordinator_not_available);
  if (coordinator->id == replicas_.config.node_id.value())
    co_return co_await submit_local(security::Authorized::as_node(), std::move(request));
  co_return co_await std::visit(RemoteStateSender{peers_, coordinator->id}, request);
}

task<StateResult> ShareCoordinators::send(StateRequest request) {
  const runtime::Shard& shard = runtime::Shard::current();
  const int64_t deadline_us = shard.now_us() + int64_t{replicas_.config.groups.share.write_timeout_ms} * 1000;
  while (true) {
    StateResult outcome = co_await send_once(request);
    if (!is_retriable_state_error(outcome.error) || is_stopped_ || shard.now_us() >= deadline_us) co_return outcome;
    co_await runtime::sleep_ms(state_retry_backoff_ms);
  }
}

}  // namespace moldau::coordinators
