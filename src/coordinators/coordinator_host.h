// CoordinatorHost: performs a coordinator's I/O for one partition of its internal topic, during one leader epoch.
//
// The coordinator itself (StateMachine) is a state machine without I/O; groups::CoordinatorShard documents the
// interface. The host replays the log into the state machine, passes requests to it, appends its records, reports the
// append results, delivers its responses, and runs its timer. Kafka's closest equivalent is CoordinatorRuntime.
//
// A host is unloaded when its leader epoch ends. All further requests get NOT_COORDINATOR, and nothing more is written.
// The next epoch gets a new host, which reloads the log, because another leader may have appended records in between.
//
// Runs on the partition's owning shard.
#pragma once

#include <algorithm>
#include <functional>
#include <unordered_map>
#include <vector>

#include "base/log.h"
#include "coordinators/coordinator_appender.h"
#include "coordinators/log_replay.h"
#include "runtime/backoff.h"
#include "runtime/environment.h"

namespace moldau::coordinators {

template <class StateMachine>
class CoordinatorHost final : private CoordinatorAppender::Listener, private ReplayTarget {
 public:
  using Call = typename StateMachine::Call;
  using Request = typename StateMachine::Request;
  using Response = typename StateMachine::Response;
  using Output = typename StateMachine::Output;
  // Encodes an append as a record batch.
  using BatchEncoder = CoordinatorAppender::Batch (*)(const typename StateMachine::Append& append, int64_t now_ms);
  // An event that is not a request, such as a deleted topic.
  using Event = std::function<Output(StateMachine&, int64_t now_ms)>;
  // Performs the side effects that the state machine requests other than appends and responses, such as writing
  // transaction markers. The results are reported back to the state machine as events.
  using SideEffectHandler = std::function<void(Output& output)>;

  // `factory` creates a fresh state machine for each load attempt.
  CoordinatorHost(runtime::Environment& environment, replicas::Partition& partition, int64_t commit_timeout_ms,
                  BatchEncoder encode, std::function<StateMachine()> factory,
                  SideEffectHandler on_side_effects = nullptr)
      : environment_(environment),
        partition_(partition),
        encode_(encode),
        factory_(std::move(factory)),
        on_side_effects_(std::move(on_side_effects)),
        state_machine_(factory_()),
        appender_(partition, *this, commit_timeout_ms),
        started_ms_(partition.log().expiry_now_ms()),
        started_us_(runtime::Shard::current().now_us()) {}
  ~CoordinatorHost() {
    MOLDAU_ASSERT(pending_requests_.empty());
    if (timer_ != runtime::no_timer) runtime::Shard::current().cancel(timer_);
  }

  // Loads the log in the background, retrying on failure. Until loading completes, requests get
  // COORDINATOR_LOAD_IN_PROGRESS.
  void start() { background_.spawn(load()); }
  // Completes all pending requests and stops the background work. Do not call submit() or handle() afterward.
  [[nodiscard]] runtime::task<void> stop();

  // Passes a request to the state machine and waits for the response, which may take as long as a rebalance.
  [[nodiscard]] runtime::task<Response> submit(Call call, Request request);
  // Passes an event to the state machine, deferring it until loading completes.
  void handle(Event event);

  [[nodiscard]] const StateMachine& machine() const { return state_machine_; }
  [[nodiscard]] replicas::Partition& partition() { return partition_; }

 private:
  struct Waiter {
    std::optional<Response> response;
    runtime::Signal completed;
  };

  void on_committed(CoordinatorAppender::Id id) override { process_output(state_machine_.on_committed(id, now_ms())); }
  void on_failed(CoordinatorAppender::Id id, protocol::ErrorCode error) override {
    process_output(state_machine_.on_append_failed(id, error, now_ms()));
  }
  void on_timed_out(CoordinatorAppender::Id id) override {
    process_output(state_machine_.on_commit_timed_out(id, now_ms()));
  }
  void on_leadership_lost() override { unload(); }

  void replay(ByteView key, std::optional<ByteView> value, int64_t producer_id) override {
    state_machine_.replay(key, value, producer_id);
  }
  void replay_marker(int64_t producer_id, bool is_commit) override {
    state_machine_.replay_transaction_marker(producer_id, is_commit);
  }
  void begin_uncommitted() override { uncommitted_load_id_ = state_machine_.begin_uncommitted(); }

  // The coordinator's current time: the log's expiration clock when the host was created, plus the monotonic time
  // elapsed since. A wall clock jump therefore expires neither sessions nor offsets.
  [[nodiscard]] int64_t now_ms() const {
    return started_ms_ + (runtime::Shard::current().now_us() - started_us_) / 1000;
  }
  [[nodiscard]] runtime::task<void> load();
  void finish_loading(const LogReplayResult& replayed);
  void unload();
  void process_output(Output output);
  void arm_timer();
  void on_timer();

