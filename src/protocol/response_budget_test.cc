#include "protocol/response_budget.h"

#include <gtest/gtest.h>

#include "protocol/messages/describe_groups_response.h"

namespace moldau::protocol {
namespace {

TEST(ResponseBudget, measures_nested_and_nullable_fields) {
  DescribeGroupsResponse::DescribedGroup group;
  group.members.resize(2);
  group.members[0].group_instance_id = std::string(100, 'i');
  group.members[1].member_metadata.resize(1000);
  EXPECT_EQ(memory_bytes(group), sizeof group + 2 * sizeof group.members[0] + 1100);
}

TEST(ResponseBudget, distinguishes_too_large_from_retriable) {
  ResponsePool pool{100'000};
  {
    ResponseBudget first(pool);
    EXPECT_EQ(first.reserve_part(100'000), ErrorCode::none);
    EXPECT_EQ(ResponseBudget(pool).reserve_part(60'000), ResponseBudget::retry_later);
    EXPECT_EQ(ResponseBudget(pool).reserve_part(100'001), ResponseBudget::too_large);
    EXPECT_EQ(ResponseBudget(pool).reserve_part(ResponseBudget::guaranteed_bytes), ErrorCode::none);
    EXPECT_EQ(first.reserve_part(1), ResponseBudget::retry_later);
  }
  ResponseBudget list(pool);
  EXPECT_EQ(list.reserve_entry(60'000), ErrorCode::none);
  EXPECT_EQ(list.reserve_entry(60'000), ResponseBudget::too_large);
}

}  // namespace
}  // namespace moldau::protocol
