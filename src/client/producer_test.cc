#include "client/producer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/scripted_broker_for_test.h"
#include "protocol/messages/init_producer_id_response.h"
#include "protocol/messages/produce_request.h"

namespace moldau::client {
namespace {

using protocol::ApiKey;
using protocol::ErrorCode;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// A broker with one single-partition topic. Like a real leader, it appends batches only in sequence order.
struct FakeBroker {
  std::vector<std::string> appended;       // the appended batches, each as "sequence:values"
  std::vector<ErrorCode> injected_errors;  // returned for the next Produce requests, without appending
  int responses_to_drop = 0;               // the next N requests append, then disconnect without responding
  bool stall_next_write = false;           // append, disconnect, and stall the client's next write
  ScriptedConnection* stalled_connection = nullptr;
  int produce_requests = 0;
  int32_t next_sequence = 0;
  int64_t end_offset = 0;

  void operator()(ScriptedConnection& connection, const ScriptedRequest& request) {
    switch (request.key) {
      case ApiKey::api_versions:
        return connection.respond(request, all_api_versions());
      case ApiKey::metadata:
        return connection.respond(request, single_topic_metadata(Uuid{1, 2}));
      case ApiKey::init_producer_id: {
        protocol::InitProducerIdResponse response;
        response.producer_id = 42;
        response.producer_epoch = 0;
        return connection.respond(request, response);
      }
      case ApiKey::produce:
        return produce(connection, request);
      default:
        return connection.close_from_broker();
    }
  }

  ErrorCode append(ByteView bytes) {
    const auto header = protocol::read_batch_header(bytes);
    if (!protocol::is_batch_crc_valid(bytes)) return ErrorCode::corrupt_message;
    if (header.has_producer_id()) {
      if (header.base_sequence < next_sequence) return ErrorCode::none;  // a duplicate
      // A leader accepts any sequence from an unknown producer.
      if (header.base_sequence > next_sequence && next_sequence > 0) return ErrorCode::out_of_order_sequence_number;
      next_sequence = header.last_sequence() + 1;
    }
    std::string text = fmt::format("{}:", header.base_sequence);
    protocol::RecordIterator records(bytes);
    while (const protocol::Record* record = *records.next()) text += as_text(*record->value);
    appended.push_back(text);
    end_offset += header.count;
    return ErrorCode::none;
  }

