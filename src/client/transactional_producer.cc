#include "client/transactional_producer.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/offset_commit_request.h"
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

// The last API versions in which clients add partitions explicitly.
constexpr int16_t last_produce_below_level_2 = 11;
constexpr int16_t last_offset_commit_below_level_2 = 4;
constexpr int16_t last_end_below_level_2 = 4;
constexpr int16_t last_add_partitions_of_clients = 3;
// Version 6 uses topic ids.
constexpr int16_t last_offset_commit_with_names = 5;

int16_t finalized_level(const protocol::ApiVersionsResponse& offered, std::string_view feature) {
  for (const auto& one : offered.finalized_features)
    if (one.name == feature) return one.max_version_level;
  return 0;
}

template <class Response>
ErrorCode top_level_code(const Response& response) {
  return response.error_code;
}

ErrorCode code_of_adding(const AddPartitionsToTxnResponse& response) {
  for (const auto& topic : response.results_by_topic_v3_and_below)
    for (const auto& one : topic.results_by_partition)
      if (one.partition_error_code != ErrorCode::none) return one.partition_error_code;
  return ErrorCode::none;
}

}  // namespace

TransactionalProducer::TransactionalProducer(Cluster& cluster, TransactionOptions options)
    : cluster_(cluster), options_(std::move(options)) {
  identity_.transactional_id = options_.transactional_id;
}
TransactionalProducer::~TransactionalProducer() = default;

CoordinatorKey TransactionalProducer::key() const {
  return {CoordinatorKey::Kind::transaction, options_.transactional_id};
}

// Retries on retriable errors. This is safe because the coordinator recognizes duplicate requests.
template <class Response, class CodeOf>
task<client_result<Response>> TransactionalProducer::ask(CoordinatorKey whom, AnyRequest request, CodeOf code,
                                                         int16_t max_version, std::string_view what) {
  const int64_t deadline_us = cluster_.retry_deadline_us();
  while (true) {
    auto reply = co_await cluster_.call_coordinator<Response>(whom, request, code, max_version);
    const ErrorCode refusal = reply ? code(reply->message) : ErrorCode::none;
    if (reply && refusal == ErrorCode::none) co_return std::move(reply->message);
    Error error =
        reply ? server_error(refusal, fmt::format("{} for transactional id {}", what, options_.transactional_id))
              : std::move(reply).error();
    if (!is_worth_retrying(error) || !co_await cluster_.back_off(deadline_us)) co_return fail(std::move(error));
  }
}

// --- producer id and epoch ---

task<client_result<>> TransactionalProducer::init() {
  MOLDAU_CO_TRY(const BrokerPtr coordinator, co_await cluster_.coordinator(key()));
  level_ = std::min(options_.max_level, finalized_level(coordinator->api_versions(), "transaction.version"));
  co_return co_await get_identity(false);
}

// With `bump_epoch`, continues as the same producer with a higher epoch (KIP-360), and fails if it has been fenced.
task<client_result<>> TransactionalProducer::get_identity(bool goes_on) {
  protocol::InitProducerIdRequest request;
  request.transactional_id = options_.transactional_id;
  request.transaction_timeout_ms = options_.timeout_ms;
  if (goes_on) {
    request.producer_id = identity_.producer_id.value();
    request.producer_epoch = identity_.producer_epoch.value();
  }
  MOLDAU_CO_TRY(const InitProducerIdResponse given,
                co_await ask<InitProducerIdResponse>(key(), std::move(request), top_level_code<InitProducerIdResponse>,
                                                     INT16_MAX, "cannot initialize the producer"));
  co_await take_identity(given.producer_id, given.producer_epoch);
  co_return client_result<>{};
}

task<void> TransactionalProducer::take_identity(int64_t producer_id, int16_t producer_epoch) {
  if (records_) co_await records_->close();
  identity_.producer_id = ProducerId(producer_id);
  identity_.producer_epoch = ProducerEpoch(producer_epoch);
  identity_.produce_max_version = is_at_level_2() ? int16_t{INT16_MAX} : last_produce_below_level_2;
  if (!is_at_level_2()) identity_.admit = [this](const TopicPartition& partition) { return add_partition(partition); };
  ProducerOptions options = options_.records;
  options.transaction = identity_;
  records_ = std::make_unique<Producer>(cluster_, std::move(options));
}

// --- one transaction ---

void TransactionalProducer::begin() {
  MOLDAU_ASSERT(!is_open_ && records_);
  is_open_ = true;
  is_known_ = false;
  failure_.reset();
  partitions_.clear();
  groups_.clear();
}

client_result<> TransactionalProducer::note(client_result<> outcome) {
  if (!outcome && !failure_) failure_ = outcome.error();
  return outcome;
}

task<client_result<>> TransactionalProducer::send(OutgoingRecord record, Producer::Callback delivered) {
  MOLDAU_ASSERT(is_open_);
  if (failure_) co_return fail(*failure_);
  if (is_at_level_2()) is_known_ = true;
  co_return note(co_await records_->send(
      std::move(record), [this, delivered = std::move(delivered)](const client_result<Delivery>& outcome) {
        if (!outcome && !failure_) failure_ = outcome.error();
        if (delivered) delivered(outcome);
      }));
}

