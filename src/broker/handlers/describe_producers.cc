// DescribeProducers (KIP-664): the active producers and open transactions of a partition. For the `moldau` command, it
// also reports notable clients, a share group's in-flight records, and the pending records of a schedule topic.
#include "broker/api_handlers.h"
#include "broker/api_shard.h"
#include "broker/broker.h"
#include "broker/duplicate_limiter.h"
#include "broker/partition_requests.h"
#include "broker/reply.h"
#include "protocol/messages/describe_producers_request.h"
#include "protocol/messages/describe_producers_response.h"
#include "protocol/topic_name.h"
#include "replicas/sleep.h"
#include "schedules/schedule.h"
#include "share/partition/share_partition.h"

namespace moldau::broker {

using protocol::DescribeProducersRequest;
using protocol::DescribeProducersResponse;
using protocol::ErrorCode;
using replicas::Partition;
using runtime::task;
using security::Operation;

using ProducersResult = DescribeProducersResponse::PartitionResponse;

static void reject(ProducersResult& partition_result, ErrorCode error) {
  partition_result.error_code = error;
  partition_result.error_message = std::string(protocol::error_message(error));
}

static void describe_in_flight(const share::SharePartition& share_partition, ProducersResult& partition_result) {
  constexpr size_t max_ranges = 100;
  const int64_t now_ms = runtime::Shard::current().now_us() / 1000;
  partition_result.in_flight_count = share_partition.in_flight_count();
  partition_result.waiting_for_key_count = share_partition.blocked_count();
  for (share::InFlightRange& range : share_partition.in_flight_ranges(max_ranges))
    partition_result.in_flight_ranges.push_back({.first_offset = range.first_offset,
                                                 .last_offset = range.last_offset,
                                                 .delivery_state = static_cast<int8_t>(range.state),
                                                 .delivery_count = range.delivery_count,
                                                 .member_id = std::move(range.member),
                                                 .remaining_ms = std::max<int64_t>(range.until_ms - now_ms, 0)});
}

static void describe(Partition& partition, ProducersResult& partition_result) {
  partition_result.active_producers.reserve(partition.log().producers().producer_count());
  for (const storage::ActiveProducer& producer : partition.log().active_producers()) {
    auto& entry = partition_result.active_producers.emplace_back();
    entry.producer_id = producer.producer_id.value();
    entry.producer_epoch = producer.epoch.value();
    entry.last_sequence = producer.last_sequence;
    entry.last_timestamp = producer.last_timestamp_ms;
    entry.coordinator_epoch = producer.coordinator_epoch;
    entry.current_txn_start_offset = producer.transaction_start_offset.value();
  }
}

// The entries name users and hosts, so they require DESCRIBE on the cluster.
static task<std::vector<NotableClient>> list_notable_clients(Broker& broker, Gate<ApiKey::describe_producers> gate) {
  std::vector<NotableClient> visible;
  if (!gate.may_on_cluster<Operation::describe>(false)) co_return visible;
  auto clients_by_shard =
      co_await broker.shards.on_all([](const ApiShard& shard) { return shard.notable_clients.all(); });
  for (auto& clients : clients_by_shard)
    for (NotableClient& client : clients)
      if (client.topic.empty() || gate.may<Operation::describe, security::ResourceType::topic>(client.topic, false))
        visible.push_back(std::move(client));
  co_return visible;
}

task<Reply> handle_describe_producers(RequestContext& context, Gate<ApiKey::describe_producers> gate) {
  MOLDAU_DECODE(DescribeProducersRequest, request, context);
  const metadata::MetadataImagePtr image = context.image();
  DuplicateLimiter<std::pair<std::string_view, int32_t>> limiter;
  for (auto& topic : request.topics)
    limiter.drop_from(topic.partition_indexes,
                      [&topic](int32_t index) { return std::pair(std::string_view(topic.name), index); });
  DescribeProducersResponse response;
  response.topics.resize(request.topics.size());
  const std::string& group = request.share_group_id;
  const bool describes_group = !group.empty() && gate.may<Operation::describe, security::ResourceType::group>(group);
  protocol::ResponseBudget budget(context.shard.describe_pool);
  const auto describe_partition = [&](Partition& partition, ProducersResult& partition_result) {
    if (request.describes_schedules) {
      partition_result.schedule.is_known = context.broker.schedules.is_schedule_topic(partition);
      if (const auto schedule = context.broker.schedules.find(partition))
        partition_result.schedule = schedule->status();
      return runtime::ready();
    }
    if (partition.is_asleep()) return runtime::ready();
    if (describes_group)
      if (const auto* share_partition = context.broker.share_readers.find_share_partition(group, partition))
        describe_in_flight(*share_partition, partition_result);
    const ErrorCode budget_error =
        budget.reserve_part(protocol::allocated_bytes(partition_result) +
                            partition.log().producers().producer_count() * sizeof partition_result.active_producers[0]);
    if (budget_error == ErrorCode::none)
      describe(partition, partition_result);
    else
      partition_result = {.partition_index = partition_result.partition_index,
                          .error_code = budget_error,
                          .error_message = protocol::ResponseBudget::message_for(budget_error)};
    return runtime::ready();
  };
  std::vector<PartitionCall> calls;
  for (size_t i = 0; i < request.topics.size(); ++i) {
    response.topics[i].name = request.topics[i].name;
    response.topics[i].partitions.resize(request.topics[i].partition_indexes.size());
    const std::optional<std::string> name_error = protocol::topic_name_error(request.topics[i].name);
    result<ResolvedTopic, ErrorCode> topic = fail(ErrorCode::invalid_topic_exception);
    if (!name_error)
      topic = request.describes_schedules ? resolve_topic<Operation::describe>(gate, *image, request.topics[i].name)
                                          : resolve_topic<Operation::read>(gate, *image, request.topics[i].name);
    for (size_t j = 0; j < request.topics[i].partition_indexes.size(); ++j) {
      const int32_t index = request.topics[i].partition_indexes[j];
      ProducersResult& partition_result = response.topics[i].partitions[j];
      partition_result.partition_index = index;
      if (!topic) {
        reject(partition_result, topic.error());
        if (name_error) partition_result.error_message = *name_error;
        continue;
      }
      if (!topic->has(index)) {
        reject(partition_result, ErrorCode::unknown_topic_or_partition);
        continue;
      }
      calls.push_back({.access = topic->access,
                       .key = {topic->topic->id, index},
                       .run = [&describe_partition, &partition_result](
                                  Partition& partition) { return describe_partition(partition, partition_result); },
                       .reject = [&partition_result](ErrorCode error) { reject(partition_result, error); },
                       // Only the leader has share group and schedule state.
                       .accepts_any_replica = group.empty() && !request.describes_schedules,
                       .can_run_asleep =
                           [&request](const Partition& partition) {
                             return !partition.has_files() || request.describes_schedules ||
                                    request.skips_sleeping_partitions;
                           }});
    }
  }
  co_await call_partitions(context.broker.replicas, std::move(calls));
  if (request.lists_notable_writers) {
    response.memory_alarm = static_cast<int8_t>(context.broker.replicas.environment.memory_alarm());
    const auto refusals = co_await context.broker.replicas.shards.on_all(
        [](const replicas::ReplicaShard& shard) { return int{replicas::refuses_to_wake(shard)}; });
    response.refuses_to_wake = std::ranges::count(refusals, 1) > 0;
    response.notable_writers.emplace();
    const auto writers_by_shard =
        co_await context.broker.shards.on_all([](const ApiShard& shard) { return shard.notable_writers.all(); });
    for (const auto& writers : writers_by_shard)
      for (const NotableWriter& writer : writers)
        if (gate.may<Operation::read, security::ResourceType::topic>(writer.topic, false))
          response.notable_writers->push_back(writer);
    response.hides_clients = !gate.may_on_cluster<Operation::describe>(false);
    response.notable_clients = co_await list_notable_clients(context.broker, gate);
  }
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
