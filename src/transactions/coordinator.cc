#include "transactions/coordinator.h"

#include <algorithm>
#include <iterator>

#include "base/assert.h"
#include "base/log.h"
#include "base/mutant.h"
#include "protocol/response_budget.h"

namespace moldau::transactions {

namespace {

constexpr int64_t retry_interval_ms = 500;  // after a failed append
// Records and markers use several times the memory of their transactions, so timers produce them in small batches.
constexpr size_t tombstone_batch_bytes = 64 << 10;
constexpr size_t max_aborting_partitions = 1000;
constexpr int64_t abort_pause_ms = 100;

// Maps an append error to the error returned to clients.
ErrorCode storing_failed(ErrorCode error) {
  switch (error) {
    case ErrorCode::not_leader_or_follower:
    case ErrorCode::kafka_storage_error:
      return ErrorCode::not_coordinator;
    case ErrorCode::message_too_large:
    case ErrorCode::record_list_too_large:
      return ErrorCode::unknown_server_error;
    default:
      return ErrorCode::coordinator_not_available;
  }
}

Response refusal_of(const Request& request, ErrorCode error) {
  if (std::holds_alternative<Describe>(request)) return Described{.error = error};
  if (std::holds_alternative<List>(request)) return Listed{.error = error};
  return Answer{.error = error};
}

// The producer id and epoch that the client uses after this transition.
Producer next_producer(const Transaction& transaction) {
  if (transaction.next_id != no_producer_id) return {transaction.next_id, ProducerEpoch(0)};
  return transaction.producer;
}

}  // namespace

struct Coordinator::Turn {
  const Call& call;
  int64_t now_ms;
  Output output{};

