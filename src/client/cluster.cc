#include "client/cluster.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/diagnose_rejection.h"
#include "protocol/messages/find_coordinator_request.h"
#include "protocol/messages/find_coordinator_response.h"
#include "protocol/messages/metadata_request.h"
#include "protocol/topic_name.h"
#include "runtime/backoff.h"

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
  runtime::Backoff backoff({options_.retry_backoff_ms, options_.retry_backoff_ms}, &stop_, deadline_us);
  co_return co_await backoff.wait();
}

task<client_result<BrokerPtr>> Cluster::connect(runtime::Address address) {
  if (stop_.is_stopping())
    co_return fail(Error{.kind = Error::Kind::disconnected, .message = "the command was stopped"});
  co_return co_await BrokerConnection::open(environment_, reader_tasks_, std::move(address), options_.connection);
}

task<client_result<RawResponse>> Cluster::exchange_with_any(AnyRequest request, int64_t extra_timeout_ms) {
  const int64_t deadline_us = retry_deadline_us();
  while (true) {
    MOLDAU_CO_TRY(const BrokerPtr broker, co_await any_broker());
    auto raw = co_await broker->exchange(request, extra_timeout_ms, INT16_MAX);
    // Retry only after a disconnect, which typically means that the connection died while idle. After any other error,
    // the broker may already have executed the request.
    if (raw || raw.error().kind != Error::Kind::disconnected) co_return raw;
    if (!broker->has_responded()) {  // the listener may require authentication
      const Error diagnosis =
          co_await diagnose_rejection(environment_, broker->peer(), options_.connection, raw.error());
      if (diagnosis.kind != Error::Kind::disconnected) co_return fail(diagnosis);
    }
    if (!co_await back_off(deadline_us)) co_return raw;
  }
}

task<client_result<RawResponse>> Cluster::exchange_with_coordinator(
    CoordinatorKey key, AnyRequest request, std::function<protocol::ErrorCode(const RawResponse&)> code_of,
    int16_t max_version, int64_t extra_timeout_ms) {
  const int64_t deadline_us = retry_deadline_us();
  while (true) {
    MOLDAU_CO_TRY(const BrokerPtr broker, co_await coordinator(key));
    auto raw = co_await broker->exchange(request, extra_timeout_ms, max_version);
    if (raw) {
      const ErrorCode code = code_of(*raw);
      const bool is_coordinator_error = code == ErrorCode::not_coordinator ||
                                        code == ErrorCode::coordinator_not_available ||
                                        code == ErrorCode::coordinator_load_in_progress;
      if (!is_coordinator_error) co_return raw;
    } else if (raw.error().kind != Error::Kind::disconnected) {
      co_return raw;
    }
    invalidate_coordinator(key);
    if (!co_await back_off(deadline_us)) co_return raw;
  }
}

task<client_result<BrokerPtr>> Cluster::any_broker() {
  const auto lock = co_await connect_mutex_.lock();
  if (bootstrap_ && bootstrap_->is_open()) co_return bootstrap_;
  for (const auto& [id, cached] : brokers_) {
    if (cached->is_open()) co_return cached;
  }
  std::vector<runtime::Address> candidates = options_.bootstrap;
  for (const auto& [id, address] : addresses_) {
    if (std::ranges::find(candidates, address) == candidates.end()) candidates.push_back(address);
  }
  // The broker that closed the last connection may do so again, so it comes last.
  const auto is_last_used = [this](const runtime::Address& address) {
    return bootstrap_ && bootstrap_->address() == address.to_string();
  };
  if (const auto last_used = std::ranges::find_if(candidates, is_last_used); last_used != candidates.end())
    std::ranges::rotate(candidates, last_used + 1);
  Error last_error{.kind = Error::Kind::cannot_connect,
                   .message = "no broker to connect to",
                   .advice = "Specify one with --bootstrap-server host:port"};
  for (const runtime::Address& address : candidates) {
    auto connection = co_await connect(address);
    if (connection) {
      bootstrap_ = std::move(*connection);
      co_return bootstrap_;
    }
    last_error = std::move(connection).error();
  }
  co_return fail(std::move(last_error));
}

task<client_result<BrokerPtr>> Cluster::broker(int32_t node_id) {
  if (!addresses_.contains(node_id)) MOLDAU_CO_CHECK(co_await metadata(std::vector<std::string>{}));
  const auto lock = co_await connect_mutex_.lock();
  if (const auto cached = brokers_.find(node_id); cached != brokers_.end() && cached->second->is_open())
    co_return cached->second;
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
  MOLDAU_CO_TRY(BrokerPtr connection, co_await connect(address->second));
  brokers_[node_id] = connection;
  co_return connection;
}

