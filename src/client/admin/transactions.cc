#include "client/admin/transactions.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "client/admin/mirrors.h"
#include "client/query_brokers.h"
#include "protocol/messages/describe_producers_request.h"
#include "protocol/messages/describe_producers_response.h"
#include "protocol/messages/describe_transactions_request.h"
#include "protocol/messages/describe_transactions_response.h"
#include "protocol/messages/list_transactions_request.h"
#include "protocol/messages/list_transactions_response.h"
#include "protocol/messages/write_txn_markers_request.h"
#include "protocol/messages/write_txn_markers_response.h"

namespace moldau::client {

using protocol::ErrorCode;

static task<client_result<std::vector<TransactionListing>>> list_transactions_on_brokers(
    Cluster& cluster, const protocol::MetadataResponse& metadata) {
  std::vector<TransactionListing> transactions;
  for (const auto& broker : metadata.brokers) {
    MOLDAU_CO_TRY(const BrokerPtr connection, co_await cluster.broker(broker.node_id));
    MOLDAU_CO_TRY(auto response,
                  co_await connection->call<protocol::ListTransactionsResponse>(protocol::ListTransactionsRequest{}));
    if (response.message.error_code != ErrorCode::none)
      co_return fail(server_error(response.message.error_code,
                                  fmt::format("cannot list the transactions at {}", connection->address())));
    for (auto& listing : response.message.transaction_states)
      transactions.push_back({.id = std::move(listing.transactional_id),
                              .state = std::move(listing.transaction_state),
                              .producer_id = listing.producer_id,
                              .coordinator = broker.node_id});
  }
  std::ranges::sort(transactions, {}, &TransactionListing::id);
  co_return transactions;
}

task<client_result<std::vector<TransactionListing>>> list_transactions(Cluster& cluster) {
  return query_brokers(cluster, std::vector<std::string>{}, list_transactions_on_brokers);
}

// FindCoordinator would auto-create the __transaction_state topic as a side effect, so query every broker instead.
static task<client_result<TransactionDescription>> describe_transaction_on_brokers(
    Cluster& cluster, const protocol::MetadataResponse& metadata, std::string transactional_id) {
  protocol::DescribeTransactionsRequest request;
  request.transactional_ids = {transactional_id};
  for (const auto& broker : metadata.brokers) {
    MOLDAU_CO_TRY(const BrokerPtr connection, co_await cluster.broker(broker.node_id));
    MOLDAU_CO_TRY(auto response, co_await connection->call<protocol::DescribeTransactionsResponse>(request));
    if (response.message.transaction_states.empty()) continue;
    const auto& state = response.message.transaction_states.front();
    if (state.error_code == ErrorCode::not_coordinator) continue;
    if (state.error_code != ErrorCode::none)
      co_return fail(server_error(state.error_code, "transactional id " + transactional_id));
    TransactionDescription description{.id = transactional_id,
                                       .state = state.transaction_state,
                                       .producer_id = state.producer_id,
                                       .producer_epoch = state.producer_epoch,
                                       .timeout_ms = state.transaction_timeout_ms,
                                       .start_ms = state.transaction_start_time_ms,
                                       .coordinator = broker.node_id};
    for (const auto& topic : state.topics)
      for (const int32_t partition : topic.partitions) description.partitions.push_back({topic.topic, partition});
    std::ranges::sort(description.partitions);
    co_return description;
  }
  co_return fail(server_error(ErrorCode::transactional_id_not_found, "transactional id " + transactional_id));
}

task<client_result<TransactionDescription>> describe_transaction(Cluster& cluster, std::string transactional_id) {
  return query_brokers(cluster, std::vector<std::string>{},
                       [id = std::move(transactional_id)](Cluster& target, const auto& metadata) {
                         return describe_transaction_on_brokers(target, metadata, id);
                       });
}

static task<client_result<std::vector<OpenTransaction>>> list_open_transactions_on_leaders(
    Cluster& cluster, const protocol::MetadataResponse& metadata) {
  std::map<int32_t, std::vector<protocol::DescribeProducersRequest>> by_leader;
  for (const auto& topic : metadata.topics)
    for (const auto& partition : topic.partitions) {
      if (partition.leader_id < 0 || !topic.name) continue;
      auto& requests = by_leader[partition.leader_id];
      if (requests.empty() || requests.back().topics.size() == topics_per_request)
        requests.push_back({.skips_sleeping_partitions = true});
      auto& topics = requests.back().topics;
      if (topics.empty() || topics.back().name != *topic.name) topics.emplace_back().name = *topic.name;
      topics.back().partition_indexes.push_back(partition.partition_index);
    }
  std::vector<OpenTransaction> transactions;
  for (auto& [leader, requests] : by_leader)
    for (auto& request : requests) {
      MOLDAU_CO_TRY(const BrokerPtr connection, co_await cluster.broker(leader));
      MOLDAU_CO_TRY(auto response, co_await connection->call<protocol::DescribeProducersResponse>(std::move(request)));
      for (const auto& topic : response.message.topics)
        for (const auto& partition : topic.partitions)
          for (const auto& producer : partition.active_producers)
            if (producer.current_txn_start_offset >= 0)
              transactions.push_back({.partition = {topic.name, partition.partition_index},
                                      .start_offset = producer.current_txn_start_offset,
                                      .last_timestamp_ms = producer.last_timestamp,
                                      .producer_id = producer.producer_id,
                                      .producer_epoch = producer.producer_epoch,
                                      .coordinator_epoch = producer.coordinator_epoch});
    }
  if (transactions.empty()) co_return transactions;
  const auto mirrors = co_await describe_mirrors(cluster);
  const std::set<std::string> mirrored = read_only_topics(mirrors.value_or(std::vector<MirrorStatus>()));
  std::erase_if(transactions, [&](const OpenTransaction& open) { return mirrored.contains(open.partition.topic); });
  std::ranges::sort(transactions, {}, &OpenTransaction::partition);
  co_return transactions;
}

task<client_result<std::vector<OpenTransaction>>> list_open_transactions(
    Cluster& cluster, std::optional<std::vector<std::string>> topics) {
  return query_brokers(cluster, std::move(topics), list_open_transactions_on_leaders);
}

task<client_result<>> abort_transaction(Cluster& cluster, OpenTransaction transaction) {
  const TopicPartition& partition = transaction.partition;
  MOLDAU_CO_TRY(const TopicPtr topic, co_await cluster.topic(partition.topic));
  MOLDAU_CO_TRY(const BrokerPtr leader,
                co_await cluster.broker(topic->partitions.at(static_cast<size_t>(partition.partition)).leader_id));
  protocol::WriteTxnMarkersRequest request;
  auto& marker = request.markers.emplace_back();
  marker.producer_id = transaction.producer_id;
  marker.producer_epoch = static_cast<int16_t>(transaction.producer_epoch);
  marker.transaction_result = false;
  marker.coordinator_epoch = std::max(transaction.coordinator_epoch, 0);  // -1 until the first marker
  auto& marker_topic = marker.topics.emplace_back();
  marker_topic.name = partition.topic;
  marker_topic.partition_indexes = {partition.partition};
  MOLDAU_CO_TRY(auto response, co_await leader->call<protocol::WriteTxnMarkersResponse>(std::move(request)));
  for (const auto& marker_result : response.message.markers)
    for (const auto& topic_result : marker_result.topics)
      for (const auto& partition_result : topic_result.partitions)
        if (partition_result.error_code != ErrorCode::none)
          co_return fail(
              server_error(partition_result.error_code, fmt::format("{}-{}", partition.topic, partition.partition)));
  co_return client_result<>{};
}

}  // namespace moldau::client
