// The transaction coordinator for one partition of __transaction_state.
//
// A state machine without I/O, for coordinators::CoordinatorHost; groups/coordinator_shard.h describes how the caller
// uses such a machine. Two things are special here:
//
// - Some steps need a new producer id. The reply says so (Answer::needs_producer_id). Get one, put it into the Call and
//   repeat the request.
// - Output::markers asks for the markers that end a transaction in its partitions. Report those that are written with
//   on_markers_written().
//
// A transaction changes only when its record is committed. Until then it is busy, and also until its markers are
// written. Requests to add partitions wait for a moment, because a client that has ended one transaction begins the
// next at once; all others get CONCURRENT_TRANSACTIONS.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "transactions/transaction_records.h"

namespace moldau::transactions {

using ReplyToken = uint64_t;
using AppendId = uint64_t;  // consecutive numbers; 0: none

// The broker's settings, with Kafka's names and defaults.
struct TransactionsConfig {
  int64_t abort_interval_ms = 10'000;          // transaction.abort.timed.out.transaction.cleanup.interval.ms
  int64_t expiration_ms = 604'800'000;         // transactional.id.expiration.ms
  int64_t expiration_interval_ms = 3'600'000;  // transaction.remove.expired.transaction.cleanup.interval.ms
  int64_t longest_wait_ms = 100;               // add.partitions.to.txn.retry.backoff.max.ms
};

struct Call {
  ReplyToken token = 0;
  ProducerId fresh_id = no_producer_id;
};

// --- requests: valid ones only, for ids of this partition ---

struct InitProducer {
  std::string transactional_id;
  ProducerRequest asked;
};
struct AddPartitions {
  std::string transactional_id;
  Producer producer;
  Partitions partitions;
  int8_t version = 0;  // transaction.version as the client uses it
};
// Asks whether partitions take part in the ongoing transaction.
struct VerifyPartitions {
  std::string transactional_id;
  Producer producer;
  Partitions partitions;
};
struct EndTransaction {
  std::string transactional_id;
  EndRequest asked;
};
struct Describe {
  std::string transactional_id;
};
// Asks for the next transactions in the order of their ids. An empty page is the last.
struct List {
  std::optional<std::string> after{};
};
using Request = std::variant<InitProducer, AddPartitions, VerifyPartitions, EndTransaction, Describe, List>;

// --- responses ---

struct Answer {
  ErrorCode error = ErrorCode::none;
  Producer producer;               // with which the client goes on, after InitProducer and EndTransaction
  bool needs_producer_id = false;  // nothing was done: ask again with Call::fresh_id
  Partitions missing;              // those that VerifyPartitions did not find
};
struct Described {
  ErrorCode error = ErrorCode::none;
  Transaction transaction;
};
struct ListedTransaction {
  std::string transactional_id;
  ProducerId producer_id;
  TransactionState state;
  int64_t start_ms = 0;
};
struct Listed {
  ErrorCode error = ErrorCode::none;
  std::vector<ListedTransaction> transactions;
};
using Response = std::variant<Answer, Described, Listed>;

// --- output ---

struct Reply {
  ReplyToken token = 0;
  Response response;
};
struct Append {
  AppendId id = 0;
  std::vector<TransactionRecord> records;
};
// Markers to write, one in each partition.
struct Markers {
  std::string transactional_id;
  Producer producer;
  bool commits = false;
  int8_t version = 0;
  Partitions partitions;
};
struct Output {
  std::vector<Append> appends;
  std::vector<Reply> replies;
  std::vector<Markers> markers;
};

class Coordinator {
 public:
  using Call = transactions::Call;
  using Request = transactions::Request;
  using Response = transactions::Response;
  using Output = transactions::Output;
  using Append = transactions::Append;

  // `level` returns the finalized level of transaction.version.
  Coordinator(TransactionsConfig config, std::function<int16_t()> level);

