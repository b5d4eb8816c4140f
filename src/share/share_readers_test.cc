// Single-node share group tests, from a member's first heartbeat to recovery after a power loss.
#include "share/share_readers.h"

#include <gmock/gmock.h>

#include "protocol/batch_builder.h"
#include "protocol/messages/alter_share_group_offsets_request.h"
#include "protocol/messages/alter_share_group_offsets_response.h"
#include "protocol/messages/create_partitions_request.h"
#include "protocol/messages/create_partitions_response.h"
#include "protocol/messages/delete_records_request.h"
#include "protocol/messages/delete_records_response.h"
#include "protocol/messages/describe_producers_request.h"
#include "protocol/messages/describe_producers_response.h"
#include "protocol/messages/describe_share_group_offsets_request.h"
#include "protocol/messages/describe_share_group_offsets_response.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/messages/find_coordinator_request.h"
#include "protocol/messages/find_coordinator_response.h"
#include "protocol/messages/incremental_alter_configs_request.h"
#include "protocol/messages/incremental_alter_configs_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "protocol/messages/share_acknowledge_request.h"
#include "protocol/messages/share_acknowledge_response.h"
#include "protocol/messages/share_fetch_request.h"
#include "protocol/messages/share_fetch_response.h"
#include "protocol/messages/share_group_heartbeat_request.h"
#include "protocol/messages/share_group_heartbeat_response.h"
#include "replicas/directories/log_directories_for_test.h"
#include "security/rule_authorizer_for_test.h"

namespace moldau::share {
namespace {

using namespace protocol;
using replicas::Machine;
using runtime::task;
using server::TestBroker;
using testing::ElementsAre;
using testing::IsEmpty;

const std::vector<std::string> share_test_configs = {"share.coordinator.state.topic.num.partitions=2", "log.dirs=/a",
                                                     "moldau.durable.acks=true"};
constexpr int8_t accept = 1, release = 2, reject = 3;

// If `keys` is positive, the records cycle through that many distinct keys.
task<void> write(TestBroker& broker, int records, int keys = 0, std::string value = "value") {
  BatchBuilder builder({.codec = keys > 0 ? Codec::zstd : Codec::none});
  for (int i = 0; i < records; ++i) {
    const std::string key = fmt::format("key {}", keys > 0 ? i % keys : 0);
    builder.append(1'750'000'000'000, keys > 0 ? std::optional(as_bytes(key)) : std::nullopt, as_bytes(value));
  }
  const Bytes batch = builder.finish();
  ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = 1000;
  auto& topic = request.topic_data.emplace_back();
  topic.name = "t";
  topic.partition_data.emplace_back().records = Records(batch);
  const auto response = co_await broker.send<ProduceResponse>(request, 12);
  EXPECT_EQ(response.responses.at(0).partition_responses.at(0).error_code, ErrorCode::none);
}

// A member that reads partition 0 of topic t.
struct Member {
  TestBroker& broker;
  std::string id = "m";
  int32_t epoch = 0;
  int32_t session_epoch = 0;

