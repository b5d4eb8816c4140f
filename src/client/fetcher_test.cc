#include "client/fetcher.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/scripted_broker_for_test.h"
#include "protocol/batch_builder.h"

namespace moldau::client {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

const TopicPartition partition{"t", 0};

Bytes batch(protocol::BatchOptions options, std::vector<std::string> values) {
  protocol::BatchBuilder builder(options);
  for (const std::string& value : values) builder.append(1000, std::nullopt, as_bytes(value));
  return builder.finish();
}
Bytes marker(int64_t offset, int64_t producer, bool is_commit) {
  protocol::BatchBuilder builder({.base_offset = Offset(offset),
                                  .producer_id = ProducerId(producer),
                                  .producer_epoch = ProducerEpoch(0),
                                  .is_transactional = true,
                                  .is_control = true});
  builder.append(1000, from_hex(is_commit ? "00000001" : "00000000"), from_hex("000000000000"));
  return builder.finish();
}
protocol::BatchOptions transactional(int64_t offset, int64_t producer) {
  return {.base_offset = Offset(offset),
          .producer_id = ProducerId(producer),
          .producer_epoch = ProducerEpoch(0),
          .base_sequence = 0,
          .is_transactional = true};
}

struct FakeFetchResponse {
  Bytes bytes;
  protocol::FetchResponse::PartitionData data;
  FakeFetchResponse& add(const Bytes& item) {
    bytes.insert(bytes.end(), item.begin(), item.end());
    return *this;
  }
  FakeFetchResponse& aborted(int64_t producer, int64_t first_offset) {
    auto& item = data.aborted_transactions ? data.aborted_transactions->emplace_back()
                                           : data.aborted_transactions.emplace().emplace_back();
    item.producer_id = producer;
    item.first_offset = first_offset;
    return *this;
  }
  FetchedPartition read(int64_t offset, Isolation isolation = Isolation::read_uncommitted) {
    data.records = protocol::Records(bytes);
    return decode_partition(data, partition, offset, isolation);
  }
  PartitionDecoder decoder(const FetchOptions& options) {
    data.records = protocol::Records(bytes);
    return PartitionDecoder(data, partition, 0, options);
  }
};

std::vector<std::string> values_of(const FetchedPartition& fetched) {
  std::vector<std::string> values;
  for (const auto& record : fetched.records) values.emplace_back(as_text(*record.value));
  return values;
}

TEST(FetchedRecords, start_at_requested_offset_within_a_batch) {
  for (auto codec : {protocol::Codec::none, protocol::Codec::gzip, protocol::Codec::snappy, protocol::Codec::lz4,
                     protocol::Codec::zstd}) {
    FakeFetchResponse response;
    response.add(batch({.codec = codec, .base_offset = Offset(10)}, {"a", "b", "c"}))
        .add(batch({.base_offset = Offset(13)}, {"d"}));
    const auto fetched = response.read(11);
    EXPECT_FALSE(fetched.error);
    EXPECT_THAT(values_of(fetched), ElementsAre("b", "c", "d"));
    EXPECT_EQ(fetched.records.front().offset, 11);
    EXPECT_EQ(fetched.next_offset, 14);
  }
}

TEST(FetchedRecords, skip_aborted_transactions_only_with_read_committed) {
  FakeFetchResponse response;
  response.add(batch(transactional(0, 7), {"void"}))
      .add(batch(transactional(1, 8), {"kept"}))
      .add(marker(2, 7, false))
      .add(batch(transactional(3, 7), {"second transaction of the same producer"}))
      .add(marker(4, 8, true))
      .add(marker(5, 7, true))
      .add(batch({.base_offset = Offset(6)}, {"plain"}))
      .aborted(7, 0);
  const auto committed = response.read(0, Isolation::read_committed);
  EXPECT_THAT(values_of(committed), ElementsAre("kept", "second transaction of the same producer", "plain"));
  EXPECT_EQ(committed.next_offset, 7);
  EXPECT_EQ(values_of(response.read(0)).size(), 4U);
}

TEST(FetchedRecords, control_records_advance_position_but_are_not_returned) {
  FakeFetchResponse response;
  response.add(marker(4, 7, true));
  const auto fetched = response.read(4);
  EXPECT_THAT(fetched.records, IsEmpty());
  EXPECT_EQ(fetched.next_offset, 5);
}

TEST(FetchedRecords, stop_at_corruption_and_keep_earlier_records) {
  FakeFetchResponse response;
  response.add(batch({.base_offset = Offset(0)}, {"good"}));
  Bytes bad = batch({.base_offset = Offset(1)}, {"bad"});
  bad.back() ^= std::byte{1};
  response.add(bad);
  const auto fetched = response.read(0);
  EXPECT_THAT(values_of(fetched), ElementsAre("good"));
  ASSERT_TRUE(fetched.error);
  EXPECT_EQ(fetched.error->code, protocol::ErrorCode::corrupt_message);
  EXPECT_EQ(fetched.next_offset, 1);
}

TEST(FetchedRecords, partial_last_batch_is_left_for_next_fetch) {
  FakeFetchResponse response;
  response.add(batch({.base_offset = Offset(0)}, {"whole"})).add(batch({.base_offset = Offset(1)}, {"cut"}));
  response.bytes.resize(response.bytes.size() - 1);
  const auto fetched = response.read(0);
  EXPECT_FALSE(fetched.error);
  EXPECT_EQ(fetched.next_offset, 1);
}

FetchedPartition decode_up_to(PartitionDecoder& decoder, size_t bytes) { return decoder.decode(bytes); }

TEST(FetchedRecords, are_decoded_only_up_to_the_budget) {
  const std::string large(100'000, 'x');
  for (const bool low_memory : {false, true}) {
    FakeFetchResponse response;
    response.add(batch({.codec = protocol::Codec::zstd}, {"a" + large, "b" + large, "c" + large}))
        .add(batch(transactional(3, 7), {"void"}))
        .add(batch({.base_offset = Offset(4)}, {"d" + large}))
        .aborted(7, 3);
    auto decoder = response.decoder({.isolation = Isolation::read_committed, .low_memory = low_memory});
    for (const char* first : {"a", "b", "c", "d"}) {
      ASSERT_FALSE(decoder.is_done());
      EXPECT_TRUE(values_of(decode_up_to(decoder, 1000)) == std::vector{first + large}) << first;
    }
    EXPECT_TRUE(decoder.is_done());
    EXPECT_EQ(decoder.next_offset(), 5);
  }
}

TEST(FetchedRecords, empty_records_count_their_overhead) {
  FakeFetchResponse response;
  auto decoder = response.add(batch({}, std::vector<std::string>(1000))).decoder({});
  EXPECT_LE(decode_up_to(decoder, 10 * sizeof(FetchedRecord)).records.size(), 10U);
}

TEST(FetchedRecords, oversized_records_are_truncated_or_rejected) {
  protocol::BatchBuilder builder({.codec = protocol::Codec::gzip});
  const std::string large(50'000, 'x');
  builder.append(1000, as_bytes(large), as_bytes(large), std::vector<protocol::RecordHeader>(5000, {"h", {}}));
  builder.append(1000, std::nullopt, as_bytes(std::string_view("small")));
  FakeFetchResponse response;
  response.add(builder.finish());

  auto truncating_decoder = response.decoder(for_preview({}, 1000));
  const FetchedPartition fetched = decode_up_to(truncating_decoder, SIZE_MAX);
  ASSERT_THAT(values_of(fetched), ElementsAre(large.substr(0, 1000), "small"));
  const FetchedRecord& record = fetched.records.front();
  EXPECT_EQ(record.key->size(), 1000U);
  EXPECT_EQ(record.key_bytes(), large.size());
  EXPECT_EQ(record.value_bytes(), large.size());
  EXPECT_LE(record.headers.size() * sizeof record.headers.front(), 1000U);
  EXPECT_EQ(record.headers.size() + record.omitted_headers, 5000U);

  auto strict_decoder = response.decoder({.field_max_bytes = 1000});
  const FetchedPartition rejected = decode_up_to(strict_decoder, SIZE_MAX);
  ASSERT_TRUE(rejected.error);
  EXPECT_EQ(rejected.error->code, protocol::ErrorCode::message_too_large);
  EXPECT_EQ(rejected.next_offset, 0);
}

// protocol::RecordIterator is the reference. The CRC is recomputed, so that only record-level validation is tested.
TEST(FetchedRecords, corruption_detection_matches_record_iterator) {
  protocol::BatchBuilder builder({});
  const protocol::RecordHeader headers[] = {{"name", as_bytes(std::string_view("value"))}, {"null", {}}};
  builder.append(1000, as_bytes(std::string_view("key")), as_bytes(std::string_view("value")), headers);
  builder.append(1001, std::nullopt, std::nullopt);
  const Bytes intact = builder.finish();
  for (size_t position = protocol::record_batch_header_bytes - 4; position < intact.size(); ++position)
    for (int bit = 0; bit < 8; ++bit) {
      FakeFetchResponse response;
      response.add(intact).bytes[position] ^= static_cast<std::byte>(1 << bit);
      protocol::RecordBatchHeader header = protocol::read_batch_header(response.bytes);
      header.crc = protocol::batch_crc(response.bytes);
      protocol::write_batch_header(response.bytes, header);
      protocol::RecordIterator reference(response.bytes);
      auto next = reference.next();
      while (next && *next != nullptr) next = reference.next();
      EXPECT_EQ(response.read(INT64_MIN).error.has_value(), !next) << "byte " << position << ", bit " << bit;
    }
}

task<void> poll_record_by_record(runtime::Environment& environment, const int& fetches) {
  Cluster cluster(environment, {});
  Fetcher fetcher(cluster, {.poll_max_bytes = 1});
  // The last case seeks backward, so the buffered records must not be returned.
  for (const auto& [offset, value, expected_fetches] : {std::tuple{0, "a", 1}, {1, "b", 1}, {2, "c", 1}, {1, "b", 2}}) {
    fetcher.assign(partition, offset);
    const auto fetched = co_await fetcher.poll(0);
    EXPECT_TRUE(fetched && fetched->size() == 1 && values_of(fetched->front()) == std::vector<std::string>{value});
    EXPECT_EQ(fetcher.positions().at(partition), offset + 1);
    EXPECT_EQ(fetches, expected_fetches);
  }
  co_await cluster.close();
}

TEST(Fetcher, keeps_the_rest_of_a_response_for_later_polls) {
  const Uuid id{1, 1};
  const Bytes records = batch({.codec = protocol::Codec::lz4}, {"a", "b", "c", "d"});
  int fetches = 0;
  ScriptedEnvironment environment([&](ScriptedConnection& connection, const ScriptedRequest& request) {
    if (request.key == protocol::ApiKey::api_versions) return connection.respond(request, all_api_versions());
    if (request.key == protocol::ApiKey::metadata) return connection.respond(request, single_topic_metadata(id));
    ++fetches;
    protocol::FetchResponse response;
    auto& topic = response.responses.emplace_back();
    topic.topic_id = id;
    topic.partitions.emplace_back().records = protocol::Records(records);
    connection.respond(request, response);
  });
  environment.run([&] { return poll_record_by_record(environment, fetches); });
}

}  // namespace
}  // namespace moldau::client
