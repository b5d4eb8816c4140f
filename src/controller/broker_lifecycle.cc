// Broker heartbeats and session expiration (KIP-631): fencing, unfencing, controlled shutdown and log directory
// failures, and the resulting leader changes.
#include <algorithm>
#include <set>
#include <utility>

#include "controller/controller.h"
#include "controller/partition_updater.h"

namespace moldau::controller {

using metadata::MetadataImage;
using metadata::MetadataRecords;
using protocol::BrokerHeartbeatRequest;
using protocol::ErrorCode;

namespace {

// The first version of BrokerRegistrationChangeRecord with each field.
constexpr int16_t fenced_record_version = 0;
constexpr int16_t shutdown_record_version = 1;
constexpr int16_t log_dirs_record_version = 2;
constexpr int16_t cordoned_record_version = 3;

protocol::BrokerRegistrationChangeRecord change_of(const metadata::Broker& broker) {
  protocol::BrokerRegistrationChangeRecord record;
  record.broker_id = broker.id;
  record.broker_epoch = broker.epoch;
  return record;
}

}  // namespace

std::set<Uuid> Controller::topics_in_use() const {
  const std::vector<Uuid> local = options_.local_topics_in_use();
  std::set<Uuid> topics(local.begin(), local.end());
  for (const auto& [broker, reported] : topics_in_use_) topics.insert(reported.begin(), reported.end());
  return topics;
}

void Controller::add_fencing_records(const metadata::Broker& broker, MetadataRecords& records) const {
  const bool is_whole_operation = records.empty();
  PartitionUpdater(*image(), options_, topics_in_use())
      .add_changes({.broker_to_remove = broker.id}, broker_topics_.with_replicas_on(broker.id), in_isr(broker.id),
                   records);
  if (is_whole_operation) begin_large_failover(broker, records);
  auto change = change_of(broker);
  change.fenced = 1;
  records.push_back({std::move(change), fenced_record_version});
}

void Controller::add_unfencing_records(const metadata::Broker& broker, MetadataRecords& records) const {
  auto change = change_of(broker);
  change.fenced = -1;
  records.push_back({std::move(change), fenced_record_version});
  PartitionUpdater(*image(), options_, topics_in_use())
      .add_changes({.broker_to_add = broker.id}, broker_topics_.led_by(metadata::no_leader), is_leaderless, records);
}

void Controller::add_controlled_shutdown_records(const metadata::Broker& broker, MetadataRecords& records) const {
  auto change = change_of(broker);
  change.in_controlled_shutdown = 1;
  records.push_back({std::move(change), shutdown_record_version});
  PartitionUpdater(*image(), options_, topics_in_use())
      .add_changes({.broker_to_remove = broker.id}, broker_topics_.with_replicas_on(broker.id), in_isr(broker.id),
                   records);
}

void Controller::add_offline_directory_records(const metadata::Broker& broker, const std::vector<Uuid>& offline,
                                               MetadataRecords& records) const {
  std::set<Uuid> newly_offline;
  std::vector<Uuid> online;
  for (const Uuid& directory : broker.log_dirs) {
    if (std::ranges::find(offline, directory) != offline.end()) {
      newly_offline.insert(directory);
    } else {
      online.push_back(directory);
    }
  }
  if (newly_offline.empty()) return;
  PartitionUpdater(*image(), options_, topics_in_use())
      .add_changes(
          {.broker_to_remove = broker.id}, broker_topics_.with_replicas_on(broker.id),
          [&](const metadata::Partition& partition) {
            return newly_offline.contains(partition.directory_of(broker.id));
          },
          records);
  auto change = change_of(broker);
  change.log_dirs = std::move(online);
  records.push_back({std::move(change), log_dirs_record_version});
}

// A former leader keeps running until every other active broker has applied the leader changes. Otherwise followers and
// clients would wait for a leader that is gone.
bool Controller::can_shut_down(const metadata::Broker& broker, const RequestContext& context) {
  if (!broker_topics_.led_by(broker.id).empty()) return false;
  if (!broker.in_controlled_shutdown) return true;
  // No shutdown offset is recorded if a previous controller started this controlled shutdown, so use the last offset in
  // the metadata log.
  if (!sessions_.shutdown_offset(broker.id)) sessions_.set_shutdown_offset(broker.id, context.next_offset - 1);
  const Offset shutdown_offset = *sessions_.shutdown_offset(broker.id);
  return std::ranges::all_of(image()->brokers, [&](const auto& entry) {
    const int32_t id = entry.first;
    const Offset applied = id == options_.node_id ? context.local_applied_offset : sessions_.applied_offset(id);
    return !image()->is_active(id) || applied >= shutdown_offset;
  });
}

ControllerResult<protocol::BrokerHeartbeatResponse> Controller::handle(const BrokerHeartbeatRequest& request,
                                                                       const RequestContext& context) {
  ControllerResult<protocol::BrokerHeartbeatResponse> outcome;
  const MetadataImage& current = *image();
  const metadata::Broker* broker = current.find_broker(request.broker_id);
  if (broker == nullptr || broker->epoch != request.broker_epoch) {
    outcome.response.error_code = ErrorCode::stale_broker_epoch;
    return outcome;
  }
  sessions_.heartbeat(broker->id, context.now_ms, Offset(request.current_metadata_offset));
  if (const std::vector<Uuid>& in_use = request.topics_in_use; !in_use.empty() && in_use.size() <= max_topics_in_use)
    topics_in_use_[broker->id] = in_use;
  broken_links_.report(current, broker->id, request.unreachable_brokers, context.now_ms);
  if (broker->fenced) outcome.response.isolated_from = peers_blocking_unfence(*broker, context.now_ms);
  // A broker's epoch is the offset of its registration record.
  outcome.response.is_caught_up = request.current_metadata_offset >= broker->epoch;
  outcome.response.is_fenced = broker->fenced;
  // A heartbeat can arrive late after a network partition heals, even from a process that has since exited. Such a
  // heartbeat must not unfence a broker that was fenced after the heartbeat was sent, so the reported metadata offset
  // must include the fencing record.
  const auto fenced_at = fencing_offsets_.find(broker->id);
  const bool has_seen_fencing =
      fenced_at == fencing_offsets_.end() || Offset(request.current_metadata_offset) >= fenced_at->second;

  if (request.cordoned_log_dirs && current.metadata_version().has_cordoned_log_dirs() &&
      broker->cordoned_log_dirs != request.cordoned_log_dirs) {
    auto change = change_of(*broker);
    change.cordoned_log_dirs = request.cordoned_log_dirs;
    outcome.records.push_back({std::move(change), cordoned_record_version});
  }
  if (!request.offline_log_dirs.empty())
    add_offline_directory_records(*broker, request.offline_log_dirs, outcome.records);

  if (request.want_shut_down) {
    if (broker->fenced || request.want_fence || can_shut_down(*broker, context)) {
      if (!broker->fenced) add_fencing_records(*broker, outcome.records);
      outcome.response.is_fenced = true;
      outcome.response.should_shut_down = true;
    } else if (!broker->in_controlled_shutdown) {
      add_controlled_shutdown_records(*broker, outcome.records);
      sessions_.set_shutdown_offset(broker->id, context.next_offset + static_cast<int64_t>(outcome.records.size()) - 1);
    }
  } else if (broker->fenced && !request.want_fence && outcome.response.is_caught_up && has_seen_fencing &&
             outcome.response.isolated_from.empty()) {
    add_unfencing_records(*broker, outcome.records);
    outcome.response.is_fenced = false;
  } else if (!broker->fenced && request.want_fence) {
    add_fencing_records(*broker, outcome.records);
    outcome.response.is_fenced = true;
  }
  return outcome;
}

ControllerResult<std::optional<int32_t>> Controller::fence_one_expired_broker(int64_t now_ms) {
  ControllerResult<std::optional<int32_t>> outcome;
  sessions_.detect_stall(now_ms);
  for (const auto& [id, broker] : image()->brokers) {
    if (broker->fenced || !sessions_.has_expired(id, now_ms)) continue;
    add_fencing_records(*broker, outcome.records);
    outcome.response = id;
    break;
  }
  return outcome;
}

}  // namespace moldau::controller
