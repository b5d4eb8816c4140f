#include "doctor/detectors/partitioners.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace moldau::doctor {
namespace {

// The expected values come from running each real client against twelve partitions.
TEST(Partitioners, match_real_clients) {
  const auto partitions_for = [](std::string_view key) {
    std::vector<int32_t> all;
    for (const Partitioner& partitioner : partitioners) all.push_back(partitioner.partition_of(as_bytes(key), 12));
    return all;
  };
  using ::testing::ElementsAre;
  EXPECT_THAT(partitions_for("user-42"), ElementsAre(4, 7, 3, 4));
  EXPECT_THAT(partitions_for("a"), ElementsAre(4, 3, 0, 0));
  EXPECT_THAT(partitions_for("0"), ElementsAre(8, 5, 3, 8));
  EXPECT_THAT(partitions_for(std::string(100, 'k')), ElementsAre(4, 8, 7, 0));
  EXPECT_THAT(partitions_for("order-2"), ElementsAre(3, 9, 4, 11));
  EXPECT_THAT(partitions_for("3f2504e0-4f89-41d3-9a0c-0305e82c3301"), ElementsAre(8, 6, 3, 4));
}

}  // namespace
}  // namespace moldau::doctor
