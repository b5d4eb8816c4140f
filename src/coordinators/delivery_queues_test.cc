// Records with delivery times on a single node: what consumers see, and when; restarts, transactions and retention.
#include "coordinators/delivery_queues.h"

#include <gmock/gmock.h>

#include "delivery/record_times.h"
#include "protocol/batch_builder.h"
#include "protocol/messages/end_txn_request.h"
#include "protocol/messages/end_txn_response.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/messages/find_coordinator_request.h"
#include "protocol/messages/find_coordinator_response.h"
#include "protocol/messages/incremental_alter_configs_request.h"
#include "protocol/messages/incremental_alter_configs_response.h"
#include "protocol/messages/init_producer_id_request.h"
#include "protocol/messages/init_producer_id_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "replicas/log_directories_for_test.h"

namespace moldau::coordinators {
namespace {

using namespace protocol;
using replicas::Machine;
using runtime::task;
using server::TestBroker;
using testing::ElementsAre;
using testing::IsEmpty;

const std::vector<std::string> durable = {"log.dirs=/a", "moldau.durable.acks=true"};

// Writes a record whose value is `value` and which waits for `delay_ms`; -1: it does not say.
task<ErrorCode> write_delayed(TestBroker& broker, std::string value, int64_t delay_ms, BatchOptions options = {}) {
  BatchBuilder builder(options);
  const std::string delay = std::to_string(delay_ms);
  const RecordHeader header{delivery::deliver_after_header, as_bytes(delay)};
  builder.append(broker.broker().replicas.wall_clock_ms(), std::nullopt, as_bytes(value),
                 {&header, delay_ms < 0 ? size_t{0} : size_t{1}});
  const Bytes batch = builder.finish();
  ProduceRequest request;
  if (options.is_transactional) request.transactional_id = "tx";
  request.acks = -1;
  request.timeout_ms = 1000;
  auto& topic = request.topic_data.emplace_back();
  topic.name = "t";
  topic.partition_data.emplace_back().records = Records(batch);
  const auto response = co_await broker.ask<ProduceResponse>(request, 12);
  co_return response.responses.at(0).partition_responses.at(0).error_code;
}

task<ErrorCode> set_delay(TestBroker& broker, std::string delay_ms) {
  IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = 2;  // topic
  resource.resource_name = "t";
  auto& config = resource.configs.emplace_back();
  config.name = "moldau.delivery.delay.ms";
  config.value = std::move(delay_ms);
  co_return (co_await broker.ask<IncrementalAlterConfigsResponse>(request)).responses.at(0).error_code;
}

// Writes transactions of one record each.
struct TransactionalWriter {
  TestBroker& broker;
  int64_t producer_id = -1;
  int16_t epoch = -1;

  task<void> write(std::string value, int64_t delay_ms) {
    while (producer_id < 0) {
      FindCoordinatorRequest find;
      find.key_type = 1;
      find.coordinator_keys = {"tx"};
      (void)co_await broker.ask<FindCoordinatorResponse>(find);
      InitProducerIdRequest request;
      request.transactional_id = "tx";
      request.transaction_timeout_ms = 60'000;
      const auto response = co_await broker.ask<InitProducerIdResponse>(request, 5);
      producer_id = response.producer_id;
      epoch = response.producer_epoch;
      co_await runtime::sleep_ms(50);
    }
    const BatchOptions options{.producer_id = ProducerId(producer_id),
                               .producer_epoch = ProducerEpoch(epoch),
                               .base_sequence = 0,
                               .is_transactional = true};
    EXPECT_EQ(co_await write_delayed(broker, std::move(value), delay_ms, options), ErrorCode::none);
  }
  task<void> end(bool commits) {
    EndTxnRequest request;
    request.transactional_id = "tx";
    request.producer_id = producer_id;
    request.producer_epoch = epoch;
    request.committed = commits;
    const auto response = co_await broker.ask<EndTxnResponse>(request, 5);
    EXPECT_EQ(response.error_code, ErrorCode::none);
    epoch = response.producer_epoch;
    co_await runtime::sleep_ms(1'000);  // for the marker
  }
};

// A consumer that reads on where it was.
struct Reader {
  TestBroker& broker;
  int64_t offset = 0;
  bool reads_committed = false;  // it stops at open transactions, but does not skip aborted ones
  bool is_observer = false;

