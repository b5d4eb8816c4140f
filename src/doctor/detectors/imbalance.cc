// Detects uneven load, moves in progress, and replication throttles that outlived their moves.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"

namespace moldau::doctor {

namespace {

std::vector<std::string> describe_rates(const Throttles& throttles) {
  std::vector<std::string> rates;
  for (const auto& [scope, rate] : throttles.bytes_per_second)
    rates.push_back(fmt::format("{}/s on {}", format_size(static_cast<uint64_t>(rate)), scope));
  return rates;
}

std::vector<std::string> imbalance_remedies(bool is_controller_balancing) {
  if (is_controller_balancing)
    return {
        "The controller balances this cluster. If it does not act, look for \"balancer: blocked\" in its log; it also "
        "waits for moldau.balancer.cooldown.ms, and skips moves of marginal benefit"};
  return {"moldau cluster balance", "To balance continuously: moldau cluster config --set moldau.balancer.enable=true"};
}

// Reports only what a plan can improve, with the drift tolerance of the continuous balancer.
void add_imbalance(Findings& findings, const BalanceSnapshot& snapshot) {
  const balancer::ClusterModel& model = snapshot.model;
  balancer::Goals goals{.tolerance = balancer::drift_tolerance};
  for (const balancer::Broker& broker : model.brokers)  // find_disk_problems() reports the full ones
    for (const balancer::Disk& disk : broker.disks) goals.relieved_disks.emplace(broker.id, disk.path);
  if (model.brokers.size() < 2 || find_health_problem(model, goals)) return;
  const balancer::Plan plan = plan_balance(model, goals);
  if (plan.moves.empty()) return;
  const bool needs_copies = std::ranges::any_of(plan.moves, &balancer::Move::copies_data);
  Finding finding{.severity = Severity::notice,
                  .pitfall = "imbalance",
                  .summary = needs_copies ? "Replicas are unevenly spread across brokers or racks"
                                          : "Leadership is uneven, or not with the preferred replicas",
                  .remedies = imbalance_remedies(snapshot.is_controller_balancing)};
  const std::vector<balancer::BrokerLoad> loads = broker_loads(model);
  std::set<size_t> extremes;
  for (const auto field :
       {&balancer::BrokerLoad::replicas, &balancer::BrokerLoad::leaders, &balancer::BrokerLoad::size_bytes}) {
    const auto [least, most] = std::ranges::minmax_element(loads, {}, field);
    extremes.insert({static_cast<size_t>(least - loads.begin()), static_cast<size_t>(most - loads.begin())});
  }
  for (const size_t i : extremes)
    finding.evidence.push_back(fmt::format("Broker {} has {} with {}, and leads {}", model.brokers[i].id,
                                           pluralize(static_cast<size_t>(loads[i].replicas), "replica"),
                                           format_size(static_cast<uint64_t>(loads[i].size_bytes)),
                                           format_count(loads[i].leaders)));
  findings.push_back(std::move(finding));
}

void add_forgotten_throttle(Findings& findings, const Throttles& throttles) {
  if (throttles == Throttles{}) return;
  std::vector<std::string> topics;
  for (const auto& [topic, replicas] : throttles.topics) topics.push_back(topic);
  const bool is_effective = !topics.empty() && !throttles.bytes_per_second.empty();
  Finding finding{
      .severity = is_effective ? Severity::warning : Severity::notice,
      .pitfall = "forgotten throttle",
      .summary = is_effective
                     ? "Replication is throttled although nothing is moving, which slows recovery after an outage"
                     : "Part of a replication throttle is still configured, and will affect the next reassignment",
      .remedies = {"moldau cluster reassign --unthrottle"}};
  if (!throttles.bytes_per_second.empty())
    finding.evidence.push_back("Rate: " + format_list(describe_rates(throttles)));
  if (!topics.empty()) finding.evidence.push_back("Topics: " + format_list(topics));
  findings.push_back(std::move(finding));
}

void add_moves(Findings& findings, const BalanceSnapshot& snapshot) {
  std::vector<std::string> moves;
  std::set<int32_t> down_destinations;
  for (const balancer::Partition& partition : snapshot.model.partitions) {
    if (!partition.is_moving()) continue;
    moves.push_back(fmt::format("{} ({}% copied)", partition.id.name(), partition.copied_percent()));
    for (const balancer::Broker& broker : snapshot.model.brokers)
      if (broker.state == balancer::Broker::State::down && balancer::contains(partition.adding, broker.id))
        down_destinations.insert(broker.id);
  }
  Finding finding{.severity = Severity::notice,
                  .pitfall = "moves in progress",
                  .summary = fmt::format("{} {} being moved", pluralize(moves.size(), "partition"),
                                         moves.size() == 1 ? "is" : "are"),
                  .evidence = {format_list(moves)},
                  .remedies = {"Follow the progress with moldau cluster reassign --list"}};
  if (!snapshot.throttles.bytes_per_second.empty()) {
    finding.evidence.push_back("Throttle: " + format_list(describe_rates(snapshot.throttles)));
    finding.remedies.emplace_back(
        "If there is none, raise the throttle above the traffic of these partitions, and check the destinations' "
        "/health");
  }
  if (!down_destinations.empty()) {
    finding.severity = Severity::warning;
    finding.summary += fmt::format(", but a destination is down: broker {}", fmt::join(down_destinations, ", "));
    finding.remedies = {"Start the broker, or run moldau cluster reassign --cancel"};
  }
  findings.push_back(std::move(finding));
}

}  // namespace

Findings find_imbalance(const ClusterSnapshot& snapshot) {
  Findings findings;
  if (std::ranges::any_of(snapshot.balance.model.partitions, &balancer::Partition::is_moving)) {
    add_moves(findings, snapshot.balance);
  } else {
    add_forgotten_throttle(findings, snapshot.balance.throttles);
    add_imbalance(findings, snapshot.balance);
  }
  return findings;
}

}  // namespace moldau::doctor
