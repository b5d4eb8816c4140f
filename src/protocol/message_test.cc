// Tests the aspects of generated messages that the golden vectors cannot cover: invalid input, memory use and the C++
// API.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "protocol/api_table.h"
#include "protocol/error_code.h"
#include "protocol/messages/api_versions_response.h"
#include "protocol/messages/delete_topics_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/messages/metadata_request.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "protocol/messages/request_header.h"
#include "protocol/reader.h"
#include "protocol/writer.h"

namespace moldau::protocol {
namespace {

using Reason = DecodeError::Reason;

ProduceRequest two_partitions(ByteView records) {
  ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = 30000;
  auto& topic = request.topic_data.emplace_back();
  topic.name = "orders";
  topic.partition_data.push_back({.index = 0, .records = records});
  topic.partition_data.push_back({.index = 1, .records = records});
  return request;
}

TEST(Message, round_trips_in_every_version_that_has_its_fields) {
  const Bytes records = to_bytes("opaque contents");
  const ProduceRequest request = two_partitions(records);
  for (int16_t version = 3; version <= 12; ++version) {
    const Bytes encoded = encode_to_bytes(request, version);
    EXPECT_EQ(encoded.size(), encoded_size(request, version));
    const auto decoded = decode<ProduceRequest>(encoded, version);
    ASSERT_TRUE(decoded.has_value()) << decoded.error().to_string();
    EXPECT_EQ(*decoded, request) << "version " << version;
  }
}

TEST(Message, records_are_views_into_the_frame) {
  const Bytes records(1000, std::byte{7});
  const Bytes encoded = encode_to_bytes(two_partitions(records), 9);
  const auto decoded = decode<ProduceRequest>(encoded, 9);
  const ByteView view = decoded->topic_data[0].partition_data[1].records.bytes;
  EXPECT_GE(view.data(), encoded.data());
  EXPECT_LE(view.data() + view.size(), encoded.data() + encoded.size());
}

TEST(Message, every_truncation_is_an_error) {
  const Bytes encoded = encode_to_bytes(two_partitions(as_bytes("r")), 9);
  for (size_t length = 0; length < encoded.size(); ++length)
    EXPECT_FALSE(decode<ProduceRequest>(ByteView(encoded).first(length), 9).has_value()) << length;
}

TEST(Message, array_count_is_limited_by_the_remaining_bytes) {
  Bytes encoded = from_hex("7fffffff");
  encoded.resize(1000);
  const auto decoded = decode<MetadataRequest>(encoded, 1);
  ASSERT_FALSE(decoded.has_value());
  EXPECT_EQ(decoded.error().reason, Reason::count_too_large);
  EXPECT_EQ(decoded.error().to_string(),
            "at byte 4: element count 2147483647 is more than the remaining bytes can hold");
}

TEST(Message, array_and_tagged_field_counts_have_kafkas_limits) {
  DeleteTopicsRequest request;
  request.topic_names.resize(max_array_elements);
  EXPECT_TRUE(decode<DeleteTopicsRequest>(encode_to_bytes(request, 1), 1));
  request.topic_names.emplace_back();
  EXPECT_EQ(decode<DeleteTopicsRequest>(encode_to_bytes(request, 1), 1).error().reason, Reason::count_over_limit);
  request.topic_names.clear();
  for (uint32_t tag = 0; tag < max_tagged_fields; ++tag) request.unknown_tagged_fields.push_back({tag, {}});
  EXPECT_TRUE(decode<DeleteTopicsRequest>(encode_to_bytes(request, 4), 4));
  request.unknown_tagged_fields.push_back({max_tagged_fields, {}});
  EXPECT_EQ(decode<DeleteTopicsRequest>(encode_to_bytes(request, 4), 4).error().reason, Reason::count_over_limit);
}

TEST(Message, null_is_accepted_only_in_nullable_versions) {
  EXPECT_EQ(decode<MetadataRequest>(from_hex("ffffffff"), 0).error().reason, Reason::null_not_allowed);
  EXPECT_FALSE(decode<MetadataRequest>(from_hex("ffffffff"), 1)->topics.has_value());
  EXPECT_FALSE(decode<MetadataRequest>(from_hex("fffffffe"), 1)->topics.has_value()) << "Kafka treats -2 as null too";
}

TEST(Message, rejects_unsupported_version) {
  EXPECT_EQ(decode<ProduceRequest>(Bytes(100), 2).error().reason, Reason::unsupported_version);
  EXPECT_EQ(decode<ProduceRequest>(Bytes(100), 14).error().reason, Reason::unsupported_version);
}

TEST(Message, a_tagged_field_must_have_its_declared_size) {
  ApiVersionsResponse response;
  response.finalized_features_epoch = 5;
  Bytes encoded = encode_to_bytes(response, 3);
  ASSERT_EQ(to_hex(encoded),
            "00000100000000"
            "01"
            "0108"
            "0000000000000005");
  EXPECT_TRUE(decode<ApiVersionsResponse>(encoded, 3).has_value());
  encoded[9] = std::byte{9};
  encoded.push_back(std::byte{0});
  EXPECT_EQ(decode<ApiVersionsResponse>(encoded, 3).error().reason, Reason::tagged_field_size);
}

TEST(Message, unknown_tagged_fields_are_kept_in_order) {
  RequestHeader header;
  header.unknown_tagged_fields = {{3, to_bytes("abc")}, {900, {}}};
  const Bytes encoded = encode_to_bytes(header, 2);
  EXPECT_EQ(*decode<RequestHeader>(encoded, 2), header);
}

TEST(Message, preserves_unknown_error_code) {
  const Bytes encoded = from_hex("270f00000000");
  const auto decoded = decode<ApiVersionsResponse>(encoded, 0);
  ASSERT_TRUE(decoded.has_value()) << decoded.error().to_string();
  EXPECT_EQ(decoded->error_code, ErrorCode{9999});
  EXPECT_EQ(encode_to_bytes(*decoded, 0), encoded);
}

TEST(Message, truncates_oversized_error_message) {
  ProduceResponse response;
  auto& partition = response.responses.emplace_back().partition_responses.emplace_back();
  partition.error_message = "invalid name: " + std::string(32'767, 'n');
  const auto decoded = decode<ProduceResponse>(encode_to_bytes(response, 9), 9);
  const std::string& message = *decoded->responses[0].partition_responses[0].error_message;
  EXPECT_TRUE(message.starts_with("invalid name: nnn"));
  EXPECT_TRUE(message.ends_with("nnn..."));
}

TEST(Message, deferred_records_leave_a_gap_in_the_response) {
  FetchResponse response;
  auto& partition = response.responses.emplace_back().partitions.emplace_back();
  partition.records = Records::deferred(4096);
  Writer writer;
  encode(writer, response, 12);
  ASSERT_EQ(writer.splices().size(), 1U);
  EXPECT_EQ(writer.splices()[0].bytes, 4096U);
  EXPECT_EQ(writer.total_size(), writer.size() + 4096);
  EXPECT_EQ(writer.total_size(), encoded_size(response, 12));

  Bytes full_frame = to_bytes(writer.view().first(writer.splices()[0].position));
  full_frame.resize(full_frame.size() + 4096);
  const ByteView tail = writer.view().subspan(writer.splices()[0].position);
  full_frame.insert(full_frame.end(), tail.begin(), tail.end());
  EXPECT_EQ(decode<FetchResponse>(full_frame, 12)->responses[0].partitions[0].records.size(), 4096U);
}

TEST(Message, null_becomes_empty_in_non_nullable_versions) {
  MetadataRequest all_topics;
  all_topics.topics.reset();
  EXPECT_EQ(to_hex(encode_to_bytes(all_topics, 0)), "00000000");
  EXPECT_EQ(to_hex(encode_to_bytes(all_topics, 1)), "ffffffff");
}

TEST(ApiTable, advertises_the_same_versions_as_kafka) {
  const ApiInfo& produce = api_info(ApiKey::produce);
  EXPECT_EQ(produce.name, "Produce");
  EXPECT_EQ(produce.broker_versions, (VersionRange{0, 13}))
      << "advertised from version 0 for old librdkafka, but served from version 3";
  EXPECT_EQ(produce.message_versions, (VersionRange{3, 13}));
  EXPECT_TRUE(produce.controller_versions.is_empty());
  EXPECT_EQ(produce.request_header_version(8), 1);
  EXPECT_EQ(produce.request_header_version(9), 2);
  EXPECT_EQ(produce.response_header_version(9), 1);
  EXPECT_EQ(api_info(ApiKey::api_versions).response_header_version(4), 0);
  EXPECT_EQ(api_info(ApiKey::init_producer_id).broker_versions.max, 5) << "version 6 is unstable";
  EXPECT_EQ(find_api(4), nullptr);
  EXPECT_EQ(find_api(-1), nullptr);
}

TEST(ErrorCode, has_kafkas_names_and_messages) {
  EXPECT_EQ(static_cast<int16_t>(ErrorCode::unknown_topic_or_partition), 3);
  EXPECT_EQ(error_name(ErrorCode::unknown_topic_or_partition), "UNKNOWN_TOPIC_OR_PARTITION");
  EXPECT_EQ(error_message(ErrorCode::unknown_topic_or_partition), "This server does not host this topic-partition.");
  EXPECT_TRUE(is_retriable(ErrorCode::unknown_topic_or_partition));
  EXPECT_TRUE(refreshes_metadata(ErrorCode::unknown_topic_or_partition));
  EXPECT_FALSE(is_retriable(ErrorCode::record_list_too_large));
  EXPECT_EQ(error_name(ErrorCode{9999}), "UNKNOWN_SERVER_ERROR");
  EXPECT_EQ(::testing::PrintToString(ErrorCode::unknown_topic_or_partition), "UNKNOWN_TOPIC_OR_PARTITION (3)");
}

TEST(Message, a_string_that_is_too_long_fails_the_encoding) {
  ProduceResponse response;
  response.responses.emplace_back().name = std::string(32'767, 'n');
  EXPECT_FALSE(encode_to_bytes(response, 9).empty());
  response.responses[0].name += 'n';
  EXPECT_TRUE(encode_to_bytes(response, 9).empty());
}

TEST(Message, a_size_beyond_int32_fails_the_encoding) {
  Writer writer;
  writer.records(Records::deferred(1U << 30), true, true);
  EXPECT_FALSE(writer.failed());
  writer.records(Records::deferred(1U << 30), true, true);
  EXPECT_TRUE(writer.failed());
}

TEST(Message, element_memory_estimate_includes_enclosing_topic_name) {
  const auto weight = [](size_t name_bytes, size_t limit) -> std::optional<size_t> {
    ProduceRequest request;
    request.topic_data.resize(2);
    request.topic_data[0].name = std::string(name_bytes, 'n');
    for (auto& topic : request.topic_data) topic.partition_data.resize(100);
    const Bytes bytes = encode_to_bytes(request, 9);
    Reader reader(bytes, limit);
    if (decode<ProduceRequest>(reader, 9)) return reader.weight_bytes();
    EXPECT_EQ(reader.error().reason, DecodeError::Reason::weight_over_limit);
    return std::nullopt;
  };
  const size_t long_name_weight = *weight(1000, SIZE_MAX);
  EXPECT_EQ(long_name_weight - *weight(0, SIZE_MAX), 101U * 1000)
      << "the name counts once, plus once per partition of its topic";
  EXPECT_EQ(weight(1000, long_name_weight), long_name_weight);
  EXPECT_EQ(weight(1000, long_name_weight - 1), std::nullopt);
}

}  // namespace
}  // namespace moldau::protocol