  runtime::Environment& environment_;
  replicas::Partition& partition_;
  const BatchEncoder encode_;
  const std::function<StateMachine()> factory_;
  const SideEffectHandler on_side_effects_;
  StateMachine state_machine_;
  CoordinatorAppender appender_;
  int64_t started_ms_;
  int64_t started_us_;
  uint64_t next_token_ = 1;
  std::unordered_map<uint64_t, Waiter*> pending_requests_;
  std::optional<CoordinatorAppender::Id> uncommitted_load_id_;
  std::vector<Event> deferred_events_;
  bool is_loaded_ = false;
  runtime::TimerId timer_ = runtime::no_timer;
  int64_t timer_deadline_ms_ = 0;
  bool was_timer_late_ = false;
  runtime::Scope background_;
};

template <class StateMachine>
runtime::task<void> CoordinatorHost<StateMachine>::load() {
  runtime::Shard& shard = runtime::Shard::current();
  for (runtime::Backoff backoff({.initial_ms = 100, .max_ms = 60'000}, &background_); !background_.is_stopping();) {
    const int64_t load_start_us = shard.now_us();
    const auto replayed = co_await replay_log(partition_, *this, background_);
    if (background_.is_stopping()) co_return;
    if (replayed) {
      if (replayed->records > 0)
        log_info("loaded {} records from {}-{} in {} ms", replayed->records, partition_.topic(), partition_.index(),
                 (shard.now_us() - load_start_us) / 1000);
      co_return finish_loading(*replayed);
    }
    log_error("cannot load {}-{}: {}. Retrying", partition_.topic(), partition_.index(), replayed.error().message);
    state_machine_ = factory_();
    uncommitted_load_id_.reset();
    co_await backoff.wait();
  }
}

template <class StateMachine>
void CoordinatorHost<StateMachine>::finish_loading(const LogReplayResult& replayed) {
  is_loaded_ = true;
  if (uncommitted_load_id_) appender_.track_commit(*uncommitted_load_id_, replayed.end);
  process_output(state_machine_.finish_loading(now_ms()));
  for (const Event& event : std::exchange(deferred_events_, {})) process_output(event(state_machine_, now_ms()));
}

template <class StateMachine>
runtime::task<typename StateMachine::Response> CoordinatorHost<StateMachine>::submit(Call call, Request request) {
  (void)appender_
      .check_leadership();  // If leadership was lost, this unloads the coordinator, which then rejects the request.
  call.token = next_token_++;
  Waiter waiter;
  pending_requests_.emplace(call.token, &waiter);
  process_output(state_machine_.step(call, request, now_ms()));
  while (!waiter.response) co_await waiter.completed.wait();
  co_return std::move(*waiter.response);
}

template <class StateMachine>
void CoordinatorHost<StateMachine>::handle(Event event) {
  if (is_loaded_)
    process_output(event(state_machine_, now_ms()));
  else
    deferred_events_.push_back(std::move(event));
}

template <class StateMachine>
void CoordinatorHost<StateMachine>::unload() {
  background_.request_stop();
  process_output(state_machine_.unload());
}

template <class StateMachine>
runtime::task<void> CoordinatorHost<StateMachine>::stop() {
  unload();
  co_await appender_.stop();
  co_await background_.join();
}

template <class StateMachine>
void CoordinatorHost<StateMachine>::process_output(Output output) {
  for (auto& reply : output.replies) {
    const auto waiter = pending_requests_.find(reply.token);
    MOLDAU_ASSERT_MSG(waiter != pending_requests_.end(), "the coordinator responded to a request twice");
    waiter->second->response = std::move(reply.response);
    waiter->second->completed.notify_all();
    pending_requests_.erase(waiter);
  }
  // Timestamp the records with the wall clock, not now_ms(). The log validates timestamps against the wall clock
  // (message.timestamp.after.max.ms), which may have been set back since the host was created.
  std::vector<CoordinatorAppender::Batch> batches;
  for (const auto& append : output.appends) batches.push_back(encode_(append, environment_.wall_clock_ms()));
  appender_.write(std::move(batches));
  if (on_side_effects_) on_side_effects_(output);
  arm_timer();
}

template <class StateMachine>
void CoordinatorHost<StateMachine>::arm_timer() {
  runtime::Shard& shard = runtime::Shard::current();
  const std::optional<int64_t> deadline_ms = background_.is_stopping() ? std::nullopt : state_machine_.next_deadline();
  // Keep a timer that fires no later than the new deadline; on_timer() then re-arms it.
  if (timer_ != runtime::no_timer && deadline_ms && *deadline_ms >= timer_deadline_ms_) return;
  if (timer_ != runtime::no_timer) shard.cancel(std::exchange(timer_, runtime::no_timer));
  if (!deadline_ms) return;
  timer_deadline_ms_ = *deadline_ms;
  const int64_t wait_ms = std::max<int64_t>(*deadline_ms - now_ms(), 0);
  timer_ = shard.call_at(shard.now_us() + wait_ms * 1000, [this] { on_timer(); });
}

template <class StateMachine>
void CoordinatorHost<StateMachine>::on_timer() {
  constexpr int64_t stall_threshold_ms = 500;
  timer_ = runtime::no_timer;
  // If the process stalled, heartbeats may still be unread in the sockets. Allow time to process them before expiring
  // sessions.
  const bool is_late = now_ms() - timer_deadline_ms_ > stall_threshold_ms;
  if (is_late && !std::exchange(was_timer_late_, true)) {
    runtime::Shard& shard = runtime::Shard::current();
    timer_ = shard.call_at(shard.now_us() + stall_threshold_ms * 1000, [this] { on_timer(); });
    return;
  }
  was_timer_late_ = false;
  process_output(state_machine_.tick(now_ms()));
}

}  // namespace moldau::coordinators
