// Detects groups that rebalance repeatedly, leaving their members little time to consume.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "doctor/detectors.h"
#include "doctor/rebalances.h"
#include "doctor/standstill.h"
#include "doctor/wording.h"

namespace moldau::doctor {

namespace {

constexpr size_t storm_rebalances = 6;  // within the window

struct Story {
  RebalanceCause cause;
  std::string_view what;
};
constexpr std::array stories{
    Story{RebalanceCause::poll_timeout, "a member exceeded max.poll.interval.ms"},
    Story{RebalanceCause::came_back, "a member left and rejoined after a restart or session timeout"},
    Story{RebalanceCause::left, "a member left"}, Story{RebalanceCause::joined, "a member joined"},
    Story{RebalanceCause::unchanged, "subscriptions or partitions changed, but membership did not"}};

// A crash loop on a poison record is reported separately.
bool is_crash_loop(const Facts& facts, const GroupFacts& group) {
  return std::ranges::any_of(group.positions, [&](const auto& one) {
    const auto standstill = standstill_of(facts, group, one.first, one.second);
    return standstill && standstill->comebacks > 0;
  });
}

// Clients whose members were all replaced at most once, as in a rolling restart.
std::set<Identity> replaced_once(const GroupFacts& group) {
  std::set<Identity> calm;
  for (const auto& [client, turnover] : turnover_since(group, 0))
    if (turnover.members.size() <= 2 * turnover.most) calm.insert(client);
  return calm;
}

std::string cure_of(RebalanceCause cause, const GenerationMember& member) {
  switch (cause) {
    case RebalanceCause::poll_timeout:
      return fmt::format(
          "Lower max.poll.records, or raise max.poll.interval.ms (now {}) above the longest processing time per poll",
          duration_text(member.max_poll_interval_ms));
    case RebalanceCause::came_back:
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

Findings find_rebalance_storms(const Facts& facts) {
  Findings findings;
  for (const auto& [id, group] : facts.groups) {
    const std::vector<Rebalance> rebalances = rebalances_of(group);
    // Neither scaling up nor a rolling restart counts as a storm.
    const std::set<Identity> calm = replaced_once(group);
    const auto restless = std::ranges::count_if(rebalances, [&calm](const Rebalance& one) {
      return one.cause == RebalanceCause::unchanged ||
             (one.cause != RebalanceCause::joined && !calm.contains(identity_of(one.member)));
    });
    if (static_cast<size_t>(restless) < storm_rebalances || is_crash_loop(facts, group)) continue;
    const int64_t first_ms = rebalances.front().time_ms;
    const int64_t last_ms = rebalances.back().time_ms;
    // The storm is over if the time since the last rebalance far exceeds the average interval.
    if (facts.now_ms - last_ms > 3 * (last_ms - first_ms) / static_cast<int64_t>(rebalances.size()) + 60'000) continue;
    Finding& finding =
        findings.emplace_back(Finding{.severity = Severity::warning,
                                      .pitfall = "rebalance storm",
                                      .subject = {.group = id},
                                      .summary = fmt::format("Group {} rebalanced {} times within {}", id,
                                                             rebalances.size(), duration_text(last_ms - first_ms))});
    size_t most = 0;
    for (const Story& story : stories) {
      std::map<std::string, int64_t> members;
      size_t count = 0;
      const Rebalance* last = nullptr;
      for (const Rebalance& one : rebalances) {
        if (one.cause != story.cause) continue;
        ++count;
        last = &one;
        ++members[fmt::format("{} at {}", one.member.client_id, one.member.host)];
      }
      if (count == 0) continue;
      std::vector<std::string> names;
      if (story.cause != RebalanceCause::unchanged)
        for (const auto& [name, times] : members) names.push_back(name);
      finding.evidence.push_back(
          fmt::format("{}: {}{}{}", counted(count, "time"), story.what, names.empty() ? "" : ": ", list_of(names)));
      if (count <= most) continue;
      most = count;
      finding.cure = {cure_of(story.cause, last->member)};
    }
    if (group.positions.empty())
      finding.evidence.emplace_back(
          "The group has not committed any offsets, which suggests that it crashes on its first records");
    finding.evidence.emplace_back("The reasons are inferred from the members of each generation");
  }
  return findings;
}

}  // namespace moldau::doctor
