// ShareReader: a share group's reading of one partition that this node leads (KIP-932).
//
// It does the I/O of a share::SharePartition: reads the log for members, stores the group's state at the share
// coordinator, and ends locks in time. It lives on the partition's home shard, for one leader epoch. Whoever calls it
// shares ownership, because the epoch may end meanwhile.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coordinators/share_coordinators.h"
#include "coordinators/share_log.h"
#include "replicas/fetch_watch.h"
#include "replicas/partition.h"
#include "share/share_partition.h"

namespace moldau::coordinators {

struct ShareRead {
  protocol::ErrorCode error = protocol::ErrorCode::none;
  std::string message;
  std::vector<share::AcquiredRange> acquired;
  SharedBatches batches;
};

class ShareReader {
 public:
  // A group's settings, from the newest metadata.
  struct Settings {
    share::Limits limits;
    bool reads_committed = false;     // share.isolation.level
    std::string reset_to = "latest";  // share.auto.offset.reset
  };
  ShareReader(std::string group, std::shared_ptr<replicas::Partition> partition, ShareCoordinators& coordinators,
              std::function<Settings()> settings);
  ~ShareReader();

  // Locks records for a member and returns them; nothing if there are none now. `watch`, if not null, fires when there
  // may be some.
  [[nodiscard]] runtime::task<ShareRead> read(share::HolderPtr holder, share::Wish wish, uint64_t max_bytes,
                                              std::shared_ptr<replicas::FetchWatch> watch);
  // Returns once the acknowledgements are stored.
  [[nodiscard]] runtime::task<share::Refusal> acknowledge(share::HolderPtr holder,
                                                          std::vector<share::Acknowledgement> batches);
  // Somebody begins to read. While the group was empty, its offsets may have been set anew, so the state is loaded
  // again.
  void member_arrives();
  // Ends the locks of a member, or of a broken connection.
  void release_member(const std::string& member);
  void release_connection(uint64_t connection, bool was_sent);
  // Loads the state, if need be, and so writes the dead letters that wait.
  [[nodiscard]] runtime::task<void> wake() { (void)co_await load(); }

  // Answers all that wait, and ends the background work. Later calls get NOT_LEADER_OR_FOLLOWER.
  [[nodiscard]] runtime::task<void> stop();

  [[nodiscard]] replicas::Partition& partition() const { return *partition_; }
  // Whether a new reader can take over without loss. Nobody else may share this one.
  [[nodiscard]] bool is_idle() const {
    return (!records_ || records_->is_at_rest()) && !is_storing_ && !is_sending_letters_ && waiting_.empty();
  }
  // Null before the state is loaded.
  [[nodiscard]] const share::SharePartition* records() const { return records_ ? &*records_ : nullptr; }

 private:
  struct Waiter {
    std::optional<protocol::ErrorCode> outcome;
    runtime::Signal told;
  };

  [[nodiscard]] runtime::task<share::Refusal> load();
  [[nodiscard]] runtime::task<result<int64_t, protocol::ErrorCode>> first_offset(const std::string& reset_to);
  void store();
  runtime::task<void> store_all();
  runtime::task<void> send_dead_letters();
  void tell(share::WriteId id, protocol::ErrorCode outcome);
  void forget_state();
  void fire_watches();
  void arm_timer();
  void on_timer();
  [[nodiscard]] share::StateKey key() const { return {group_, partition_->topic_id(), partition_->index()}; }

  const std::string group_;
  const std::shared_ptr<replicas::Partition> partition_;
  const int32_t leader_epoch_;
  ShareCoordinators& coordinators_;
  const std::function<Settings()> settings_;
  std::optional<share::SharePartition> records_;
  std::optional<share::SharePartition> before_;  // while the state is to be loaded again
  int64_t loads_ = 0;                            // how often `records_` was made anew
  int32_t state_epoch_ = 0;
  runtime::Mutex loading_;
  runtime::Mutex reading_;  // several members at once would read the same records
  std::multimap<share::WriteId, Waiter*> waiting_;
  std::vector<std::shared_ptr<replicas::FetchWatch>> watches_;
  bool is_storing_ = false;
  bool is_sending_letters_ = false;
  runtime::Signal over_;
  bool is_over_ = false;
  runtime::TimerId timer_ = runtime::no_timer;
  int64_t timer_deadline_ms_ = 0;
  runtime::Scope background_;
};

}  // namespace moldau::coordinators
