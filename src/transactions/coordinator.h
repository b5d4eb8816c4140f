// The transaction coordinator for one partition of __transaction_state.
//
// A state machine without I/O, driven by coordinators::CoordinatorHost; groups/coordinator_shard.h documents the
// interface. This coordinator has two additions:
//
// - If a result has needs_producer_id set, allocate a producer id, put it in the Call, and resubmit the request.
// - Output::markers requests transaction markers. Report written markers with on_markers_written().
//
// A state transition takes effect only when its record is committed. The transactional id is busy until then, and while
// its markers are being written. Requests to add partitions wait briefly, because clients start the next transaction
// right after ending one; other requests get CONCURRENT_TRANSACTIONS.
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
using AppendId = uint64_t;  // sequential; 0 means none

// The broker configs, with Kafka's defaults.
struct TransactionsConfig {
  int64_t abort_interval_ms = 10'000;          // transaction.abort.timed.out.transaction.cleanup.interval.ms
  int64_t expiration_ms = 604'800'000;         // transactional.id.expiration.ms
  int64_t expiration_interval_ms = 3'600'000;  // transaction.remove.expired.transaction.cleanup.interval.ms
  int64_t max_add_partitions_wait_ms = 100;    // add.partitions.to.txn.retry.backoff.max.ms
};

struct Call {
  ReplyToken token = 0;
  ProducerId new_producer_id = no_producer_id;
  ProducerId min_producer_id{0};  // InitProducer replaces a lower id, which a mirror's source may also have issued
};

// --- requests: already validated, for transactional ids of this partition ---

struct InitProducer {
  std::string transactional_id;
  InitProducerParams params;
};
struct AddPartitions {
  std::string transactional_id;
  ProducerIdAndEpoch producer;
  Partitions partitions;
  int8_t version = 0;  // the client's transaction.version
};
// Checks whether partitions are part of the ongoing transaction (KIP-890).
struct VerifyPartitions {
  std::string transactional_id;
  ProducerIdAndEpoch producer;
  Partitions partitions;
};
struct EndTransaction {
  std::string transactional_id;
  EndTxnParams params;
};
struct DescribeTransaction {
  std::string transactional_id;
};
// Requests the next page of transactions, sorted by transactional id. An empty page ends the listing.
struct ListTransactions {
  std::optional<std::string> after{};
};
using Request =
    std::variant<InitProducer, AddPartitions, VerifyPartitions, EndTransaction, DescribeTransaction, ListTransactions>;

// --- responses ---

struct TransactionResult {
  ErrorCode error = ErrorCode::none;
  ProducerIdAndEpoch producer;       // the id and epoch to use after InitProducer or EndTransaction
  bool needs_producer_id = false;    // nothing was done; resubmit with Call::new_producer_id
  Partitions unverified_partitions;  // the partitions that failed VerifyPartitions
};
struct DescribeResult {
  ErrorCode error = ErrorCode::none;
  Transaction transaction;
};
struct ListedTransaction {
  std::string transactional_id;
  ProducerId producer_id;
  TransactionState state;
  int64_t start_ms = 0;
};
struct ListResult {
  ErrorCode error = ErrorCode::none;
  std::vector<ListedTransaction> transactions;
};
using Response = std::variant<TransactionResult, DescribeResult, ListResult>;

// --- output ---

struct Reply {
  ReplyToken token = 0;
  Response response;
};
struct Append {
  AppendId id = 0;
  std::vector<TransactionRecord> records;
};
// Transaction markers to write, one per partition.
struct Markers {
  std::string transactional_id;
  ProducerIdAndEpoch producer;
  bool is_commit = false;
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

  // `feature_level` returns the finalized level of transaction.version. A loaded state that is not newer than
  // `power_loss_ms` may have had successors, which a power loss has taken.
  Coordinator(TransactionsConfig config, std::function<int16_t()> feature_level, int64_t power_loss_ms = INT64_MIN);

  bool replay(ByteView key, std::optional<ByteView> value, int64_t producer_id = -1);
  void replay_transaction_marker(int64_t, bool) {}  // this topic has no transaction markers
  AppendId begin_uncommitted();
  Output finish_loading(int64_t now_ms);
  Output unload();

