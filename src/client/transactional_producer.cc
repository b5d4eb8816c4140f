#include "client/transactional_producer.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/groups/offset_commit_request.h"
#include "protocol/messages/add_offsets_to_txn_request.h"
#include "protocol/messages/add_offsets_to_txn_response.h"
#include "protocol/messages/add_partitions_to_txn_request.h"
#include "protocol/messages/add_partitions_to_txn_response.h"
#include "protocol/messages/end_txn_request.h"
#include "protocol/messages/end_txn_response.h"
#include "protocol/messages/init_producer_id_request.h"
#include "protocol/messages/init_producer_id_response.h"
#include "protocol/messages/txn_offset_commit_request.h"
#include "protocol/messages/txn_offset_commit_response.h"

namespace moldau::client {

using protocol::AddOffsetsToTxnResponse;
using protocol::AddPartitionsToTxnResponse;
using protocol::EndTxnResponse;
using protocol::ErrorCode;
using protocol::InitProducerIdResponse;
using protocol::TxnOffsetCommitResponse;

namespace {

// The last API versions before transaction.version 2. In these versions, clients add partitions explicitly.
constexpr int16_t max_produce_version_tv1 = 11;
constexpr int16_t max_txn_offset_commit_version_tv1 = 4;
constexpr int16_t max_end_txn_version_tv1 = 4;
constexpr int16_t max_client_add_partitions_version = 3;
// TxnOffsetCommit version 6 uses topic ids instead of names.
constexpr int16_t max_txn_offset_commit_version_with_names = 5;

int16_t finalized_level(const protocol::ApiVersionsResponse& api_versions, std::string_view feature) {
  for (const auto& entry : api_versions.finalized_features)
    if (entry.name == feature) return entry.max_version_level;
  return 0;
}

template <class Response>
ErrorCode top_level_code(const Response& response) {
  return response.error_code;
}

ErrorCode add_partitions_error(const AddPartitionsToTxnResponse& response) {
  for (const auto& topic : response.results_by_topic_v3_and_below)
    for (const auto& entry : topic.results_by_partition)
      if (entry.partition_error_code != ErrorCode::none) return entry.partition_error_code;
  return ErrorCode::none;
}

}  // namespace

TransactionalProducer::TransactionalProducer(Cluster& cluster, TransactionOptions options)
    : cluster_(cluster), options_(std::move(options)) {
  identity_.transactional_id = options_.transactional_id;
}
TransactionalProducer::~TransactionalProducer() = default;

CoordinatorKey TransactionalProducer::txn_coordinator_key() const {
  return {CoordinatorKey::Kind::transaction, options_.transactional_id};
}

// Retries on retriable errors. This is safe because the coordinator recognizes duplicate requests.
template <class Response, class CodeOf>
task<client_result<Response>> TransactionalProducer::call_with_retries(CoordinatorKey coordinator_key,
                                                                       AnyRequest request, CodeOf code,
                                                                       int16_t max_version,
                                                                       std::string_view error_prefix) {
  const int64_t deadline_us = cluster_.retry_deadline_us();
  while (true) {
    auto response = co_await cluster_.call_coordinator<Response>(coordinator_key, request, code, max_version);
    const ErrorCode error_code = response ? code(response->message) : ErrorCode::none;
    if (response && error_code == ErrorCode::none) co_return std::move(response->message);
    Error error = response ? server_error(error_code, fmt::format("{} for transactional id {}", error_prefix,
                                                                  options_.transactional_id))
                           : std::move(response).error();
    if (!should_retry(error) || !co_await cluster_.back_off(deadline_us)) co_return fail(std::move(error));
  }
}

// --- producer id and epoch ---

task<client_result<>> TransactionalProducer::init() {
  MOLDAU_CO_TRY(const BrokerPtr coordinator, co_await cluster_.coordinator(txn_coordinator_key()));
  transaction_version_ =
      std::min(options_.max_transaction_version, finalized_level(coordinator->api_versions(), "transaction.version"));
  co_return co_await init_producer_id(false);
}

// Sends InitProducerId. With `bump_epoch`, requests a higher epoch for the current producer id (KIP-360), which fails
// if this producer has been fenced.
task<client_result<>> TransactionalProducer::init_producer_id(bool bump_epoch) {
  protocol::InitProducerIdRequest request;
  request.transactional_id = options_.transactional_id;
  request.transaction_timeout_ms = options_.timeout_ms;
  if (bump_epoch) {
    request.producer_id = identity_.producer_id.value();
    request.producer_epoch = identity_.producer_epoch.value();
  }
  MOLDAU_CO_TRY(const InitProducerIdResponse response,
                co_await call_with_retries<InitProducerIdResponse>(txn_coordinator_key(), std::move(request),
                                                                   top_level_code<InitProducerIdResponse>, INT16_MAX,
                                                                   "cannot initialize the producer"));
  co_await set_identity(response.producer_id, response.producer_epoch);
  co_return client_result<>{};
}

task<void> TransactionalProducer::set_identity(int64_t producer_id, int16_t producer_epoch) {
  if (producer_) co_await producer_->close();
  identity_.producer_id = ProducerId(producer_id);
  identity_.producer_epoch = ProducerEpoch(producer_epoch);
  identity_.produce_max_version = is_transaction_v2() ? int16_t{INT16_MAX} : max_produce_version_tv1;
  if (!is_transaction_v2())
    identity_.maybe_add_partition = [this](const TopicPartition& partition) { return add_partition(partition); };
  ProducerOptions options = options_.producer_options;
  options.transaction = identity_;
  producer_ = std::make_unique<Producer>(cluster_, std::move(options));
}

// --- one transaction ---

void TransactionalProducer::begin() {
  MOLDAU_ASSERT(!is_open_ && producer_);
  is_open_ = true;
  is_started_ = false;
  abortable_error_.reset();
  partitions_.clear();
  groups_.clear();
}

client_result<> TransactionalProducer::record_abortable_error(client_result<> outcome) {
  if (!outcome && !abortable_error_) abortable_error_ = outcome.error();
  return outcome;
}

task<client_result<>> TransactionalProducer::send(OutgoingRecord record, Producer::Callback callback) {
  MOLDAU_ASSERT(is_open_);
  if (abortable_error_) co_return fail(*abortable_error_);
  if (is_transaction_v2()) is_started_ = true;
  co_return record_abortable_error(co_await producer_->send(
      std::move(record), [this, callback = std::move(callback)](const client_result<RecordMetadata>& outcome) {
        if (!outcome && !abortable_error_) abortable_error_ = outcome.error();
        if (callback) callback(outcome);
      }));
}

task<client_result<>> TransactionalProducer::add_partition(TopicPartition partition) {
  const auto lock = co_await add_partition_mutex_.lock();
  if (partitions_.contains(partition)) co_return client_result<>{};
  protocol::AddPartitionsToTxnRequest request;
  request.v3_and_below_transactional_id = options_.transactional_id;
  request.v3_and_below_producer_id = identity_.producer_id.value();
  request.v3_and_below_producer_epoch = identity_.producer_epoch.value();
  auto& topic = request.v3_and_below_topics.emplace_back();
  topic.name = partition.topic;
  topic.partitions = {partition.partition};
  MOLDAU_CO_CHECK(co_await call_with_retries<AddPartitionsToTxnResponse>(
      txn_coordinator_key(), std::move(request), add_partitions_error, max_client_add_partitions_version,
      "cannot add a partition to the transaction"));
  is_started_ = true;
  partitions_.insert(std::move(partition));
  co_return client_result<>{};
}

task<client_result<>> TransactionalProducer::add_offsets_to_txn(std::string group_id) {
  if (is_transaction_v2() || groups_.contains(group_id)) co_return client_result<>{};
  protocol::AddOffsetsToTxnRequest request;
  request.transactional_id = options_.transactional_id;
  request.producer_id = identity_.producer_id.value();
  request.producer_epoch = identity_.producer_epoch.value();
  request.group_id = group_id;
  MOLDAU_CO_CHECK(co_await call_with_retries<AddOffsetsToTxnResponse>(
      txn_coordinator_key(), std::move(request), top_level_code<AddOffsetsToTxnResponse>, INT16_MAX,
      "cannot add a group to the transaction"));
  is_started_ = true;
  groups_.insert(std::move(group_id));
  co_return client_result<>{};
}

task<client_result<>> TransactionalProducer::commit_offsets(std::string group_id, std::vector<CommittedOffset> offsets,
                                                            CommittingMember member) {
  MOLDAU_ASSERT(is_open_);
  if (abortable_error_) co_return fail(*abortable_error_);
  MOLDAU_CO_CHECK(record_abortable_error(co_await add_offsets_to_txn(group_id)));
  is_started_ = true;
  protocol::TxnOffsetCommitRequest request;
  request.transactional_id = options_.transactional_id;
  request.group_id = group_id;
  request.producer_id = identity_.producer_id.value();
  request.producer_epoch = identity_.producer_epoch.value();
  add_offsets(request, std::move(offsets), std::move(member));
  const int16_t max_version =
      is_transaction_v2() ? max_txn_offset_commit_version_with_names : max_txn_offset_commit_version_tv1;
  const auto committed = co_await call_with_retries<TxnOffsetCommitResponse>(
      std::move(group_id), std::move(request), first_error<TxnOffsetCommitResponse>, max_version,
      "cannot commit offsets in the transaction");
  co_return record_abortable_error(committed ? client_result<>{} : fail(Error(committed.error())));
}

task<client_result<>> TransactionalProducer::flush() {
  co_await producer_->flush();
  if (abortable_error_) co_return fail(*abortable_error_);
  co_return client_result<>{};
}

task<client_result<>> TransactionalProducer::commit() {
  MOLDAU_ASSERT(is_open_);
  MOLDAU_CO_CHECK(co_await flush());
  co_return co_await end_transaction(true);
}

task<client_result<>> TransactionalProducer::abort() {
  MOLDAU_ASSERT(is_open_);
  if (producer_->pending_bytes() > 0)
    producer_->fail_all({.kind = Error::Kind::invalid, .message = "the transaction was aborted", .advice = {}});
  co_await producer_->flush();
  MOLDAU_CO_CHECK(co_await end_transaction(false));
  // A failed batch may have left a sequence gap. Below transaction.version 2, an abort does not change the producer
  // epoch, so bump the epoch explicitly to reset the sequences.
  if (abortable_error_ && !is_transaction_v2()) co_return co_await init_producer_id(true);
  co_return client_result<>{};
}

task<client_result<>> TransactionalProducer::end_transaction(bool is_commit) {
  is_open_ = false;
  if (!is_started_) co_return client_result<>{};
  protocol::EndTxnRequest request;
  request.transactional_id = options_.transactional_id;
  request.producer_id = identity_.producer_id.value();
  request.producer_epoch = identity_.producer_epoch.value();
  request.committed = is_commit;
  const int16_t max_version = is_transaction_v2() ? int16_t{INT16_MAX} : max_end_txn_version_tv1;
  const char* error_prefix = is_commit ? "cannot commit the transaction" : "cannot abort the transaction";
  MOLDAU_CO_TRY(const EndTxnResponse response,
                co_await call_with_retries<EndTxnResponse>(txn_coordinator_key(), std::move(request),
                                                           top_level_code<EndTxnResponse>, max_version, error_prefix));
  if (is_transaction_v2()) co_await set_identity(response.producer_id, response.producer_epoch);
  co_return client_result<>{};
}

task<void> TransactionalProducer::close() {
  if (!producer_) co_return;
  if (is_open_) producer_->fail_all({.kind = Error::Kind::invalid, .message = "the producer was closed", .advice = {}});
  co_await producer_->close();
}

}  // namespace moldau::client
