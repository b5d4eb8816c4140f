#include "replicas/replication/follower_replica.h"

#include <gtest/gtest.h>

namespace moldau::replication {
namespace {

using protocol::ErrorCode;

LeaderEpochs epochs(std::initializer_list<std::pair<int32_t, int64_t>> starts) {
  LeaderEpochs all;
  for (const auto& [epoch, start] : starts) all.assign(LeaderEpoch(epoch), Offset(start));
  return all;
}

// A follower in leader epoch 8, with offsets 10 to 29 and high watermark 25.
class FollowerReplicaTest : public testing::Test {
 protected:
  [[nodiscard]] LogView log() const { return {start_, end_, Offset(25), epochs_}; }
  [[nodiscard]] FetchResult make_response(ErrorCode error = ErrorCode::none) const {
    return {
        .position = follower_.next_fetch(log()), .error = error, .high_watermark = Offset(28), .log_start = Offset(12)};
  }
  template <class Expected>
  Expected step(const FetchResult& response) {
    const Step actual = follower_.on_response(response, log(), 1000);
    EXPECT_TRUE(std::holds_alternative<Expected>(actual)) << actual.index();
    return std::holds_alternative<Expected>(actual) ? std::get<Expected>(actual) : Expected{};
  }
  Truncate truncation_for(int32_t epoch, int64_t end) {
    FetchResult response = make_response();
    response.diverging_epoch = EpochEnd{LeaderEpoch(epoch), Offset(end)};
    return step<Truncate>(response);
  }

  Offset start_{10};
  Offset end_{30};
  LeaderEpochs epochs_ = epochs({{2, 10}, {4, 20}, {7, 26}});
  FollowerReplica follower_{{.max_backoff_ms = 500}, LeaderEpoch(8)};
};

TEST_F(FollowerReplicaTest, fetches_from_log_end_offset) {
  EXPECT_EQ(follower_.next_fetch(log()), (FetchPosition{LeaderEpoch(8), Offset(30), LeaderEpoch(7), Offset(10)}));
  epochs_.clear();
  EXPECT_EQ(follower_.next_fetch(log()).last_fetched_epoch, no_leader_epoch);
}

TEST_F(FollowerReplicaTest, high_watermark_follows_leader_but_never_decreases) {
  auto append = step<Append>(make_response());
  EXPECT_EQ(append.leader_log_start, Offset(12));
  EXPECT_EQ(append.high_watermark(log()), Offset(28));
  append.leader_high_watermark = Offset(40);
  EXPECT_EQ(append.high_watermark(log()), Offset(30)) << "capped at the local log end offset";
  append.leader_high_watermark = Offset(20);
  EXPECT_EQ(append.high_watermark(log()), Offset(25)) << "a new leader's high watermark may be lower";
}

TEST_F(FollowerReplicaTest, accepts_batch_containing_leader_log_start_offset) {
  FetchResult records = make_response();
  records.first_batch_offset = Offset(27);
  records.log_start = Offset(30);
  EXPECT_EQ(step<Append>(records).truncate_fully_at, Offset(27)) << "the leader has deleted all local offsets";
  records.log_start = Offset(12);
  start_ = end_;
  EXPECT_EQ(step<Append>(records).truncate_fully_at, Offset(27)) << "the local log is empty";
  records.first_batch_offset = Offset(30);
  EXPECT_EQ(step<Append>(records).truncate_fully_at, std::nullopt);
}

TEST_F(FollowerReplicaTest, truncates_to_end_of_last_common_epoch) {
  EXPECT_EQ(truncation_for(7, 28).to, Offset(28)) << "the leader's end offset is lower";
  EXPECT_EQ(truncation_for(4, 28).to, Offset(26)) << "the local end offset is lower";
  EXPECT_EQ(truncation_for(5, 24).to, Offset(26)) << "epoch 5 is unknown locally, so use the end of epoch 4";
  EXPECT_EQ(truncation_for(1, 28).to, Offset(10)) << "no common epoch";
}

TEST_F(FollowerReplicaTest, counts_committed_records_lost_by_truncation) {
  EXPECT_EQ(truncation_for(7, 28).lost_committed_records, 0);
  EXPECT_EQ(truncation_for(4, 22).lost_committed_records, 3);
}

TEST_F(FollowerReplicaTest, truncation_removes_empty_leader_epoch) {
  epochs_ = epochs({{2, 10}, {4, 20}, {7, 30}});
  EXPECT_EQ(truncation_for(4, 30).to, Offset(30));
  epochs_.truncate_from_end(Offset(30));
  EXPECT_EQ(follower_.next_fetch(log()).last_fetched_epoch, LeaderEpoch(4));
}

TEST_F(FollowerReplicaTest, lists_leader_offsets_on_offset_out_of_range) {
  step<ListLeaderOffsets>(make_response(ErrorCode::offset_out_of_range));
  const Step leader_behind = follower_.on_leader_offsets(Offset(0), Offset(24), log(), 1000);
  ASSERT_TRUE(std::holds_alternative<Truncate>(leader_behind));
  EXPECT_EQ(std::get<Truncate>(leader_behind).to, Offset(24));
  EXPECT_EQ(std::get<Truncate>(leader_behind).lost_committed_records, 1);
  const Step leader_ahead = follower_.on_leader_offsets(Offset(31), Offset(50), log(), 1000);
  ASSERT_TRUE(std::holds_alternative<TruncateFully>(leader_ahead));
  EXPECT_EQ(std::get<TruncateFully>(leader_ahead).start_offset, Offset(31));
  EXPECT_TRUE(std::holds_alternative<BackOff>(follower_.on_leader_offsets(Offset(30), Offset(30), log(), 1000)));
}

TEST_F(FollowerReplicaTest, stops_when_the_leader_has_a_newer_epoch) {
  step<AwaitMetadata>(make_response(ErrorCode::fenced_leader_epoch));
}

TEST_F(FollowerReplicaTest, ignores_responses_for_stale_fetch_position) {
  FetchResult stale = make_response(ErrorCode::fenced_leader_epoch);
  stale.position.leader_epoch = LeaderEpoch(7);
  step<Ignore>(stale);
  stale = make_response();
  end_ = Offset(28);
  step<Ignore>(stale);
}

TEST_F(FollowerReplicaTest, backs_off_exponentially) {
  for (const int64_t backoff_ms : {50, 100, 200, 400, 500, 500})
    EXPECT_EQ(step<BackOff>(make_response(ErrorCode::not_leader_or_follower)).until_ms, 1000 + backoff_ms);
  step<Append>(make_response());
  const auto backoff = step<BackOff>(make_response(ErrorCode::kafka_storage_error));
  EXPECT_EQ(backoff.until_ms, 1050);
  EXPECT_EQ(backoff.reason, ErrorCode::kafka_storage_error);
}

}  // namespace
}  // namespace moldau::replication
