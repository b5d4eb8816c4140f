#include "transactions/coordinator.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace moldau::transactions {
namespace {

using testing::IsEmpty;
using testing::SizeIs;

constexpr int8_t v2 = version_with_epoch_bump;
const Partitions two_partitions{{"t", 0}, {"t", 1}};

// A coordinator with its log. Appends stay in flight until commit().
struct World {
  explicit World(TransactionsConfig initial_config = {}) : config(initial_config) { restart(); }

  TransactionsConfig config;
  std::unique_ptr<Coordinator> coordinator;
  std::vector<TransactionRecord> log;  // committed records
  std::vector<Append> in_flight;
  std::map<ReplyToken, Response> responses;
  std::vector<Markers> markers;
  int64_t now_ms = 1'000'000;
  ReplyToken last_token = 0;
  ProducerId min_producer_id{0};
  int64_t power_loss_ms = 0;

  void restart(bool may_have_lost_tail = false) {
    if (may_have_lost_tail) power_loss_ms = now_ms++;
    in_flight.clear();
    markers.clear();
    coordinator = std::make_unique<Coordinator>(config, [] { return int16_t{2}; }, power_loss_ms);
    for (const TransactionRecord& record : log)
      EXPECT_TRUE(
          coordinator->replay(record.key, record.value ? std::optional<ByteView>(*record.value) : std::nullopt));
    process_output(coordinator->finish_loading(now_ms));
  }
  void process_output(Output output) {
    for (Append& append : output.appends) in_flight.push_back(std::move(append));
    for (Reply& reply : output.replies) EXPECT_TRUE(responses.emplace(reply.token, std::move(reply.response)).second);
    for (Markers& requested_markers : output.markers) markers.push_back(std::move(requested_markers));
  }
  ReplyToken send(const Request& request, ProducerId new_producer_id = no_producer_id) {
    process_output(coordinator->step(
        {.token = ++last_token, .new_producer_id = new_producer_id, .min_producer_id = min_producer_id}, request,
        now_ms));
    return last_token;
  }
  void commit() {
    while (!in_flight.empty()) {
      const Append append = std::move(in_flight.front());
      in_flight.erase(in_flight.begin());
      log.insert(log.end(), append.records.begin(), append.records.end());
      process_output(coordinator->on_committed(append.id, now_ms));
    }
  }
  void write_markers() {
    for (const Markers& requested_markers : std::exchange(markers, {}))
      process_output(coordinator->on_markers_written(requested_markers.transactional_id, requested_markers.producer,
                                                     requested_markers.partitions, now_ms));
    commit();
  }
  void advance_ms(int64_t ms) {
    now_ms += ms;
    while (coordinator->next_deadline() && *coordinator->next_deadline() <= now_ms)
      process_output(coordinator->tick(now_ms));
  }
  const TransactionResult& result_of(ReplyToken token) {
    EXPECT_TRUE(responses.contains(token)) << "no response yet";
    return std::get<TransactionResult>(responses.at(token));
  }
  TransactionResult submit(const Request& request, ProducerId new_producer_id = no_producer_id) {
    const ReplyToken token = send(request, new_producer_id);
    commit();
    return result_of(token);
  }
  ProducerIdAndEpoch init(std::string id = "id") {
    return submit(InitProducer{std::move(id), {.timeout_ms = 60'000}}, ProducerId(7)).producer;
  }
  ErrorCode add(ProducerIdAndEpoch producer, Partitions partitions = two_partitions) {
    return submit(AddPartitions{"id", producer, std::move(partitions), v2}).error;
  }
  TransactionState state() {
    const ReplyToken token = send(DescribeTransaction{"id"});
    return std::get<DescribeResult>(responses.at(token)).transaction.state;
  }
};

TEST(Coordinator, runs_a_transaction_to_completion) {
  World world;
  EXPECT_TRUE(world.submit(InitProducer{"id", {.timeout_ms = 60'000}}).needs_producer_id);
  const ProducerIdAndEpoch producer = world.init();
  EXPECT_EQ(producer, (ProducerIdAndEpoch{ProducerId(7), ProducerEpoch(0)}));
  EXPECT_EQ(world.add(producer), ErrorCode::none);
  const TransactionResult end_result = world.submit(EndTransaction{"id", {producer, true, v2}});
  EXPECT_EQ(end_result.error, ErrorCode::none) << "the response precedes the markers";
  EXPECT_EQ(end_result.producer.epoch, ProducerEpoch(1));
  ASSERT_THAT(world.markers, SizeIs(1));
  EXPECT_EQ(world.markers[0].partitions, two_partitions);
  EXPECT_EQ(world.markers[0].producer, end_result.producer);
  EXPECT_TRUE(world.markers[0].is_commit);
  EXPECT_EQ(world.state(), TransactionState::prepare_commit);
  world.write_markers();
  EXPECT_EQ(world.state(), TransactionState::complete_commit);
  EXPECT_THAT(world.log, SizeIs(4));
}

TEST(Coordinator, replaces_a_producer_id_once_after_a_power_loss) {
  for (const bool is_recovering_client : {false, true}) {
    World world;
    const ProducerIdAndEpoch old = world.init();
    if (!is_recovering_client) world.add(old);
    world.restart(true);
    InitProducer request{"id", {.timeout_ms = 60'000}};
    if (is_recovering_client)
      request.params.expected = old;
    else
      EXPECT_EQ(world.submit(request).error, ErrorCode::concurrent_transactions);
    world.write_markers();
    EXPECT_TRUE(world.submit(request).needs_producer_id);
    EXPECT_EQ(world.submit(request, ProducerId(8)).producer, (ProducerIdAndEpoch{ProducerId(8), ProducerEpoch(0)}));
    EXPECT_EQ(world.submit(request).producer,
              (ProducerIdAndEpoch{ProducerId(8), ProducerEpoch(is_recovering_client ? 0 : 1)}));
    EXPECT_EQ(world.add(old), ErrorCode::invalid_producer_id_mapping);
  }
}

TEST(Coordinator, remembers_a_power_loss_after_it_has_ended_the_interrupted_transaction) {
  for (const bool is_prepared : {false, true}) {
    World world;
    const ProducerIdAndEpoch old = world.init();
    world.add(old);
    if (is_prepared) world.submit(EndTransaction{"id", {old, true, v2}});
    world.restart(true);
    if (!is_prepared) world.advance_ms(120'000);
    world.commit();
    world.write_markers();
    ASSERT_EQ(world.state(), is_prepared ? TransactionState::complete_commit : TransactionState::complete_abort);
    world.restart();
    EXPECT_TRUE(world.submit(InitProducer{"id", {.timeout_ms = 60'000}}).needs_producer_id) << is_prepared;
  }
}

TEST(Coordinator, completes_only_after_the_last_marker) {
  World world;
  const ProducerIdAndEpoch producer = world.init();
  world.add(producer);
  const TransactionResult end_result = world.submit(EndTransaction{"id", {producer, false, v2}});
  world.process_output(world.coordinator->on_markers_written("id", end_result.producer, {{"t", 0}}, world.now_ms));
  EXPECT_THAT(world.in_flight, IsEmpty());
  world.process_output(world.coordinator->on_markers_written("id", producer, {{"t", 1}}, world.now_ms));
  EXPECT_THAT(world.in_flight, IsEmpty()) << "those were the markers of an earlier transaction";
  world.process_output(world.coordinator->on_markers_written("id", end_result.producer, {{"t", 1}}, world.now_ms));
  world.commit();
  EXPECT_EQ(world.state(), TransactionState::complete_abort);
}

TEST(Coordinator, resumes_writing_markers_after_a_restart) {
  World world;
  const ProducerIdAndEpoch producer = world.init();
  world.add(producer);
  world.submit(EndTransaction{"id", {producer, true, v2}});
  world.restart();
  ASSERT_THAT(world.markers, SizeIs(1));
  world.write_markers();
  EXPECT_EQ(world.state(), TransactionState::complete_commit);
}

// Records above the high watermark may still be lost in a leader change.
TEST(Coordinator, sends_no_markers_for_an_uncommitted_decision) {
  World world;
  const ProducerIdAndEpoch producer = world.init();
  world.add(producer);
  world.send(EndTransaction{"id", {producer, true, v2}});
  const TransactionRecord decision = world.in_flight.at(0).records.at(0);
  Coordinator loading(world.config, [] { return int16_t{2}; });
  for (const TransactionRecord& record : world.log) loading.replay(record.key, ByteView(*record.value));
  const AppendId uncommitted = loading.begin_uncommitted();
  loading.replay(decision.key, ByteView(*decision.value));
  EXPECT_THAT(loading.finish_loading(world.now_ms).markers, IsEmpty());
  const Output rejected = loading.step({.token = 1}, EndTransaction{"id", {producer, false, v2}}, world.now_ms);
  EXPECT_EQ(std::get<TransactionResult>(rejected.replies.at(0).response).error, ErrorCode::concurrent_transactions);
  EXPECT_THAT(loading.on_committed(uncommitted, world.now_ms).markers, SizeIs(1));
}

TEST(Coordinator, new_producer_aborts_the_old_producers_transaction) {
  World world;
  const ProducerIdAndEpoch old = world.init();
  world.add(old);
  const InitProducer init_request{"id", {.timeout_ms = 60'000}};
  EXPECT_EQ(world.submit(init_request).error, ErrorCode::concurrent_transactions);
  EXPECT_EQ(world.submit(init_request).error, ErrorCode::concurrent_transactions) << "the markers are not written";
  ASSERT_THAT(world.markers, SizeIs(1));
  EXPECT_FALSE(world.markers[0].is_commit);
  world.write_markers();
  EXPECT_EQ(world.submit(init_request).producer.epoch, ProducerEpoch(2));
  EXPECT_EQ(world.add(old), ErrorCode::producer_fenced);
}

TEST(Coordinator, fenced_producer_cannot_abort_its_successors_transaction) {
  World world;
  const ProducerIdAndEpoch old = world.init();
  const ProducerIdAndEpoch successor = world.submit(InitProducer{"id", {.timeout_ms = 60'000}}).producer;
  world.add(successor);
  EXPECT_EQ(world.submit(InitProducer{"id", {.timeout_ms = 60'000, .expected = old}}).error,
            ErrorCode::producer_fenced);
  EXPECT_EQ(world.state(), TransactionState::ongoing);
}

TEST(Coordinator, add_partitions_waits_for_the_previous_transaction_to_complete) {
  World world;
  const ProducerIdAndEpoch producer = world.init();
  world.add(producer);
  const ProducerIdAndEpoch next = world.submit(EndTransaction{"id", {producer, true, v2}}).producer;
  const ReplyToken first = world.send(AddPartitions{"id", next, {{"t", 0}}, v2});
  const ReplyToken second = world.send(AddPartitions{"id", next, {{"t", 1}}, v2});
  EXPECT_FALSE(world.responses.contains(first));
  const size_t records = world.log.size();
  world.write_markers();
  EXPECT_EQ(world.result_of(first).error, ErrorCode::none);
  EXPECT_EQ(world.result_of(second).error, ErrorCode::none);
  EXPECT_EQ(world.log.size(), records + 2) << "one record completes the previous transaction, and one starts the next";
  EXPECT_EQ(world.state(), TransactionState::ongoing);

  world.submit(EndTransaction{"id", {next, true, v2}});
  const ReplyToken late = world.send(AddPartitions{"id", {next.id, next.epoch + 1}, two_partitions, v2});
  world.advance_ms(99);
  EXPECT_FALSE(world.responses.contains(late));
  world.advance_ms(1);
  EXPECT_EQ(world.result_of(late).error, ErrorCode::concurrent_transactions);
}

TEST(Coordinator, fences_the_commit_of_a_producer_from_a_mirrors_source) {
  World world;
  world.init();
  const auto end = [&](const std::string& id, bool is_commit) {
    return world.submit(EndTransaction{id, {{ProducerId(99), ProducerEpoch(0)}, is_commit, v2}}).error;
  };
  EXPECT_EQ(end("unknown", true), ErrorCode::invalid_producer_id_mapping);
  world.min_producer_id = ProducerId(int64_t{1} << 32);
  EXPECT_EQ(end("unknown", true), ErrorCode::producer_fenced);
  EXPECT_EQ(end("id", true), ErrorCode::producer_fenced);
  EXPECT_EQ(end("unknown", false), ErrorCode::invalid_producer_id_mapping);
}

TEST(Coordinator, verifies_partitions) {
  World world;
  const ProducerIdAndEpoch producer = world.init();
  world.add(producer, {{"t", 0}});
  const TransactionResult outcome = world.submit(VerifyPartitions{"id", producer, {{"t", 0}, {"t", 2}}});
  EXPECT_EQ(outcome.unverified_partitions, (Partitions{{"t", 2}}));
  EXPECT_EQ(world.submit(VerifyPartitions{"other", producer, two_partitions}).error,
            ErrorCode::invalid_producer_id_mapping);
}

TEST(Coordinator, aborts_timed_out_transactions) {
  World world;
  const ProducerIdAndEpoch producer = world.init();
  world.add(producer);
  world.advance_ms(60'000);
  EXPECT_EQ(world.state(), TransactionState::ongoing);
  world.advance_ms(10'001);
  world.commit();
  world.write_markers();
  EXPECT_EQ(world.state(), TransactionState::complete_abort);
  EXPECT_EQ(world.add(producer), ErrorCode::producer_fenced);
  EXPECT_EQ(world.submit(EndTransaction{"id", {producer, false, v2}}).producer.epoch, ProducerEpoch(1));
}

TEST(Coordinator, aborts_a_transaction_that_began_on_a_clock_that_is_ahead) {
  World world;
  world.now_ms += 86'400'000;
  world.add(world.init());
  world.now_ms -= 86'400'000;
  world.restart();
  world.advance_ms(60'000);
  EXPECT_EQ(world.state(), TransactionState::ongoing);
  world.advance_ms(10'001);
  world.commit();
  EXPECT_EQ(world.state(), TransactionState::prepare_abort);
}

TEST(Coordinator, expires_idle_transactional_ids_but_not_ongoing_transactions) {
  World world({.expiration_ms = 10'000'000, .expiration_interval_ms = 1'000'000});
  world.init("idle");
  const ProducerIdAndEpoch producer =
      world.submit(InitProducer{"id", {.timeout_ms = INT32_MAX}}, ProducerId(8)).producer;
  world.add(producer);
  world.advance_ms(11'000'001);
  world.commit();
  EXPECT_EQ(world.submit(AddPartitions{"idle", {ProducerId(7), ProducerEpoch(0)}, two_partitions, v2}).error,
            ErrorCode::invalid_producer_id_mapping);
  EXPECT_EQ(world.state(), TransactionState::ongoing);
  world.restart();
  EXPECT_THAT(std::get<ListResult>(world.responses.at(world.send(ListTransactions{}))).transactions, SizeIs(1));
}

TEST(Coordinator, failed_append_changes_nothing) {
  World world;
  const ProducerIdAndEpoch producer = world.init();
  world.add(producer);
  const ReplyToken ending = world.send(EndTransaction{"id", {producer, true, v2}});
  const AppendId failed = std::exchange(world.in_flight, {}).at(0).id;
  world.process_output(world.coordinator->on_append_failed(failed, ErrorCode::kafka_storage_error, world.now_ms));
  EXPECT_EQ(world.result_of(ending).error, ErrorCode::not_coordinator);
  EXPECT_EQ(world.state(), TransactionState::ongoing);
  EXPECT_EQ(world.submit(EndTransaction{"id", {producer, true, v2}}).error, ErrorCode::none);

  // The coordinator retries the completion record itself, because no client will.
  world.process_output(
      world.coordinator->on_markers_written("id", world.markers.at(0).producer, two_partitions, world.now_ms));
  const AppendId last = std::exchange(world.in_flight, {}).at(0).id;
  world.process_output(world.coordinator->on_append_failed(last, ErrorCode::request_timed_out, world.now_ms));
  world.advance_ms(500);
  world.commit();
  EXPECT_EQ(world.state(), TransactionState::complete_commit);
}

TEST(Coordinator, timed_out_append_may_still_take_effect) {
  World world;
  const ReplyToken token = world.send(InitProducer{"id", {.timeout_ms = 60'000}}, ProducerId(7));
  world.process_output(world.coordinator->on_commit_timed_out(world.in_flight.at(0).id, world.now_ms));
  EXPECT_EQ(world.result_of(token).error, ErrorCode::coordinator_not_available);
  EXPECT_EQ(world.submit(InitProducer{"id", {.timeout_ms = 60'000}}, ProducerId(8)).error,
            ErrorCode::concurrent_transactions);
  EXPECT_EQ(world.init().epoch, ProducerEpoch(1));
}

TEST(Coordinator, unload_fails_all_pending_requests) {
  World world;
  const ProducerIdAndEpoch producer = world.init();
  const ReplyToken first = world.send(AddPartitions{"id", producer, two_partitions, v2});
  const ReplyToken second = world.send(AddPartitions{"id", producer, {{"u", 0}}, v2});
  world.process_output(world.coordinator->unload());
  EXPECT_EQ(world.result_of(first).error, ErrorCode::not_coordinator);
  EXPECT_EQ(world.result_of(second).error, ErrorCode::not_coordinator);
  EXPECT_EQ(world.submit(EndTransaction{"id", {producer, true, v2}}).error, ErrorCode::not_coordinator);
}

TEST(Coordinator, expires_long_ids_in_small_batches) {
  World world;
  for (int i = 0; i < 50; ++i) world.init(std::string(30'000, 'x') + std::to_string(i));
  world.advance_ms(world.config.expiration_ms);
  world.advance_ms(world.config.expiration_interval_ms);
  ASSERT_THAT(world.in_flight, SizeIs(1));
  EXPECT_THAT(world.in_flight[0].records, SizeIs(3));
  world.commit();
  EXPECT_THAT(std::get<ListResult>(world.responses.at(world.send(ListTransactions{}))).transactions, SizeIs(0));
}

TEST(Coordinator, expires_an_id_that_follows_many_active_ones) {
  World world({.expiration_ms = 10'000'000, .expiration_interval_ms = 1'000'000});
  world.init("last");
  world.advance_ms(9'500'000);
  for (int i = 0; i < 2500; ++i) world.init(std::to_string(i));
  world.advance_ms(1'000'000);
  for (int slice = 0; slice < 3; ++slice) world.advance_ms(1);
  ASSERT_THAT(world.in_flight, SizeIs(1));
  EXPECT_THAT(world.in_flight[0].records, SizeIs(1));
}

TEST(Coordinator, aborts_large_transactions_one_at_a_time) {
  World world;
  Partitions many;
  for (int32_t partition = 0; partition < 1000; ++partition) many.insert({"t", partition});
  for (const char* id : {"a", "b"}) world.submit(AddPartitions{id, world.init(id), many, v2});
  world.advance_ms(70'000);
  EXPECT_THAT(world.in_flight, SizeIs(1));
  world.advance_ms(100);
  EXPECT_THAT(world.in_flight, SizeIs(2));
}

}  // namespace
}  // namespace moldau::transactions
