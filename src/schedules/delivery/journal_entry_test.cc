#include "schedules/delivery/journal_entry.h"

#include <gtest/gtest.h>

#include "protocol/delivery_headers.h"

namespace moldau::delivery {
namespace {

TEST(JournalEntry, round_trips_and_rejects_truncated_values) {
  const Bytes bytes =
      encode(JournalValue{1, 15, 2, 14, OffsetSet({3, 4}), {Uuid{5, 6}, {7, 8}, 9, 10, OffsetSet({11, 12}), 13}});
  EXPECT_EQ(encode(decode_journal_value(bytes).value()), bytes);
  for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(decode_journal_value(ByteView(bytes).first(size)));
}

TEST(ScheduleProducer, supports_leader_epochs_beyond_15_bits) {
  const ScheduleProducer producer(Uuid{-1, 0}, 0);
  const ScheduleProducer neighbor(Uuid{-1, 0}, 1);
  for (const int32_t epoch : {0, 32'766, 32'767, 2'000'000'000}) {
    EXPECT_TRUE(protocol::is_schedule_producer(producer.id(epoch)));
    EXPECT_EQ(producer.leader_epoch(producer.id(epoch), ScheduleProducer::epoch(epoch)), epoch);
    EXPECT_EQ(neighbor.leader_epoch(producer.id(epoch), ScheduleProducer::epoch(epoch)), -1);
  }
}

TEST(ScheduleProducer, positions_stay_in_order_when_sequences_wrap) {
  const TargetProgress progress{
      .position = {3, INT32_MAX - 1}, .intent_offsets = OffsetSet({0, 5}), .intent_leader_epoch = 3};
  EXPECT_EQ(progress.position_after_intent(), (ProducerPosition{3, 3}));
  EXPECT_TRUE(progress.position.is_before(progress.position_after_intent()));
  EXPECT_FALSE(progress.position_after_intent().is_before(progress.position));
}

}  // namespace
}  // namespace moldau::delivery