task<client_result<BrokerPtr>> Cluster::coordinator(CoordinatorKey key) {
  if (const auto cached = coordinators_.find(key); cached != coordinators_.end()) {
    auto connection = co_await broker(cached->second);
    if (connection) co_return connection;
    coordinators_.erase(key);
  }
  const int64_t deadline_us = retry_deadline_us();
  while (true) {
    FindCoordinatorRequest request;
    request.key = key.id;
    request.key_type = static_cast<int8_t>(key.kind);
    request.coordinator_keys = {key.id};
    MOLDAU_CO_TRY(auto response, co_await call_any<FindCoordinatorResponse>(std::move(request)));
    const FindCoordinatorResponse& found = response.message;
    FindCoordinatorResponse::Coordinator node;
    if (response.version >= 4 && !found.coordinators.empty()) {
      node = found.coordinators.front();
    } else {
      node.node_id = found.node_id;
      node.host = found.host;
      node.port = found.port;
      node.error_code = found.error_code;
      node.error_message = found.error_message;
    }
    if (node.error_code == ErrorCode::none) {
      addresses_[node.node_id] = {node.host, static_cast<uint16_t>(node.port)};
      // FindCoordinator keeps returning a crashed broker until the controller fences that broker, so retry if the
      // connection fails.
      auto connection = co_await broker(node.node_id);
      if (connection) coordinators_[key] = node.node_id;
      if (connection || !co_await back_off(deadline_us)) co_return connection;
      continue;
    }
    if (!should_retry(node.error_code) || !co_await back_off(deadline_us)) {
      const std::string_view key_type_name = key.kind == CoordinatorKey::Kind::group ? "group" : "transactional id";
      co_return fail(
          server_error(node.error_code, fmt::format("cannot find the coordinator for {} {}", key_type_name, key.id)));
    }
  }
}

task<client_result<MetadataResponse>> Cluster::metadata(std::optional<std::vector<std::string>> topics,
                                                        bool with_authorized_operations) {
  MetadataRequest request;
  request.include_topic_authorized_operations = with_authorized_operations;
  request.allow_auto_topic_creation = false;
  if (topics) {
    request.topics.emplace();
    for (std::string& name : *topics) request.topics->emplace_back().name = std::move(name);
  } else {
    request.topics.reset();
  }
  MOLDAU_CO_TRY(auto response, co_await call_any<MetadataResponse>(std::move(request)));
  update_brokers(response.message);
  co_return std::move(response.message);
}

void Cluster::update_brokers(const MetadataResponse& response) {
  for (const auto& broker : response.brokers) {
    const runtime::Address address{broker.host, static_cast<uint16_t>(broker.port)};
    const auto cached = addresses_.find(broker.node_id);
    if (cached != addresses_.end() && cached->second == address) continue;
    if (const auto old = brokers_.find(broker.node_id); old != brokers_.end()) {
      old->second->close();
      brokers_.erase(old);
    }
    addresses_[broker.node_id] = address;
  }
}

client_result<TopicMetadata> topic_of(std::string name, MetadataResponse::MetadataResponseTopic raw) {
  // Apache Kafka does not flag Moldau's own internal topics as internal, and no broker flags __remote_log_metadata.
  const bool is_internal =
      raw.is_internal || protocol::is_internal_topic(name) || name == protocol::remote_log_metadata_topic;
  TopicMetadata topic{.name = std::move(name), .id = raw.topic_id, .is_internal = is_internal};
  topic.partitions.resize(raw.partitions.size());
  for (auto& partition : raw.partitions) {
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
        .offline_replicas = std::move(partition.offline_replicas)};
  }
  return topic;
}

static client_result<std::vector<TopicMetadata>> sorted_topics(
    std::vector<MetadataResponse::MetadataResponseTopic> all) {
  std::vector<TopicMetadata> topics;
  for (auto& raw : all) {
    if (!raw.name) continue;
    std::string name = *raw.name;
    MOLDAU_TRY(TopicMetadata topic, topic_of(std::move(name), std::move(raw)));
    topics.push_back(std::move(topic));
  }
  std::ranges::sort(topics, {}, &TopicMetadata::name);
  return topics;
}

