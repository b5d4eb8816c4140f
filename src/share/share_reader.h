// ShareReader: serves one share group's fetches and acknowledgements for one partition that this node leads (KIP-932).
//
// The reader performs the I/O for a SharePartition: it reads the log for members, persists the state through the
// share coordinator, and expires acquisition locks. It lives on the partition's owning shard for one leader epoch.
// Callers must hold a shared_ptr, because the epoch may end during a call.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coordinators/share_coordinators.h"
#include "replicas/fetch_watch.h"
#include "replicas/partition.h"
#include "share/partition/share_partition.h"
#include "share/share_log.h"

namespace moldau::share {

struct ShareReadResult {
  protocol::ErrorCode error = protocol::ErrorCode::none;
  std::string message;
  std::vector<AcquiredRange> acquired;
  ShareFetchBatches batches;
};

class ShareReader {
 public:
  // The group's configs, from the latest metadata.
  struct Settings {
    DeliveryLimits limits;
    bool read_committed = false;               // share.isolation.level
    std::string auto_offset_reset = "latest";  // share.auto.offset.reset
  };
  ShareReader(std::string group, std::shared_ptr<replicas::Partition> partition,
              coordinators::ShareCoordinators& coordinators, std::function<Settings()> settings);
  ~ShareReader();

  // Acquires records for a member and returns them; empty if none are available. `watch`, if set, fires when records
  // may have become available.
  [[nodiscard]] runtime::task<ShareReadResult> read(LockHolderPtr holder, AcquireOptions options, uint64_t max_bytes,
                                                    std::shared_ptr<replicas::FetchWatch> watch);
  // Returns once the acknowledgements are persisted.
  [[nodiscard]] runtime::task<ShareError> acknowledge(LockHolderPtr holder, std::vector<Acknowledgement> batches);
  // Called when a member starts fetching. Reloads the state, because the offsets may have been reset while the group
  // was empty.
  void on_member_start();
  // Release the acquisition locks of a member or of a closed connection.
  void release_member(const std::string& member);
  void release_connection(uint64_t connection, bool was_sent);
  // Loads the state if necessary, which resumes pending dead-letter writes.
  [[nodiscard]] runtime::task<void> wake() { (void)co_await load(); }

  // Completes all pending requests and stops the background work. Later calls get NOT_LEADER_OR_FOLLOWER.
  [[nodiscard]] runtime::task<void> stop();

  [[nodiscard]] replicas::Partition& partition() const { return *partition_; }
  // Whether this reader can be evicted without losing state. The caller must hold the only reference.
  [[nodiscard]] bool is_idle() const {
    return (!state_ || state_->is_quiescent()) && !is_persisting_ && !is_sending_dead_letters_ && waiters_.empty();
  }
  // Null before the state is loaded.
  [[nodiscard]] const SharePartition* share_partition() const { return state_ ? &*state_ : nullptr; }

 private:
  struct Waiter {
    std::optional<protocol::ErrorCode> outcome;
    runtime::Signal completed;
  };

  [[nodiscard]] runtime::task<ShareError> load();
  [[nodiscard]] runtime::task<result<int64_t, protocol::ErrorCode>> initial_start_offset(
      const std::string& auto_offset_reset);
  [[nodiscard]] runtime::task<StateResult> forget_lost_records(StateResult stored, int64_t end);
  [[nodiscard]] runtime::task<StateResult> check_earlier_state();
  void schedule_persist();
  runtime::task<void> persist_changes();
  runtime::task<void> send_dead_letters();
  void complete_waiters(WriteId id, protocol::ErrorCode outcome);
  void discard_state();
  void fire_watches();
  void arm_timer();
  void on_timer();
  [[nodiscard]] SharePartitionKey key() const { return {group_, partition_->topic_id(), partition_->index()}; }

  const std::string group_;
  const std::shared_ptr<replicas::Partition> partition_;
  const int32_t leader_epoch_;
  coordinators::ShareCoordinators& coordinators_;
  const std::function<Settings()> settings_;
  std::optional<SharePartition> state_;
  std::optional<SharePartition> previous_state_;  // kept while a reload is pending
  int64_t load_count_ = 0;                        // number of times `state_` was loaded
  int32_t state_epoch_ = 0;
  runtime::Mutex load_mutex_;
  runtime::Mutex fetch_mutex_;  // serializes fetches, which would otherwise read the same records
  std::multimap<WriteId, Waiter*> waiters_;
  std::vector<std::shared_ptr<replicas::FetchWatch>> watches_;
  bool is_persisting_ = false;
  bool is_sending_dead_letters_ = false;
  runtime::TimerId timer_ = runtime::no_timer;
  int64_t timer_deadline_ms_ = 0;
  runtime::Scope background_;
};

}  // namespace moldau::share
