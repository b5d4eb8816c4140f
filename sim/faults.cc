#include "faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <span>
#include <utility>

#include "objects/simulated_store_for_test.h"
#include "workload.h"

namespace moldau::sim {

using runtime::simulated::Random;
using runtime::simulated::World;

namespace {

// Picks a random wall clock offset, in hours. Any two distinct offsets differ by more than the largest clock change
// that a node accepts as a legitimate correction. Runs with power loss use more widely spaced offsets, because a node
// accepts a larger change after a reboot.
int64_t random_clock_offset_hours(Random& random, bool has_power_loss) {
  static constexpr int64_t without_power_loss[] = {-200, -26, -5, 0, 0, 3, 12, 48, 400, 8800, 90'000};
  static constexpr int64_t with_power_loss[] = {-9000, -200, -60, 0, 0, 30, 80, 400, 8800, 90'000};
  const std::span<const int64_t> hours =
      has_power_loss ? std::span<const int64_t>(with_power_loss) : std::span<const int64_t>(without_power_loss);
  return hours[random.below(hours.size())];
}

}  // namespace

Faults::Faults(const Plan& plan, World& world, FaultTargets targets)
    : plan_(plan), world_(world), targets_(std::move(targets)), crash_policy_(targets_.controllers) {}

// --- scheduling ---

// Runs `fault` repeatedly, at random intervals that average `interval_us`. An interval of 0 disables the fault.
void Faults::repeat(int64_t interval_us, std::function<void()> fault) {
  if (interval_us == 0) return;
  const int64_t wait_us = world_.random().between(interval_us / 4, interval_us * 7 / 4);
  if (world_.now_us() + wait_us >= end_us_) return;
  world_.after(wait_us, [this, interval_us, fault = std::move(fault)] {
    fault();
    repeat(interval_us, fault);
  });
}

void Faults::schedule(int64_t end_us) {
  begin_us_ = world_.now_us();
  end_us_ = end_us;
  world_.wire().faults.reset = plan_.tcp_reset_probability;
  for (Server* broker : targets_.brokers) {
    broker->machine.disk_faults.max_latency_us = plan_.max_disk_latency_us;
    broker->machine.disk_faults.early_writeback = plan_.writeback_fraction;
  }
  repeat(plan_.crash_interval_us, [this] { crash_broker(); });
  repeat(plan_.restart_interval_us, [this] { pick_broker().request_stop(); });
  repeat(plan_.connection_reset_interval_us, [this] { world_.wire().break_connections(pick_broker().machine.host); });
  repeat(plan_.client_isolation_interval_us, [this] { isolate_client(); });
  // A broker that is paused for longer than its session timeout loses leadership without knowing it.
  const int64_t max_pause_us = plan_.cluster ? 2000 * plan_.cluster->session_timeout_ms : 2'000'000;
  repeat(plan_.pause_interval_us, [this, max_pause_us] {
    Server& paused = pick_broker();
    if (paused.machine.is_running()) world_.pause(paused.machine, world_.random().between(10'000, max_pause_us));
  });
  repeat(plan_.clock_jump_interval_us,
         [this] { pick_broker().machine.clock_offset_ms += world_.random().between(-3'600'000, 3'600'000); });
  repeat(plan_.large_clock_jump_interval_us, [this] {
    pick_broker().machine.clock_offset_ms =
        random_clock_offset_hours(world_.random(), plan_.has_power_loss) * 3'600'000;
  });
  repeat(plan_.full_disk_interval_us, [this] { fill_disk(); });
  repeat(plan_.failed_sync_interval_us, [this] { fail_sync(); });
  repeat(plan_.client_crash_interval_us, [this] { targets_.kill_client(pick_client()); });
  if (plan_.cluster) schedule_in_cluster();
  if (plan_.tiering) schedule_with_tiering();
}

void Faults::schedule_with_tiering() {
  heal_store();
  repeat(plan_.tiering->store_fault_interval_us, [this] { disturb_store(); });
  if (plan_.tiering->side_topic == TieringPlan::SideTopic::unclean)
    repeat(2'500'000, [this] { force_unclean_election(); });
}

void Faults::schedule_in_cluster() {
  repeat(plan_.cluster->block_link_interval_us, [this] { block_link(); });
  repeat(plan_.cluster->slow_link_interval_us, [this] { slow_link(); });
  repeat(plan_.cluster->disk_wipe_interval_us, [this] { replace_disk(); });
  if (!plan_.cluster->is_combined_mode)
    repeat(plan_.cluster->controller_restart_interval_us, [this] { restart_controller(); });
  repeat(plan_.cluster->blackout_interval_us, [this] { cluster_power_loss(); });
  repeat(plan_.cluster->slow_disk_interval_us, [this] { slow_disk(); });
  repeat(plan_.cluster->outage_interval_us, [this] { start_long_outage(); });
  repeat(plan_.cluster->full_shutdown_interval_us, [this] { stop_all(); });
  repeat(plan_.cluster->address_swap_interval_us, [this] { swap_addresses(); });
  if (plan_.cluster->corruption_interval_us > 0) faulty_node_.emplace(world_, pick_broker(), crash_policy_);
  repeat(plan_.cluster->corruption_interval_us, [this] { faulty_node_->inject_fault(); });
}

void Faults::heal() {
  world_.wire().faults = {};
  world_.wire().heal();
  world_.wire().clear_misdirections();
  if (plan_.tiering) heal_store();
  for (Server* server : servers()) {
    server->machine.disk.capacity_bytes = UINT64_MAX;
    server->machine.disk_faults = {};
    server->keep_down_until(0);
  }
}

// --- choosing targets ---

std::vector<Server*> Faults::servers() const {
  std::vector<Server*> all_servers = targets_.brokers;
  if (plan_.cluster && !plan_.cluster->is_combined_mode) all_servers.push_back(targets_.controllers.front());
  return all_servers;
}

// Consumes no random number when there is only one broker, so that existing single-node seeds still produce the same
// runs.
Server& Faults::pick_broker() {
  const size_t count = targets_.brokers.size();
  return *targets_.brokers[count == 1 ? 0 : world_.random().below(count)];
}

const std::string& Faults::pick_client() { return targets_.clients[world_.random().below(targets_.clients.size())]; }

// Picks two machines in a cluster, at least one of which is a server.
std::pair<std::string, std::string> Faults::pick_link() {
  std::vector<std::string> hosts;
  if (!plan_.cluster->is_combined_mode) hosts.push_back(targets_.controllers.front()->machine.host);
  for (const Server* broker : targets_.brokers) hosts.push_back(broker->machine.host);
  std::swap(hosts.front(), hosts[world_.random().below(hosts.size())]);
  std::string first = std::move(hosts.front());
  std::string second = world_.random().chance(0.7) ? hosts[1 + world_.random().below(hosts.size() - 1)] : pick_client();
  if (world_.random().chance(0.5)) std::swap(first, second);
  return {std::move(first), std::move(second)};
}

// --- crashes and shutdowns ---

// Runs with power loss also include process kills. A kill preserves the page cache, including data that a failed fsync
// did not write to disk.
void Faults::crash_broker() {
  Server& broker = pick_broker();
  if (!broker.machine.is_running()) return;
  const bool is_power_loss = plan_.has_power_loss && world_.random().chance(0.6);
  const bool loses_records = is_power_loss && plan_.cluster && plan_.cluster->relies_on_replication;
  if (loses_records && faulty_node_ && &broker != faulty_node()) return;
  if (plan_.cluster && !crash_policy_.try_reserve_crash(broker, loses_records)) return;
  is_power_loss ? world_.crash(broker.machine) : world_.kill(broker.machine);
}

void Faults::replace_disk() {
  Server& broker = pick_broker();
  if (broker.machine.is_running() && crash_policy_.try_reserve_crash(broker, true)) world_.replace_disk(broker.machine);
}

// Simulates a cluster-wide power loss in which one broker also loses its disk or a sector. This must be survivable,
// because every acknowledged record is on the disks of at least two brokers.
void Faults::cluster_power_loss() {
  // A broker that has not yet created a replica's log cannot prove after a power loss that it kept all records. If
  // another broker lost its disk at the same time, partitions would stay leaderless.
  constexpr int64_t log_creation_grace_us = 1'000'000;
  if (world_.now_us() < begin_us_ + log_creation_grace_us) return;
  Server& victim = pick_broker();
  if (!crash_policy_.try_reserve_cluster_crash(targets_.brokers, victim)) return;
  for (const Server* server : targets_.brokers) world_.crash(server->machine);
  for (const Server* server : targets_.controllers)
    if (server->machine.is_running()) world_.crash(server->machine);
  if (world_.random().chance(0.4))
    world_.replace_disk(victim.machine);
  else
    lose_sector(victim);
}

// Fills a sector of some partition's log, or of a journal, with zeros, while the machine is down.
void Faults::lose_sector(const Server& broker) {
  const bool has_unclean_elections = plan_.tiering && plan_.tiering->side_topic == TieringPlan::SideTopic::unclean;
  runtime::simulated::Disk& disk = broker.machine.disk;
  std::vector<std::pair<std::string, runtime::simulated::InodePtr>> logs;
  for (const char* directory : log_directories) {
    std::vector<runtime::DirectoryEntry> partitions;
    disk.list(directory, partitions);
    for (const runtime::DirectoryEntry& partition : partitions) {
      const std::string path = fmt::format("{}/{}", directory, partition.name);
      if (runtime::simulated::InodePtr journal; path.ends_with(".journal") && disk.find(path, journal) == 0)
        logs.insert(logs.end(), 4, {path, journal});
      // Unclean elections leave records that no other replica has, and only an operator can give those up.
      if (has_unclean_elections && partition.name.starts_with(side_topic_name)) continue;
      std::vector<runtime::DirectoryEntry> files;
      if (partition.is_directory && !partition.name.starts_with("__cluster_metadata")) disk.list(path, files);
      for (const runtime::DirectoryEntry& file : files) {
        runtime::simulated::InodePtr found;
        if (!file.name.ends_with(".log") || disk.find(path + "/" + file.name, found) != 0 || found->durable.empty())
          continue;
        logs.emplace_back(path + "/" + file.name, std::move(found));
      }
    }
  }
  if (logs.empty()) return;
  constexpr size_t sector_bytes = 512;
  const auto& [path, log] = logs[world_.random().below(logs.size())];
  const size_t begin = world_.random().below(log->durable.size()) / sector_bytes * sector_bytes;
  const size_t size = std::min(sector_bytes, log->durable.size() - begin);
  world_.trace("lose sector", broker.machine.host + path, begin);
  if (path.ends_with(".log"))
    crash_policy_.record_lost_sector(broker, std::filesystem::path(path).parent_path().filename());
  for (Bytes* bytes : {&log->durable, &log->cached})
    std::fill_n(bytes->begin() + static_cast<ptrdiff_t>(begin), size, std::byte{0});
}

// Any kind of shutdown is safe, because the controller flushes every metadata change.
void Faults::restart_controller() {
  Server& controller = *targets_.controllers.front();
  if (!controller.machine.is_running()) return;
  switch (world_.random().below(3)) {
    case 0:
      return world_.crash(controller.machine);
    case 1:
      return world_.kill(controller.machine);
    default:
      return controller.request_stop();
  }
}

void Faults::start_long_outage() {
  Server& broker = pick_broker();
  if (!broker.machine.is_running()) return;
  broker.keep_down_until(world_.now_us() + world_.random().between(1000, 4000) * plan_.cluster->session_timeout_ms);
  if (world_.random().chance(0.5) && crash_policy_.try_reserve_crash(broker, false))
    world_.kill(broker.machine);
  else
    broker.request_stop();
}

// Shuts down all nodes cleanly. They restart in random order, so the last node to stop need not be the first to start.
void Faults::stop_all() {
  for (Server* server : servers()) {
    server->keep_down_until(world_.now_us() + world_.random().between(2'000'000, 5'000'000));
    world_.after(world_.random().between(0, 1'500'000), [server] { server->request_stop(); });
  }
}

// While one broker is down, another is the only in-sync replica of the partitions that have just these two. It then
// stops, and the first one returns without its last records.
void Faults::force_unclean_election() {
  if (world_.now_us() < unclean_election_end_us_) return;
  const std::vector<Server*>& brokers = targets_.brokers;
  const size_t first = world_.random().below(brokers.size());
  Server& lagging = *brokers[first];
  Server& ahead = *brokers[(first + 1 + world_.random().below(brokers.size() - 1)) % brokers.size()];
  const int64_t outage_us = world_.random().between(2'500'000, 4'500'000);
  const int64_t second_outage_us = 2'000'000 + 1000 * plan_.cluster->session_timeout_ms;
  unclean_election_end_us_ = world_.now_us() + outage_us + second_outage_us;
  world_.trace("force unclean election", lagging.machine.host + " " + ahead.machine.host);
  lagging.keep_down_until(world_.now_us() + outage_us);
  lagging.request_stop();
  world_.after(outage_us, [this, &ahead, second_outage_us] {
    ahead.keep_down_until(world_.now_us() + second_outage_us);
    ahead.request_stop();
  });
}

// --- the object store ---

void Faults::heal_store() {
  targets_.bucket->faults = {.max_late_ms = 4000};
  if (plan_.tiering->has_distant_store) targets_.bucket->faults.min_latency_ms = 700;
}

// Faults that overlap add up, and end together.
void Faults::disturb_store() {
  objects::BucketFaults& faults = targets_.bucket->faults;
  Random& random = world_.random();
  const double probability = random.chance(0.5) ? 0.1 : 0.5;
  const std::pair<const char*, std::function<void()>> kinds[] = {
      {"slow store", [&] { faults.max_latency_ms = random.between(100, 3000); }},
      {"store down", [&] { faults.is_down = true; }},
      {"store full", [&] { faults.is_full = true; }},
      {"store denies", [&] { faults.is_denied = true; }},
      {"store fails before", [&] { faults.fail_before = probability; }},
      {"store fails after", [&] { faults.fail_after = probability; }},
      {"store acts late", [&] { faults.late = probability; }},
      {"short bodies", [&] { faults.short_body = probability; }},
      {"corrupt bodies", [&] { faults.damaged_body = probability; }}};
  const auto& [name, start] = kinds[random.below(std::size(kinds) - (plan_.tiering->has_corrupt_downloads ? 0 : 2))];
  world_.trace(name, "");
  start();
  ++store_fault_count_;
  world_.after(random.between(200'000, 3'000'000), [this] {
    if (--store_fault_count_ == 0) heal_store();
  });
}

// --- the network ---

void Faults::isolate_client() {
  const std::string client = pick_client();
  const std::string& broker = pick_broker().machine.host;
  if (world_.random().chance(0.5)) world_.wire().block(client, broker);
  if (world_.random().chance(0.5)) world_.wire().block(broker, client);
  world_.after(world_.random().between(100'000, 3'000'000), [this] { world_.wire().heal(); });
}

void Faults::block_link() {
  const auto [from, to] = pick_link();
  const bool is_bidirectional = world_.random().chance(0.4);
  world_.trace(is_bidirectional ? "block both ways" : "block", from + " " + to);
  world_.wire().block(from, to);
  if (is_bidirectional) world_.wire().block(to, from);
  world_.after(world_.random().between(100'000, 5'000'000), [this, from, to, is_bidirectional] {
    world_.wire().heal(from, to);
    if (is_bidirectional) world_.wire().heal(to, from);
  });
}

void Faults::slow_link() {
  const auto [from, to] = pick_link();
  world_.trace("slow link", from + " " + to);
  world_.wire().set_faults(from, to,
                           {.max_latency_us = world_.random().between(1000, 100'000),
                            .slow = 0.1,
                            .max_slow_us = 1'000'000,
                            .reset = world_.random().chance(0.5) ? 0.01 : 0});
  world_.after(world_.random().between(100'000, 5'000'000), [this, from, to] { world_.wire().heal(from, to); });
}

// Temporarily swaps the addresses of two brokers, so that nodes connecting to either reach the other. Connections
// opened during the swap stay open afterward. Clients are not affected.
void Faults::swap_addresses() {
  const std::string& first = pick_broker().machine.host;
  const std::string& second = pick_broker().machine.host;
  if (first == second) return;
  world_.trace("swap addresses", first + " " + second);
  for (const Server* server : servers()) {
    world_.wire().misdirect(server->machine.host, first, second);
    world_.wire().misdirect(server->machine.host, second, first);
  }
  for (const std::string& host : {first, second}) world_.wire().break_connections(host);
  world_.after(world_.random().between(500'000, 4'000'000), [this] { world_.wire().clear_misdirections(); });
}

// --- the disk ---

void Faults::slow_disk() {
  const std::vector<Server*> all_servers = servers();
  runtime::simulated::Node& machine = all_servers[world_.random().below(all_servers.size())]->machine;
  world_.trace("slow disk", machine.host);
  machine.disk_faults.slow = 0.5;
  machine.disk_faults.max_slow_us = world_.random().between(100'000, 3'000'000);
  world_.after(world_.random().between(1'000'000, 8'000'000), [&faults = machine.disk_faults] {
    const runtime::simulated::DiskFaults defaults;
    faults.slow = defaults.slow;
    faults.max_slow_us = defaults.max_slow_us;
  });
}

// A directory that has no room for the replay of its journal fails, and its operator restarts the node.
void Faults::fill_disk() {
  Server& broker = pick_broker();
  runtime::simulated::Disk& disk = broker.machine.disk;
  disk.capacity_bytes = disk.used_bytes() + world_.random().below(4000);
  const int replayed_boot = broker.metadata() == nullptr ? -1 : broker.machine.boots();
  world_.after(world_.random().between(100'000, 2'000'000), [this, &broker, replayed_boot] {
    broker.machine.disk.capacity_bytes = UINT64_MAX;
    if (plan_.durable_acks && broker.machine.boots() != replayed_boot && broker.is_unhealthy()) broker.request_stop();
  });
}

// Makes the next fsync fail. A crash follows soon afterward, because only a restart reveals what the failed flush left
// on disk.
void Faults::fail_sync() {
  pick_broker().machine.disk_faults.fail_next_syncs = 1;
  world_.after(world_.random().between(200'000, 2'000'000), [this] { crash_broker(); });
}

}  // namespace moldau::sim
