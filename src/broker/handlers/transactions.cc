// Transaction coordinator APIs: AddPartitionsToTxn, AddOffsetsToTxn and EndTxn (KIP-98, KIP-890).
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/create_missing_topics.h"
#include "broker/reply.h"
#include "coordinators/coordinator_lookup.h"
#include "protocol/messages/add_offsets_to_txn_request.h"
#include "protocol/messages/add_offsets_to_txn_response.h"
#include "protocol/messages/add_partitions_to_txn_request.h"
#include "protocol/messages/add_partitions_to_txn_response.h"
#include "protocol/messages/end_txn_request.h"
#include "protocol/messages/end_txn_response.h"
#include "protocol/topic_name.h"

namespace moldau::broker {

using protocol::ErrorCode;
using runtime::task;
using security::Authorized;
using security::Operation;
using security::ResourceType;
using transactions::TransactionResult;

namespace {

constexpr int16_t first_inter_broker_version = 4;  // AddPartitionsToTxn v4+ is inter-broker (KIP-890)

using TxnTopics = std::vector<protocol::AddPartitionsToTxnRequest::AddPartitionsToTxnTopic>;
using TxnTopicResults = std::vector<protocol::AddPartitionsToTxnResponse::AddPartitionsToTxnTopicResult>;

transactions::Partitions partitions_of(const TxnTopics& topics) {
  transactions::Partitions partitions;
  for (const auto& topic : topics)
    for (const int32_t partition : topic.partitions) partitions.insert({topic.name, partition});
  return partitions;
}

// Builds a result for each partition, with the error code `error_of(topic, partition)`.
TxnTopicResults results_of(const TxnTopics& topics, const auto& error_of) {
  TxnTopicResults results;
  for (const auto& topic : topics) {
    auto& result = results.emplace_back();
    result.name = topic.name;
    for (const int32_t partition : topic.partitions)
      result.results_by_partition.push_back(
          {.partition_index = partition, .partition_error_code = error_of(topic.name, partition)});
  }
  return results;
}

// If any partition fails validation, none is added, and the valid ones get OPERATION_NOT_ATTEMPTED.
std::optional<TxnTopicResults> validate_txn_partitions(const TxnTopics& topics, const auto& error_of) {
  const TxnTopicResults results = results_of(topics, error_of);
  const bool all_valid = std::ranges::all_of(results, [](const auto& topic) {
    return std::ranges::all_of(topic.results_by_partition,
                               [](const auto& entry) { return entry.partition_error_code == ErrorCode::none; });
  });
  if (all_valid) return std::nullopt;
  return results_of(topics, [&](const std::string& topic, int32_t partition) {
    const ErrorCode error = error_of(topic, partition);
    return error == ErrorCode::none ? ErrorCode::operation_not_attempted : error;
  });
}

ErrorCode check_partition_exists(const metadata::MetadataImage& image, const std::string& topic, int32_t partition) {
  const metadata::Topic* found = image.find_topic(topic);
  return found != nullptr && found->find(partition) != nullptr ? ErrorCode::none
                                                               : ErrorCode::unknown_topic_or_partition;
}

task<TransactionResult> call_txn_coordinator(Broker& broker, Authorized access, std::string transactional_id,
                                             transactions::Request request) {
  if (transactional_id.empty()) co_return TransactionResult{.error = ErrorCode::invalid_request};
  const auto outcome = co_await broker.transactions.submit(access, std::move(transactional_id), std::move(request));
  co_return outcome ? std::get<TransactionResult>(*outcome) : TransactionResult{.error = outcome.error()};
}

// Clients that predate PRODUCER_FENCED (KIP-588) expect INVALID_PRODUCER_EPOCH.
ErrorCode to_client_error(ErrorCode error, bool supports_producer_fenced) {
  return error == ErrorCode::producer_fenced && !supports_producer_fenced ? ErrorCode::invalid_producer_epoch : error;
}

task<TxnTopicResults> add_or_verify_partitions(
    Broker& broker, Authorized access, protocol::AddPartitionsToTxnRequest::AddPartitionsToTxnTransaction requested,
    metadata::MetadataImagePtr image) {
  const auto validate = [&](const std::string& topic, int32_t partition) {
    return check_partition_exists(*image, topic, partition);
  };
  if (auto errors = validate_txn_partitions(requested.topics, validate)) co_return std::move(*errors);
  const transactions::ProducerIdAndEpoch producer{ProducerId(requested.producer_id),
                                                  ProducerEpoch(requested.producer_epoch)};
  transactions::Partitions partitions = partitions_of(requested.topics);
  transactions::Request request =
      transactions::VerifyPartitions{requested.transactional_id, producer, std::move(partitions)};
  if (!requested.verify_only)
    request = transactions::AddPartitions{requested.transactional_id, producer, partitions_of(requested.topics),
                                          transactions::version_with_epoch_bump};
  const TransactionResult outcome =
      co_await call_txn_coordinator(broker, access, requested.transactional_id, std::move(request));
  co_return results_of(requested.topics, [&outcome](const std::string& topic, int32_t partition) {
    return outcome.unverified_partitions.contains({topic, partition}) ? ErrorCode::transaction_abortable
                                                                      : outcome.error;
  });
}

}  // namespace

task<Reply> handle_add_partitions_to_txn(RequestContext& context, Gate<ApiKey::add_partitions_to_txn> gate) {
  MOLDAU_DECODE(AddPartitionsToTxnRequest, request, context);
  const metadata::MetadataImagePtr image = context.image();
  protocol::AddPartitionsToTxnResponse response;
  if (context.version >= first_inter_broker_version) {
    const auto access = gate.may_on_cluster<Operation::cluster_action>();
    if (!access) {
      context.shard.notable_clients.record(describe_client(context, ClientBehavior::denied_broker_version));
      response.error_code = ErrorCode::cluster_authorization_failed;
      co_return make_reply(context, response);
    }
    response.results_by_transaction.resize(request.transactions.size());
    // NOLINTNEXTLINE(*-capturing-lambda-coroutines): the closure outlives the task
    const auto add = [&](size_t i) -> task<void> {
      auto& result = response.results_by_transaction[i];
      result.transactional_id = request.transactions[i].transactional_id;
      result.topic_results = co_await add_or_verify_partitions(context.broker, *access, request.transactions[i], image);
    };
    runtime::Scope scope;
    for (size_t i = 0; i < request.transactions.size(); ++i) scope.spawn(add(i));
    co_await scope.join();
    co_return make_reply(context, response);
  }
  const TxnTopics& topics = request.v3_and_below_topics;
  const std::string& transactional_id = request.v3_and_below_transactional_id;
  const auto access = gate.may<Operation::write, ResourceType::transactional_id>(transactional_id);
  auto errors = validate_txn_partitions(topics, [&](const std::string& topic, int32_t partition) {
    if (!access) return ErrorCode::transactional_id_authorization_failed;
    if (!gate.may<Operation::write, ResourceType::topic>(topic)) return ErrorCode::topic_authorization_failed;
    return check_partition_exists(*image, topic, partition);
  });
  if (errors || !access) {
    if (errors) response.results_by_topic_v3_and_below = std::move(*errors);
    co_return make_reply(context, response);
  }
  const TransactionResult outcome = co_await call_txn_coordinator(
      context.broker, *access, transactional_id,
      transactions::AddPartitions{
          transactional_id,
          {ProducerId(request.v3_and_below_producer_id), ProducerEpoch(request.v3_and_below_producer_epoch)},
          partitions_of(topics)});
  response.results_by_topic_v3_and_below = results_of(
      topics, [&](const std::string&, int32_t) { return to_client_error(outcome.error, context.version >= 2); });
  co_return make_reply(context, response);
}

task<Reply> handle_add_offsets_to_txn(RequestContext& context, Gate<ApiKey::add_offsets_to_txn> gate) {
  MOLDAU_DECODE(AddOffsetsToTxnRequest, request, context);
  protocol::AddOffsetsToTxnResponse response;
  const auto access = gate.may<Operation::write, ResourceType::transactional_id>(request.transactional_id);
  if (!access) {
    response.error_code = ErrorCode::transactional_id_authorization_failed;
    co_return make_reply(context, response);
  }
  if (!gate.may<Operation::read, ResourceType::group>(request.group_id)) {
    response.error_code = ErrorCode::group_authorization_failed;
    co_return make_reply(context, response);
  }
  // The producer sends AddOffsetsToTxn before FindCoordinator for the group, so __consumer_offsets may not exist yet.
  if (context.image()->find_topic(protocol::offsets_topic) == nullptr)
    co_await create_missing_topics(context.broker, {std::string(protocol::offsets_topic)});
  const int32_t partition =
      coordinators::coordinator_partition_of(*context.image(), protocol::offsets_topic, request.group_id);
  TransactionResult outcome{.error = ErrorCode::coordinator_not_available};
  if (partition >= 0)
    outcome = co_await call_txn_coordinator(
        context.broker, *access, request.transactional_id,
        transactions::AddPartitions{request.transactional_id,
                                    {ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)},
                                    {{std::string(protocol::offsets_topic), partition}}});
  response.error_code = to_client_error(outcome.error, context.version >= 2);
  co_return make_reply(context, response);
}

task<Reply> handle_end_txn(RequestContext& context, Gate<ApiKey::end_txn> gate) {
  MOLDAU_DECODE(EndTxnRequest, request, context);
  constexpr int16_t first_version_with_epoch_bump = 5;
  protocol::EndTxnResponse response;
  const auto access = gate.may<Operation::write, ResourceType::transactional_id>(request.transactional_id);
  if (!access) {
    response.error_code = ErrorCode::transactional_id_authorization_failed;
    co_return make_reply(context, response);
  }
  const bool bumps_epoch = context.version >= first_version_with_epoch_bump;
  const transactions::EndTxnParams end_request{
      .producer = {ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)},
      .is_commit = request.committed,
      .version = bumps_epoch ? transactions::version_with_epoch_bump : int8_t{0}};
  const TransactionResult outcome =
      co_await call_txn_coordinator(context.broker, *access, request.transactional_id,
                                    transactions::EndTransaction{request.transactional_id, end_request});
  response.error_code = to_client_error(outcome.error, context.version >= 2);
  if (outcome.error == ErrorCode::none) {
    response.producer_id = outcome.producer.id.value();
    response.producer_epoch = outcome.producer.epoch.value();
  }
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
