// TransactionalProducer: writes records and commits group offsets atomically (KIP-98, KIP-890).
//
// init() fences earlier producers with the same transactional id and aborts their open transaction. Each transaction
// then consists of begin(), any number of send() and commit_offsets() calls, and commit() or abort(). After an error
// within a transaction, call abort(). If commit() or abort() itself fails, the outcome is unknown or this producer has
// been fenced, and only init() can recover.
//
// Use a TransactionalProducer from one shard only, with one transaction at a time. Call close() before destroying it.
// close() does not abort an open transaction; the coordinator does so when the transaction times out.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/groups/groups.h"
#include "client/producer.h"

namespace moldau::client {

struct TransactionOptions {
  std::string transactional_id;
  int32_t timeout_ms = 60'000;  // transaction.timeout.ms, measured from the first record
  // The highest transaction.version level to use. Level 0 is the protocol used by clients before Kafka 4.0.
  int16_t max_transaction_version = 2;
  ProducerOptions producer_options = {};
};

class TransactionalProducer {
 public:
  TransactionalProducer(Cluster& cluster, TransactionOptions options);
  ~TransactionalProducer();

  // Obtains a producer id and epoch with InitProducerId. While a previous transaction is still completing, retries
  // until the cluster's retry timeout.
  task<client_result<>> init();
  void begin();
  // See Producer::send. `callback` reports that the record is in the log, not that the transaction is committed.
  task<client_result<>> send(OutgoingRecord record, Producer::Callback callback = {});
  // Commits a group's offsets as part of the transaction, as `member` or, by default, as a non-member.
  task<client_result<>> commit_offsets(std::string group_id, std::vector<CommittedOffset> offsets,
                                       CommittingMember member = {});
  // Waits until all records are in the log. An error means that the transaction can only be aborted.
  task<client_result<>> flush();
  task<client_result<>> commit();
  task<client_result<>> abort();
  task<void> close();

  [[nodiscard]] bool is_open() const { return is_open_; }
  // The producer id and epoch are assigned by the coordinator. They are updated by init() and, with transaction.version
  // 2, after every transaction.
  [[nodiscard]] ProducerId producer_id() const { return identity_.producer_id; }
  [[nodiscard]] ProducerEpoch producer_epoch() const { return identity_.producer_epoch; }

 private:
  // With transaction.version 2 (KIP-890), leaders add partitions to the transaction implicitly, and each transaction
  // gets a new producer epoch, so that a delayed write cannot end up in the next transaction.
  [[nodiscard]] bool is_transaction_v2() const { return transaction_version_ >= 2; }
  [[nodiscard]] CoordinatorKey txn_coordinator_key() const;

  template <class Response, class CodeOf>
  task<client_result<Response>> call_with_retries(CoordinatorKey coordinator_key, AnyRequest request, CodeOf code_of,
                                                  int16_t max_version, std::string_view error_prefix);
  task<client_result<>> init_producer_id(bool bump_epoch);
  task<void> set_identity(int64_t producer_id, int16_t producer_epoch);
  task<client_result<>> add_partition(TopicPartition partition);
  task<client_result<>> add_offsets_to_txn(std::string group_id);
  task<client_result<>> end_transaction(bool is_commit);
  client_result<> record_abortable_error(client_result<> outcome);

  Cluster& cluster_;
  TransactionOptions options_;
  int16_t transaction_version_ = 0;  // the transaction.version level in use
  TransactionalIdentity identity_;
  std::unique_ptr<Producer> producer_;  // recreated for each producer id and epoch, since sequences restart

  // State of the current transaction:
  bool is_open_ = false;
  bool is_started_ = false;               // the coordinator may know about the transaction
  std::optional<Error> abortable_error_;  // if set, the transaction can only be aborted
  std::set<TopicPartition> partitions_;   // added with AddPartitionsToTxn (transaction.version < 2)
  std::set<std::string> groups_;
  runtime::Mutex add_partition_mutex_;
};

}  // namespace moldau::client