  void produce(ScriptedConnection& connection, const ScriptedRequest& request) {
    ++produce_requests;
    const auto decoded = decode<protocol::ProduceRequest>(request);
    const ByteView bytes = decoded.topic_data.at(0).partition_data.at(0).records.bytes;
    ErrorCode code = ErrorCode::none;
    if (!injected_errors.empty()) {
      code = injected_errors.front();
      injected_errors.erase(injected_errors.begin());
    }
    // Sequences equal offsets here, so a duplicate gets its original offset.
    const auto header = protocol::read_batch_header(bytes);
    const int64_t base_offset = header.has_producer_id() ? header.base_sequence : end_offset;
    if (code == ErrorCode::none) code = append(bytes);
    if (responses_to_drop > 0) {
      --responses_to_drop;
      return connection.close_from_broker();
    }
    if (std::exchange(stall_next_write, false)) {
      stalled_connection = &connection;
      connection.stall_write();
      return connection.close_from_broker();
    }
    protocol::ProduceResponse response;
    auto& topic = response.responses.emplace_back();
    topic.topic_id = Uuid{1, 2};
    auto& partition = topic.partition_responses.emplace_back();
    partition.error_code = code;
    partition.base_offset = code == ErrorCode::none ? base_offset : -1;
    if (decoded.acks != 0) connection.respond(request, response);
  }
};

struct Outcome {
  std::vector<std::string> lines;  // the offset or error name, in completion order
};

task<void> send_all(ScriptedEnvironment& environment, ProducerOptions options, std::vector<std::string> values,
                    Outcome& outcome) {
  ClusterOptions cluster_options;
  cluster_options.bootstrap = {{"script", 9092}};
  cluster_options.retry_backoff_ms = 1;
  Cluster cluster(environment, cluster_options);
  {
    Producer producer(cluster, options);
    for (const std::string& value : values) {
      auto queued = co_await producer.send(
          {.topic = "t", .partition = 0, .value = to_bytes(value)}, [&outcome](const auto& delivery) {
            outcome.lines.push_back(delivery ? std::to_string(delivery->offset)
                                             : std::string(protocol::error_name(delivery.error().code)));
          });
      if (!queued) outcome.lines.push_back("not queued: " + queued.error().message);
    }
    co_await producer.close();
    EXPECT_EQ(producer.pending_bytes(), 0U);
  }
  co_await cluster.close();
}

Outcome run(FakeBroker& broker, ProducerOptions options, std::vector<std::string> values) {
  Outcome outcome;
  ScriptedEnvironment environment(
      [&broker](ScriptedConnection& connection, const ScriptedRequest& request) { broker(connection, request); });
  environment.run([&] { return send_all(environment, options, values, outcome); });
  return outcome;
}

// Puts each record in its own batch.
ProducerOptions one_record_per_batch() { return {.batch_max_bytes = 1, .linger_ms = 0}; }

TEST(Producer, assigns_sequences_and_reports_each_record_offset) {
  FakeBroker broker;
  EXPECT_THAT(run(broker, one_record_per_batch(), {"a", "b", "c"}).lines, ElementsAre("0", "1", "2"));
  EXPECT_THAT(broker.appended, ElementsAre("0:a", "1:b", "2:c"));
}

TEST(Producer, batches_records_sent_within_linger) {
  FakeBroker broker;
  EXPECT_THAT(run(broker, {.codec = protocol::Codec::lz4, .linger_ms = 1000}, {"a", "b", "c"}).lines,
              ElementsAre("0", "1", "2"));
  EXPECT_THAT(broker.appended, ElementsAre("0:abc"));
}

TEST(Producer, keeps_order_and_sequences_when_in_flight_batch_is_retried) {
  FakeBroker broker;
  broker.injected_errors = {ErrorCode::none, ErrorCode::not_leader_or_follower};
  EXPECT_THAT(run(broker, one_record_per_batch(), {"a", "b", "c", "d", "e", "f", "g"}).lines,
              ElementsAre("0", "1", "2", "3", "4", "5", "6"));
  EXPECT_THAT(broker.appended, ElementsAre("0:a", "1:b", "2:c", "3:d", "4:e", "5:f", "6:g"));
}

TEST(Producer, sends_first_batch_alone_until_acknowledged) {
  FakeBroker broker;
  broker.injected_errors = {ErrorCode::not_leader_or_follower};
  EXPECT_THAT(run(broker, one_record_per_batch(), {"a", "b", "c"}).lines, ElementsAre("0", "1", "2"));
  EXPECT_THAT(broker.appended, ElementsAre("0:a", "1:b", "2:c"));
}

TEST(Producer, does_not_duplicate_batch_after_lost_response) {
  FakeBroker broker;
  broker.responses_to_drop = 1;
  EXPECT_THAT(run(broker, one_record_per_batch(), {"a", "b"}).lines, ElementsAre("0", "1"));
  EXPECT_THAT(broker.appended, ElementsAre("0:a", "1:b"));
  EXPECT_GE(broker.produce_requests, 3);
}

TEST(Producer, continues_after_rejected_batch_without_sequence_gap) {
  FakeBroker broker;
  broker.injected_errors = {ErrorCode::message_too_large};
  EXPECT_THAT(run(broker, one_record_per_batch(), {"a", "b", "c"}).lines, ElementsAre("MESSAGE_TOO_LARGE", "0", "1"));
  EXPECT_THAT(broker.appended, ElementsAre("0:b", "1:c"));
}

TEST(Producer, fails_permanently_when_batch_outcome_stays_unknown) {
  FakeBroker broker;
  broker.responses_to_drop = 1000;
  ProducerOptions options = one_record_per_batch();
  options.delivery_timeout_ms = 50;
  const auto lines = run(broker, options, {"a", "b"}).lines;
  ASSERT_EQ(lines.size(), 2U);
  EXPECT_THAT(lines, ElementsAre("NONE", "NONE")) << "a connection error, not a broker error";
}

// The first batch is appended, its response is lost, and its retry is rejected. If the next batch reused that sequence,
// the leader would acknowledge it as a duplicate without appending it.
TEST(Producer, does_not_reuse_sequence_of_batch_rejected_after_lost_response) {
  FakeBroker broker{.injected_errors = {ErrorCode::none, ErrorCode::message_too_large}, .responses_to_drop = 1};
  EXPECT_THAT(run(broker, one_record_per_batch(), {"a", "b"}).lines,
              ElementsAre("MESSAGE_TOO_LARGE", "MESSAGE_TOO_LARGE"));
  EXPECT_THAT(broker.appended, ElementsAre("0:a"));
}

TEST(Producer, expects_no_response_with_acks_zero) {
  FakeBroker broker;
  ProducerOptions options = one_record_per_batch();
  options.acks = 0;
  options.idempotent = false;
  EXPECT_THAT(run(broker, options, {"a", "b"}).lines, ElementsAre("-1", "-1"));
  EXPECT_THAT(broker.appended, ElementsAre("-1:a", "-1:b"));
}

// The second batch is appended, but the connection is lost before the response. The socket write for that batch stalls,
// so the producer does not notice the failure until the third batch has been sent on a new connection and acknowledged.
task<void> lose_response(ScriptedEnvironment& environment, FakeBroker& broker, Outcome& outcome) {
  ClusterOptions cluster_options;
  cluster_options.bootstrap = {{"script", 9092}};
  cluster_options.retry_backoff_ms = 1;
  Cluster cluster(environment, cluster_options);
  Producer producer(cluster, one_record_per_batch());
  const auto record_delivery = [&outcome](const auto& delivery) {
    outcome.lines.push_back(delivery ? std::to_string(delivery->offset) : delivery.error().message);
  };
  EXPECT_TRUE(co_await producer.send({.topic = "t", .partition = 0, .value = to_bytes("a")}, record_delivery));
  while (outcome.lines.empty()) co_await runtime::yield();
  broker.stall_next_write = true;
  EXPECT_TRUE(co_await producer.send({.topic = "t", .partition = 0, .value = to_bytes("b")}, record_delivery));
  while (broker.stalled_connection == nullptr) co_await runtime::yield();
  EXPECT_TRUE(co_await producer.send({.topic = "t", .partition = 0, .value = to_bytes("c")}, record_delivery));
  while (outcome.lines.size() == 1) co_await runtime::yield();
  broker.stalled_connection->release_write();
  EXPECT_TRUE(co_await producer.send({.topic = "t", .partition = 0, .value = to_bytes("d")}, record_delivery));
  co_await producer.close();
  co_await cluster.close();
}

TEST(Producer, does_not_rewind_sequence_when_later_batch_is_acknowledged_first) {
  FakeBroker broker;
  Outcome outcome;
  ScriptedEnvironment environment(
      [&broker](ScriptedConnection& connection, const ScriptedRequest& request) { broker(connection, request); });
  environment.run([&] { return lose_response(environment, broker, outcome); });
  EXPECT_THAT(outcome.lines, ElementsAre("0", "2", "3", "1"));
  EXPECT_THAT(broker.appended, ElementsAre("0:a", "1:b", "2:c", "3:d"));
}

TEST(Producer, rejects_nonexistent_partition) {
  FakeBroker broker;
  Outcome outcome;
  ScriptedEnvironment environment(
      [&broker](ScriptedConnection& connection, const ScriptedRequest& request) { broker(connection, request); });
  environment.run([&]() -> task<void> {
    return [](ScriptedEnvironment& world, Outcome& send_outcome) -> task<void> {
      Cluster cluster(world, {.bootstrap = {{"script", 9092}}});
      Producer producer(cluster, {});
      auto queued = co_await producer.send({.topic = "t", .partition = 5, .value = to_bytes("x")});
      send_outcome.lines.push_back(queued ? "queued" : queued.error().message);
      co_await producer.close();
      co_await cluster.close();
    }(environment, outcome);
  });
  EXPECT_THAT(outcome.lines, ElementsAre(HasSubstr("topic t has no partition 5, only 0 to 0")));
}

}  // namespace
}  // namespace moldau::client
