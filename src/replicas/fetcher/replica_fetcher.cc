#include "replicas/fetcher/replica_fetcher.h"

#include <algorithm>
#include <random>

#include "protocol/messages/list_offsets_response.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;
using runtime::Shard;
using runtime::task;

namespace {

bool is_session_error(ErrorCode error) {
  return error == ErrorCode::fetch_session_id_not_found || error == ErrorCode::invalid_fetch_session_epoch ||
         error == ErrorCode::fetch_session_topic_id_error;
}

// Returns a topic's entry in a request, creating it if needed.
template <class Topics>
auto& entry_of(Topics& topics, std::map<Uuid, size_t>& indexes, const Uuid& topic_id, const FetchEndpoint& endpoint) {
  const auto [entry, is_new] = indexes.emplace(topic_id, topics.size());
  if (is_new) {
    FetchEndpoint::Topic remote = endpoint.remote_topic(topic_id);
    topics.push_back({.topic = std::move(remote.name), .topic_id = remote.id});
  }
  return topics[entry->second];
}

}  // namespace

ReplicaFetcher::ReplicaFetcher(ReplicaShard& shard, std::unique_ptr<FetchEndpoint> endpoint)
    : shard_(shard), endpoint_(std::move(endpoint)) {
  background_.spawn(run());
}

void ReplicaFetcher::request_exchange(Shard& owner, FetchedPartitions& partitions) {
  const auto [entry, is_new] =
      shard_entries_.try_emplace(owner.index(), ShardEntry{.owner = &owner, .partitions = &partitions});
  if (is_new)
    entry->second.exchange.list_offset = [this](const protocol::ListOffsetsRequest& request) {
      return runtime::call_on(shard_.shard, [this, request] { return list_offset(request); });
    };
  entry->second.needs_exchange = true;
  changed_.notify_all();
  if (std::exchange(may_interrupt_, false)) background_.spawn(interrupt_delayed_fetch());
}

task<void> ReplicaFetcher::stop() {
  background_.request_stop();
  changed_.notify_all();
  if (connection_ != nullptr) connection_->close();
  co_await background_.join();
}

// --- the loop ---

task<void> ReplicaFetcher::run() {
  while (!background_.is_stopping()) {
    co_await exchange();
    if (paused_until_us_ > Shard::current().now_us()) (void)co_await background_.sleep_until(paused_until_us_);
    if (background_.is_stopping()) break;
    if (wrong_peer_detector_.should_reconnect()) {
      disconnect({.message = "the node at its address keeps responding that it is not the leader"});
    } else if (connection_ == nullptr || !connection_->is_open()) {
      co_await connect();
    } else if (FetchRequest request = next_request();
               sum_over_shards(&FetchExchange::in_session_count) > 0 || !request.forgotten_topics_data.empty()) {
      co_await fetch(std::move(request));
    } else if (has_backlog()) {
      co_await runtime::yield();
    } else {
      pending_response_.reset();
      co_await wait_for_work(INT32_MAX);
    }
  }
}

task<void> ReplicaFetcher::exchange() {
  runtime::Scope exchanges;
  for (auto& [index, shard_entry] : shard_entries_) {
    FetchExchange& exchange = shard_entry.exchange;
    exchange.positions.clear();
    exchange.forgotten.clear();
    exchange.is_full_fetch = session_epoch_ == 0;
    const bool needs_exchange = std::exchange(shard_entry.needs_exchange, false);
    if (!needs_exchange && !exchange.is_full_fetch && !exchange.has_pending_changes && exchange.responses.empty())
      continue;
    exchange.connection_error = last_error_;
    exchange.has_session = has_session_;
    exchanges.spawn(runtime::call_on(
        *shard_entry.owner, [&shard_entry] { return shard_entry.partitions->exchange(shard_entry.exchange); }));
  }
  if (exchanges.running() > 0) co_await exchanges.join();
  for (auto& [index, shard_entry] : shard_entries_) {
    shard_entry.exchange.responses.clear();
    // A partition may have been removed because its leader changed. That would explain the recent
    // NOT_LEADER_OR_FOLLOWER errors, so stop counting them as evidence that this connection leads to the wrong broker.
    if (std::exchange(shard_entry.exchange.has_removed_partitions, false)) wrong_peer_detector_ = {};
  }
  response_.reset();
}

