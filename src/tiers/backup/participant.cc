#include "tiers/backup/participant.h"

namespace moldau::tiers {

using protocol::BackupRoundRequest;
using protocol::ErrorCode;
using replicas::ReplicaShard;
using runtime::Shard;
using runtime::task;

namespace {

bool is_position_topic(std::string_view topic) {
  return topic == protocol::offsets_topic || topic == protocol::share_group_state_topic ||
         topic == protocol::schedule_state_topic;
}

std::unexpected<storage::Error> round_error(std::string message) {
  return fail(storage::Error(ErrorCode::invalid_request, std::move(message)));
}

task<std::vector<PartitionCut>> describe_cuts(ShardSnapshots& snapshots) {
  constexpr int64_t commit_timeout_us = 3'000'000;
  const int64_t deadline_us = Shard::current().now_us() + commit_timeout_us;
  std::vector<PartitionCut> cuts;
  for (const auto& [id, snapshot] : snapshots) {
    if (!snapshot->description()) continue;
    co_await snapshot->wait_until_committed(deadline_us);
    cuts.push_back(*snapshot->description());
  }
  co_return cuts;
}

}  // namespace

Participant::Participant(Context& context, MetadataTopic& metadata, Ownership& ownership,
                         coordinators::TransactionCoordinators& transactions)
    : context_(context),
      metadata_(metadata),
      ownership_(ownership),
      transactions_(transactions),
      snapshots_(context.environment().shards(), [](const Shard&) { return std::make_unique<ShardSnapshots>(); }) {}

task<Participant::Response> Participant::serve(BackupRoundRequest request) {
  const runtime::Mutex::Guard lock = co_await mutex_.lock();
  log_result<Response> response = co_await run_step(std::move(request));
  if (response) co_return std::move(*response);
  co_return Response{.error_code = response.error().code, .error_message = std::move(response.error().message)};
}

task<log_result<Participant::Response>> Participant::run_step(BackupRoundRequest request) {
  const auto step = static_cast<RoundStep>(request.step);
  if (context_.stop.is_stopping()) co_return round_error("it is stopping");
  if (step == RoundStep::begin) {
    co_await end_round();
    round_id_ = request.round_id;
  } else if (round_id_ != request.round_id) {
    co_return round_error("another coordinator has begun a round");
  } else if (step < last_step_ || step > RoundStep::end || (step == last_step_ && step != RoundStep::poll)) {
    co_return round_error("the steps of the round are out of order");
  }
  last_step_ = step;
  last_step_us_ = context_.now_us();
  switch (step) {
    case RoundStep::begin:
      co_await context_.replicas.shards.on_all([this](ReplicaShard& shard) {
        for (const auto& [key, partition] : shard.awake_partitions)
          if (partition->is_leader() && partition->is_backed_up())
            snapshots_.of(shard.shard)[{key.topic_id, key.partition}] = std::make_shared<LogSnapshot>(*partition);
      });
      break;
    case RoundStep::hold:
      co_return co_await hold(request.hold_ms);
    case RoundStep::cut_positions:
    case RoundStep::cut_records:
      co_await cut(step == RoundStep::cut_positions, request.committing_producer_ids);
      break;
    case RoundStep::release:
      co_return co_await release();
    case RoundStep::copy:
      if (request.history_id != metadata_.topic_id()) co_return round_error("it belongs to another cluster");
      copier_ = std::make_unique<Copier>(context_, snapshots_, std::move(request));
      copying_.spawn(run_copier());
      [[fallthrough]];
    case RoundStep::poll:
      co_return co_await poll();
    case RoundStep::end:
      complete_point_ms = request.complete_point_timestamp;
      co_await end_round();
      break;
  }
  co_return Response{};
}

task<Participant::Response> Participant::hold(int64_t duration_ms) {
  constexpr int64_t max_hold_ms = 2'000;
  const auto by_shard = co_await context_.replicas.shards.on_all(
      [&](ReplicaShard&) { return transactions_.hold_commits(std::clamp<int64_t>(duration_ms, 0, max_hold_ms)); });
  Response response;
  for (const auto& decisions : by_shard) {
    for (const auto& [index, epoch] : decisions.coordinators)
      response.coordinators.push_back({.partition_index = index, .leader_epoch = epoch.value()});
    for (const ProducerId id : decisions.committing_producers) response.committing_producer_ids.push_back(id.value());
  }
  co_return response;
}

task<void> Participant::cut(bool is_for_positions, std::span<const int64_t> committing) {
  co_await context_.replicas.shards.on_all([&](ReplicaShard& shard) {
    for (const auto& [key, partition] : shard.awake_partitions) {
      if (!partition->is_leader() || !partition->is_backed_up() ||
          is_position_topic(partition->topic()) != is_for_positions)
        continue;
      std::shared_ptr<LogSnapshot>& snapshot = snapshots_.of(shard.shard)[{key.topic_id, key.partition}];
      if (snapshot == nullptr || !snapshot->is_current()) snapshot = std::make_shared<LogSnapshot>(*partition);
      snapshot->cut(committing);
    }
  });
}

task<log_result<Participant::Response>> Participant::release() {
  const std::vector<int> was_held = co_await context_.replicas.shards.on_all(
      [this](ReplicaShard&) { return transactions_.release_commits() ? 1 : 0; });
  if (std::ranges::count(was_held, 0) > 0)
    co_return fail(storage::Error(ErrorCode::request_timed_out, "the cut took too long"));
  Response response;
  auto by_shard = co_await snapshots_.on_all(&describe_cuts);
  for (std::vector<PartitionCut>& cuts : by_shard) std::ranges::move(cuts, std::back_inserter(response.cuts));
  co_return response;
}

task<void> Participant::run_copier() {
  if (log_result<> checked = co_await ownership_.check_for_writing(); checked)
    copied_ = co_await copier_->run();
  else
    copied_ = fail(std::move(checked.error()));
  copy_ended_.notify_all();
}

task<log_result<Participant::Response>> Participant::poll() {
  constexpr int64_t max_wait_us = 1'000'000;
  if (copier_ == nullptr) co_return round_error("the steps of the round are out of order");
  if (!copied_) (void)co_await copy_ended_.wait_until(context_.now_us() + max_wait_us);
  if (!copied_) co_return Response{};
  copier_.reset();
  co_return *std::exchange(copied_, std::nullopt);
}

task<void> Participant::end_round() {
  if (!std::exchange(round_id_, std::nullopt)) co_return;
  if (copier_ != nullptr) copier_->cancel();
  co_await snapshots_.on_all([this](ShardSnapshots& snapshots) {
    (void)transactions_.release_commits();
    snapshots.clear();
  });
  co_await copying_.join();
  copier_.reset();
  copied_.reset();
}

task<void> Participant::end_abandoned_round() {
  constexpr int64_t max_silence_us = 60'000'000;
  const auto is_abandoned = [this] {
    return context_.stop.is_stopping() || context_.now_us() - last_step_us_ > max_silence_us;
  };
  if (!context_.stop.is_stopping() && (!round_id_ || !is_abandoned())) co_return;
  const runtime::Mutex::Guard lock = co_await mutex_.lock();
  if (is_abandoned()) co_await end_round();
}

}  // namespace moldau::tiers
