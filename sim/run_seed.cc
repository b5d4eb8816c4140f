#include "run_seed.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <deque>
#include <map>

#include "base/events.h"
#include "base/log.h"
#include "checker/checker.h"
#include "clients.h"
#include "faults.h"
#include "objects/simulated_store_for_test.h"
#include "plan.h"
#include "tier_auditor.h"
#include "workload.h"

namespace moldau::sim {

using runtime::Environment;
using runtime::task;
using runtime::simulated::Node;
using runtime::simulated::World;

namespace {

constexpr int64_t second_us = 1'000'000;
constexpr int64_t recovery_timeout_us = 120 * second_us;  // limit for each step after the faults have healed
// Keys of SeedResult::checks, besides the anomalies.
constexpr const char* local_deletion_audit = "audit after a local deletion";
constexpr const char* remote_deletion_audit = "audit after a remote deletion";
constexpr const char* balancer_move = "move by the balancer";

std::vector<std::pair<std::string, std::string>> topic_configs(const Plan& plan) {
  return {{"retention.ms", std::to_string(plan.retention_ms)},
          {"retention.bytes", std::to_string(plan.retention_bytes)},
          {"index.interval.bytes", std::to_string(plan.index_interval_bytes)},
          // A node whose clock lags must accept future timestamps, or the producers would stall.
          {"message.timestamp.after.max.ms", std::to_string(INT64_MAX)}};
}

Plan plan_of(const SeedOptions& options) {
  const Plan plan = options.balancer  ? generate_balancer_plan(options.seed)
                    : options.cluster ? generate_cluster_plan(options.seed)
                                      : generate_plan(options.seed);
  return options.tiered ? with_tiering(plan) : plan;
}

class Scenario {
 public:
  explicit Scenario(const SeedOptions& options)
      : plan_(plan_of(options)),
        world_(options.seed),
        bucket_(world_, options.seed),
        clients_(world_),
        workload_{.world = world_,
                  .partitions = plan_.partitions,
                  .topic_configs = topic_configs(plan_),
                  .has_derived_topic = plan_.processors > 0,
                  .uses_legacy_transactions = plan_.has_transactions() && plan_.uses_legacy_transactions,
                  .wraps_sequences = plan_.wraps_sequences,
                  .isolation =
                      plan_.reads_committed ? client::Isolation::read_committed : client::Isolation::read_uncommitted,
                  .has_delayed_topic = plan_.has_delayed_records,
                  .has_retention = plan_.retention_ms >= 0 || plan_.retention_bytes >= 0 ||
                                   (plan_.tiering && plan_.tiering->delete_records_interval_us > 0),
                  .has_disk_corruption =
                      plan_.cluster && plan_.cluster->blackout_interval_us + plan_.cluster->corruption_interval_us > 0,
                  .tiering = plan_.tiering,
                  .bucket = &bucket_,
                  .history = {}} {
    workload_.history.retention_ms = plan_.retention_ms;
    workload_.history.retention_bytes = plan_.retention_bytes;
    workload_.history.has_transactions = plan_.has_transactions();
    workload_.history.has_share_group = plan_.share_workers > 0;
    workload_.history.share_keys = plan_.share_keys;
    if (plan_.cluster) workload_.history.max_staleness_us = plan_.cluster->session_timeout_ms * 1000 + second_us;
    add_servers();
    if (options.trace) {
      fmt::print(stderr, "seed {}: {}\n", options.seed, plan_.to_string());
      world_.set_trace_sink([](std::string line) { fmt::print(stderr, "{}\n", line); });
    }
    set_log_sink([this, trace = options.trace](LogLevel, std::string_view line) {
      if (!trace) return;
      const Node* node = world_.current_node();
      fmt::print(stderr, "{:>12} log {}: {}\n", world_.now_us(), node == nullptr ? "" : node->host, line);
    });
    if (options.tiered) result_.checks = {{local_deletion_audit, 0}, {remote_deletion_audit, 0}};
    if (options.balancer) result_.checks[balancer_move] = 0;
    events::observer = [this](const events::Event& event) {
      std::visit([this](const auto& each) { this->observe(each); }, event);
    };
  }

