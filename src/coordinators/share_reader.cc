#include "coordinators/share_reader.h"

#include <algorithm>

#include "base/log.h"
#include "metadata/config/iso_duration.h"

namespace moldau::coordinators {

using protocol::ErrorCode;
using runtime::task;
using share::Refusal;

// Log bytes scanned between two checks for deliverable records.
static constexpr uint64_t examined_bytes = 128 << 10;
static constexpr int most_fruitless = 8;  // before returning the records acquired so far

static int64_t shard_now_ms() { return runtime::Shard::current().now_us() / 1000; }

ShareReader::ShareReader(std::string group, std::shared_ptr<replicas::Partition> partition,
                         ShareCoordinators& coordinators, std::function<Settings()> settings)
    : group_(std::move(group)),
      partition_(std::move(partition)),
      leader_epoch_(partition_->leader_epoch()),
      coordinators_(coordinators),
      settings_(std::move(settings)) {}

ShareReader::~ShareReader() { MOLDAU_ASSERT(waiting_.empty() && timer_ == runtime::no_timer); }

// --- state ---

// The initial share-partition start offset, according to share.auto.offset.reset.
task<result<int64_t, ErrorCode>> ShareReader::first_offset(const std::string& reset_to) {
  const std::shared_ptr<storage::Log> log = partition_->shared_log();
  if (reset_to == "earliest") co_return log->log_start_offset().value();
  if (!partition_->knows_high_watermark()) co_return fail(ErrorCode::offset_not_available);
  constexpr std::string_view by_duration = "by_duration:";
  if (!reset_to.starts_with(by_duration)) co_return log->high_watermark().value();
  const int64_t back_ms = metadata::parse_iso_duration_ms(reset_to.substr(by_duration.size())).value_or(0);
  const auto found = co_await log->offset_for_timestamp(std::max<int64_t>(log->expiry_now_ms() - back_ms, 0));
  if (!found) co_return fail(found.error().code);
  co_return *found ? std::min((*found)->offset, log->high_watermark()).value() : log->high_watermark().value();
}

task<Refusal> ShareReader::load() {
  const runtime::Mutex::Held turn = co_await loading_.lock();
  if (is_over_) co_return Refusal{ErrorCode::not_leader_or_follower, {}};
  if (records_) co_return Refusal{};
  const AlarmLevel alarm = partition_->log().environment().memory_alarm();
  if (alarm == AlarmLevel::no_growth && loads_ == 0) co_return Refusal{ErrorCode::coordinator_not_available, {}};
  share::StateAnswer answer = co_await coordinators_.ask(share::ReadState{key(), leader_epoch_});
  if (answer.error == ErrorCode::invalid_request) {
    // The group coordinator should have initialized the state before assigning the partition.
    if (alarm >= AlarmLevel::no_new_ids) co_return Refusal{ErrorCode::coordinator_not_available, {}};
    answer = co_await coordinators_.ask(share::InitializeState{key(), 0, share::no_start_offset});
    if (answer.error == ErrorCode::none) answer = co_await coordinators_.ask(share::ReadState{key(), leader_epoch_});
  }
  share::StoredState state = std::move(answer.state);
  if (answer.error == ErrorCode::none && state.start_offset < 0) {
    const auto first = co_await first_offset(settings_().reset_to);
    if (!first) co_return Refusal{first.error(), {}};
    // Persist the start offset before delivering any record, or the group could start elsewhere after a crash.
    state.start_offset = *first;
    answer = co_await coordinators_.ask(share::WriteState{
        .key = key(),
        .state_epoch = state.state_epoch,
        .update = {
            .leader_epoch = leader_epoch_, .start_offset = *first, .delivery_complete_count = 0, .batches = {}}});
  }
  if (is_over_) co_return Refusal{ErrorCode::not_leader_or_follower, {}};
  if (answer.error != ErrorCode::none) {
    log_warning("share group {}: cannot load share-partition state for {}-{}: {} {}", group_, partition_->topic(),
                partition_->index(), protocol::error_name(answer.error), answer.message);
    // A newer leader has read the state, so make clients refresh their metadata.
    const bool is_deposed = answer.error == ErrorCode::fenced_leader_epoch;
    co_return Refusal{is_deposed ? ErrorCode::not_leader_or_follower : ErrorCode::coordinator_not_available,
                      std::move(answer.message)};
  }
  state_epoch_ = state.state_epoch;
  records_.emplace(state);
  records_->pause(settings_().limits, shard_now_ms(), before_ ? &*before_ : nullptr);
  before_.reset();
  ++loads_;
  store();
  if (!is_sending_letters_ && !records_->dead_letters().empty()) background_.spawn(send_dead_letters());
  co_return Refusal{};
}

// The offsets were reset or another leader took over, which invalidates all locks and pending acknowledgements.
void ShareReader::forget_state() {
  records_.reset();
  for (const auto& [id, waiter] : std::exchange(waiting_, {})) {
    waiter->outcome = ErrorCode::invalid_record_state;
    waiter->told.notify_all();
  }
  fire_watches();
}

void ShareReader::tell(share::WriteId id, ErrorCode outcome) {
  const auto [first, last] = waiting_.equal_range(id);
  for (auto at = first; at != last; ++at) {
    at->second->outcome = outcome;
    at->second->told.notify_all();
  }
  waiting_.erase(first, last);
}

void ShareReader::store() {
  arm_timer();
  if (!is_storing_ && !is_over_) background_.spawn(store_all());
}

task<void> ShareReader::store_all() {
  is_storing_ = true;
  while (records_ && !is_over_) {
    const auto write = records_->take_write();
    if (!write) break;
    const share::StateAnswer answer = co_await coordinators_.ask(
        share::WriteState{.key = key(),
                          .state_epoch = state_epoch_,
                          .update = {.leader_epoch = leader_epoch_,
                                     .start_offset = write->start_offset,
                                     .delivery_complete_count = write->delivery_complete_count,
                                     .batches = write->batches}});
    if (!records_) break;
    const bool is_stored = answer.error == ErrorCode::none;
    if (!is_stored)
      log_warning("share group {}: cannot persist share-partition state for {}-{}: {} {}", group_, partition_->topic(),
                  partition_->index(), protocol::error_name(answer.error), answer.message);
    if (answer.error == ErrorCode::fenced_state_epoch || answer.error == ErrorCode::fenced_leader_epoch ||
        answer.error == ErrorCode::invalid_request) {
      forget_state();
      break;
    }
    records_->written(is_stored, shard_now_ms());
    tell(write->id, is_stored ? ErrorCode::none : ErrorCode::coordinator_not_available);
    fire_watches();
    arm_timer();
    if (!is_sending_letters_ && !records_->dead_letters().empty()) background_.spawn(send_dead_letters());
  }
  is_storing_ = false;
}

// Archiving records stay in flight until their dead letters are written, so that a broken dead-letter topic loses
// nothing.
task<void> ShareReader::send_dead_letters() {
  constexpr int64_t shortest_pause_ms = 100, longest_pause_ms = 30'000;
  is_sending_letters_ = true;
  for (int64_t pause_ms = shortest_pause_ms; records_ && !is_over_;) {
    const std::vector<share::StateBatch> letters = records_->dead_letters();
    if (letters.empty()) break;
    const share::StateBatch next = letters.front();
    if (!settings_().limits.has_dead_letters) {  // the dead-letter queue has since been disabled
      records_->dead_lettered(next.first_offset, next.last_offset);
      store();
      continue;
    }
    const bool was_rejected = next.delivery_count < settings_().limits.delivery_count;
    const auto written = co_await coordinators_.write_letters(group_, partition_, next, was_rejected);
    if (!records_ || is_over_) break;
    if (written) {
      records_->dead_lettered(next.first_offset, *written - 1);
      store();
      pause_ms = shortest_pause_ms;
      continue;
    }
    log_warning("share group {}: dead-letter writes are blocked at offset {} of {}-{}: {}", group_, next.first_offset,
                partition_->topic(), partition_->index(), written.error());
    (void)co_await over_.wait_until(runtime::Shard::current().now_us() + pause_ms * 1000);
    pause_ms = std::min(pause_ms * 4, longest_pause_ms);
  }
  is_sending_letters_ = false;
}

// --- members ---

void ShareReader::fire_watches() {
  for (const auto& watch : std::exchange(watches_, {})) watch->fire();
}

task<ShareRead> ShareReader::read(share::HolderPtr holder, share::Wish wish, uint64_t max_bytes,
                                  std::shared_ptr<replicas::FetchWatch> watch) {
  if (Refusal refusal = co_await load(); refusal.error != ErrorCode::none) {
    // This error is fatal for the Java consumer, whereas an empty response makes it fetch again.
    if (refusal.error == ErrorCode::coordinator_not_available) co_return ShareRead{};
    co_return ShareRead{.error = refusal.error, .message = std::move(refusal.message)};
  }
  if (watch) {
    partition_->add_watch(watch, false);
    std::erase_if(watches_, [](const auto& one) { return one->is_over(); });
    watches_.push_back(std::move(watch));
  }
  const runtime::Mutex::Held turn = co_await reading_.lock();
  ShareRead result;
  int64_t least = 0;
  int fruitless = 0;
  while (records_ && !is_over_) {
    const Settings settings = settings_();
    const int64_t load = loads_;
    if (records_->forget_before(partition_->log().log_start_offset().value())) {
      store();  // records blocked by the deleted records become available once this is persisted
      continue;
    }
    const bool needs_keys = records_->needs_keys(settings.limits);
    const std::optional<int64_t> from = records_->next_offset(settings.limits, least);
    if (!from) co_return result;
    const SharedLogPart part = co_await read_shared_log(
        *partition_, {.from = *from,
                      .max_bytes = needs_keys ? std::min(max_bytes, examined_bytes) : max_bytes,
                      .max_records = needs_keys ? INT64_MAX : wish.max_records,
                      .reads_committed = settings.reads_committed,
                      .needs_keys = needs_keys});
    if (!records_ || is_over_) break;
    if (load != loads_) {  // the state was reloaded during the read, which invalidates the acquired locks
      result = {};
      least = 0;
      continue;
    }
    if (part.error == ErrorCode::offset_out_of_range && *from < partition_->log().log_start_offset().value()) continue;
    // Not an error if the group's offset is past the log end offset: wait for the log to grow.
    if (part.error != ErrorCode::none && part.error != ErrorCode::offset_out_of_range && result.acquired.empty())
      result.error = part.error;
    if (part.error != ErrorCode::none || part.batches.empty()) co_return result;
    const size_t known = result.acquired.size();
    if (!needs_keys) {
      records_->skip_missing(*from, part.batches);
      result.acquired = records_->acquire(holder, part.batches, wish, settings.limits, shard_now_ms());
      store();  // the skipped offsets
      result.batches.add(part, result.acquired);
      if (!result.acquired.empty() || records_->next_offset(settings.limits) == from) co_return result;
      continue;
    }
    // Deliverable records can be far apart.
    const bool may_have_more =
        records_->acquire_in_order(holder, *from, part.batches, wish, settings.limits, shard_now_ms(), result.acquired);
    store();
    result.batches.add(part, result.acquired);
    fruitless = result.acquired.size() > known ? 0 : fruitless + 1;
    const bool is_late = !result.acquired.empty() && fruitless == most_fruitless;
    if (!may_have_more || is_late || result.batches.size_bytes() >= max_bytes) co_return result;
    least = result.acquired.empty() ? 0 : part.batches.back().last_offset + 1;
  }
  co_return ShareRead{.error = is_over_ ? ErrorCode::not_leader_or_follower : ErrorCode::none};
}

task<Refusal> ShareReader::acknowledge(share::HolderPtr holder, std::vector<share::Acknowledgement> batches) {
  if (Refusal refusal = co_await load(); refusal.error != ErrorCode::none) co_return refusal;
  if (!records_) co_return Refusal{ErrorCode::invalid_record_state, {}};
  const auto write = records_->acknowledge(holder->member, batches, settings_().limits, shard_now_ms());
  if (!write) co_return write.error();
  if (*write == 0) co_return Refusal{};
  Waiter waiter;
  waiting_.emplace(*write, &waiter);
  store();
  while (!waiter.outcome) co_await waiter.told.wait();
  co_return Refusal{*waiter.outcome, {}};
}

void ShareReader::member_arrives() {
  if (!records_ || !records_->is_at_rest()) return;
  before_ = std::move(records_);
  records_.reset();
}

void ShareReader::release_member(const std::string& member) {
  if (!records_) return;
  records_->release_member(member, settings_().limits);
  store();
}

void ShareReader::release_connection(uint64_t connection, bool was_sent) {
  if (!records_) return;
  records_->release_connection(connection, settings_().limits, was_sent);
  store();
}

// --- timers ---

void ShareReader::arm_timer() {
  runtime::Shard& shard = runtime::Shard::current();
  const std::optional<int64_t> deadline_ms = is_over_ || !records_ ? std::nullopt : records_->next_deadline();
  if (timer_ != runtime::no_timer && deadline_ms && *deadline_ms >= timer_deadline_ms_) return;  // its tick re-arms it
  if (timer_ != runtime::no_timer) shard.cancel(std::exchange(timer_, runtime::no_timer));
  if (!deadline_ms) return;
  timer_deadline_ms_ = *deadline_ms;
  timer_ = shard.call_at(*deadline_ms * 1000, [this] { on_timer(); });
}

void ShareReader::on_timer() {
  timer_ = runtime::no_timer;
  if (records_) records_->tick(settings_().limits, shard_now_ms());
  fire_watches();  // a record's retry backoff may have elapsed
  store();
}

task<void> ShareReader::stop() {
  is_over_ = true;
  for (const auto& [id, waiter] : std::exchange(waiting_, {})) {
    waiter->outcome = ErrorCode::not_leader_or_follower;
    waiter->told.notify_all();
  }
  over_.notify_all();
  fire_watches();
  arm_timer();
  co_await background_.join();
}

}  // namespace moldau::coordinators