task<client_result<std::vector<TopicMetadata>>> Cluster::all_topics() {
  MOLDAU_CO_TRY(auto response, co_await metadata(std::nullopt));
  co_return sorted_topics(std::move(response.topics));
}

task<client_result<std::vector<TopicMetadata>>> Cluster::existing_topics(std::vector<std::string> names) {
  std::vector<MetadataResponse::MetadataResponseTopic> found;
  for (std::span rest(names); !rest.empty();) {
    const std::span some = rest.first(std::min(rest.size(), topics_per_request));
    rest = rest.subspan(some.size());
    MOLDAU_CO_TRY(auto response, co_await metadata(std::vector(some.begin(), some.end())));
    for (auto& topic : response.topics)
      if (!topic.partitions.empty()) found.push_back(std::move(topic));
  }
  co_return sorted_topics(std::move(found));
}

task<client_result<Cluster::NotableTopics>> Cluster::notable_topics() {
  MetadataRequest request{.topics = std::nullopt, .allow_auto_topic_creation = false, .omits_ordinary_topics = true};
  MOLDAU_CO_TRY(auto response, co_await call_any<MetadataResponse>(std::move(request)));
  update_brokers(response.message);
  MOLDAU_CO_TRY(auto topics, sorted_topics(std::move(response.message.topics)));
  co_return NotableTopics{std::move(topics), response.message.omitted_topics, response.message.may_describe_all_topics};
}

void Cluster::cache_topics(const std::vector<TopicMetadata>& topics) {
  for (const TopicMetadata& topic : topics) topics_[topic.name] = std::make_shared<const TopicMetadata>(topic);
}

// KIP-320: never go back to an older leader epoch. A broker that is isolated from the controller still reports the
// previous leader. That leader lacks the producer's latest batches, and would reject the next batch with a fatal error.
TopicPtr Cluster::discard_stale_leaders(TopicMetadata topic) {
  TopicPtr& last_seen = last_seen_metadata_[topic.name];
  if (last_seen && last_seen->id == topic.id && !topic.id.is_zero())
    for (size_t i = 0; i < std::min(topic.partitions.size(), last_seen->partitions.size()); ++i)
      if (topic.partitions[i].leader_epoch < last_seen->partitions[i].leader_epoch)
        topic.partitions[i] = last_seen->partitions[i];
  return last_seen = std::make_shared<const TopicMetadata>(std::move(topic));
}

task<client_result<TopicPtr>> Cluster::topic(std::string name, bool allow_auto_create, bool wait_for_leaders) {
  if (const auto cached = topics_.find(name); cached != topics_.end()) co_return cached->second;
  const int64_t deadline_us = retry_deadline_us();
  while (true) {
    MetadataRequest request;
    request.allow_auto_topic_creation = allow_auto_create;
    request.topics.emplace().emplace_back().name = name;
    MOLDAU_CO_TRY(auto response, co_await call_any<MetadataResponse>(std::move(request)));
    update_brokers(response.message);
    if (response.message.topics.empty()) {
      co_return fail(Error{.kind = Error::Kind::malformed,
                           .message = fmt::format("the Metadata response has no entry for topic {}", name)});
    }
    auto& raw = response.message.topics.front();
    const ErrorCode code = raw.error_code;
    MOLDAU_CO_TRY(TopicMetadata latest, topic_of(name, std::move(raw)));
    const TopicPtr topic = code == ErrorCode::none ? discard_stale_leaders(std::move(latest)) : nullptr;
    const auto has_leader = [](const PartitionMetadata& partition) { return partition.leader_id >= 0; };
    if (topic && (!wait_for_leaders || std::ranges::all_of(topic->partitions, has_leader)))
      co_return topics_[name] = topic;
    const bool is_auto_creation_pending = code == ErrorCode::unknown_topic_or_partition && allow_auto_create;
    const bool is_retriable = code == ErrorCode::none || should_retry(code) || is_auto_creation_pending;
    if (is_retriable && co_await back_off(deadline_us)) continue;
    // Retries are exhausted and some partitions are still leaderless. Return the metadata without caching it.
    if (topic) co_return topic;
    co_return fail(server_error(code, fmt::format("topic {}", name)));
  }
}

void Cluster::cancel() {
  stop_.request_stop();
  close_connections();
}

void Cluster::close_connections() {
  if (bootstrap_) bootstrap_->close();
  for (const auto& [id, broker] : brokers_) broker->close();
}

task<void> Cluster::close() {
  close_connections();
  co_await reader_tasks_.join();
}

}  // namespace moldau::client
