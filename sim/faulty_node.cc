#include "faulty_node.h"

#include <fmt/format.h>

#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace moldau::sim {

namespace {

constexpr int64_t health_check_interval_us = 5'000'000;
constexpr int max_failed_checks = 3;

template <class T>
T& pick_from(std::vector<T>& choices, runtime::simulated::Random& random) {
  return choices[random.below(choices.size())];
}

}  // namespace

FaultyNode::FaultyNode(runtime::simulated::World& world, Server& target_broker, CrashPolicy& crash_policy)
    : broker(target_broker),
      world_(world),
      crash_policy_(crash_policy),
      previous_files_(copy_files(target_broker.machine.disk, log_directories[0])) {
  monitor_health(0);
}

void FaultyNode::inject_fault() {
  if (!broker.machine.is_running() || !crash_policy_.try_reserve_crash(broker, true)) return;
  switch (world_.random().below(3)) {
    case 0:
      corrupt();
      // Restart the broker, because some files are read only at startup.
      return world_.after(world_.random().between(200'000, 4'000'000), [this] { broker.request_stop(); });
    case 1:
      world_.kill(broker.machine);
      return corrupt();
    default:
      broker.before_next_boot([this] { corrupt(); });
      return broker.request_stop();
  }
}

void FaultyNode::corrupt() {
  Files files = copy_files(broker.machine.disk, log_directories[0]);
  if (const std::optional<Corruption> corruption = pick_corruption(files)) {
    world_.trace("corrupt", fmt::format("{}{}: {} {}", broker.machine.host, corruption->path, corruption->fault,
                                        corruption->detail));
    inject(*corruption, broker.machine);
  }
  previous_files_ = std::move(files);
}

// Picks a random corruption. About half of all corruptions hit segment files, and all fault kinds are equally likely.
std::optional<Corruption> FaultyNode::pick_corruption(const Files& files) {
  runtime::simulated::Random& random = world_.random();
  const bool wants_segment = random.chance(0.4);
  std::vector<std::string> paths;
  for (const auto& [path, bytes] : files)
    if (!wants_segment || path.ends_with(".log")) paths.push_back(path);
  if (paths.empty()) return std::nullopt;
  const std::string& path = pick_from(paths, random);
  static const Files no_foreign_volume;
  std::vector<Corruption> corruptions =
      random.chance(0.15) ? directory_corruptions(path.substr(0, path.rfind('/')), previous_files_, no_foreign_volume)
                          : file_corruptions(path, files.at(path), previous_files_);
  std::map<std::string, std::vector<Corruption>> by_fault;
  for (Corruption& candidate : corruptions) by_fault[candidate.fault].push_back(std::move(candidate));
  return pick_from(std::next(by_fault.begin(), static_cast<ptrdiff_t>(random.below(by_fault.size())))->second, random);
}

// `failed_checks` is the number of consecutive checks that found the broker unhealthy.
void FaultyNode::monitor_health(int failed_checks) {
  failed_checks = broker.is_unhealthy() ? failed_checks + 1 : 0;
  if (failed_checks >= max_failed_checks && crash_policy_.try_reserve_crash(broker, true)) {
    world_.replace_disk(broker.machine);
    failed_checks = 0;
  }
  world_.after(health_check_interval_us, [this, failed_checks] { monitor_health(failed_checks); });
}

}  // namespace moldau::sim
