#include "tiers/catalog/tail_plan.h"

#include <algorithm>
#include <set>

#include "protocol/topic_name.h"

namespace moldau::tiers {

bool is_position_topic(std::string_view topic) {
  return topic == protocol::offsets_topic || topic == protocol::share_group_state_topic ||
         topic == protocol::schedule_state_topic;
}

// A restore aborts all open transactions, so it has no use for their coordinator's state.
bool is_backed_up(std::string_view topic, const storage::LogConfig& config) {
  if (topic == protocol::transaction_state_topic || topic == protocol::remote_log_metadata_topic) return false;
  return config.is_tiered || config.is_compacted || is_position_topic(topic);
}

static bool should_rewrite_tails(const TailSource& log, const std::vector<Tail>& chain, uint64_t max_tail_bytes) {
  constexpr size_t max_small_tails = 64;
  constexpr uint64_t tolerated_bytes = 64 << 10;
  uint64_t size_bytes = 0;
  for (const Tail& tail : chain) size_bytes += tail.size_bytes;
  // The second term keeps the cost of rewrites below one full tail for each tail that is added.
  if (chain.size() > max_small_tails + 2 * size_bytes / max_tail_bytes) return true;
  if (!log.compacted_bytes) return false;
  // A rewrite that stopped halfway may have put back values whose tombstones an earlier leader had already removed.
  const bool mixes_replicas = !std::ranges::is_sorted(chain, {}, &Tail::writer);
  return size_bytes > 2 * *log.compacted_bytes + tolerated_bytes || mixes_replicas ||
         std::ranges::any_of(chain, &Tail::follows_gap);
}

TailPlan plan_tails(const TailSource& log, const std::vector<Tail>& tails, uint64_t max_tail_bytes) {
  std::vector<Tail> own;
  for (const Tail& tail : tails)
    if (is_in_history(tail, log.history)) own.push_back(tail);
  const std::vector<Tail> chain = chain_from(log.start, own);
  TailPlan plan{.end = chain.empty() ? log.start : chain.back().to,
                .needs_rewrite = should_rewrite_tails(log, chain, max_tail_bytes)};
  std::set<std::pair<LeaderEpoch, int64_t>> kept;
  for (const Tail& tail : chain) kept.insert(tail.recency());
  const auto states_log_start = [&](const Tail& tail) { return tail.log_start >= log.log_start; };
  if (plan.end > Offset(0) && std::ranges::none_of(chain, states_log_start)) {
    const auto marker =
        std::ranges::find_if(own, [&](const Tail& tail) { return tail.from == plan.end && states_log_start(tail); });
    plan.needs_marker = marker == own.end();
    if (!plan.needs_marker) kept.insert(marker->recency());
  }
  // Tails beyond a missing one are kept: they are needed again once it has been replaced.
  for (const Tail& tail : tails)
    if (!kept.contains(tail.recency()) && (tail.to <= plan.end || !is_in_history(tail, log.history)))
      plan.obsolete.push_back(tail);
  return plan;
}

}  // namespace moldau::tiers
