#include "sweep/three_nodes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/assert.h"
#include "protocol/record_batch.h"
#include "server/node.h"

namespace moldau::sim {

namespace {

constexpr uint64_t index_max_bytes = 1200;
constexpr int64_t check_interval_us = 2000;
constexpr int64_t persistent_problem_us = 15 * second_us;

// Uses small files and short intervals. All durability-related configs keep their defaults.
metadata::LoadedConfig config_of(int id, Variant variant) {
  std::string properties = fmt::format(
      "process.roles=broker,controller\nnode.id={0}\nlog.dirs={1}\n"
      "listeners=PLAINTEXT://10.0.0.{0}:9092,CONTROLLER://10.0.0.{0}:9093\ncontroller.listener.names=CONTROLLER\n"
      "controller.quorum.voters=1@10.0.0.1:9093,2@10.0.0.2:9093,3@10.0.0.3:9093\n"
      "broker.session.timeout.ms=3000\nbroker.heartbeat.interval.ms=500\nreplica.lag.time.max.ms=3000\n"
      "replica.socket.timeout.ms=3000\nauto.leader.rebalance.enable=false\n"
      "offsets.topic.num.partitions=1\ntransaction.state.log.num.partitions=1\n"
      "share.coordinator.state.topic.num.partitions=1\n"
      "metadata.log.segment.ms=8000\nmetadata.log.max.record.bytes.between.snapshots=6000\n"
      "log.index.interval.bytes=100\nlog.index.size.max.bytes={2}\nlog.flush.offset.checkpoint.interval.ms=5000\n"
      "log.cleaner.backoff.ms=2000\nlog.cleaner.dedupe.buffer.size=1100000\n"
      "log.retention.check.interval.ms=5000\nlog.segment.delete.delay.ms=500\n",
      id, volume_path, index_max_bytes);
  if (variant == Variant::durable) properties += "moldau.durable.acks=true\nmoldau.journal.bytes=262144\n";
  if (variant == Variant::tiered)
    properties +=
        "moldau.remote.store=s3://simulated/\nremote.log.manager.task.interval.ms=1000\n"
        "moldau.remote.backup.interval.ms=0\n"
        "rlmm.config.remote.log.metadata.topic.num.partitions=1\n";
  auto loaded = metadata::load_node_config({.file_name = "server.properties", .file_bytes = properties});
  if (!loaded) throw InvariantViolation{fmt::format("invalid configuration: {}", loaded.error())};
  return std::move(*loaded);
}

bool is_in_compacted_topic(const std::string& path) {
  return path.contains("/compacted-") || (path.contains("/__") && !path.contains("/__cluster_metadata-"));
}

// A metadata log segment may be deleted once a snapshot covers everything before the first remaining segment.
bool is_replaced_by_snapshot(const runtime::simulated::Disk& disk, const std::string& path) {
  if (!path.contains("/__cluster_metadata-")) return false;
  const std::vector<std::string> names = disk.files(path.substr(0, path.rfind('/')));
  std::optional<std::string> first_segment;
  std::string newest_snapshot;
  for (const std::string& name : names) {  // offsets have 20 digits, so names sort in offset order
    if (name.ends_with(".log")) first_segment = std::min(name, first_segment.value_or(name));
    if (name.ends_with(".checkpoint")) newest_snapshot = std::max(newest_snapshot, name);
  }
  return first_segment > path && newest_snapshot >= first_segment->substr(0, first_segment->rfind('.'));
}

bool is_uploaded(const objects::SimulatedBucket& bucket, const Bytes& segment) {
  protocol::BatchCursor cursor(segment);
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next())
    if (std::ranges::none_of(bucket.objects, [&](const auto& object) {
          return as_text(object.second.bytes).contains(as_text((*batch)->bytes));
        }))
      return false;
  return !bucket.objects.empty();
}

}  // namespace

