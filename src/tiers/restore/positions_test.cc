#include "tiers/restore/positions.h"

#include <gmock/gmock.h>

#include "groups/group_records.h"
#include "protocol/batch_builder.h"
#include "protocol/transaction_marker.h"

namespace moldau::tiers::test {
namespace {

// Partition t-0 ends at offset 100.
RestoredLogs restored_logs() { return {{"t", {Uuid{1, 2}, {{Offset(0), Offset(100)}}}}}; }

template <class Record>
Bytes batch_with(const Record& record, int64_t producer = -1) {
  protocol::BatchBuilder batch({.producer_id = ProducerId(producer), .is_transactional = producer >= 0});
  batch.append(0, ByteView(record.key), ByteView(*record.value));
  return batch.finish();
}

TEST(Positions, lowers_committed_offsets_but_not_pending_ones) {
  Positions positions(false);
  const auto commit = [&](std::string group, std::string topic, int64_t offset, int32_t epoch, int64_t producer = -1) {
    positions.replay(batch_with(groups::offset_record({group, topic, 0}, {offset, epoch}), producer));
  };
  commit("within", "t", 100, 2000);
  commit("beyond", "t", 101, -1);
  commit("lost-topic", "u", 5, 0);
  commit("committed", "t", 200, -1, 1);
  commit("aborted", "t", 200, -1, 2);
  commit("open", "t", 200, -1, 3);
  positions.replay(protocol::marker_batch({ProducerId(1), ProducerEpoch(0), true}, 0));
  positions.replay(protocol::marker_batch({ProducerId(2), ProducerEpoch(0), false}, 0));
  std::vector<LoweredOffset> lowered;
  EXPECT_EQ(positions.lower(restored_logs(), lowered).size(), 3U);
  EXPECT_THAT(lowered, testing::ElementsAre(LoweredOffset{"beyond", "t", 0, 101, 100},
                                            LoweredOffset{"committed", "t", 0, 200, 100},
                                            LoweredOffset{"lost-topic", "u", 0, 5, 0}));
}

TEST(Positions, forgets_acknowledgments_of_lost_records) {
  Positions positions(true);
  share::SharePartitionState state;
  state.start_offset = 90;
  state.batches = {{95, 105, share::RecordState::acknowledged, 1}, {110, 120, share::RecordState::archived, 1}};
  positions.replay(batch_with(share::snapshot_record({"g", Uuid{1, 2}, 0}, state)));
  std::vector<LoweredOffset> lowered;
  const auto records = positions.lower(restored_logs(), lowered);
  ASSERT_EQ(records.size(), 1U);
  const auto parsed = share::parse_state_record(records[0].key, ByteView(*records[0].value)).value().value();
  const auto& restored = std::get<share::SharePartitionState>(parsed.value);
  EXPECT_EQ(restored.start_offset, 90);
  EXPECT_THAT(restored.batches, testing::ElementsAre(share::StateBatch{95, 99, share::RecordState::acknowledged, 1}));
}

}  // namespace
}  // namespace moldau::tiers::test
