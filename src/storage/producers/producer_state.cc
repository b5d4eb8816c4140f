#include "storage/producers/producer_state.h"

#include <algorithm>

#include "base/assert.h"

namespace moldau::storage {

const ProducerEntry* ProducerState::find(ProducerId id) const {
  const auto found = producers_.find(id);
  return found == producers_.end() ? nullptr : &found->second;
}

ProducerAppend ProducerState::prepare(ProducerId id, AppendOrigin origin) const {
  ProducerAppend append;
  append.producer_id = id;
  append.origin = origin;
  if (const ProducerEntry* existing = find(id)) append.current = *existing;
  append.updated = append.current;
  append.updated.batch_count = 0;
  if (const auto verification = verifications_.find(id); verification != verifications_.end())
    append.verification = verification->second;
  return append;
}

void ProducerState::put(ProducerId id, const ProducerEntry& entry) {
  const auto [it, is_new] = producers_.insert_or_assign(id, entry);
  if (!is_new) return;
  it->second.insertion_order = ++insertions_;
  // Track the table size of Kafka's java.util.HashMap, which determines snapshot_order(). That table doubles when it is
  // three quarters full and never shrinks.
  while (producers_.size() > java_table_size_ / 4 * 3) java_table_size_ *= 2;
}

void ProducerState::apply(const ProducerAppend& append, int64_t now_ms) {
  const auto found = producers_.find(append.producer_id);
  if (found == producers_.end()) {
    ProducerEntry entry = append.updated;
    entry.last_seen_ms = now_ms;
    put(append.producer_id, entry);
  } else {
    ProducerEntry& entry = found->second;
    entry.last_seen_ms = now_ms;
    entry.set_epoch(append.updated.epoch);
    for (size_t i = 0; i < append.updated.batch_count; ++i) entry.add_batch(append.updated.batches[i]);
    entry.coordinator_epoch = append.updated.coordinator_epoch;
    entry.transaction_first_offset = append.updated.transaction_first_offset;
    entry.last_timestamp_ms = append.updated.last_timestamp_ms;
  }
  for (const Offset first : append.started_transactions) {
    ongoing_[first] = {append.producer_id};
    // A verification that started while the batch was being written is now obsolete. If its state were kept, later
    // batches with higher sequence numbers would be rejected as out of order.
    clear_verification(append.producer_id);
  }
}

void ProducerState::complete(const CompletedTransaction& completed) {
  const auto open = ongoing_.find(completed.first_offset);
  MOLDAU_ASSERT_MSG(open != ongoing_.end(), "a completed transaction must have been open");
  Transaction ended = open->second;
  ongoing_.erase(open);
  ended.last_offset = completed.last_offset;
  // The marker may have been replicated while this node was still processing it. Do not track such a transaction as
  // unreplicated: if the high watermark never advanced again, the last stable offset would be stuck.
  if (completed.last_offset >= high_watermark_) unreplicated_[completed.first_offset] = ended;
}

void ProducerState::on_high_watermark_updated(Offset offset) {
  high_watermark_ = offset;
  remove_replicated(offset);
}

Offset ProducerState::last_stable_offset(const CompletedTransaction& completed) const {
  // A follower's append can include transactions that started after the marker, so cap the result at the offset after
  // the marker. (Apache Kafka writes the uncapped offset to the transaction index, which makes index scans stop too
  // early.)
  for (const auto& [first, open] : ongoing_)
    if (open.producer_id != completed.producer_id) return std::min(first, completed.last_offset + 1);
  return completed.last_offset + 1;
}

std::optional<Offset> ProducerState::first_unstable_offset() const {
  std::optional<Offset> first;
  if (!ongoing_.empty()) first = ongoing_.begin()->first;
  if (!unreplicated_.empty())
    first = first ? std::min(*first, unreplicated_.begin()->first) : unreplicated_.begin()->first;
  return first;
}

void ProducerState::remove_replicated(Offset below) {
  std::erase_if(unreplicated_, [below](const auto& entry) {
    return entry.second.last_offset != no_offset && entry.second.last_offset < below;
  });
}

std::optional<Offset> ProducerState::first_unstable_offset(ProducerId id) const {
  for (const auto& [first_offset, transaction] : unreplicated_)
    if (transaction.producer_id == id) return first_offset;
  const ProducerEntry* entry = find(id);
  if (entry == nullptr || entry->transaction_first_offset == no_offset) return std::nullopt;
  return entry->transaction_first_offset;
}

void ProducerState::on_log_start_advanced(Offset offset) {
  remove_replicated(offset);
  end_offset_ = std::max(end_offset_, offset);
}

bool ProducerState::has_ongoing_transaction(ProducerId id, ProducerEpoch epoch) const {
  const ProducerEntry* entry = find(id);
  return entry != nullptr && entry->transaction_first_offset != no_offset && entry->epoch == epoch;
}

uint64_t ProducerState::start_verification(ProducerId id, int32_t sequence, ProducerEpoch epoch,
                                           bool supports_epoch_bump, int64_t now_ms) {
  if (has_ongoing_transaction(id, epoch)) return 0;
  const auto [it, is_new] = verifications_.try_emplace(id);
  VerificationState& state = it->second;
  if (is_new || epoch > state.epoch) {
    state = {is_new ? ++last_guard_ : state.guard, now_ms, sequence, epoch, supports_epoch_bump};
  } else if (epoch == state.epoch) {
    state.lowest_sequence = std::min(state.lowest_sequence, sequence);
  }
  return state.guard;
}

bool ProducerState::is_verified(ProducerId id, uint64_t guard) const {
  const auto found = verifications_.find(id);
  return guard != 0 && found != verifications_.end() && found->second.guard == guard;
}

bool ProducerState::is_expired(const ProducerEntry& entry, int64_t now_ms) const {
  return entry.transaction_first_offset == no_offset &&
         now_ms - std::max(entry.last_timestamp_ms, entry.last_seen_ms) >= config_.producer_id_expiration_ms;
}

void ProducerState::mark_seen_since(Offset since, int64_t now_ms) {
  for (auto& [id, entry] : producers_)
    if (entry.last_data_offset() >= since) entry.last_seen_ms = now_ms;
}

std::optional<ProducerId> ProducerState::expire(int64_t now_ms, ProducerId first, size_t count) {
  for (auto next = producers_.lower_bound(first); next != producers_.end(); --count) {
    if (count == 0) return next->first;
    next = is_expired(next->second, now_ms) ? producers_.erase(next) : std::next(next);
  }
  std::erase_if(verifications_, [&](const auto& entry) {
    return now_ms - entry.second.started_ms >= config_.producer_id_expiration_ms;
  });
  return std::nullopt;
}

void ProducerState::clear(Offset offset) {
  producers_.clear();
  ongoing_.clear();
  unreplicated_.clear();
  end_offset_ = offset;
}

void ProducerState::load(ProducerId id, const ProducerEntry& entry) {
  if (const ProducerEntry* previous = find(id)) ongoing_.erase(previous->transaction_first_offset);
  put(id, entry);
  if (entry.transaction_first_offset != no_offset) ongoing_[entry.transaction_first_offset] = {id};
}

std::vector<ProducerId> ProducerState::snapshot_order() const {
  struct SortKey {
    uint32_t bucket;
    uint64_t insertion_order;
    ProducerId id;
    auto operator<=>(const SortKey&) const = default;
  };
  std::vector<SortKey> sort_keys;
  sort_keys.reserve(producers_.size());
  for (const auto& [id, entry] : producers_) {
    const auto bits = static_cast<uint64_t>(id.value());
    const auto hash = static_cast<uint32_t>(bits ^ (bits >> 32));
    sort_keys.push_back({(hash ^ (hash >> 16)) & (java_table_size_ - 1), entry.insertion_order, id});
  }
  std::ranges::sort(sort_keys);
  std::vector<ProducerId> order;
  order.reserve(sort_keys.size());
  for (const SortKey& key : sort_keys) order.push_back(key.id);
  return order;
}

}  // namespace moldau::storage
