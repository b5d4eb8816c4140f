#include "server/node_quorum.h"

#include "base/log.h"
#include "metadata/config/host_port.h"
#include "metadata/finalized_levels.h"
#include "protocol/messages/describe_cluster_request.h"
#include "protocol/messages/describe_cluster_response.h"
#include "protocol/topic_name.h"
#include "quorum/controller_connection.h"
#include "quorum/raft/format.h"
#include "replicas/apply_metadata.h"
#include "replicas/directories/directory_set.h"
#include "server/controller_options.h"

namespace moldau::server {

using runtime::task;
using Status = result<void, std::string>;

static constexpr int64_t maintenance_interval_ms = 30'000;
static constexpr int64_t broker_watch_interval_ms = 200;
static constexpr int64_t discovery_retry_ms = 500;
static constexpr int64_t cluster_id_retry_ms = 50;
static constexpr int64_t slow_write_report_ms = 60'000;
static constexpr int64_t discovery_warning_interval_ms = 10'000;
static constexpr int64_t poll_interval_us = 200'000;
static constexpr int8_t controllers_endpoint = 2;  // EndpointType in DescribeCluster (KIP-919)

// The other controllers listed in the configuration.
static std::vector<raft::Server> other_controllers(const metadata::NodeConfig& config) {
  std::vector<raft::Server> servers;
  for (const metadata::QuorumVoter& voter : config.quorum.voters)
    if (voter.id != config.node_id) servers.push_back({voter.id.value(), voter.host, voter.port});
  if (!servers.empty()) return servers;
  for (const metadata::HostPort& server : config.quorum.other_bootstrap_servers)
    servers.push_back({-1, server.host, server.port});
  return servers;
}

static std::string format_addresses(const std::vector<raft::Server>& servers) {
  std::string names;
  for (const raft::Server& server : servers)
    names += fmt::format("{}{}:{}", names.empty() ? "" : ", ", server.host, server.port);
  return names;
}

int64_t NodeQuorum::registration_deadline_us() const {
  return runtime::Shard::current().now_us() +
         int64_t{config_.node.quorum.initial_broker_registration_timeout_ms} * 1000;
}

// --- cluster discovery ---

namespace {

struct ClusterProbe {
  std::string cluster_id;
  std::string problem;
  bool is_retriable = true;
  bool has_wrong_id = false;
};

task<ClusterProbe> probe_cluster_id(runtime::Environment& environment, const raft::Server& server, int64_t timeout_ms,
                                    client::SecurityPtr security) {
  runtime::Scope reader;
  const auto connection = co_await client::BrokerConnection::open(
      environment, reader, {server.host, server.port},
      {.connect_timeout_ms = timeout_ms, .request_timeout_ms = timeout_ms, .security = std::move(security)});
  ClusterProbe probe;
  if (connection) {
    protocol::DescribeClusterRequest request;
    request.endpoint_type = controllers_endpoint;
    const auto response = co_await (*connection)->call<protocol::DescribeClusterResponse>(std::move(request));
    (*connection)->close();
    if (!response) {
      probe.problem = response.error().message;
    } else if (response->message.error_code == protocol::ErrorCode::mismatched_endpoint_type) {
      probe.problem = fmt::format("{}:{} is a broker listener, not a controller listener", server.host, server.port);
      probe.is_retriable = false;
    } else if (response->message.error_code != protocol::ErrorCode::none && response->message.cluster_id.empty()) {
      probe.problem = std::string(protocol::error_message(response->message.error_code));
    } else if (response->message.cluster_id.empty() && server.id >= 0 && response->message.controller_id != server.id) {
      // An unformatted node reports its own node ID, so verify that the expected voter responded. With stale addresses,
      // this node may have reached another node, or even itself.
      probe.problem = fmt::format("{}:{} has node.id={}, but controller.quorum.voters lists it as {}", server.host,
                                  server.port, response->message.controller_id, server.id);
      probe.has_wrong_id = true;
    } else {
      probe.cluster_id = response->message.cluster_id;
    }
  } else {
    probe.problem = connection.error().message;
  }
  co_await reader.join();
  co_return probe;
}

}  // namespace

task<result<std::string, std::string>> NodeQuorum::discover_cluster_id() {
  const runtime::Shard& shard = runtime::Shard::current();
  const std::vector<raft::Server> servers = other_controllers(config_.node);
  const int64_t deadline_us = registration_deadline_us();
  int64_t next_warning_us = shard.now_us() + discovery_warning_interval_ms * 1000;
  while (true) {
    std::string problem;
    for (const raft::Server& server : servers) {
      const ClusterProbe probe =
          co_await probe_cluster_id(environment_, server, config_.node.quorum.fetch_timeout_ms, to_controllers_);
      if (!probe.cluster_id.empty()) co_return probe.cluster_id;
      problem = probe.problem;
      if (!probe.is_retriable) co_return fail("controller.quorum.bootstrap.servers: " + problem);
    }
    if (shard.now_us() >= deadline_us || replicas_.is_stopping)
      co_return fail(
          fmt::format("no controller is responding at {}: {}. Check that the controllers are running, and that "
                      "controller.quorum.bootstrap.servers has their addresses{}",
                      format_addresses(servers), problem,
                      config_.node.is_controller ? ". To create a new cluster with several controllers, list them in "
                                                   "controller.quorum.voters=ID@HOST:PORT,... instead"
                                                 : ""));
    if (shard.now_us() >= next_warning_us) {
      log_warning("still waiting for a controller at {}: {}", format_addresses(servers), problem);
      next_warning_us += discovery_warning_interval_ms * 1000;
    }
    co_await runtime::sleep_ms(discovery_retry_ms);
  }
}

// The cluster ID is not derived from the configuration, because all installations with the same host names would then
// have the same cluster ID.
task<result<std::string, std::string>> NodeQuorum::agree_on_cluster_id() {
  const std::vector<raft::Server> others = other_controllers(config_.node);
  const bool has_lowest_id =
      std::ranges::all_of(others, [this](const auto& other) { return other.id > config_.node.node_id.value(); });
  const runtime::Shard& shard = runtime::Shard::current();
  int64_t next_warning_us = shard.now_us() + discovery_warning_interval_ms * 1000;
  while (!replicas_.is_stopping) {
    std::vector<raft::Server> unresponsive;
    std::string reason;
    for (const raft::Server& server : others) {
      const ClusterProbe probe =
          co_await probe_cluster_id(environment_, server, config_.node.quorum.fetch_timeout_ms, to_controllers_);
      if (!probe.cluster_id.empty()) co_return probe.cluster_id;
      if (!probe.problem.empty()) unresponsive.push_back(server);
      if (probe.has_wrong_id) reason = probe.problem;
    }
    if (unresponsive.empty() && has_lowest_id) co_return std::string();
    if (reason.empty()) reason = format_addresses(unresponsive) + " did not respond";
    const std::string problem =
        unresponsive.empty() ? "" : "the first startup of a cluster needs all voters, and " + reason;
    if (!problem.empty() && shard.now_us() >= next_warning_us) {
      log_warning("{}", problem);
      next_warning_us = shard.now_us() + discovery_warning_interval_ms * 1000;
    }
    set_problem(problem);
    co_await runtime::sleep_ms(cluster_id_retry_ms);
  }
  co_return fail(std::string("startup was interrupted by a shutdown request"));
}

// --- loading ---

storage::LogOptions NodeQuorum::log_options() const {
  const replicas::LogDir& directory = replicas_.directories->metadata_directory();
  const metadata::QuorumConfig& config = config_.node.quorum;
  storage::LogOptions log;
  log.environment = &environment_;
  log.health = directory.files->health();
  log.directory = directory.path() + "/" + std::string(raft::metadata_partition_directory);
  log.topic = protocol::cluster_metadata_topic;
  log.topic_id = metadata_topic_id;
  log.config.segment_bytes = static_cast<uint32_t>(config.metadata_log_segment_bytes);
  log.config.segment_ms = config.metadata_log_segment_ms;
  log.config.retention_ms = -1;
  log.config.max_message_bytes = INT32_MAX;
  log.had_failed_flush = directory.files->had_failed_flush();
  return log;
}

static quorum::MetadataRetention retention_of(const metadata::QuorumConfig& config) {
  return {.bytes = config.metadata_max_retention_bytes, .ms = config.metadata_max_retention_ms};
}

quorum::MetadataPublisher::Steps NodeQuorum::publisher_callbacks() {
  using Published = std::shared_ptr<const metadata::PublishedMetadata>;
  return {.make_visible =
              [this](Published published) { return replicas::expose_metadata(replicas_, std::move(published)); },
          .apply =
              [this](Published published) {
                published_image_.store(published->image);
                return replicas::apply_metadata(replicas_, std::move(published));
              }};
}

task<Status> NodeQuorum::read(std::string cluster_id) {
  return runtime::call_on(environment_.quorum_shard(),
                          [this, id = std::move(cluster_id)] { return read_on_shard(std::move(id)); });
}

task<Status> NodeQuorum::read_on_shard(std::string cluster_id) {
  quorum::MetadataStateOptions options;
  options.node_id = config_.node.node_id.value();
  options.log = log_options();
  options.retention = retention_of(config_.node.quorum);
  options.snapshots = snapshot_policy(config_.node.quorum);
  options.steps = publisher_callbacks();
  if (config_.node.is_controller) {
    options.controller = controller_options(environment_, config_, cluster_id);
    options.controller->local_topics_in_use = [this] {
      return replicas_.topics_in_use.with([](const std::vector<Uuid>& topics) { return topics; });
    };
  }
  options.has_peers = !other_controllers(config_.node).empty();
  options.cluster_id = cluster_id;
  options.has_partitions = !replicas_.directories->any_partition_path().empty();
  auto opened = co_await quorum::MetadataState::open(options);
  if (!opened && opened.error().is_corruption && options.has_peers) {
    MOLDAU_CO_CHECK(co_await move_corrupt_log_aside(cluster_id, opened.error().message));
    opened = co_await quorum::MetadataState::open(options, true);
  }
  if (!opened) co_return fail(std::move(opened.error().message));
  state_ = std::move(*opened);
  set_problem("");
  state_->log().on_corruption = [this](const std::string& detail) {
    if (quorum_ == nullptr || quorum_->is_only_voter()) return;
    report_fatal_error(fmt::format(
        "the metadata log is corrupt: {}. Restart the node to replicate the log from the other controllers", detail));
  };
  if (config_.node.is_controller) MOLDAU_CO_CHECK(co_await open_controller(cluster_id));
  if (quorum_ == nullptr || !quorum_->is_only_voter() || config_.node.may_have_peers()) open_replica(cluster_id);
  co_return Status{};
}

// Probes the other controllers with Fetch requests. Only the quorum leader responds to a fetch without an error.
task<bool> NodeQuorum::peers_have_leader(std::string cluster_id) {
  const std::vector<raft::Server> servers = other_controllers(config_.node);
  const int64_t timeout_ms = config_.node.quorum.fetch_timeout_ms;
  raft::Observer observer({.node_id = -1,
                           .directory_id = {},
                           .cluster_id = std::move(cluster_id),
                           .bootstrap_servers = servers,
                           .max_wait_ms = 0},
                          LeaderEpoch(0));
  quorum::ControllerConnection channel(
      environment_, {.connect_timeout_ms = timeout_ms, .request_timeout_ms = timeout_ms, .security = to_controllers_});
  bool has_leader = false;
  for (size_t tries = 0; tries < 2 * servers.size() && !has_leader; ++tries) {
    std::optional<raft::Observer::Step> step;
    if (const auto connection = co_await channel.connect_to(observer.server()))
      if (const auto response = co_await (*connection)->call<protocol::FetchResponse>(observer.make_fetch_request({})))
        step = observer.on_fetch_response(response->message);
    if (!step || std::holds_alternative<raft::Observer::WrongCluster>(*step))
      observer.on_request_failed();
    else
      has_leader = !std::holds_alternative<raft::Observer::Retry>(*step);
  }
  channel.close();
  co_await channel.join();
  co_return has_leader;
}

// Renames the corrupt metadata log so that it is replicated again. First waits until the other controllers have a
// leader, because until then the local log may be the best remaining copy.
task<Status> NodeQuorum::move_corrupt_log_aside(std::string cluster_id, std::string corruption) {
  const std::string message = fmt::format(
      "this node's metadata log is corrupt. It will be replicated again once the other controllers have a leader: "
      "start them. Follow this advice only if those controllers are permanently lost: {}",
      corruption);
  log_error("{}", message);
  set_problem(message);
  const int64_t deadline_us = registration_deadline_us();
  while (!co_await peers_have_leader(cluster_id)) {
    if (replicas_.is_stopping || runtime::Shard::current().now_us() >= deadline_us) co_return fail(message);
    co_await runtime::sleep_ms(discovery_retry_ms);
  }
  const replicas::LogDir& directory = replicas_.directories->metadata_directory();
  const std::string stray = directory.path() + "/" +
                            directory.files->deletion_name(std::string(protocol::cluster_metadata_topic), 0,
                                                           storage::PartitionDirectoryKind::stray);
  const auto renamed = co_await environment_.files().rename(log_options().directory, stray);
  if (!renamed && renamed.error().error_number != ENOENT) co_return fail(renamed.error().message());
  if (renamed)
    log_warning("renamed the corrupt metadata log to {}, which can be deleted; fetching the log from offset 0", stray);
  co_return Status{};
}

void NodeQuorum::report_fatal_error(const std::string& reason) {
  replicas_.first_shard().shard.post([this, reason] { on_fatal_(reason); });
}

void NodeQuorum::update_problem() {
  const quorum::MetadataLog::AppendLatency times = state_->log().append_latency();
  const int64_t write_ms =
      std::max(times.pending_ms, times.since_last_append_ms < slow_write_report_ms ? times.last_duration_ms : 0);
  std::string problem;
  if (write_ms > config_.node.quorum.fetch_timeout_ms)
    problem = fmt::format("a write to the metadata log in {} took {} s: check that disk", log_options().directory,
                          write_ms / 1000);
  else if (replica_ != nullptr && !replica_->last_error().empty() &&
           (controller_ == nullptr || !controller_->is_active()))
    problem = "this node cannot fetch the cluster's metadata: " + replica_->last_error();
  // Report a problem only after it has lasted for a fetch timeout, because elections cause transient fetch errors.
  const int64_t now_ms = runtime::Shard::current().now_ms();
  if (problem.empty() || !problem_since_ms_) problem_since_ms_ = problem.empty() ? std::nullopt : std::optional(now_ms);
  if (problem_since_ms_ && now_ms - *problem_since_ms_ < config_.node.quorum.fetch_timeout_ms) problem.clear();
  if (problem != *problem_.load()) set_problem(std::move(problem));
}

task<Status> NodeQuorum::open_controller(const std::string& cluster_id) {
  const replicas::LogDir& directory = replicas_.directories->metadata_directory();
  const metadata::QuorumConfig& config = config_.node.quorum;
  raft::QuorumOptions options = quorum_options(environment_, config_.node, directory.id);
  options.elections.is_blank = state_->is_blank();
  MOLDAU_CO_TRY(raft::Quorum opened,
                raft::Quorum::open(std::move(options), state_->history(), state_->saved_quorum_state()));
  quorum_ = std::make_unique<raft::Quorum>(std::move(opened));
  metadata::MetadataRecords bootstrap = state_->bootstrap_records();
  if (bootstrap.empty()) {
    MOLDAU_CO_TRY(bootstrap, co_await read_bootstrap_records(environment_.files(), directory.path()));
  }
  if (quorum_->is_only_voter()) {
    // With a sole voter, the whole local log is committed.
    MOLDAU_CO_CHECK(state_->commit(state_->history().end()));
    MOLDAU_CO_CHECK(check_sole_voter_log());
    // MetadataState has checked the levels in the log.
    const auto unsupported = metadata::unsupported_features(metadata::finalized_by(bootstrap));
    if (unsupported && state_->image()->features.empty()) co_return fail(*unsupported);
  }
  controller_ = std::make_unique<quorum::ActiveController>(
      *state_, *quorum_, controller_options(environment_, config_, cluster_id), std::move(bootstrap), environment_);
  voter_ = std::make_unique<quorum::Voter>(
      environment_, *state_, *quorum_, *controller_,
      quorum::VoterOptions{
          .cluster_id = cluster_id,
          .listener_name = config.controller_listener_names.empty() ? "" : config.controller_listener_names.front(),
          .fetch_timeout_ms = config.fetch_timeout_ms,
          .request_timeout_ms = config.request_timeout_ms,
          .retry_backoff_ms = std::max(config.retry_backoff_ms, 1),
          .security = to_controllers_,
          .auto_join = config.auto_join_enable,
          .servers = other_controllers(config_.node),
          .on_up_to_date = [this](int64_t contact_ms) { replicas_.metadata_caught_up_us = contact_ms * 1000; },
          .on_fatal_error = [this](const std::string& reason) { report_fatal_error(reason); }});
  channel_.connect(*controller_, *voter_);
  co_return Status{};
}

// Fails if partitions exist but the metadata log is empty, because starting a new metadata log would turn every
// existing partition into a stray partition. Every metadata log starts with feature records, so a log without features
// is empty.
Status NodeQuorum::check_sole_voter_log() const {
  const std::string partition = replicas_.directories->any_partition_path();
  if (!state_->image()->features.empty() || partition.empty()) return {};
  return fail(
      fmt::format("the metadata log in {} is empty, but partition {} exists. Restore the metadata log from a backup, "
                  "or move the partitions aside to start a new cluster",
                  log_options().directory, partition));
}

std::optional<raft::Server> NodeQuorum::leader() const {
  // A controller outside a static quorum does not know the voters, so use the leader discovered by fetching.
  const bool knows_voters = voter_ != nullptr && !quorum_->voters().empty();
  return knows_voters ? voter_->leader() : replica_->leader();
}

void NodeQuorum::open_replica(const std::string& cluster_id) {
  const metadata::QuorumConfig& config = config_.node.quorum;
  quorum::MetadataReplicaOptions options;
  options.observer = {.node_id = config_.node.node_id.value(),
                      .directory_id = replicas_.directories->metadata_directory().id,
                      .cluster_id = cluster_id,
                      .bootstrap_servers = voter_ != nullptr ? voter_->servers() : other_controllers(config_.node)};
  if (!config.controller_listener_names.empty()) options.controller_listener = config.controller_listener_names.front();
  options.security = to_controllers_;
  options.fetch_timeout_ms = config.fetch_timeout_ms;
  options.retry_backoff_ms = std::max(config.retry_backoff_ms, 1);
  options.on_up_to_date = [this](int64_t request_time_us) { replicas_.metadata_caught_up_us = request_time_us; };
  options.on_fatal_error = [this](const std::string& reason) { report_fatal_error(reason); };
  options.fetch_listener = voter_.get();
  replica_ = std::make_unique<quorum::MetadataReplica>(environment_, *state_, std::move(options));
  remote_ = std::make_unique<quorum::RemoteController>(
      environment_,
      quorum::RemoteControllerOptions{.node_id = config_.node.node_id.value(),
                                      .request_timeout_ms = config.broker_session_timeout_ms / 2,
                                      .retry_timeout_ms = config_.node.network.request_timeout_ms,
                                      .security = to_controllers_},
      [this] { return leader(); });
  channel_.connect(*remote_);
}

// --- running ---

// Polls `wait(until_us)` until it returns true. Returns false at the deadline or on shutdown.
task<bool> NodeQuorum::poll_until(std::function<task<bool>(int64_t)> wait, int64_t deadline_us) {
  const runtime::Shard& shard = runtime::Shard::current();
  while (!replicas_.is_stopping && shard.now_us() < deadline_us)
    if (co_await wait(std::min(shard.now_us() + poll_interval_us, deadline_us))) co_return true;
  co_return false;
}

void NodeQuorum::refresh_peer_names() {
  const metadata::NodeConfig& config = config_.node;
  const int32_t self = config.node_id.value();
  std::set<std::string> hosts;
  for (const raft::Server& server : raft::with_voters(other_controllers(config), state_->history().quorum().voters,
                                                      self, config.network.controller_listener_name))
    hosts.insert(server.host);
  const metadata::MetadataImagePtr image = state_->image();
  for (const auto& [id, broker] : image->brokers) {
    const metadata::Endpoint* endpoint = broker->find_endpoint(config.network.inter_broker_listener_name);
    if (config.is_broker && id != self && !broker->fenced && endpoint != nullptr) hosts.insert(endpoint->host);
  }
  peer_names_.refresh(hosts);
}

task<Status> NodeQuorum::start() {
  return runtime::call_on(environment_.quorum_shard(), [this] { return start_on_shard(); });
}

task<Status> NodeQuorum::start_on_shard() {
  MOLDAU_CO_CHECK(co_await state_->open_for_writing());
  if (voter_ != nullptr) {
    MOLDAU_CO_CHECK(co_await take_over_if_requested());
    co_await voter_->start();
  }
  co_return Status{};
}

task<Status> NodeQuorum::follow() {
  return runtime::call_on(environment_.quorum_shard(), [this] { return follow_on_shard(); });
}

task<Status> NodeQuorum::follow_on_shard() {
  if (voter_ != nullptr) MOLDAU_CO_CHECK(co_await voter_->wait_until_active_if_sole());
  if (replica_ != nullptr) {
    replica_->start();
    MOLDAU_CO_CHECK(co_await catch_up());
  }
  periodic_tasks_ = std::make_unique<runtime::PeriodicWork>();
  periodic_tasks_->every(maintenance_interval_ms, [this] { return state_->run_maintenance(); });
  update_problem();
  periodic_tasks_->every(discovery_retry_ms, [this] {
    update_problem();
    refresh_peer_names();
    return runtime::ready();
  });
  // Connect to the brokers now, without waiting for the first periodic run. This node may become the active controller
  // after a broker crashes, and can detect that crash only if it was able to reach the broker earlier.
  if (controller_ != nullptr) controller_->monitor_brokers(*state_->image());
  if (controller_ != nullptr)
    periodic_tasks_->every(broker_watch_interval_ms, [this] {
      controller_->monitor_brokers(*state_->image());
      return runtime::ready();
    });
  co_return Status{};
}

// Makes this node the sole voter if `moldau storage take-over` left its marker.
task<Status> NodeQuorum::take_over_if_requested() {
  const auto is_requested = co_await state_->log().has_marker(raft::sole_voter_key);
  if (!is_requested) co_return fail(is_requested.error().message());
  if (!*is_requested) co_return Status{};
  if (quorum_->kraft_version() == 0)
    co_return fail(
        std::string("this node was asked to take over the metadata quorum, but the voter set is fixed by "
                    "controller.quorum.voters. Run moldau storage take-over --cancel, and start the lost controllers "
                    "with empty disks"));
  if (!quorum_->is_only_voter()) {
    const std::vector<std::string>& listeners = config_.node.quorum.controller_listener_names;
    const std::vector<raft::Server> others =
        raft::with_voters({}, quorum_->voters(), quorum_->node_id(), listeners.empty() ? "" : listeners.front());
    std::vector<raft::Server> alive;
    for (const raft::Server& server : others)
      if (!(co_await probe_cluster_id(environment_, server, config_.node.quorum.fetch_timeout_ms, to_controllers_))
               .cluster_id.empty())
        alive.push_back(server);
    if (2 * (alive.size() + 1) > quorum_->voters().size())
      co_return fail(
          fmt::format("this node was asked to take over the metadata quorum, but a majority of the voters is running: "
                      "{} responded. To keep the current quorum, run moldau storage take-over --cancel; otherwise stop "
                      "those voters first",
                      format_addresses(alive)));
    const Offset end = state_->history().end();
    const Bytes voters = quorum_->take_over(runtime::Shard::current().now_ms(), environment_.wall_clock_ms());
    const auto appended = co_await state_->append(voters, quorum_->epoch(), true);
    if (!appended) co_return fail(appended.error().message);
    log_warning(
        "this node is taking over the metadata quorum, as requested. Any records that other controllers had after "
        "offset {} are lost",
        end);
  }
  co_return co_await state_->log().set_marker(raft::sole_voter_key, false);
}

task<Status> NodeQuorum::catch_up() {
  // A controller waits indefinitely, because the other controllers may start much later.
  const int64_t deadline_us = config_.node.is_controller ? INT64_MAX : registration_deadline_us();
  const bool is_caught_up = co_await poll_until(
      // NOLINTNEXTLINE(*-capturing-lambda-coroutines): the closure outlives the task
      [this](int64_t until_us) -> task<bool> {
        update_problem();
        if (controller_ != nullptr && controller_->is_active()) co_return true;
        co_return co_await replica_->wait_until_caught_up(until_us);
      },
      deadline_us);
  if (is_caught_up) co_return Status{};
  if (replicas_.is_stopping) co_return fail(std::string("startup was interrupted by a shutdown request"));
  co_return fail(fmt::format("cannot fetch the cluster metadata: no active controller found at {}",
                             format_addresses(other_controllers(config_.node))));
}

task<metadata::MetadataImagePtr> NodeQuorum::image() {
  return runtime::call_on(environment_.quorum_shard(), [this] { return runtime::ready(state_->image()); });
}

task<metadata::MetadataImagePtr> NodeQuorum::image_when_fenced() {
  return runtime::call_on(environment_.quorum_shard(), [this] { return runtime::ready(state_->image_when_fenced()); });
}

task<bool> NodeQuorum::wait_for_offset(Offset offset) {
  return runtime::call_on(environment_.quorum_shard(), [this, offset] {
    return poll_until([this, offset](int64_t until_us) { return state_->wait_for_offset(offset, until_us); },
                      registration_deadline_us());
  });
}

task<void> NodeQuorum::publish_to_shards() {
  return runtime::call_on(environment_.quorum_shard(), [this] { return state_->publisher().start(state_->image()); });
}

task<void> NodeQuorum::resign() {
  return runtime::call_on(environment_.quorum_shard(), [this] {
    return voter_ == nullptr || quorum_->is_only_voter() ? runtime::ready() : voter_->stop();
  });
}

task<void> NodeQuorum::stop_on_shard() {
  if (periodic_tasks_) co_await periodic_tasks_->stop();
  if (remote_) co_await remote_->stop();
  if (voter_) co_await voter_->stop();
  if (replica_) co_await replica_->stop();
  if (controller_) co_await controller_->stop();
  if (state_) co_await state_->stop();
  co_await peer_names_.join();
}

task<void> NodeQuorum::stop() {
  return runtime::call_on(environment_.quorum_shard(), [this] { return stop_on_shard(); });
}

}  // namespace moldau::server
