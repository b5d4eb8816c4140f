// Producer: batches records, sends them, and reports each record's outcome to its callback.
//
// Records keep their order within a partition: batches are sent in order with several in flight, and after a retriable
// error all unacknowledged batches are resent in order. With idempotence, batches carry sequence numbers, so that the
// broker discards duplicates (KIP-98). If a batch's outcome is still unknown when retries are exhausted, an idempotent
// producer fails permanently and must be replaced.
//
// Use a Producer from one shard only. Call close() before destroying it; close() returns once every callback has run.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cluster.h"
#include "client/offsets.h"
#include "protocol/batch_builder.h"
#include "protocol/messages/produce_response.h"

namespace moldau::client {

// The producer's identity in a transaction, managed by TransactionalProducer.
struct TransactionalIdentity {
  std::string transactional_id;
  ProducerId producer_id = no_producer_id;
  ProducerEpoch producer_epoch = no_producer_epoch;
  int16_t produce_max_version = INT16_MAX;
  // Called before a record is queued, to add its partition to the transaction. An error rejects the record. May be
  // empty.
  std::function<task<client_result<>>(const TopicPartition&)> maybe_add_partition;
};

struct ProducerOptions {
  int16_t acks = -1;       // -1: all in-sync replicas, 1: the leader, 0: no response
  bool idempotent = true;  // requires acks=-1
  protocol::Codec codec = protocol::Codec::none;
  size_t batch_max_bytes = 64 * 1024;   // before compression; a larger record gets its own batch
  int64_t linger_ms = 5;                // how long a batch waits for more records
  int max_in_flight = 5;                // batches per partition; at most 5 with idempotence
  size_t buffer_max_bytes = 32U << 20;  // send() waits while unacknowledged data exceeds this
  int64_t delivery_timeout_ms = 120'000;
  bool allow_auto_create = true;
  bool stops_at_failure = false;  // with idempotence, no record is written after a failed one of its partition
  int32_t first_sequence = 0;     // initial sequence of each partition; a new producer id may start anywhere
  std::optional<TransactionalIdentity> transaction = {};
};

struct OutgoingRecord {
  std::string topic;
  std::optional<int32_t> partition;  // if unset, chosen by key hash or by sticky partitioning
  std::optional<Bytes> key;
  std::optional<Bytes> value;
  std::vector<std::pair<std::string, std::optional<Bytes>>> headers;
  std::optional<int64_t> timestamp_ms;  // defaults to the current time
};

struct RecordMetadata {
  int32_t partition = -1;
  int64_t offset = -1;  // -1 if unknown (acks=0, or DUPLICATE_SEQUENCE_NUMBER)
};

class Producer {
 public:
  using Callback = std::function<void(const client_result<RecordMetadata>&)>;

  Producer(Cluster& cluster, ProducerOptions options);
  ~Producer();

  // Waits for buffer space and queues a record. On error, the record was not queued and `callback` is not called. If
  // the leader rejects a batch because of one record, that record's callback runs first.
  task<client_result<>> send(OutgoingRecord record, Callback callback = {});
  // Sends all queued records without lingering, and waits until they have completed.
  task<void> flush();
  // Stops sending. Queued records and every later send() fail with `reason`.
  void fail_all(Error reason);
  // Flushes and shuts down. No send() may be in progress.
  task<void> close();

  [[nodiscard]] size_t pending_bytes() const { return buffered_bytes_; }

 private:
  struct Batch;
  struct Partition;

  task<client_result<>> init_producer_id();
  task<client_result<int32_t>> choose_partition(const OutgoingRecord& record);
  void close_batch(Partition& partition);
  [[nodiscard]] bool may_send(const Partition& partition) const;
  task<void> run_sender(Partition& partition);
  task<void> prepare_retry(Partition& partition);
  task<client_result<BrokerPtr>> leader_of(const Partition& partition, const client_result<TopicPtr>& topic);
  task<void> send_batch(Partition& partition, BrokerPtr broker, std::shared_ptr<Batch> batch, Uuid topic_id);
  task<client_result<RecordMetadata>> send_produce_request(const Partition& partition, BrokerPtr broker, Batch& batch,
                                                           Uuid topic_id);
  void handle_result(Partition& partition, const std::shared_ptr<Batch>& batch,
                     const client_result<RecordMetadata>& outcome);
  void complete_batch(Partition& partition, const std::shared_ptr<Batch>& batch,
                      const client_result<RecordMetadata>& outcome);

  Cluster& cluster_;
  ProducerOptions options_;
  runtime::Scope tasks_;
  std::map<TopicPartition, std::unique_ptr<Partition>> partitions_;
  std::map<std::string, int32_t> sticky_partitions_;
  ProducerId producer_id_ = no_producer_id;
  ProducerEpoch producer_epoch_ = no_producer_epoch;
  runtime::Mutex init_mutex_;
  std::optional<Error> fatal_error_;
  size_t buffered_bytes_ = 0;
  int flushes_in_progress_ = 0;
  bool is_closing_ = false;
  runtime::Signal batch_completed_;  // signaled when a batch completes
};

}  // namespace moldau::client