  // The values that arrive until `until_ms` have passed.
  task<std::vector<std::string>> read(int64_t for_ms) {
    std::vector<std::string> values;
    const int64_t end_ms = runtime::Shard::current().now_ms() + for_ms;
    while (runtime::Shard::current().now_ms() < end_ms) {
      FetchRequest fetch;
      fetch.max_wait_ms = static_cast<int32_t>(end_ms - runtime::Shard::current().now_ms());
      fetch.isolation_level = reads_committed ? 1 : 0;
      fetch.is_observer = is_observer;
      fetch.min_bytes = 1;
      fetch.max_bytes = 1 << 20;
      auto& topic = fetch.topics.emplace_back();
      topic.topic_id = broker.broker().shards.first().image()->find_topic("t")->id;
      auto& partition = topic.partitions.emplace_back();
      partition.fetch_offset = offset;
      partition.partition_max_bytes = 1 << 20;
      const auto response = co_await broker.ask<FetchResponse>(fetch, 13);
      BatchCursor batches(response.responses.at(0).partitions.at(0).records.bytes);
      for (auto batch = batches.next(); batch && *batch; batch = batches.next()) {
        RecordIterator records((*batch)->bytes);
        const bool is_control = read_batch_header((*batch)->bytes).is_control();
        for (auto record = records.next(); record && *record != nullptr; record = records.next())
          if (!is_control && (*record)->offset.value() >= offset) values.emplace_back(as_text(*(*record)->value));
        offset = read_batch_header((*batch)->bytes).next_offset().value();
      }
    }
    co_return values;
  }
};

TEST(DeliveryQueues, records_are_readable_when_their_time_has_come_and_not_before) {
  const server::Story story = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1, {{"moldau.delivery.delay.ms", "0"}});
    EXPECT_EQ(co_await write_delayed(broker, "late", 3'000), ErrorCode::none);
    EXPECT_EQ(co_await write_delayed(broker, "early", 1'000), ErrorCode::none);
    EXPECT_EQ(co_await write_delayed(broker, "now", -1), ErrorCode::none);
    Reader reader{broker};
    EXPECT_THAT(co_await reader.read(900), ElementsAre("now"));
    EXPECT_THAT(co_await reader.read(200), ElementsAre("early"));
    EXPECT_THAT(co_await reader.read(1'800), IsEmpty());
    EXPECT_THAT(co_await reader.read(200), ElementsAre("late"));
    EXPECT_THAT(co_await reader.read(10'000), IsEmpty()) << "each is delivered once";
    Reader from_start{broker};
    EXPECT_THAT(co_await from_start.read(100), ElementsAre("now", "early", "late"));
  };
  server::with_broker(story, 2, durable);
}

TEST(DeliveryQueues, the_delay_of_a_topic_applies_to_all_that_do_not_say_it_themselves) {
  const server::Story story = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1, {{"moldau.delivery.delay.ms", "2000"}});
    (void)co_await write_delayed(broker, "first", -1);
    (void)co_await write_delayed(broker, "second", -1);
    (void)co_await write_delayed(broker, "now", 0);
    Reader reader{broker};
    EXPECT_THAT(co_await reader.read(1'900), ElementsAre("now"));
    EXPECT_THAT(co_await reader.read(200), ElementsAre("first", "second"));
    (void)co_await write_delayed(broker, "third", -1);
    EXPECT_EQ(co_await set_delay(broker, "100"), ErrorCode::none);
    EXPECT_THAT(co_await reader.read(200), ElementsAre("third")) << "the new delay applies to it";
    EXPECT_EQ(co_await set_delay(broker, "-1"), ErrorCode::invalid_config);
  };
  server::with_broker(story, 2, durable);
}

TEST(DeliveryQueues, a_delay_that_changes_during_a_delivery_applies_to_the_records_that_wait) {
  const server::Story story = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1, {{"moldau.delivery.delay.ms", "3600000"}, {"max.message.bytes", "200"}});
    (void)co_await write_delayed(broker, "patient", -1);
    // These are due together, and each copy is an append of its own.
    const int64_t due_ms = broker.broker().replicas.wall_clock_ms() + 10'000;
    const auto ms_left = [&] { return due_ms - broker.broker().replicas.wall_clock_ms(); };
    for (int i = 0; i < 300; ++i) (void)co_await write_delayed(broker, std::string(80, 'x'), ms_left());
    co_await runtime::sleep_ms(ms_left() + 1);
    EXPECT_EQ(co_await set_delay(broker, "0"), ErrorCode::none);
    EXPECT_LT(replicas::find(broker, "t", 0)->log().log_end_offset(), Offset(601)) << "the delivery has ended already";
    Reader reader{broker};
    const std::vector<std::string> all = co_await reader.read(5'000);
    EXPECT_EQ(all.size(), 301);
    EXPECT_EQ(std::ranges::count(all, "patient"), 1);
  };
  server::with_broker(story, 2, durable);
}

TEST(DeliveryQueues, aborted_records_are_not_delivered_if_their_marker_is_damaged) {
  Machine machine;
  const server::Story story = [&machine](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1, {{"moldau.delivery.delay.ms", "0"}});
    const storage::Log& log = replicas::find(broker, "t", 0)->log();
    (void)co_await write_delayed(broker, "first", 30'000);
    TransactionalWriter writer{broker};
    co_await writer.write("aborted", 30'000);
    co_await writer.end(false);
    const uint64_t end_of_marker = log.size_bytes();
    co_await writer.write("committed", 30'000);
    co_await writer.end(true);
    machine.node.disk.flip_bit("/a/t-0/00000000000000000000.log", end_of_marker - 2, 0);
    co_await runtime::sleep_ms(10'000);
    EXPECT_EQ(log.quarantined().size(), 1) << "the scrubber has found the damage";
    EXPECT_EQ(co_await set_delay(broker, "1"), ErrorCode::none) << "which makes the leader read the log again";
    Reader reader{broker, log.log_end_offset().value()};
    EXPECT_THAT(co_await reader.read(30'000), ElementsAre("first", "committed"));
  };
  machine.run(story, {"log.dirs=/a", "moldau.durable.acks=true", "moldau.scrub.interval.ms=1000"});
}

// Both make the leader rewrite what the producer has sent.
TEST(DeliveryQueues, delays_work_with_another_codec_and_the_time_of_the_append) {
  const server::Story story = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(
        broker, "t", 1,
        {{"moldau.delivery.delay.ms", "0"}, {"compression.type", "lz4"}, {"message.timestamp.type", "LogAppendTime"}});
    (void)co_await write_delayed(broker, "late", 1'000);
    (void)co_await write_delayed(broker, "now", -1);
    Reader reader{broker};
    EXPECT_THAT(co_await reader.read(990), ElementsAre("now"));
    EXPECT_THAT(co_await reader.read(100), ElementsAre("late"));
  };
  server::with_broker(story, 2, durable);
}

TEST(DeliveryQueues, a_power_cut_loses_no_waiting_record_and_repeats_none) {
  for (const int64_t cut_after_ms : {500, 1'000, 1'001, 1'500}) {
    Machine machine;
    bool now = false;
    int written = 0;
    const server::Story before = [&now, &written, cut_after_ms](TestBroker& broker) -> task<void> {
      co_await replicas::create(broker, "t", 1, {{"moldau.delivery.delay.ms", "0"}});
      for (; written < 50; ++written)
        EXPECT_EQ(co_await write_delayed(broker, std::to_string(written), 1'000 + written % 10), ErrorCode::none);
      co_await runtime::sleep_ms(cut_after_ms);
      now = true;
      co_await runtime::sleep_ms(100'000);
    };
    machine.run_and_crash(before, now, durable);
    machine.run(
        [](TestBroker& broker) -> task<void> {
          co_await runtime::sleep_ms(3'000);
          Reader reader{broker};
          std::vector<std::string> all = co_await reader.read(1'000);
          EXPECT_EQ(all.size(), 50);
          std::ranges::sort(all);
          EXPECT_EQ(std::ranges::unique(all).size(), 0);
        },
        durable);
  }
}

// It has two headers more than its record.
TEST(DeliveryQueues, a_copy_may_exceed_the_limit_that_its_record_just_kept) {
  const server::Story story = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1,
                              {{"moldau.delivery.delay.ms", "0"}, {"max.decompressed.message.bytes", "1000"}});
    size_t size = 1'000;
    while (co_await write_delayed(broker, std::string(size, 'x'), 1'000, {.codec = Codec::gzip}) != ErrorCode::none)
      --size;
    EXPECT_LT(size, 1'000) << "the limit has an effect";
    (void)co_await write_delayed(broker, "next", 1'000);
    Reader reader{broker};
    const std::vector<std::string> all = co_await reader.read(2'000);
    EXPECT_THAT(all, ElementsAre(std::string(size, 'x'), "next"));
  };
  server::with_broker(story, 2, durable);
}

TEST(DeliveryQueues, records_with_priorities_expire_if_nobody_reads_them) {
  const server::Story story = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(
        broker, "t", 1,
        {{"moldau.delivery.delay.ms", "0"}, {"moldau.delivery.priorities", "10"}, {"retention.ms", "5000"}});
    (void)co_await write_delayed(broker, "urgent", -1);
    co_await runtime::sleep_ms(15'000);
    EXPECT_EQ(replicas::find(broker, "t", 0)->log().log_start_offset(), Offset(1));
  };
  server::with_broker(
      story, 2,
      {"log.dirs=/a", "log.flush.offset.checkpoint.interval.ms=1000", "log.retention.check.interval.ms=1000"});
}

TEST(DeliveryQueues, observers_leave_records_with_priorities_in_their_lanes) {
  const server::Story story = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1,
                              {{"moldau.delivery.delay.ms", "0"}, {"moldau.delivery.priorities", "10"}});
    (void)co_await write_delayed(broker, "job", -1);
    Reader observer{.broker = broker, .is_observer = true};
    EXPECT_THAT(co_await observer.read(1'000), IsEmpty());
    Reader consumer{broker};
    EXPECT_THAT(co_await consumer.read(1'000), ElementsAre("job"));
    EXPECT_THAT(co_await observer.read(1'000), ElementsAre("job"));
  };
  server::with_broker(story, 2, durable);
}

// Such a reader cannot get beyond the open transaction, and still it has read all that it can.
TEST(DeliveryQueues, readers_of_committed_data_demand_records_with_priorities_while_a_transaction_is_open) {
  const server::Story story = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1,
                              {{"moldau.delivery.delay.ms", "0"}, {"moldau.delivery.priorities", "10"}});
    (void)co_await write_delayed(broker, "job", -1);
    TransactionalWriter writer{broker};
    co_await writer.write("open", -1);
    Reader reader{.broker = broker, .reads_committed = true};
    EXPECT_THAT(co_await reader.read(1'000), IsEmpty());
    EXPECT_EQ(replicas::find(broker, "t", 0)->log().log_end_offset(), Offset(3)) << "the job has been delivered";
    co_await writer.end(true);
    EXPECT_THAT(co_await reader.read(1'000), ElementsAre("job", "open"));
  };
  server::with_broker(story, 2, durable);
}

// The file tells a new process that the first record does not wait, which is wrong here, to show whether it is used.
TEST(DeliveryQueues, a_restart_reads_from_where_records_waited_if_the_log_is_still_the_same) {
  for (const auto& [epoch, comes] : {std::pair(LeaderEpoch(0), false), {LeaderEpoch(1), true}}) {
    Machine machine;
    machine.run(
        [epoch](TestBroker& broker) -> task<void> {
          co_await replicas::create(broker, "t", 1, {{"moldau.delivery.delay.ms", "0"}});
          EXPECT_EQ(co_await write_delayed(broker, "first", 10'000), ErrorCode::none);
          EXPECT_EQ(co_await write_delayed(broker, "second", 10'000), ErrorCode::none);
          const storage::DeliveryProgress progress{Offset(1), Offset(2), epoch};
          EXPECT_TRUE(co_await runtime::write_file_atomically(broker.broker().replicas.environment.files(),
                                                              fmt::format("/a/t-0/{}", storage::delivery_file),
                                                              storage::encode_delivery_progress(progress)));
        },
        durable);
    machine.run(
        [comes](TestBroker& broker) -> task<void> {
          Reader reader{broker};
          const std::vector<std::string> all = co_await reader.read(12'000);
          EXPECT_EQ(all.size(), comes ? 2 : 1);
        },
        durable);
  }
}

// A replica that becomes the leader knows from the last one where records wait.
TEST(DeliveryQueues, leaders_note_from_where_on_records_wait) {
  const server::Story story = [](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1, {{"moldau.delivery.delay.ms", "0"}});
    (void)co_await write_delayed(broker, "soon", 1'000);
    (void)co_await write_delayed(broker, "late", 500'000);
    co_await runtime::sleep_ms(5'000);
    const auto& progress = replicas::find(broker, "t", 0)->delivery_progress();
    EXPECT_EQ(progress ? progress->waiting_from : Offset(-1), Offset(1));
  };
  server::with_broker(story, 2, {"log.dirs=/a", "log.flush.offset.checkpoint.interval.ms=1000"});
}

}  // namespace
}  // namespace moldau::coordinators
