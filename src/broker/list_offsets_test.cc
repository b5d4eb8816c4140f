// ListOffsets on a new leader whose high watermark has not caught up yet (KIP-207).
#include "protocol/batch_builder.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "server/node_for_test.h"

namespace moldau::broker {

using namespace server;

namespace {

using namespace protocol;
using runtime::task;

constexpr int64_t first_ms = 1'750'000'000'000;
constexpr int64_t second_ms = first_ms + 1000;

task<void> append(replicas::Partition& partition, int64_t timestamp_ms) {
  BatchBuilder builder(BatchOptions{});
  builder.append(timestamp_ms, std::nullopt, as_bytes("value"));
  Bytes batch = builder.finish();
  EXPECT_EQ((co_await partition.append(batch, {.acks = 1, .produce_version = 9})).error, ErrorCode::none);
}

// Makes this node the leader in a new epoch, with an in-sync follower that never fetches.
void lead_with_stalled_follower(replicas::Partition& partition, int32_t epoch) {
  metadata::Partition state;
  state.replicas = state.isr = {1, 2};
  state.leader = 1;
  state.leader_epoch = state.partition_epoch = epoch;
  (void)partition.apply_state(state);
}

struct OffsetLookup {
  ErrorCode error;
  int64_t offset;
  friend bool operator==(const OffsetLookup&, const OffsetLookup&) = default;
  friend void PrintTo(const OffsetLookup& found, std::ostream* out) {
    *out << error_name(found.error) << ' ' << found.offset;
  }
};

task<OffsetLookup> look_up(TestBroker& broker, int64_t timestamp_ms, int16_t version = 10) {
  ListOffsetsRequest request;
  request.replica_id = -1;
  auto& topic = request.topics.emplace_back();
  topic.name = "t";
  topic.partitions.emplace_back().timestamp = timestamp_ms;
  const auto response = co_await broker.send<ListOffsetsResponse>(request, version);
  const auto& partition_response = response.topics.at(0).partitions.at(0);
  co_return OffsetLookup{partition_response.error_code, partition_response.offset};
}

// A new leader does not know yet which records are committed. If it reported that no record matches a timestamp, a
// consumer that seeks by timestamp would skip records that other consumers have already read.
task<void> new_leader_scenario(TestBroker& broker) {
  CreateTopicsRequest create_request;
  auto& topic = create_request.topics.emplace_back();
  topic.name = "t";
  topic.num_partitions = topic.replication_factor = 1;
  const auto created = co_await broker.send<CreateTopicsResponse>(create_request);
  replicas::Partition* partition = broker.broker().replicas.first_shard().find(created.topics.at(0).topic_id, 0);
  MOLDAU_ASSERT(partition != nullptr);
  co_await append(*partition, first_ms);
  EXPECT_EQ(co_await look_up(broker, second_ms), (OffsetLookup{ErrorCode::none, -1}));

  lead_with_stalled_follower(*partition, 1);
  co_await append(*partition, second_ms);
  EXPECT_EQ(co_await look_up(broker, second_ms), (OffsetLookup{ErrorCode::none, -1})) << "not committed yet";
  lead_with_stalled_follower(*partition, 2);
  EXPECT_EQ(co_await look_up(broker, first_ms), (OffsetLookup{ErrorCode::none, 0}));
  const int64_t max_timestamp = -3;
  for (const int64_t timestamp_ms : {second_ms, second_ms + 1, max_timestamp, int64_t{-1}}) {
    EXPECT_EQ(co_await look_up(broker, timestamp_ms), (OffsetLookup{ErrorCode::offset_not_available, -1}))
        << timestamp_ms;
  }
  EXPECT_EQ(co_await look_up(broker, second_ms, 4), (OffsetLookup{ErrorCode::leader_not_available, -1}));
}

TEST(ListOffsets, new_leader_returns_offset_not_available_for_possibly_committed_records) {
  with_broker(new_leader_scenario, 1, {"moldau.partition.sleep.ms=-1"});
}

}  // namespace
}  // namespace moldau::broker