task<void> ReplicaFetcher::fetch(FetchRequest request) {
  const metadata::ReplicationConfig& config = shard_.replicas.config.replication;
  expect_response();
  may_interrupt_ = !is_exchange_requested() && !has_backlog();
  if (may_interrupt_) request.max_wait_ms = config.fetch_wait_max_ms;
  const int64_t sent_us = Shard::current().now_us();
  auto response = co_await connection_->call<FetchResponse>(std::move(request), config.fetch_wait_max_ms,
                                                            endpoint_->limits().max_version);
  may_interrupt_ = false;
  if (background_.is_stopping()) co_return;
  if (!response) {
    disconnect(response.error());
    co_return co_await wait_for_work(config.fetch_backoff_ms / 4);
  }
  pending_response_.reset();
  if (const ErrorCode error = response->message.error_code; error != ErrorCode::none) {
    if (is_session_error(error) && has_backlog()) has_session_ = false;  // it may be too large for the leader
    disconnect({.message = std::string(protocol::error_message(error))});
    if (!is_session_error(error)) co_await wait_for_work(config.fetch_backoff_ms);
    co_return;
  }
  paused_until_us_ = endpoint_->on_response(response->frame.size(), Shard::current().now_us() - sent_us);
  response_ = std::move(*response);
  dispatch_response(response_->message);
}

// Sends an empty Fetch request, which makes the leader complete the delayed fetch early. Otherwise, producers to a
// partition that is not yet in the fetch session would wait for up to replica.fetch.wait.max.ms. An Apache Kafka leader
// simply responds to both requests in order.
task<void> ReplicaFetcher::interrupt_delayed_fetch() {
  const auto connection = connection_;
  (void)co_await connection->call<FetchResponse>(endpoint_->empty_request(),
                                                 shard_.replicas.config.replication.fetch_wait_max_ms);
}

task<void> ReplicaFetcher::wait_for_work(int64_t timeout_ms) {
  if (!background_.is_stopping() && !is_exchange_requested())
    (void)co_await changed_.wait_until(Shard::current().now_us() + timeout_ms * 1000);
}

bool ReplicaFetcher::is_exchange_requested() const {
  return std::ranges::any_of(shard_entries_, [](const auto& shard_entry) { return shard_entry.second.needs_exchange; });
}

bool ReplicaFetcher::has_backlog() const {
  return std::ranges::any_of(shard_entries_,
                             [](const auto& shard_entry) { return shard_entry.second.exchange.has_backlog; });
}

size_t ReplicaFetcher::sum_over_shards(size_t FetchExchange::* count) const {
  size_t sum = 0;
  for (const auto& [index, shard_entry] : shard_entries_) sum += shard_entry.exchange.*count;
  return sum;
}

// --- the connection ---

bool ReplicaFetcher::awaits_response() const {
  return pending_response_ && endpoint_->broker_epoch() == pending_response_->broker_epoch;
}

void ReplicaFetcher::expect_response() {
  const std::optional<int64_t> epoch = endpoint_->broker_epoch();
  if (epoch && !awaits_response()) pending_response_ = {Shard::current().now_ms(), *epoch};
}

int64_t ReplicaFetcher::unresponsive_ms() const {
  return awaits_response() ? Shard::current().now_ms() - pending_response_->since_ms : 0;
}

task<void> ReplicaFetcher::connect() {
  session_epoch_ = 0;  // a new connection may be served by a different fetch session cache
  // A broker that was fenced for being unreachable leads no partitions. Keep trying to connect anyway, so that the
  // controller learns when that broker is reachable and can be unfenced.
  if (sum_over_shards(&FetchExchange::followed_count) == 0 && !awaits_response()) {
    pending_response_.reset();
    co_return co_await wait_for_work(INT32_MAX);
  }
  expect_response();
  const auto opened = co_await endpoint_->connect(background_);
  if (!opened) {
    disconnect(opened.error());
    co_return co_await wait_for_work(shard_.replicas.config.replication.fetch_backoff_ms / 4);
  }
  connection_ = *opened;
  wrong_peer_detector_ = {};
  last_error_.clear();
  if (background_.is_stopping()) connection_->close();
}

