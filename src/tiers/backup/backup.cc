#include "tiers/backup/backup.h"

#include <ranges>

#include "base/backoff_policy.h"
#include "base/human_readable.h"
#include "base/log.h"

namespace moldau::tiers {

using protocol::BackupAction;
using protocol::ErrorCode;
using protocol::ManageBackupRequest;
using protocol::ManageBackupResponse;
using runtime::task;

static constexpr std::string_view round_subject = "making a restore point";
static constexpr std::string_view removal_subject = "deleting remote segments";

Backup::Backup(Context& context, MetadataTopic& metadata, Ownership& ownership, Housekeeper& housekeeper,
               Participant& participant)
    : context_(context),
      metadata_(metadata),
      housekeeper_(housekeeper),
      participant_(participant),
      peers_(replicas::Peers::of(context.replicas, 10'000)),
      final_peers_(replicas::Peers::of(context.replicas, 2'000)),
      keeper_(context, metadata, ownership) {}

// The active broker with the lowest id among those that make backups, or else among those that have a store.
int32_t Backup::coordinator_id() const {
  const metadata::MetadataImagePtr image = context_.image();
  std::pair<int16_t, int32_t> best(0, 1);  // the feature's level, and the negated id
  for (const auto& [id, broker] : image->brokers)
    if (const auto feature = broker->features.find(std::string(metadata::store_feature));
        feature != broker->features.end() && image->is_active(id))
      best = std::max(best, std::pair(feature->second.max, -id));
  return -best.second;
}

bool Backup::is_last_broker() const {
  const metadata::MetadataImagePtr image = context_.image();
  for (const auto& [id, broker] : image->brokers)
    if (id != context_.node_id() && image->is_active(id)) return false;
  return true;
}

bool Backup::may_coordinate() const {
  return coordinator_id() == context_.node_id() && !context_.config.is_read_only &&
         (context_.is_image_current() || (context_.is_making_final_point && is_last_broker()));
}

// New topics do not wait for a whole interval, and neither does the next attempt after a setback.
int64_t Backup::next_round_us() {
  constexpr int64_t min_interval_us = 10'000'000;
  const metadata::MetadataImagePtr image = context_.image();
  const std::pair counts(image->topics_by_id.size(), image->partition_count);
  if (std::exchange(topic_counts_, counts) != counts) topics_changed_us_ = context_.now_us();
  if (!last_round_us_) return 0;
  int64_t interval_us = std::min<int64_t>(context_.config.backup_interval_ms, INT32_MAX) * 1000;
  interval_us = std::min(interval_us, std::max(min_interval_us, 2 * (*last_round_us_ - topics_changed_us_)));
  return *last_round_us_ +
         (setbacks_ == 0 ? interval_us : BackoffPolicy{250, interval_us / 1000}.delay_ms(setbacks_) * 1000);
}

task<void> Backup::run() {
  constexpr int64_t tick_us = 500'000;
  known_since_us_ = context_.now_us();
  first_ticket_ = last_ticket_ = served_ticket_ = static_cast<int64_t>(context_.environment().random() / 4);
  for (int64_t next_removal_us = 0; !context_.stop.is_stopping();) {
    int64_t wake_us = context_.now_us() + tick_us;
    if (coordinator_id() != context_.node_id()) {
      keeper_.forget();
      last_round_us_.reset();
      last_error_.clear();
      demand_.reset();
      first_ticket_ = served_ticket_ = last_ticket_;
      context_.problems.clear(std::string(round_subject));
      context_.problems.clear(std::string(removal_subject));
    } else if (may_coordinate() && !metadata_.topic_id().is_zero()) {
      if (is_on() && (demand_ || context_.now_us() >= next_round_us()))
        co_await run_rounds(std::exchange(demand_, std::nullopt).value_or(Demand{}));
      if (context_.now_us() >= next_removal_us && !context_.stop.is_stopping()) {
        next_removal_us = context_.now_us() + std::min<int64_t>(context_.config.task_interval_ms, INT32_MAX) * 1000;
        const log_result<> removed = co_await remove_segments(false);
        context_.problems.update(std::string(removal_subject), removed);
      }
      if (is_on()) wake_us = std::min(wake_us, demand_ ? 0 : next_round_us());
    }
    if (!context_.stop.is_stopping()) (void)co_await changed_.wait_until(std::max(wake_us, context_.now_us() + 1000));
  }
}

task<void> Backup::stop() {
  changed_.notify_all();
  co_await peers_.stop();
  co_await final_peers_.stop();
}

// A purge first lets a point take in the latest deletions, so that the next one can leave their bytes behind.
task<void> Backup::run_rounds(Demand demand) {
  constexpr int max_setbacks = 10;
  last_round_us_ = context_.now_us();
  log_result<> outcome = co_await catch_up(demand.needs_audit, false);
  if (outcome && demand.is_purge) outcome = co_await catch_up(true, true);
  if (context_.stop.is_stopping()) co_return;
  context_.problems.update(std::string(round_subject), outcome);
  last_error_ = outcome ? "" : outcome.error().message;
  setbacks_ = outcome && keeper_.newest().point.name.is_complete ? 0 : std::min(setbacks_ + 1, max_setbacks);
  // Until the store is claimed, which needs __remote_log_metadata, a round does not even begin.
  if (!outcome && !metadata_.is_loaded()) setbacks_ = 1;
  served_ticket_ = std::max(served_ticket_, demand.ticket);
  changed_.notify_all();
}

task<log_result<>> Backup::catch_up(bool needs_audit, bool is_purge) {
  constexpr int64_t pause_ms = 1000;  // for the logs of the last round to fall asleep
  constexpr int max_futile_rounds = 3;
  size_t fewest = SIZE_MAX;
  for (int futile_rounds = 0; futile_rounds < max_futile_rounds;) {
    MOLDAU_CO_CHECK(co_await make_point(std::exchange(needs_audit, false), is_purge));
    if (deferred_count_ == 0) co_return log_result<>{};
    futile_rounds = deferred_count_ < fewest ? 0 : futile_rounds + 1;
    fewest = std::min(fewest, deferred_count_);
    if (!co_await context_.stop.sleep_ms(pause_ms)) co_return fail(interrupted_error());
  }
  if (!is_purge) co_return log_result<>{};
  co_return fail(storage::Error(ErrorCode::leader_not_available,
                                "nothing was purged, because too many partitions are in use to open the sleeping ones. "
                                "Give the brokers more memory (moldau.memory.limit.bytes)"));
}

task<log_result<>> Backup::make_point(bool needs_audit, bool is_purge) {
  MOLDAU_CO_CHECK(co_await keeper_.refresh());
  if (needs_audit || (keeper_.is_audit_due() && !context_.is_making_final_point))
    MOLDAU_CO_CHECK(co_await keeper_.audit());
  const PointName name = keeper_.next_name();
  RoundInput input{.previous = keeper_.newest(),
                   .name = name,
                   .rules = {.missing = keeper_.missing(),
                             .small_bytes = context_.options.pack_bytes() / 2,
                             .merged_extents = context_.options.merged_extents},
                   .rewrites_all = is_purge,
                   .is_last_broker = context_.is_making_final_point && is_last_broker()};
  const int64_t stale_ms = is_purge ? INT64_MAX : context_.replicas.clock.now_ms() - context_.options.sweep_interval_ms;
  co_await context_.environment().run_low_priority(
      [&] { input.rules.stale = find_stale_packs(input.previous.table, stale_ms); });
  Round round({context_, metadata_, participant_, peers_}, std::move(input));
  log_result<RoundOutput> output = co_await round.run();
  deferred_count_ = output ? output->deferred_count : 0;
  is_purge = is_purge && deferred_count_ == 0;  // this point only moves some of the extents
  log_result<> outcome;
  if (output)
    outcome = co_await finish_point(name, std::move(*output), is_purge);
  else
    outcome = fail(std::move(output.error()));
  participant_.complete_point_ms = keeper_.complete_point_ms();
  co_await round.end(keeper_.complete_point_ms());
  MOLDAU_CO_CHECK(std::move(outcome));
  if (!may_coordinate() || context_.is_making_final_point) co_return log_result<>{};
  MOLDAU_CO_CHECK(co_await keeper_.collect(is_purge));
  if (is_purge) MOLDAU_CO_CHECK(co_await remove_segments(true));
  co_return log_result<>{};
}

task<log_result<>> Backup::finish_point(PointName name, RoundOutput round, bool is_purge) {
  if (context_.stop.is_stopping() || !may_coordinate()) co_return fail(interrupted_error());
  if (is_purge && !round.lacks.empty())
    co_return fail(storage::Error(
        ErrorCode::leader_not_available,
        fmt::format("nothing was purged, because a new point would lack {}", round.lacks.front().to_string())));
  report_divergence(round);
  const bool was_complete = keeper_.newest().point.lacks.empty();
  MOLDAU_CO_CHECK(co_await keeper_.write(name, std::move(round), is_purge));
  const Point& point = keeper_.newest().point;
  if (was_complete && !point.lacks.empty())
    log_warning("the restore point of {} lacks {}, such as {}", format_timestamp(point.name.time_ms),
                pluralize(point.lacks.size(), "partition"), point.lacks.front().to_string());
  if (!was_complete && point.lacks.empty())
    log_info("the restore point of {} is complete again", format_timestamp(point.name.time_ms));
  co_return log_result<>{};
}

void Backup::report_divergence(const RoundOutput& round) {
  const Point& previous = keeper_.newest().point;
  const bool is_metadata_behind = previous.metadata_offset > round.image->offset.value();
  if (round.diverged.empty() && !is_metadata_behind) return;
  const std::string what = is_metadata_behind
                               ? "is newer than this cluster's metadata, so topics and settings may be missing"
                               : fmt::format("has records that are gone from {}, such as {}",
                                             pluralize(round.diverged.size(), "partition"), round.diverged.front());
  const std::string time = format_timestamp(previous.name.time_ms);
  context_.problems.report_briefly(
      "the store is ahead",
      fmt::format("the restore point of {0} {1}. To get them, run: moldau restore --at {0} --topic NAME --as NEW-NAME",
                  time, what));
}

// What the last known point needs saves a listing. Whatever else is to be deleted waits for the newest one.
task<log_result<>> Backup::remove_segments(bool is_purge) {
  const auto is_needed = [this](const RemoteSegment& segment) { return keeper_.needs(segment); };
  if (housekeeper_.plan_removals(is_needed, is_purge).is_empty()) co_return log_result<>{};
  if (!is_purge) MOLDAU_CO_CHECK(co_await keeper_.refresh());
  if (!may_coordinate()) co_return log_result<>{};
  co_return co_await housekeeper_.remove(housekeeper_.plan_removals(is_needed, is_purge));
}

// A point that a wrong clock has dated in the future still ages from when this broker learned of it.
int64_t Backup::age_ms() const {
  const int64_t point_ms = participant_.complete_point_ms;
  const int64_t known_ms = point_ms == known_point_ms_ ? (context_.now_us() - known_since_us_) / 1000 : 0;
  return point_ms < 0 ? known_ms : std::max(context_.replicas.clock.now_ms() - point_ms, known_ms);
}

int64_t Backup::max_age_ms() const {
  return 5 * std::clamp<int64_t>(context_.config.backup_interval_ms, 12'000, INT32_MAX);
}

void Backup::check_age() {
  const std::string subject = "the backup is outdated";
  if (std::exchange(known_point_ms_, participant_.complete_point_ms) != participant_.complete_point_ms)
    known_since_us_ = context_.now_us();
  if (!is_on() || age_ms() <= max_age_ms()) return context_.problems.clear(subject);
  const std::vector<Lack>& lacks = keeper_.newest().point.lacks;
  context_.problems.report(
      subject,
      fmt::format("{} for {}{}. Run moldau backup now to see why",
                  participant_.complete_point_ms < 0 ? "there has been no complete restore point"
                                                     : "no complete restore point was made",
                  format_duration(age_ms()), lacks.empty() ? "" : "; the newest lacks " + lacks.front().to_string()));
}

MetricFamily Backup::age_metric() const {
  MetricFamily family{"moldau_remote_backup_age_seconds",
                      "Age of the newest complete restore point; without one, the time since the broker started.",
                      MetricKind::gauge};
  if (is_on()) family.add(static_cast<double>(age_ms()) / 1000);
  return family;
}

ManageBackupResponse Backup::describe() const {
  constexpr size_t max_listed_lacks = 20;
  const Point& point = keeper_.newest().point;
  ManageBackupResponse response{.coordinator_id = coordinator_id(),
                                .interval_ms = is_on() ? context_.config.backup_interval_ms : 0,
                                .complete_point_timestamp = participant_.complete_point_ms,
                                .complete_point_age_ms = age_ms(),
                                .max_age_ms = max_age_ms(),
                                .point_timestamp = point.tables.empty() ? -1 : point.name.time_ms,
                                .lack_count = static_cast<int32_t>(point.lacks.size()),
                                .last_error = last_error_,
                                .ahead_point_timestamp = point.ahead_point_ms};
  for (const Lack& lack : point.lacks | std::views::take(max_listed_lacks)) response.lacks.push_back(lack.to_string());
  return response;
}

task<ManageBackupResponse> Backup::serve(ManageBackupRequest request) {
  constexpr int64_t max_wait_ms = 5'000;
  const auto action = static_cast<BackupAction>(request.action);
  const auto refuse = [this](ErrorCode code, std::string message) {
    ManageBackupResponse response = describe();
    response.error_code = code;
    response.error_message = std::move(message);
    return response;
  };
  if (action == BackupAction::describe) co_return describe();
  if (action < BackupAction::describe || action > BackupAction::make_final_point)
    co_return refuse(ErrorCode::invalid_request, "the action is unknown");
  const bool is_coordinator = coordinator_id() == context_.node_id();
  if (context_.config.is_read_only || (is_coordinator && !is_on()))
    co_return refuse(ErrorCode::invalid_config, context_.config.is_read_only
                                                    ? "this cluster only reads its store"
                                                    : "the backup is off: moldau.remote.backup.interval.ms is 0");
  if (context_.stop.is_stopping() || !may_coordinate() || metadata_.topic_id().is_zero() || first_ticket_ == 0)
    co_return refuse(
        ErrorCode::not_coordinator,
        !is_coordinator ? "this broker is not the backup coordinator"
        : metadata_.topic_id().is_zero()
            ? fmt::format(
                  "the topic {} does not exist yet; it needs as many brokers as offsets.topic.replication.factor",
                  remote_log_metadata_topic)
            : "the backup coordinator has no contact with an active controller");
  if (request.ticket <= first_ticket_ || request.ticket > last_ticket_) {
    const Demand earlier = demand_.value_or(Demand{});
    request.ticket = ++last_ticket_;
    demand_ = {request.ticket, earlier.needs_audit || action != BackupAction::make_final_point,
               earlier.is_purge || action == BackupAction::purge};
    changed_.notify_all();
  }
  const int64_t deadline_us = context_.now_us() + std::clamp<int64_t>(request.max_wait_ms, 0, max_wait_ms) * 1000;
  while (served_ticket_ < request.ticket && !context_.stop.is_stopping() && context_.now_us() < deadline_us)
    (void)co_await changed_.wait_until(deadline_us);
  ManageBackupResponse response = describe();
  if (served_ticket_ < request.ticket || request.ticket <= first_ticket_) response.ticket = request.ticket;
  co_return response;
}

// Waits for as long as this broker's comparisons and uploads go on, but not so long that a supervisor would kill the
// process.
task<void> Backup::make_final_point() {
  constexpr int64_t max_idle_us = 4'000'000;
  constexpr int64_t max_total_us = 25'000'000;
  constexpr int32_t wait_ms = 200;
  context_.is_making_final_point = true;
  context_.interrupted.notify_all();
  const int64_t started_us = context_.now_us();
  const auto work_done = [this] {
    return context_.store->request_counts().uploaded_bytes + participant_.comparison_count;
  };
  std::pair<uint64_t, int64_t> progress(work_done(), started_us);
  ManageBackupRequest request{.action = static_cast<int8_t>(BackupAction::make_final_point), .max_wait_ms = wait_ms};
  std::string failure;
  while (context_.now_us() < std::min(progress.second + max_idle_us, started_us + max_total_us)) {
    const int32_t coordinator = coordinator_id();
    result<ManageBackupResponse, std::string> response = fail(std::string("no broker is the backup coordinator"));
    if (coordinator == context_.node_id())
      response = co_await serve(request);
    else if (coordinator >= 0)
      response = co_await final_peers_.send<ManageBackupResponse>(coordinator, request);
    if (response && response->error_code != ErrorCode::none) response = fail(response->error_message.value_or(""));
    failure = response ? "the round takes too long" : response.error();
    if (response && response->ticket == 0) {
      failure =
          response->lacks.empty() ? response->last_error : "the last restore point lacks " + response->lacks.front();
      if (failure.empty()) log_info("the restore point of {} is complete", format_timestamp(response->point_timestamp));
      break;
    }
    request.ticket = response ? response->ticket : 0;
    if (!response) co_await context_.stop.sleep_ms(wait_ms);
    if (work_done() != progress.first) progress = {work_done(), context_.now_us()};
  }
  if (!failure.empty()) log_warning("stopping although the latest records may not be backed up: {}", failure);
}

}  // namespace moldau::tiers
