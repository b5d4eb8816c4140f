// Schedule: delivers the due records of one schedule topic partition to its target topic, exactly once. See
// docs/internals/schedules.md.
//
// A Schedule runs on the partition's owning shard, for the duration of one leader epoch.
#pragma once

#include <memory>
#include <optional>

#include "protocol/messages/describe_producers_response.h"
#include "schedules/backlog.h"
#include "schedules/pacer.h"

namespace moldau::schedules {

using ScheduleStatus = protocol::DescribeProducersResponse::Schedule;

class Schedule {
 public:
  Schedule(ScheduleContext& context, std::shared_ptr<replicas::Partition> partition)
      : context_(context), source_(std::move(partition)), journal_(context, source_) {
    source_.partition().set_records_check([this] { return records_check(); });
  }

  // Runs the delivery loop. Returns after stop(), once the last in-flight request has completed.
  [[nodiscard]] runtime::task<void> run();
  // Stops delivery, and returns once the partition's log is no longer in use.
  [[nodiscard]] runtime::task<void> stop();
  // Wakes the delivery loop so that it picks up metadata changes immediately.
  void wake();

  // Cancels the pending records in this range. Returns the number of canceled records once the cancellation is
  // committed to the journal.
  [[nodiscard]] AsyncResult<int64_t> cancel(delivery::OffsetRange offsets);
  // Records before this offset may be deleted.
  [[nodiscard]] Offset first_needed_offset() const;
  [[nodiscard]] ScheduleStatus status() const;
  [[nodiscard]] const replicas::Partition& partition() const { return source_.partition(); }

 private:
  // The schedule's configuration and target, derived from the metadata image.
  struct Settings {
    metadata::ScheduleConfig config;
    delivery::DeliveryOptions options;
    metadata::TopicConfig target_config;
    std::optional<ScheduleClient> target;
    int32_t target_leader_epoch = -1;
    std::string target_error;  // why `target` is unset
  };
  [[nodiscard]] const Settings& latest_settings();
  void apply_settings();
  // Returns the produce-time validation for new batches, based on the current config.
  [[nodiscard]] protocol::RecordsCheck records_check();

  [[nodiscard]] AsyncResult<> run_delivery_round();
  [[nodiscard]] AsyncResult<> load();
  [[nodiscard]] AsyncResult<> catch_up();
  [[nodiscard]] AsyncResult<> deliver_due();
  [[nodiscard]] AsyncResult<> deliver(delivery::DueBatch& batch);
  void complete_intent_record(int64_t base_offset);
  void drop_intent_record();
  void update_stall_status(const result<void, ScheduleError>& outcome);
  [[nodiscard]] int64_t next_step_us() const;
  [[nodiscard]] int64_t now_us() const { return context_.shard.shard.now_us(); }

  // schedule_recovery.cc
  [[nodiscard]] AsyncResult<> recover();
  [[nodiscard]] AsyncResult<> reconcile(const ScheduleClient& target);
  [[nodiscard]] AsyncResult<> redeliver_lost(const ScheduleClient& target,
                                             std::function<bool(const delivery::TargetProgress&)> is_lost);
  [[nodiscard]] AsyncResult<> scan_target(const ScheduleClient& target, int64_t end,
                                          std::optional<delivery::ProducerPosition> position);
  [[nodiscard]] bool has_pending_from_previous_leader() const;
  [[nodiscard]] runtime::task<void> record_delivery(ByteView batch, int32_t leader_epoch);
  [[nodiscard]] AsyncResult<> resend_intent_batch(const ScheduleClient& target, bool was_appended);

  ScheduleContext& context_;
  SourcePartition source_;
  Journal journal_;
  runtime::Mutex step_mutex_;  // guards changes to the journal, the backlog and settings_
  Settings settings_;
  Settings latest_settings_;
  Offset latest_settings_offset_{-1};  // metadata log offset at which latest_settings_ was computed
  std::optional<Backlog> backlog_;     // null if the backlog must be reloaded
  std::optional<Pacer> pacer_;
  int64_t max_records_per_round_ = INT32_MAX;  // lowered to isolate a record that the target rejects

  bool has_recovered_ = false;
  std::optional<int64_t> target_behind_since_us_;
  int64_t min_target_end_offset_ = INT64_MAX;  // the target's lowest high watermark since target_behind_since_us_
  std::optional<int64_t> target_ahead_since_us_;
  int64_t next_recovery_us_ = 0;  // 0: recovery must run before the next delivery
  int64_t next_commit_us_ = 0;
  int64_t next_retention_update_us_ = 0;
  int64_t next_retry_us_ = 0;  // next retry of undeliverable records
  size_t corrupt_range_count_ = 0;

  int64_t taken_count_ = 0;  // records taken from the backlog, but not yet in an intent record
  int64_t delivered_count_ = 0;
  int64_t expired_count_ = 0;
  std::optional<int64_t> failing_since_us_;
  std::string stall_reason_;
  std::string logged_undeliverable_;
  std::shared_ptr<replicas::FetchWatch> watch_;
  runtime::Signal wakeup_;
};

}  // namespace moldau::schedules