  void reply(Response response) {
    MOLDAU_ASSERT(call.token != 0);
    output.replies.push_back({call.token, std::move(response)});
  }
  void refuse(ErrorCode error) { reply(Answer{.error = error}); }
  void answer(const std::vector<ReplyToken>& tokens, const Answer& answer) {
    for (const ReplyToken token : tokens) output.replies.push_back({token, answer});
  }
};

static constexpr Call no_call{};

Coordinator::Coordinator(TransactionsConfig config, std::function<int16_t()> level)
    : config_(config), level_(std::move(level)) {}

Coordinator::Entry* Coordinator::find(const std::string& transactional_id) {
  const auto at = entries_.find(transactional_id);
  return at == entries_.end() ? nullptr : &at->second;
}

int8_t Coordinator::version() const {
  return level_() >= version_with_epoch_bump ? version_with_epoch_bump : int8_t{0};
}

// --- loading ---

bool Coordinator::replay(ByteView key, std::optional<ByteView> value, int64_t) {
  auto parsed = parse_transaction_record(key, value);
  if (!parsed) {
    log_warning("__transaction_state: skipping an invalid record: {}", parsed.error());
    return false;
  }
  if (!*parsed) return true;
  auto& [id, transaction] = **parsed;
  if (loading_ != 0) {
    entries_[id].writing = Writing{.id = loading_, .next = std::move(transaction)};
    std::vector<std::string>& ids = in_flight_[loading_];
    if (std::ranges::find(ids, id) == ids.end()) ids.push_back(id);
  } else if (transaction) {
    entries_[id].now = std::move(*transaction);
  } else {
    entries_.erase(id);
  }
  return true;
}

AppendId Coordinator::begin_uncommitted() { return loading_ = ++last_append_; }

Output Coordinator::finish_loading(int64_t now_ms) {
  status_ = Status::running;
  Turn turn{no_call, now_ms};
  for (auto& [id, entry] : entries_)
    if (!entry.writing) go_on(turn, id, entry);
  expire_at_ms_ = now_ms + config_.expiration_interval_ms;
  return std::move(turn.output);
}

Output Coordinator::unload() {
  status_ = Status::unloaded;
  Turn turn{no_call, 0};
  for (auto& [id, entry] : entries_) {
    if (entry.writing) turn.answer(entry.writing->tokens, {.error = ErrorCode::not_coordinator});
    refuse_waiting(turn, entry, ErrorCode::not_coordinator);
  }
  entries_.clear();
  in_flight_.clear();
  to_complete_.clear();
  waits_.clear();
  abort_at_ms_ = expire_at_ms_ = retry_at_ms_ = std::nullopt;
  return std::move(turn.output);
}

// --- requests ---

Output Coordinator::step(const Call& call, const Request& request, int64_t now_ms) {
  Turn turn{call, now_ms};
  if (status_ == Status::running)
    std::visit([&](const auto& one) { serve(turn, one); }, request);
  else
    turn.reply(refusal_of(
        request, status_ == Status::loading ? ErrorCode::coordinator_load_in_progress : ErrorCode::not_coordinator));
  return std::move(turn.output);
}

void Coordinator::serve(Turn& turn, const InitProducer& request) {
  Entry* entry = find(request.transactional_id);
  if (entry != nullptr && entry->is_busy()) return turn.refuse(ErrorCode::concurrent_transactions);
  if (entry != nullptr && entry->now.state == TransactionState::ongoing) {
    // Abort the ongoing transaction; the client retries until that completes. A fenced producer must not be able to
    // abort its successor's transaction.
    if (request.asked.expected && *request.asked.expected != entry->now.producer)
      return turn.refuse(ErrorCode::producer_fenced);
    return write(turn, request.transactional_id, *entry, abort_and_fence(entry->now, version(), turn.now_ms),
                 ErrorCode::concurrent_transactions);
  }
  const ProducerId fresh = turn.call.fresh_id;
  if (fresh == no_producer_id && (entry == nullptr || entry->now.is_epoch_exhausted()))
    return turn.reply(Answer{.needs_producer_id = true});
  const Transaction before = entry == nullptr ? Transaction{.producer = {.id = fresh}} : entry->now;
  Step next = init_producer(before, request.asked, fresh, turn.now_ms);
  if (!next) return turn.refuse(next.error());
  if (entry == nullptr) {
    entry = &entries_[request.transactional_id];
    entry->now = before;
  }
  write(turn, request.transactional_id, *entry, std::move(*next));
}

void Coordinator::serve(Turn& turn, const AddPartitions& request) {
  Entry* entry = find(request.transactional_id);
  if (entry == nullptr) return turn.refuse(ErrorCode::invalid_producer_id_mapping);
  const int64_t deadline_ms = turn.now_ms + config_.longest_wait_ms;
  entry->waiting.push_back({.token = turn.call.token, .deadline_ms = deadline_ms, .request = request});
  if (entry->is_busy())
    waits_.emplace_back(deadline_ms, request.transactional_id);
  else
    serve_waiting(turn, request.transactional_id, *entry);
}

// Adds the partitions of all deferred requests with a single record.
void Coordinator::serve_waiting(Turn& turn, const std::string& transactional_id, Entry& entry) {
  std::vector<ReplyToken> tokens;
  Partitions added;
  int8_t version = entry.now.version;
  for (const Waiting& waiting : std::exchange(entry.waiting, {})) {
    const AddPartitions& request = waiting.request;
    const ErrorCode error = check_producer(entry.now, request.producer);
    const bool has_them =
        entry.now.state == TransactionState::ongoing && std::ranges::includes(entry.now.partitions, request.partitions);
    if (error != ErrorCode::none || has_them) {
      turn.answer({waiting.token}, {.error = error});
      continue;
    }
    tokens.push_back(waiting.token);
    added.insert(request.partitions.begin(), request.partitions.end());
    version = request.version;
  }
  if (tokens.empty()) return;
  write(turn, transactional_id, entry, *add_partitions(entry.now, added, version, turn.now_ms));
  entry.writing->tokens = std::move(tokens);
}

void Coordinator::refuse_waiting(Turn& turn, Entry& entry, ErrorCode error, int64_t until_ms) {
  std::erase_if(entry.waiting, [&](const Waiting& waiting) {
    if (waiting.deadline_ms > until_ms) return false;
    turn.answer({waiting.token}, {.error = error});
    return true;
  });
}

void Coordinator::serve(Turn& turn, const VerifyPartitions& request) {
  const Entry* entry = find(request.transactional_id);
  if (entry == nullptr) return turn.refuse(ErrorCode::invalid_producer_id_mapping);
  if (const ErrorCode error = check_producer(entry->now, request.producer); error != ErrorCode::none)
    return turn.refuse(error);
  if (entry->now.is_prepared()) return turn.refuse(ErrorCode::concurrent_transactions);
  Answer answer;
  std::ranges::set_difference(request.partitions, entry->now.partitions,
                              std::inserter(answer.missing, answer.missing.end()));
  turn.reply(std::move(answer));
}

void Coordinator::serve(Turn& turn, const EndTransaction& request) {
  Entry* entry = find(request.transactional_id);
  if (entry == nullptr) return turn.refuse(ErrorCode::invalid_producer_id_mapping);
  if (entry->is_busy()) return turn.refuse(ErrorCode::concurrent_transactions);
  const bool may_need_id = request.asked.version >= version_with_epoch_bump && entry->now.is_epoch_exhausted();
  if (may_need_id && turn.call.fresh_id == no_producer_id) return turn.reply(Answer{.needs_producer_id = true});
  auto next = end(entry->now, request.asked, turn.call.fresh_id, turn.now_ms);
  if (!next) return turn.refuse(next.error());
  if (!*next) return turn.reply(Answer{.producer = entry->now.producer});
  write(turn, request.transactional_id, *entry, std::move(**next));
}

void Coordinator::serve(Turn& turn, const Describe& request) {
  const Entry* entry = find(request.transactional_id);
  if (entry == nullptr || !entry->is_committed())
    return turn.reply(Described{.error = ErrorCode::transactional_id_not_found});
  turn.reply(Described{.transaction = entry->now});
}

void Coordinator::serve(Turn& turn, const List& request) {
  Listed listed;
  auto next = request.after ? entries_.upper_bound(*request.after) : entries_.begin();
  for (size_t bytes = 0; next != entries_.end() && bytes < protocol::list_page_bytes; ++next) {
    const auto& [id, entry] = *next;
    if (!entry.is_committed()) continue;
    listed.transactions.push_back({id, entry.now.producer.id, entry.now.state, entry.now.start_ms});
    bytes += sizeof(ListedTransaction) + id.size();
  }
  turn.reply(std::move(listed));
}

// --- records ---

void Coordinator::write(Turn& turn, const std::string& transactional_id, Entry& entry, Transaction next,
                        ErrorCode answer) {
  MOLDAU_ASSERT(!entry.writing);
  const AppendId id = ++last_append_;
  turn.output.appends.push_back(
      {.id = id, .records = {transaction_record(transactional_id, next, entry.now.producer.id, level_())}});
  entry.writing = Writing{.id = id, .next = std::move(next), .tokens = {}, .answer = answer};
  if (turn.call.token != 0) entry.writing->tokens.push_back(turn.call.token);
  in_flight_[id].push_back(transactional_id);
}

void Coordinator::take_effect(Turn& turn, const std::string& transactional_id) {
  Entry& entry = *find(transactional_id);
  Writing written = std::move(*std::exchange(entry.writing, std::nullopt));
  if (!written.next) {
    refuse_waiting(turn, entry, ErrorCode::invalid_producer_id_mapping);
    entries_.erase(transactional_id);
    return;
  }
  entry.now = std::move(*written.next);
  turn.answer(written.tokens, {.error = written.answer, .producer = next_producer(entry.now)});
  go_on(turn, transactional_id, entry);
  if (!entry.is_busy()) serve_waiting(turn, transactional_id, entry);
}

// Starts the background work that the transaction's state requires. Markers are requested only here, after the prepare
// record is committed, so that a new coordinator cannot reach a different outcome (KIP-98).
void Coordinator::go_on(Turn& turn, const std::string& transactional_id, Entry& entry) {
  const Transaction& now = entry.now;
  if (now.state == TransactionState::ongoing && !abort_at_ms_) abort_at_ms_ = turn.now_ms + config_.abort_interval_ms;
  if (!now.is_prepared()) return;
  entry.unmarked = now.partitions;
  if (entry.unmarked.empty() || MOLDAU_MUTANT("completed-before-markers")) {
    write(turn, transactional_id, entry, complete(now, turn.now_ms));
    if (entry.unmarked.empty()) return;
  }
  turn.output.markers.push_back({.transactional_id = transactional_id,
                                 .producer = now.producer,
                                 .commits = now.state == TransactionState::prepare_commit,
                                 .version = now.version,
                                 .partitions = now.partitions});
}

Output Coordinator::on_committed(AppendId id, int64_t now_ms) {
  Turn turn{no_call, now_ms};
  if (id == loading_) loading_ = 0;
  const auto committed = in_flight_.extract(id);
  if (!committed.empty())
    for (const std::string& transactional_id : committed.mapped()) take_effect(turn, transactional_id);
  if (id == expiring_ && !committed.empty()) expire_idle(turn, committed.mapped().back());
  return std::move(turn.output);
}

Output Coordinator::on_append_failed(AppendId first, ErrorCode error, int64_t now_ms) {
  Turn turn{no_call, now_ms};
  for (auto at = in_flight_.lower_bound(first); at != in_flight_.end(); at = in_flight_.erase(at)) {
    for (const std::string& transactional_id : at->second) {
      Entry& entry = *find(transactional_id);
      const Writing failed = std::move(*std::exchange(entry.writing, std::nullopt));
      // Later appends failed only because the first did.
      const ErrorCode told = at->first == first ? storing_failed(error) : ErrorCode::coordinator_not_available;
      turn.answer(failed.tokens, {.error = told});
      refuse_waiting(turn, entry, ErrorCode::coordinator_not_available);
      if (!entry.is_committed()) {
        entries_.erase(transactional_id);
      } else if (entry.now.is_prepared()) {
        to_complete_.insert(transactional_id);
        retry_at_ms_ = now_ms + retry_interval_ms;
      }
    }
  }
  return std::move(turn.output);
}

// The record is in the log and may still be committed, so the transaction stays busy.
Output Coordinator::on_commit_timed_out(AppendId id, int64_t) {
  Turn turn{no_call, 0};
  if (const auto at = in_flight_.find(id); at != in_flight_.end())
    for (const std::string& transactional_id : at->second)
      turn.answer(std::exchange(find(transactional_id)->writing->tokens, {}),
                  {.error = ErrorCode::coordinator_not_available});
  return std::move(turn.output);
}

Output Coordinator::on_markers_written(const std::string& transactional_id, const Producer& producer,
                                       const Partitions& written, int64_t now_ms) {
  Turn turn{no_call, now_ms};
  Entry* entry = find(transactional_id);
  if (entry == nullptr || entry->writing || !entry->now.is_prepared() || entry->now.producer != producer)
    return std::move(turn.output);
  for (const TopicPartition& partition : written) entry->unmarked.erase(partition);
  if (entry->unmarked.empty()) write(turn, transactional_id, *entry, complete(entry->now, now_ms));
  return std::move(turn.output);
}

// --- timers ---

std::optional<int64_t> Coordinator::next_deadline() const {
  std::optional<int64_t> next;
  if (!waits_.empty()) next = waits_.front().first;
  for (const auto& deadline : {abort_at_ms_, expire_at_ms_, retry_at_ms_})
    if (deadline && (!next || *deadline < *next)) next = deadline;
  return next;
}

Output Coordinator::tick(int64_t now_ms) {
  Turn turn{no_call, now_ms};
  if (abort_at_ms_ && *abort_at_ms_ <= now_ms) abort_late(turn);
  if (expire_at_ms_ && *expire_at_ms_ <= now_ms) {
    expire_at_ms_ = now_ms + config_.expiration_interval_ms;
    if (!in_flight_.contains(expiring_)) expire_idle(turn, "");
  }
  for (; !waits_.empty() && waits_.front().first <= now_ms; waits_.pop_front())
    if (Entry* entry = find(waits_.front().second))
      refuse_waiting(turn, *entry, ErrorCode::concurrent_transactions, now_ms);
  if (retry_at_ms_ && *retry_at_ms_ <= now_ms) {
    retry_at_ms_.reset();
    for (const std::string& transactional_id : std::exchange(to_complete_, {})) {
      Entry& entry = *find(transactional_id);
      if (!entry.writing) write(turn, transactional_id, entry, complete(entry.now, now_ms));
    }
  }
  return std::move(turn.output);
}

void Coordinator::abort_late(Turn& turn) {
  abort_at_ms_.reset();
  size_t partitions = 0;
  for (auto& [id, entry] : entries_) {
    if (entry.now.state != TransactionState::ongoing) continue;
    abort_at_ms_ = turn.now_ms + config_.abort_interval_ms;
    if (entry.writing || entry.now.start_ms + entry.now.timeout_ms >= turn.now_ms) continue;
    if (partitions >= max_aborting_partitions) {
      abort_at_ms_ = turn.now_ms + abort_pause_ms;
      return;
    }
    partitions += entry.now.partitions.size() + id.size() / 256;  // a partition takes about that many bytes
    log_info("aborting the transaction of transactional id '{}': exceeded transaction.timeout.ms of {} ms", id,
             entry.now.timeout_ms);
    write(turn, id, entry, abort_and_fence(entry.now, version(), turn.now_ms));
  }
}

void Coordinator::expire_idle(Turn& turn, const std::string& after) {
  Append* batch = nullptr;
  size_t bytes = 0;
  for (auto next = entries_.upper_bound(after); next != entries_.end() && bytes < tombstone_batch_bytes; ++next) {
    auto& [id, entry] = *next;
    const bool is_idle = !entry.is_busy() && entry.now.state != TransactionState::ongoing &&
                         entry.now.updated_ms <= turn.now_ms - config_.expiration_ms;
    if (!is_idle) continue;
    if (batch == nullptr) batch = &turn.output.appends.emplace_back(Append{.id = ++last_append_, .records = {}});
    expiring_ = batch->id;
    bytes += sizeof(TransactionRecord) + id.size();
    batch->records.push_back(transaction_tombstone(id));
    entry.writing = Writing{.id = batch->id, .next = std::nullopt};
    in_flight_[batch->id].push_back(id);
  }
}

void Coordinator::for_each(
    const std::function<void(const std::string& transactional_id, const Transaction&)>& visit) const {
  for (const auto& [id, entry] : entries_)
    if (entry.is_committed()) visit(id, entry.now);
}

}  // namespace moldau::transactions
