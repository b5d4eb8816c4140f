#include <gtest/gtest.h>

#include "base/rounds_for_test.h"
#include "replicas/replication/partition_for_test.h"

namespace moldau::replication {
namespace {

TEST(Replication, keeps_committed_records_and_converges) {
  Coverage coverage;
  const auto seeds = static_cast<int64_t>(rounds_for_test(4000));
  for (int64_t seed = 0; seed < seeds; ++seed) {
    const std::string failure = PartitionForTest(static_cast<uint64_t>(seed), coverage, false).run();
    if (failure.empty()) continue;
    PartitionForTest replay(static_cast<uint64_t>(seed), coverage, true);
    replay.run();
    FAIL() << "seed " << seed << ", " << failure << "\n" << replay.trace();
  }
  EXPECT_GT(coverage.committed, 2 * seeds);
  EXPECT_GT(coverage.truncations, seeds / 8);
  EXPECT_GT(coverage.full_truncations, seeds / 40);
  EXPECT_GT(coverage.leader_changes, 2 * seeds);
  EXPECT_GT(coverage.isr_changes, 2 * seeds);
}

}  // namespace
}  // namespace moldau::replication
