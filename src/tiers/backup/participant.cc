#include "tiers/backup/participant.h"

namespace moldau::tiers {

using protocol::BackupRoundRequest;
using protocol::ErrorCode;
using replicas::ReplicaShard;
using runtime::Shard;
using runtime::task;

namespace {

std::unexpected<storage::Error> round_error(std::string message) {
  return fail(storage::Error(ErrorCode::invalid_request, std::move(message)));
}

bool may_follow(RoundStep step, RoundStep last) {
  if (step == RoundStep::compare) return last == RoundStep::release;
  // Only cut_records tells the shards when the cut was.
  if (step > RoundStep::cut_records && step < RoundStep::end && last < RoundStep::cut_records) return false;
  return step <= RoundStep::end && (step > last || (step == last && step == RoundStep::poll));
}

}  // namespace

Participant::Participant(Context& context, MetadataTopic& metadata, Ownership& ownership,
                         coordinators::TransactionCoordinators& transactions)
    : context_(context),
      metadata_(metadata),
      ownership_(ownership),
      transactions_(transactions),
      rounds_(context.environment().shards(),
              [&](const Shard& shard) { return std::make_unique<ShardRound>(context.replicas.shards.of(shard)); }) {}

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
  } else if (!may_follow(step, last_step_)) {
    co_return round_error("the steps of the round are out of order");
  }
  if (step != RoundStep::compare) last_step_ = step;
  last_step_us_ = context_.now_us();
  switch (step) {
    case RoundStep::begin:
      co_await rounds_.on_all([](ShardRound& round) { round.begin(); });
      break;
    case RoundStep::hold:
      co_return co_await hold(request.hold_ms);
    case RoundStep::cut_positions:
    case RoundStep::cut_records:
      co_await rounds_.on_all(
          [&](ShardRound& round) { round.cut(step == RoundStep::cut_positions, request.committing_producer_ids); });
      break;
    case RoundStep::release:
      co_return co_await release();
    case RoundStep::compare:
      co_return co_await compare(request.expected_logs);
    case RoundStep::copy:
      if (request.history_id != metadata_.topic_id()) co_return round_error("it belongs to another cluster");
      co_await rounds_.on_all([](ShardRound& round) { round.begin_copy(); });
      copier_ = std::make_unique<Copier>(context_, rounds_, std::move(request));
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

task<log_result<Participant::Response>> Participant::release() {
  const std::vector<int> was_held = co_await context_.replicas.shards.on_all(
      [this](ReplicaShard&) { return transactions_.release_commits() ? 1 : 0; });
  if (std::ranges::count(was_held, 0) > 0)
    co_return fail(storage::Error(ErrorCode::request_timed_out, "the cut took too long"));
  Response response{.can_compare = true};
  auto by_shard = co_await rounds_.on_all([](ShardRound& round) { return round.describe_cuts(); });
  for (std::vector<PartitionCut>& cuts : by_shard) std::ranges::move(cuts, std::back_inserter(response.cuts));
  co_return response;
}

task<Participant::Response> Participant::compare(std::span<const ExpectedLog> logs) {
  Response response;
  auto by_shard = co_await rounds_.on_all([logs](ShardRound& round) { return round.compare(logs); });
  for (Response& part : by_shard) {
    std::ranges::move(part.cuts, std::back_inserter(response.cuts));
    std::ranges::copy(part.changed_logs, std::back_inserter(response.changed_logs));
    std::ranges::copy(part.deferred_logs, std::back_inserter(response.deferred_logs));
  }
  ++comparison_count;
  co_return response;
}

task<void> Participant::run_copier() {
  if (log_result<> checked = co_await ownership_.check_for_backup(); checked)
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
  co_await rounds_.on_all([this](ShardRound& round) {
    (void)transactions_.release_commits();
    round.end();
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
