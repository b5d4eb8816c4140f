// Transaction coordinator APIs: AddPartitionsToTxn, AddOffsetsToTxn and EndTxn (KIP-98, KIP-890).
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/create_missing_topics.h"
#include "broker/reply.h"
#include "coordinators/coordinator_places.h"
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
using transactions::Answer;

namespace {

constexpr int16_t first_version_of_brokers = 4;  // AddPartitionsToTxn v4+ is inter-broker (KIP-890)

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
std::optional<TxnTopicResults> refuse(const TxnTopics& topics, const auto& error_of) {
  const TxnTopicResults judged = results_of(topics, error_of);
  const bool is_good = std::ranges::all_of(judged, [](const auto& topic) {
    return std::ranges::all_of(topic.results_by_partition,
                               [](const auto& one) { return one.partition_error_code == ErrorCode::none; });
  });
  if (is_good) return std::nullopt;
  return results_of(topics, [&](const std::string& topic, int32_t partition) {
    const ErrorCode error = error_of(topic, partition);
    return error == ErrorCode::none ? ErrorCode::operation_not_attempted : error;
  });
}

ErrorCode existence_of(const metadata::MetadataImage& image, const std::string& topic, int32_t partition) {
  const metadata::Topic* found = image.find_topic(topic);
  return found != nullptr && found->find(partition) != nullptr ? ErrorCode::none
                                                               : ErrorCode::unknown_topic_or_partition;
}

task<Answer> ask(Broker& broker, Authorized access, std::string transactional_id, transactions::Request request) {
  if (transactional_id.empty()) co_return Answer{.error = ErrorCode::invalid_request};
  const auto answer = co_await broker.transactions.ask(access, std::move(transactional_id), std::move(request));
  co_return answer ? std::get<Answer>(*answer) : Answer{.error = answer.error()};
}

// Clients that predate PRODUCER_FENCED (KIP-588) expect INVALID_PRODUCER_EPOCH.
ErrorCode for_client(ErrorCode error, bool knows_fencing) {
  return error == ErrorCode::producer_fenced && !knows_fencing ? ErrorCode::invalid_producer_epoch : error;
}

task<TxnTopicResults> add_for_broker(Broker& broker, Authorized access,
                                     protocol::AddPartitionsToTxnRequest::AddPartitionsToTxnTransaction asked,
                                     metadata::MetadataImagePtr image) {
  const auto judge = [&](const std::string& topic, int32_t partition) {
    return existence_of(*image, topic, partition);
  };
  if (auto refused = refuse(asked.topics, judge)) co_return std::move(*refused);
  const transactions::Producer producer{ProducerId(asked.producer_id), ProducerEpoch(asked.producer_epoch)};
  transactions::Partitions partitions = partitions_of(asked.topics);
  transactions::Request request =
      transactions::VerifyPartitions{asked.transactional_id, producer, std::move(partitions)};
  if (!asked.verify_only)
    request = transactions::AddPartitions{asked.transactional_id, producer, partitions_of(asked.topics),
                                          transactions::version_with_epoch_bump};
  const Answer answer = co_await ask(broker, access, asked.transactional_id, std::move(request));
  co_return results_of(asked.topics, [&answer](const std::string& topic, int32_t partition) {
    return answer.missing.contains({topic, partition}) ? ErrorCode::transaction_abortable : answer.error;
  });
}

}  // namespace

task<Reply> handle_add_partitions_to_txn(RequestContext& context, Gate<ApiKey::add_partitions_to_txn> gate) {
  MOLDAU_DECODE(AddPartitionsToTxnRequest, request, context);
  const metadata::MetadataImagePtr image = context.image();
  protocol::AddPartitionsToTxnResponse response;
  if (context.version >= first_version_of_brokers) {
    const auto access = gate.may_on_cluster<Operation::cluster_action>();
    if (!access) {
      response.error_code = ErrorCode::cluster_authorization_failed;
      co_return make_reply(context, response);
    }
    response.results_by_transaction.resize(request.transactions.size());
    const auto add = [&](size_t i) -> task<void> {
      auto& result = response.results_by_transaction[i];
      result.transactional_id = request.transactions[i].transactional_id;
      result.topic_results = co_await add_for_broker(context.broker, *access, request.transactions[i], image);
    };
    runtime::Scope adding;
    for (size_t i = 0; i < request.transactions.size(); ++i) adding.spawn(add(i));
    co_await adding.join();
    co_return make_reply(context, response);
  }
  const TxnTopics& topics = request.v3_and_below_topics;
  const std::string& transactional_id = request.v3_and_below_transactional_id;
  const auto access = gate.may<Operation::write, ResourceType::transactional_id>(transactional_id);
  auto refused = refuse(topics, [&](const std::string& topic, int32_t partition) {
    if (!access) return ErrorCode::transactional_id_authorization_failed;
    if (!gate.may<Operation::write, ResourceType::topic>(topic)) return ErrorCode::topic_authorization_failed;
    return existence_of(*image, topic, partition);
  });
  if (refused || !access) {
    if (refused) response.results_by_topic_v3_and_below = std::move(*refused);
    co_return make_reply(context, response);
  }
  const Answer answer = co_await ask(context.broker, *access, transactional_id,
                                     transactions::AddPartitions{transactional_id,
                                                                 {ProducerId(request.v3_and_below_producer_id),
                                                                  ProducerEpoch(request.v3_and_below_producer_epoch)},
                                                                 partitions_of(topics)});
  response.results_by_topic_v3_and_below =
      results_of(topics, [&](const std::string&, int32_t) { return for_client(answer.error, context.version >= 2); });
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
  // The producer sends this before FindCoordinator for the group, so __consumer_offsets may not exist yet.
  if (context.image()->find_topic(protocol::offsets_topic) == nullptr)
    co_await create_missing_topics(context.broker, {std::string(protocol::offsets_topic)});
  const int32_t partition =
      coordinators::coordinator_partition_of(*context.image(), protocol::offsets_topic, request.group_id);
  Answer answer{.error = ErrorCode::coordinator_not_available};
  if (partition >= 0)
    answer = co_await ask(
        context.broker, *access, request.transactional_id,
        transactions::AddPartitions{request.transactional_id,
                                    {ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)},
                                    {{std::string(protocol::offsets_topic), partition}}});
  response.error_code = for_client(answer.error, context.version >= 2);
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
  const bool bumps = context.version >= first_version_with_epoch_bump;
  const transactions::EndRequest asked{
      .producer = {ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)},
      .commits = request.committed,
      .version = bumps ? transactions::version_with_epoch_bump : int8_t{0}};
  const Answer answer = co_await ask(context.broker, *access, request.transactional_id,
                                     transactions::EndTransaction{request.transactional_id, asked});
  response.error_code = for_client(answer.error, context.version >= 2);
  if (answer.error == ErrorCode::none) {
    response.producer_id = answer.producer.id.value();
    response.producer_epoch = answer.producer.epoch.value();
  }
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
