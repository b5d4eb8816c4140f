#include "server/node.h"

#include "base/log.h"
#include "metadata/config/retired_settings.h"
#include "replicas/close_logs.h"
#include "replicas/directories/directory_set.h"
#include "server/startup/formatting.h"
#include "server/startup/lockout.h"
#include "server/startup/node_principals.h"
#include "server/startup/registration.h"

namespace moldau::server {

using runtime::task;
using Outcome = result<void, std::string>;

Node::Node(runtime::Environment& environment, metadata::LoadedConfig config, tiers::TieringOptions tiering)
    : environment_(environment),
      config_(std::move(config)),
      security_(environment_, config_.node.network, [this] { return broker_.cluster_id; }),
      replicas_(environment_, config_, security_.to_brokers()),
      controller_(environment_),
      quorum_(environment_, config_, replicas_, controller_, security_.to_controllers(),
              [this](const std::string& reason) { on_fatal_error(reason); }),
      lifecycle_(replicas_, controller_),
      alter_partition_manager_(replicas_, controller_),
      parts_(*this, std::move(tiering)),
      listeners_(environment_, config_, security_, replicas_.first_shard().metrics, session_callbacks()) {
  broker_.validate_config = [this](metadata::ConfigMap effective) {
    return runtime::call_on(replicas_.first_shard().shard, [this, effective = std::move(effective)] {
      return listeners_.check(metadata::EffectiveConfig(effective));
    });
  };
  replicas_.subscribe(*this);
  parts_.all.subscribe_to(replicas_);
}

Node::~Node() = default;

void Node::on_fatal_error(const std::string& reason) {
  log_error("shutting down after a fatal error: {}", reason);
  if (const auto callback = std::exchange(on_fatal, nullptr)) callback(reason);
}

task<void> Node::on_hung_disk() {
  if (!is_ready_ || !config_.node.is_broker) co_return;
  // Requests that have not reached the disk end meanwhile, and this node's controller resigns if it must.
  constexpr int64_t settling_ms = 1000;
  const int64_t since_us = runtime::Shard::current().now_us();
  co_await runtime::sleep_ms(settling_ms);
  co_await sessions_.close_waiting_for_disk(since_us);
  if (is_ready_ && lifecycle_.heartbeat().want_fence) (void)co_await lifecycle_.report_directories();
}

// --- startup ---

task<Outcome> Node::start() {
  started_ = true;
  replicas_.disks->start([this] { background_.spawn(on_hung_disk()); });
  // Local checks come first, so that a failure leaves the directories unchanged for another attempt or for Apache
  // Kafka.
  MOLDAU_CO_CHECK(co_await security_.load(config_.static_config));
  MOLDAU_CO_CHECK(bind());
  MOLDAU_CO_CHECK(co_await open_directories());
  replicas::DirectorySet& directories = *replicas_.directories;
  co_await directories.remove_stale_run_files();
  co_await directories.update_free_space();
  parts_.directory_failures->subscribe();
  clock_monitor_ =
      std::make_unique<replicas::ClockMonitor>(environment_, replicas_.clock, directories.metadata_directory().path());
  co_await clock_monitor_->start();
  sessions_.start();
  {
    // Load the ACLs now: other nodes send requests before a leader is elected and metadata is published.
    const metadata::MetadataImagePtr local_image = co_await quorum_.image();
    co_await broker_.acls_changed(*local_image);
    // Other nodes' rights are checked later, with current ACLs. Those of controllers must hold without them.
    if (config_.node.is_controller) co_await warn_of_lockouts(local_image, false);
  }
  if (config_.node.is_in_cluster()) status_.set("the node is waiting for the metadata quorum to elect a leader");
  MOLDAU_CO_CHECK(co_await quorum_.start());
  is_controller_serving_ = config_.node.is_controller;  // other voters need this node's vote
  MOLDAU_CO_CHECK(co_await quorum_.follow());
  if (config_.node.is_controller)
    MOLDAU_CO_CHECK(co_await register_controller(environment_, config_.node, controller_));
  if (config_.node.is_broker) {
    MOLDAU_CO_CHECK(co_await start_broker());
  } else {
    co_await quorum_.publish_to_shards();
    replicas_.disks->enter(replicas::DiskWatchdog::Phase::running);
    broker_.ready = true;
    co_await parts_.balancer->start();
  }
  is_ready_ = true;
  co_return Outcome{};
}

task<Outcome> Node::open_directories() {
  const auto agree = [this] { return agree_on_cluster_id(); };
  MOLDAU_CO_TRY(replicas::StorageFormat format,
                co_await choose_format(environment_, config_.node, quorum_, status_, agree));
  MOLDAU_CO_TRY(replicas_.directories,
                co_await replicas::DirectorySet::open(environment_, config_.node, std::move(format), replicas_.disks));
  broker_.cluster_id = replicas_.directories->cluster_id();
  co_return co_await load_and_format(*replicas_.directories, quorum_);
}

// Agrees on a cluster ID with the other voters. The controller listener is served in the meantime, so that the other
// voters can see that this node has no cluster ID yet.
task<result<std::string, std::string>> Node::agree_on_cluster_id() {
  status_.set("the node is looking for the other voters");
  sessions_.start();
  broker_.is_unformatted = true;
  is_controller_serving_ = true;
  auto id = co_await quorum_.agree_on_cluster_id();
  is_controller_serving_ = false;
  co_await sessions_.stop();
  sessions_.reset();
  broker_.is_unformatted = false;
  co_return id;
}

task<Outcome> Node::start_broker() {
  replicas::DirectorySet& directories = *replicas_.directories;
  const bool is_in_cluster = config_.node.is_in_cluster() || has_other_brokers(config_.node, *co_await quorum_.image());
  if (is_in_cluster) co_await wait_for_features(replicas_, quorum_, status_);
  if (replicas_.is_stopping) co_return fail(std::string("startup was interrupted by a shutdown request"));
  MOLDAU_CO_CHECK(
      co_await register_broker(broker_, quorum_, lifecycle_, *parts_.unclean_shutdown, status_, is_in_cluster));
  co_await broker_.transactions.recall_power_loss();
  broker_.groups.set_image_when_fenced(co_await quorum_.image_when_fenced());
  status_.set("the node is opening its logs");
  co_await quorum_.publish_to_shards();
  co_await listeners_.wait_for_updates();  // close dynamically removed static listeners before serving clients
  co_await directories.seal(replicas_);    // the seal (integrity checkpoint) records any corruption found
  co_await directories.finish_loading();
  logs_are_open_ = true;
  // In a cluster, start serving now, because other nodes connect as soon as this broker is unfenced. A single node
  // starts serving only after it is unfenced; otherwise its clients would get metadata without any brokers.
  if (is_in_cluster) MOLDAU_CO_CHECK(serve_clients());
  are_logs_unverified_ = is_in_cluster && !directories.was_sealed();
  MOLDAU_CO_CHECK(co_await check_replicas());
  broker_.producer_ids.skip_ids_below(co_await parts_.tiers->compare_with_backup());
  replicas_.disks->enter(replicas::DiskWatchdog::Phase::running);
  MOLDAU_CO_CHECK(co_await lifecycle_.unfence());
  co_await alter_partition_manager_.start();
  maintenance_ = std::make_unique<replicas::Maintenance>(replicas_, *clock_monitor_);
  co_await maintenance_->start();
  co_await parts_.all.start();
  co_await warn_of_lockouts(replicas_.first_shard().image, true);
  check_min_insync_replicas(config_.static_config, *replicas_.first_shard().image);
  for (const std::string& line : metadata::retired_settings_errors(*replicas_.first_shard().image))
    log_error("{}", line);
  co_return serve_clients();
}

Outcome Node::serve_clients() {
  broker_.ready = true;
  return listeners_.accept_clients();
}

task<void> Node::warn_of_lockouts(metadata::MetadataImagePtr image, bool are_brokers_included) {
  if (!config_.node.authorizer) co_return;
  const auto nodes =
      co_await node_principals(environment_, config_.node.network, config_.static_config, are_brokers_included);
  for (const std::string& problem : find_lockouts(config_.node, *image, nodes))
    if (logged_lockouts_.insert(problem).second) log_warning("{}", problem);
}

// Reports withdrawn (offline) replicas to the controller, and compares unverified logs with the other replicas. Runs
// before unfencing, so that a replica that is missing committed records cannot be elected leader.
task<Outcome> Node::check_replicas() {
  status_.set("the node is comparing its logs with other replicas");
  bool is_reported = co_await parts_.withdrawals->report();
  if (is_reported) {
    co_await parts_.unclean_shutdown->compare_logs(are_logs_unverified_);
    is_reported = co_await parts_.withdrawals->report();
  }
  if (replicas_.is_stopping) co_return fail(std::string("startup was interrupted by a shutdown request"));
  if (!is_reported)
    co_return fail(std::string(
        "the controller did not accept this broker's replica report: check that the controllers are running"));
  are_logs_unverified_ = false;
  co_return Outcome{};
}

NodeListeners::SessionCallbacks Node::session_callbacks() {
  // Connections that arrive while `ready` is not set are closed.
  const auto serve_if = [this](const std::atomic<bool>& ready) -> Acceptor::ConnectionHandler {
    return [this, &ready](std::unique_ptr<runtime::Connection> connection, const std::string& listener_name) {
      // Runs on any shard. Check `ready` before using `sessions_`, because `ready` also signals that shard 0 has
      // started `sessions_`.
      if (ready)
        sessions_.serve(std::move(connection), listener_name);
      else
        connection->close();
    };
  };
  return {.serve_broker = serve_if(broker_.ready),
          .serve_controller = serve_if(is_controller_serving_),
          .close = [this](std::string listener_name) { return sessions_.close_listener(std::move(listener_name)); },
          .close_one = [this] { background_.spawn(sessions_.evict_one()); }};
}

Outcome Node::bind() {
  MOLDAU_CHECK(listeners_.open());
  broker_.advertised_listeners = config_.node.network.advertised_listeners;
  const std::shared_ptr<const ListenerStatus> status = listeners_.status();
  for (metadata::ListenerEndpoint& advertised : broker_.advertised_listeners)
    for (const metadata::ListenerEndpoint& bound : status->node.network.listeners)
      if (advertised.port == 0 && bound.name == advertised.name) advertised.port = bound.port;
  return {};
}

task<void> Node::broker_settings_changed(const metadata::MetadataImage& image) {
  const metadata::EffectiveConfig effective = replicas_.effective_config(image);
  replicas_.clock.set_max_jump_ms(effective.get<"moldau.retention.clock.jump.max.ms">());
  // Update the listeners in the background. Reading a certificate from a hung mount would otherwise block metadata
  // updates.
  background_.spawn(listeners_.update(effective, image.client_quotas));
  return runtime::ready();
}

std::string Node::not_ready_reason() const {
  const std::string problem = quorum_.problem();
  return problem.empty() ? status_.get() : fmt::format("{}: {}", status_.get(), problem);
}

bool Node::has_controller_contact() const {
  const int64_t last_contact_us = replicas_.metadata_caught_up_us;
  const int64_t session_us = int64_t{config_.node.quorum.broker_session_timeout_ms} * 1000;
  return replicas_.first_shard().shard.read_clock_us() - last_contact_us <= session_us;
}

std::vector<std::string> Node::problems() const {
  std::vector<std::string> all;
  if (is_ready_ && !has_controller_contact())
    all.push_back(
        "this node has no contact with an active controller: make sure that a majority of the controllers is running, "
        "and check the network");
  if (std::string problem = quorum_.problem(); !problem.empty()) all.push_back(std::move(problem));
  if (const AlarmLevel level = replicas_.environment.memory_alarm(); level != AlarmLevel::none)
    all.push_back(fmt::format("memory alarm: {} are rejected; delete unused groups, or raise the memory limit",
                              describe_rejected_operations(level)));
  if (is_ready_ || logs_are_open_)  // a hung disk also holds up a shutdown
    for (std::string& problem : replicas_.directories->problems()) all.push_back(std::move(problem));
  parts_.all.collect_problems(image().get(), all);
  for (const int32_t voter : is_ready_ ? controller_.missing_voters() : std::vector<int32_t>{})
    all.push_back(fmt::format(
        "metadata quorum voter {} is missing: start or replace it; run moldau doctor for instructions", voter));
  const std::shared_ptr<const ListenerStatus> status = listeners_.status();
  all.insert(all.end(), status->problems.begin(), status->problems.end());
  for (std::string& problem : security_.problems(environment_.wall_clock_ms())) all.push_back(std::move(problem));
  return all;
}

static void ping_next_shard(const std::vector<runtime::Shard*>& shards, size_t next, std::function<void()> callback) {
  if (next == shards.size()) return callback();
  shards[next]->post([&shards, next, callback = std::move(callback)] { ping_next_shard(shards, next + 1, callback); });
}

void Node::ping_shards(std::function<void()> callback) const {
  ping_next_shard(environment_.shards(), 0, std::move(callback));
}

// --- metrics ---

std::vector<MetricFamily> Node::recorded_metrics() const {
  std::vector<MetricFamily> all;
  for (const auto& shard : replicas_.shards) merge_metrics(all, shard->metrics.collect());
  return all;
}

void Node::measure(MeasureCallback callback) {
  replicas_.first_shard().shard.post([this, callback = std::move(callback)]() mutable {
    if (is_ready_)
      background_.spawn(collect_measurements(std::move(callback)));
    else
      callback(std::nullopt);
  });
}

task<void> Node::collect_measurements(MeasureCallback callback) {
  Measurements measurements{.broker = co_await broker::collect_broker_stats(broker_), .others = {}};
  co_await add_lag_from_leaders(metrics_peers_, measurements.broker);
  measurements.others = broker_.telemetry.collect(replicas_.first_shard().shard.now_ms());
  measurements.others.push_back(security_.collect_metrics());
  co_await parts_.all.collect_metrics(measurements.others);
  callback(std::move(measurements));
}

void Node::sample_offsets(SampleCallback callback) {
  replicas_.first_shard().shard.post([this, callback = std::move(callback)]() mutable {
    if (is_ready_) background_.spawn(collect_sample(std::move(callback)));
  });
}

task<void> Node::collect_sample(SampleCallback callback) { callback(co_await sampler_.sample()); }

// --- shutdown ---

void Node::begin_shutdown() {
  shutdown_deadline_.start();
  hung_shutdown_.start({.hand_over = [this] { return hand_over(); }, .exit = on_hung_shutdown});
}

// Moves the leadership of the partitions and of the quorum to other nodes.
task<void> Node::hand_over() {
  const runtime::Mutex::Guard lock = co_await hand_over_mutex_.lock();
  if (!std::exchange(must_hand_over_, false)) co_return;
  shutdown_deadline_.on_controlled_shutdown_started();
  co_await lifecycle_.controlled_shutdown();
  shutdown_deadline_.on_controlled_shutdown_ended();
  co_await alter_partition_manager_.stop();
  co_await quorum_.resign();
}

task<void> Node::close_clients() {
  listeners_.hold_clients();  // refusing them would get this broker fenced before its last point is made
  broker_.ready = false;
  const std::shared_ptr<const ListenerStatus> status = listeners_.status();
  for (const metadata::ListenerEndpoint& listener : status->node.network.listeners)
    co_await sessions_.close_listener(listener.name);
}

task<void> Node::stop() {
  if (!started_) co_return;
  is_ready_ = false;
  must_hand_over_ = true;
  status_.set("the node is stopping");
  begin_shutdown();
  co_await stop_components();
  if (replicas_.directories) co_await replicas_.directories->stop();
  co_await replicas_.disks->stop();
  co_await hung_shutdown_.stop();
}

task<void> Node::stop_components() {
  listeners_.stop_updates();
  parts_.balancer->request_stop();
  co_await sampler_.stop();
  co_await metrics_peers_.stop();
  co_await parts_.tiers->make_final_point([this] { return close_clients(); });
  co_await parts_.all.stop(Stage::background);
  if (maintenance_) co_await maintenance_->stop();
  // Keep serving followers and clients until controlled shutdown has moved leadership to other brokers.
  co_await hand_over();
  co_await parts_.all.stop(Stage::replication);
  co_await listeners_.join();  // after leadership has moved: a certificate read may hang
  co_await security_.stop();
  broker_.ready = false;
  is_controller_serving_ = false;
  listeners_.close();
  co_await parts_.all.stop(Stage::serving);
  co_await sessions_.stop();
  co_await parts_.all.stop(Stage::last);
  co_await background_.join();
  // Stop the quorum before closing logs, since metadata changes open and remove partitions.
  if (replicas_.directories) co_await quorum_.stop();
  co_await shutdown_deadline_.stop();
  if (!replicas_.directories) co_return;
  if (!logs_are_open_) {
    // Startup did not finish loading the logs, so they are unchanged since the previous shutdown. If that shutdown was
    // clean, rewrite the clean shutdown marker with the new broker epoch. Otherwise the controller would treat the next
    // startup as following an unclean shutdown and remove this broker from the ELR (KIP-966).
    if (replicas_.broker_epoch >= 0) co_await replicas_.directories->renew_clean_shutdown(replicas_.broker_epoch);
    co_return;
  }
  co_await replicas::close_logs(replicas_, !are_logs_unverified_);
  if (!replicas_.directories->metadata_directory().files->is_offline()) co_await clock_monitor_->persist();
  if (!are_logs_unverified_) co_await replicas_.directories->mark_clean_shutdown(replicas_.broker_epoch);
}

}  // namespace moldau::server
