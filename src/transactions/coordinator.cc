#include "transactions/coordinator.h"

#include <algorithm>
#include <iterator>

#include "base/assert.h"
#include "base/log.h"
#include "protocol/response_budget.h"

namespace moldau::transactions {

namespace {

constexpr int64_t retry_interval_ms = 500;  // after a failed append
// Records and markers use several times as much memory as the transaction state, so expiration and timeout aborts
// proceed in small batches.
constexpr size_t tombstone_batch_bytes = 64 << 10;
constexpr int scanned_ids_per_slice = 1000;
constexpr size_t max_aborting_partitions = 1000;
constexpr int64_t abort_backoff_ms = 100;

// Maps an append error to the error returned to clients.
ErrorCode map_append_error(ErrorCode error) {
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

Response error_response(const Request& request, ErrorCode error) {
  if (std::holds_alternative<DescribeTransaction>(request)) return DescribeResult{.error = error};
  if (std::holds_alternative<ListTransactions>(request)) return ListResult{.error = error};
  return TransactionResult{.error = error};
}

// The producer id and epoch that the client uses after this transition.
ProducerIdAndEpoch next_producer(const Transaction& transaction) {
  if (transaction.next_producer_id != no_producer_id) return {transaction.next_producer_id, ProducerEpoch(0)};
  return transaction.producer;
}

}  // namespace

struct Coordinator::StepContext {
  const Call& call;
  int64_t now_ms;
  Output output{};

