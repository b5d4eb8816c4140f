// Admin operations on transactions (KIP-664): list, describe, and find and abort hanging transactions.
#pragma once

#include <string>
#include <vector>

#include "client/offsets.h"

namespace moldau::client {

struct TransactionListing {
  std::string id;     // the transactional id
  std::string state;  // Empty, Ongoing, PrepareCommit, ...
  int64_t producer_id = -1;
  int32_t coordinator = -1;
};

struct TransactionDescription {
  std::string id;
  std::string state;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  int32_t timeout_ms = 0;
  int64_t start_ms = -1;  // -1 if no transaction has started
  int32_t coordinator = -1;
  std::vector<TopicPartition> partitions;  // sorted
};

// A transaction that is open in a partition, as the partition's leader sees it.
struct OpenTransaction {
  TopicPartition partition;
  int64_t start_offset = -1;
  int64_t last_timestamp_ms = -1;  // timestamp of the producer's latest record
  int64_t producer_id = -1;
  int32_t producer_epoch = -1;
  int32_t coordinator_epoch = -1;
};

// Lists the transactions on all brokers, sorted by id.
task<client_result<std::vector<TransactionListing>>> list_transactions(Cluster& cluster);
// Fails with TRANSACTIONAL_ID_NOT_FOUND if no coordinator knows the transactional id.
task<client_result<TransactionDescription>> describe_transaction(Cluster& cluster, std::string transactional_id);
// Lists the open transactions in these topics, or else in all, sorted by partition. Leaves out mirror topics,
// whose transactions have their coordinators at the source.
task<client_result<std::vector<OpenTransaction>>> list_open_transactions(
    Cluster& cluster, std::optional<std::vector<std::string>> topics = std::nullopt);
// Aborts a hanging transaction by writing an abort marker directly to its partition, bypassing the coordinator. Other
// partitions of the transaction are not affected.
task<client_result<>> abort_transaction(Cluster& cluster, OpenTransaction transaction);

}  // namespace moldau::client