ThreeNodes::ThreeNodes(uint64_t seed, Variant variant)
    : world(seed), bucket(world, seed), is_tiered(variant == Variant::tiered), is_durable(variant == Variant::durable) {
  for (const int id : node_ids)
    members_.push_back({&world.add_node(fmt::format("10.0.0.{}", id)), config_of(id, variant), {}});
  for (const int id : node_ids) machine(id).disk.max_preallocation_bytes = index_max_bytes;
}

// --- processes ---

runtime::task<void> ThreeNodes::serve(runtime::Environment& environment, const Member& member, Process& process) {
  const auto node = std::make_unique<server::Node>(
      environment, member.config,
      tiers::TieringOptions{.store = bucket.connect(environment), .block_bytes = 250, .sweep_interval_ms = 10'000});
  process.node = node.get();
  node->on_fatal = [&process](const std::string& reason) {
    process.failure = reason;
    process.node->abort_startup();
  };
  const auto started = co_await node->start();
  if (!started && process.failure.empty() && !process.stop_requested) process.failure = started.error();
  while (process.failure.empty() && !process.stop_requested) co_await runtime::sleep_ms(100);
  co_await node->stop();
  process.node = nullptr;
}

void ThreeNodes::start(int id) {
  Member& target_member = members_.at(static_cast<size_t>(id - 1));
  if (target_member.machine->is_running()) return;
  target_member.process = std::make_shared<Process>();
  world.boot(*target_member.machine,
             [this, &target_member, process = target_member.process](runtime::Environment& environment) {
               return serve(environment, target_member, *process);
             });
}

void ThreeNodes::stop(int id) {
  // A victim that fails during shutdown is restarted, so repeat the request.
  retry_until_ok("a clean shutdown", [&] {
    member(id).process->stop_requested = true;
    if (node(id) != nullptr && !node(id)->is_ready()) node(id)->abort_startup();
    return machine(id).is_running() ? fmt::format("node {} is still running", id) : "";
  });
}

void ThreeNodes::kill(int id) {
  if (!is_durable) return world.kill(machine(id));
  for (const auto& file : machine(id).disk.all_files()) file->dirty.clear();
  world.crash(machine(id));
}

server::Node* ThreeNodes::node(int id) const { return machine(id).is_running() ? member(id).process->node : nullptr; }

// --- monitoring ---

void ThreeNodes::set_victim(int id) {
  victim_ = id;
  for (const int other_id : node_ids)
    for (const std::string& path : machine(other_id).disk.files(volume_path)) {
      runtime::simulated::InodePtr file;
      if (other_id != id && path.ends_with(".log") && machine(other_id).disk.find(path, file) == 0)
        committed_segments_.push_back({other_id, path, file, file->cached.size()});
    }
  if (committed_segments_.empty()) throw InvariantViolation{"the healthy nodes have no segments to watch"};
}

void ThreeNodes::check_segments() const {
  for (const Segment& segment : committed_segments_) {
    runtime::simulated::InodePtr file;
    const bool exists = machine(segment.node_id).disk.find(segment.path, file) == 0 && file == segment.file;
    if (!exists && !is_in_compacted_topic(segment.path) && !is_uploaded(bucket, segment.file->cached) &&
        !is_replaced_by_snapshot(machine(segment.node_id).disk, segment.path))
      throw InvariantViolation{
          fmt::format("a healthy node discarded committed data: node {} removed {}", segment.node_id, segment.path)};
  }
}

void ThreeNodes::check_healthy_nodes() const {
  for (const int id : node_ids)
    if (const auto& process = member(id).process; id != victim_ && process && !process->failure.empty())
      throw InvariantViolation{fmt::format("healthy node {} failed: {}", id, process->failure)};
  for (const Segment& segment : committed_segments_)
    if (segment.file->cached.size() < segment.size_bytes && (!is_durable || metadata(segment.node_id)))  // replayed
      throw InvariantViolation{
          fmt::format("a healthy node discarded committed data: node {} truncated {} from {} to {} bytes",
                      segment.node_id, segment.path, segment.size_bytes, segment.file->cached.size())};
}

void ThreeNodes::check_victim() {
  const Process& process = *member(victim_).process;
  reported_problem_ = process.failure;
  // A step of the startup that merely takes long is not a report.
  if (const server::Node* running = node(victim_); running != nullptr && reported_problem_.empty())
    reported_problem_ = fmt::format("{}", fmt::join(running->problems(), "; "));
  if (reported_problem_.empty()) last_healthy_us_ = world.now_us();
  if (machine(victim_).is_running() || process.failure.empty() || restarts_left_ == 0) return;
  --restarts_left_;
  start(victim_);
}

bool ThreeNodes::is_out_of_service(int id) const {
  if (id != victim_ || reported_problem_.empty()) return false;
  return machine(id).is_running() ? world.now_us() - last_healthy_us_ > persistent_problem_us : restarts_left_ == 0;
}

// --- time ---

void ThreeNodes::run_until(const std::function<bool()>& done) {
  const int64_t deadline_us = world.now_us() + 2 * step_timeout_us;
  while (!done()) {
    if (!world.step() || world.now_us() > deadline_us) throw InvariantViolation{"a request hung"};
    if (world.now_us() < last_check_us_ + check_interval_us) continue;
    last_check_us_ = world.now_us();
    check_healthy_nodes();
    if (victim_ != 0) check_victim();
  }
}

void ThreeNodes::run_for(int64_t duration_us) {
  bool has_elapsed = false;
  world.after(duration_us, [&has_elapsed] { has_elapsed = true; });
  run_until([&] { return has_elapsed; });
}

void ThreeNodes::retry_until_ok(std::string_view goal, const std::function<std::string()>& attempt) {
  const int64_t deadline_us = world.now_us() + step_timeout_us;
  for (int64_t backoff_us = 20'000;; backoff_us = std::min(2 * backoff_us, second_us / 2)) {
    const std::string reason = attempt();
    if (reason.empty()) return;
    world.trace("waiting for", fmt::format("{}: {}", goal, reason));
    if (world.now_us() > deadline_us)
      throw InvariantViolation{fmt::format("timed out waiting for {}: {}", goal, reason)};
    run_for(backoff_us);
  }
}

// --- metadata ---

metadata::MetadataImagePtr ThreeNodes::metadata(int id) const {
  return node(id) != nullptr && node(id)->is_ready() ? node(id)->broker().replicas.first_shard().image : nullptr;
}

metadata::MetadataImagePtr ThreeNodes::metadata() const {
  metadata::MetadataImagePtr newest;
  for (const int id : node_ids)
    if (auto image = metadata(id); id != victim_ && image && (!newest || image->offset > newest->offset))
      newest = std::move(image);
  return newest;
}

int ThreeNodes::leader_of(std::string_view topic) const {
  const metadata::MetadataImagePtr image = metadata();
  const metadata::Topic* found = image ? image->find_topic(topic) : nullptr;
  return found == nullptr ? metadata::no_leader : found->partitions.front().leader;
}

std::string ThreeNodes::out_of_sync_reason(int id) const {
  if (node(id) == nullptr) return fmt::format("node {} is down", id);
  if (!node(id)->is_ready()) return fmt::format("node {} is not ready: {}", id, node(id)->not_ready_reason());
  const metadata::MetadataImagePtr image = metadata();
  if (!image || !image->is_active(id) || image->find_broker(id)->epoch != node(id)->broker().replicas.broker_epoch)
    return fmt::format("node {} is fenced", id);
  for (const auto& [topic_id, topic] : image->topics_by_id)
    if (const metadata::Partition& partition = topic->partitions.front();
        partition.has_replica(id) && std::ranges::find(partition.isr, id) == partition.isr.end())
      return fmt::format("node {} is not in the ISR of {}", id, topic->name);
  return "";
}

}  // namespace moldau::sim