  SeedResult run() {
    for (const auto& server : servers_) server->keep_running();
    if (run_load()) stop_load();
    if (plan_.has_transactions()) await("10.0.3.5", "transactions are still open", await_transactions);
    if (plan_.cluster && plan_.cluster->has_balancer) await("10.0.3.7", "the cluster is not balanced", await_balance);
    if (plan_.tiering) await("10.0.3.8", "tiered storage has not caught up", await_tiers);
    if (!result_.failures.empty()) explain_stall();
    Workload::State before;
    Workload::State after;
    if (result_.failures.empty() && read_all("10.0.3.1", before)) {
      record_final_reads(before);
      check_replicas("10.0.3.3");
      // After a crash and restart, the servers must recover the same state from disk.
      crash_all_servers();
      if (read_all("10.0.3.2", after))
        if (const auto mismatch_text = describe_state_difference(before, after, workload_.has_retention))
          result_.failures.push_back("a restart changed the state: " + *mismatch_text);
      check_replicas("10.0.3.4");
      if (plan_.cluster && plan_.cluster->relies_on_replication && result_.failures.empty()) cut_all_power();
    }
    for (const auto& server : servers_)
      if (faults_ && server.get() != faults_->faulty_node() && !server->failure().empty())
        result_.failures.push_back(fmt::format("healthy node {} exited: {}", server->id, server->failure()));
    for (std::string& violation : workload_.violations) result_.failures.push_back(std::move(violation));
    const Verdict verdict = check(workload_.history);
    for (const auto& [anomaly, count] : verdict.checks) result_.checks[std::string(name_of(anomaly))] = count;
    for (const Finding& finding : verdict.findings)
      result_.failures.push_back(fmt::format("{}: {}", name_of(finding.anomaly), finding.text));
    summarize();
    return std::move(result_);
  }

 private:
  void observe(const events::LocalSegmentsDeleted&) { audit_tiers(local_deletion_audit); }
  void observe(const events::RemoteSegmentsDeleted&) { audit_tiers(remote_deletion_audit); }
  void observe(const events::TieringHealth& health) {
    workload_.tiering_problems[world_.current_node()] = health.lasting_problem;
  }
  void observe(const events::BalancerStartsMove&) {
    ++workload_.moves;
    ++result_.checks[balancer_move];
  }
  void observe(const events::ReplicaOpened& replica) {
    const Partition partition = fmt::format("{}-{}", replica.topic, replica.partition);
    workload_.replica_opened_us[{world_.current_node(), partition}] = world_.now_us();
  }
  void observe(const events::FollowerTruncatesFully& truncation) {
    const Partition partition = fmt::format("{}-{}", truncation.topic, truncation.partition);
    full_truncation_offsets_[{world_.current_node(), partition}] = truncation.start_offset;
  }
  void observe(const events::LeaderAppends& append) {
    const Partition partition = fmt::format("{}-{}", append.topic, append.partition);
    const auto truncation = full_truncation_offsets_.find({world_.current_node(), partition});
    if (truncation == full_truncation_offsets_.end()) return;
    workload_.history.appends_after_full_truncation.push_back(
        {partition, truncation->second, append.first_offset, append.last_offset});
  }

  void audit_tiers(const char* occasion) {
    if (!auditor_) return;
    auditor_->audit();
    ++result_.checks[occasion];
  }

  void add_servers() {
    const int brokers = plan_.cluster ? plan_.cluster->brokers : 1;
    for (int id = 1; id <= brokers; ++id) {
      servers_.push_back(std::make_unique<Server>(world_, plan_, id, bucket_));
      workload_.brokers.push_back(servers_.back().get());
      targets_.brokers.push_back(servers_.back().get());
    }
    if (!plan_.cluster) return;
    if (plan_.cluster->is_combined_mode) {
      targets_.controllers = targets_.brokers;
      return;
    }
    servers_.push_back(std::make_unique<Server>(world_, plan_, controller_id, bucket_));
    targets_.controllers = {servers_.back().get()};
  }

