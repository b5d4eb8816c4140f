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
Bytes marker(int64_t offset, int64_t producer, bool commits) {
  protocol::BatchBuilder builder({.base_offset = Offset(offset),
                                  .producer_id = ProducerId(producer),
                                  .producer_epoch = ProducerEpoch(0),
                                  .is_transactional = true,
                                  .is_control = true});
  builder.append(1000, from_hex(commits ? "00000001" : "00000000"), from_hex("000000000000"));
  return builder.finish();
}
protocol::BatchOptions transactional(int64_t offset, int64_t producer) {
  return {.base_offset = Offset(offset),
          .producer_id = ProducerId(producer),
          .producer_epoch = ProducerEpoch(0),
          .base_sequence = 0,
          .is_transactional = true};
}

struct Answer {
  Bytes bytes;
  protocol::FetchResponse::PartitionData data;
  Answer& add(const Bytes& one) {
    bytes.insert(bytes.end(), one.begin(), one.end());
    return *this;
  }
  Answer& aborted(int64_t producer, int64_t first_offset) {
    auto& one = data.aborted_transactions ? data.aborted_transactions->emplace_back()
                                          : data.aborted_transactions.emplace().emplace_back();
    one.producer_id = producer;
    one.first_offset = first_offset;
    return *this;
  }
  FetchedPartition read(int64_t offset, Isolation isolation = Isolation::read_uncommitted) {
    data.records = protocol::Records(bytes);
    return read_fetched(data, partition, offset, isolation);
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
    Answer answer;
    answer.add(batch({.codec = codec, .base_offset = Offset(10)}, {"a", "b", "c"}))
        .add(batch({.base_offset = Offset(13)}, {"d"}));
    const auto fetched = answer.read(11);
    EXPECT_FALSE(fetched.error);
    EXPECT_THAT(values_of(fetched), ElementsAre("b", "c", "d"));
    EXPECT_EQ(fetched.records.front().offset, 11);
    EXPECT_EQ(fetched.next_offset, 14);
  }
}

TEST(FetchedRecords, skip_aborted_transactions_only_with_read_committed) {
  Answer answer;
  answer.add(batch(transactional(0, 7), {"void"}))
      .add(batch(transactional(1, 8), {"kept"}))
      .add(marker(2, 7, false))
      .add(batch(transactional(3, 7), {"second transaction of the same producer"}))
      .add(marker(4, 8, true))
      .add(marker(5, 7, true))
      .add(batch({.base_offset = Offset(6)}, {"plain"}))
      .aborted(7, 0);
  const auto committed = answer.read(0, Isolation::read_committed);
  EXPECT_THAT(values_of(committed), ElementsAre("kept", "second transaction of the same producer", "plain"));
  EXPECT_EQ(committed.next_offset, 7);
  EXPECT_EQ(values_of(answer.read(0)).size(), 4U);
}

TEST(FetchedRecords, control_records_advance_position_but_are_not_returned) {
  Answer answer;
  answer.add(marker(4, 7, true));
  const auto fetched = answer.read(4);
  EXPECT_THAT(fetched.records, IsEmpty());
  EXPECT_EQ(fetched.next_offset, 5);
}

TEST(FetchedRecords, stop_at_corruption_and_keep_earlier_records) {
  Answer answer;
  answer.add(batch({.base_offset = Offset(0)}, {"good"}));
  Bytes bad = batch({.base_offset = Offset(1)}, {"bad"});
  bad.back() ^= std::byte{1};
  answer.add(bad);
  const auto fetched = answer.read(0);
  EXPECT_THAT(values_of(fetched), ElementsAre("good"));
  ASSERT_TRUE(fetched.error);
  EXPECT_EQ(fetched.error->code, protocol::ErrorCode::corrupt_message);
  EXPECT_EQ(fetched.next_offset, 1);
}

TEST(FetchedRecords, partial_last_batch_is_left_for_next_fetch) {
  Answer answer;
  answer.add(batch({.base_offset = Offset(0)}, {"whole"})).add(batch({.base_offset = Offset(1)}, {"cut"}));
  answer.bytes.resize(answer.bytes.size() - 1);
  const auto fetched = answer.read(0);
  EXPECT_FALSE(fetched.error);
  EXPECT_EQ(fetched.next_offset, 1);
}

FetchedPartition decode_up_to(PartitionDecoder& decoder, size_t bytes) { return decoder.decode(bytes); }

