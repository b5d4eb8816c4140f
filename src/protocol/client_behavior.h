// The client behaviors that a broker reports to `moldau doctor`, in DescribeProducers' notableClients. The values are
// part of the wire format. docs/compatibility.md lists the libraries that show them.
#pragma once

#include <cstdint>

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
};

}  // namespace moldau::protocol
