// Transactions in which this node leads participating partitions and another broker is the coordinator.
#include "broker/last_stable_offset_for_test.h"
#include "client/scripted_broker_for_test.h"
#include "controller/local_node.h"
#include "protocol/batch_builder.h"
#include "protocol/messages/add_partitions_to_txn_request.h"
#include "protocol/messages/add_partitions_to_txn_response.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/end_txn_request.h"
#include "protocol/messages/end_txn_response.h"
#include "protocol/messages/find_coordinator_request.h"
#include "protocol/messages/find_coordinator_response.h"
#include "protocol/messages/init_producer_id_request.h"
#include "protocol/messages/init_producer_id_response.h"
#include "protocol/messages/offset_fetch_request.h"
#include "protocol/messages/offset_fetch_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "protocol/messages/txn_offset_commit_request.h"
#include "protocol/messages/txn_offset_commit_response.h"
#include "protocol/messages/write_txn_markers_request.h"
#include "protocol/messages/write_txn_markers_response.h"
#include "server/node_for_test.h"

namespace moldau::broker {

using namespace server;

namespace {

using namespace protocol;
using runtime::task;

constexpr int64_t producer = 5;
constexpr int64_t time_ms = 1'750'000'000'000;

// A fake transaction coordinator on broker 2 that handles only the requests of partition leaders.
struct FakeTxnCoordinator {
  ErrorCode error = ErrorCode::none;
  int requests = 0;
  int64_t delay_ms = 0;  // delays every response except the first

