#include "server.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/log.h"
#include "checker/history.h"
#include "objects/simulated_store_for_test.h"
#include "server/node.h"

namespace moldau::sim {

using runtime::Environment;
using runtime::task;
using runtime::simulated::World;

namespace {

std::string host_of(int id) { return fmt::format("10.0.0.{}", id); }

// Configs common to all brokers, including standalone nodes.
std::string broker_properties(const Plan& plan) {
  return fmt::format(
      "log.dirs={}\noffsets.topic.num.partitions={}\ngroup.initial.rebalance.delay.ms=0\n"
      "group.min.session.timeout.ms=500\nlog.retention.check.interval.ms=300\nlog.segment.delete.delay.ms=500\n"
      "log.index.size.max.bytes=12000\nlog.flush.offset.checkpoint.interval.ms={}\n"
      "group.consumer.min.session.timeout.ms=500\ngroup.consumer.session.timeout.ms=1500\n"
      "group.consumer.min.heartbeat.interval.ms=100\ngroup.consumer.heartbeat.interval.ms=300\n"
      "group.consumer.assignment.interval.ms=100\n"
      "group.streams.min.session.timeout.ms=500\ngroup.streams.session.timeout.ms=1500\n"
      "group.streams.min.heartbeat.interval.ms=100\ngroup.streams.heartbeat.interval.ms=300\n"
      "group.streams.assignment.interval.ms=100\ngroup.streams.initial.rebalance.delay.ms=200\n"
      "group.streams.num.standby.replicas=1\n"
      "transaction.state.log.num.partitions=2\nshare.coordinator.state.topic.num.partitions=2\n"
      "group.share.min.record.lock.duration.ms={}\ngroup.share.record.lock.duration.ms={}\n"
      "group.share.delivery.count.limit={}\n"
      "transaction.abort.timed.out.transaction.cleanup.interval.ms=500\n",
      plan.log_dir_move_interval_us > 0 ? fmt::format("{}", fmt::join(log_directories, ",")) : log_directories[0],
      offsets_partitions, plan.checkpoint_ms, share_lock_ms, share_lock_ms, share_delivery_limit);
}

std::string standalone_properties(const Plan& plan, int id) {
  return fmt::format(
             "process.roles=broker,controller\nnode.id={1}\nlisteners=PLAINTEXT://{0}:9092,CONTROLLER://{0}:9093\n"
             "advertised.listeners=PLAINTEXT://{0}:9092,CONTROLLER://{0}:9093\n"
             "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n"
             "controller.listener.names=CONTROLLER\ninter.broker.listener.name=PLAINTEXT\n"
             "controller.quorum.bootstrap.servers={0}:9093\noffsets.topic.replication.factor=1\n"
             "transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\n"
             "share.coordinator.state.topic.replication.factor=1\nshare.coordinator.state.topic.min.isr=1\n",
             host_of(id), id) +
         broker_properties(plan);
}

std::string cluster_properties(const Plan& plan, int id) {
  const ClusterPlan& cluster = *plan.cluster;
  std::string common = fmt::format(
      "node.id={}\ncontroller.listener.names=CONTROLLER\nmin.insync.replicas=2\nbroker.session.timeout.ms={}\n"
      "broker.heartbeat.interval.ms={}\ndefault.replication.factor=3\n",
      id, cluster.session_timeout_ms, cluster.session_timeout_ms / 5);
  if (cluster.has_balancer)
    common +=
        "moldau.balancer.enable=true\nmoldau.balancer.interval.ms=300\nmoldau.balancer.cooldown.ms=2000\n"
        "moldau.balancer.broker.timeout.ms=500\nmoldau.balancer.bytes.per.second=200000\n";
  const std::string controllers =
      cluster.is_combined_mode
          ? fmt::format("controller.quorum.voters=1@{}:9093,2@{}:9093,3@{}:9093\n", host_of(1), host_of(2), host_of(3))
          : fmt::format("controller.quorum.bootstrap.servers={}:9093\n", host_of(controller_id));
  if (id == controller_id)
    return common + fmt::format(
                        "process.roles=controller\nlisteners=CONTROLLER://{}:9093\nlog.dirs={}\n"
                        "leader.imbalance.check.interval.seconds={}\n",
                        host_of(id), log_directories[0], cluster.leader_balance_interval_s);
  const std::string roles =
      cluster.is_combined_mode && id <= 3
          ? fmt::format(
                "process.roles=broker,controller\nlisteners=PLAINTEXT://{0}:9092,CONTROLLER://{0}:9093\n"
                "leader.imbalance.check.interval.seconds={1}\n",
                host_of(id), cluster.leader_balance_interval_s)
          : fmt::format("process.roles=broker\nlisteners=PLAINTEXT://{}:9092\n", host_of(id));
  return common + controllers + roles +
         fmt::format("replica.lag.time.max.ms={}\nreplica.fetch.wait.max.ms={}\nreplica.socket.timeout.ms=3000\n",
                     cluster.max_lag_ms, std::min<int64_t>(cluster.max_lag_ms / 2, 500)) +
         fmt::format("num.replica.fetchers={}\n", cluster.replica_fetchers) + broker_properties(plan);
}

std::string tiering_properties(const Plan& plan, int id) {
  if (!plan.tiering) return "";
  if (id == controller_id) return "remote.log.storage.system.enable=true\n";
  // A clock that jumps back keeps restore points, and so their segments, for longer than a run.
  const bool has_steady_clocks = plan.clock_jump_interval_us == 0 && plan.large_clock_jump_interval_us == 0;
  return fmt::format(
      "moldau.remote.store=s3://simulated/\nremote.log.manager.task.interval.ms={}\n"
      "moldau.remote.backup.interval.ms={}\nmoldau.remote.backup.retention.ms=5000\n"
      "rlmm.config.remote.log.metadata.topic.num.partitions={}\nfollower.fetch.last.tiered.offset.enable={}\n",
      plan.tiering->task_interval_ms, has_steady_clocks ? 3000 : 0, remote_log_metadata_partitions,
      plan.tiering->starts_after_uploaded);
}

tiers::TieringOptions tiering_options_of(const Plan& plan) {
  if (!plan.tiering) return {};
  return {.block_bytes = plan.tiering->block_bytes,
          .max_dead_metadata_records = plan.tiering->max_dead_metadata_records,
          .deleted_topic_delay_ms = 15'000,  // longer than any upload, including pauses and late requests
          .sweep_interval_ms = 5'000};
}

metadata::LoadedConfig config_of(const Plan& plan, int id) {
  const std::string properties =
      (plan.cluster ? cluster_properties(plan, id) : standalone_properties(plan, id)) + tiering_properties(plan, id);
  metadata::ConfigInput input{.file_name = "server.properties", .file_bytes = properties, .overrides = {}};
  const bool is_broker = id != controller_id;
  if (plan.roll_ms > 0 && is_broker) input.overrides.push_back(fmt::format("log.roll.ms={}", plan.roll_ms));
  // In half of the seeds, partitions fall asleep between any two uses, or nearly so.
  if (const uint64_t kind = runtime::simulated::Random::mix(plan.seed) % 4; kind < 2 && is_broker)
    input.overrides.push_back(fmt::format("moldau.partition.sleep.ms={}", kind * 20));
  if (plan.has_power_loss && !(plan.cluster && plan.cluster->relies_on_replication) && is_broker)
    input.overrides.push_back(plan.durable_acks ? "moldau.durable.acks=true" : "log.flush.interval.messages=1");
  // The smallest journal overflows all the time, and the largest rarely wraps around.
  if (plan.durable_acks && is_broker)
    input.overrides.push_back(fmt::format("moldau.journal.bytes={}", 16384 << plan.seed % 5));
  auto loaded = metadata::load_node_config(input);
  if (!loaded) fmt::print(stderr, "{}\n", fmt::join(loaded.error(), "\n"));
  MOLDAU_ASSERT_MSG(loaded.has_value(), "the simulation's configuration is not valid");
  return std::move(*loaded);
}

}  // namespace

Server::Server(World& world, const Plan& plan, int node_id, objects::SimulatedBucket& bucket)
    : id(node_id),
      machine(world.add_node(host_of(id), id == controller_id ? 1 : plan.shards)),
      world_(world),
      is_standalone_(!plan.cluster),
      config_(config_of(plan, id)),
      tiering_(tiering_options_of(plan)),
      bucket_(bucket) {}

void Server::keep_running() {
  if (!machine.is_running() && world_.now_us() >= down_until_us_) {
    if (before_boot_) std::exchange(before_boot_, nullptr)();
    if (!is_standalone_) machine.disk.max_preallocation_bytes = 12'000;  // matches log.index.size.max.bytes
    process_ = std::make_shared<Process>();
    world_.boot(machine, [this, process = process_](Environment& environment) { return serve(environment, *process); });
  }
  world_.after(world_.random().between(100'000, 1'000'000), [this] { keep_running(); });
}

// Serves until shutdown is requested, or exits immediately if the node cannot start.
task<void> Server::serve(Environment& environment, Process& process) {
  tiers::TieringOptions tiering = tiering_;
  tiering.store = bucket_.connect(environment);
  const auto node = std::make_unique<server::Node>(environment, config_, std::move(tiering));
  process.node = node.get();
  // A standalone node keeps running after a fatal error where possible, so that its clients can finish.
  if (!is_standalone_)
    node->on_fatal = [this, &process](const std::string& reason) {
      failure_ = reason;
      has_failed_ = true;
      process.stop_requested = true;
      process.node->abort_startup();
    };
  const auto started = co_await node->start();
  if (!started) log_warning("the node cannot start: {}", started.error());
  if (!process.stop_requested) has_failed_ = !started;
  while (started && !process.stop_requested) co_await runtime::sleep_ms(20);
  co_await node->stop();
  process.node = nullptr;
}

void Server::request_stop() {
  if (!machine.is_running()) return;
  process_->stop_requested = true;
  if (!is_standalone_ && process_->node != nullptr) process_->node->abort_startup();
}

bool Server::is_unhealthy() const { return has_failed_ || !problems().empty(); }

std::vector<std::string> Server::problems() const {
  if (!machine.is_running() || process_->node == nullptr) return {};
  return process_->node->problems();
}

metadata::MetadataImagePtr Server::metadata() const {
  if (!machine.is_running() || process_->node == nullptr) return nullptr;
  return process_->node->broker().replicas.first_shard().image;
}

int64_t Server::broker_epoch() const {
  if (!machine.is_running() || process_->node == nullptr) return -1;
  return process_->node->broker().replicas.broker_epoch;
}

}  // namespace moldau::sim
