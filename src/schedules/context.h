// State shared by the schedules of one shard, and the error type of their operations.
#pragma once

#include <atomic>
#include <string>

#include "coordinators/group_coordinators.h"
#include "coordinators/share_coordinators.h"
#include "replicas/partition_client.h"
#include "replicas/replicas.h"
#include "runtime/semaphore.h"
#include "runtime/signal.h"
#include "schedules/journal_reader.h"

namespace moldau::schedules {

using replicas::is_record_error;
using ScheduleError = replicas::LeaderError;
template <class Value = void>
using AsyncResult = runtime::task<result<Value, ScheduleError>>;

struct ScheduleContext {
  replicas::ReplicaShard& shard;
  replicas::PeerConnections& peers;
  JournalReader& journal_reader;
  coordinators::GroupCoordinators& groups;
  coordinators::ShareCoordinators& shares;
  const coordinators::CreateTopic& create_topic;
  std::atomic<size_t>& pending_bytes;          // memory used to track pending records, across the whole node
  runtime::Mutex read_mutex{};                 // held while decompressed records are in memory
  runtime::Semaphore transfer_bytes{8 << 20};  // of requests and responses in flight
  bool is_creating_journal = false;

  // Runs `work` off the shard if `is_expensive`, and inline otherwise.
  template <class Work>
  [[nodiscard]] runtime::task<void> run_maybe_off_shard(bool is_expensive, Work work) const {
    if (is_expensive) return shard.replicas.environment.run_off_shard(std::move(work));
    work();
    return runtime::ready();
  }
};

}  // namespace moldau::schedules
