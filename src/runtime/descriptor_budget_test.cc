#include "runtime/descriptor_budget.h"

#include <gtest/gtest.h>

namespace moldau::runtime {
namespace {

TEST(DescriptorBudget, never_exceeds_the_limit) {
  for (const size_t limit : {8U, 64U, 256U, 1024U, 4096U, 20'000U, 65'536U, 1'048'576U}) {
    const DescriptorBudget budget = DescriptorBudget::of(limit);
    EXPECT_GT(budget.log_files, 0U) << limit;
    EXPECT_GT(budget.connections, 0U) << limit;
    EXPECT_LT(budget.log_files + budget.connections, limit) << limit;
  }
}

TEST(DescriptorBudget, allows_10000_connections_with_20000_descriptors) {
  EXPECT_GT(DescriptorBudget::of(20'000).connections, 10'000U);
}

}  // namespace
}  // namespace moldau::runtime
