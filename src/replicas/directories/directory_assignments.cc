#include "replicas/directories/directory_assignments.h"

#include <map>

#include "replicas/directories/directory_set.h"
#include "replicas/partition.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using runtime::task;

static constexpr size_t max_assignments = 2250;  // per request, as in Kafka
static constexpr int64_t retry_ms = 1000;

task<void> DirectoryAssignments::opened(ReplicaShard&, Partition& partition, const metadata::Partition& registration) {
  const Uuid directory = replicas_.directories->find(partition.health()->path())->id;
  const int32_t self = replicas_.config.node_id.value();
  if (registration.directory_of(self) == directory || registration.is_lost(self))
    return runtime::ready();  // Withdrawals reassigns replicas marked as lost
  const PartitionKey key{partition.topic_id(), partition.index()};
  return runtime::call_on(replicas_.first_shard().shard, [this, key, directory] {
    enqueue(key, directory);
    return runtime::ready();
  });
}

void DirectoryAssignments::enqueue(PartitionKey key, Uuid directory) {
  pending_[key] = directory;
  if (background_.is_stopping() || std::exchange(is_running_, true)) return;
  background_.spawn(send_until_done());
}

task<void> DirectoryAssignments::stop() { return background_.stop(); }

task<void> DirectoryAssignments::send_until_done() {
  co_await runtime::yield();  // batch the assignments of this event loop iteration into one request
  while (!background_.is_stopping() && !pending_.empty()) {
    if (co_await send()) continue;
    co_await background_.sleep_ms(retry_ms);
  }
  is_running_ = false;
}

task<bool> DirectoryAssignments::send() {
  const auto lock = co_await send_mutex_.lock();
  const metadata::MetadataImagePtr image = replicas_.first_shard().image;
  const metadata::Broker* self = replicas_.own_registration();
  // NOLINTNEXTLINE(bugprone-standalone-empty): the check overlooks co_return
  if (self == nullptr) co_return pending_.empty();
  if (!image->metadata_version().has_directory_assignment()) {
    pending_.clear();
    co_return true;
  }
  protocol::AssignReplicasToDirsRequest request;
  request.broker_id = self->id;
  request.broker_epoch = self->epoch;
  std::map<Uuid, std::map<Uuid, std::vector<int32_t>>> by_directory;
  std::unordered_map<PartitionKey, Uuid, PartitionKeyHash> sent;
  for (const auto& [key, directory] : pending_) {
    if (sent.size() == max_assignments) break;
    sent.emplace(key, directory);
    by_directory[directory][key.topic_id].push_back(key.partition);
  }
  if (sent.empty()) co_return true;
  for (auto& [directory, topics] : by_directory) {
    auto& directory_data = request.directories.emplace_back();
    directory_data.id = directory;
    for (auto& [topic_id, partitions] : topics) {
      auto& topic = directory_data.topics.emplace_back();
      topic.topic_id = topic_id;
      std::ranges::sort(partitions);
      for (const int32_t partition : partitions) topic.partitions.emplace_back().partition_index = partition;
    }
  }
  const auto response = co_await controller_.send(security::Authorized::as_node(), std::move(request), 0);
  if (response.error_code != ErrorCode::none) co_return false;
  // Ignore partition-level errors: the topic was deleted, or this node no longer hosts the replica. Keep an entry if
  // the partition moved again while the request was in flight.
  for (const auto& [key, directory] : sent)
    if (const auto found = pending_.find(key); found != pending_.end() && found->second == directory)
      pending_.erase(found);
  co_return true;
}

}  // namespace moldau::replicas