  // Returns false if the topic could not be created.
  bool run_load() {
    Node& admin = world_.add_node("10.0.1.1");
    world_.boot(admin, [this](Environment& environment) { return prepare_cluster(environment, workload_); });
    if (!world_.run_until([&] { return workload_.topic_exists; }, 60 * second_us)) {
      result_.failures.push_back("creating the topic took more than a minute");
      return false;
    }
    add_clients();
    targets_.clients = clients_.hosts();
    targets_.kill_client = [this](const std::string& host) { clients_.kill(host); };
    targets_.bucket = &bucket_;
    faults_ = std::make_unique<Faults>(plan_, world_, std::move(targets_));
    faults_->schedule(world_.now_us() + plan_.duration_us);
    if (plan_.tiering) auditor_.emplace(workload_, faults_->faulty_node());
    world_.run_for(plan_.duration_us);
    return true;
  }

  void add_clients() {
    for (int i = 0; i < plan_.producers; ++i)
      add_producer(
          [this](Environment& environment) { return produce(environment, workload_, world_.random().next()); });
    for (int i = 0; i < plan_.writers; ++i)
      add_producer([this, id = fmt::format("writer-{}", i % plan_.transactional_ids)](Environment& environment) {
        return write_transactions(environment, workload_, id, world_.random().next());
      });
    for (int i = 0; i < plan_.consumers; ++i) {
      groups_.push_back(fmt::format("group-{}", i));
      clients_.add(fmt::format("10.0.2.{}", 100 + i), [this, group = groups_.back()](Environment& environment) {
        return consume(environment, workload_, group, world_.random().next());
      });
    }
    clients_.add("10.0.2.140", [this](Environment& environment) {
      return audit_sessions(environment, workload_, world_.random().next());
    });
    if (plan_.processors > 0) groups_.push_back("processors");
    for (int i = 0; i < plan_.processors; ++i)
      clients_.add(fmt::format("10.0.2.{}", 150 + i), [this](Environment& environment) {
        return process(environment, workload_, "processors", world_.random().next());
      });
    if (plan_.members > 0) groups_.push_back("team");
    if (plan_.group_protocol != Plan::GroupProtocol::classic)
      workload_.history.groups_with_member_epochs.insert("team");
    for (int i = 0; i < plan_.members; ++i) {
      const std::string instance_id = i < plan_.static_members ? fmt::format("instance-{}", i) : "";
      clients_.add(
          fmt::format("10.0.2.{}", 200 + i),
          [this, instance_id](Environment& environment) {
            using enum Plan::GroupProtocol;
            if (plan_.group_protocol == streams)
              return join_streams_group(environment, workload_, "team", instance_id, world_.random().next());
            const bool is_classic =
                plan_.group_protocol == classic || (plan_.group_protocol == mixed && world_.random().chance(0.5));
            return (is_classic ? join_classic_group : join_consumer_group)(environment, workload_, "team", instance_id,
                                                                           world_.random().next());
          },
          true);
    }
    for (int i = 0; i < plan_.share_workers; ++i)
      clients_.add(fmt::format("10.0.2.{}", 230 + i), [this](Environment& environment) {
        return run_share_worker(environment, workload_, world_.random().next());
      });
    if (plan_.has_delayed_records) {
      add_producer(
          [this](Environment& environment) { return write_delayed(environment, workload_, world_.random().next()); });
      clients_.add("10.0.2.240", [this](Environment& environment) { return read_delayed(environment, workload_); });
    }
    if (plan_.log_dir_move_interval_us > 0)
      clients_.add("10.0.2.250", [this](Environment& environment) {
        return move_partitions(environment, workload_, plan_.log_dir_move_interval_us / 1000, world_.random().next());
      });
    if (plan_.cluster && plan_.cluster->admin_operation_interval_us > 0)
      clients_.add("10.0.2.251", [this](Environment& environment) {
        return run_operator(environment, workload_, plan_.cluster->admin_operation_interval_us / 1000,
                            world_.random().next());
      });
    if (plan_.tiering) add_tiering_clients();
  }
  void add_tiering_clients() {
    const auto add = [this](const char* host, task<void> (*main)(Environment&, Workload&, uint64_t seed)) {
      clients_.add(host, [this, main](Environment& environment) {
        return main(environment, workload_, world_.random().next());
      });
    };
    add("10.0.4.1", replay);
    if (plan_.tiering->delete_records_interval_us > 0) add("10.0.4.2", delete_records);
    if (plan_.tiering->side_topic == TieringPlan::SideTopic::none) return;
    add("10.0.4.3", write_side_topic);
    add("10.0.4.4", replay_side_topic);
  }
  void add_producer(Clients::Main main) {
    producers_.push_back(fmt::format("10.0.2.{}", producers_.size() + 1));
    clients_.add(producers_.back(), std::move(main));
  }

