#include "transactions/coordinator.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace moldau::transactions {
namespace {

using testing::IsEmpty;
using testing::SizeIs;

constexpr int8_t v2 = version_with_epoch_bump;
const Partitions some{{"t", 0}, {"t", 1}};

// A coordinator with its log. Appends stay in flight until commit().
struct World {
  explicit World(TransactionsConfig with = {}) : config(with) { restart(); }

  TransactionsConfig config;
  std::unique_ptr<Coordinator> coordinator;
  std::vector<TransactionRecord> log;  // committed records
  std::vector<Append> in_flight;
  std::map<ReplyToken, Response> replies;
  std::vector<Markers> markers;
  int64_t now_ms = 1'000'000;
  ReplyToken last_token = 0;

  void restart() {
    in_flight.clear();
    markers.clear();
    coordinator = std::make_unique<Coordinator>(config, [] { return int16_t{2}; });
    for (const TransactionRecord& record : log)
      EXPECT_TRUE(
          coordinator->replay(record.key, record.value ? std::optional<ByteView>(*record.value) : std::nullopt));
    take(coordinator->finish_loading(now_ms));
  }
  void take(Output output) {
    for (Append& append : output.appends) in_flight.push_back(std::move(append));
    for (Reply& reply : output.replies) EXPECT_TRUE(replies.emplace(reply.token, std::move(reply.response)).second);
    for (Markers& wanted : output.markers) markers.push_back(std::move(wanted));
  }
  ReplyToken send(const Request& request, ProducerId fresh = no_producer_id) {
    take(coordinator->step({.token = ++last_token, .fresh_id = fresh}, request, now_ms));
    return last_token;
  }
  void commit() {
    while (!in_flight.empty()) {
      const Append append = std::move(in_flight.front());
      in_flight.erase(in_flight.begin());
      log.insert(log.end(), append.records.begin(), append.records.end());
      take(coordinator->on_committed(append.id, now_ms));
    }
  }
  void write_markers() {
    for (const Markers& wanted : std::exchange(markers, {}))
      take(coordinator->on_markers_written(wanted.transactional_id, wanted.producer, wanted.partitions, now_ms));
    commit();
  }
  void pass(int64_t ms) {
    now_ms += ms;
    while (coordinator->next_deadline() && *coordinator->next_deadline() <= now_ms) take(coordinator->tick(now_ms));
  }
  const Answer& answer(ReplyToken token) {
    EXPECT_TRUE(replies.contains(token)) << "no response yet";
    return std::get<Answer>(replies.at(token));
  }
  Answer ask(const Request& request, ProducerId fresh = no_producer_id) {
    const ReplyToken token = send(request, fresh);
    commit();
    return answer(token);
  }
  Producer init(std::string id = "id") {
    return ask(InitProducer{std::move(id), {.timeout_ms = 60'000}}, ProducerId(7)).producer;
  }
  ErrorCode add(Producer producer, Partitions partitions = some) {
    return ask(AddPartitions{"id", producer, std::move(partitions), v2}).error;
  }
  TransactionState state() {
    const ReplyToken token = send(Describe{"id"});
    return std::get<Described>(replies.at(token)).transaction.state;
  }
};

TEST(Coordinator, runs_a_transaction_to_completion) {
  World world;
  EXPECT_TRUE(world.ask(InitProducer{"id", {.timeout_ms = 60'000}}).needs_producer_id);
  const Producer producer = world.init();
  EXPECT_EQ(producer, (Producer{ProducerId(7), ProducerEpoch(0)}));
  EXPECT_EQ(world.add(producer), ErrorCode::none);
  const Answer ended = world.ask(EndTransaction{"id", {producer, true, v2}});
  EXPECT_EQ(ended.error, ErrorCode::none) << "the response precedes the markers";
  EXPECT_EQ(ended.producer.epoch, ProducerEpoch(1));
  ASSERT_THAT(world.markers, SizeIs(1));
  EXPECT_EQ(world.markers[0].partitions, some);
  EXPECT_EQ(world.markers[0].producer, ended.producer);
  EXPECT_TRUE(world.markers[0].commits);
  EXPECT_EQ(world.state(), TransactionState::prepare_commit);
  world.write_markers();
  EXPECT_EQ(world.state(), TransactionState::complete_commit);
  EXPECT_THAT(world.log, SizeIs(4));
}

TEST(Coordinator, completes_only_after_the_last_marker) {
  World world;
  const Producer producer = world.init();
  world.add(producer);
  const Answer ended = world.ask(EndTransaction{"id", {producer, false, v2}});
  world.take(world.coordinator->on_markers_written("id", ended.producer, {{"t", 0}}, world.now_ms));
  EXPECT_THAT(world.in_flight, IsEmpty());
  world.take(world.coordinator->on_markers_written("id", producer, {{"t", 1}}, world.now_ms));
  EXPECT_THAT(world.in_flight, IsEmpty()) << "those were the markers of an earlier transaction";
  world.take(world.coordinator->on_markers_written("id", ended.producer, {{"t", 1}}, world.now_ms));
  world.commit();
  EXPECT_EQ(world.state(), TransactionState::complete_abort);
}

TEST(Coordinator, resumes_writing_markers_after_a_restart) {
  World world;
  const Producer producer = world.init();
  world.add(producer);
  world.ask(EndTransaction{"id", {producer, true, v2}});
  world.restart();
  ASSERT_THAT(world.markers, SizeIs(1));
  world.write_markers();
  EXPECT_EQ(world.state(), TransactionState::complete_commit);
}

// Records above the high watermark may still be lost in a leader change.
TEST(Coordinator, sends_no_markers_for_an_uncommitted_decision) {
  World world;
  const Producer producer = world.init();
  world.add(producer);
  world.send(EndTransaction{"id", {producer, true, v2}});
  const TransactionRecord decision = world.in_flight.at(0).records.at(0);
  Coordinator loading(world.config, [] { return int16_t{2}; });
  for (const TransactionRecord& record : world.log) loading.replay(record.key, ByteView(*record.value));
  const AppendId uncommitted = loading.begin_uncommitted();
  loading.replay(decision.key, ByteView(*decision.value));
  EXPECT_THAT(loading.finish_loading(world.now_ms).markers, IsEmpty());
  const Output refused = loading.step({.token = 1}, EndTransaction{"id", {producer, false, v2}}, world.now_ms);
  EXPECT_EQ(std::get<Answer>(refused.replies.at(0).response).error, ErrorCode::concurrent_transactions);
  EXPECT_THAT(loading.on_committed(uncommitted, world.now_ms).markers, SizeIs(1));
}

TEST(Coordinator, new_producer_aborts_the_old_producers_transaction) {
  World world;
  const Producer old = world.init();
  world.add(old);
  const InitProducer again{"id", {.timeout_ms = 60'000}};
  EXPECT_EQ(world.ask(again).error, ErrorCode::concurrent_transactions);
  EXPECT_EQ(world.ask(again).error, ErrorCode::concurrent_transactions) << "the markers are not written";
  ASSERT_THAT(world.markers, SizeIs(1));
  EXPECT_FALSE(world.markers[0].commits);
  world.write_markers();
  EXPECT_EQ(world.ask(again).producer.epoch, ProducerEpoch(2));
  EXPECT_EQ(world.add(old), ErrorCode::producer_fenced);
}

TEST(Coordinator, fenced_producer_cannot_abort_its_successors_transaction) {
  World world;
  const Producer old = world.init();
  const Producer successor = world.ask(InitProducer{"id", {.timeout_ms = 60'000}}).producer;
  world.add(successor);
  EXPECT_EQ(world.ask(InitProducer{"id", {.timeout_ms = 60'000, .expected = old}}).error, ErrorCode::producer_fenced);
  EXPECT_EQ(world.state(), TransactionState::ongoing);
}

TEST(Coordinator, add_partitions_waits_for_the_previous_transaction_to_complete) {
  World world;
  const Producer producer = world.init();
  world.add(producer);
  const Producer next = world.ask(EndTransaction{"id", {producer, true, v2}}).producer;
  const ReplyToken one = world.send(AddPartitions{"id", next, {{"t", 0}}, v2});
  const ReplyToken other = world.send(AddPartitions{"id", next, {{"t", 1}}, v2});
  EXPECT_FALSE(world.replies.contains(one));
  const size_t records = world.log.size();
  world.write_markers();
  EXPECT_EQ(world.answer(one).error, ErrorCode::none);
  EXPECT_EQ(world.answer(other).error, ErrorCode::none);
  EXPECT_EQ(world.log.size(), records + 2) << "one record completes the previous transaction, and one starts the next";
  EXPECT_EQ(world.state(), TransactionState::ongoing);

  world.ask(EndTransaction{"id", {next, true, v2}});
  const ReplyToken late = world.send(AddPartitions{"id", {next.id, next.epoch + 1}, some, v2});
  world.pass(99);
  EXPECT_FALSE(world.replies.contains(late));
  world.pass(1);
  EXPECT_EQ(world.answer(late).error, ErrorCode::concurrent_transactions);
}

TEST(Coordinator, verifies_partitions) {
  World world;
  const Producer producer = world.init();
  world.add(producer, {{"t", 0}});
  const Answer answer = world.ask(VerifyPartitions{"id", producer, {{"t", 0}, {"t", 2}}});
  EXPECT_EQ(answer.missing, (Partitions{{"t", 2}}));
  EXPECT_EQ(world.ask(VerifyPartitions{"other", producer, some}).error, ErrorCode::invalid_producer_id_mapping);
}

TEST(Coordinator, aborts_timed_out_transactions) {
  World world;
  const Producer producer = world.init();
  world.add(producer);
  world.pass(60'000);
  EXPECT_EQ(world.state(), TransactionState::ongoing);
  world.pass(10'001);
  world.commit();
  world.write_markers();
  EXPECT_EQ(world.state(), TransactionState::complete_abort);
  EXPECT_EQ(world.add(producer), ErrorCode::producer_fenced);
  EXPECT_EQ(world.ask(EndTransaction{"id", {producer, false, v2}}).producer.epoch, ProducerEpoch(1));
}

TEST(Coordinator, expires_idle_transactional_ids_but_not_ongoing_transactions) {
  World world({.expiration_ms = 10'000'000, .expiration_interval_ms = 1'000'000});
  world.init("idle");
  const Producer producer = world.ask(InitProducer{"id", {.timeout_ms = INT32_MAX}}, ProducerId(8)).producer;
  world.add(producer);
  world.pass(11'000'001);
  world.commit();
  EXPECT_EQ(world.ask(AddPartitions{"idle", {ProducerId(7), ProducerEpoch(0)}, some, v2}).error,
            ErrorCode::invalid_producer_id_mapping);
  EXPECT_EQ(world.state(), TransactionState::ongoing);
  world.restart();
  EXPECT_THAT(std::get<Listed>(world.replies.at(world.send(List{}))).transactions, SizeIs(1));
}

TEST(Coordinator, failed_append_changes_nothing) {
  World world;
  const Producer producer = world.init();
  world.add(producer);
  const ReplyToken ending = world.send(EndTransaction{"id", {producer, true, v2}});
  const AppendId failed = std::exchange(world.in_flight, {}).at(0).id;
  world.take(world.coordinator->on_append_failed(failed, ErrorCode::kafka_storage_error, world.now_ms));
  EXPECT_EQ(world.answer(ending).error, ErrorCode::not_coordinator);
  EXPECT_EQ(world.state(), TransactionState::ongoing);
  EXPECT_EQ(world.ask(EndTransaction{"id", {producer, true, v2}}).error, ErrorCode::none);

  // The coordinator retries the completion record itself, because no client will.
  world.take(world.coordinator->on_markers_written("id", world.markers.at(0).producer, some, world.now_ms));
  const AppendId last = std::exchange(world.in_flight, {}).at(0).id;
  world.take(world.coordinator->on_append_failed(last, ErrorCode::request_timed_out, world.now_ms));
  world.pass(500);
  world.commit();
  EXPECT_EQ(world.state(), TransactionState::complete_commit);
}

TEST(Coordinator, timed_out_append_may_still_take_effect) {
  World world;
  const ReplyToken token = world.send(InitProducer{"id", {.timeout_ms = 60'000}}, ProducerId(7));
  world.take(world.coordinator->on_commit_timed_out(world.in_flight.at(0).id, world.now_ms));
  EXPECT_EQ(world.answer(token).error, ErrorCode::coordinator_not_available);
  EXPECT_EQ(world.ask(InitProducer{"id", {.timeout_ms = 60'000}}, ProducerId(8)).error,
            ErrorCode::concurrent_transactions);
  EXPECT_EQ(world.init().epoch, ProducerEpoch(1));
}

TEST(Coordinator, unload_fails_all_pending_requests) {
  World world;
  const Producer producer = world.init();
  const ReplyToken first = world.send(AddPartitions{"id", producer, some, v2});
  const ReplyToken second = world.send(AddPartitions{"id", producer, {{"u", 0}}, v2});
  world.take(world.coordinator->unload());
  EXPECT_EQ(world.answer(first).error, ErrorCode::not_coordinator);
  EXPECT_EQ(world.answer(second).error, ErrorCode::not_coordinator);
  EXPECT_EQ(world.ask(EndTransaction{"id", {producer, true, v2}}).error, ErrorCode::not_coordinator);
}

TEST(Coordinator, expires_long_ids_in_small_batches) {
  World world;
  for (int i = 0; i < 50; ++i) world.init(std::string(30'000, 'x') + std::to_string(i));
  world.pass(world.config.expiration_ms);
  world.pass(world.config.expiration_interval_ms);
  ASSERT_THAT(world.in_flight, SizeIs(1));
  EXPECT_THAT(world.in_flight[0].records, SizeIs(3));
  world.commit();
  EXPECT_THAT(std::get<Listed>(world.replies.at(world.send(List{}))).transactions, SizeIs(0));
}

TEST(Coordinator, aborts_large_transactions_one_at_a_time) {
  World world;
  Partitions many;
  for (int32_t partition = 0; partition < 1000; ++partition) many.insert({"t", partition});
  for (const char* id : {"a", "b"}) world.ask(AddPartitions{id, world.init(id), many, v2});
  world.pass(70'000);
  EXPECT_THAT(world.in_flight, SizeIs(1));
  world.pass(100);
  EXPECT_THAT(world.in_flight, SizeIs(2));
}

}  // namespace
}  // namespace moldau::transactions
