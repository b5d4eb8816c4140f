#include "replicas/replication/controller_for_test.h"

#include <algorithm>

namespace moldau::replication {

using protocol::ErrorCode;

static bool contains(const std::vector<int32_t>& brokers, int32_t broker) {
  return std::ranges::find(brokers, broker) != brokers.end();
}

ControllerForTest::ControllerForTest(int32_t brokers, int32_t min_insync_replicas, bool has_elr)
    : min_insync_replicas_(static_cast<size_t>(std::min(min_insync_replicas, brokers))), has_elr_(has_elr) {
  Metadata& first = states_.emplace_back();
  for (int32_t broker = 0; broker < brokers; ++broker) {
    first.isr.push_back(broker);
    first.brokers.push_back({.epoch = ++last_broker_epoch_, .is_fenced = false});
  }
  first.leader = 0;
}

int64_t ControllerForTest::register_broker(int32_t broker) {
  Metadata next = latest();
  next.brokers[static_cast<size_t>(broker)] = {.epoch = ++last_broker_epoch_, .is_fenced = true};
  remove_from_isr(next, broker);
  commit(std::move(next));
  return last_broker_epoch_;
}

void ControllerForTest::fence(int32_t broker) {
  Metadata next = latest();
  next.brokers[static_cast<size_t>(broker)].is_fenced = true;
  remove_from_isr(next, broker);
  commit(std::move(next));
}

void ControllerForTest::unfence(int32_t broker) {
  Metadata next = latest();
  next.brokers[static_cast<size_t>(broker)].is_fenced = false;
  commit(std::move(next));
}

void ControllerForTest::elect(int32_t broker) {
  Metadata next = latest();
  if (!contains(next.isr, broker) || next.brokers[static_cast<size_t>(broker)].is_fenced) return;
  if (next.leader == broker) ++next.leader_epoch;
  next.leader = broker;
  commit(std::move(next));
}

bool ControllerForTest::may_lose_records(int32_t broker) const {
  const auto is_other = [&](int32_t member) { return member != broker; };
  return std::ranges::any_of(latest().isr, is_other) || std::ranges::any_of(latest().elr, is_other);
}

void ControllerForTest::report_lost_records(int32_t broker) {
  Metadata next = latest();
  next.brokers[static_cast<size_t>(broker)].is_fenced = true;
  remove_from_isr(next, broker);
  commit(std::move(next), broker);
}

// Without ELR, the last ISR member is never removed: no other replica is known to have all committed records.
void ControllerForTest::remove_from_isr(Metadata& next, int32_t broker) const {
  if (has_elr_ || next.isr.size() > 1) std::erase(next.isr, broker);
}

// Updates the ELR, elects a new leader if needed, and bumps the epochs.
void ControllerForTest::commit(Metadata next, std::optional<int32_t> data_loss_broker) {
  const Metadata& last = latest();
  if (next.isr.size() >= min_insync_replicas_) {
    next.elr.clear();
  } else if (has_elr_) {
    for (const int32_t member : last.isr)
      if (!contains(next.elr, member)) next.elr.push_back(member);
    std::erase_if(next.elr, [&](int32_t member) { return contains(next.isr, member) || member == data_loss_broker; });
  }

  const auto may_lead = [&](int32_t broker) {
    return !next.brokers[static_cast<size_t>(broker)].is_fenced &&
           contains(next.isr.empty() ? next.elr : next.isr, broker);
  };
  if (next.leader == -1 || !may_lead(next.leader)) {
    next.leader = -1;
    for (int32_t broker = 0; next.leader == -1 && broker < static_cast<int32_t>(next.brokers.size()); ++broker)
      if (may_lead(broker)) next.leader = broker;
    if (next.leader != -1 && next.isr.empty()) {
      next.isr = {next.leader};
      std::erase(next.elr, next.leader);
    }
  }
  if (next.leader != last.leader) ++next.leader_epoch;
  if (next.leader_epoch != last.leader_epoch || next.isr != last.isr || next.elr != last.elr) ++next.partition_epoch;
  states_.push_back(std::move(next));
}

ErrorCode ControllerForTest::alter_isr(int32_t from, int64_t broker_epoch, const IsrProposal& proposal) {
  Metadata next = latest();
  const auto epoch_of = [&](int32_t broker) { return next.brokers[static_cast<size_t>(broker)].epoch; };
  if (epoch_of(from) != broker_epoch) return ErrorCode::stale_broker_epoch;
  if (proposal.leader_epoch < next.leader_epoch) return ErrorCode::fenced_leader_epoch;
  if (next.leader != from) return ErrorCode::invalid_request;
  if (proposal.partition_epoch < next.partition_epoch) return ErrorCode::invalid_update_version;
  for (const IsrProposal::Member& member : proposal.isr) {
    const bool is_same_incarnation = member.broker_epoch == -1 || member.broker_epoch == epoch_of(member.broker);
    if (next.brokers[static_cast<size_t>(member.broker)].is_fenced || !is_same_incarnation)
      return ErrorCode::ineligible_replica;
  }
  next.isr.clear();
  for (const IsrProposal::Member& member : proposal.isr) next.isr.push_back(member.broker);
  commit(std::move(next));
  return ErrorCode::none;
}

}  // namespace moldau::replication
