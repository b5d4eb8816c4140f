// Share group members (KIP-932). They accept, release or reject records, or leave them unacknowledged, and disconnect
// without leaving. Each share session covers one partition.
#include "client/admin/configs.h"
#include "protocol/messages/alter_share_group_offsets_request.h"
#include "protocol/messages/alter_share_group_offsets_response.h"
#include "protocol/messages/describe_share_group_offsets_request.h"
#include "protocol/messages/describe_share_group_offsets_response.h"
#include "protocol/messages/share_acknowledge_request.h"
#include "protocol/messages/share_acknowledge_response.h"
#include "protocol/messages/share_fetch_request.h"
#include "protocol/messages/share_fetch_response.h"
#include "runtime/simulated/random.h"
#include "values.h"
#include "workload.h"

namespace moldau::sim {

using client::Cluster;
using protocol::ErrorCode;
using runtime::Shard;
using runtime::task;
using runtime::simulated::Random;

namespace {

constexpr const char* group_name = "workers";
enum AcknowledgeType : int8_t { ack_gap = 0, ack_accept = 1, ack_release = 2, ack_reject = 3 };

class Session {
 public:
  Session(Workload& workload, client::BrokerPtr leader, Uuid topic_id, int partition, Random& random)
      : workload_(workload),
        leader_(std::move(leader)),
        topic_id_(topic_id),
        partition_(partition),
        random_(random),
        member_(Uuid{static_cast<int64_t>(random.next()), static_cast<int64_t>(random.next())}.to_string()) {}

  // Returns whether the session is still usable.
  task<bool> fetch() {
    protocol::ShareFetchRequest request;
    request.group_id = group_name;
    request.member_id = member_;
    request.share_session_epoch = epoch_++;
    request.max_wait_ms = 200;
    request.max_bytes = 1 << 20;
    request.max_records = static_cast<int32_t>(random_.between(1, 30));
    request.batch_size = request.max_records;
    request.share_acquire_mode = random_.chance(0.5) ? 1 : 0;
    auto& topic = request.topics.emplace_back();
    topic.topic_id = topic_id_;
    topic.partitions.emplace_back().partition_index = partition_;
    const int64_t requested_us = Shard::current().now_us();
    const auto decoded = co_await leader_->call<protocol::ShareFetchResponse>(std::move(request));
    if (!decoded || decoded->message.error_code != ErrorCode::none) co_return false;
    confirm_locks(requested_us);
    for (const auto& topic_response : decoded->message.responses)
      for (const auto& partition : topic_response.partitions) {
        if (partition.error_code != ErrorCode::none) co_return false;
        record_deliveries(partition, requested_us);
      }
    co_return true;
  }

  [[nodiscard]] bool holds_records() const { return !acquired_.empty(); }

  // Acknowledges some of the acquired records.
  task<bool> acknowledge() {
    protocol::ShareAcknowledgeRequest request;
    request.group_id = group_name;
    request.member_id = member_;
    request.share_session_epoch = epoch_;
    auto& topic = request.topics.emplace_back();
    topic.topic_id = topic_id_;
    auto& partition = topic.partitions.emplace_back();
    partition.partition_index = partition_;
    std::vector<AcquiredRecord> unacknowledged;
    const size_t first = workload_.history.share_acknowledgements.size();
    for (const AcquiredRecord& acquired : acquired_) {
      if (!workload_.draining && random_.chance(0.15)) {
        unacknowledged.push_back(acquired);
        continue;
      }
      AcknowledgeType type = workload_.draining || random_.chance(0.8) ? ack_accept
                             : random_.chance(0.7)                     ? ack_release
                                                                       : ack_reject;
      if (!acquired.delivery) type = ack_gap;
      auto& batch = partition.acknowledgement_batches.emplace_back();
      batch.first_offset = batch.last_offset = acquired.offset;
      batch.acknowledge_types = {type};
      if (type != ack_gap)
        workload_.history.share_acknowledgements.push_back({.partition = partition_name(partition_),
                                                            .offset = acquired.offset,
                                                            .is_terminal = type != ack_release,
                                                            .invoked_us = Shard::current().now_us()});
    }
    const size_t end = workload_.history.share_acknowledgements.size();
    acquired_ = std::move(unacknowledged);
    if (partition.acknowledgement_batches.empty()) co_return true;
    ++epoch_;
    const int64_t requested_us = Shard::current().now_us();
    const auto decoded = co_await leader_->call<protocol::ShareAcknowledgeResponse>(std::move(request));
    if (!decoded || decoded->message.error_code != ErrorCode::none || decoded->message.responses.size() != 1)
      co_return false;
    confirm_locks(requested_us);
    const bool was_confirmed = decoded->message.responses.front().partitions.front().error_code == ErrorCode::none;
    for (size_t index = first; index < end && was_confirmed; ++index)
      workload_.history.share_acknowledgements[index].confirmed_us = Shard::current().now_us();
    co_return was_confirmed;
  }

 private:
  struct AcquiredRecord {
    int64_t offset = 0;
    std::optional<size_t> delivery;  // index into History::share_deliveries; null for an offset gap
    int64_t requested_us = 0;
  };

  // Extends the time for which the acquisition locks are known to have been held. The leader served a request sent at
  // `sent_us`, which proves that no disconnect had released the locks before then.
  void confirm_locks(int64_t sent_us) {
    for (const AcquiredRecord& acquired : acquired_)
      if (acquired.delivery)
        workload_.history.share_deliveries[*acquired.delivery].held_until_us =
            std::min(sent_us, acquired.requested_us + share_lock_ms * 1000);
  }