task<client_result<>> TransactionalProducer::add_partition(TopicPartition partition) {
  const auto held = co_await adding_.lock();
  if (partitions_.contains(partition)) co_return client_result<>{};
  protocol::AddPartitionsToTxnRequest request;
  request.v3_and_below_transactional_id = options_.transactional_id;
  request.v3_and_below_producer_id = identity_.producer_id.value();
  request.v3_and_below_producer_epoch = identity_.producer_epoch.value();
  auto& topic = request.v3_and_below_topics.emplace_back();
  topic.name = partition.topic;
  topic.partitions = {partition.partition};
  MOLDAU_CO_CHECK(co_await ask<AddPartitionsToTxnResponse>(key(), std::move(request), code_of_adding,
                                                           last_add_partitions_of_clients,
                                                           "cannot add a partition to the transaction"));
  is_known_ = true;
  partitions_.insert(std::move(partition));
  co_return client_result<>{};
}

task<client_result<>> TransactionalProducer::add_group(std::string group_id) {
  if (is_at_level_2() || groups_.contains(group_id)) co_return client_result<>{};
  protocol::AddOffsetsToTxnRequest request;
  request.transactional_id = options_.transactional_id;
  request.producer_id = identity_.producer_id.value();
  request.producer_epoch = identity_.producer_epoch.value();
  request.group_id = group_id;
  MOLDAU_CO_CHECK(co_await ask<AddOffsetsToTxnResponse>(key(), std::move(request),
                                                        top_level_code<AddOffsetsToTxnResponse>, INT16_MAX,
                                                        "cannot add a group to the transaction"));
  is_known_ = true;
  groups_.insert(std::move(group_id));
  co_return client_result<>{};
}

task<client_result<>> TransactionalProducer::commit_offsets(std::string group_id, std::vector<CommittedOffset> offsets,
                                                            CommittingMember member) {
  MOLDAU_ASSERT(is_open_);
  if (failure_) co_return fail(*failure_);
  MOLDAU_CO_CHECK(note(co_await add_group(group_id)));
  is_known_ = true;
  protocol::TxnOffsetCommitRequest request;
  request.transactional_id = options_.transactional_id;
  request.group_id = group_id;
  request.producer_id = identity_.producer_id.value();
  request.producer_epoch = identity_.producer_epoch.value();
  add_offsets(request, std::move(offsets), std::move(member));
  const int16_t max_version = is_at_level_2() ? last_offset_commit_with_names : last_offset_commit_below_level_2;
  const auto committed = co_await ask<TxnOffsetCommitResponse>(std::move(group_id), std::move(request),
                                                               first_error<TxnOffsetCommitResponse>, max_version,
                                                               "cannot commit offsets in the transaction");
  co_return note(committed ? client_result<>{} : fail(Error(committed.error())));
}

task<client_result<>> TransactionalProducer::flush() {
  co_await records_->flush();
  if (failure_) co_return fail(*failure_);
  co_return client_result<>{};
}

task<client_result<>> TransactionalProducer::commit() {
  MOLDAU_ASSERT(is_open_);
  MOLDAU_CO_CHECK(co_await flush());
  co_return co_await end(true);
}

task<client_result<>> TransactionalProducer::abort() {
  MOLDAU_ASSERT(is_open_);
  if (records_->unanswered_bytes() > 0)
    records_->give_up({.kind = Error::Kind::invalid, .message = "the transaction was aborted", .advice = {}});
  co_await records_->flush();
  MOLDAU_CO_CHECK(co_await end(false));
  // A failed batch may have left a sequence gap. Below level 2 an abort keeps the epoch, so bump it to reset the
  // sequences.
  if (failure_ && !is_at_level_2()) co_return co_await get_identity(true);
  co_return client_result<>{};
}

task<client_result<>> TransactionalProducer::end(bool commits) {
  is_open_ = false;
  if (!is_known_) co_return client_result<>{};
  protocol::EndTxnRequest request;
  request.transactional_id = options_.transactional_id;
  request.producer_id = identity_.producer_id.value();
  request.producer_epoch = identity_.producer_epoch.value();
  request.committed = commits;
  const int16_t max_version = is_at_level_2() ? int16_t{INT16_MAX} : last_end_below_level_2;
  MOLDAU_CO_TRY(
      const EndTxnResponse ended,
      co_await ask<EndTxnResponse>(key(), std::move(request), top_level_code<EndTxnResponse>, max_version,
                                   commits ? "cannot commit the transaction" : "cannot abort the transaction"));
  if (is_at_level_2()) co_await take_identity(ended.producer_id, ended.producer_epoch);
  co_return client_result<>{};
}

task<void> TransactionalProducer::close() {
  if (!records_) co_return;
  if (is_open_) records_->give_up({.kind = Error::Kind::invalid, .message = "the producer was closed", .advice = {}});
  co_await records_->close();
}

}  // namespace moldau::client