  void respond(Response response) {
    MOLDAU_ASSERT(call.token != 0);
    output.replies.push_back({call.token, std::move(response)});
  }
  void reject(ErrorCode error) { respond(TransactionResult{.error = error}); }
  void respond_to(const std::vector<ReplyToken>& tokens, const TransactionResult& outcome) {
    for (const ReplyToken token : tokens) output.replies.push_back({token, outcome});
  }
};

static constexpr Call no_call{};

Coordinator::Coordinator(TransactionsConfig config, std::function<int16_t()> feature_level, int64_t power_loss_ms)
    : config_(config), feature_level_(std::move(feature_level)), power_loss_ms_(power_loss_ms) {}

Coordinator::Entry* Coordinator::find(const std::string& transactional_id) {
  const auto it = entries_.find(transactional_id);
  return it == entries_.end() ? nullptr : &it->second;
}

int8_t Coordinator::version() const {
  return feature_level_() >= version_with_epoch_bump ? version_with_epoch_bump : int8_t{0};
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
  if (transaction) transaction->may_be_outdated = transaction->updated_ms <= power_loss_ms_;
  if (uncommitted_load_id_ != 0) {
    entries_[id].pending = PendingTransition{.id = uncommitted_load_id_, .next = std::move(transaction)};
    std::vector<std::string>& ids = in_flight_[uncommitted_load_id_];
    if (std::ranges::find(ids, id) == ids.end()) ids.push_back(id);
  } else if (transaction) {
    entries_[id].current = std::move(*transaction);
  } else {
    entries_.erase(id);
  }
  return true;
}

AppendId Coordinator::begin_uncommitted() { return uncommitted_load_id_ = ++last_append_id_; }

Output Coordinator::finish_loading(int64_t now_ms) {
  status_ = Status::running;
  StepContext context{no_call, now_ms};
  for (auto& [id, entry] : entries_) {
    // The previous coordinator's clock may be days ahead of ours, which would keep the transaction open for that long.
    entry.current.start_ms = std::min(entry.current.start_ms, now_ms);
    if (entry.pending && entry.pending->next)
      entry.pending->next->start_ms = std::min(entry.pending->next->start_ms, now_ms);
    if (!entry.pending) start_background_work(context, id, entry);
  }
  expire_at_ms_ = now_ms + config_.expiration_interval_ms;
  return std::move(context.output);
}

std::optional<std::vector<ProducerId>> Coordinator::committing_producers() const {
  if (status_ != Status::running || uncommitted_load_id_ != 0) return std::nullopt;
  std::vector<ProducerId> producers;
  for (const std::string& id : unfinished_)
    if (const Entry& entry = entries_.at(id);
        entry.current.state == TransactionState::prepare_commit && !entry.pending_markers.empty())
      producers.push_back(entry.current.producer.id);
  return producers;
}

Output Coordinator::unload() {
  status_ = Status::unloaded;
  StepContext context{no_call, 0};
  for (auto& [id, entry] : entries_) {
    if (entry.pending) context.respond_to(entry.pending->tokens, {.error = ErrorCode::not_coordinator});
    reject_deferred(context, entry, ErrorCode::not_coordinator);
  }
  entries_.clear();
  unfinished_.clear();
  in_flight_.clear();
  completion_retries_.clear();
  deferred_deadlines_.clear();
  abort_at_ms_ = expire_at_ms_ = retry_at_ms_ = std::nullopt;
  return std::move(context.output);
}

// --- requests ---

Output Coordinator::step(const Call& call, const Request& request, int64_t now_ms) {
  StepContext context{call, now_ms};
  if (status_ == Status::running)
    std::visit([&](const auto& typed) { handle(context, typed); }, request);
  else
    context.respond(error_response(
        request, status_ == Status::loading ? ErrorCode::coordinator_load_in_progress : ErrorCode::not_coordinator));
  return std::move(context.output);
}

void Coordinator::handle(StepContext& context, const InitProducer& request) {
  Entry* entry = find(request.transactional_id);
  if (entry != nullptr && entry->is_busy()) return context.reject(ErrorCode::concurrent_transactions);
  if (entry != nullptr && entry->current.state == TransactionState::ongoing) {
    // Abort the ongoing transaction; the client retries until that completes. A fenced producer must not be able to
    // abort its successor's transaction.
    if (request.params.expected && *request.params.expected != entry->current.producer)
      return context.reject(ErrorCode::producer_fenced);
    return append_transition(context, request.transactional_id, *entry,
                             abort_and_fence(entry->current, version(), context.now_ms),
                             ErrorCode::concurrent_transactions);
  }
  if (entry != nullptr && entry->current.producer.id < context.call.min_producer_id)
    entry->current.may_be_outdated = true;
  const ProducerId new_producer_id = context.call.new_producer_id;
  if (new_producer_id == no_producer_id && (entry == nullptr || entry->current.needs_new_producer_id()))
    return context.respond(TransactionResult{.needs_producer_id = true});
  const Transaction before = entry == nullptr ? Transaction{.producer = {.id = new_producer_id}} : entry->current;
  Transition next = init_producer(before, request.params, new_producer_id, context.now_ms);
  if (!next) return context.reject(next.error());
  if (entry == nullptr) {
    entry = &entries_[request.transactional_id];
    entry->current = before;
  }
  append_transition(context, request.transactional_id, *entry, std::move(*next));
}

void Coordinator::handle(StepContext& context, const AddPartitions& request) {
  Entry* entry = find(request.transactional_id);
  if (entry == nullptr) return context.reject(ErrorCode::invalid_producer_id_mapping);
  const int64_t deadline_ms = context.now_ms + config_.max_add_partitions_wait_ms;
  entry->deferred.push_back({.token = context.call.token, .deadline_ms = deadline_ms, .request = request});
  if (entry->is_busy())
    deferred_deadlines_.emplace_back(deadline_ms, request.transactional_id);
  else
    handle_deferred(context, request.transactional_id, *entry);
}

// Adds the partitions of all deferred requests with a single record.
void Coordinator::handle_deferred(StepContext& context, const std::string& transactional_id, Entry& entry) {
  std::vector<ReplyToken> tokens;
  Partitions added;
  int8_t version = entry.current.version;
  for (const DeferredAdd& deferred : std::exchange(entry.deferred, {})) {
    const AddPartitions& request = deferred.request;
    const ErrorCode error = check_producer(entry.current, request.producer);
    const bool is_already_added = entry.current.state == TransactionState::ongoing &&
                                  std::ranges::includes(entry.current.partitions, request.partitions);
    if (error != ErrorCode::none || is_already_added) {
      context.respond_to({deferred.token}, {.error = error});
      continue;
    }
    tokens.push_back(deferred.token);
    added.insert(request.partitions.begin(), request.partitions.end());
    version = request.version;
  }
  if (tokens.empty()) return;
  append_transition(context, transactional_id, entry, *add_partitions(entry.current, added, version, context.now_ms));
  entry.pending->tokens = std::move(tokens);
}

void Coordinator::reject_deferred(StepContext& context, Entry& entry, ErrorCode error, int64_t until_ms) {
  std::erase_if(entry.deferred, [&](const DeferredAdd& deferred) {
    if (deferred.deadline_ms > until_ms) return false;
    context.respond_to({deferred.token}, {.error = error});
    return true;
  });
}

void Coordinator::handle(StepContext& context, const VerifyPartitions& request) {
  const Entry* entry = find(request.transactional_id);
  if (entry == nullptr) return context.reject(ErrorCode::invalid_producer_id_mapping);
  if (const ErrorCode error = check_producer(entry->current, request.producer); error != ErrorCode::none)
    return context.reject(error);
  if (entry->current.is_prepared()) return context.reject(ErrorCode::concurrent_transactions);
  TransactionResult outcome;
  std::ranges::set_difference(request.partitions, entry->current.partitions,
                              std::inserter(outcome.unverified_partitions, outcome.unverified_partitions.end()));
  context.respond(std::move(outcome));
}

void Coordinator::handle(StepContext& context, const EndTransaction& request) {
  Entry* entry = find(request.transactional_id);
  // A producer of a mirror's source must not abort and repeat a transaction that may have been committed there. Flink
  // repeats the commits in its checkpoint, and goes on after this error.
  const bool is_unknown_commit = request.params.is_commit && context.call.min_producer_id > ProducerId(0);
  const ErrorCode unknown = is_unknown_commit ? ErrorCode::producer_fenced : ErrorCode::invalid_producer_id_mapping;
  if (entry == nullptr) return context.reject(unknown);
  if (entry->is_busy()) return context.reject(ErrorCode::concurrent_transactions);
  const bool may_need_id = request.params.version >= version_with_epoch_bump && entry->current.is_epoch_exhausted();
  if (may_need_id && context.call.new_producer_id == no_producer_id)
    return context.respond(TransactionResult{.needs_producer_id = true});
  auto next = end_transaction(entry->current, request.params, context.call.new_producer_id, context.now_ms);
  if (!next) return context.reject(next.error() == ErrorCode::invalid_producer_id_mapping ? unknown : next.error());
  if (!*next) return context.respond(TransactionResult{.producer = entry->current.producer});
  append_transition(context, request.transactional_id, *entry, std::move(**next));
}

void Coordinator::handle(StepContext& context, const DescribeTransaction& request) {
  const Entry* entry = find(request.transactional_id);
  if (entry == nullptr || !entry->is_committed())
    return context.respond(DescribeResult{.error = ErrorCode::transactional_id_not_found});
  context.respond(DescribeResult{.transaction = entry->current});
}

void Coordinator::handle(StepContext& context, const ListTransactions& request) {
  ListResult page;
  auto next = request.after ? entries_.upper_bound(*request.after) : entries_.begin();
  for (size_t bytes = 0; next != entries_.end() && bytes < protocol::list_page_bytes; ++next) {
    const auto& [id, entry] = *next;
    if (!entry.is_committed()) continue;
    page.transactions.push_back({id, entry.current.producer.id, entry.current.state, entry.current.start_ms});
    bytes += sizeof(ListedTransaction) + id.size();
  }
  context.respond(std::move(page));
}

// --- records ---

void Coordinator::append_transition(StepContext& context, const std::string& transactional_id, Entry& entry,
                                    Transaction next, ErrorCode response_error) {
  MOLDAU_ASSERT(!entry.pending);
  const AppendId id = ++last_append_id_;
  context.output.appends.push_back(
      {.id = id, .records = {transaction_record(transactional_id, next, entry.current.producer.id, feature_level_())}});
  entry.pending = PendingTransition{.id = id, .next = std::move(next), .tokens = {}, .response_error = response_error};
  if (context.call.token != 0) entry.pending->tokens.push_back(context.call.token);
  in_flight_[id].push_back(transactional_id);
}

void Coordinator::complete_transition(StepContext& context, const std::string& transactional_id) {
  Entry& entry = *find(transactional_id);
  PendingTransition written = std::move(*std::exchange(entry.pending, std::nullopt));
  if (!written.next) {
    reject_deferred(context, entry, ErrorCode::invalid_producer_id_mapping);
    entries_.erase(transactional_id);
    return;
  }
  entry.current = std::move(*written.next);
  context.respond_to(written.tokens, {.error = written.response_error, .producer = next_producer(entry.current)});
  start_background_work(context, transactional_id, entry);
  if (!entry.is_busy()) handle_deferred(context, transactional_id, entry);
}

// Starts the background work that the transaction's state requires. Markers are requested only here, after the prepare
// record is committed, so that a new coordinator cannot reach a different outcome (KIP-98).
void Coordinator::start_background_work(StepContext& context, const std::string& transactional_id, Entry& entry) {
  const Transaction& current = entry.current;
  if (current.state == TransactionState::ongoing || current.is_prepared())
    unfinished_.insert(transactional_id);
  else
    unfinished_.erase(transactional_id);
  if (current.state == TransactionState::ongoing && !abort_at_ms_)
    abort_at_ms_ = context.now_ms + config_.abort_interval_ms;
  if (!current.is_prepared()) return;
  entry.pending_markers = current.partitions;
  if (entry.pending_markers.empty()) {
    append_transition(context, transactional_id, entry, complete_transaction(current, context.now_ms));
    if (entry.pending_markers.empty()) return;
  }
  context.output.markers.push_back({.transactional_id = transactional_id,
                                    .producer = current.producer,
                                    .is_commit = current.state == TransactionState::prepare_commit,
                                    .version = current.version,
                                    .partitions = current.partitions});
}

Output Coordinator::on_committed(AppendId id, int64_t now_ms) {
  StepContext context{no_call, now_ms};
  if (id == uncommitted_load_id_) uncommitted_load_id_ = 0;
  const auto committed = in_flight_.extract(id);
  if (!committed.empty())
    for (const std::string& transactional_id : committed.mapped()) complete_transition(context, transactional_id);
  if (id == expiration_append_id_ && !committed.empty() && expiry_cursor_) expire_idle(context);
  return std::move(context.output);
}

Output Coordinator::on_append_failed(AppendId first, ErrorCode error, int64_t now_ms) {
  StepContext context{no_call, now_ms};
  if (expiration_append_id_ >= first) expiry_cursor_.reset();
  for (auto it = in_flight_.lower_bound(first); it != in_flight_.end(); it = in_flight_.erase(it)) {
    for (const std::string& transactional_id : it->second) {
      Entry& entry = *find(transactional_id);
      const PendingTransition failed = std::move(*std::exchange(entry.pending, std::nullopt));
      // Only the first append gets the mapped error. Later appends failed merely as a consequence, so they get a
      // retriable error.
      const ErrorCode client_error =
          it->first == first ? map_append_error(error) : ErrorCode::coordinator_not_available;
      context.respond_to(failed.tokens, {.error = client_error});
      reject_deferred(context, entry, ErrorCode::coordinator_not_available);
      if (!entry.is_committed()) {
        entries_.erase(transactional_id);
      } else if (entry.current.is_prepared()) {
        completion_retries_.insert(transactional_id);
        retry_at_ms_ = now_ms + retry_interval_ms;
      }
    }
  }
  return std::move(context.output);
}

// The record is in the log and may still be committed, so the transaction stays busy.
Output Coordinator::on_commit_timed_out(AppendId id, int64_t) {
  StepContext context{no_call, 0};
  if (const auto it = in_flight_.find(id); it != in_flight_.end())
    for (const std::string& transactional_id : it->second)
      context.respond_to(std::exchange(find(transactional_id)->pending->tokens, {}),
                         {.error = ErrorCode::coordinator_not_available});
  return std::move(context.output);
}

Output Coordinator::on_markers_written(const std::string& transactional_id, const ProducerIdAndEpoch& producer,
                                       const Partitions& written, int64_t now_ms) {
  StepContext context{no_call, now_ms};
  Entry* entry = find(transactional_id);
  if (entry == nullptr || entry->pending || !entry->current.is_prepared() || entry->current.producer != producer)
    return std::move(context.output);
  for (const TopicPartition& partition : written) entry->pending_markers.erase(partition);
  if (entry->pending_markers.empty())
    append_transition(context, transactional_id, *entry, complete_transaction(entry->current, now_ms));
  return std::move(context.output);
}

// --- timers ---

std::optional<int64_t> Coordinator::next_deadline() const {
  std::optional<int64_t> next;
  if (!deferred_deadlines_.empty()) next = deferred_deadlines_.front().first;
  for (const auto& deadline : {abort_at_ms_, expire_at_ms_, retry_at_ms_})
    if (deadline && (!next || *deadline < *next)) next = deadline;
  return next;
}

Output Coordinator::tick(int64_t now_ms) {
  StepContext context{no_call, now_ms};
  if (abort_at_ms_ && *abort_at_ms_ <= now_ms) abort_timed_out(context);
  if (expire_at_ms_ && *expire_at_ms_ <= now_ms) {
    expire_at_ms_ = now_ms + config_.expiration_interval_ms;
    if (!in_flight_.contains(expiration_append_id_)) expire_idle(context);
  }
  for (; !deferred_deadlines_.empty() && deferred_deadlines_.front().first <= now_ms; deferred_deadlines_.pop_front())
    if (Entry* entry = find(deferred_deadlines_.front().second))
      reject_deferred(context, *entry, ErrorCode::concurrent_transactions, now_ms);
  if (retry_at_ms_ && *retry_at_ms_ <= now_ms) {
    retry_at_ms_.reset();
    for (const std::string& transactional_id : std::exchange(completion_retries_, {})) {
      Entry& entry = *find(transactional_id);
      if (!entry.pending)
        append_transition(context, transactional_id, entry, complete_transaction(entry.current, now_ms));
    }
  }
  return std::move(context.output);
}

void Coordinator::abort_timed_out(StepContext& context) {
  abort_at_ms_.reset();
  size_t partitions = 0;
  for (const std::string& id : unfinished_) {
    Entry& entry = entries_.at(id);
    if (entry.current.state != TransactionState::ongoing) continue;
    abort_at_ms_ = context.now_ms + config_.abort_interval_ms;
    if (entry.pending || entry.current.start_ms + entry.current.timeout_ms >= context.now_ms) continue;
    if (partitions >= max_aborting_partitions) {
      abort_at_ms_ = context.now_ms + abort_backoff_ms;
      return;
    }
    // Count every 256 bytes of the transactional id as one partition, which uses about that much memory.
    partitions += entry.current.partitions.size() + id.size() / 256;
    log_info("aborting the transaction of transactional id '{}': exceeded transaction.timeout.ms of {} ms", id,
             entry.current.timeout_ms);
    append_transition(context, id, entry, abort_and_fence(entry.current, version(), context.now_ms));
  }
}

void Coordinator::expire_idle(StepContext& context) {
  Append* batch = nullptr;
  size_t bytes = 0;
  auto next = entries_.lower_bound(expiry_cursor_.value_or(""));
  const auto end = std::ranges::next(next, scanned_ids_per_slice, entries_.end());
  for (; next != end && bytes < tombstone_batch_bytes; ++next) {
    auto& [id, entry] = *next;
    const bool is_idle = !entry.is_busy() && entry.current.state != TransactionState::ongoing &&
                         entry.current.updated_ms <= context.now_ms - config_.expiration_ms;
    if (!is_idle) continue;
    if (batch == nullptr) batch = &context.output.appends.emplace_back(Append{.id = ++last_append_id_, .records = {}});
    expiration_append_id_ = batch->id;
    bytes += sizeof(TransactionRecord) + id.size();
    batch->records.push_back(transaction_tombstone(id));
    entry.pending = PendingTransition{.id = batch->id, .next = std::nullopt};
    in_flight_[batch->id].push_back(id);
  }
  expiry_cursor_ = next == entries_.end() ? std::nullopt : std::optional(next->first);
  if (expiry_cursor_ && batch == nullptr) expire_at_ms_ = context.now_ms + 1;
}

std::optional<std::string> Coordinator::for_each(const Visit& visit, const std::string& first, size_t count) const {
  for (auto next = entries_.lower_bound(first); next != entries_.end(); ++next, --count) {
    if (count == 0) return next->first;
    if (next->second.is_committed()) visit(next->first, next->second.current);
  }
  return std::nullopt;
}

}  // namespace moldau::transactions
