#include <gmock/gmock.h>

#include "tiers/catalog/catalog.h"
#include "tiers/catalog/segments_for_test.h"

namespace moldau::tiers {
namespace {

using namespace test;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

// The id and end of the span at `offset`, or zeros.
std::pair<int64_t, int64_t> span_at(const RemoteLog& log, int64_t offset, const History& history) {
  const auto span = log.find(Offset(offset), history);
  return span ? std::pair(span->segment->id.least_significant, span->to.value()) : std::pair<int64_t, int64_t>();
}
std::pair<int64_t, int64_t> is(int64_t id, int64_t end) { return {id, end}; }

// The leader of epoch 0 uploaded up to offset 200. The leader of epoch 1 was elected uncleanly at offset 150.
RemoteLog log_with_two_histories() {
  RemoteLog log;
  add(log, segment_of(1, 0, 100));
  add(log, segment_of(2, 100, 200));
  add(log, segment_of(3, 120, 180, {{0, 120}, {1, 150}}));
  return log;
}

TEST(RemoteLog, counts_only_copied_segments) {
  RemoteLog log;
  const History history{epochs_of({{0, 0}}), Offset(100)};
  add(log, segment_of(1, 0, 100), SegmentState::copy_started);
  EXPECT_EQ(span_at(log, 0, history), is(0, 0));
  log.change_state(Uuid{7, 1}, SegmentState::copied);
  EXPECT_EQ(span_at(log, 0, history), is(1, 100));
  log.change_state(Uuid{7, 1}, SegmentState::deletion_started);
  log.change_state(Uuid{7, 1}, SegmentState::copied);  // from a deposed leader
  EXPECT_EQ(span_at(log, 0, history), is(0, 0));
  EXPECT_EQ(log.deleted_end(), Offset(100));
}

TEST(RemoteLog, chooses_segments_by_leader_epoch) {
  const RemoteLog log = log_with_two_histories();
  const History truncated{epochs_of({{0, 0}}), Offset(200)};
  const History current{epochs_of({{0, 0}, {1, 150}}), Offset(300)};
  EXPECT_EQ(span_at(log, 160, truncated), is(2, 200));
  EXPECT_EQ(span_at(log, 110, current), is(2, 150));
  EXPECT_EQ(span_at(log, 160, current), is(3, 180));
  EXPECT_EQ(span_at(log, 190, current), is(0, 0));
  EXPECT_THAT(log.gaps(offsets(0, 250), current), ElementsAre(offsets(180, 250)));
  EXPECT_EQ(log.whole_spans(Offset(0), current).size(), 1U);
  EXPECT_EQ(log.whole_spans(Offset(120), current).back().to, Offset(180));
}

TEST(RemoteLog, finds_gaps_at_both_ends_and_in_between) {
  RemoteLog log;
  add(log, segment_of(1, 10, 20));
  add(log, segment_of(2, 30, 40));
  add(log, segment_of(3, 32, 35));
  EXPECT_THAT(log.gaps(offsets(0, 50), {epochs_of({{0, 0}}), Offset(60)}),
              ElementsAre(offsets(0, 10), offsets(20, 30), offsets(40, 50)));
}

TEST(RemoteLog, infers_the_newest_history_that_leads_to_an_epoch) {
  RemoteLog log = log_with_two_histories();
  add(log, segment_of(4, 220, 240, {{3, 220}}));
  const auto inferred = [&](int64_t end, int32_t last_epoch) {
    const LeaderEpochs epochs = log.infer_epochs(offsets(0, end), LeaderEpoch(last_epoch));
    return std::vector(epochs.entries().begin(), epochs.entries().end());
  };
  const EpochEntry first{LeaderEpoch(0), Offset(0)};
  EXPECT_THAT(inferred(180, 5), ElementsAre(first, EpochEntry{LeaderEpoch(1), Offset(150)}));
  EXPECT_THAT(inferred(180, 0), ElementsAre(first));
  EXPECT_THAT(inferred(240, 3), ElementsAre(first, EpochEntry{LeaderEpoch(3), Offset(220)}));
}

class Trimming : public ::testing::Test {
 protected:
  void write(int64_t id, std::initializer_list<SegmentState> states) {
    for (const SegmentState state : states) {
      records.push_back(encode_metadata_record(segment_of(id, 10 * id, 10 * id + 10), state, 1, 0));
      catalog.apply(decode_metadata_record(records.back()).value(), catalog.next_offset());
    }
  }
  // The states that a broker sees if it starts to read at `from`.
  std::map<Uuid, SegmentState> replayed_from(Offset from) {
    Catalog other;
    for (; from.value() < std::ssize(records); from = from + 1)
      other.apply(decode_metadata_record(records[static_cast<size_t>(from.value())]).value(), from);
    std::map<Uuid, SegmentState> states;
    for (const auto& [id, entry] : other.log_of({Uuid{1, 2}, 0}).entries()) states[id] = entry.state;
    return states;
  }

  Catalog catalog;
  std::vector<Bytes> records;
};

TEST_F(Trimming, never_deletes_a_record_that_is_needed) {
  using enum SegmentState;
  write(0, {copy_started, copied, deletion_started, deleted});
  write(1, {copy_started, copied});
  for (int id = 2; id < 12; ++id) write(id, {copy_started, copied, deletion_started, deleted});
  const auto expected = replayed_from(Offset(0));
  EXPECT_THAT(catalog.plan_trim(40, 10).repeats, IsEmpty());
  const Catalog::TrimPlan plan = catalog.plan_trim(39, 10);
  EXPECT_EQ(plan.first_needed, Offset(4));
  ASSERT_EQ(plan.repeats.size(), 1U);
  // The repeated announcement alone would make a new reader take the segment for unfinished.
  write(1, {copy_started});
  EXPECT_EQ(replayed_from(catalog.plan_trim(39, 10).first_needed), expected);
  write(1, {copied});
  EXPECT_EQ(catalog.plan_trim(39, 10).first_needed, Offset(46));
  EXPECT_EQ(replayed_from(Offset(46)), expected);
}

}  // namespace
}  // namespace moldau::tiers