  void stop_load() {
    // Heal twice, with a delay in between: faults that are still in progress finish during the delay.
    faults_->heal();
    world_.run_for(4 * second_us);
    faults_->heal();
    workload_.producers_stopping = true;
    const auto producers_ended = [this] {
      return std::ranges::none_of(producers_, [this](const std::string& host) { return clients_.is_running(host); });
    };
    if (!world_.run_until(producers_ended, recovery_timeout_us))
      result_.failures.push_back("producers did not finish within two minutes after the last fault");
    workload_.draining = true;
    const std::map<Partition, int64_t> target_offsets = acknowledged_end_offsets();
    std::string lag;
    if (!world_.run_until([&] { return (lag = find_lagging_group(target_offsets)).empty(); }, recovery_timeout_us))
      result_.failures.push_back("a consumer did not catch up within two minutes after the last fault: " + lag);
    if (plan_.share_workers > 0) {
      await("10.0.3.6", "the share group has not caught up", await_share_group);
      for (int i = 0; i < plan_.partitions; ++i) workload_.history.drained_share_partitions.insert(partition_name(i));
    }
    if (!world_.run_until([&] { return (lag = find_undelivered(workload_)).empty(); }, recovery_timeout_us))
      result_.failures.push_back("two minutes after the last fault: " + lag);
    workload_.stopping = true;
    clients_.disable_restarts();
    if (!world_.run_until([this] { return !clients_.is_any_running(); }, recovery_timeout_us))
      result_.failures.push_back("clients did not finish within two minutes after the last fault");
  }

  // Reports fenced brokers and the first leaderless partition, according to the node with the latest metadata.
  void explain_stall() {
    metadata::MetadataImagePtr image;
    for (const auto& server : servers_)
      if (auto server_image = server->metadata(); server_image && (!image || server_image->offset > image->offset))
        image = std::move(server_image);
    if (!image) return;
    for (const auto& [id, broker] : image->brokers)
      if (broker->fenced) result_.failures.push_back(fmt::format("broker {} is fenced", id));
    for (const auto& [topic_id, topic] : image->topics_by_id)
      for (const metadata::Partition& partition : topic->partitions)
        if (partition.leader == metadata::no_leader)
          return result_.failures.push_back(fmt::format("{}-{} has no leader: ISR {}, eligible {}, last known {}",
                                                        topic->name, partition.index, partition.isr,
                                                        partition.eligible_leader_replicas, partition.last_known_elr));
  }

  // Returns the end offset of the acknowledged records in each partition.
  std::map<Partition, int64_t> acknowledged_end_offsets() const {
    std::map<Partition, int64_t> ends;
    for (const Operation& operation : workload_.history.operations)
      for (const SentRecord& sent : operation.sent)
        if (operation.outcome == Outcome::ok && sent.offset && !sent.source)
          ends[sent.partition] = std::max(ends[sent.partition], *sent.offset + 1);
    return ends;
  }
  // Describes a group whose committed offset is below its goal. Returns an empty string if there is none.
  std::string find_lagging_group(const std::map<Partition, int64_t>& target_offsets) {
    for (const std::string& group : groups_)
      for (const auto& [partition, target_offset] : target_offsets)
        if (const int64_t committed_offset = workload_.acknowledged_commits[{group, partition}];
            committed_offset < target_offset)
          return fmt::format("group {} is at offset {} of {}, which ends at {}", group, committed_offset, partition,
                             target_offset);
    return "";
  }