void ReplicaFetcher::disconnect(const client::Error& error) {
  if (connection_ != nullptr) std::exchange(connection_, nullptr)->close();
  session_epoch_ = 0;
  wrong_peer_detector_ = {};
  const bool is_repeated = std::exchange(last_error_, error.message) == error.message;
  if (!background_.is_stopping())
    endpoint_->on_error(error, is_repeated, sum_over_shards(&FetchExchange::followed_count));
}

// --- requests and responses ---

FetchRequest ReplicaFetcher::next_request() const {
  const FetchEndpoint::Limits limits = endpoint_->limits();
  FetchRequest request = endpoint_->empty_request();
  request.min_bytes = limits.min_bytes;
  request.max_bytes = limits.max_bytes;
  request.session_id = session_id_;
  request.session_epoch = session_epoch_;
  std::map<Uuid, size_t> topics;
  std::map<Uuid, size_t> forgotten_topics;
  for (const auto& [index, shard_entry] : shard_entries_) {
    for (const auto& [key, position] : shard_entry.exchange.positions) {
      auto& partition_request = entry_of(request.topics, topics, key.topic_id, *endpoint_).partitions.emplace_back();
      partition_request.partition = key.partition;
      partition_request.current_leader_epoch = position.leader_epoch.value();
      partition_request.fetch_offset = position.offset.value();
      partition_request.last_fetched_epoch = position.last_fetched_epoch.value();
      partition_request.log_start_offset = position.log_start.value();
      partition_request.partition_max_bytes = limits.partition_max_bytes;
    }
    for (const PartitionKey& key : shard_entry.exchange.forgotten)
      entry_of(request.forgotten_topics_data, forgotten_topics, key.topic_id, *endpoint_)
          .partitions.push_back(key.partition);
  }
  // A fetch session rotates its partitions for fairness, but the leader creates no session if its session cache is
  // full. Shuffle each full fetch, so that a partition with a backlog cannot starve the others.
  if (session_epoch_ == 0) {
    std::minstd_rand random(static_cast<uint32_t>(shard_.replicas.environment.random()));
    std::ranges::shuffle(request.topics, random);
    for (auto& topic : request.topics) std::ranges::shuffle(topic.partitions, random);
  }
  return request;
}

void ReplicaFetcher::dispatch_response(const FetchResponse& response) {
  session_id_ = response.session_id;
  if (sum_over_shards(&FetchExchange::in_session_count) > 0) has_session_ = session_id_ != 0;
  session_epoch_ = session_id_ == 0 ? 0 : session_epoch_ % INT32_MAX + 1;
  for (const auto& topic : response.responses) {
    const Uuid topic_id = endpoint_->local_topic(topic);
    for (const auto& partition : topic.partitions) {
      wrong_peer_detector_.record(partition.error_code, Shard::current().now_ms());
      const PartitionKey key{topic_id, partition.partition_index};
      const auto shard_entry = shard_entries_.find(shard_.replicas.shard_of(key.topic_id, key.partition).shard.index());
      if (shard_entry != shard_entries_.end()) shard_entry->second.exchange.responses.emplace_back(key, &partition);
    }
  }
}

task<std::optional<Offset>> ReplicaFetcher::list_offset(protocol::ListOffsetsRequest request) {
  const auto response = co_await connection_->call<protocol::ListOffsetsResponse>(std::move(request));
  if (!response || response->message.topics.empty() || response->message.topics.front().partitions.empty())
    co_return std::nullopt;
  const auto& partition_response = response->message.topics.front().partitions.front();
  if (partition_response.error_code != ErrorCode::none || partition_response.offset < 0) co_return std::nullopt;
  co_return Offset(partition_response.offset);
}

}  // namespace moldau::replicas
