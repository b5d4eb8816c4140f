// Detects groups that rebalance repeatedly, leaving their members little time to consume.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "balancer/executor.h"
#include "doctor/detectors/consumer_stall.h"
#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"
#include "doctor/rebalances.h"

namespace moldau::doctor {

namespace {

constexpr size_t min_storm_rebalances = 6;  // within the lookback window

struct CauseDescription {
  RebalanceCause cause;
  std::string_view text;
};
constexpr std::array cause_descriptions{
    CauseDescription{RebalanceCause::poll_timeout, "a member exceeded max.poll.interval.ms"},
    CauseDescription{RebalanceCause::rejoined, "a member left and rejoined after a restart or session timeout"},
    CauseDescription{RebalanceCause::left, "a member left"},
    CauseDescription{RebalanceCause::joined, "a member joined"},
    CauseDescription{RebalanceCause::unchanged, "subscriptions or partitions changed, but membership did not"}};

// A crash loop on a poison record is reported separately.
bool is_crash_loop(const ClusterSnapshot& snapshot, const GroupSnapshot& group) {
  return std::ranges::any_of(group.positions, [&](const auto& entry) {
    const auto stall = find_consumer_stall(snapshot, group, entry.first, entry.second);
    return stall && stall->rejoins > 0;
  });
}

// Clients whose members were all replaced at most once, as in a rolling restart.
std::set<MemberIdentity> clients_restarted_at_most_once(const GroupSnapshot& group) {
  std::set<MemberIdentity> stable_clients;
  for (const auto& [client, member_churn] : member_churn_since(group, 0))
    if (member_churn.members.size() <= 2 * member_churn.max_concurrent) stable_clients.insert(client);
  return stable_clients;
}

std::string rebalance_remedy(RebalanceCause cause, const GenerationMember& member) {
  switch (cause) {
    case RebalanceCause::poll_timeout:
      return fmt::format(
          "Lower max.poll.records, or raise max.poll.interval.ms (now {}) above the longest processing time per poll",
          format_duration(member.max_poll_interval_ms));
    case RebalanceCause::rejoined:
      return "Check the consumer's log for the cause of the restarts. With static membership (group.instance.id), a "
             "restart within session.timeout.ms causes no rebalance";
    case RebalanceCause::left:
    case RebalanceCause::joined:
      return "Start and stop members less often, or set group.protocol=consumer so that only reassigned partitions "
             "pause";
    case RebalanceCause::unchanged:
      return "Check whether an application keeps creating topics or changing subscriptions";
  }
  return {};
}

}  // namespace

Findings find_rebalance_storms(const ClusterSnapshot& snapshot) {
  Findings findings;
  for (const auto& [id, group] : snapshot.groups) {
    if (id == balancer::lock_group) continue;  // every command joins and leaves it
    const std::vector<Rebalance> rebalances = rebalances_of(group);
    // Neither scaling up nor a rolling restart counts as a storm.
    const std::set<MemberIdentity> stable_clients = clients_restarted_at_most_once(group);
    const auto unexpected_rebalances = std::ranges::count_if(rebalances, [&stable_clients](const Rebalance& entry) {
      return entry.cause == RebalanceCause::unchanged ||
             (entry.cause != RebalanceCause::joined && !stable_clients.contains(identity_of(entry.member)));
    });
    if (static_cast<size_t>(unexpected_rebalances) < min_storm_rebalances || is_crash_loop(snapshot, group)) continue;
    const int64_t first_ms = rebalances.front().time_ms;
    const int64_t last_ms = rebalances.back().time_ms;
    // The storm is over if the time since the last rebalance far exceeds the average interval.
    if (snapshot.now_ms - last_ms > 3 * (last_ms - first_ms) / static_cast<int64_t>(rebalances.size()) + 60'000)
      continue;
    Finding& finding =
        findings.emplace_back(Finding{.severity = Severity::warning,
                                      .pitfall = "rebalance storm",
                                      .subject = {.group = id},
                                      .summary = fmt::format("Group {} rebalanced {} times within {}", id,
                                                             rebalances.size(), format_duration(last_ms - first_ms))});
    size_t max_count = 0;
    for (const CauseDescription& description : cause_descriptions) {
      std::map<std::string, int64_t> members;
      size_t count = 0;
      const Rebalance* last = nullptr;
      for (const Rebalance& entry : rebalances) {
        if (entry.cause != description.cause) continue;
        ++count;
        last = &entry;
        ++members[fmt::format("{} at {}", entry.member.client_id, entry.member.host)];
      }
      if (count == 0) continue;
      std::vector<std::string> names;
      if (description.cause != RebalanceCause::unchanged)
        for (const auto& [name, times] : members) names.push_back(name);
      finding.evidence.push_back(fmt::format("{}: {}{}{}", pluralize(count, "time"), description.text,
                                             names.empty() ? "" : ": ", format_list(names)));
      if (count <= max_count) continue;
      max_count = count;
      finding.remedies = {rebalance_remedy(description.cause, last->member)};
    }
    if (group.positions.empty())
      finding.evidence.emplace_back(
          "The group has not committed any offsets, which suggests that it crashes on its first records");
    finding.evidence.emplace_back("The reasons are inferred from the members of each generation");
  }
  return findings;
}

}  // namespace moldau::doctor
