#include "transactions/transaction_records.h"

#include <fmt/format.h>

#include "protocol/messages/transaction_log_key.h"
#include "protocol/messages/transaction_log_value.h"
#include "protocol/reader.h"
#include "protocol/writer.h"

namespace moldau::transactions {

using protocol::TransactionLogKey;
using protocol::TransactionLogValue;

static Bytes key_of(const std::string& transactional_id) {
  protocol::Writer writer;
  writer.int16(TransactionLogKey::record_type);
  protocol::encode(writer, TransactionLogKey{.transactional_id = transactional_id}, 0);
  return writer.take();
}

TransactionRecord transaction_record(const std::string& transactional_id, const Transaction& transaction,
                                     ProducerId previous_producer_id, int16_t feature_level) {
  TransactionLogValue value;
  value.producer_id = transaction.producer.id.value();
  value.producer_epoch = transaction.producer.epoch.value();
  value.previous_producer_id = previous_producer_id.value();
  value.next_producer_id = transaction.next_producer_id.value();
  value.transaction_timeout_ms = transaction.timeout_ms;
  value.transaction_status = static_cast<int8_t>(transaction.state);
  value.transaction_last_update_timestamp_ms = transaction.updated_ms;
  value.transaction_start_timestamp_ms = transaction.start_ms;
  value.client_transaction_version = transaction.version;
  for (const TopicPartition& topic_partition : transaction.partitions) {
    auto& topics = *value.transaction_partitions;
    if (topics.empty() || topics.back().topic != topic_partition.topic)
      topics.emplace_back().topic = topic_partition.topic;
    topics.back().partition_ids.push_back(topic_partition.partition);
  }
  if (transaction.state == TransactionState::empty) value.transaction_partitions.reset();
  const int16_t version = feature_level >= 1 ? 1 : 0;
  protocol::Writer writer;
  writer.int16(version);
  protocol::encode(writer, value, version);
  return {key_of(transactional_id), writer.take()};
}

TransactionRecord transaction_tombstone(const std::string& transactional_id) {
  return {key_of(transactional_id), std::nullopt};
}

static result<Transaction, std::string> parse_value(ByteView bytes) {
  protocol::Reader reader(bytes);
  const int16_t version = reader.int16();
  if (bytes.size() < sizeof version || !TransactionLogValue::valid_versions.contains(version))
    return fail(fmt::format("unsupported version {} of TransactionLogValue", version));
  const auto value = protocol::decode<TransactionLogValue>(reader, version);
  if (!value) return fail("invalid TransactionLogValue: " + value.error().to_string());
  if (value->transaction_status < 0 ||
      value->transaction_status > static_cast<int8_t>(TransactionState::complete_abort))
    return fail(fmt::format("unknown transaction state {}", value->transaction_status));
  Transaction transaction{.producer = {ProducerId(value->producer_id), ProducerEpoch(value->producer_epoch)},
                          .previous_producer_id = ProducerId(value->previous_producer_id),
                          .next_producer_id = ProducerId(value->next_producer_id),
                          .timeout_ms = value->transaction_timeout_ms,
                          .state = static_cast<TransactionState>(value->transaction_status),
                          .start_ms = value->transaction_start_timestamp_ms,
                          .updated_ms = value->transaction_last_update_timestamp_ms,
                          .version = static_cast<int8_t>(value->client_transaction_version)};
  if (value->transaction_partitions)
    for (const auto& topic : *value->transaction_partitions)
      for (const int32_t partition : topic.partition_ids) transaction.partitions.insert({topic.topic, partition});
  return transaction;
}

result<std::optional<ParsedTransaction>, std::string> parse_transaction_record(ByteView key,
                                                                               std::optional<ByteView> value) {
  protocol::Reader reader(key);
  if (reader.int16() != TransactionLogKey::record_type) return std::optional<ParsedTransaction>();
  auto id = protocol::decode<TransactionLogKey>(reader, 0);
  if (!id) return fail("invalid TransactionLogKey: " + id.error().to_string());
  ParsedTransaction parsed{.transactional_id = std::move(id->transactional_id)};
  if (value) {
    MOLDAU_TRY(parsed.transaction, parse_value(*value));
  }
  return std::optional(std::move(parsed));
}

}  // namespace moldau::transactions