  Bytes handle(ByteView frame) {
    Reader reader(frame);
    const auto key = static_cast<ApiKey>(reader.int16());
    const int16_t version = reader.int16();
    const int32_t correlation_id = reader.int32();
    (void)reader.nullable_string(false, true);
    reader.unsigned_varint();
    Writer writer;
    writer.int32(0);
    writer.int32(correlation_id);
    if (key == ApiKey::api_versions) {
      encode(writer, client::all_api_versions(), version);
    } else {
      EXPECT_EQ(key, ApiKey::add_partitions_to_txn);
      ++requests;
      writer.unsigned_varint(0);
      encode(writer, make_response(*decode<AddPartitionsToTxnRequest>(reader, version)), version);
    }
    writer.patch_int32(0, static_cast<int32_t>(writer.size() - 4));
    return writer.take();
  }
  AddPartitionsToTxnResponse make_response(const AddPartitionsToTxnRequest& request) const {
    AddPartitionsToTxnResponse response;
    for (const auto& transaction : request.transactions) {
      auto& result = response.results_by_transaction.emplace_back();
      result.transactional_id = transaction.transactional_id;
      for (const auto& topic : transaction.topics) {
        auto& topic_result = result.topic_results.emplace_back();
        topic_result.name = topic.name;
        for (const int32_t partition : topic.partitions)
          topic_result.results_by_partition.push_back({.partition_index = partition, .partition_error_code = error});
      }
    }
    return response;
  }
};

task<void> serve(std::unique_ptr<runtime::Connection> connection, FakeTxnCoordinator& coordinator) {
  Bytes input, chunk(4096);
  while (true) {
    const auto count = co_await connection->read(chunk);
    if (!count || *count == 0) break;
    input.insert(input.end(), chunk.begin(), chunk.begin() + static_cast<ptrdiff_t>(*count));
    while (input.size() >= 4 && input.size() >= 4 + static_cast<size_t>(load_be<int32_t>(input.data()))) {
      const size_t end = 4 + static_cast<size_t>(load_be<int32_t>(input.data()));
      const Bytes response = coordinator.handle(ByteView(input).first(end).subspan(4));
      input.erase(input.begin(), input.begin() + static_cast<ptrdiff_t>(end));
      const runtime::OutputPart part{.bytes = response};
      if (coordinator.requests > 1) co_await runtime::sleep_ms(coordinator.delay_ms);
      if (!co_await connection->write({&part, 1})) break;
    }
  }
  connection->close();
}

task<void> run_fake_coordinator(runtime::Environment& environment, FakeTxnCoordinator& coordinator, const bool& done) {
  runtime::Scope connections;
  const auto listener = environment.network().listen(
      {"10.0.0.2", 9092}, [&](auto connection) { connections.spawn(serve(std::move(connection), coordinator)); });
  EXPECT_TRUE(listener);
  while (!done) co_await runtime::sleep_ms(10);
  (*listener)->close();
  co_await connections.join();
}

task<void> register_coordinator(Broker& broker) {
  controller::LocalNode node;
  node.node_id = 2;
  node.cluster_id = broker.cluster_id;
  node.incarnation_id = {2, 2};
  node.endpoints = {{"PLAINTEXT", "10.0.0.2", 9092, 0}};
  node.log_dirs = {{2, 3}};
  const auto registration =
      co_await broker.controller.send(security::Authorized::as_node(), controller::broker_registration(node, -1), 4);
  EXPECT_EQ(registration.error_code, ErrorCode::none);
  BrokerHeartbeatRequest heartbeat;
  heartbeat.broker_id = 2;
  heartbeat.broker_epoch = registration.broker_epoch;
  heartbeat.current_metadata_offset = broker.replicas.first_shard().image->offset.value();
  const auto heartbeat_response = co_await broker.controller.send(security::Authorized::as_node(), heartbeat, 1);
  EXPECT_FALSE(heartbeat_response.is_fenced);
}

// Creates a topic with replication factor 1 and the given partition leaders.
task<void> create_topic_with_leaders(TestBroker& broker, std::string name, std::vector<int32_t> leaders) {
  CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = std::move(name);
  topic.num_partitions = topic.replication_factor = -1;
  for (size_t i = 0; i < leaders.size(); ++i)
    topic.assignments.push_back({.partition_index = static_cast<int32_t>(i), .broker_ids = {leaders[i]}});
  const auto response = co_await broker.send<CreateTopicsResponse>(request);
  EXPECT_EQ(response.topics.at(0).error_code, ErrorCode::none) << response.topics.at(0).error_message.value_or("");
}

task<void> run_with_topics(TestBroker& broker, const Scenario& scenario) {
  co_await register_coordinator(broker.broker());
  co_await create_topic_with_leaders(broker, "__transaction_state", {2});
  co_await create_topic_with_leaders(broker, "__consumer_offsets", {1});
  co_await create_topic_with_leaders(broker, "t", {1, 1, 2});
  co_await scenario(broker);
}

void with_coordinator(FakeTxnCoordinator& coordinator, const Scenario& scenario, uint64_t seed = 1,
                      int64_t disk_latency_us = 0) {
  runtime::simulated::World world(seed);
  runtime::simulated::Node& server = world.add_node("10.0.0.1", 2);
  runtime::simulated::Node& other = world.add_node("10.0.0.2", 1);
  if (disk_latency_us > 0) server.disk_faults.max_latency_us = disk_latency_us;
  bool done = false;
  world.boot(other,
             [&](runtime::Environment& environment) { return run_fake_coordinator(environment, coordinator, done); });
  const Scenario full_scenario = [&](TestBroker& broker) { return run_with_topics(broker, scenario); };
  world.boot(server, [&](runtime::Environment& environment) {
    return run_scenario(environment, full_scenario, test_config(), done);
  });
  EXPECT_TRUE(world.run_until([&] { return done; }, 60'000'000)) << "the scenario did not finish";
}

// Sends one batch to each of the partitions.
task<std::vector<ErrorCode>> produce(TestBroker& broker, std::vector<int32_t> partitions, int32_t sequence,
                                     int16_t version = 11, int16_t epoch = 0) {
  BatchBuilder builder({.producer_id = ProducerId(producer),
                        .producer_epoch = ProducerEpoch(epoch),
                        .base_sequence = sequence,
                        .is_transactional = true});
  builder.append(time_ms, std::nullopt, as_bytes("value"));
  const Bytes batch = builder.finish();
  ProduceRequest request;
  request.transactional_id = "tx";
  request.acks = -1;
  request.timeout_ms = 1000;
  auto& topic = request.topic_data.emplace_back();
  topic.name = "t";
  for (const int32_t partition : partitions) {
    auto& data = topic.partition_data.emplace_back();
    data.index = partition;
    data.records = Records(batch);
  }
  std::vector<ErrorCode> errors;
  const auto response = co_await broker.send<ProduceResponse>(request, version);
  for (const auto& partition : response.responses.at(0).partition_responses) errors.push_back(partition.error_code);
  co_return errors;
}

task<ErrorCode> end_transaction(TestBroker& broker, std::string topic, int32_t partition, bool is_commit,
                                int32_t coordinator_epoch = 0, int16_t epoch = 0) {
  WriteTxnMarkersRequest request;
  auto& marker = request.markers.emplace_back();
  marker.producer_id = producer;
  marker.producer_epoch = epoch;
  marker.transaction_result = is_commit;
  marker.coordinator_epoch = coordinator_epoch;
  auto& marker_topic = marker.topics.emplace_back();
  marker_topic.name = std::move(topic);
  marker_topic.partition_indexes = {partition};
  const auto response = co_await broker.send<WriteTxnMarkersResponse>(request);
  EXPECT_EQ(response.markers.at(0).producer_id, producer);
  co_return response.markers.at(0).topics.at(0).partitions.at(0).error_code;
}

using Errors = std::vector<ErrorCode>;

task<void> markers_scenario(TestBroker& broker) {
  EXPECT_EQ(co_await produce(broker, {0}, 0), Errors{ErrorCode::none});
  EXPECT_EQ(co_await fetch_last_stable_offset(broker, "t", 0), 0);
  EXPECT_EQ(co_await end_transaction(broker, "t", 0, true), ErrorCode::none);
  EXPECT_EQ(co_await fetch_last_stable_offset(broker, "t", 0), 2)
      << "the last stable offset is past the record and the marker";
  EXPECT_EQ(co_await end_transaction(broker, "t", 0, true), ErrorCode::none) << "the coordinator may retry";

  EXPECT_EQ(co_await end_transaction(broker, "t", 0, true, -1), ErrorCode::transaction_coordinator_fenced);
  EXPECT_EQ(co_await end_transaction(broker, "t", 0, true, 0, -1), ErrorCode::invalid_producer_epoch);
  EXPECT_EQ(co_await end_transaction(broker, "t", 0, true, 1), ErrorCode::not_leader_or_follower)
      << "an unknown epoch would fence the real coordinator";
  EXPECT_EQ(co_await end_transaction(broker, "t", 2, true), ErrorCode::unknown_topic_or_partition)
      << "no local replica";
  EXPECT_EQ(co_await end_transaction(broker, "t", 9, true), ErrorCode::unknown_topic_or_partition);
  EXPECT_EQ(co_await end_transaction(broker, "none", 0, true), ErrorCode::unknown_topic_or_partition);
}

task<void> repeated_markers_scenario(TestBroker& broker) {
  WriteTxnMarkersRequest request;
  for (const int32_t partition : {0, 1, 9}) {
    auto& marker = request.markers.emplace_back();
    marker.producer_id = producer;
    marker.topics.push_back({"t", {partition}});
  }
  const auto response = co_await broker.send<WriteTxnMarkersResponse>(request);
  EXPECT_EQ(response.markers.size(), 1) << "an Apache Kafka coordinator reads only one entry per producer";
  Errors errors;
  for (const auto& topic : response.markers.at(0).topics) errors.push_back(topic.partitions.at(0).error_code);
  EXPECT_EQ(errors, (Errors{ErrorCode::none, ErrorCode::none, ErrorCode::unknown_topic_or_partition}));
}
TEST(Transactions, write_txn_markers_response_has_one_entry_per_producer) {
  FakeTxnCoordinator coordinator;
  with_coordinator(coordinator, repeated_markers_scenario);
}

TEST(Transactions, last_stable_offset_advances_with_the_marker) {
  FakeTxnCoordinator coordinator;
  with_coordinator(coordinator, markers_scenario);
}

task<void> verification_scenario(TestBroker& broker, FakeTxnCoordinator& coordinator) {
  EXPECT_EQ(co_await produce(broker, {0}, 0), Errors{ErrorCode::none});
  EXPECT_EQ(coordinator.requests, 1);
  EXPECT_EQ(co_await produce(broker, {0}, 1), Errors{ErrorCode::none});
  EXPECT_EQ(coordinator.requests, 1) << "the transaction is already ongoing in this partition";
  EXPECT_EQ(co_await end_transaction(broker, "t", 0, false), ErrorCode::none);

  coordinator.error = ErrorCode::transaction_abortable;
  EXPECT_EQ(co_await produce(broker, {0, 1}, 2, 11), Errors(2, ErrorCode::transaction_abortable));
  EXPECT_EQ(co_await produce(broker, {0}, 2, 10), Errors{ErrorCode::invalid_txn_state});
  coordinator.error = ErrorCode::concurrent_transactions;
  EXPECT_EQ(co_await produce(broker, {0}, 2, 11), Errors{ErrorCode::not_enough_replicas});
  EXPECT_EQ(co_await produce(broker, {0}, 2, 12), Errors{ErrorCode::concurrent_transactions});
  EXPECT_EQ(co_await fetch_last_stable_offset(broker, "t", 0), 3) << "a rejected batch was appended";
}
TEST(Transactions, first_transactional_batch_in_a_partition_is_verified) {
  FakeTxnCoordinator coordinator;
  with_coordinator(coordinator, [&](TestBroker& broker) { return verification_scenario(broker, coordinator); });
}

task<void> pipeline_scenario(TestBroker& broker) {
  constexpr int32_t in_flight = 5;
  std::vector<Errors> errors(in_flight);
  const auto send = [&](int32_t sequence) -> task<void> {
    errors[static_cast<size_t>(sequence)] = co_await produce(broker, {0}, sequence);
  };
  runtime::Scope requests;
  for (int32_t sequence = 0; sequence < in_flight; ++sequence) {
    requests.spawn(send(sequence));
    co_await runtime::sleep_ms(2);
  }
  co_await requests.join();
  EXPECT_EQ(errors, std::vector<Errors>(in_flight, Errors{ErrorCode::none}));
}
// A batch that arrives while the transaction's first batch is being written still needs verification by the
// coordinator. A batch that arrives after that write needs none, so it could overtake the batch that is being verified.
TEST(Transactions, later_batches_do_not_overtake_a_batch_awaiting_verification) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    FakeTxnCoordinator coordinator{.delay_ms = 20};
    with_coordinator(coordinator, pipeline_scenario, seed, 5000);
  }
}

