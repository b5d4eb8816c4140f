// RecordedTransactions: a transactional producer that records its transactions in the history.
//
// A transaction counts as failed until the client requests the commit. From then on, its outcome is unknown until the
// response arrives.
#pragma once

#include <optional>
#include <string>

#include "client/transactional_producer.h"
#include "recorded_calls.h"

namespace moldau::sim {

class RecordedTransactions {
 public:
  // `group` is the consumer group that reads the transactions' input records, if any.
  RecordedTransactions(client::Cluster& cluster, Workload& workload, std::string transactional_id,
                       runtime::simulated::Random& random, std::string group = {});

  // Each function returns false on error. If end() fails, the caller must continue with a new object.
  runtime::task<bool> init();
  void begin();
  runtime::task<bool> send(client::TopicPartition partition, size_t size_bytes, std::optional<Value> source = {});
  runtime::task<bool> commit_position(const Reader& reader, client::CommittingMember member = {});
  // Aborts the transaction if it cannot be committed.
  runtime::task<bool> end(bool should_commit);
  // Whether the last transaction is known to be committed.
  [[nodiscard]] bool is_committed() const {
    return workload_.history.operations[operation_index_].outcome == Outcome::ok;
  }
  runtime::task<void> close() { return producer_.close(); }

  [[nodiscard]] int64_t timeout_ms() const { return timeout_ms_; }

 private:
  Operation& operation() { return workload_.history.operations[operation_index_]; }
  void set_outcome(Outcome outcome);
  void check_error(const client::Error& error);
  void trace(std::string_view event);  // traces the event with the producer id and epoch

  client::Cluster& cluster_;
  Workload& workload_;
  const std::string group_;
  const int process_;
  const int64_t timeout_ms_;
  client::TransactionalProducer producer_;
  int boots_at_begin_ = 0;      // total broker boot count when the transaction began
  size_t operation_index_ = 0;  // index into History::operations
  std::optional<RecordedCommits> commits_;
};

}  // namespace moldau::sim
