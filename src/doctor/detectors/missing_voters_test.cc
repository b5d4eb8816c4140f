#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "doctor/cluster_snapshot_for_test.h"

namespace moldau::doctor {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

struct MissingVoters : ::testing::Test {
  MissingVoters() {
    snapshot.quorum.leader_id = 1;
    for (int32_t id = 1; id <= 3; ++id) snapshot.quorum.voters.push_back({.id = id, .last_fetch_ms = test_now_ms});
  }
  SnapshotForTest snapshot;
};

TEST_F(MissingVoters, static_voter_is_replaced_without_reconfiguration) {
  EXPECT_THAT(find_missing_voters(snapshot), IsEmpty());
  snapshot.quorum.voters[2].last_fetch_ms = -1;
  const Finding found = diagnose(snapshot).at(0);
  EXPECT_EQ(found.summary,
            "Voter 3 of the metadata quorum is missing: losing another voter makes the cluster unavailable");
  EXPECT_THAT(found.remedies, Contains(HasSubstr("controller.quorum.voters")));
}

TEST_F(MissingVoters, dynamic_voter_with_new_directory_id_must_be_added_again) {
  snapshot.quorum.voters[2] = {.id = 3, .directory_id = {7, 7}, .last_fetch_ms = test_now_ms - minute_ms};
  snapshot.quorum.observers = {{.id = 3, .directory_id = {8, 8}}};
  EXPECT_THAT(find_missing_voters(snapshot).at(0).remedies, ElementsAre(HasSubstr("remove-voter 3, then")));
}

TEST_F(MissingVoters, still_warns_after_shrinking_to_two_voters) {
  snapshot.quorum.voters.pop_back();
  EXPECT_THAT(find_missing_voters(snapshot).at(0).summary, HasSubstr("two voters"));
}

}  // namespace
}  // namespace moldau::doctor