task<ErrorCode> commit_offset(TestBroker& broker, int64_t offset) {
  TxnOffsetCommitRequest request;
  request.transactional_id = "tx";
  request.group_id = "g";
  request.producer_id = producer;
  request.producer_epoch = 0;
  auto& topic = request.topics.emplace_back();
  topic.name = "t";
  topic.partitions.emplace_back().committed_offset = offset;
  const auto response = co_await broker.send<TxnOffsetCommitResponse>(request, 4);
  co_return response.topics.at(0).partitions.at(0).error_code;
}

task<OffsetFetchResponse::OffsetFetchResponsePartitions> fetch_offset(TestBroker& broker) {
  OffsetFetchRequest request;
  request.require_stable = true;
  auto& group = request.groups.emplace_back();
  group.group_id = "g";
  auto& topic = group.topics.emplace().emplace_back();
  topic.name = "t";
  topic.partition_indexes = {0};
  const auto response = co_await broker.send<OffsetFetchResponse>(request, 9);
  co_return response.groups.at(0).topics.at(0).partitions.at(0);
}

task<void> offsets_scenario(TestBroker& broker) {
  EXPECT_EQ(co_await commit_offset(broker, 7), ErrorCode::none);
  EXPECT_EQ((co_await fetch_offset(broker)).error_code, ErrorCode::unstable_offset_commit);
  EXPECT_EQ(co_await end_transaction(broker, "__consumer_offsets", 0, true), ErrorCode::none);
  EXPECT_EQ((co_await fetch_offset(broker)).committed_offset, 7);
  EXPECT_EQ(co_await commit_offset(broker, 8), ErrorCode::none);
  EXPECT_EQ(co_await end_transaction(broker, "__consumer_offsets", 0, false), ErrorCode::none);
  EXPECT_EQ((co_await fetch_offset(broker)).committed_offset, 7);
  EXPECT_EQ(co_await end_transaction(broker, "__consumer_offsets", 0, false, -1),
            ErrorCode::transaction_coordinator_fenced);
  EXPECT_EQ((co_await fetch_offset(broker)).committed_offset, 7);
}
TEST(Transactions, transactional_offsets_take_effect_with_the_commit_marker) {
  FakeTxnCoordinator coordinator;
  with_coordinator(coordinator, offsets_scenario);
  EXPECT_EQ(coordinator.requests, 2);
}

