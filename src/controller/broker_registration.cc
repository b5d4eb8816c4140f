// Broker and controller registration and unregistration (KIP-631, KIP-919).
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "controller/controller.h"
#include "controller/partition_updater.h"
#include "metadata/config/mirror_settings.h"
#include "metadata/snapshot_records.h"

namespace moldau::controller {

using metadata::MetadataImage;
using protocol::BrokerRegistrationRequest;
using protocol::ErrorCode;

namespace {

auto in_isr_or_elr(int32_t broker) {
  return [broker](const metadata::Partition& partition) {
    return contains(partition.isr, broker) || contains(partition.eligible_leader_replicas, broker);
  };
}

ErrorCode check_directories(const MetadataImage& image, const BrokerRegistrationRequest& request) {
  if (!image.metadata_version().has_directory_assignment()) return ErrorCode::none;
  const std::set<Uuid> distinct(request.log_dirs.begin(), request.log_dirs.end());
  if (request.log_dirs.empty() || distinct.size() != request.log_dirs.size()) return ErrorCode::invalid_registration;
  if (std::ranges::any_of(distinct, &Uuid::is_reserved_directory)) return ErrorCode::invalid_registration;
  for (const auto& [id, broker] : image.brokers) {
    if (id == request.broker_id) continue;
    for (const Uuid& directory : broker->log_dirs)
      if (distinct.contains(directory)) return ErrorCode::invalid_registration;
  }
  return ErrorCode::none;
}

// The broker must support the finalized level of every feature.
ErrorCode check_features(const MetadataImage& image, const BrokerRegistrationRequest& request) {
  if (std::ranges::count(request.features, metadata::metadata_version_feature,
                         &BrokerRegistrationRequest::Feature::name) == 0)
    return ErrorCode::invalid_registration;
  const auto supports = [&](std::string_view name, int16_t level) {
    const auto found = std::ranges::find(request.features, name, &BrokerRegistrationRequest::Feature::name);
    if (found == request.features.end()) return level == 0;
    return found->min_supported_version <= level && level <= found->max_supported_version;
  };
  for (const auto& [name, level] : image.features)
    if (!supports(name, level)) return ErrorCode::unsupported_version;
  if (!supports(metadata::kraft_version_feature, image.kraft_version)) return ErrorCode::unsupported_version;
  if (!supports(metadata::mirroring_feature, 1) && metadata::find_active_mirror(image))
    return ErrorCode::unsupported_version;
  return ErrorCode::none;
}

metadata::Broker new_broker(const BrokerRegistrationRequest& request, Offset epoch) {
  metadata::Broker broker;
  broker.id = request.broker_id;
  broker.incarnation_id = request.incarnation_id;
  broker.epoch = epoch.value();
  broker.rack = request.rack;
  broker.log_dirs = request.log_dirs;
  for (const auto& entry : request.listeners)
    broker.endpoints.push_back({entry.name, entry.host, entry.port, entry.security_protocol});
  for (const auto& entry : request.features)
    broker.features[entry.name] = {entry.min_supported_version, entry.max_supported_version};
  return broker;
}

}  // namespace

ControllerResult<protocol::BrokerRegistrationResponse> Controller::handle(const BrokerRegistrationRequest& request,
                                                                          const RequestContext& context) {
  ControllerResult<protocol::BrokerRegistrationResponse> outcome;
  const MetadataImage& current = *image();
  const auto reject = [&](ErrorCode code) {
    outcome.response.error_code = code;
    return outcome;
  };
  if (request.cluster_id != options_.cluster_id) return reject(ErrorCode::inconsistent_cluster_id);
  // Controllers and brokers share one node id space.
  if (!options_.is_broker && request.broker_id == options_.node_id)
    return reject(ErrorCode::duplicate_broker_registration);
  if (request.is_migrating_zk_broker) return reject(ErrorCode::broker_id_not_registered);
  const metadata::Broker* existing = current.find_broker(request.broker_id);
  const bool is_same_incarnation = existing != nullptr && existing->incarnation_id == request.incarnation_id;
  // Reject a new incarnation while the previous incarnation has a live session. Otherwise two processes with the same
  // node.id would keep displacing each other.
  if (existing != nullptr && !is_same_incarnation && !existing->fenced &&
      sessions_.is_id_in_use(existing->id, context.now_ms))
    return reject(ErrorCode::duplicate_broker_registration);
  if (const ErrorCode code = check_directories(current, request); code != ErrorCode::none) return reject(code);
  if (const ErrorCode code = check_features(current, request); code != ErrorCode::none) return reject(code);

  metadata::Broker broker = new_broker(request, context.next_offset);
  if (is_same_incarnation) {
    broker.epoch = existing->epoch;
    broker.fenced = existing->fenced;
    broker.in_controlled_shutdown = existing->in_controlled_shutdown;
    broker.cordoned_log_dirs = existing->cordoned_log_dirs;
  } else if (existing != nullptr) {
    // A broker that does not report its previous broker epoch was not shut down cleanly and may have lost unflushed
    // records, so it must leave the ELR as well as the ISR (KIP-966).
    PartitionUpdater updater(current, options_, topics_in_use());
    const BrokerTopics::Topics& topics = broker_topics_.with_replicas_on(broker.id);
    const bool was_clean = request.previous_broker_epoch == existing->epoch;
    if (!was_clean && updater.has_elr()) {
      updater.add_changes({.broker_shut_down_uncleanly = broker.id}, topics, in_isr_or_elr(broker.id), outcome.records);
    } else {
      updater.add_changes({.broker_to_remove = broker.id}, topics, in_isr(broker.id), outcome.records);
    }
    begin_large_failover(*existing, outcome.records);
    // The broker waits for the offset that is its epoch, which must not be in an earlier batch than its registration.
    if (outcome.records.size() > max_failover_batch_records) broker.epoch += std::ssize(outcome.records);
  }
  outcome.records.push_back(metadata::broker_record(broker, current.metadata_version()));
  outcome.response.broker_epoch = broker.epoch;
  sessions_.on_registered(broker.id, context.now_ms);
  return outcome;
}

ControllerResult<protocol::UnregisterBrokerResponse> Controller::handle(
    const protocol::UnregisterBrokerRequest& request, const RequestContext&) {
  ControllerResult<protocol::UnregisterBrokerResponse> outcome;
  const metadata::Broker* broker = image()->find_broker(request.broker_id);
  if (broker == nullptr) {
    outcome.response.error_code = ErrorCode::broker_id_not_registered;
    outcome.response.error_message = fmt::format("Broker ID {} is not currently registered", request.broker_id);
    return outcome;
  }
  outcome.response.error_message = std::nullopt;
  PartitionUpdater(*image(), options_)
      .add_changes({.broker_to_remove = broker->id, .broker_shut_down_uncleanly = broker->id},
                   broker_topics_.with_replicas_on(broker->id), in_isr_or_elr(broker->id), outcome.records);
  protocol::UnregisterBrokerRecord record;
  record.broker_id = broker->id;
  record.broker_epoch = broker->epoch;
  outcome.records.push_back({std::move(record), 0});
  return outcome;
}

ControllerResult<protocol::UnregisterControllerResponse> Controller::handle(
    const protocol::UnregisterControllerRequest& request, const RequestContext&) {
  const auto reject = [](ErrorCode error, std::string message) {
    ControllerResult<protocol::UnregisterControllerResponse> rejected;
    rejected.response.error_code = error;
    rejected.response.error_message = std::move(message);
    return rejected;
  };
  if (request.controller_id == options_.node_id)
    return reject(ErrorCode::invalid_request, "Controller cannot unregister itself while it is active.");
  if (!image()->metadata_version().has_controller_unregistration())
    return reject(ErrorCode::unsupported_version,
                  "The current MetadataVersion is too old to support controller unregistration.");
  if (!image()->controllers.contains(request.controller_id))
    return reject(ErrorCode::controller_id_not_registered,
                  fmt::format("Controller ID {} is not currently registered.", request.controller_id));
  ControllerResult<protocol::UnregisterControllerResponse> outcome;
  protocol::UnregisterControllerRecord record;
  record.controller_id = request.controller_id;
  outcome.records.push_back({std::move(record), 0});
  return outcome;
}

ControllerResult<protocol::ControllerRegistrationResponse> Controller::handle(
    const protocol::ControllerRegistrationRequest& request, const RequestContext&) {
  ControllerResult<protocol::ControllerRegistrationResponse> outcome;
  if (!image()->metadata_version().has_controller_registration()) {
    outcome.response.error_code = ErrorCode::unsupported_version;
    outcome.response.error_message = "The current MetadataVersion is too old to support controller registrations.";
    return outcome;
  }
  metadata::RegisteredController controller;
  controller.id = request.controller_id;
  controller.incarnation_id = request.incarnation_id;
  for (const auto& entry : request.listeners)
    controller.endpoints.push_back({entry.name, entry.host, entry.port, entry.security_protocol});
  for (const auto& entry : request.features)
    controller.features[entry.name] = {entry.min_supported_version, entry.max_supported_version};
  outcome.records.push_back(metadata::controller_record(controller));
  return outcome;
}

}  // namespace moldau::controller
