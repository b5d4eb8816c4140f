#include "bad_node.h"

#include <fmt/format.h>

#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace moldau::sim {

namespace {

constexpr int64_t look_every_us = 5'000'000;
constexpr int complaints_before_new_disk = 3;

template <class T>
T& pick_from(std::vector<T>& choices, runtime::simulated::Random& random) {
  return choices[random.below(choices.size())];
}

}  // namespace

BadNode::BadNode(runtime::simulated::World& world, Server& bad, UncleanEnds& unclean_ends)
    : broker(bad),
      world_(world),
      unclean_ends_(unclean_ends),
      older_(copy_files(bad.machine.disk, log_directories[0])) {
  look_after(0);
}

void BadNode::strike() {
  if (!broker.machine.is_running() || !unclean_ends_.permit(broker, true)) return;
  switch (world_.random().below(3)) {
    case 0:
      damage();
      // Restart the broker, because some files are read only at startup.
      return world_.after(world_.random().between(200'000, 4'000'000), [this] { broker.ask_to_stop(); });
    case 1:
      world_.kill(broker.machine);
      return damage();
    default:
      broker.before_next_boot([this] { damage(); });
      return broker.ask_to_stop();
  }
}

void BadNode::damage() {
  Files files = copy_files(broker.machine.disk, log_directories[0]);
  if (const std::optional<Damage> drawn = draw_damage(files)) {
    world_.trace("corrupt", fmt::format("{}{}: {} {}", broker.machine.host, drawn->path, drawn->fault, drawn->detail));
    inflict(*drawn, broker.machine);
  }
  older_ = std::move(files);
}

// Segments get about half of all corruptions, and all fault kinds are equally likely.
std::optional<Damage> BadNode::draw_damage(const Files& files) {
  runtime::simulated::Random& random = world_.random();
  const bool wants_segment = random.chance(0.4);
  std::vector<std::string> paths;
  for (const auto& [path, bytes] : files)
    if (!wants_segment || path.ends_with(".log")) paths.push_back(path);
  if (paths.empty()) return std::nullopt;
  const std::string& path = pick_from(paths, random);
  static const Files no_foreign_volume;
  std::vector<Damage> damages = random.chance(0.15)
                                    ? damages_of_directory(path.substr(0, path.rfind('/')), older_, no_foreign_volume)
                                    : damages_of_file(path, files.at(path), older_);
  std::map<std::string, std::vector<Damage>> by_fault;
  for (Damage& each : damages) by_fault[each.fault].push_back(std::move(each));
  return pick_from(std::next(by_fault.begin(), static_cast<ptrdiff_t>(random.below(by_fault.size())))->second, random);
}

// `failed_checks` is the number of consecutive checks that found the broker unhealthy.
void BadNode::look_after(int complaints) {
  complaints = broker.complains() ? complaints + 1 : 0;
  if (complaints >= complaints_before_new_disk && unclean_ends_.permit(broker, true)) {
    world_.replace_disk(broker.machine);
    complaints = 0;
  }
  world_.after(look_every_us, [this, complaints] { look_after(complaints); });
}

}  // namespace moldau::sim
