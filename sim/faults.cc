#include "faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

namespace moldau::sim {

using runtime::simulated::Random;
using runtime::simulated::World;

namespace {

// Draws a clock offset in hours. Any two distinct values differ by more than the largest correction that the node
// accepts. They are further apart with power loss, because a node accepts a larger jump after a reboot.
int64_t draw_leap_hours(Random& random, bool machine_goes_down) {
  static constexpr int64_t without_power_cuts[] = {-200, -26, -5, 0, 0, 3, 12, 48, 400, 8800, 90'000};
  static constexpr int64_t with_power_cuts[] = {-9000, -200, -60, 0, 0, 30, 80, 400, 8800, 90'000};
  const std::span<const int64_t> hours =
      machine_goes_down ? std::span<const int64_t>(with_power_cuts) : std::span<const int64_t>(without_power_cuts);
  return hours[random.below(hours.size())];
}

}  // namespace

Faults::Faults(const Plan& plan, World& world, Targets targets)
    : plan_(plan), world_(world), targets_(std::move(targets)), unclean_ends_(targets_.controllers) {}

// --- scheduling ---

// Runs `fault` repeatedly, at random intervals of `every_us` on average.
void Faults::repeat(int64_t every_us, std::function<void()> fault) {
  if (every_us == 0) return;
  const int64_t wait_us = world_.random().between(every_us / 4, every_us * 7 / 4);
  if (world_.now_us() + wait_us >= end_us_) return;
  world_.after(wait_us, [this, every_us, fault = std::move(fault)] {
    fault();
    repeat(every_us, fault);
  });
}

void Faults::schedule(int64_t end_us) {
  begin_us_ = world_.now_us();
  end_us_ = end_us;
  world_.wire().faults.reset = plan_.segment_reset;
  for (Server* broker : targets_.brokers) {
    broker->machine.disk_faults.latency_us_max = plan_.disk_latency_us_max;
    broker->machine.disk_faults.written_back = plan_.written_back;
  }
  repeat(plan_.end_every_us, [this] { end_broker(); });
  repeat(plan_.restart_every_us, [this] { pick_broker().ask_to_stop(); });
  repeat(plan_.reset_every_us, [this] { world_.wire().break_connections(pick_broker().machine.host); });
  repeat(plan_.block_every_us, [this] { cut_off_client(); });
  // A broker that is paused for longer than its session timeout loses leadership without knowing it.
  const int64_t longest_pause_us = plan_.cluster ? 2000 * plan_.cluster->session_timeout_ms : 2'000'000;
  repeat(plan_.pause_every_us, [this, longest_pause_us] {
    Server& paused = pick_broker();
    if (paused.machine.is_running()) world_.pause(paused.machine, world_.random().between(10'000, longest_pause_us));
  });
  repeat(plan_.clock_jump_every_us,
         [this] { pick_broker().machine.clock_offset_ms += world_.random().between(-3'600'000, 3'600'000); });
  repeat(plan_.clock_leap_every_us, [this] {
    pick_broker().machine.clock_offset_ms = draw_leap_hours(world_.random(), plan_.power_cuts) * 3'600'000;
  });
  repeat(plan_.full_disk_every_us, [this] { fill_disk(); });
  repeat(plan_.failed_sync_every_us, [this] { fail_sync(); });
  repeat(plan_.client_end_every_us, [this] { targets_.kill_client(pick_client()); });
  if (plan_.cluster) schedule_in_cluster();
}

void Faults::schedule_in_cluster() {
  repeat(plan_.cluster->cut_every_us, [this] { cut_direction(); });
  repeat(plan_.cluster->slow_link_every_us, [this] { slow_direction(); });
  repeat(plan_.cluster->wipe_every_us, [this] { replace_disk(); });
  if (!plan_.cluster->has_equal_nodes) repeat(plan_.cluster->controller_end_every_us, [this] { end_controller(); });
  repeat(plan_.cluster->blackout_every_us, [this] { black_out(); });
  repeat(plan_.cluster->slow_disk_every_us, [this] { slow_disk(); });
  repeat(plan_.cluster->absence_every_us, [this] { send_away(); });
  repeat(plan_.cluster->stop_all_every_us, [this] { stop_all(); });
  repeat(plan_.cluster->swap_every_us, [this] { swap_addresses(); });
  if (plan_.cluster->damage_every_us > 0) bad_node_.emplace(world_, pick_broker(), unclean_ends_);
  repeat(plan_.cluster->damage_every_us, [this] { bad_node_->strike(); });
}

void Faults::heal() {
  world_.wire().faults = {};
  world_.wire().heal();
  world_.wire().direct_right();
  for (Server* server : servers()) {
    server->machine.disk.capacity_bytes = UINT64_MAX;
    server->machine.disk_faults = {};
    server->keep_away_until(0);
  }
}

// --- choosing targets ---

std::vector<Server*> Faults::servers() const {
  std::vector<Server*> all = targets_.brokers;
  if (plan_.cluster && !plan_.cluster->has_equal_nodes) all.push_back(targets_.controllers.front());
  return all;
}

// Draws no random number for a single node, so that single-node seeds keep their behavior.
Server& Faults::pick_broker() {
  const size_t count = targets_.brokers.size();
  return *targets_.brokers[count == 1 ? 0 : world_.random().below(count)];
}

const std::string& Faults::pick_client() { return targets_.clients[world_.random().below(targets_.clients.size())]; }

// Picks two machines in a cluster, at least one of which is a server.
std::pair<std::string, std::string> Faults::pick_direction() {
  std::vector<std::string> hosts;
  if (!plan_.cluster->has_equal_nodes) hosts.push_back(targets_.controllers.front()->machine.host);
  for (const Server* broker : targets_.brokers) hosts.push_back(broker->machine.host);
  std::swap(hosts.front(), hosts[world_.random().below(hosts.size())]);
  std::string one = std::move(hosts.front());
  std::string other = world_.random().chance(0.7) ? hosts[1 + world_.random().below(hosts.size() - 1)] : pick_client();
  if (world_.random().chance(0.5)) std::swap(one, other);
  return {std::move(one), std::move(other)};
}

// --- crashes and shutdowns ---

// Worlds with power loss also have process kills. A kill preserves the page cache, including data that a failed sync
// did not write to the disk.
void Faults::end_broker() {
  Server& broker = pick_broker();
  if (!broker.machine.is_running()) return;
  const bool is_power_cut = plan_.power_cuts && world_.random().chance(0.6);
  const bool loses_records = is_power_cut && plan_.cluster && plan_.cluster->relies_on_replicas;
  if (loses_records && bad_node_ && &broker != bad_node()) return;
  if (plan_.cluster && !unclean_ends_.permit(broker, loses_records)) return;
  is_power_cut ? world_.crash(broker.machine) : world_.kill(broker.machine);
}

void Faults::replace_disk() {
  Server& broker = pick_broker();
  if (broker.machine.is_running() && unclean_ends_.permit(broker, true)) world_.replace_disk(broker.machine);
}

// Every acknowledged record is on the disks of at least two brokers, so one disk may be lost.
void Faults::black_out() {
  // A broker that has not yet created a replica's log cannot prove after a power loss that it kept all records. If
  // another broker lost its disk at the same time, partitions would stay leaderless.
  constexpr int64_t until_logs_are_there_us = 1'000'000;
  if (world_.now_us() < begin_us_ + until_logs_are_there_us) return;
  Server& victim = pick_broker();
  if (!unclean_ends_.permit_all(targets_.brokers, victim)) return;
  for (const Server* server : targets_.brokers) world_.crash(server->machine);
  for (const Server* server : targets_.controllers)
    if (server->machine.is_running()) world_.crash(server->machine);
  if (world_.random().chance(0.4))
    world_.replace_disk(victim.machine);
  else
    lose_sector(victim);
}

// Fills a sector of some partition's log with zeros, while the machine is down.
void Faults::lose_sector(const Server& broker) {
  runtime::simulated::Disk& disk = broker.machine.disk;
  std::vector<std::pair<std::string, runtime::simulated::InodePtr>> logs;
  for (const char* directory : log_directories) {
    std::vector<runtime::DirectoryEntry> partitions;
    disk.list(directory, partitions);
    for (const runtime::DirectoryEntry& partition : partitions) {
      const std::string path = fmt::format("{}/{}", directory, partition.name);
      std::vector<runtime::DirectoryEntry> files;
      if (partition.is_directory && !partition.name.starts_with("__cluster_metadata")) disk.list(path, files);
      for (const runtime::DirectoryEntry& file : files) {
        runtime::simulated::InodePtr found;
        if (!file.name.ends_with(".log") || disk.find(path + "/" + file.name, found) != 0 || found->kept.empty())
          continue;
        logs.emplace_back(path + "/" + file.name, std::move(found));
      }
    }
  }
  if (logs.empty()) return;
  constexpr size_t sector_bytes = 512;
  const auto& [path, log] = logs[world_.random().below(logs.size())];
  const size_t begin = world_.random().below(log->kept.size()) / sector_bytes * sector_bytes;
  const size_t size = std::min(sector_bytes, log->kept.size() - begin);
  world_.trace("lose sector", broker.machine.host + path, begin);
  for (Bytes* bytes : {&log->kept, &log->seen})
    std::fill_n(bytes->begin() + static_cast<ptrdiff_t>(begin), size, std::byte{0});
}

// Any kind of shutdown is safe, because the controller flushes every metadata change.
void Faults::end_controller() {
  Server& controller = *targets_.controllers.front();
  if (!controller.machine.is_running()) return;
  switch (world_.random().below(3)) {
    case 0:
      return world_.crash(controller.machine);
    case 1:
      return world_.kill(controller.machine);
    default:
      return controller.ask_to_stop();
  }
}

void Faults::send_away() {
  Server& broker = pick_broker();
  if (!broker.machine.is_running()) return;
  broker.keep_away_until(world_.now_us() + world_.random().between(1000, 4000) * plan_.cluster->session_timeout_ms);
  if (world_.random().chance(0.5) && unclean_ends_.permit(broker, false))
    world_.kill(broker.machine);
  else
    broker.ask_to_stop();
}

// Nodes restart in any order, so the last to stop need not be the first to start.
void Faults::stop_all() {
  for (Server* server : servers()) {
    server->keep_away_until(world_.now_us() + world_.random().between(2'000'000, 5'000'000));
    world_.after(world_.random().between(0, 1'500'000), [server] { server->ask_to_stop(); });
  }
}

// --- the network ---

void Faults::cut_off_client() {
  const std::string client = pick_client();
  const std::string& broker = pick_broker().machine.host;
  if (world_.random().chance(0.5)) world_.wire().block(client, broker);
  if (world_.random().chance(0.5)) world_.wire().block(broker, client);
  world_.after(world_.random().between(100'000, 3'000'000), [this] { world_.wire().heal(); });
}

void Faults::cut_direction() {
  const auto [from, to] = pick_direction();
  const bool both = world_.random().chance(0.4);
  world_.trace(both ? "block both ways" : "block", from + " " + to);
  world_.wire().block(from, to);
  if (both) world_.wire().block(to, from);
  world_.after(world_.random().between(100'000, 5'000'000), [this, from, to, both] {
    world_.wire().heal(from, to);
    if (both) world_.wire().heal(to, from);
  });
}

void Faults::slow_direction() {
  const auto [from, to] = pick_direction();
  world_.trace("slow link", from + " " + to);
  world_.wire().set_faults(from, to,
                           {.latency_us_max = world_.random().between(1000, 100'000),
                            .slow = 0.1,
                            .slow_us_max = 1'000'000,
                            .reset = world_.random().chance(0.5) ? 0.01 : 0});
  world_.after(world_.random().between(100'000, 5'000'000), [this, from, to] { world_.wire().heal(from, to); });
}

// Connections opened during the swap stay open afterward. Clients are not affected.
void Faults::swap_addresses() {
  const std::string& one = pick_broker().machine.host;
  const std::string& other = pick_broker().machine.host;
  if (one == other) return;
  world_.trace("swap addresses", one + " " + other);
  for (const Server* server : servers()) {
    world_.wire().misdirect(server->machine.host, one, other);
    world_.wire().misdirect(server->machine.host, other, one);
  }
  for (const std::string& host : {one, other}) world_.wire().break_connections(host);
  world_.after(world_.random().between(500'000, 4'000'000), [this] { world_.wire().direct_right(); });
}

// --- the disk ---

void Faults::slow_disk() {
  const std::vector<Server*> all = servers();
  runtime::simulated::Node& machine = all[world_.random().below(all.size())]->machine;
  world_.trace("slow disk", machine.host);
  machine.disk_faults.slow = 0.5;
  machine.disk_faults.slow_us_max = world_.random().between(100'000, 3'000'000);
  world_.after(world_.random().between(1'000'000, 8'000'000), [&faults = machine.disk_faults] {
    const runtime::simulated::DiskFaults usual;
    faults.slow = usual.slow;
    faults.slow_us_max = usual.slow_us_max;
  });
}

void Faults::fill_disk() {
  runtime::simulated::Disk& disk = pick_broker().machine.disk;
  disk.capacity_bytes = disk.used_bytes() + world_.random().below(4000);
  world_.after(world_.random().between(100'000, 2'000'000), [&disk] { disk.capacity_bytes = UINT64_MAX; });
}

// Crash the node soon afterward, because only a restart reveals what a failed flush left on disk.
void Faults::fail_sync() {
  pick_broker().machine.disk_faults.fail_next_syncs = 1;
  world_.after(world_.random().between(200'000, 2'000'000), [this] { end_broker(); });
}

}  // namespace moldau::sim
