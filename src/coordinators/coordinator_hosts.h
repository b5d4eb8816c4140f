// CoordinatorHosts: this node's coordinators for one internal topic, such as __consumer_offsets. Routes requests to
// them from any shard.
//
// A coordinator starts when this node becomes the leader of its partition, and stops when the leader epoch ends.
#pragma once

#include <algorithm>
#include <memory>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "coordinators/coordinator_host.h"
#include "coordinators/coordinator_lookup.h"
#include "replicas/replicas.h"

namespace moldau::coordinators {

template <class StateMachine>
class CoordinatorHosts {
 public:
  using Host = CoordinatorHost<StateMachine>;
  using Call = typename StateMachine::Call;
  using Request = typename StateMachine::Request;
  using Response = typename StateMachine::Response;
  using Result = result<Response, protocol::ErrorCode>;
  using HostsByPartition = std::unordered_map<int32_t, std::unique_ptr<Host>>;

  CoordinatorHosts(replicas::Replicas& replicas, std::string_view topic)
      : replicas_(replicas), topic_(topic), hosts_(replicas.environment.shards(), [](const runtime::Shard&) {
          return std::make_unique<HostsByPartition>();
        }) {}

  // --- on the partition's owning shard ---
  void start(std::unique_ptr<Host> host) {
    Host& started = *host;
    const bool is_new = local_hosts().emplace(started.partition().index(), std::move(host)).second;
    MOLDAU_ASSERT_MSG(is_new, "the coordinator of the previous leader epoch was not stopped");
    started.start();
  }
  [[nodiscard]] runtime::task<void> stop(int32_t partition) {
    if (auto host = local_hosts().extract(partition); !host.empty()) co_await host.mapped()->stop();
  }
  // Null if this node does not lead the partition, or has not opened its log yet.
  [[nodiscard]] Host* find(int32_t partition) const {
    const auto host = local_hosts().find(partition);
    return host == local_hosts().end() ? nullptr : host->second.get();
  }
  // Returns the error for a partition without a local coordinator. The metadata, and thus FindCoordinator, names the
  // new leader before its log is open. In that window, COORDINATOR_LOAD_IN_PROGRESS makes clients retry on this broker
  // instead of rediscovering the coordinator.
  [[nodiscard]] protocol::ErrorCode no_coordinator_error(int32_t partition) const {
    const metadata::Topic* topic = replicas_.shards.of(runtime::Shard::current()).image->find_topic(topic_);
    const metadata::Partition* state = topic == nullptr ? nullptr : topic->find(partition);
    return state != nullptr && state->leader == replicas_.config.node_id.value()
               ? protocol::ErrorCode::coordinator_load_in_progress
               : protocol::ErrorCode::not_coordinator;
  }
  // Fails with NOT_COORDINATOR if this node is not, or may no longer be, the partition leader.
  [[nodiscard]] runtime::task<Result> submit_local(int32_t partition, Call call, Request request) const {
    Host* host = find(partition);
    if (host == nullptr) co_return fail(no_coordinator_error(partition));
    if (!host->partition().may_serve_as_leader()) co_return fail(protocol::ErrorCode::not_coordinator);
    co_return co_await host->submit(std::move(call), std::move(request));
  }

  // Goes through the state of this shard's coordinators in slices. `visit(machine, first)` handles the ids from `first`
  // on, as far as it likes, and returns the next one if there is any.
  template <class Visit>
  [[nodiscard]] runtime::task<void> visit_in_slices(Visit visit) const {
    std::vector<int32_t> partitions;
    for (const auto& [partition, host] : local_hosts()) partitions.push_back(partition);
    for (const int32_t partition : partitions)
      for (std::optional next = std::string(); next && find(partition) != nullptr; co_await runtime::yield())
        next = visit(find(partition)->machine(), *std::move(next));
  }

  // --- on any shard ---
  // Calls `work()`, which returns a task<Result>, on the partition's owning shard.
  template <class Work>
  [[nodiscard]] runtime::task<Result> on_owning_shard(const metadata::MetadataImage& image, int32_t partition,
                                                      Work work) const {
    if (partition < 0) co_return fail(protocol::ErrorCode::not_coordinator);
    runtime::Shard& owner = replicas_.shard_of(image.find_topic(topic_)->id, partition).shard;
    co_return co_await runtime::call_on(owner, std::move(work));
  }
  // Submits a request to the coordinator of a group or transactional id.
  [[nodiscard]] runtime::task<Result> submit(std::string_view id, Call call, Request request) const {
    const metadata::MetadataImagePtr image = replicas_.shards.of(runtime::Shard::current()).image;
    const int32_t partition = coordinator_partition_of(*image, topic_, id);
    co_return co_await on_owning_shard(*image, partition,
                                       [&] { return submit_local(partition, std::move(call), std::move(request)); });
  }
  // Pages through a listing from each local coordinator, in partition order. `on_page` runs on the calling shard and
  // returns the request for that coordinator's next page, null after its last page, or an error that aborts the
  // listing.
  using NextPage = result<std::optional<Request>, protocol::ErrorCode>;
  using PageHandler = std::function<runtime::task<NextPage>(Response)>;
  [[nodiscard]] runtime::task<protocol::ErrorCode> list(Request first, PageHandler on_page) const {
    const metadata::MetadataImagePtr image = replicas_.shards.of(runtime::Shard::current()).image;
    const metadata::Topic* const topic = image->find_topic(topic_);
    if (topic == nullptr) co_return protocol::ErrorCode::none;
    for (const metadata::Partition& partition : topic->partitions) {
      if (partition.leader != replicas_.config.node_id.value()) continue;
      for (NextPage next = first; *next;) {
        if (runtime::Shard::current().should_yield()) co_await runtime::yield();
        Result page = co_await on_owning_shard(*image, partition.index,
                                               [&] { return submit_local(partition.index, {}, **next); });
        if (!page) break;
        next = co_await on_page(*std::move(page));
        if (!next) co_return next.error();
      }
    }
    co_return protocol::ErrorCode::none;
  }
  // Completes all pending requests and stops every coordinator.
  [[nodiscard]] runtime::task<void> stop_all() { return hosts_.on_all(stop_each); }

  [[nodiscard]] const HostsByPartition& of(const runtime::Shard& shard) const { return hosts_.of(shard); }

 private:
  [[nodiscard]] HostsByPartition& local_hosts() const { return hosts_.of(runtime::Shard::current()); }
  static runtime::task<void> stop_each(HostsByPartition& hosts) {
    const auto stopping = std::exchange(hosts, {});
    for (const auto& [partition, host] : stopping) co_await host->stop();
  }

  replicas::Replicas& replicas_;
  const std::string_view topic_;
  runtime::PerShard<HostsByPartition> hosts_;
};

}  // namespace moldau::coordinators