  task<void> join() {
    FindCoordinatorRequest find;
    find.coordinator_keys = {"g"};
    (void)co_await broker.send<FindCoordinatorResponse>(find);
    size_t assigned = 0;
    while (assigned == 0) {
      ShareGroupHeartbeatRequest request;
      request.group_id = "g";
      request.member_id = id;
      request.member_epoch = epoch;
      if (epoch == 0) request.subscribed_topic_names = {"t"};
      const auto response = co_await broker.send<ShareGroupHeartbeatResponse>(request);
      const bool is_loading = response.error_code == ErrorCode::coordinator_load_in_progress ||
                              response.error_code == ErrorCode::not_coordinator ||
                              response.error_code == ErrorCode::coordinator_not_available;
      EXPECT_TRUE(response.error_code == ErrorCode::none || is_loading) << static_cast<int>(response.error_code);
      if (!is_loading) epoch = response.member_epoch;
      if (response.assignment) assigned = response.assignment->topic_partitions.size();
      co_await runtime::sleep_ms(50);
    }
  }
  // Returns the first offset, last offset and delivery count of each acquired range.
  task<std::vector<std::vector<int64_t>>> fetch(int32_t max_wait_ms = 200) {
    ShareFetchRequest request;
    request.group_id = "g";
    request.member_id = id;
    request.share_session_epoch = session_epoch;
    request.max_wait_ms = max_wait_ms;
    request.max_records = 500;
    request.batch_size = 500;
    auto& topic = request.topics.emplace_back();
    topic.topic_id = broker.broker().shards.first().image()->find_topic("t")->id;
    topic.partitions.emplace_back();
    const auto response = co_await broker.send<ShareFetchResponse>(request);
    EXPECT_EQ(response.error_code, ErrorCode::none) << response.error_message.value_or("");
    if (session_epoch == 0) EXPECT_EQ(response.responses.size(), 1U) << "the first response lists every partition";
    ++session_epoch;
    std::vector<std::vector<int64_t>> ranges;
    for (const auto& response_topic : response.responses)
      for (const auto& partition : response_topic.partitions) {
        EXPECT_EQ(partition.error_code, ErrorCode::none) << partition.error_message.value_or("");
        for (const auto& range : partition.acquired_records)
          ranges.push_back({range.first_offset, range.last_offset, range.delivery_count});
      }
    co_return ranges;
  }
  task<ErrorCode> acknowledge(int64_t first, int64_t last, int8_t type) {
    ShareAcknowledgeRequest request;
    request.group_id = "g";
    request.member_id = id;
    request.share_session_epoch = session_epoch++;
    auto& topic = request.topics.emplace_back();
    topic.topic_id = broker.broker().shards.first().image()->find_topic("t")->id;
    auto& batch = topic.partitions.emplace_back().acknowledgement_batches.emplace_back();
    batch.first_offset = first;
    batch.last_offset = last;
    batch.acknowledge_types = {type};
    const auto response = co_await broker.send<ShareAcknowledgeResponse>(request);
    if (response.error_code != ErrorCode::none) co_return response.error_code;
    co_return response.responses.at(0).partitions.at(0).error_code;
  }
};

task<void> configure_from_earliest(TestBroker& broker, const std::string& dead_letters = "",
                                   const std::string& order = "none") {
  IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = 32;  // group
  resource.resource_name = "g";
  const auto set = [&resource](std::string name, std::string value) {
    auto& config = resource.configs.emplace_back();
    config.name = std::move(name);
    config.value = std::move(value);
  };
  set("share.auto.offset.reset", "earliest");
  set("moldau.share.order", order);
  if (!dead_letters.empty()) {
    set("errors.deadletterqueue.topic.name", dead_letters);
    set("errors.deadletterqueue.copy.record.enable", "true");
  }
  const auto response = co_await broker.send<IncrementalAlterConfigsResponse>(request);
  EXPECT_EQ(response.responses.at(0).error_code, ErrorCode::none);
}

TEST(ShareReaders, deliver_records_until_they_are_accepted) {
  const server::Scenario scenario = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1);
    co_await configure_from_earliest(broker);
    co_await write(broker, 10);
    Member member{broker};
    co_await member.join();
    EXPECT_THAT(co_await member.fetch(), ElementsAre(ElementsAre(0, 9, 1)));
    EXPECT_THAT(co_await member.fetch(), IsEmpty()) << "all records are acquired";
    EXPECT_EQ(co_await member.acknowledge(0, 4, accept), ErrorCode::none);
    EXPECT_EQ(co_await member.acknowledge(0, 4, accept), ErrorCode::none) << "already acknowledged";
    EXPECT_EQ(co_await member.acknowledge(5, 9, release), ErrorCode::none);
    EXPECT_THAT(co_await member.fetch(), ElementsAre(ElementsAre(5, 9, 2)));
    // Closing the connection releases its locks immediately.
    broker.client().watch->close();
    broker.client().watch = std::make_shared<broker::ConnectionWatch>();
    Member other{broker, "n"};
    co_await other.join();
    EXPECT_THAT(co_await other.fetch(5'000), ElementsAre(ElementsAre(5, 9, 3)));
    co_await write(broker, 2);
    const std::vector<MetricFamily> metrics = co_await broker.broker().share_readers.collect_metrics();
    EXPECT_EQ(metrics.at(0).samples.at(0).value, 5) << "in flight";
    EXPECT_EQ(metrics.at(1).samples.at(0).value, 7) << "lag";
    EXPECT_EQ(metrics.at(1).samples.at(0).labels.at(0).second, "g");
  };
  server::with_broker(scenario, 2, share_test_configs);
}

task<DescribeProducersResponse::PartitionResponse> describe_in_flight(TestBroker& broker, std::string group) {
  DescribeProducersRequest request;
  request.topics.push_back({.name = "t", .partition_indexes = {0}});
  request.share_group_id = std::move(group);
  co_return (co_await broker.send<DescribeProducersResponse>(request)).topics.at(0).partitions.at(0);
}

TEST(ShareReaders, report_in_flight_records_to_authorized_clients) {
  const server::Scenario scenario = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1);
    co_await configure_from_earliest(broker);
    co_await write(broker, 10);
    Member member{broker};
    co_await member.join();
    (void)co_await member.fetch();
    EXPECT_EQ(co_await member.acknowledge(0, 1, release), ErrorCode::none);
    EXPECT_EQ(co_await member.acknowledge(2, 4, accept), ErrorCode::none);
    co_await runtime::sleep_ms(10'000);
    const auto description = co_await describe_in_flight(broker, "g");
    EXPECT_EQ(description.in_flight_count, 7);
    std::vector<std::string> ranges;
    for (const auto& range : description.in_flight_ranges)
      ranges.push_back(fmt::format("{}..{} state {}, delivered {}, '{}', {} s", range.first_offset, range.last_offset,
                                   range.delivery_state, range.delivery_count, range.member_id,
                                   (range.remaining_ms + 999) / 1000));
    EXPECT_THAT(ranges, ElementsAre("0..1 state 0, delivered 1, '', 0 s", "5..9 state 1, delivered 1, 'm', 20 s"));
    EXPECT_EQ((co_await describe_in_flight(broker, "other")).in_flight_count, -1);
    for (auto& shard : broker.broker().shards) {
      auto authorizer = std::make_unique<security::RuleAuthorizer>();
      authorizer->allow(security::Operation::read, security::ResourceType::topic, "t");
      shard->authorizer = std::move(authorizer);
    }
    const auto denied = co_await describe_in_flight(broker, "g");
    EXPECT_EQ(denied.error_code, ErrorCode::none);
    EXPECT_EQ(denied.in_flight_count, -1);
    EXPECT_THAT(denied.in_flight_ranges, IsEmpty());
  };
  server::with_broker(scenario, 2, share_test_configs);
}

TEST(ShareReaders, delayed_fetch_receives_new_and_released_records) {
  const server::Scenario scenario = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1);
    Member member{broker};
    co_await member.join();
    EXPECT_THAT(co_await member.fetch(0), IsEmpty());
    runtime::Scope background;
    background.spawn([](TestBroker& target) -> task<void> {
      co_await runtime::sleep_ms(300);
      TestBroker producer(target.broker());
      co_await write(producer, 3);
    }(broker));
    EXPECT_THAT(co_await member.fetch(10'000), ElementsAre(ElementsAre(0, 2, 1)));
    co_await background.join();
    const int64_t locked_us = runtime::Shard::current().now_us();
    EXPECT_THAT(co_await member.fetch(60'000), ElementsAre(ElementsAre(0, 2, 2))) << "the acquisition lock has expired";
    EXPECT_NEAR(static_cast<double>(runtime::Shard::current().now_us() - locked_us), 30e6, 1e6);
  };
  server::with_broker(scenario, 2, share_test_configs);
}

TEST(ShareReaders, released_record_is_redelivered_after_its_backoff) {
  const server::Scenario scenario = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1);
    co_await configure_from_earliest(broker);
    IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = 32;  // group
    resource.resource_name = "g";
    auto& config = resource.configs.emplace_back();
    config.name = "moldau.share.retry.backoff.ms";
    config.value = "3000";
    EXPECT_EQ((co_await broker.send<IncrementalAlterConfigsResponse>(request)).responses.at(0).error_code,
              ErrorCode::none);
    co_await write(broker, 1);
    Member member{broker};
    co_await member.join();
    EXPECT_THAT(co_await member.fetch(), ElementsAre(ElementsAre(0, 0, 1)));
    const int64_t released_ms = runtime::Shard::current().now_ms();
    EXPECT_EQ(co_await member.acknowledge(0, 0, release), ErrorCode::none);
    EXPECT_THAT(co_await member.fetch(20'000), ElementsAre(ElementsAre(0, 0, 2)));
    const int64_t waited_ms = runtime::Shard::current().now_ms() - released_ms;
    EXPECT_GE(waited_ms, 3'000);
    EXPECT_LT(waited_ms, 3'300);
  };
  server::with_broker(scenario, 2, share_test_configs);
}

TEST(ShareReaders, added_partition_starts_at_offset_zero) {
  const server::Scenario scenario = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1);
    Member member{broker};
    co_await member.join();
    CreatePartitionsRequest add;
    add.timeout_ms = 1000;
    auto& topic = add.topics.emplace_back();
    topic.name = "t";
    topic.count = 2;
    topic.assignments.reset();
    EXPECT_EQ((co_await broker.send<CreatePartitionsResponse>(add)).results.at(0).error_code, ErrorCode::none);
    co_await member.join();  // heartbeat until the member receives the new assignment
    DescribeShareGroupOffsetsRequest describe;
    describe.groups.emplace_back().group_id = "g";
    describe.groups.back().topics.reset();
    const auto description = (co_await broker.send<DescribeShareGroupOffsetsResponse>(describe)).groups.at(0);
    EXPECT_EQ(description.topics.at(0).partitions.at(0).start_offset, no_start_offset);
    EXPECT_EQ(description.topics.at(0).partitions.at(1).start_offset, 0);
  };
  server::with_broker(scenario, 2, share_test_configs);
}

// After the clock has jumped, the clock of retention stays behind that of the records' timestamps.
TEST(ShareReaders, start_by_duration_and_expire_records_on_the_wall_clock) {
  Machine machine;
  const server::Scenario scenario = [&machine](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1);
    co_await replicas::create(broker, "s", 1,
                              {{"moldau.schedule.target", "t"}, {"message.timestamp.type", "LogAppendTime"}});
    IncrementalAlterConfigsRequest request;
    request.resources.push_back({.resource_type = 32,
                                 .resource_name = "g",
                                 .configs = {{.name = "share.auto.offset.reset", .value = "by_duration:PT1H"}}});
    (void)co_await broker.send<IncrementalAlterConfigsResponse>(request);
    co_await write(broker, 1);
    machine.node.clock_offset_ms += 3 * 86'400'000;
    for (const std::string_view lifetime_ms : {"20000", "60000"}) {
      BatchBuilder builder({});
      const std::vector<RecordHeader> headers{{"moldau.expire.after", as_bytes(lifetime_ms)}};
      builder.append(0, std::nullopt, as_bytes("value"), headers);
      EXPECT_EQ(co_await replicas::produce_batch(broker, "s", 0, builder.finish()), ErrorCode::none);
    }
    co_await runtime::sleep_ms(30'000);
    Member member{broker};
    co_await member.join();
    EXPECT_THAT(co_await member.fetch(), ElementsAre(ElementsAre(2, 2, 1))) << "0 is too old, and 1 has expired";
  };
  machine.run(scenario, share_test_configs);
}

TEST(ShareReaders, offsets_can_be_reset) {
  const server::Scenario scenario = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1);
    co_await configure_from_earliest(broker);
    co_await write(broker, 10);
    Member member{broker};
    co_await member.join();
    (void)co_await member.fetch();
    EXPECT_EQ(co_await member.acknowledge(0, 9, accept), ErrorCode::none);
    AlterShareGroupOffsetsRequest alter;
    alter.group_id = "g";
    auto& topic = alter.topics.emplace_back();
    topic.topic_name = "t";
    topic.partitions.emplace_back().start_offset = 4;
    EXPECT_EQ((co_await broker.send<AlterShareGroupOffsetsResponse>(alter)).error_code, ErrorCode::non_empty_group);
    ShareGroupHeartbeatRequest leave;
    leave.group_id = "g";
    leave.member_id = member.id;
    leave.member_epoch = -1;
    EXPECT_EQ((co_await broker.send<ShareGroupHeartbeatResponse>(leave)).error_code, ErrorCode::none);
    EXPECT_EQ((co_await broker.send<AlterShareGroupOffsetsResponse>(alter)).error_code, ErrorCode::none);
    DescribeShareGroupOffsetsRequest describe;
    describe.groups.emplace_back().group_id = "g";
    describe.groups.back().topics.reset();
    const auto description = (co_await broker.send<DescribeShareGroupOffsetsResponse>(describe)).groups.at(0);
    EXPECT_EQ(description.topics.at(0).partitions.at(0).start_offset, 4);
    EXPECT_EQ(description.topics.at(0).partitions.at(0).lag, 6);
    Member next{broker, "n"};
    co_await next.join();
    EXPECT_THAT(co_await next.fetch(), ElementsAre(ElementsAre(4, 9, 1)));
  };
  server::with_broker(scenario, 2, share_test_configs);
}

// The dead-letter topic does not exist at first. Kafka would drop the rejected record in that case.
TEST(ShareReaders, rejected_records_stay_in_flight_until_dead_lettered) {
  const server::Scenario scenario = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1);
    co_await configure_from_earliest(broker, "dlq.t");
    co_await write(broker, 3);
    Member member{broker};
    co_await member.join();
    EXPECT_THAT(co_await member.fetch(), ElementsAre(ElementsAre(0, 2, 1)));
    EXPECT_EQ(co_await member.acknowledge(0, 0, accept), ErrorCode::none);
    EXPECT_EQ(co_await member.acknowledge(1, 1, reject), ErrorCode::none);
    EXPECT_EQ(co_await member.acknowledge(2, 2, accept), ErrorCode::none);
    const auto start_offset = [&broker]() -> task<int64_t> {
      DescribeShareGroupOffsetsRequest describe;
      describe.groups.emplace_back().group_id = "g";
      describe.groups.back().topics.reset();
      co_return (co_await broker.send<DescribeShareGroupOffsetsResponse>(describe))
          .groups.at(0)
          .topics.at(0)
          .partitions.at(0)
          .start_offset;
    };
    co_await runtime::sleep_ms(5'000);
    EXPECT_EQ(co_await start_offset(), 1) << "the start offset must not pass the rejected record";
    co_await replicas::create(broker, "dlq.t", 1, {{"errors.deadletterqueue.group.enable", "true"}});
    co_await runtime::sleep_ms(31'000);
    EXPECT_EQ(co_await start_offset(), 3);
    FetchRequest fetch;
    auto& topic = fetch.topics.emplace_back();
    topic.topic_id = broker.broker().shards.first().image()->find_topic("dlq.t")->id;
    topic.partitions.emplace_back().partition_max_bytes = 1 << 20;
    const auto response = co_await broker.send<FetchResponse>(fetch, 13);
    RecordIterator dead_letters(response.responses.at(0).partitions.at(0).records.bytes);
    const auto dead_letter = dead_letters.next();
    EXPECT_TRUE(dead_letter && *dead_letter != nullptr && (*dead_letter)->value);
    if (!dead_letter || *dead_letter == nullptr) co_return;
    std::map<std::string, std::string> headers;
    for (const RecordHeader& header : (*dead_letter)->headers) headers.emplace(header.key, as_text(*header.value));
    EXPECT_EQ(headers["__dlq.errors.topic"], "t");
    EXPECT_EQ(headers["__dlq.errors.offset"], "1");
    EXPECT_EQ(headers["__dlq.errors.group"], "g");
    EXPECT_NEAR((*dead_letter)->timestamp_ms, broker.broker().replicas.wall_clock_ms(), 31'000)
        << "must not be the source timestamp";
  };
  server::with_broker(scenario, 2, share_test_configs);
}

// In a single batch, the dead letters would exceed the topic's max.message.bytes.
TEST(ShareReaders, many_rejected_records_are_each_dead_lettered_once) {
  const server::Scenario scenario = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1);
    co_await replicas::create(broker, "dlq.t", 1,
                              {{"errors.deadletterqueue.group.enable", "true"}, {"max.message.bytes", "100000"}});
    co_await configure_from_earliest(broker, "dlq.t");
    co_await write(broker, 6'000);
    Member member{broker};
    co_await member.join();
    EXPECT_THAT(co_await member.fetch(), ElementsAre(ElementsAre(0, 5'999, 1)));
    EXPECT_EQ(co_await member.acknowledge(0, 5'999, reject), ErrorCode::none);
    co_await runtime::sleep_ms(1'000);
    EXPECT_EQ(co_await broker.broker().shares.end_offset("dlq.t", 0), 6'000);
  };
  server::with_broker(scenario, 2, share_test_configs);
}

TEST(ShareReaders, oversized_dead_letter_is_compressed) {
  const server::Scenario scenario = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1);
    co_await replicas::create(broker, "dlq.t", 1, {{"errors.deadletterqueue.group.enable", "true"}});
    co_await configure_from_earliest(broker, "dlq.t");
    co_await write(broker, 1, 1, std::string(1'200'000, 'v'));
    Member member{broker};
    co_await member.join();
    EXPECT_THAT(co_await member.fetch(), ElementsAre(ElementsAre(0, 0, 1)));
    EXPECT_EQ(co_await member.acknowledge(0, 0, reject), ErrorCode::none);
    co_await runtime::sleep_ms(1'000);
    EXPECT_EQ(co_await broker.broker().shares.end_offset("dlq.t", 0), 1);
  };
  server::with_broker(scenario, 2, share_test_configs);
}

TEST(ShareReaders, create_no_state_for_a_non_member_during_a_memory_alarm) {
  Machine machine;
  const server::Scenario scenario = [&machine](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1);
    co_await configure_from_earliest(broker);
    co_await write(broker, 1);
    machine.node.memory_alarm = AlarmLevel::no_new_ids;
    Member non_member{broker};
    EXPECT_THAT(co_await non_member.fetch(5'000), IsEmpty());
    machine.node.memory_alarm = AlarmLevel::none;
    EXPECT_THAT(co_await non_member.fetch(5'000), ElementsAre(ElementsAre(0, 0, 1)));
  };
  machine.run(scenario, share_test_configs);
}

TEST(ShareReaders, disabling_the_dead_letter_queue_unblocks_pending_records) {
  const server::Scenario scenario = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1);
    co_await configure_from_earliest(broker, "dlq.t");
    co_await write(broker, 3);
    Member member{broker};
    co_await member.join();
    EXPECT_THAT(co_await member.fetch(), ElementsAre(ElementsAre(0, 2, 1)));
    EXPECT_EQ(co_await member.acknowledge(0, 2, reject), ErrorCode::none);
    co_await runtime::sleep_ms(1'000);
    EXPECT_EQ((co_await broker.broker().share_readers.collect_metrics()).at(0).samples.at(0).value, 3);
    IncrementalAlterConfigsRequest request;
    auto& group = request.resources.emplace_back();
    group.resource_type = 32;
    group.resource_name = "g";
    auto& setting = group.configs.emplace_back();
    setting.name = "errors.deadletterqueue.topic.name";
    setting.config_operation = 1;  // delete
    (void)co_await broker.send<IncrementalAlterConfigsResponse>(request);
    co_await runtime::sleep_ms(31'000);
    EXPECT_EQ((co_await broker.broker().share_readers.collect_metrics()).at(0).samples.at(0).value, 0);
  };
  server::with_broker(scenario, 2, share_test_configs);
}

// The connection closes while its request is being served.
TEST(ShareReaders, closed_connection_holds_no_locks) {
  const server::Scenario scenario = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1);
    co_await configure_from_earliest(broker);
    Member member{broker};
    co_await member.join();
    co_await write(broker, 10);
    runtime::Scope fetching;
    fetching.spawn([](Member& fetcher) -> task<void> { (void)co_await fetcher.fetch(); }(member));
    broker.client().watch->close();
    co_await fetching.join();
    broker.client().watch = std::make_shared<broker::ConnectionWatch>();
    Member other{broker, "n"};
    co_await other.join();
    EXPECT_THAT(co_await other.fetch(5'000), ElementsAre(ElementsAre(0, 9, testing::_)));
  };
  server::with_broker(scenario, 2, share_test_configs);
}

// After the power loss, all records except the accepted records are redelivered.
TEST(ShareReaders, records_and_acknowledgements_survive_a_power_loss) {
  for (const int64_t delay_us : {0, 100, 1000}) {
    Machine machine;
    bool should_crash = false;
    int64_t accepted = -1;
    const server::Scenario before = [&should_crash, &accepted, delay_us](TestBroker& broker) -> task<void> {
      co_await replicas::create(broker, "t", 1);
      co_await configure_from_earliest(broker);
      co_await write(broker, 100);
      Member member{broker};
      co_await member.join();
      EXPECT_THAT(co_await member.fetch(), ElementsAre(ElementsAre(0, 99, 1)));
      for (int64_t offset = 0; offset < 50; ++offset) {
        EXPECT_EQ(co_await member.acknowledge(offset, offset, accept), ErrorCode::none);
        accepted = offset;
      }
      runtime::Signal never;
      (void)co_await never.wait_until(runtime::Shard::current().now_us() + delay_us);
      should_crash = true;
      co_await runtime::sleep_ms(100'000);
    };
    machine.run_and_crash(before, should_crash, share_test_configs);
    machine.run(
        [&accepted](TestBroker& broker) -> task<void> {
          Member member{broker, "n"};
          co_await member.join();
          EXPECT_THAT(co_await member.fetch(10'000), ElementsAre(ElementsAre(accepted + 1, 99, 1)));
        },
        share_test_configs);
  }
}

task<void> reset_start_offset(TestBroker& broker, Member& only_member, int64_t offset) {
  (void)co_await broker.send<ShareGroupHeartbeatResponse>(
      ShareGroupHeartbeatRequest{.group_id = "g", .member_id = only_member.id, .member_epoch = -1});
  AlterShareGroupOffsetsRequest alter{.group_id = "g"};
  alter.topics.push_back({.topic_name = "t", .partitions = {{.start_offset = offset}}});
  EXPECT_EQ((co_await broker.send<AlterShareGroupOffsetsResponse>(alter)).error_code, ErrorCode::none);
}

// The log loses offsets 10 to 29, but the group's state survives.
task<void> lose_accepted_records(TestBroker& broker, int64_t first_accepted) {
  co_await replicas::create(broker, "t", 1);
  co_await configure_from_earliest(broker);
  co_await write(broker, 10);
  co_await write(broker, 20);
  Member member{broker};
  co_await member.join();
  EXPECT_THAT(co_await member.fetch(), ElementsAre(ElementsAre(0, 29, 1)));
  EXPECT_EQ(co_await member.acknowledge(first_accepted, 29, accept), ErrorCode::none);
  replicas::Partition& partition = *replicas::find(broker, "t", 0);
  replicas::ReplicaShard& owner = broker.broker().replicas.shard_of(partition.topic_id(), 0);
  EXPECT_TRUE(co_await runtime::call_on(owner.shard, [&] { return partition.log().truncate_to(Offset(10)); }));
}

// Five new records reuse offsets before a member fetches.
TEST(ShareReaders, deliver_new_records_at_the_offsets_of_lost_ones) {
  using Ranges = std::vector<std::vector<int64_t>>;
  for (const auto& [first_accepted, expected] :
       {std::pair(0, Ranges{{10, 14, 1}}), std::pair(4, Ranges{{0, 3, 1}, {10, 14, 1}})}) {
    Machine machine;
    machine.run([&](TestBroker& broker) { return lose_accepted_records(broker, first_accepted); }, share_test_configs);
    machine.run(
        [&](TestBroker& broker) -> task<void> {
          co_await write(broker, 5);
          Member member{broker, "n"};
          co_await member.join();
          EXPECT_EQ(co_await member.fetch(10'000), expected);
          EXPECT_EQ(co_await member.acknowledge(10, 14, accept), ErrorCode::none);
          co_await write(broker, 20);
        },
        share_test_configs);
    machine.run(
        [&](TestBroker& broker) -> task<void> {
          Member member{broker, "o"};
          co_await member.join();
          EXPECT_THAT(co_await member.fetch(10'000), testing::Contains(ElementsAre(15, 34, 1))) << "the rewind lasts";
        },
        share_test_configs);
  }
}

TEST(ShareReaders, notice_a_loss_that_the_log_has_outgrown_but_respect_a_later_reset) {
  for (const bool is_reset : {false, true}) {
    Machine machine;
    machine.run([&](TestBroker& broker) { return lose_accepted_records(broker, 0); }, share_test_configs);
    machine.run(
        [&](TestBroker& broker) -> task<void> {
          co_await write(broker, 25);
          co_await write(broker, 25);
          Member earlier{broker};
          if (is_reset) co_await reset_start_offset(broker, earlier, 35);
        },
        share_test_configs);
    machine.run(
        [&](TestBroker& broker) -> task<void> {
          Member member{broker, "n"};
          co_await member.join();
          const auto acquired = co_await member.fetch(10'000);
          EXPECT_EQ(acquired.at(0).at(0), is_reset ? 35 : 10);
        },
        share_test_configs);
  }
}

TEST(ShareReaders, reset_beyond_the_log_end_starts_at_the_log_end) {
  const server::Scenario scenario = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1);
    co_await write(broker, 10);
    Member member{broker};
    co_await member.join();
    co_await reset_start_offset(broker, member, 100);
    Member next{broker, "n"};
    co_await next.join();
    EXPECT_THAT(co_await next.fetch(), IsEmpty());
    co_await write(broker, 2);
    EXPECT_THAT(co_await next.fetch(), ElementsAre(ElementsAre(10, 11, 1)));
  };
  server::with_broker(scenario, 2, share_test_configs);
}

// No member fetches after the restart, but the dead letters must still be written before retention deletes their
// records.
TEST(ShareReaders, pending_dead_letters_are_written_after_a_restart_without_members) {
  Machine machine;
  bool should_crash = false;
  machine.run_and_crash(
      [&should_crash](TestBroker& broker) -> task<void> {
        co_await replicas::create(broker, "t", 1);
        co_await configure_from_earliest(broker, "dlq.t");
        co_await write(broker, 3);
        Member member{broker};
        co_await member.join();
        EXPECT_THAT(co_await member.fetch(), ElementsAre(ElementsAre(0, 2, 1)));
        EXPECT_EQ(co_await member.acknowledge(0, 2, reject), ErrorCode::none);
        should_crash = true;
        co_await runtime::sleep_ms(100'000);
      },
      should_crash, share_test_configs);
  std::vector<std::string> auto_create_configs = share_test_configs;
  auto_create_configs.emplace_back("errors.deadletterqueue.auto.create.topics.enable=true");
  machine.run(
      [](TestBroker& broker) -> task<void> {
        co_await runtime::sleep_ms(10'000);
        EXPECT_EQ(co_await broker.broker().shares.end_offset("dlq.t", 0), 3);
      },
      auto_create_configs);
}

TEST(ShareReaders, deleted_record_no_longer_blocks_its_key) {
  const server::Scenario scenario = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1);
    co_await configure_from_earliest(broker, "", "key");
    co_await write(broker, 3, 1);
    Member member{broker};
    co_await member.join();
    EXPECT_THAT(co_await member.fetch(), ElementsAre(ElementsAre(0, 0, 1)));
    DeleteRecordsRequest request;
    request.timeout_ms = 1000;
    auto& topic = request.topics.emplace_back();
    topic.name = "t";
    topic.partitions.emplace_back().offset = 1;
    (void)co_await broker.send<DeleteRecordsResponse>(request);
    EXPECT_THAT(co_await member.fetch(1'000), ElementsAre(ElementsAre(1, 1, 1)));
  };
  server::with_broker(scenario, 2, share_test_configs);
}

// 100 keys with ten records each. Records acquired at the time of the power loss are redelivered before later records
// with the same key.
TEST(ShareReaders, key_order_survives_a_power_loss) {
  Machine machine;
  bool should_crash = false;
  machine.run_and_crash(
      [&should_crash](TestBroker& broker) -> task<void> {
        co_await replicas::create(broker, "t", 1);
        co_await configure_from_earliest(broker, "", "key");
        co_await write(broker, 1'000, 100);
        Member member{broker};
        co_await member.join();
        EXPECT_THAT(co_await member.fetch(), ElementsAre(ElementsAre(0, 99, 1)));
        EXPECT_EQ(co_await member.acknowledge(40, 49, accept), ErrorCode::none);
        EXPECT_THAT(co_await member.fetch(), ElementsAre(ElementsAre(140, 149, 1)));
        EXPECT_EQ(co_await member.acknowledge(145, 149, accept), ErrorCode::none);
        EXPECT_EQ(co_await member.acknowledge(0, 0, release), ErrorCode::none);
        EXPECT_THAT(co_await member.fetch(), ElementsAre(ElementsAre(0, 0, 2), ElementsAre(245, 249, 1)));
        should_crash = true;
        co_await runtime::sleep_ms(100'000);
      },
      should_crash, share_test_configs);
  machine.run(
      [](TestBroker& broker) -> task<void> {
        Member member{broker, "n"};
        co_await member.join();
        EXPECT_THAT(co_await member.fetch(10'000),
                    ElementsAre(ElementsAre(0, 0, 2), ElementsAre(1, 39, 1), ElementsAre(50, 99, 1),
                                ElementsAre(140, 144, 1), ElementsAre(245, 249, 1)));
      },
      share_test_configs);
}

}  // namespace
}  // namespace moldau::share