// This node coordinates a transaction that includes a partition led by broker 2. Broker 2 is not running, so the marker
// cannot be written.
task<void> unwritable_marker_scenario(TestBroker& broker) {
  co_await register_coordinator(broker.broker());
  co_await create_topic_with_leaders(broker, "__transaction_state", {1});
  co_await create_topic_with_leaders(broker, "t", {2});
  InitProducerIdRequest init;
  init.transactional_id = "tx";
  init.transaction_timeout_ms = 60'000;
  InitProducerIdResponse init_response;
  do {
    co_await runtime::sleep_ms(20);
    init_response = co_await broker.send<InitProducerIdResponse>(init, 5);
  } while (init_response.error_code != ErrorCode::none);
  AddPartitionsToTxnRequest add;
  add.v3_and_below_transactional_id = "tx";
  add.v3_and_below_producer_id = init_response.producer_id;
  add.v3_and_below_producer_epoch = init_response.producer_epoch;
  add.v3_and_below_topics = {{"t", {0}}};
  (void)co_await broker.send<AddPartitionsToTxnResponse>(add, 3);
  EndTxnRequest end;
  end.transactional_id = "tx";
  end.producer_id = init_response.producer_id;
  end.producer_epoch = init_response.producer_epoch;
  end.committed = true;
  EXPECT_EQ((co_await broker.send<EndTxnResponse>(end, 4)).error_code, ErrorCode::none);
  co_await runtime::sleep_ms(200);
}
TEST(Transactions, node_shuts_down_while_markers_cannot_be_written) {
  runtime::simulated::World world(1);
  runtime::simulated::Node& server = world.add_node("10.0.0.1", 2);
  world.add_node("10.0.0.2", 1);
  bool done = false;
  const Scenario scenario = unwritable_marker_scenario;
  world.boot(server, [&](runtime::Environment& environment) {
    return run_scenario(environment, scenario, test_config(), done);
  });
  EXPECT_TRUE(world.run_until([&] { return done; }, 60'000'000)) << "the scenario did not finish";
}

task<void> find_coordinator_scenario(TestBroker& broker) {
  FindCoordinatorRequest request;
  request.key_type = 1;
  request.coordinator_keys = {"tx"};
  const auto txn_response = co_await broker.send<FindCoordinatorResponse>(request);
  EXPECT_EQ(txn_response.coordinators.at(0).node_id, 2);
  EXPECT_EQ(txn_response.coordinators.at(0).host, "10.0.0.2");
  request.key_type = 0;
  const auto group_response = co_await broker.send<FindCoordinatorResponse>(request);
  EXPECT_EQ(group_response.coordinators.at(0).node_id, 1);
  EXPECT_EQ(group_response.coordinators.at(0).host, "10.0.0.1");
}
TEST(Transactions, find_coordinator_returns_transaction_and_group_coordinators) {
  FakeTxnCoordinator coordinator;
  with_coordinator(coordinator, find_coordinator_scenario);
}

}  // namespace
}  // namespace moldau::broker
