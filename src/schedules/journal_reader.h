// JournalReader: replays the partitions of __moldau_schedule_state for all schedules of this node.
//
// Hundreds of schedule partitions share a journal partition, and a failover makes them load together. One replay serves
// all of them, and hands each its own entries. Nothing is kept afterward. Owned by Schedules; usable on any shard.
#pragma once

#include <array>
#include <atomic>
#include <set>

#include "replicas/partition_client.h"
#include "schedules/delivery/journal_entry.h"

namespace moldau::schedules {

class JournalReader {
 public:
  // `value` is null for a tombstone. `leader_epoch` is the schedule partition's when the entry was written.
  using EntryCallback =
      std::function<void(int64_t part, std::optional<delivery::JournalValue> value, int32_t leader_epoch)>;
  struct Request {
    replicas::PartitionClient journal;
    delivery::ScheduleProducer producer;
    int64_t end_offset = 0;  // committed
    EntryCallback on_entry;  // runs on another shard, while the caller waits
  };
  // The keys of deleted schedule topics, which have no leader left to remove them. One reader of a replay gets them.
  using OrphanedKeys = std::set<delivery::JournalKey>;
  using Expectation = std::shared_ptr<void>;

  explicit JournalReader(const replicas::Replicas& replicas) : replicas_(replicas) {}

  // Announces a read. While the result exists, replays of that journal partition wait a moment for it.
  [[nodiscard]] Expectation expect(const delivery::ScheduleProducer& producer);
  // Passes on the producer's entries below `end_offset`, in order.
  [[nodiscard]] replicas::LeaderResult<OrphanedKeys> read(Request request);
  [[nodiscard]] runtime::task<void> stop();

 private:
  struct Reader;
  // The reads of one journal partition. Only `expected` is used outside of shard_of().
  struct Queue {
    std::atomic<size_t> expected{0};
    std::vector<Reader*> waiting;
    runtime::Semaphore memory{1 << 20};
    runtime::Scope replays;
  };

  [[nodiscard]] replicas::ReplicaShard& shard_of(size_t index) const {
    return replicas_.shards.at(index % replicas_.shards.size());
  }
  [[nodiscard]] runtime::task<void> serve(size_t index);
  [[nodiscard]] runtime::task<void> replay(size_t index, std::vector<Reader*> readers);

  const replicas::Replicas& replicas_;
  std::array<Queue, delivery::journal_partitions> queues_;
};

}  // namespace moldau::schedules
