#include "client/cluster.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/mutant.h"
#include "client/explain_refusal.h"
#include "protocol/messages/find_coordinator_request.h"
#include "protocol/messages/find_coordinator_response.h"
#include "protocol/messages/metadata_request.h"
#include "protocol/topic_name.h"

namespace moldau::client {

using protocol::ErrorCode;
using protocol::FindCoordinatorRequest;
using protocol::FindCoordinatorResponse;
using protocol::MetadataRequest;
using protocol::MetadataResponse;

Cluster::Cluster(runtime::Environment& environment, ClusterOptions options)
    : environment_(environment), options_(std::move(options)) {}
Cluster::~Cluster() = default;

int64_t Cluster::retry_deadline_us() const {
  return runtime::Shard::current().now_us() + options_.retry_timeout_ms * 1000;
}

task<bool> Cluster::back_off(int64_t deadline_us) {
  if (has_given_up_ || runtime::Shard::current().now_us() + options_.retry_backoff_ms * 1000 >= deadline_us)
    co_return false;
  co_await runtime::sleep_ms(options_.retry_backoff_ms);
  co_return !has_given_up_;
}

task<client_result<BrokerPtr>> Cluster::connect(runtime::Address address) {
  if (has_given_up_) co_return fail(Error{.kind = Error::Kind::disconnected, .message = "the command was stopped"});
  co_return co_await BrokerConnection::open(environment_, readers_, std::move(address), options_.connection);
}

task<client_result<Answer>> Cluster::exchange_with_any(AnyRequest request, int64_t extra_timeout_ms) {
  const int64_t deadline_us = retry_deadline_us();
  while (true) {
    MOLDAU_CO_TRY(const BrokerPtr broker, co_await any_broker());
    auto answer = co_await broker->exchange(request, extra_timeout_ms, INT16_MAX);
    // Retry only disconnects, typically of a connection that died while idle. After other errors the request may
    // already have been executed.
    if (answer || answer.error().kind != Error::Kind::disconnected) co_return answer;
    if (!broker->has_served()) {  // the listener may require authentication
      const Error refused = co_await explain_refusal(environment_, broker->peer(), options_.connection, answer.error());
      if (refused.kind != Error::Kind::disconnected) co_return fail(refused);
    }
    if (!co_await back_off(deadline_us)) co_return answer;
  }
}

task<client_result<Answer>> Cluster::exchange_with_coordinator(
    CoordinatorKey key, AnyRequest request, std::function<protocol::ErrorCode(const Answer&)> code_of,
    int16_t max_version, int64_t extra_timeout_ms) {
  const int64_t deadline_us = retry_deadline_us();
  while (true) {
    MOLDAU_CO_TRY(const BrokerPtr broker, co_await coordinator(key));
    auto answer = co_await broker->exchange(request, extra_timeout_ms, max_version);
    if (answer) {
      const ErrorCode code = code_of(*answer);
      const bool has_moved = code == ErrorCode::not_coordinator || code == ErrorCode::coordinator_not_available ||
                             code == ErrorCode::coordinator_load_in_progress;
      if (!has_moved) co_return answer;
    } else if (answer.error().kind != Error::Kind::disconnected) {
      co_return answer;
    }
    forget_coordinator(key);
    if (!co_await back_off(deadline_us)) co_return answer;
  }
}

task<client_result<BrokerPtr>> Cluster::any_broker() {
  const auto held = co_await connecting_.lock();
  if (bootstrap_ && bootstrap_->is_open()) co_return bootstrap_;
  for (const auto& [id, known] : brokers_) {
    if (known->is_open()) co_return known;
  }
  std::vector<runtime::Address> candidates = options_.bootstrap;
  for (const auto& [id, address] : addresses_) {
    if (std::ranges::find(candidates, address) == candidates.end()) candidates.push_back(address);
  }
  Error last{.kind = Error::Kind::cannot_connect,
             .message = "no broker to connect to",
             .advice = "Specify one with --bootstrap-server host:port"};
  for (const runtime::Address& address : candidates) {
    auto opened = co_await connect(address);
    if (opened) {
      bootstrap_ = std::move(*opened);
      co_return bootstrap_;
    }
    last = std::move(opened).error();
  }
  co_return fail(std::move(last));
}

task<client_result<BrokerPtr>> Cluster::broker(int32_t node_id) {
  if (!addresses_.contains(node_id)) MOLDAU_CO_CHECK(co_await metadata(std::vector<std::string>{}));
  const auto held = co_await connecting_.lock();
  if (const auto known = brokers_.find(node_id); known != brokers_.end() && known->second->is_open())
    co_return known->second;
  const auto address = addresses_.find(node_id);
  if (address == addresses_.end()) {
    co_return fail(Error{.kind = Error::Kind::cannot_connect,
                         .message = fmt::format("broker {} is not a live broker", node_id),
                         .advice = "Start it, or wait until another broker has taken over its partitions"});
  }
  if (bootstrap_ && bootstrap_->is_open() && bootstrap_->address() == address->second.to_string()) {
    brokers_[node_id] = bootstrap_;
    co_return bootstrap_;
  }
  MOLDAU_CO_TRY(BrokerPtr opened, co_await connect(address->second));
  brokers_[node_id] = opened;
  co_return opened;
}

task<client_result<BrokerPtr>> Cluster::coordinator(CoordinatorKey key) {
  if (const auto known = coordinators_.find(key); known != coordinators_.end()) {
    auto connected = co_await broker(known->second);
    if (connected) co_return connected;
    coordinators_.erase(key);
  }
  const int64_t deadline_us = retry_deadline_us();
  while (true) {
    FindCoordinatorRequest request;
    request.key = key.id;
    request.key_type = static_cast<int8_t>(key.kind);
    request.coordinator_keys = {key.id};
    MOLDAU_CO_TRY(auto reply, co_await call_any<FindCoordinatorResponse>(std::move(request)));
    const FindCoordinatorResponse& found = reply.message;
    FindCoordinatorResponse::Coordinator at;
    if (reply.version >= 4 && !found.coordinators.empty()) {
      at = found.coordinators.front();
    } else {
      at.node_id = found.node_id;
      at.host = found.host;
      at.port = found.port;
      at.error_code = found.error_code;
      at.error_message = found.error_message;
    }
    if (at.error_code == ErrorCode::none) {
      addresses_[at.node_id] = {at.host, static_cast<uint16_t>(at.port)};
      // A coordinator that has just crashed is still returned until the controller fences it.
      auto connected = co_await broker(at.node_id);
      if (connected) coordinators_[key] = at.node_id;
      if (connected || !co_await back_off(deadline_us)) co_return connected;
      continue;
    }
    if (!is_worth_retrying(at.error_code) || !co_await back_off(deadline_us)) {
      const std::string_view served = key.kind == CoordinatorKey::Kind::group ? "group" : "transactional id";
      co_return fail(server_error(at.error_code, fmt::format("cannot find the coordinator for {} {}", served, key.id)));
    }
  }
}

task<client_result<MetadataResponse>> Cluster::metadata(std::optional<std::vector<std::string>> topics) {
  MetadataRequest request;
  request.allow_auto_topic_creation = false;
  if (topics) {
    request.topics.emplace();
    for (std::string& name : *topics) request.topics->emplace_back().name = std::move(name);
  } else {
    request.topics.reset();
  }
  MOLDAU_CO_TRY(auto reply, co_await call_any<MetadataResponse>(std::move(request)));
  learn(reply.message);
  co_return std::move(reply.message);
}

void Cluster::learn(const MetadataResponse& response) {
  for (const auto& broker : response.brokers) {
    const runtime::Address address{broker.host, static_cast<uint16_t>(broker.port)};
    const auto known = addresses_.find(broker.node_id);
    if (known != addresses_.end() && known->second == address) continue;
    if (const auto old = brokers_.find(broker.node_id); old != brokers_.end()) {
      old->second->close();
      brokers_.erase(old);
    }
    addresses_[broker.node_id] = address;
  }
}

static client_result<TopicMetadata> topic_of(std::string name, MetadataResponse::MetadataResponseTopic answer) {
  // Apache Kafka does not flag Moldau's own internal topics as internal.
  const bool is_internal = answer.is_internal || protocol::is_internal_topic(name);
  TopicMetadata topic{.name = std::move(name), .id = answer.topic_id, .is_internal = is_internal};
  topic.partitions.resize(answer.partitions.size());
  for (auto& partition : answer.partitions) {
    if (partition.partition_index < 0 || std::cmp_greater_equal(partition.partition_index, topic.partitions.size())) {
      return fail(
          Error{.kind = Error::Kind::malformed,
                .message = fmt::format("metadata for topic {} has partition index {}, but a partition count of {}",
                                       topic.name, partition.partition_index, topic.partitions.size())});
    }
    topic.partitions[static_cast<size_t>(partition.partition_index)] = {
        .leader_id = partition.leader_id,
        .leader_epoch = partition.leader_epoch,
        .replicas = std::move(partition.replica_nodes),
        .isr = std::move(partition.isr_nodes),
        .offline = std::move(partition.offline_replicas)};
  }
  return topic;
}

task<client_result<std::vector<TopicMetadata>>> Cluster::all_topics() {
  MOLDAU_CO_TRY(auto response, co_await metadata(std::nullopt));
  std::vector<TopicMetadata> topics;
  for (auto& answer : response.topics) {
    if (!answer.name) continue;
    std::string name = *answer.name;
    MOLDAU_CO_TRY(TopicMetadata topic, topic_of(std::move(name), std::move(answer)));
    topics.push_back(std::move(topic));
  }
  std::ranges::sort(topics, {}, &TopicMetadata::name);
  co_return topics;
}

void Cluster::remember(const std::vector<TopicMetadata>& topics) {
  for (const TopicMetadata& topic : topics) topics_[topic.name] = std::make_shared<const TopicMetadata>(topic);
}

// KIP-320: never go back to an older leader epoch. A broker that is isolated from the controller still reports a
// deposed leader, which lacks the producer's latest batches and would reject the next one with a fatal error.
TopicPtr Cluster::with_newest_leaders(TopicMetadata topic) {
  TopicPtr& seen = last_seen_[topic.name];
  if (seen && seen->id == topic.id && !topic.id.is_zero() && !MOLDAU_MUTANT("client-returns-to-deposed-leader"))
    for (size_t i = 0; i < std::min(topic.partitions.size(), seen->partitions.size()); ++i)
      if (topic.partitions[i].leader_epoch < seen->partitions[i].leader_epoch)
        topic.partitions[i] = seen->partitions[i];
  return seen = std::make_shared<const TopicMetadata>(std::move(topic));
}

task<client_result<TopicPtr>> Cluster::topic(std::string name, bool allow_auto_create, bool waits) {
  if (const auto known = topics_.find(name); known != topics_.end()) co_return known->second;
  const int64_t deadline_us = retry_deadline_us();
  while (true) {
    MetadataRequest request;
    request.allow_auto_topic_creation = allow_auto_create;
    request.topics.emplace().emplace_back().name = name;
    MOLDAU_CO_TRY(auto reply, co_await call_any<MetadataResponse>(std::move(request)));
    learn(reply.message);
    if (reply.message.topics.empty()) {
      co_return fail(Error{.kind = Error::Kind::malformed,
                           .message = fmt::format("the Metadata response has no entry for topic {}", name)});
    }
    auto& answer = reply.message.topics.front();
    const ErrorCode code = answer.error_code;
    MOLDAU_CO_TRY(TopicMetadata told, topic_of(name, std::move(answer)));
    const TopicPtr topic = code == ErrorCode::none ? with_newest_leaders(std::move(told)) : nullptr;
    const auto has_leader = [](const PartitionMetadata& partition) { return partition.leader_id >= 0; };
    if (topic && (!waits || std::ranges::all_of(topic->partitions, has_leader))) co_return topics_[name] = topic;
    const bool may_appear = code == ErrorCode::unknown_topic_or_partition && allow_auto_create;
    const bool may_pass = code == ErrorCode::none || is_worth_retrying(code) || may_appear;
    if (may_pass && co_await back_off(deadline_us)) continue;
    // Some partition is still leaderless; the caller can see which.
    if (topic) co_return topic;
    co_return fail(server_error(code, fmt::format("topic {}", name)));
  }
}

void Cluster::give_up() {
  has_given_up_ = true;
  close_connections();
}

void Cluster::close_connections() {
  if (bootstrap_) bootstrap_->close();
  for (const auto& [id, broker] : brokers_) broker->close();
}

task<void> Cluster::close() {
  close_connections();
  co_await readers_.join();
}

}  // namespace moldau::client
