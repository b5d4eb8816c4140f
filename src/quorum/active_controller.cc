#include "quorum/active_controller.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "controller/delegation_tokens.h"
#include "controller/partition_updater.h"
#include "metadata/config/broker_layers.h"
#include "metadata/config/config.h"
#include "metadata/config/topic_config.h"
#include "metadata/config/topic_defaults.h"
#include "metadata/metadata_record.h"
#include "quorum/metadata_limits.h"

namespace moldau::quorum {

using protocol::ErrorCode;
using runtime::task;
using Status = result<void, std::string>;

ActiveController::ActiveController(MetadataState& state, raft::Quorum& quorum,
                                   const controller::ControllerOptions& options, metadata::MetadataRecords bootstrap,
                                   runtime::Environment& environment)
    : state_(state),
      quorum_(quorum),
      options_(options),
      bootstrap_records_(std::move(bootstrap)),
      environment_(environment),
      fetch_handler_(state.log(), quorum, options.cluster_id, environment, [this] { progress_.notify_all(); }),
      broker_monitor_(environment, options.node_id, [this] {
        if (is_active_) background_.spawn(handle_broker_failures());
      }) {}

void ActiveController::assert_on_own_shard() const {
  MOLDAU_ASSERT(runtime::Shard::current_or_null() == &environment_.quorum_shard());
}

bool ActiveController::is_leader_in(LeaderEpoch epoch) const {
  return quorum_.elections().role() == raft::Elections::Role::leader && quorum_.epoch() == epoch && !has_failed_;
}

// --- leadership ---

task<Status> ActiveController::lead() {
  assert_on_own_shard();
  const runtime::Mutex::Guard guard = co_await operation_mutex_.lock();
  const LeaderEpoch epoch = quorum_.epoch();
  const ErrorCode begin_error = co_await write([this] { return quorum_.begin_epoch(wall_clock_ms()); });
  if (begin_error == ErrorCode::kafka_storage_error) co_return fail(std::string("the metadata log cannot be written"));
  if (begin_error != ErrorCode::none) co_return Status{};
  controller::Controller& controller = state_.controller();
  controller.set_kraft_version(quorum_.kraft_version());
  const metadata::MetadataRecords records =
      controller.activate(bootstrap_records_, runtime::Shard::current().now_ms(), quorum_.voters().size());
  if (!records.empty()) {
    if (co_await append(epoch, records) == ErrorCode::kafka_storage_error)
      co_return fail(std::string("the metadata log cannot be written"));
    (void)co_await await_commit(epoch, quorum_.history().end());
  }
  if (!is_leader_in(epoch)) co_return Status{};
  last_active_epoch_ = epoch;
  is_active_ = true;
  may_miss_leaders_ = true;
  task<void> fencing = handle_broker_failures();  // a broker often crashes together with the previous active controller
  background_.spawn(std::move(fencing));
  start_periodic_work();
  co_return Status{};
}

task<void> ActiveController::step_down() {
  is_active_ = false;
  // Wake the tasks that are waiting for a commit, which can no longer succeed in this epoch. These may include lead(),
  // which waits for the first batch of the epoch.
  progress_.notify_all();
  fetch_handler_.wake();
  if (const auto work = std::exchange(periodic_work_, nullptr)) co_await work->stop();
}

// --- changes ---

task<ErrorCode> ActiveController::write(const MakeBatch& make_batch) {
  const LeaderEpoch epoch = quorum_.epoch();
  const ErrorCode error = co_await append(epoch, make_batch);
  if (error != ErrorCode::none) co_return error;
  co_return co_await await_commit(epoch, quorum_.history().end());
}

task<ErrorCode> ActiveController::append(LeaderEpoch epoch, MakeBatch make_batch) {
  {
    const runtime::Mutex::Guard guard = co_await state_.log_mutex().lock();
    if (has_failed_) co_return ErrorCode::kafka_storage_error;
    if (!is_leader_in(epoch)) co_return ErrorCode::not_controller;
    const result<Bytes, std::string> batch = make_batch();
    if (!batch) {
      log_warning("cannot append to the metadata log: {}", batch.error());
      co_return ErrorCode::kafka_storage_error;
    }
    const Offset end = quorum_.history().end();
    if (const auto appended = co_await state_.append(*batch, epoch, true); !appended) {
      has_failed_ = !appended.error().is_retriable;
      if (has_failed_) {
        log_error("the metadata log is read-only until the node is restarted: {}", appended.error().message);
      } else {
        log_warning("cannot append to the metadata log: {}", appended.error().message);
        quorum_.discard_unflushed();
        full_epoch_ = epoch;
      }
      co_return ErrorCode::kafka_storage_error;
    }
    const Status replayed = state_.replay_all();
    MOLDAU_ASSERT_MSG(replayed.has_value(), "the controller generated a record that it cannot replay");
    if (is_leader_in(epoch)) quorum_.on_flush(end);
  }
  fetch_handler_.wake();
  co_return ErrorCode::none;
}

task<ErrorCode> ActiveController::await_commit(LeaderEpoch epoch, Offset end) {
  ++commit_waiters_;
  while (is_leader_in(epoch) && quorum_.high_watermark() < end) co_await progress_.wait();
  if (--commit_waiters_ == 0 && has_failed_) progress_.notify_all();  // stop() waits for the last commit waiter
  if (!is_leader_in(epoch)) co_return ErrorCode::not_controller;
  const Status committed = state_.commit(quorum_.high_watermark());
  MOLDAU_ASSERT_MSG(committed.has_value(), "cannot commit a record that the controller has already replayed");
  co_return ErrorCode::none;
}

task<void> ActiveController::commit_in_background(LeaderEpoch epoch, Offset end) {
  (void)co_await await_commit(epoch, end);
}

// Logs partition leader elections, especially those that may lose data.
static void log_elections(const metadata::MetadataRecords& records) {
  size_t elected = 0;
  size_t leaderless = 0;
  size_t unclean = 0;
  for (const metadata::MetadataRecord& record : records) {
    constexpr int32_t no_leader_change = -2;
    const auto* change = std::get_if<protocol::PartitionChangeRecord>(&record.message);
    if (change == nullptr || change->leader == no_leader_change) continue;
    ++(change->leader == metadata::no_leader ? leaderless : elected);
    if (change->leader_recovery_state == static_cast<int8_t>(metadata::LeaderRecoveryState::recovering)) ++unclean;
  }
  if (elected > 0) log_info("{} partitions have a new leader", elected);
  if (leaderless > 0)
    log_warning("{} partitions have no leader: no in-sync or eligible leader replica is running", leaderless);
  if (unclean > 0)
    log_warning(
        "{} partitions elected their last known leader after an unclean shutdown. If its host also crashed, unflushed "
        "records are lost",
        unclean);
}

task<ErrorCode> ActiveController::append(LeaderEpoch epoch, std::span<const metadata::MetadataRecord> records) {
  std::vector<Bytes> values;
  values.reserve(records.size());
  for (const metadata::MetadataRecord& record : records) values.push_back(metadata::encode_record(record));
  if (std::ranges::any_of(values, &Bytes::empty)) return runtime::ready(ErrorCode::invalid_request);
  return append(epoch,
                MakeBatch([this, encoded = std::move(values)] { return quorum_.append(encoded, wall_clock_ms()); }));
}

// Partition changes do not depend on each other, so a batch may end between two of them. A large failover then reaches
// the brokers piece by piece, and Raft gets its turn on every node. Does not wait for the last batch to commit.
task<ErrorCode> ActiveController::append_in_batches(LeaderEpoch epoch,
                                                    std::span<const metadata::MetadataRecord> records) {
  constexpr size_t max_batch_records = controller::max_failover_batch_records;
  const auto* change = std::get_if<protocol::BrokerRegistrationChangeRecord>(&records.front().message);
  if (change == nullptr || (change->fenced == 0 && change->in_controlled_shutdown == 0))
    co_return co_await append(epoch, records);
  const auto is_partition_change = [&records](size_t i) {
    return std::holds_alternative<protocol::PartitionChangeRecord>(records[i].message);
  };
  // The first changes are those of the topics in use, and a short batch gets them to the brokers sooner.
  for (size_t batch_records = records.size() > max_batch_records ? 100 : max_batch_records;;
       batch_records = max_batch_records) {
    size_t end = std::min(batch_records, records.size());
    while (end < records.size() && !(is_partition_change(end - 1) && is_partition_change(end))) ++end;
    ErrorCode error = co_await append(epoch, records.first(end));
    records = records.subspan(end);
    if (error == ErrorCode::none && !records.empty()) error = co_await await_commit(epoch, quorum_.history().end());
    if (error != ErrorCode::none) may_miss_leaders_ = true;
    if (error != ErrorCode::none || records.empty()) co_return error;
  }
}

// The controller requests a kraft.version upgrade with a FeatureLevelRecord, but the log stores kraft.version in
// control records, along with the voter set (KIP-853). A NoOpRecord replaces the FeatureLevelRecord so that an image
// with the new level is still published.
task<ErrorCode> ActiveController::upgrade_kraft_version(metadata::MetadataRecords& records) {
  const auto upgrade_record = std::ranges::find_if(records, [](const metadata::MetadataRecord& record) {
    const auto* feature = std::get_if<protocol::FeatureLevelRecord>(&record.message);
    return feature != nullptr && feature->name == metadata::kraft_version_feature;
  });
  if (upgrade_record == records.end()) co_return ErrorCode::none;
  const ErrorCode error = co_await write([this] { return quorum_.upgrade_kraft_version(wall_clock_ms()); });
  if (error != ErrorCode::none) co_return error;
  quorum_.refresh_voters(runtime::Shard::current().now_ms());
  state_.controller().set_kraft_version(quorum_.kraft_version());
  *upgrade_record = {protocol::NoOpRecord{}, 0};
  co_return ErrorCode::none;
}

std::optional<std::string> ActiveController::exceeded_limit(const metadata::MetadataRecords& records) const {
  runtime::MemoryPlan plan = environment_.memory_plan();
  const metadata::EffectiveConfig config(
      metadata::broker_layers(*options_.config.static_config, *state_.image(), options_.node_id).effective);
  if (config.get<"moldau.partition.sleep.ms">() < 0) plan.max_replicas = plan.max_open_logs;
  return quorum::exceeded_limit(records, *state_.image(), options_.node_id, plan);
}

task<ErrorCode> ActiveController::change(int16_t version, WaitUntil until, const WriteOperation& operation) {
  assert_on_own_shard();
  ErrorCode error = ErrorCode::none;
  metadata::MetadataRecords records;
  LeaderEpoch epoch{0};
  Offset required_end{0};
  {
    const runtime::Mutex::Guard guard = co_await operation_mutex_.lock();
    // Yield, or back-to-back large requests would starve the Raft election logic that runs on the same shard.
    if (runtime::Shard::current().should_yield()) co_await runtime::yield();
    records = operation(state_.controller(), {.version = version,
                                              .now_ms = runtime::Shard::current().now_ms(),
                                              .next_offset = quorum_.history().end(),
                                              .local_applied_offset = state_.publisher().applied_offset(),
                                              .kraft_upgrade_error = quorum_.upgrade_error()});
    // Checked only after the operation has run, because the operation builds the response entries in which the caller
    // reports NOT_CONTROLLER.
    if (!is_active_) co_return ErrorCode::not_controller;
    epoch = quorum_.epoch();
    error = co_await upgrade_kraft_version(records);
    if (error == ErrorCode::none && !records.empty()) error = co_await append_in_batches(epoch, records);
    // Another voter takes over, so the sender should repeat its request there.
    if (error != ErrorCode::none && quorum_.voters().size() > 1 && (should_hand_over() || !is_leader_in(epoch)))
      co_return ErrorCode::not_controller;
    required_end = quorum_.history().end();
  }
  // The lock is released, so the next operation can run while this one commits.
  if (error == ErrorCode::none) error = co_await await_commit(epoch, required_end);
  if (error == ErrorCode::none) log_elections(records);
  if (until == WaitUntil::visible_locally) co_await state_.publisher().wait_until_visible();
  if (until == WaitUntil::applied_locally) co_await state_.publisher().wait_until_applied();
  constexpr int64_t apply_timeout_us = 1'000'000;
  if (until == WaitUntil::applied_locally_or_timeout && error == ErrorCode::none)
    co_await state_.publisher().wait_until_applied(runtime::Shard::current().now_us() + apply_timeout_us);
  co_return error;
}

task<result<void, raft::VoterChangeError>> ActiveController::change_voters(VoterSetOperation operation,
                                                                           bool until_committed) {
  assert_on_own_shard();
  const runtime::Mutex::Guard guard = co_await operation_mutex_.lock();
  if (auto reason = quorum_.voter_change_error()) co_return fail(*std::move(reason));
  MOLDAU_CO_TRY(const std::vector<raft::Voter> new_voters, operation(quorum_.voters()));
  if (new_voters == quorum_.voters()) co_return result<void, raft::VoterChangeError>{};
  if (!quorum_.is_majority_active(new_voters, runtime::Shard::current().now_ms()))
    co_return fail(raft::VoterChangeError{
        ErrorCode::request_timed_out,
        "A majority of the new voter set is not fetching, so the quorum would become unavailable. "
        "Start those voters first, or remove the ones that are permanently lost."});
  const LeaderEpoch epoch = quorum_.epoch();
  ErrorCode error = co_await append(epoch, [&] { return quorum_.change_voters(new_voters, wall_clock_ms()); });
  const Offset end = quorum_.history().end();
  if (error == ErrorCode::none && until_committed)
    error = co_await await_commit(epoch, end);
  else if (error == ErrorCode::none)
    background_.spawn(commit_in_background(epoch, end));
  if (error == ErrorCode::none) co_return result<void, raft::VoterChangeError>{};
  if (error == ErrorCode::not_controller)
    co_return fail(
        raft::VoterChangeError{ErrorCode::request_timed_out,
                               "A majority of the new voters has not acknowledged the change, but it may still "
                               "take effect. Check the voter set before retrying."});
  co_return fail(raft::VoterChangeError{error, "The metadata log cannot be written."});
}

// --- background tasks ---

task<void> ActiveController::handle_broker_failures() {
  for (const auto& [id, broker] : state_.image()->brokers) {
    const BrokerMonitor::State state = broker_monitor_.state_of(id, broker->epoch);
    if (state == BrokerMonitor::State::disconnected) state_.controller().on_broker_disconnected(id);
    if (state == BrokerMonitor::State::dead) state_.controller().on_broker_exited(id);
  }
  return fence_expired_brokers();
}

static task<void> remove_expired_tokens(ActiveController& active, int64_t now_ms) {
  const ActiveController::WriteOperation operation = [now_ms](const controller::Controller& controller,
                                                              const controller::RequestContext&) {
    return controller::remove_expired_tokens(*controller.image(), now_ms);
  };
  (void)co_await active.change(0, WaitUntil::committed, operation);
}

void ActiveController::start_periodic_work() {
  periodic_work_ = std::make_unique<runtime::PeriodicWork>();
  const int64_t check_interval_ms = std::clamp<int64_t>(options_.broker_session_timeout_ms / 8, 1, 1000);
  periodic_work_->every(check_interval_ms, [this] { return fence_expired_brokers(); });
  periodic_work_->every(check_interval_ms, [this] { return fence_isolated_broker(); });
  missing_voters_ = std::make_shared<const std::vector<int32_t>>();
  periodic_work_->every(check_interval_ms, [this, since_ms = runtime::Shard::current().now_ms()] {
    check_voters(since_ms);
    return runtime::ready();
  });
  periodic_work_->every(options_.leader_balance_interval_ms,
                        [this] { return elect(&controller::Controller::elect_preferred_leaders); });
  periodic_work_->every(options_.unclean_election_interval_ms,
                        [this] { return elect(&controller::Controller::elect_unclean_leaders); });
  periodic_work_->every(
      metadata::node_value<"delegation.token.expiry.check.interval.ms">(*options_.config.static_config),
      [this] { return remove_expired_tokens(*this, wall_clock_ms()); });
}

task<void> ActiveController::fence_expired_brokers() {
  std::optional<int32_t> fenced;
  const WriteOperation operation = [this, &fenced](controller::Controller& controller,
                                                   const controller::RequestContext& context) {
    auto outcome = controller.fence_one_expired_broker(context.now_ms);
    fenced = outcome.response;
    const metadata::MetadataImage& image = *controller.image();
    if (!fenced && may_miss_leaders_ &&
        std::ranges::any_of(image.brokers, [&image](const auto& broker) { return image.is_active(broker.first); })) {
      outcome.records = controller.elect_missing_leaders();
      may_miss_leaders_ = !outcome.records.empty();
    }
    return std::move(outcome.records);
  };
  while (co_await change(0, WaitUntil::committed, operation) == ErrorCode::none) {
    if (!fenced) break;
    log_warning(
        "fenced broker {}: its process has exited, or it has sent no heartbeat for {} ms (broker.session.timeout.ms)",
        *fenced, options_.broker_session_timeout_ms);
  }
}

task<void> ActiveController::fence_isolated_broker() {
  std::optional<controller::IsolatedBroker> isolated;
  const WriteOperation operation = [&isolated](controller::Controller& controller,
                                               const controller::RequestContext& context) {
    auto outcome = controller.fence_one_isolated_broker(context.now_ms);
    isolated = std::move(outcome.response);
    return std::move(outcome.records);
  };
  if (co_await change(0, WaitUntil::committed, operation) != ErrorCode::none) co_return;
  if (std::exchange(last_isolated_broker_, isolated) == isolated || !isolated) co_return;
  if (isolated->is_fenced)
    log_warning("fenced broker {} until the network partition between it and broker {} heals", isolated->id,
                fmt::join(isolated->peers, ", "));
  else
    log_error(
        "a network partition between broker {0} and broker {1} is stalling replication and transactions. Broker {0} is "
        "not fenced, because some partitions would lose their leader or fall below min.insync.replicas",
        isolated->id, fmt::join(isolated->peers, ", "));
}

void ActiveController::check_voters(int64_t active_since_ms) {
  std::vector<int32_t> missing = quorum_.missing_voters(active_since_ms, runtime::Shard::current().now_ms());
  if (missing == *missing_voters_.load()) return;
  if (missing.empty())
    log_info("all metadata quorum voters are fetching again");
  else
    log_warning("metadata quorum voters are not fetching: {}", fmt::join(missing, ", "));
  missing_voters_ = std::make_shared<const std::vector<int32_t>>(std::move(missing));
}

task<void> ActiveController::elect(ElectionFunction election_function) {
  const WriteOperation operation = [election_function](const controller::Controller& controller,
                                                       const controller::RequestContext&) {
    return (controller.*election_function)();
  };
  (void)co_await change(0, WaitUntil::committed, operation);
}

task<void> ActiveController::stop() {
  assert_on_own_shard();
  co_await step_down();
  co_await broker_monitor_.stop();
  has_failed_ = true;
  progress_.notify_all();
  co_await background_.join();
  const runtime::Mutex::Guard guard = co_await operation_mutex_.lock();
  while (commit_waiters_ > 0) co_await progress_.wait();
}

}  // namespace moldau::quorum
