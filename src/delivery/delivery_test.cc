#include <gmock/gmock.h>

#include "delivery/readable_records.h"
#include "delivery/record_times.h"
#include "delivery/waiting_records.h"
#include "protocol/batch_builder.h"

namespace moldau::delivery {
namespace {

using protocol::BatchBuilder;
using protocol::RecordHeader;
using testing::ElementsAre;

constexpr int64_t written_ms = 1'000'000;

struct Header {
  std::string_view name;
  std::string value;
};

// A batch with one record for each header; an empty name stands for none.
Bytes batch_of(const std::vector<Header>& headers, int64_t base_offset = 0) {
  BatchBuilder builder({.base_offset = Offset(base_offset)});
  for (const Header& header : headers) {
    const RecordHeader one{header.name, as_bytes(header.value)};
    builder.append(written_ms, std::nullopt, as_bytes("value"), {&one, header.name.empty() ? size_t{0} : size_t{1}});
  }
  return builder.finish();
}

DeliveryTerms terms(int64_t topic_delay_ms = 0) {
  return {.topic_delay_ms = topic_delay_ms, .retention_ms = 60'000, .now_ms = written_ms};
}

std::vector<int64_t> offsets_of(ByteView records) {
  std::vector<int64_t> offsets;
  protocol::BatchCursor cursor(records);
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
    EXPECT_TRUE(protocol::is_batch_crc_right((*batch)->bytes));
    if (protocol::read_batch_header((*batch)->bytes).is_control()) continue;
    protocol::RecordIterator iterator((*batch)->bytes);
    for (auto record = iterator.next(); record && *record != nullptr; record = iterator.next())
      offsets.push_back((*record)->offset.value());
  }
  return offsets;
}

TEST(RecordTimes, mark_only_batches_that_have_some) {
  Bytes plain = batch_of({{}, {"other", "1"}});
  const Bytes before = plain;
  ASSERT_TRUE(mark_times(plain, terms()));
  EXPECT_EQ(plain, before);
  Bytes timed = batch_of({{}, {deliver_after_header, "5000"}});
  ASSERT_TRUE(mark_times(timed, terms()));
  EXPECT_EQ(protocol::read_batch_header(timed).attributes, protocol::timed_bit);
  EXPECT_TRUE(protocol::is_batch_crc_right(timed));
  Bytes delayed = batch_of({{}});
  ASSERT_TRUE(mark_times(delayed, terms(100)));
  EXPECT_EQ(protocol::read_batch_header(delayed).attributes, protocol::delayed_bit);
}

TEST(RecordTimes, refuse_what_cannot_be_meant_and_name_the_limit) {
  const auto message = [](std::string_view header, std::string value) {
    Bytes batch = batch_of({{}, {header, std::move(value)}});
    const auto marked = mark_times(batch, terms());
    if (marked) return std::string("accepted");
    EXPECT_EQ(marked.error().code, protocol::ErrorCode::invalid_record);
    EXPECT_EQ(marked.error().record_errors.at(0).batch_index, 1);
    return marked.error().record_errors.at(0).message;
  };
  EXPECT_EQ(message(deliver_after_header, "60000"), "accepted");
  EXPECT_EQ(message(deliver_after_header, "60001"),
            "the record would wait for 60001 ms, longer than retention.ms=60000 allows");
  EXPECT_EQ(message(deliver_at_header, std::to_string(written_ms + 60'001)),
            "the record would wait for 60001 ms, longer than retention.ms=60000 allows");
  EXPECT_EQ(message(deliver_after_header, "-1"), "header moldau.deliver.after is negative: -1");
  EXPECT_EQ(message(expire_after_header, "soon"), "header moldau.expire.after is not a number in decimal text");
  EXPECT_EQ(message(deliver_after_header, "9223372036854775807"),
            "the record would wait for 9223372036853775807 ms, longer than retention.ms=60000 allows");
}

// Whoever sends a record on may add a header that it has already.
TEST(RecordTimes, take_the_last_of_several_headers) {
  const RecordHeader headers[] = {{expire_at_header, as_bytes("7")}, {expire_after_header, as_bytes("10")}};
  BatchBuilder builder({});
  builder.append(written_ms, std::nullopt, std::nullopt, headers);
  const Bytes batch = builder.finish();
  protocol::RecordIterator records(batch);
  const auto times = read_times(**records.next());
  ASSERT_TRUE(times);
  EXPECT_EQ(times->expiry_ms(written_ms), written_ms + 10);
}

TEST(RecordTimes, count_from_the_time_that_the_record_will_have) {
  Bytes batch = batch_of({{deliver_after_header, "1000"}});
  DeliveryTerms later_by_a_day = terms();
  later_by_a_day.now_ms -= 86'400'000;
  EXPECT_FALSE(mark_times(batch, later_by_a_day)) << "the producer's clock is a day ahead";
  later_by_a_day.sets_timestamps = true;
  EXPECT_TRUE(mark_times(batch, later_by_a_day));
  Bytes without = batch_of({{}});
  DeliveryTerms with_delay = terms(1'000);
  with_delay.now_ms -= 86'400'000;
  EXPECT_FALSE(mark_times(without, with_delay)) << "the delay of the topic counts, too";
}

TEST(RecordTimes, leave_a_damaged_batch_to_the_log) {
  Bytes batch = batch_of({{deliver_after_header, "1"}});
  batch.back() ^= std::byte{1};
  const Bytes before = batch;
  EXPECT_TRUE(mark_times(batch, terms()));
  EXPECT_EQ(batch, before) << "a new checksum would hide the damage";
}

TEST(ReadableRecords, leave_out_what_waits_or_has_expired) {
  Bytes batch = batch_of({{}, {deliver_after_header, "0"}, {expire_after_header, "10"}, {}}, 100);
  ASSERT_TRUE(mark_times(batch, terms()));
  EXPECT_THAT(readable_runs(batch, written_ms + 9),
              ElementsAre(OffsetRun{100, 100, true}, OffsetRun{101, 101, false}, OffsetRun{102, 103, true}));
  const auto early = readable_part(batch, written_ms + 9).bytes;
  ASSERT_TRUE(early);
  EXPECT_THAT(offsets_of(*early), ElementsAre(100, 102, 103));
  const auto late = readable_part(batch, written_ms + 10).bytes;
  ASSERT_TRUE(late);
  EXPECT_THAT(offsets_of(*late), ElementsAre(100, 103));
  EXPECT_EQ(protocol::read_batch_header(*late).last_offset(), Offset(103));
}

TEST(ReadableRecords, lead_readers_to_the_end_of_what_is_left_out) {
  Bytes records = batch_of({{}}, 0);
  for (int64_t offset = 1; offset < 4; ++offset) {
    Bytes waiting = batch_of({{deliver_after_header, "5"}}, offset);
    ASSERT_TRUE(mark_times(waiting, terms()));
    records.insert(records.end(), waiting.begin(), waiting.end());
  }
  const ReadablePart part = readable_part(records, written_ms);
  EXPECT_TRUE(part.has_records);
  EXPECT_EQ(part.end, Offset(4));
  const auto& readable = part.bytes;
  ASSERT_TRUE(readable);
  EXPECT_THAT(offsets_of(*readable), ElementsAre(0));
  protocol::BatchCursor cursor(*readable);
  (void)cursor.next();
  const auto skipped = cursor.next();
  ASSERT_TRUE(skipped && *skipped);
  const protocol::RecordBatchHeader header = protocol::read_batch_header((*skipped)->bytes);
  EXPECT_EQ(header.base_offset, Offset(1));
  EXPECT_EQ(header.last_offset(), Offset(3));
  EXPECT_EQ(header.count, 1);
  const Bytes plain = batch_of({{}}, 0);
  EXPECT_FALSE(readable_part(plain, written_ms).bytes) << "nothing is left out";
}

TEST(WaitingRecords, come_in_the_order_of_their_times) {
  WaitingRecords waiting;
  for (const int64_t offset : {5, 1, 4, 2, 3}) waiting.add({offset % 3, Offset(offset)});
  waiting.delivered(Offset(4));
  waiting.delivered(Offset(77));
  waiting.forget_delivered();
  EXPECT_EQ(waiting.oldest(), Offset(1));
  EXPECT_EQ(waiting.next_due_ms(), 0);
  const auto offsets = [](const std::vector<WaitingRecord>& records) {
    std::vector<int64_t> found;
    for (const WaitingRecord& record : records) found.push_back(record.offset().value());
    return found;
  };
  EXPECT_THAT(offsets(waiting.take_due(1, 2)), ElementsAre(3, 1));
  EXPECT_THAT(offsets(waiting.take_due(1, 2)), ElementsAre());
  EXPECT_THAT(offsets(waiting.take_due(2, 9)), ElementsAre(2, 5));
  EXPECT_EQ(waiting.size(), 0);
}

TEST(WaitingRecords, come_by_priority_once_they_are_due) {
  WaitingRecords waiting;
  waiting.add({0, Offset(0), 0});
  waiting.add({0, Offset(1), 5});
  waiting.add({100, Offset(2), 9});
  waiting.add({0, Offset(3), 5});
  std::vector<WaitingRecord> urgent = waiting.take_most_urgent(50, 2);
  ASSERT_EQ(urgent.size(), 2);
  EXPECT_EQ(urgent[0].offset(), Offset(1));
  EXPECT_EQ(urgent[1].offset(), Offset(3));
  urgent = waiting.take_most_urgent(100, 9);
  ASSERT_EQ(urgent.size(), 2);
  EXPECT_EQ(urgent[0].offset(), Offset(2));
  EXPECT_EQ(urgent[1].offset(), Offset(0));
}

}  // namespace
}  // namespace moldau::delivery
