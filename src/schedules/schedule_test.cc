// Tests which records are delivered to the target, and when.
#include "protocol/messages/end_txn_request.h"
#include "protocol/messages/end_txn_response.h"
#include "protocol/messages/find_coordinator_request.h"
#include "protocol/messages/find_coordinator_response.h"
#include "protocol/messages/init_producer_id_request.h"
#include "protocol/messages/init_producer_id_response.h"
#include "protocol/topic_name.h"
#include "schedules/schedule_for_test.h"

namespace moldau::schedules {
namespace {

void on_node(const server::Scenario& scenario) { replicas::Machine().run(scenario, durable_node_configs); }

task<void> start_coordinator(TestBroker& broker, int8_t key_type) {
  (void)co_await broker.send<protocol::FindCoordinatorResponse>(
      protocol::FindCoordinatorRequest{.key_type = key_type, .coordinator_keys = {"any"}});
  co_await sleep_ms(1'000);
}

// Begins a transaction with one record.
task<protocol::EndTxnRequest> write_in_transaction(TestBroker& broker, std::string value) {
  const auto producer = co_await broker.send<protocol::InitProducerIdResponse>(
      protocol::InitProducerIdRequest{.transactional_id = "tx", .transaction_timeout_ms = 60'000}, 5);
  co_await write(broker, std::move(value), {},
                 {.producer_id = ProducerId(producer.producer_id),
                  .producer_epoch = ProducerEpoch(producer.producer_epoch),
                  .base_sequence = 0,
                  .is_transactional = true});
  co_return protocol::EndTxnRequest{"tx", producer.producer_id, producer.producer_epoch};
}

task<void> end_transaction(TestBroker& broker, protocol::EndTxnRequest request, bool commits) {
  request.committed = commits;
  EXPECT_EQ((co_await broker.send<protocol::EndTxnResponse>(request, 5)).error_code, ErrorCode::none);
  co_await sleep_ms(500);  // wait for the transaction marker
}

task<int64_t> cancel(TestBroker& broker, int64_t from, int64_t end) {
  protocol::DeleteRecordsRequest request{.topics = {{"s", {{.cancel_from = from, .cancel_end = end}}}}};
  const auto response = co_await broker.send<protocol::DeleteRecordsResponse>(request);
  co_return response.topics.at(0).partitions.at(0).cancelled_count;
}

TEST(Schedule, delivers_each_record_once_when_it_is_due) {
  on_node([](TestBroker& broker) -> task<void> {
    co_await create_topics(broker);
    (void)co_await write_batch(broker, {{"late", deliver_after(1'500)}, {"early", deliver_after(1'000)}, {"now", {}}});
    Consumer consumer{broker};
    EXPECT_THAT(co_await consumer.read(900), ElementsAre("now"));
    EXPECT_EQ((co_await status(broker)).waiting_count, 2);
    EXPECT_THAT(co_await consumer.read(300), ElementsAre("early"));
    EXPECT_EQ(consumer.last_headers, (Pairs{{"moldau.delayed.offset", "1"}, {"moldau.delayed.timestamp", "77"}}));
    EXPECT_THAT(co_await consumer.read(70'000), ElementsAre("late"));
  });
}

// The clock of retention stays behind, as it does after a weekend without power.
TEST(Schedule, measures_delays_on_the_clock_of_the_append_times) {
  replicas::Machine machine;
  const server::Scenario scenario = [&machine](TestBroker& broker) -> task<void> {
    co_await create_topics(broker);
    machine.node.clock_offset_ms += 3 * 86'400'000;
    co_await write(broker, "after", deliver_after(1'000));
    Consumer consumer{broker};
    EXPECT_THAT(co_await consumer.read(900), IsEmpty());
    EXPECT_THAT(co_await consumer.read(300), ElementsAre("after"));
  };
  machine.run(scenario, durable_node_configs);
}

TEST(Schedule, delivers_overdue_records_in_due_order_and_counts_expired_ones) {
  on_node([](TestBroker& broker) -> task<void> {
    co_await create_topics(broker, {{"compression.type", "lz4"}});
    const auto at = [](const char* time) { return Pairs{{"moldau.deliver.at", time}}; };
    (void)co_await write_batch(broker,
                               {{"c", at("9")}, {"a", at("5")}, {"x", {{"moldau.expire.at", "1"}}}, {"b", at("5")}});
    EXPECT_THAT(co_await Consumer{broker}.read(500), ElementsAre("a", "b", "c"));
    EXPECT_EQ((co_await status(broker)).expired_count, 1);
  });
}

TEST(Schedule, changed_delay_applies_to_pending_records) {
  on_node([](TestBroker& broker) -> task<void> {
    co_await create_topics(broker, {{"moldau.schedule.delay.ms", "60000"}});
    (void)co_await write_batch(broker, {{"patient", {}}, {"now", deliver_after(0)}});
    Consumer consumer{broker};
    EXPECT_THAT(co_await consumer.read(2'000), ElementsAre("now"));
    co_await set_topic_config(broker, "s", "moldau.schedule.delay.ms", "100");
    EXPECT_THAT(co_await consumer.read(500), ElementsAre("patient"));
  });
}

TEST(Schedule, transactional_records_wait_for_commit_without_blocking_others) {
  on_node([](TestBroker& broker) -> task<void> {
    co_await create_topics(broker);
    co_await start_coordinator(broker, 1);
    co_await end_transaction(broker, co_await write_in_transaction(broker, "aborted"), false);
    const auto open = co_await write_in_transaction(broker, "committed");
    co_await write(broker, "plain");
    Consumer consumer{broker};
    EXPECT_THAT(co_await consumer.read(1'000), ElementsAre("plain"));
    co_await end_transaction(broker, open, true);
    EXPECT_THAT(co_await consumer.read(0), ElementsAre("committed"));
    EXPECT_EQ((co_await status(broker)).waiting_count, 0);
  });
}

TEST(Schedule, group_commits_pace_delivery_by_priority) {
  on_node([](TestBroker& broker) -> task<void> {
    co_await create_topics(broker, {{"moldau.schedule.priorities", "3"},
                                    {"moldau.schedule.group", "g"},
                                    {"moldau.schedule.max.ahead.records", "2"}});
    co_await start_coordinator(broker, 0);
    (void)co_await write_batch(broker, {{"a", {}}, {"b", {}}, {"c", {}}, {"d", {}}});
    Consumer consumer{broker};
    EXPECT_THAT(co_await consumer.read(1'000), ElementsAre("a", "b"));
    co_await write(broker, "urgent", {{"moldau.priority", "99"}});
    (void)co_await replicas::produce(broker, "t", 0, "of another producer");
    EXPECT_THAT(co_await consumer.read(1'000), ElementsAre("of another producer"));
    EXPECT_EQ((co_await status(broker)).due_count, 3);
    protocol::OffsetCommitRequest commit{.group_id = "g"};
    commit.topics.push_back({.name = "t", .partitions = {{.committed_offset = 2}}});
    (void)co_await broker.send<protocol::OffsetCommitResponse>(commit, 8);
    EXPECT_THAT(co_await consumer.read(1'000), ElementsAre("urgent", "c"));
  });
}

TEST(Schedule, only_cancellation_removes_a_pending_record) {
  on_node([](TestBroker& broker) -> task<void> {
    co_await create_topics(broker, {{"retention.ms", "1000"}});
    (void)co_await write_batch(broker,
                               {{"done", {}}, {"cancelled", deliver_after(60'000)}, {"kept", deliver_after(60'000)}});
    co_await sleep_ms(40'000);
    co_await replicas::delete_records(broker, "s", 0, -1);
    EXPECT_EQ(log_of(broker, "s").log_start_offset(), Offset(1));
    EXPECT_EQ(co_await cancel(broker, 0, 2), 1);
    EXPECT_THAT(co_await Consumer{broker}.read(30'000), ElementsAre("done", "kept"));
    EXPECT_EQ(log_of(broker, "s").log_start_offset(), Offset(3));
  });
}

TEST(Schedule, rejects_undeliverable_records_at_produce_time) {
  on_node([](TestBroker& broker) -> task<void> {
    co_await create_topics(broker, {}, {{"max.message.bytes", "1000"}});
    EXPECT_EQ(co_await write_batch(broker, {{"x", deliver_after(-1)}}), ErrorCode::invalid_record);
    size_t size = 1'000;
    while (co_await write_batch(broker, {{std::string(size, 'x'), {}}}) == ErrorCode::message_too_large) --size;
    EXPECT_THAT(co_await Consumer{broker}.read(500), ElementsAre(std::string(size, 'x')));
    EXPECT_EQ(log_of(broker, "t").size_bytes(), 1'000);
    co_await set_topic_config(broker, "t", "cleanup.policy", "compact");
    EXPECT_EQ(co_await write_batch(broker, {{"without a key", {}}}), ErrorCode::invalid_record);
  });
}

TEST(Schedule, record_rejected_by_target_is_retained_and_does_not_block_others) {
  on_node([](TestBroker& broker) -> task<void> {
    co_await create_topics(broker, {}, {{"max.decompressed.message.bytes", "1000"}});
    const std::string large(2'000, 'x');
    (void)co_await write_batch(broker, {{"a", {}}, {large, {}}, {"b", {}}}, {.codec = protocol::Codec::gzip});
    Consumer consumer{broker};
    EXPECT_THAT(co_await consumer.read(1'000), ElementsAre("a", "b"));
    EXPECT_THAT((co_await status(broker)).first_undeliverable, HasSubstr("offset 1: t-0"));
    co_await set_topic_config(broker, "t", "max.decompressed.message.bytes", "3000");
    EXPECT_THAT(co_await consumer.read(2'000), ElementsAre(large));
  });
}

TEST(Schedule, delivery_stalls_until_deleted_target_is_recreated) {
  on_node([](TestBroker& broker) -> task<void> {
    co_await create_topics(broker);
    (void)co_await write_batch(broker, {{"before", {}}, {"meanwhile", deliver_after(2'000)}});
    co_await sleep_ms(1'000);
    co_await replicas::delete_topic(broker, "t");
    co_await sleep_ms(5'000);
    EXPECT_THAT((co_await status(broker)).stall, HasSubstr("the target t does not exist"));
    co_await replicas::create(broker, "t", 1);
    EXPECT_THAT(co_await Consumer{broker}.read(3'000), ElementsAre("meanwhile"));
    EXPECT_EQ((co_await status(broker)).stall, "");
  });
}

TEST(Schedule, cancellation_survives_journal_deletion_and_retention) {
  replicas::Machine machine;
  const server::Scenario before = [](TestBroker& broker) -> task<void> {
    const std::string journal(protocol::schedule_state_topic);
    co_await create_topics(broker);
    (void)co_await write_batch(broker, {{"kept", deliver_after(60'000)}, {"cancelled", deliver_after(60'000)}});
    EXPECT_EQ(co_await cancel(broker, 1, 2), 1);
    co_await replicas::delete_topic(broker, journal);
    co_await sleep_ms(4'000);
    co_await set_topic_config(broker, journal, "cleanup.policy", "delete");
    co_await set_topic_config(broker, journal, "retention.ms", "1");
    co_await sleep_ms(40'000);
  };
  const server::Scenario afterwards = [](TestBroker& broker) -> task<void> {
    EXPECT_THAT(co_await Consumer{broker}.read(30'000), ElementsAre("kept"));
  };
  machine.run(before, durable_node_configs);
  machine.run(afterwards, durable_node_configs);
}

}  // namespace
}  // namespace moldau::schedules
