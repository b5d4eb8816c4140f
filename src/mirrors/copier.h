// Copier: copies the partitions of one mirror that one shard leads.
//
// A partition fetches through a Link only after the Copier has found its leader at the source, and has made sure that
// the source's log continues ours. It does that again after every error. It never discards a record: a partition that
// cannot go on is FAILED. Owned by Mirrors, and used on its shard.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <unordered_map>

#include "mirrors/link.h"
#include "mirrors/rounds.h"
#include "protocol/messages/describe_mirrors_response.h"

namespace moldau::mirrors {

using PartitionStatus = protocol::DescribeMirrorsResponse::Partition;

class Copier {
 public:
  explicit Copier(replicas::ReplicaShard& shard);

  // Null if the mirror is deleted.
  void set_mirror(MirrorPtr mirror);
  // Call when this broker begins to lead the partition, and when its mirror state changes.
  void add(replicas::Partition& partition);
  void remove(const replicas::PartitionKey& key);
  // Returns once no operation on a removed partition is in progress.
  [[nodiscard]] task<void> drain();
  // Asks the source about all partitions. Returns false if that has not ended by the deadline.
  [[nodiscard]] task<bool> survey(int64_t deadline_us);
  void visit(const std::function<void(const replicas::Partition&, const PartitionStatus&)>& visitor) const;
  [[nodiscard]] task<void> stop();

  // --- for the links ---
  // Records why the partition makes no progress; an empty `reason` says that it does.
  void report(Copy& copy, std::string reason);
  // Both take the partition from its link.
  void wait(Copy& copy, std::string reason);
  void fail(Copy& copy, std::string reason, Offset recovery_offset);
  [[nodiscard]] size_t link_count() const { return std::max<size_t>(links_.size(), 1); }

 private:
  // One partition in a round.
  struct Probe;

  task<void> run();
  [[nodiscard]] int64_t next_due_us() const;
  [[nodiscard]] std::vector<Probe> take_due(bool takes_all);
  task<void> close_links(bool closes_all);
  void detach(Copy& copy, int64_t delay_ms);
  // Null if the partition has left or changed since the round began.
  [[nodiscard]] Copy* find(const Probe& probe);
  task<void> examine(std::span<Probe> probes);
  [[nodiscard]] bool find_leader(Probe& probe, Copy& copy, const SourceTopic& topic);
  task<void> find_offsets(std::span<Probe> probes);
  task<void> find_epoch_ends(std::span<Probe> probes);
  task<void> decide(Probe& probe);
  task<client_result<Offset>> find_divergence(Probe& probe, const storage::Log& log);
  void attach(const Probe& probe, Copy& copy, replicas::Partition& partition);
  [[nodiscard]] int64_t lag_ms_of(const replicas::Partition& partition, const Copy& copy) const;
  [[nodiscard]] PartitionStatus status_of(const replicas::Partition& partition, const Copy& copy) const;

  replicas::ReplicaShard& shard_;
  MirrorPtr mirror_;
  MirrorPtr linked_mirror_;  // the settings that the source and the links have
  Source source_;
  std::unordered_map<replicas::PartitionKey, Copy, replicas::PartitionKeyHash> copies_;
  std::unordered_set<replicas::PartitionKey, replicas::PartitionKeyHash> detached_;  // those without a link
  std::map<std::pair<int32_t, std::string>, std::shared_ptr<Link>> links_;  // by source broker and log directory
  uint64_t generation_ = 0;
  std::map<std::string, int64_t> logged_ms_;  // by reason, so that many partitions with one cause make one line
  bool wants_survey_ = false;
  Rounds rounds_;
  runtime::Scope background_;
};

}  // namespace moldau::mirrors
