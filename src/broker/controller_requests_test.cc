// Tests this node's controller with a remote broker.
#include "controller/local_node.h"
#include "protocol/messages/default_principal_data.h"
#include "protocol/messages/envelope_request.h"
#include "protocol/messages/envelope_response.h"
#include "quorum/observer_for_test.h"
#include "replicas/directories/log_directories_for_test.h"

namespace moldau::broker {
namespace {

using protocol::ErrorCode;
using quorum::connect_to_controller;
using runtime::task;
using server::TestBroker;

const metadata::MetadataImage& image_of(TestBroker& node) { return *node.broker().replicas.first_shard().image; }

task<protocol::BrokerRegistrationResponse> register_broker(TestBroker& connection, Uuid incarnation) {
  controller::LocalNode node;
  node.node_id = 2;
  node.cluster_id = connection.broker().cluster_id;
  node.incarnation_id = incarnation;
  node.endpoints = {{"PLAINTEXT", "10.0.0.2", 9092, 0}};
  node.log_dirs = {{2, 2}};
  co_return co_await connection.send<protocol::BrokerRegistrationResponse>(controller::broker_registration(node, -1));
}

task<protocol::BrokerHeartbeatResponse> heartbeat(TestBroker& connection, int64_t epoch) {
  protocol::BrokerHeartbeatRequest request;
  request.broker_id = 2;
  request.broker_epoch = epoch;
  request.current_metadata_offset = epoch;
  co_return co_await connection.send<protocol::BrokerHeartbeatResponse>(std::move(request));
}

task<void> heartbeat_then_stop(TestBroker& node) {
  TestBroker connection = connect_to_controller(node);
  const int64_t epoch = (co_await register_broker(connection, {1, 1})).broker_epoch;
  EXPECT_GT(epoch, 0);
  EXPECT_FALSE((co_await heartbeat(connection, epoch)).is_fenced);
  EXPECT_EQ((co_await register_broker(connection, {1, 2})).error_code, ErrorCode::duplicate_broker_registration);
  EXPECT_EQ((co_await heartbeat(connection, epoch - 1)).error_code, ErrorCode::stale_broker_epoch);

  protocol::AllocateProducerIdsRequest allocate_request;
  allocate_request.broker_id = 2;
  allocate_request.broker_epoch = epoch;
  EXPECT_EQ((co_await connection.send<protocol::AllocateProducerIdsResponse>(allocate_request)).producer_id_len, 1000);

  for (int i = 0; i < 10; ++i) {
    co_await runtime::sleep_ms(2000);
    EXPECT_FALSE((co_await heartbeat(connection, epoch)).is_fenced);
  }
  co_await runtime::sleep_ms(8000);
  EXPECT_FALSE(image_of(node).find_broker(2)->fenced);
  co_await runtime::sleep_ms(3000);
  EXPECT_TRUE(image_of(node).find_broker(2)->fenced);
  EXPECT_FALSE(image_of(node).find_broker(1)->fenced) << "the local broker must stay unfenced";
}

TEST(RemoteBroker, is_fenced_when_heartbeats_stop) { server::with_broker(heartbeat_then_stop); }

protocol::CreateTopicsRequest single_topic_request(const std::string& topic, int32_t partitions) {
  protocol::CreateTopicsRequest request;
  request.topics.push_back({topic, partitions, 1, {}, {}, {}});
  return request;
}

int count_open_partitions(TestBroker& node, const std::string& topic, int32_t partitions) {
  int count = 0;
  for (int32_t i = 0; i < partitions; ++i) count += replicas::find(node, topic, i) == nullptr ? 0 : 1;
  return count;
}

task<void> create_via_controller_listener(TestBroker& node) {
  (void)co_await node.send<protocol::CreateTopicsResponse>(single_topic_request("clients", 50));
  EXPECT_EQ(count_open_partitions(node, "clients", 50), 50);
  TestBroker connection = connect_to_controller(node);
  const auto response = co_await connection.send<protocol::CreateTopicsResponse>(single_topic_request("nodes", 50));
  EXPECT_EQ(response.topics.at(0).error_code, ErrorCode::none);
  EXPECT_LT(count_open_partitions(node, "nodes", 50), 50);
}

TEST(RemoteBroker, response_does_not_wait_for_local_logs_to_open) {
  server::with_broker(create_via_controller_listener);
}

// A request frame without the size prefix, as Apache Kafka brokers embed it in an Envelope.
template <class Request>
Bytes frame_of(const Request& request, int16_t version) {
  protocol::Writer writer;
  writer.int16(static_cast<int16_t>(Request::api_key));
  writer.int16(version);
  writer.int32(99);
  writer.nullable_string(std::string("client"), false, true);
  writer.unsigned_varint(0);
  protocol::encode(writer, request, version);
  return writer.take();
}

protocol::EnvelopeRequest envelope_with(Bytes request) {
  protocol::EnvelopeRequest envelope;
  envelope.request_data = std::move(request);
  protocol::Writer principal;
  principal.int16(0);
  protocol::encode(principal, protocol::DefaultPrincipalData{"User", "alice", false, {}}, 0);
  envelope.request_principal = principal.take();
  envelope.client_host_address = Bytes{std::byte{10}, std::byte{0}, std::byte{1}, std::byte{7}};
  return envelope;
}

task<void> forward(TestBroker& node) {
  TestBroker connection = connect_to_controller(node);
  constexpr int16_t version = 7;
  const auto response = co_await connection.send<protocol::EnvelopeResponse>(
      envelope_with(frame_of(single_topic_request("t", 1), version)));
  EXPECT_EQ(response.error_code, ErrorCode::none);
  protocol::Reader reader(*response.response_data);
  EXPECT_EQ(reader.int32(), 99);
  reader.unsigned_varint();
  const auto create_response = protocol::decode<protocol::CreateTopicsResponse>(reader, version);
  EXPECT_TRUE(create_response && create_response->topics.at(0).error_code == ErrorCode::none);

  // An Envelope may contain only forwardable APIs.
  auto invalid_envelope = envelope_with(frame_of(protocol::FetchRequest{}, 13));
  EXPECT_EQ((co_await connection.send<protocol::EnvelopeResponse>(invalid_envelope)).error_code,
            ErrorCode::invalid_request);
  Bytes unsupported_version_frame = frame_of(single_topic_request("t", 1), version);
  store_be<int16_t>(unsupported_version_frame.data() + sizeof(int16_t), 99);
  invalid_envelope = envelope_with(std::move(unsupported_version_frame));
  EXPECT_EQ((co_await connection.send<protocol::EnvelopeResponse>(invalid_envelope)).error_code,
            ErrorCode::unsupported_version);
  invalid_envelope.request_principal = Bytes{};
  EXPECT_EQ((co_await connection.send<protocol::EnvelopeResponse>(invalid_envelope)).error_code,
            ErrorCode::principal_deserialization_failure);
}

TEST(Envelope, serves_a_request_forwarded_by_an_apache_kafka_broker) { server::with_broker(forward); }

}  // namespace
}  // namespace moldau::broker