  bool replay(ByteView key, std::optional<ByteView> value, int64_t producer_id = -1);
  void replay_transaction_marker(int64_t, bool) {}  // there are none in this topic
  AppendId begin_uncommitted();
  Output finish_loading(int64_t now_ms);
  Output unload();

  Output step(const Call& call, const Request& request, int64_t now_ms);
  Output on_committed(AppendId id, int64_t now_ms);
  Output on_append_failed(AppendId id, ErrorCode error, int64_t now_ms);
  Output on_commit_timed_out(AppendId id, int64_t now_ms);
  // `producer` is that of the markers.
  Output on_markers_written(const std::string& transactional_id, const Producer& producer, const Partitions& written,
                            int64_t now_ms);

  // When to call tick() next, on the caller's clock; null if there is no deadline.
  [[nodiscard]] std::optional<int64_t> next_deadline() const;
  Output tick(int64_t now_ms);

  // Visits every transaction as it is committed.
  void for_each(const std::function<void(const std::string& transactional_id, const Transaction&)>& visit) const;

 private:
  enum class Status : uint8_t { loading, running, unloaded };
  // A step whose record is not committed yet.
  struct Writing {
    AppendId id = 0;
    std::optional<Transaction> next;  // null: the transactional id expires
    std::vector<ReplyToken> tokens;   // of the clients that wait
    ErrorCode answer = ErrorCode::none;
  };
  struct Waiting {
    ReplyToken token = 0;
    int64_t deadline_ms = 0;
    AddPartitions request;
  };
  struct Entry {
    Transaction now;
    std::optional<Writing> writing;
    Partitions unmarked;           // of a prepared transaction
    std::vector<Waiting> waiting;  // until it is not busy
    // False between the creation of a transactional id and its first record.
    [[nodiscard]] bool is_committed() const { return now.producer.epoch != no_producer_epoch; }
    [[nodiscard]] bool is_busy() const { return writing.has_value() || now.is_prepared(); }
  };
  struct Turn;

  void serve(Turn& turn, const InitProducer& request);
  void serve(Turn& turn, const AddPartitions& request);
  void serve(Turn& turn, const VerifyPartitions& request);
  void serve(Turn& turn, const EndTransaction& request);
  void serve(Turn& turn, const Describe& request);
  void serve(Turn& turn, const List& request);

  Entry* find(const std::string& transactional_id);
  void write(Turn& turn, const std::string& transactional_id, Entry& entry, Transaction next,
             ErrorCode answer = ErrorCode::none);
  void serve_waiting(Turn& turn, const std::string& transactional_id, Entry& entry);
  void refuse_waiting(Turn& turn, Entry& entry, ErrorCode error, int64_t until_ms = INT64_MAX);
  void take_effect(Turn& turn, const std::string& transactional_id);
  void go_on(Turn& turn, const std::string& transactional_id, Entry& entry);
  void abort_late(Turn& turn);
  // Writes one batch of tombstones for the ids after `after`. Its commit starts the next.
  void expire_idle(Turn& turn, const std::string& after);
  [[nodiscard]] int8_t version() const;

  TransactionsConfig config_;
  std::function<int16_t()> level_;
  Status status_ = Status::loading;
  std::map<std::string, Entry, std::less<>> entries_;
  std::map<AppendId, std::vector<std::string>> in_flight_;  // the transactional ids of each append
  std::set<std::string> to_complete_;                       // whose last record could not be written
  AppendId last_append_ = 0;
  AppendId expiring_ = 0;
  AppendId loading_ = 0;  // of the records that are loaded, but not known to be committed
  std::optional<int64_t> abort_at_ms_;
  std::optional<int64_t> expire_at_ms_;
  std::optional<int64_t> retry_at_ms_;
  std::deque<std::pair<int64_t, std::string>> waits_;  // deadlines of requests that wait, earliest first
};

}  // namespace moldau::transactions
