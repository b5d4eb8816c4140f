// The part of Ledger that changes the cluster.
#include <fmt/format.h>

#include <algorithm>

#include "client/admin/topics.h"
#include "client/groups/groups.h"
#include "client/groups/share_groups.h"
#include "protocol/batch_builder.h"
#include "protocol/messages/delete_records_request.h"
#include "protocol/messages/delete_records_response.h"
#include "protocol/messages/end_txn_request.h"
#include "protocol/messages/end_txn_response.h"
#include "protocol/messages/init_producer_id_request.h"
#include "protocol/messages/init_producer_id_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "protocol/messages/share_acknowledge_request.h"
#include "protocol/messages/share_acknowledge_response.h"
#include "protocol/messages/share_fetch_request.h"
#include "protocol/messages/share_fetch_response.h"
#include "sweep/ledger.h"

namespace moldau::sim {

using protocol::ErrorCode;

namespace {

constexpr int32_t write_timeout_ms = 2000;
constexpr int16_t produce_by_name_version = 12;  // adds partitions to a transaction implicitly (KIP-890)

template <class Response>
runtime::task<client::client_result<client::DecodedResponse<Response>>> call_transaction_coordinator(
    client::Cluster& cluster, std::string transactional_id, client::AnyRequest request) {
  const client::CoordinatorKey key(client::CoordinatorKey::Kind::transaction, std::move(transactional_id));
  co_return co_await cluster.call_coordinator<Response>(key, std::move(request),
                                                        [](const Response& response) { return response.error_code; });
}

}  // namespace

void Ledger::open() {
  const Configs tiered{{"remote.storage.enable", "true"}, {"local.retention.bytes", "700"}};
  for (const char* topic : {plain_topic, transactional_topic})
    create_topic(topic, 3, nodes_.is_tiered ? tiered : Configs());
  create_topic(compacted_topic, 3,
               {{"cleanup.policy", "compact"}, {"min.cleanable.dirty.ratio", "0.01"}, {"delete.retention.ms", "1000"}});
  for (Producer* producer : {&active_producer_, &idle_producer_, &transactional_producer_}) init(*producer);
  nodes_.retry_until_ok("the share group", [&] {
    return error_message_of(client_.call(client::set_share_group_offsets, share_group_name,
                                         {{.partition = {plain_topic, 0}, .offset = 0}}));
  });
}

void Ledger::create_topic(const std::string& name, int16_t replicas, Configs configs) {
  configs.emplace_back("internal.segment.bytes", nodes_.is_tiered ? "600" : "1000");
  nodes_.retry_until_ok("a new topic", [&]() -> std::string {
    const auto created = client_.call(
        client::create_topic, {.name = name, .partitions = 1, .replication_factor = replicas, .configs = configs});
    if (!created && created.error().code != ErrorCode::topic_already_exists) return created.error().message;
    const metadata::MetadataImagePtr image = nodes_.metadata();
    if (!image || image->find_topic(name) == nullptr) return "the topic is not in any node's metadata";
    topic_ids_[name] = image->find_topic(name)->id;
    return "";
  });
}

void Ledger::init(Producer& producer) {
  protocol::InitProducerIdRequest request;
  request.transactional_id = producer.transactional_id;
  request.transaction_timeout_ms = 900'000;
  nodes_.retry_until_ok("a producer id", [&] {
    using Response = protocol::InitProducerIdResponse;
    const auto response = producer.transactional_id ? client_.call(call_transaction_coordinator<Response>,
                                                                   *producer.transactional_id, request)
                                                    : client_.send<Response>(nodes_.leader_of(plain_topic), request);
    if (!response) return error_message_of(response);
    producer.id = response->message.producer_id;
    producer.epoch = response->message.producer_epoch;
    return error_message_of(response->message.error_code);
  });
}

// --- records ---

Ledger::Record Ledger::new_record(std::string key) {
  nodes_.run_for(1000);  // gives each record a unique timestamp
  return {std::move(key), fmt::format("{} {}", cluster_name_, ++value_count_), client_.wall_clock_ms()};
}

// Produces the batch, retrying until it is acknowledged. Returns the batch's base offset.
int64_t Ledger::send(const Producer& producer, const Batch& batch) {
  protocol::ProduceRequest request;
  request.transactional_id = producer.transactional_id;
  request.acks = -1;
  request.timeout_ms = write_timeout_ms;
  auto& topic = request.topic_data.emplace_back();
  topic.name = batch.topic;
  topic.partition_data.emplace_back().records = ByteView(batch.bytes);
  int64_t offset = -1;
  nodes_.retry_until_ok("an acknowledgement", [&]() -> std::string {
    const auto response =
        client_.send<protocol::ProduceResponse>(nodes_.leader_of(batch.topic), request, produce_by_name_version);
    if (!response) return fmt::format("{}: {}", batch.topic, error_message_of(response));
    const auto& data = response->message.responses.at(0).partition_responses.at(0);
    if (data.error_code == ErrorCode::out_of_order_sequence_number)
      throw InvariantViolation{
          fmt::format("producer state lost: {} returned OUT_OF_ORDER_SEQUENCE_NUMBER", batch.topic)};
    offset = data.base_offset;
    return data.error_code == ErrorCode::none ? ""
                                              : fmt::format("{}: {}", batch.topic, error_message_of(data.error_code));
  });
  return offset;
}

void Ledger::write(Producer& producer, const std::string& topic, const std::vector<Record>& records, bool is_visible) {
  int32_t& sequence = producer.sequences[topic];
  protocol::BatchBuilder builder({.producer_id = ProducerId(producer.id),
                                  .producer_epoch = ProducerEpoch(producer.epoch),
                                  .base_sequence = sequence,
                                  .is_transactional = producer.transactional_id.has_value()});
  for (const Record& record : records)
    builder.append(record.timestamp_ms, as_bytes(record.key),
                   record.value ? std::optional(as_bytes(*record.value)) : std::nullopt);
  sequence += builder.count();
  Batch& batch = producer.last_batches[topic] = {.topic = topic, .bytes = builder.finish()};
  batch.base_offset = send(producer, batch);
  Log& log = logs_[topic];
  // Allow an offset gap, because a new coordinator may write a duplicate transaction marker. Later reads verify that
  // the gap contains nothing else.
  if (producer.transactional_id) log.end_offset = std::max(log.end_offset, batch.base_offset);
  if (batch.base_offset != log.end_offset)
    throw InvariantViolation{fmt::format("write acknowledged at a wrong offset: {} instead of {} in {}",
                                         batch.base_offset, log.end_offset, topic)};
  for (const Record& record : records) {
    if (is_visible) log.records[log.end_offset] = record;
    ++log.end_offset;
  }
}

void Ledger::write_from_idle_producer() { write(idle_producer_, plain_topic, {new_record("once")}); }

void Ledger::resend_last_batches() {
  for (const Producer* producer : {&idle_producer_, &active_producer_})
    for (const auto& [topic, batch] : producer->last_batches)
      if (const int64_t offset = send(*producer, batch); offset != batch.base_offset)
        throw InvariantViolation{
            fmt::format("retried batch was duplicated: at offsets {} and {} of {}", batch.base_offset, offset, topic)};
}

void Ledger::delete_records_before(int64_t offset) {
  protocol::DeleteRecordsRequest request;
  request.timeout_ms = write_timeout_ms;
  auto& topic = request.topics.emplace_back();
  topic.name = plain_topic;
  topic.partitions.emplace_back().offset = offset;
  nodes_.retry_until_ok("DeleteRecords to succeed", [&] {
    const auto response = client_.send<protocol::DeleteRecordsResponse>(nodes_.leader_of(plain_topic), request);
    return response ? error_message_of(response->message.topics.at(0).partitions.at(0).error_code)
                    : error_message_of(response);
  });
  Log& log = logs_[plain_topic];
  log.start_offset = offset;
  log.records.erase(log.records.begin(), log.records.lower_bound(offset));
}

// --- transactions ---

void Ledger::leave_transaction_open() {
  write(transactional_producer_, transactional_topic, {new_record("aborted"), new_record("aborted")}, false);
  is_transaction_open_ = true;
}

void Ledger::abort_open_transaction() {
  if (is_transaction_open_) end_transaction(false);
}

void Ledger::end_transaction(bool is_commit) {
  protocol::EndTxnRequest request;
  request.transactional_id = *transactional_producer_.transactional_id;
  request.producer_id = transactional_producer_.id;
  request.producer_epoch = transactional_producer_.epoch;
  request.committed = is_commit;
  nodes_.retry_until_ok("EndTxn to succeed", [&] {
    const auto response =
        client_.call(call_transaction_coordinator<protocol::EndTxnResponse>, request.transactional_id, request);
    if (!response) return error_message_of(response);
    transactional_producer_.epoch = response->message.producer_epoch;
    return error_message_of(response->message.error_code);
  });
  transactional_producer_.sequences.clear();
  is_transaction_open_ = false;
  ++logs_[transactional_topic].end_offset;  // the transaction marker occupies one offset
}

// --- groups ---

std::string Ledger::fetch_and_accept() {
  const int leader = nodes_.leader_of(plain_topic);
  protocol::ShareFetchRequest fetch;
  fetch.group_id = share_group_name;
  fetch.member_id = Uuid{1, ++share_members_}.to_string();
  fetch.max_wait_ms = 50;
  fetch.max_bytes = 1 << 20;
  fetch.max_records = fetch.batch_size = 500;
  fetch.topics.emplace_back().topic_id = topic_ids_.at(plain_topic);
  fetch.topics.back().partitions.emplace_back();
  const auto fetched = client_.send<protocol::ShareFetchResponse>(leader, fetch);
  if (!fetched) return error_message_of(fetched);
  if (fetched->message.error_code != ErrorCode::none) return error_message_of(fetched->message.error_code);

  protocol::ShareAcknowledgeRequest accept;
  accept.group_id = fetch.group_id;
  accept.member_id = fetch.member_id;
  accept.share_session_epoch = -1;  // ends the session
  accept.topics.emplace_back().topic_id = topic_ids_.at(plain_topic);
  auto& accepted = accept.topics.back().partitions.emplace_back().acknowledgement_batches;
  std::string problem;
  for (const auto& topic : fetched->message.responses) {
    problem = error_message_of(topic.partitions.at(0).error_code);
    for (const auto& range : topic.partitions.at(0).acquired_records) {
      if (range.first_offset < accepted_end_offset_)
        throw InvariantViolation{fmt::format("accepted record was redelivered: offset {}", range.first_offset)};
      if (range.first_offset > delivered_end_offset_)
        throw InvariantViolation{fmt::format("the share group skipped a record: offset {}", delivered_end_offset_)};
      delivered_end_offset_ = std::max(delivered_end_offset_, range.last_offset + 1);
      auto& batch = accepted.emplace_back();
      batch.first_offset = range.first_offset;
      batch.last_offset = range.last_offset;
      batch.acknowledge_types = {1};
    }
  }
  const auto acknowledged = client_.send<protocol::ShareAcknowledgeResponse>(leader, accept);
  return acknowledged ? problem : error_message_of(acknowledged);
}

void Ledger::drain_share_group() {
  const int64_t end = logs_[plain_topic].end_offset;
  nodes_.retry_until_ok("the share group's progress", [&]() -> std::string {
    if (std::string problem = fetch_and_accept(); !problem.empty()) return problem;
    if (delivered_end_offset_ < end) return fmt::format("offset {} has not been delivered", delivered_end_offset_);
    const auto offsets = client_.call(client::share_group_offsets, share_group_name);
    if (!offsets) return error_message_of(offsets);
    return offsets->size() == 1 && offsets->front().lag == 0 ? "" : "the persisted share group state still shows lag";
  });
  accepted_end_offset_ = end;
}

void Ledger::write_round() {
  const int round = ++rounds_;
  write(active_producer_, plain_topic, {new_record("a"), new_record("b"), new_record("c")});
  write(active_producer_, plain_topic, {new_record("d")});
  // Each round writes a key that is never changed, overwrites a shared key, and writes a key that gets a tombstone two
  // rounds later.
  std::vector<Record> changes{new_record(fmt::format("kept-{}", round)), new_record("replaced"),
                              new_record(fmt::format("deleted-{}", round)),
                              new_record(fmt::format("deleted-{}", round - 2))};
  changes.back().value.reset();
  write(active_producer_, compacted_topic, changes);
  if (!is_transaction_open_) leave_transaction_open();
  abort_open_transaction();
  write(transactional_producer_, transactional_topic, {new_record("committed"), new_record("committed")});
  end_transaction(true);
  committed_offset_ = logs_[plain_topic].end_offset;
  nodes_.retry_until_ok("an offset commit", [&] {
    return error_message_of(client_.call(client::commit_offsets, group_name,
                                         {{.partition = {plain_topic, 0}, .offset = committed_offset_}}, {}));
  });
  drain_share_group();
}

}  // namespace moldau::sim
