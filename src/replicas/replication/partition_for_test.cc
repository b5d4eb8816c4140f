#include "replicas/replication/partition_for_test.h"

namespace moldau::replication {

using protocol::ErrorCode;

PartitionForTest::PartitionForTest(uint64_t seed, Coverage& coverage, bool is_tracing)
    : random_(seed),
      is_tracing_(is_tracing),
      coverage_(coverage),
      brokers_(static_cast<size_t>(3 + pick(2))),
      min_insync_replicas_(1 + pick(3)),
      is_durable_(pick(3) == 0),
      max_lag_ms_(50 + pick(500)),
      fault_interval_(1 + pick(6)),
      controller_(static_cast<int32_t>(brokers_.size()), min_insync_replicas_, pick(2) == 0) {
  for (size_t i = 0; i < brokers_.size(); ++i) brokers_[i].id = static_cast<int32_t>(i);
  for (Broker& broker : brokers_) start(broker);
}

std::string PartitionForTest::run() {
  for (int i = 0; i < 1500 && failure_.empty(); ++i) step();
  if (failure_.empty()) converge();
  return failure_;
}

void PartitionForTest::check(bool condition, const char* message, const Broker& broker, Offset offset) {
  if (!condition && failure_.empty()) failure_ = fmt::format("broker {} at offset {}: {}", broker.id, offset, message);
}

void PartitionForTest::step() {
  now_ms_ += pick(3);
  const int action = pick(20);
  if (action < 2) return produce(random_broker());
  if (action < 5) return send_fetch(random_broker());
  if (action < 9) return deliver_random(fetch_requests_);
  if (action < 12) return deliver_random(fetch_responses_);
  if (action < 13) return apply_metadata(random_broker(), false);
  if (action < 14) return handle_proposal();
  if (action < 15) return deliver_random(isr_responses_);
  if (action < 16) return flush(random_broker());
  if (action < 17) return heartbeat(random_broker());
  if (pick(fault_interval_) == 0) inject_fault(random_broker());
}

void PartitionForTest::inject_fault(Broker& broker) {
  const int fault = pick(12);
  if (fault < 2) return stop(broker, pick(2) == 0);
  if (fault < 5) return start(broker);
  if (fault < 6) return controller_.elect(broker.id);
  if (fault < 7) return delete_records(broker);
  if (fault < 8) return time_out_requests(broker);
  if (fault < 9) return (void)take_random(fetch_requests_);
  if (fault < 10) return (void)take_random(fetch_responses_);
  if (fault < 11) return (void)take_random(isr_responses_);
  broker.is_isolated = pick(2) == 0;
}

void PartitionForTest::start(Broker& broker) {
  if (broker.is_running) return;
  broker.is_running = true;
  broker.epoch = controller_.register_broker(broker.id);
  broker.registration_version = controller_.version();
  broker.applied_version = broker.registration_version - 1;
  log_event("broker {} starts with broker epoch {} and log end offset {}", broker.id, broker.epoch, broker.log.end());
}

void PartitionForTest::stop(Broker& broker, bool is_crash) {
  if (!broker.is_running) return;
  ReplicaLog& log = broker.log;
  if (is_crash && (is_durable_ || controller_.may_lose_records(broker.id))) {
    const Offset durable_end = is_durable_ ? log.flushed_offset() : log.start();
    log.truncate(log.next_batch_boundary(durable_end + pick(static_cast<int>(log.end() - durable_end) + 1)));
    if (!is_durable_) controller_.report_lost_records(broker.id);
  }
  log.truncate(log.end());  // drops a trailing empty epoch, which exists only in memory
  log.set_high_watermark(
      log.next_batch_boundary(log.start() + pick(static_cast<int>(log.high_watermark() - log.start()) + 1)));
  broker.is_running = false;
  broker.leader_state.reset();
  broker.follower_state.reset();
  broker.leader_epoch = no_leader_epoch;
  broker.fetch_id = broker.proposal_id = 0;
  log_event("broker {} {} at log end offset {}, high watermark {}", broker.id, is_crash ? "crashes" : "stops",
            log.end(), log.high_watermark());
}

void PartitionForTest::heartbeat(Broker& broker) {
  const bool is_fenced = controller_.latest().brokers[static_cast<size_t>(broker.id)].is_fenced;
  const bool is_reachable = broker.is_running && !broker.is_isolated;
  if (is_fenced && is_reachable && broker.applied_version >= broker.registration_version) {
    controller_.unfence(broker.id);
  } else if (!is_fenced && !is_reachable && pick(3) == 0) {
    controller_.fence(broker.id);
    log_event("broker {} is fenced", broker.id);
  }
}

void PartitionForTest::apply_metadata(Broker& broker, bool catch_up) {
  if (!broker.is_running || broker.is_isolated || broker.applied_version == controller_.version()) return;
  const int pending_versions = static_cast<int>(controller_.version() - broker.applied_version);
  broker.applied_version =
      catch_up ? controller_.version() : broker.applied_version + 1 + static_cast<size_t>(pick(pending_versions));
  broker.metadata = controller_.at(broker.applied_version);
  if (broker.metadata.leader_epoch == broker.leader_epoch) {
    if (broker.leader_state) broker.leader_state->update(partition_state(broker.metadata), now_ms_);
    return advance_leader_state(broker);
  }
  broker.leader_epoch = broker.metadata.leader_epoch;
  broker.leader_state.reset();
  broker.follower_state.reset();
  broker.fetch_id = 0;
  broker.fetch_after_ms = 0;
  broker.is_awaiting_metadata = false;
  if (broker.metadata.leader == broker.id) return become_leader(broker);
  if (broker.metadata.leader != -1)
    broker.follower_state.emplace(FollowerOptions{.max_backoff_ms = 100}, broker.leader_epoch);
}

PartitionState PartitionForTest::partition_state(const Metadata& metadata) {
  replicas_.clear();
  for (const Broker& broker : brokers_) replicas_.push_back(broker.id);
  return {.leader_epoch = metadata.leader_epoch,
          .partition_epoch = metadata.partition_epoch,
          .replicas = replicas_,
          .isr = metadata.isr};
}

void PartitionForTest::handle_proposal() {
  if (isr_requests_.empty()) return;
  const IsrRequest request = std::move(isr_requests_.front());
  isr_requests_.pop_front();
  if (broker(request.from).is_isolated) return;
  ErrorCode error = ErrorCode::not_controller;
  if (pick(8) != 0) error = controller_.alter_isr(request.from, request.broker_epoch, request.proposal);
  if (error == ErrorCode::none) ++coverage_.isr_changes;
  log_event("broker {} proposes an ISR of {} members in partition epoch {}: {}", request.from,
            request.proposal.isr.size(), request.proposal.partition_epoch, error_name(error));
  isr_responses_.push_back({request.id, request.from, error, controller_.version()});
  check_electable_replicas(Offset(0));
}

void PartitionForTest::receive(const IsrResponse& response) {
  Broker& to = broker(response.to);
  if (to.proposal_id == response.id && !to.is_isolated)
    end_proposal(to, response.error, controller_.at(response.version));
}

void PartitionForTest::end_proposal(Broker& broker, ErrorCode error, const Metadata& state) {
  broker.proposal_id = 0;
  if (!broker.leader_state) return;
  broker.leader_state->on_proposal_result(
      broker.pending_proposal,
      {.error = error, .leader_epoch = state.leader_epoch, .partition_epoch = state.partition_epoch, .isr = state.isr});
  advance_leader_state(broker);
}

void PartitionForTest::time_out_requests(Broker& broker) {
  if (broker.fetch_id != 0) {
    broker.fetch_id = 0;
    broker.fetch_after_ms = broker.follower_state->back_off(ErrorCode::request_timed_out, now_ms_).until_ms;
  }
  if (broker.proposal_id != 0) end_proposal(broker, ErrorCode::request_timed_out, broker.metadata);
}

void PartitionForTest::converge() {
  log_event("all faults are healed");
  for (Broker& broker : brokers_) broker.is_isolated = false;
  for (int round = 0; round < 400 && failure_.empty(); ++round) {
    now_ms_ += 5;
    for (Broker& broker : brokers_) {
      start(broker);
      apply_metadata(broker, true);
      heartbeat(broker);
      if (round < 5) produce(broker);
      flush(broker);
      send_fetch(broker);
    }
    while (!fetch_requests_.empty()) deliver_random(fetch_requests_);
    while (!fetch_responses_.empty()) deliver_random(fetch_responses_);
    while (!isr_requests_.empty()) handle_proposal();
    while (!isr_responses_.empty()) deliver_random(isr_responses_);
    for (Broker& broker : brokers_) time_out_requests(broker);
    if (round > 5 && has_converged()) return;
  }
  if (failure_.empty()) failure_ = "the replicas did not converge";
}

bool PartitionForTest::has_converged() {
  const Metadata& metadata = controller_.latest();
  if (metadata.leader == -1 || metadata.isr.size() != brokers_.size()) return false;
  const ReplicaLog& leader_log = broker(metadata.leader).log;
  return std::ranges::all_of(brokers_, [&](const Broker& broker) {
    const ReplicaLog& log = broker.log;
    if (log.end() != leader_log.end() || log.high_watermark() != leader_log.end()) return false;
    for (Offset offset = std::max(log.start(), leader_log.start()); offset < log.end(); ++offset)
      if (log.at(offset) != leader_log.at(offset)) return false;
    return true;
  });
}

}  // namespace moldau::replication
