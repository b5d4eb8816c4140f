#include "replicas/lifecycle.h"

#include <algorithm>

#include "base/log.h"
#include "replicas/directories/directory_set.h"
#include "runtime/backoff.h"

namespace moldau::replicas {

using protocol::BrokerHeartbeatRequest;
using protocol::BrokerHeartbeatResponse;
using protocol::BrokerRegistrationRequest;
using protocol::ErrorCode;
using runtime::task;
using LifecycleResult = result<void, std::string>;

static constexpr int64_t registration_retry_ms = 200;
static constexpr int64_t unfencing_interval_ms = 10;
static constexpr int64_t shutdown_retry_ms = 50;
static constexpr int64_t unfencing_timeout_ms = 60'000;
static constexpr int64_t shutdown_timeout_ms = 60'000;    // overall limit for controlled shutdown
static constexpr int64_t controller_timeout_ms = 15'000;  // for retries; see also server/shutdown_deadline.h
static constexpr int64_t propagation_margin_ms = 2000;

static int64_t deadline_in(int64_t ms) { return runtime::Shard::current().now_us() + ms * 1000; }
static bool is_past_deadline(int64_t deadline_us) { return runtime::Shard::current().now_us() >= deadline_us; }

// --- heartbeats ---

bool Lifecycle::is_stalled_by_disk() const {
  const DirectorySet& directories = *replicas_.directories;
  const auto is_hung = [](const auto& directory) { return directory->state() == DirectoryState::hung; };
  const int64_t session_ms = replicas_.config.quorum.broker_session_timeout_ms;
  const bool is_change_overdue = replicas_.applying_since_us <= deadline_in(-session_ms);
  // A full disk usually has its reserve left. It has not if the metadata stays behind although the controller responds.
  const bool is_behind = last_response_us_ - replicas_.metadata_caught_up_us > session_ms * 1000 / 2;
  const DirectoryState state = directories.metadata_directory().state();
  const bool is_stalled = state == DirectoryState::hung || (state == DirectoryState::full && is_behind) ||
                          (is_change_overdue && std::ranges::any_of(directories.directories(), is_hung));
  if (!is_stalled) return false;
  const metadata::MetadataImage& image = *replicas_.first_shard().image;
  return std::ranges::any_of(image.brokers, [&](const auto& entry) {
    return entry.first != replicas_.config.node_id.value() && image.is_active(entry.first);
  });
}

// The request contains the metadata offset that this broker has applied. It lists the cordoned directories only if they
// differ from those in the metadata.
BrokerHeartbeatRequest Lifecycle::heartbeat() const {
  BrokerHeartbeatRequest request;
  request.broker_id = replicas_.config.node_id.value();
  request.broker_epoch = replicas_.broker_epoch;
  request.want_fence = wants_fence_;
  request.unreachable_brokers = unreachable_brokers_;
  const metadata::MetadataImagePtr& image = replicas_.first_shard().image;
  if (image == nullptr) return request;
  request.current_metadata_offset = replicas_.applied_metadata_offset.load();
  std::vector<Uuid> cordoned;
  for (const auto& directory : replicas_.directories->directories())
    if (directory->is_cordoned && !directory->id.is_reserved_directory()) cordoned.push_back(directory->id);
  request.want_fence |= is_stalled_by_disk();
  const metadata::Broker* self = replicas_.own_registration();
  if (self != nullptr && image->metadata_version().has_cordoned_log_dirs() &&
      cordoned != self->cordoned_log_dirs.value_or(std::vector<Uuid>{}))
    request.cordoned_log_dirs = std::move(cordoned);
  return request;
}

task<BrokerHeartbeatResponse> Lifecycle::send(BrokerHeartbeatRequest request) {
  BrokerHeartbeatResponse response = co_await controller_.send(security::Authorized::as_node(), std::move(request),
                                                               BrokerHeartbeatRequest::valid_versions.max);
  if (response.error_code == ErrorCode::none) last_response_us_ = runtime::Shard::current().now_us();
  co_return response;
}

// A failover of fewer partitions is a single batch of records, in which the order does not matter.
static std::set<Uuid> topics_in_use(const ReplicaShard& shard) {
  std::set<Uuid> topics;
  if (shard.image == nullptr || shard.image->partition_count <= controller::max_topics_in_use) return topics;
  for (const auto& [key, partition] : shard.awake_partitions) {
    if (topics.size() == controller::max_topics_in_use / shard.replicas.shards.size()) break;
    topics.insert(key.topic_id);
  }
  return topics;
}

task<void> Lifecycle::send_periodic_heartbeat() {
  const auto by_shard = co_await replicas_.shards.on_all(&topics_in_use);  // a broker with a blocked shard is not alive
  BrokerHeartbeatRequest request = heartbeat();
  for (const std::set<Uuid>& topics : by_shard) std::ranges::copy(topics, std::back_inserter(request.topics_in_use));
  replicas_.topics_in_use.with([&request](std::vector<Uuid>& topics) { topics = request.topics_in_use; });
  const BrokerHeartbeatResponse response = co_await send(std::move(request));
  isolated_from_ = response.isolated_from;
  if (std::exchange(last_error_, response.error_code) == response.error_code) co_return;
  if (response.error_code == ErrorCode::stale_broker_epoch)
    log_error(
        "the controller has replaced the registration of node {} (STALE_BROKER_EPOCH): another process is using this "
        "node.id, or the broker was unregistered. Restart the process that should keep the id",
        replicas_.config.node_id);
  else if (response.error_code != ErrorCode::none)
    log_warning("broker heartbeat to the controller failed: {}", protocol::error_message(response.error_code));
  else
    log_info("broker heartbeats to the controller are succeeding again");
}

// --- registration ---

LifecycleResult Lifecycle::registration_result(ErrorCode error) const {
  const int32_t id = replicas_.config.node_id.value();
  switch (error) {
    case ErrorCode::none:
      return {};
    case ErrorCode::duplicate_broker_registration:
      return fail(
          fmt::format("node.id={} is in use by another running broker (DUPLICATE_BROKER_REGISTRATION): give each node "
                      "a unique node.id",
                      id));
    case ErrorCode::inconsistent_cluster_id:
      return fail(
          std::string("the controllers and this node's log directories belong to different clusters "
                      "(INCONSISTENT_CLUSTER_ID): check controller.quorum.bootstrap.servers and log.dirs"));
    case ErrorCode::invalid_registration:
      return fail(
          fmt::format("the controller rejected the registration of node {}: one of its log directories is in use by "
                      "another broker, possibly because it was copied. Format an empty directory instead",
                      id));
    case ErrorCode::unsupported_version:
      return fail(
          std::string("the controller rejected the broker registration: the cluster uses features that this broker "
                      "does not support"));
    case ErrorCode::request_timed_out:
      return fail(
          std::string("no controller is responding: check that the controllers are running and are listed in "
                      "controller.quorum.bootstrap.servers"));
    default:
      return fail(fmt::format("the controller rejected the broker registration: {}", protocol::error_message(error)));
  }
}

task<LifecycleResult> Lifecycle::register_broker(BrokerRegistrationRequest request) {
  const metadata::QuorumConfig& config = replicas_.config.quorum;
  const int64_t deadline_us = deadline_in(config.initial_broker_registration_timeout_ms);
  bool has_warned = false;
  // In a new cluster, the controller is active within milliseconds.
  runtime::Backoff backoff({.initial_ms = 10, .max_ms = registration_retry_ms});
  while (true) {
    const auto response = co_await controller_.send(security::Authorized::as_node(), request,
                                                    BrokerRegistrationRequest::valid_versions.max);
    const ErrorCode error = response.error_code;
    const bool is_retriable =
        error == ErrorCode::duplicate_broker_registration || error == ErrorCode::request_timed_out;
    if (!is_retriable || is_past_deadline(deadline_us) || replicas_.is_stopping) {
      MOLDAU_CO_CHECK(registration_result(error));
      replicas_.broker_epoch = response.broker_epoch;
      break;
    }
    if (error == ErrorCode::duplicate_broker_registration && !std::exchange(has_warned, true))
      log_warning(
          "node.id={} is in use: the controller still has an active session for that broker. If it was this node's "
          "previous process, the session will expire soon; otherwise give each node a unique node.id",
          replicas_.config.node_id);
    co_await backoff.wait();
  }
  heartbeats_.every(config.broker_heartbeat_interval_ms, [this] { return send_periodic_heartbeat(); });
  co_return LifecycleResult{};
}

task<LifecycleResult> Lifecycle::unfence() {
  wants_fence_ = false;
  const int64_t deadline_us = deadline_in(unfencing_timeout_ms);
  while (true) {
    const BrokerHeartbeatResponse response = co_await send(heartbeat());
    if (response.error_code == ErrorCode::none && !response.is_fenced) co_return LifecycleResult{};
    const bool is_retriable =
        response.error_code == ErrorCode::none || response.error_code == ErrorCode::request_timed_out;
    if (!is_retriable || is_past_deadline(deadline_us) || replicas_.is_stopping)
      co_return fail(fmt::format("the controller did not unfence this broker: {}",
                                 response.error_code == ErrorCode::none
                                     ? "the broker has not caught up with the metadata log"
                                     : protocol::error_message(response.error_code)));
    co_await runtime::sleep_ms(unfencing_interval_ms);
  }
}

task<LifecycleResult> Lifecycle::report_directories() {
  BrokerHeartbeatRequest request = heartbeat();
  for (const auto& directory : replicas_.directories->directories())
    if (directory->is_offline() && !directory->id.is_reserved_directory())
      request.offline_log_dirs.push_back(directory->id);
  const BrokerHeartbeatResponse response = co_await send(std::move(request));
  if (response.error_code == ErrorCode::none) co_return LifecycleResult{};
  co_return fail(fmt::format("the controller rejected this broker's log directory report: {}",
                             protocol::error_message(response.error_code)));
}

// The controller moves leadership in the same batch of records that starts the controlled shutdown.
static bool has_given_up_leadership(const Replicas& replicas) {
  const metadata::MetadataImagePtr& image = replicas.first_shard().image;
  if (image == nullptr || replicas.applied_metadata_offset < image->offset.value()) return false;
  const metadata::Broker* self = replicas.own_registration();
  return self != nullptr && self->in_controlled_shutdown;
}

task<void> Lifecycle::controlled_shutdown() {
  if (replicas_.broker_epoch < 0) co_return;
  if (controller_.is_remote()) log_info("requesting controlled shutdown");
  controller_.stop_retrying_after(controller_timeout_ms);
  co_await heartbeats_.stop();
  const int64_t deadline_us = deadline_in(shutdown_timeout_ms);
  std::optional<int64_t> propagation_deadline_us;
  while (!is_past_deadline(deadline_us)) {
    BrokerHeartbeatRequest request = heartbeat();
    request.want_shut_down = true;
    // Once leadership has moved, the controller waits for the next heartbeat of every other broker. A lost broker would
    // delay that until its session expires, so ask to be fenced when the running brokers have had enough time.
    if (!propagation_deadline_us && has_given_up_leadership(replicas_))
      propagation_deadline_us =
          deadline_in(replicas_.config.quorum.broker_heartbeat_interval_ms + propagation_margin_ms);
    request.want_fence |= is_past_deadline(propagation_deadline_us.value_or(INT64_MAX));
    const BrokerHeartbeatResponse response = co_await send(std::move(request));
    if (response.error_code != ErrorCode::none)
      log_warning("stopping without a controlled shutdown: {}", protocol::error_message(response.error_code));
    if (response.error_code != ErrorCode::none || response.should_shut_down) co_return;
    co_await runtime::sleep_ms(shutdown_retry_ms);
  }
  log_warning("controlled shutdown timed out: stopping while this broker is still the leader of some partitions");
}

}  // namespace moldau::replicas