  void record_deliveries(const protocol::ShareFetchResponse::PartitionData& partition, int64_t requested_us) {
    std::map<int64_t, Value> values;
    protocol::BatchCursor cursor(partition.records.bytes);
    while (true) {
      const auto batch = cursor.next();
      if (!batch || !*batch) break;
      protocol::RecordIterator iterator((*batch)->bytes);
      while (!iterator.header().is_control()) {
        const auto record = iterator.next();
        if (!record || *record == nullptr) break;
        const auto& value = (*record)->value;
        values[(*record)->offset.value()] = value_of(value ? std::optional(to_bytes(*value)) : std::nullopt);
      }
    }
    for (const auto& range : partition.acquired_records)
      for (int64_t offset = range.first_offset; offset <= range.last_offset; ++offset) {
        AcquiredRecord& acquired = acquired_.emplace_back(offset, std::nullopt, requested_us);
        const auto value = values.find(offset);
        if (value == values.end()) continue;
        acquired.delivery = workload_.history.share_deliveries.size();
        workload_.history.share_deliveries.push_back({.partition = partition_name(partition_),
                                                      .offset = offset,
                                                      .value = value->second,
                                                      .delivery_count = range.delivery_count,
                                                      .member = member_,
                                                      .requested_us = requested_us,
                                                      .received_us = Shard::current().now_us()});
      }
  }

  Workload& workload_;
  client::BrokerPtr leader_;
  Uuid topic_id_;
  int partition_;
  Random& random_;
  std::string member_;
  int32_t epoch_ = 0;
  std::vector<AcquiredRecord> acquired_;
};

task<void> run_share_session(Cluster& cluster, Workload& workload, Random& random) {
  const auto topic = co_await cluster.topic(topic_name);
  if (!topic) co_return;
  const int partition = static_cast<int>(random.below(static_cast<uint64_t>(workload.partitions)));
  const auto leader = co_await cluster.broker((*topic)->partitions.at(static_cast<size_t>(partition)).leader_id);
  if (!leader) co_return;
  Session session(workload, *leader, (*topic)->id, partition, random);
  const auto rounds = workload.draining ? 50 : random.between(1, 15);
  for (int64_t i = 0; i < rounds && !workload.stopping; ++i) {
    if (!co_await session.fetch()) co_return;
    if (workload.draining && !session.holds_records()) co_return;
    if (!workload.draining && random.chance(0.2)) co_await runtime::sleep_ms(random.between(0, 2 * share_lock_ms));
    if (!co_await session.acknowledge()) co_return;
  }
}

task<std::string> find_lag(Cluster& cluster, const Workload& workload) {
  protocol::DescribeShareGroupOffsetsRequest request;
  auto& group = request.groups.emplace_back();
  group.group_id = group_name;
  auto& topic = group.topics.emplace().emplace_back();
  topic.topic_name = topic_name;
  for (int i = 0; i < workload.partitions; ++i) topic.partitions.push_back(i);
  const auto decoded = co_await cluster.call_coordinator<protocol::DescribeShareGroupOffsetsResponse>(
      std::string(group_name), std::move(request),
      [](const auto& response) { return response.groups.empty() ? ErrorCode::none : response.groups[0].error_code; });
  if (!decoded) co_return decoded.error().message;
  for (const auto& topic_response : decoded->message.groups.at(0).topics)
    for (const auto& partition : topic_response.partitions)
      if (partition.error_code != ErrorCode::none || partition.lag != 0)
        co_return fmt::format("partition {} has lag {} at start offset {}, error {}", partition.partition_index,
                              partition.lag, partition.start_offset, static_cast<int>(partition.error_code));
  co_return "";
}

}  // namespace

task<bool> prepare_share_group(Cluster& cluster, const Workload& workload) {
  const char* order = workload.history.share_keys > 0 ? "key" : "none";
  const auto altered = co_await client::alter_group_configs(cluster, group_name, {{"moldau.share.order", order}});
  if (!altered) co_return false;
  protocol::AlterShareGroupOffsetsRequest request;
  request.group_id = group_name;
  auto& topic = request.topics.emplace_back();
  topic.topic_name = topic_name;
  for (int i = 0; i < workload.partitions; ++i) topic.partitions.emplace_back().partition_index = i;
  const auto decoded = co_await cluster.call_coordinator<protocol::AlterShareGroupOffsetsResponse>(
      std::string(group_name), std::move(request), [](const auto& response) { return response.error_code; });
  if (!decoded || decoded->message.error_code != ErrorCode::none || decoded->message.responses.size() != 1)
    co_return false;
  for (const auto& partition : decoded->message.responses.front().partitions)
    if (partition.error_code != ErrorCode::none) co_return false;
  co_return true;
}

task<void> run_share_worker(runtime::Environment& environment, Workload& workload, uint64_t seed) {
  Random random(seed);
  while (!workload.topic_exists) co_await runtime::sleep_ms(50);
  while (!workload.stopping) {
    Cluster cluster(environment, cluster_options(workload));
    co_await run_share_session(cluster, workload, random);
    co_await cluster.close();
    co_await runtime::sleep_ms(random.between(10, 100));
  }
}

task<void> await_share_group(runtime::Environment& environment, const Workload& workload, std::string& problem) {
  while (!problem.empty()) {
    Cluster cluster(environment, cluster_options(workload));
    std::string current_problem = co_await find_lag(cluster, workload);
    co_await cluster.close();
    if (!current_problem.empty()) co_await runtime::sleep_ms(200);
    problem = std::move(current_problem);
  }
}

}  // namespace moldau::sim
