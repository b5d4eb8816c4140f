// Context: what the parts of tiered storage share. Owned by TieredStorage; used on shard 0 unless noted otherwise.
#pragma once

#include <map>
#include <string>

#include "metadata/config/tiering_config.h"
#include "objects/object_store.h"
#include "replicas/io_throttle.h"
#include "replicas/partition.h"
#include "replicas/replicas.h"
#include "runtime/guarded.h"
#include "runtime/semaphore.h"
#include "runtime/stop_token.h"
#include "tiers/catalog/remote_segment.h"
#include "tiers/tiering_options.h"

namespace moldau::tiers {

using storage::log_result;

// Conditions that an operator should fix, by subject. Logs each when it starts, once a minute while it lasts, and when
// it ends.
class Problems {
 public:
  void report(const std::string& subject, std::string message);
  // For an error that nothing will clear: it expires two minutes after its last report.
  void report_briefly(const std::string& subject, std::string message);
  void clear(const std::string& subject);
  void update(const std::string& subject, const log_result<>& outcome);
  [[nodiscard]] size_t count() const { return by_subject_.size(); }
  // The messages that have lasted for some seconds, one for all subjects that differ only in their last word. Call
  // publish() periodically; summary() is thread-safe.
  void publish();
  [[nodiscard]] std::vector<std::string> summary() const;

 private:
  struct Problem {
    std::string message;
    int64_t since_ms = 0;
    int64_t logged_ms = 0;
    int64_t expires_ms = INT64_MAX;
  };
  std::map<std::string, Problem> by_subject_;
  mutable runtime::Guarded<std::vector<std::string>> summary_;
};

struct Context {
  replicas::Replicas& replicas;
  metadata::TieringConfig config;
  TieringOptions options;
  objects::StorePtr store;              // null if tiered storage is off
  objects::StorePtr retrying_store;     // the same, but it repeats requests that fail
  replicas::IoThrottle copy_throttle;   // remote.log.manager.copy.max.bytes.per.second
  replicas::IoThrottle fetch_throttle;  // remote.log.manager.fetch.max.bytes.per.second
  Problems problems;
  runtime::StopToken stop;
  bool is_making_final_point = false;  // no throttle applies
  runtime::Signal interrupted;         // by a shutdown or a new rate

  [[nodiscard]] runtime::Environment& environment() const { return replicas.environment; }
  [[nodiscard]] int32_t node_id() const { return replicas.config.node_id.value(); }
  [[nodiscard]] metadata::MetadataImagePtr image() const { return replicas.first_shard().image; }
  [[nodiscard]] int64_t now_us() const { return replicas.first_shard().shard.now_us(); }
  // Whether the image was up to date within the last broker.session.timeout.ms.
  [[nodiscard]] bool is_image_current() const;

  // Returns false if the node is stopping.
  [[nodiscard]] runtime::task<bool> throttle(replicas::IoThrottle& limit, uint64_t bytes);

  enum class IfAsleep : uint8_t { fail, run };
  // Runs `work(shard, partition)`, which returns a task of a log_result, on the partition's shard. Fails with
  // NOT_LEADER_OR_FOLLOWER if this broker has no usable replica.
  template <class Work>
  auto on_partition(PartitionId id, Work work, IfAsleep if_asleep = IfAsleep::fail) const {
    replicas::ReplicaShard& shard = replicas.shard_of(id.topic_id, id.index);
    return runtime::call_on(
        shard.shard, [&shard, id, work = std::move(work), if_asleep] { return run_on(shard, id, work, if_asleep); });
  }

 private:
  template <class Work>
  static auto run_on(replicas::ReplicaShard& shard, PartitionId id, const Work& work, IfAsleep if_asleep)
      -> std::invoke_result_t<const Work&, replicas::ReplicaShard&, replicas::Partition&> {
    replicas::Partition* const partition = shard.find(id.topic_id, id.index);
    if (partition == nullptr || partition->is_offline() || (partition->is_asleep() && if_asleep == IfAsleep::fail))
      co_return fail(storage::Error(protocol::ErrorCode::not_leader_or_follower, "the replica is not online"));
    const auto keep_alive =
        std::pair(partition->shared_from_this(), partition->is_asleep() ? nullptr : partition->shared_log());
    co_return co_await work(shard, *partition);
  }
};

// The error of an operation that ended early because the node is stopping or the replica's role has changed.
[[nodiscard]] storage::Error interrupted_error();

}  // namespace moldau::tiers
