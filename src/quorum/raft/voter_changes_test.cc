#include "quorum/raft/voter_changes.h"

#include <gmock/gmock.h>

namespace moldau::raft {
namespace {

using protocol::ErrorCode;
using ::testing::HasSubstr;

Uuid make_directory_id(int64_t number) { return {1, number}; }
Voter voter(int32_t id, int64_t disk = 0, uint16_t port = 9093) {
  return {id, make_directory_id(disk == 0 ? id : disk), {{"CONTROLLER", "c", port}}};
}

TEST(VoterChanges, voter_key_includes_directory_id) {
  const std::vector<Voter> two_voters{voter(1), voter(2)};
  EXPECT_EQ(*add_voter(two_voters, voter(3)), (std::vector<Voter>{voter(1), voter(2), voter(3)}));
  EXPECT_EQ(add_voter(two_voters, voter(2)).error().error, ErrorCode::duplicate_voter);
  const VoterChangeResult replaced = add_voter(two_voters, voter(2, 22));
  EXPECT_EQ(replaced.error().error, ErrorCode::duplicate_voter);
  EXPECT_THAT(replaced.error().message, HasSubstr("remove this voter first"));

  EXPECT_EQ(*remove_voter(two_voters, {2, make_directory_id(2)}), std::vector<Voter>{voter(1)});
  EXPECT_EQ(remove_voter(two_voters, {2, make_directory_id(22)}).error().error, ErrorCode::voter_not_found);
  EXPECT_EQ(remove_voter({voter(1)}, {1, make_directory_id(1)}).error().error, ErrorCode::invalid_request);

  EXPECT_EQ(*update_voter(two_voters, voter(2, 2, 5)), (std::vector<Voter>{voter(1), voter(2, 2, 5)}));
  EXPECT_EQ(update_voter(two_voters, voter(2, 22)).error().error, ErrorCode::voter_not_found);
}

}  // namespace
}  // namespace moldau::raft
