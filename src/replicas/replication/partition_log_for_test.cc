// The log operations of PartitionForTest: leader appends and commits, and follower fetches.
#include "replicas/replication/partition_for_test.h"

namespace moldau::replication {

using protocol::ErrorCode;

void PartitionForTest::become_leader(Broker& broker) {
  ++coverage_.leader_changes;
  log_event("broker {} becomes leader in epoch {} at offset {}, high watermark {}", broker.id, broker.leader_epoch,
            broker.log.end(), broker.log.high_watermark());
  broker.log.begin_epoch(broker.leader_epoch);
  broker.leader_state.emplace(LeaderOptions{.broker = broker.id, .max_lag_ms = max_lag_ms_},
                              partition_state(broker.metadata), broker.log.end(), now_ms_);
  advance_leader_state(broker);
}

void PartitionForTest::produce(Broker& broker) {
  if (!broker.leader_state) return;
  const Offset batch = broker.log.end();
  for (int count = 1 + pick(3); count > 0; --count) broker.log.append({++last_value_, broker.leader_epoch, batch});
  broker.leader_state->on_append(broker.log.end(), now_ms_);
  advance_leader_state(broker);
}

void PartitionForTest::flush(Broker& broker) {
  broker.log.flush();
  advance_leader_state(broker);
}

void PartitionForTest::delete_records(Broker& broker) {
  if (!broker.leader_state) return;
  const Offset start = broker.log.start();
  broker.log.delete_before(start + pick(static_cast<int>(broker.log.high_watermark() - start) + 1));
  max_log_start_offset_ = std::max(max_log_start_offset_, broker.log.start());
}

void PartitionForTest::advance_leader_state(Broker& broker) {
  if (!broker.leader_state) return;
  ReplicaLog& log = broker.log;
  const Offset leader_end = is_durable_ ? log.flushed_offset() : log.end();
  const auto high_watermark = broker.leader_state->high_watermark(leader_end, min_insync_replicas_, now_ms_, broker);
  if (high_watermark && *high_watermark > log.high_watermark()) commit(broker, *high_watermark);
  if (auto proposal = broker.leader_state->propose(log.high_watermark(), now_ms_, broker)) {
    broker.proposal_id = ++last_id_;
    broker.pending_proposal = std::move(*proposal);
    isr_requests_.push_back({broker.proposal_id, broker.id, broker.epoch, broker.pending_proposal});
  }
}

void PartitionForTest::commit(Broker& broker, Offset to) {
  log_event("broker {} advances the high watermark to {}", broker.id, to);
  const Offset from = broker.log.high_watermark();
  for (Offset offset = from; offset < to; ++offset) {
    if (offset == committed_end()) committed_.push_back(broker.log.at(offset));
    check_committed(broker, offset);
  }
  coverage_.committed += to - from;
  broker.log.set_high_watermark(to);
  check_electable_replicas(from);
}

void PartitionForTest::check_committed(const Broker& broker, Offset offset) {
  const bool is_present = offset < broker.log.end() && broker.log.at(offset) == committed_[index_of(offset)];
  check(is_present, "a committed record is missing", broker, offset);
}

void PartitionForTest::check_electable_replicas(Offset from) {
  const Metadata& metadata = controller_.latest();
  for (const Broker& broker : brokers_) {
    const auto is_this_broker = [&](int32_t member) { return member == broker.id; };
    if (std::ranges::none_of(metadata.isr, is_this_broker) && std::ranges::none_of(metadata.elr, is_this_broker))
      continue;
    check(broker.log.start() <= max_log_start_offset_, "the beginning of the log is missing", broker,
          broker.log.start());
    for (Offset offset = std::max(from, broker.log.start()); offset < committed_end(); ++offset)
      check_committed(broker, offset);
  }
}

void PartitionForTest::send_fetch(Broker& broker) {
  const bool is_ready = broker.follower_state && broker.fetch_id == 0 && !broker.is_awaiting_metadata;
  if (!is_ready || now_ms_ < broker.fetch_after_ms) return;
  if (is_durable_ && broker.log.flushed_offset() < broker.log.end()) return;
  broker.fetch_id = ++last_id_;
  const FetchPosition position = broker.follower_state->next_fetch(broker.log.view());
  const FetchRequest request{broker.fetch_id, broker.id, broker.metadata.leader, broker.epoch, position};
  for (int copies = pick(8) == 0 ? 2 : 1; copies > 0; --copies) fetch_requests_.push_back(request);
}

void PartitionForTest::receive(const FetchRequest& request) {
  Broker& leader = broker(request.to);
  if (!leader.is_running || leader.is_isolated || broker(request.from).is_isolated) return;
  FetchResponse response{request.id, request.from, {.position = request.position}, {}};
  response.data.error = read(leader, request, response);
  fetch_responses_.push_back(std::move(response));
  advance_leader_state(leader);
}

ErrorCode PartitionForTest::read(Broker& leader, const FetchRequest& request, FetchResponse& response) {
  const FetchPosition& position = request.position;
  const ReplicaLog& log = leader.log;
  if (position.leader_epoch < leader.leader_epoch) return ErrorCode::fenced_leader_epoch;
  if (position.leader_epoch > leader.leader_epoch) return ErrorCode::unknown_leader_epoch;
  if (!leader.leader_state) return ErrorCode::not_leader_or_follower;
  if (position.offset < log.start()) return ErrorCode::offset_out_of_range;
  if (position.last_fetched_epoch != no_leader_epoch) {
    const auto end = log.epochs().end_offset_for(position.last_fetched_epoch, log.end());
    if (!end) return ErrorCode::offset_out_of_range;
    if (end->epoch < position.last_fetched_epoch || end->end_offset < position.offset) {
      response.data.diverging_epoch = end;
      return ErrorCode::none;
    }
  }
  if (position.offset > log.end()) return ErrorCode::offset_out_of_range;
  const FollowerFetch fetch{request.from, request.broker_epoch, position.offset, position.log_start};
  if (const ErrorCode error = leader.leader_state->on_fetch(fetch, now_ms_, leader); error != ErrorCode::none)
    return error;
  response.records = log.read(position.offset, 1 + pick(3));
  if (!response.records.empty()) response.data.first_batch_offset = response.records.front().batch_base_offset;
  response.data.high_watermark = log.high_watermark();
  response.data.log_start = log.start();
  return ErrorCode::none;
}

void PartitionForTest::receive(const FetchResponse& response) {
  Broker& to = broker(response.to);
  if (to.fetch_id != response.id || to.is_isolated) return;
  to.fetch_id = 0;
  apply_step(to, to.follower_state->on_response(response.data, to.log.view(), now_ms_), response.records);
}

void PartitionForTest::apply_step(Broker& broker, const Step& step, const std::vector<Record>& records) {
  if (const auto* append = std::get_if<Append>(&step)) {
    apply_step(broker, *append, records);
  } else if (const auto* truncate = std::get_if<Truncate>(&step)) {
    log_event("broker {} truncates from offset {} to {}", broker.id, broker.log.end(), truncate->to);
    check(truncate->lost_committed_records == 0, "truncation removed committed records", broker, truncate->to);
    check(truncate->to <= max_log_start_offset_ || broker.log.next_batch_boundary(truncate->to) == truncate->to,
          "truncation split a batch", broker, truncate->to);
    if (truncate->to < broker.log.end()) ++coverage_.truncations;
    broker.log.truncate(truncate->to);
    check_electable_replicas(truncate->to);
  } else if (const auto* start = std::get_if<TruncateFully>(&step)) {
    log_event("broker {} truncates fully and starts at offset {}", broker.id, start->start_offset);
    ++coverage_.full_truncations;
    broker.log.truncate_fully(start->start_offset);
    check_electable_replicas(start->start_offset);
  } else if (std::holds_alternative<ListLeaderOffsets>(step)) {
    list_leader_offsets(broker);
  } else if (const auto* backoff = std::get_if<BackOff>(&step)) {
    broker.fetch_after_ms = backoff->until_ms;
  } else if (std::holds_alternative<AwaitMetadata>(step)) {
    broker.is_awaiting_metadata = true;
  }
}

void PartitionForTest::apply_step(Broker& broker, const Append& step, const std::vector<Record>& records) {
  ReplicaLog& log = broker.log;
  if (step.truncate_fully_at) log.truncate_fully(*step.truncate_fully_at);
  check(records.empty() || records.front().batch_base_offset == log.end(),
        "the records are not contiguous with the log", broker, log.end());
  for (const Record& record : records) log.append(record);
  const Offset high_watermark = step.high_watermark(log.view());
  check(high_watermark >= log.high_watermark(), "the high watermark decreased", broker, high_watermark);
  log.set_high_watermark(high_watermark);
  check(step.leader_log_start <= high_watermark, "the log starts above the high watermark", broker, high_watermark);
  if (step.leader_log_start > log.start()) log.delete_before(step.leader_log_start);
  for (Offset offset = std::max(log.start(), high_watermark - 3); offset < high_watermark; ++offset)
    check_committed(broker, offset);
}

void PartitionForTest::list_leader_offsets(Broker& broker) {
  const Broker& leader = this->broker(broker.metadata.leader);
  if (leader.leader_state && leader.leader_epoch == broker.leader_epoch && !leader.is_isolated) {
    const ReplicaLog& log = leader.log;
    apply_step(broker, broker.follower_state->on_leader_offsets(log.start(), log.end(), broker.log.view(), now_ms_),
               {});
  } else {
    apply_step(broker, broker.follower_state->back_off(ErrorCode::not_leader_or_follower, now_ms_), {});
  }
}

}  // namespace moldau::replication