  Output step(const Call& call, const Request& request, int64_t now_ms);
  Output on_committed(AppendId id, int64_t now_ms);
  Output on_append_failed(AppendId id, ErrorCode error, int64_t now_ms);
  Output on_commit_timed_out(AppendId id, int64_t now_ms);
  // `producer` is the id and epoch in the markers.
  Output on_markers_written(const std::string& transactional_id, const ProducerIdAndEpoch& producer,
                            const Partitions& written, int64_t now_ms);

  // When to call tick() next, on the caller's clock; null if there is no deadline.
  [[nodiscard]] std::optional<int64_t> next_deadline() const;
  Output tick(int64_t now_ms);

  // Visits the committed state of up to `count` transactional ids from `first` on. Returns the next id, if any.
  using Visit = std::function<void(const std::string& transactional_id, const Transaction&)>;
  std::optional<std::string> for_each(const Visit& visit, const std::string& first = "", size_t count = SIZE_MAX) const;
  // The producers whose transaction is decided to commit, and still needs markers. Null while that is not known, which
  // is until all loaded records are committed.
  [[nodiscard]] std::optional<std::vector<ProducerId>> committing_producers() const;

 private:
  enum class Status : uint8_t { loading, running, unloaded };
  // A state transition whose record is not committed yet.
  struct PendingTransition {
    AppendId id = 0;
    std::optional<Transaction> next;  // null if the transactional id is expiring
    std::vector<ReplyToken> tokens;   // the waiting requests
    ErrorCode response_error = ErrorCode::none;
  };
  struct DeferredAdd {
    ReplyToken token = 0;
    int64_t deadline_ms = 0;
    AddPartitions request;
  };
  struct Entry {
    Transaction current;
    std::optional<PendingTransition> pending;
    Partitions pending_markers;         // partitions of a prepared transaction that still need a marker
    std::vector<DeferredAdd> deferred;  // deferred until the entry is no longer busy
    // False until the first record of a new transactional id is committed.
    [[nodiscard]] bool is_committed() const { return current.producer.epoch != no_producer_epoch; }
    [[nodiscard]] bool is_busy() const { return pending.has_value() || current.is_prepared(); }
  };
  struct StepContext;

  void handle(StepContext& context, const InitProducer& request);
  void handle(StepContext& context, const AddPartitions& request);
  void handle(StepContext& context, const VerifyPartitions& request);
  void handle(StepContext& context, const EndTransaction& request);
  void handle(StepContext& context, const DescribeTransaction& request);
  void handle(StepContext& context, const ListTransactions& request);

  Entry* find(const std::string& transactional_id);
  void append_transition(StepContext& context, const std::string& transactional_id, Entry& entry, Transaction next,
                         ErrorCode response_error = ErrorCode::none);
  void handle_deferred(StepContext& context, const std::string& transactional_id, Entry& entry);
  void reject_deferred(StepContext& context, Entry& entry, ErrorCode error, int64_t until_ms = INT64_MAX);
  void complete_transition(StepContext& context, const std::string& transactional_id);
  void start_background_work(StepContext& context, const std::string& transactional_id, Entry& entry);
  void abort_timed_out(StepContext& context);
  // Scans a slice of the transactional ids from `expiry_cursor_` on, and appends the tombstones of the expired ones.
  // The next slice follows when those are committed.
  void expire_idle(StepContext& context);
  [[nodiscard]] int8_t version() const;

  TransactionsConfig config_;
  std::function<int16_t()> feature_level_;
  int64_t power_loss_ms_;
  Status status_ = Status::loading;
  std::map<std::string, Entry, std::less<>> entries_;
  std::map<AppendId, std::vector<std::string>> in_flight_;  // the transactional ids of each append
  std::set<std::string> completion_retries_;                // transactional ids whose completion record must be retried
  std::set<std::string> unfinished_;          // transactional ids whose transaction is ongoing or prepared
  std::optional<std::string> expiry_cursor_;  // set during a scan
  AppendId last_append_id_ = 0;
  AppendId expiration_append_id_ = 0;
  AppendId uncommitted_load_id_ = 0;  // the append id assigned to the loaded records above the high watermark
  std::optional<int64_t> abort_at_ms_;
  std::optional<int64_t> expire_at_ms_;
  std::optional<int64_t> retry_at_ms_;
  std::deque<std::pair<int64_t, std::string>> deferred_deadlines_;  // deadlines of deferred requests, earliest first
};

}  // namespace moldau::transactions