  bool read_all(std::string host, Workload::State& state) {
    Node& reader = world_.add_node(std::move(host));
    bool& done = reads_done_.emplace_back(false);
    world_.boot(reader,
                [&](Environment& environment) { return read_state(environment, workload_, groups_, state, done); });
    if (world_.run_until([&] { return done; }, recovery_timeout_us)) return true;
    result_.failures.push_back("the final state could not be read within two minutes");
    return false;
  }

  void check_replicas(std::string host) {
    // A single replica is read too, because no other final check reads the side topic.
    if (!plan_.cluster && !plan_.tiering) return;
    await(std::move(host), "the replicas are not identical and in sync", compare_replicas);
  }
  // Runs `wait` on a new client machine until it clears its `problem` argument. Records `failure` on timeout.
  void await(std::string host, std::string_view failure,
             task<void> (*wait)(Environment& environment, const Workload& workload, std::string& problem)) {
    std::string& problem = problems_.emplace_back("no check has completed");
    world_.boot(world_.add_node(std::move(host)),
                [&](Environment& environment) { return wait(environment, workload_, problem); });
    if (!world_.run_until([&] { return problem.empty(); }, recovery_timeout_us))
      result_.failures.push_back(fmt::format("{} after two minutes: {}", failure, problem));
  }

  void record_final_reads(const Workload::State& state) {
    for (const auto& [partition, log] : state.logs)
      workload_.history.final_reads.push_back({.partition = partition,
                                               .log_start_offset = log.start_offset,
                                               .read = log.records,
                                               .size_bytes = plan_.tiering ? -1 : log.size_bytes});
  }

  void crash_all_servers() {
    const bool is_power_loss = plan_.has_power_loss && !(plan_.cluster && plan_.cluster->relies_on_replication);
    for (const auto& server : servers_) {
      if (!server->machine.is_running()) continue;
      is_power_loss ? world_.crash(server->machine) : world_.kill(server->machine);
    }
  }

  // Unflushed records are lost, so only the outcome is checked: every partition has a leader, and identical replicas.
  void cut_all_power() {
    workload_.has_lost_tails = true;
    for (const auto& server : servers_)
      if (server->machine.is_running()) world_.crash(server->machine);
    await("10.0.3.9", "after a power loss of all nodes, the replicas are not identical and in sync", compare_replicas);
    if (!result_.failures.empty()) explain_stall();
  }

  void summarize() {
    result_.trace_hash = world_.trace_hash();
    result_.events = world_.events();
    result_.simulated_us = world_.now_us();
    result_.boots = workload_.total_boot_count();
    for (const Operation& operation : workload_.history.operations) {
      if (operation.outcome == Outcome::ok) result_.acknowledged += operation.sent.size();
      result_.read += operation.read.size();
    }
    result_.commits = workload_.history.commits.size();
    result_.moves = workload_.moves;
  }

  Plan plan_;
  World world_;
  objects::SimulatedBucket bucket_;
  std::vector<std::unique_ptr<Server>> servers_;
  Clients clients_;
  Workload workload_;
  FaultTargets targets_;
  std::unique_ptr<Faults> faults_;
  std::optional<TierAuditor> auditor_;
  std::map<std::pair<const Node*, Partition>, int64_t> full_truncation_offsets_;  // the latest of each replica
  std::vector<std::string> producers_;                                            // producer hosts
  std::vector<std::string> groups_;
  // Output arguments of client tasks. They are stored here because a client that timed out still refers to them.
  std::deque<bool> reads_done_;
  std::deque<std::string> problems_;
  SeedResult result_;
};

}  // namespace

SeedResult run_seed(const SeedOptions& options) {
  // The scenario is deliberately leaked, because killed processes may still refer to parts of it.
  auto* const scenario = new Scenario(options);
  SeedResult result = scenario->run();
  set_log_sink(nullptr);
  events::observer = nullptr;
  return result;
}

}  // namespace moldau::sim
