#include "groups/deadlines.h"

namespace moldau::groups {

void Deadlines::set(const DeadlineKey& key, int64_t deadline_ms) {
  const Position position{deadline_ms, next_sequence_++};
  auto [it, is_new] = by_key_.try_emplace(key, position);
  if (is_new) {
    by_time_.emplace(position, key);
    return;
  }
  auto node = by_time_.extract(it->second);
  node.key() = position;
  by_time_.insert(std::move(node));
  it->second = position;
}

void Deadlines::set_if_absent(const DeadlineKey& key, int64_t deadline_ms) {
  if (!by_key_.contains(key)) set(key, deadline_ms);
}

void Deadlines::cancel(const DeadlineKey& key) {
  const auto it = by_key_.find(key);
  if (it == by_key_.end()) return;
  by_time_.erase(it->second);
  by_key_.erase(it);
}

void Deadlines::cancel_member(std::string_view group, std::string_view member) {
  using enum DeadlineKind;
  for (const DeadlineKind kind : {session, revocation, rejoin, resync})
    cancel({kind, std::string(group), std::string(member)});
}

void Deadlines::cancel_group(std::string_view group) {
  using enum DeadlineKind;
  for (const DeadlineKind kind : {session, join, sync, revocation, rejoin, resync}) {
    auto it = by_key_.lower_bound(DeadlineKey{kind, std::string(group), ""});
    while (it != by_key_.end() && it->first.kind == kind && it->first.group == group) {
      by_time_.erase(it->second);
      it = by_key_.erase(it);
    }
  }
}

void Deadlines::clear() {
  by_time_.clear();
  by_key_.clear();
}

std::optional<int64_t> Deadlines::next() const {
  if (by_time_.empty()) return std::nullopt;
  return by_time_.begin()->first.first;
}

std::optional<DeadlineKey> Deadlines::pop_due(int64_t now_ms) {
  if (by_time_.empty() || by_time_.begin()->first.first > now_ms) return std::nullopt;
  DeadlineKey key = std::move(by_time_.begin()->second);
  by_time_.erase(by_time_.begin());
  by_key_.erase(key);
  return key;
}

}  // namespace moldau::groups