TEST(FetchedRecords, are_decoded_only_up_to_the_budget) {
  const std::string large(100'000, 'x');
  for (const bool saves_memory : {false, true}) {
    Answer answer;
    answer.add(batch({.codec = protocol::Codec::zstd}, {"a" + large, "b" + large, "c" + large}))
        .add(batch(transactional(3, 7), {"void"}))
        .add(batch({.base_offset = Offset(4)}, {"d" + large}))
        .aborted(7, 3);
    auto decoder = answer.decoder({.isolation = Isolation::read_committed, .saves_memory = saves_memory});
    for (const char* first : {"a", "b", "c", "d"}) {
      ASSERT_FALSE(decoder.is_done());
      EXPECT_TRUE(values_of(decode_up_to(decoder, 1000)) == std::vector{first + large}) << first;
    }
    EXPECT_TRUE(decoder.is_done());
    EXPECT_EQ(decoder.next_offset(), 5);
  }
}

TEST(FetchedRecords, empty_records_count_their_overhead) {
  Answer answer;
  auto decoder = answer.add(batch({}, std::vector<std::string>(1000))).decoder({});
  EXPECT_LE(decode_up_to(decoder, 10 * sizeof(FetchedRecord)).records.size(), 10U);
}

TEST(FetchedRecords, oversized_records_are_truncated_or_rejected) {
  protocol::BatchBuilder builder({.codec = protocol::Codec::gzip});
  const std::string large(50'000, 'x');
  builder.append(1000, as_bytes(large), as_bytes(large), std::vector<protocol::RecordHeader>(5000, {"h", {}}));
  builder.append(1000, std::nullopt, as_bytes(std::string_view("small")));
  Answer answer;
  answer.add(builder.finish());

  auto truncating = answer.decoder(for_preview({}, 1000));
  const FetchedPartition fetched = decode_up_to(truncating, SIZE_MAX);
  ASSERT_THAT(values_of(fetched), ElementsAre(large.substr(0, 1000), "small"));
  const FetchedRecord& record = fetched.records.front();
  EXPECT_EQ(record.key->size(), 1000U);
  EXPECT_EQ(record.key_bytes(), large.size());
  EXPECT_EQ(record.value_bytes(), large.size());
  EXPECT_LE(record.headers.size() * sizeof record.headers.front(), 1000U);
  EXPECT_EQ(record.headers.size() + record.omitted_headers, 5000U);

  auto exact = answer.decoder({.field_max_bytes = 1000});
  const FetchedPartition refused = decode_up_to(exact, SIZE_MAX);
  ASSERT_TRUE(refused.error);
  EXPECT_EQ(refused.error->code, protocol::ErrorCode::message_too_large);
  EXPECT_EQ(refused.next_offset, 0);
}

// protocol::RecordIterator is the reference. The CRC is recomputed, so that only record-level validation is tested.
TEST(FetchedRecords, corruption_detection_matches_record_iterator) {
  protocol::BatchBuilder builder({});
  const protocol::RecordHeader headers[] = {{"name", as_bytes(std::string_view("value"))}, {"null", {}}};
  builder.append(1000, as_bytes(std::string_view("key")), as_bytes(std::string_view("value")), headers);
  builder.append(1001, std::nullopt, std::nullopt);
  const Bytes intact = builder.finish();
  for (size_t at = protocol::record_batch_header_bytes - 4; at < intact.size(); ++at)
    for (int bit = 0; bit < 8; ++bit) {
      Answer answer;
      answer.add(intact).bytes[at] ^= static_cast<std::byte>(1 << bit);
      protocol::RecordBatchHeader header = protocol::read_batch_header(answer.bytes);
      header.crc = protocol::batch_crc(answer.bytes);
      protocol::write_batch_header(answer.bytes, header);
      protocol::RecordIterator reference(answer.bytes);
      auto next = reference.next();
      while (next && *next != nullptr) next = reference.next();
      EXPECT_EQ(answer.read(INT64_MIN).error.has_value(), !next) << "byte " << at << ", bit " << bit;
    }
}

task<void> poll_record_by_record(runtime::Environment& environment, const int& fetches) {
  Cluster cluster(environment, {});
  Fetcher fetcher(cluster, {.poll_max_bytes = 1});
  // The last case seeks backward, so the buffered records must not be returned.
  for (const auto& [offset, value, sent] : {std::tuple{0, "a", 1}, {1, "b", 1}, {2, "c", 1}, {1, "b", 2}}) {
    fetcher.assign(partition, offset);
    const auto fetched = co_await fetcher.poll(0);
    EXPECT_TRUE(fetched && fetched->size() == 1 && values_of(fetched->front()) == std::vector<std::string>{value});
    EXPECT_EQ(fetcher.positions().at(partition), offset + 1);
    EXPECT_EQ(fetches, sent);
  }
  co_await cluster.close();
}

TEST(Fetcher, keeps_the_rest_of_a_response_for_later_polls) {
  const Uuid id{1, 1};
  const Bytes records = batch({.codec = protocol::Codec::lz4}, {"a", "b", "c", "d"});
  int fetches = 0;
  ScriptedEnvironment environment([&](ScriptedConnection& connection, const ScriptedRequest& request) {
    if (request.key == protocol::ApiKey::api_versions) return connection.answer(request, all_api_versions());
    if (request.key == protocol::ApiKey::metadata) return connection.answer(request, only_topic(id));
    ++fetches;
    protocol::FetchResponse response;
    auto& topic = response.responses.emplace_back();
    topic.topic_id = id;
    topic.partitions.emplace_back().records = protocol::Records(records);
    connection.answer(request, response);
  });
  environment.run([&] { return poll_record_by_record(environment, fetches); });
}

}  // namespace
}  // namespace moldau::client
