// The client behaviors that a broker reports to `moldau doctor`, in DescribeProducers' notableClients. The values are
// part of the wire format. docs/compatibility.md lists the libraries that show them.
#pragma once

#include <cstdint>

#include "protocol/error_code.h"

namespace moldau::protocol {

enum class ClientBehavior : int8_t {
  // kafka-go's Reader asked for read_committed, and was sent aborted transactions to filter out.
  kafka_go_reads_aborted_records = 0,
  // kafka-go's Reader fetched from a partition with transaction markers. The timestamp is that of the last transaction.
  kafka_go_reads_markers = 1,
  // A producer without idempotence was throttled for longer than the timeout in its request.
  throttled_past_timeout = 2,
  // A request arrived after the connection's SASL session had expired.
  session_expired = 3,
  // The same for a Produce request with acks=0, whose sender cannot notice the loss.
  session_expired_without_acks = 4,
  // A caller without CLUSTER_ACTION sent a version of AddPartitionsToTxn that is reserved for brokers.
  denied_broker_version = 5,
  // A SCRAM user name contained an unescaped `,` or `=`.
  unescaped_scram_name = 6,
  // A Produce request was rejected for good.
  rejected_records = 7,
  // A Produce request was rejected with an error that producers retry or recover from.
  retried_records = 8,
  // librdkafka fetched records from a partition with transactions.
  librdkafka_reads_markers = 9,
  // A producer that looks like KafkaJS wrote to a topic with several partitions, or to several topics.
  kafkajs_writes_to_partitions = 10,
  // A consumer with read_uncommitted was sent records of an aborted transaction.
  reads_aborted_records = 11,
  // A share consumer acknowledged records whose locks had expired.
  acknowledged_too_late = 12,
  // AlterConfigs, which replaces all configs of a topic, dropped its cleanup policy or retention.
  dropped_topic_configs = 13,
};

// Whether a producer will not get the same batch accepted by retrying it.
[[nodiscard]] constexpr bool is_final_rejection(ErrorCode error) {
  using enum ErrorCode;
  return error == corrupt_message || error == invalid_record || error == invalid_timestamp ||
         error == message_too_large || error == record_list_too_large || error == unsupported_compression_type ||
         error == unsupported_for_message_format || error == invalid_required_acks ||
         error == invalid_topic_exception || error == topic_authorization_failed ||
         error == transactional_id_authorization_failed || error == policy_violation || error == invalid_request;
}

}  // namespace moldau::protocol
