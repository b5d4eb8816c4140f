// DescribeProducers (KIP-664): the active producers and open transactions of a partition. For the `moldau` command, it
// also reports notable writers, a share group's in-flight records, and the pending records of a schedule topic.
#include "broker/api_handlers.h"
#include "broker/api_shard.h"
#include "broker/broker.h"
#include "broker/partition_requests.h"
#include "broker/repeats.h"
#include "broker/reply.h"
#include "protocol/messages/describe_producers_request.h"
#include "protocol/messages/describe_producers_response.h"
#include "protocol/topic_name.h"
#include "schedules/schedule.h"
#include "share/share_partition.h"

namespace moldau::broker {

using protocol::DescribeProducersRequest;
using protocol::DescribeProducersResponse;
using protocol::ErrorCode;
using replicas::Partition;
using runtime::task;
using security::Operation;

using ProducersResult = DescribeProducersResponse::PartitionResponse;

static void refuse(ProducersResult& answer, ErrorCode error) {
  answer.error_code = error;
  answer.error_message = std::string(protocol::error_message(error));
}

static void describe_in_flight(const share::SharePartition& records, ProducersResult& answer) {
  constexpr size_t most_ranges = 100;
  const int64_t now_ms = runtime::Shard::current().now_us() / 1000;
  answer.in_flight_count = records.in_flight();
  answer.waiting_for_key_count = records.waiting_for_key();
  for (share::InFlightRange& range : records.in_flight_ranges(most_ranges))
    answer.in_flight_ranges.push_back({.first_offset = range.first_offset,
                                       .last_offset = range.last_offset,
                                       .delivery_state = static_cast<int8_t>(range.state),
                                       .delivery_count = range.delivery_count,
                                       .member_id = std::move(range.member),
                                       .remaining_ms = std::max<int64_t>(range.until_ms - now_ms, 0)});
}

static void describe(Partition& partition, ProducersResult& answer) {
  answer.active_producers.reserve(partition.log().producers().producer_count());
  for (const storage::ActiveProducer& producer : partition.log().active_producers()) {
    auto& entry = answer.active_producers.emplace_back();
    entry.producer_id = producer.producer_id.value();
    entry.producer_epoch = producer.epoch.value();
    entry.last_sequence = producer.last_sequence;
    entry.last_timestamp = producer.last_timestamp_ms;
    entry.coordinator_epoch = producer.coordinator_epoch;
    entry.current_txn_start_offset = producer.transaction_start_offset.value();
  }
}

task<Reply> handle_describe_producers(RequestContext& context, Gate<ApiKey::describe_producers> gate) {
  MOLDAU_DECODE(DescribeProducersRequest, request, context);
  const metadata::MetadataImagePtr image = context.image();
  Repeats<std::pair<std::string_view, int32_t>> repeats;
  for (auto& topic : request.topics)
    repeats.drop_from(topic.partition_indexes,
                      [&topic](int32_t index) { return std::pair(std::string_view(topic.name), index); });
  DescribeProducersResponse response;
  response.topics.resize(request.topics.size());
  const std::string& group = request.share_group_id;
  const bool describes_group = !group.empty() && gate.may<Operation::describe, security::ResourceType::group>(group);
  protocol::ResponseBudget budget(context.shard.descriptions);
  const auto describe_all = [&](Partition& partition, ProducersResult& answer) {
    if (request.describes_schedules) {
      answer.schedule.is_known = partition.log().config().is_schedule;
      if (const auto schedule = context.broker.schedules.find(partition)) answer.schedule = schedule->status();
      return runtime::ready();
    }
    if (describes_group)
      if (const auto* records = context.broker.share_readers.records_of(group, partition))
        describe_in_flight(*records, answer);
    const ErrorCode excess =
        budget.take_part(protocol::allocated_bytes(answer) +
                         partition.log().producers().producer_count() * sizeof answer.active_producers[0]);
    if (excess == ErrorCode::none)
      describe(partition, answer);
    else
      answer = {.partition_index = answer.partition_index,
                .error_code = excess,
                .error_message = protocol::ResponseBudget::explain(excess)};
    return runtime::ready();
  };
  std::vector<PartitionCall> calls;
  for (size_t i = 0; i < request.topics.size(); ++i) {
    response.topics[i].name = request.topics[i].name;
    response.topics[i].partitions.resize(request.topics[i].partition_indexes.size());
    const std::optional<std::string> bad_name = protocol::invalid_topic_name(request.topics[i].name);
    result<ResolvedTopic, ErrorCode> topic = fail(ErrorCode::invalid_topic_exception);
    if (!bad_name)
      topic = request.describes_schedules ? resolve_topic<Operation::describe>(gate, *image, request.topics[i].name)
                                          : resolve_topic<Operation::read>(gate, *image, request.topics[i].name);
    for (size_t j = 0; j < request.topics[i].partition_indexes.size(); ++j) {
      const int32_t index = request.topics[i].partition_indexes[j];
      ProducersResult& answer = response.topics[i].partitions[j];
      answer.partition_index = index;
      if (!topic) {
        refuse(answer, topic.error());
        if (bad_name) answer.error_message = *bad_name;
        continue;
      }
      if (!topic->has(index)) {
        refuse(answer, ErrorCode::unknown_topic_or_partition);
        continue;
      }
      calls.push_back(
          {.access = topic->access,
           .key = {topic->topic->id, index},
           .run = [&describe_all, &answer](Partition& partition) { return describe_all(partition, answer); },
           .reject = [&answer](ErrorCode error) { refuse(answer, error); },
           .takes_any_replica = group.empty() && !request.describes_schedules});  // leader-only state
    }
  }
  co_await call_partitions(context.broker.replicas, std::move(calls));
  if (request.lists_notable_writers) {
    response.memory_alarm = static_cast<int8_t>(context.broker.replicas.environment.memory_alarm());
    response.notable_writers.emplace();
    const auto writers_by_shard =
        co_await context.broker.shards.on_all([](const ApiShard& shard) { return shard.notable_writers.all(); });
    for (const auto& writers : writers_by_shard)
      for (const NotableWriter& writer : writers)
        if (gate.may<Operation::read, security::ResourceType::topic>(writer.topic, false))
          response.notable_writers->push_back(writer);
  }
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
