#include <gmock/gmock.h>

#include "doctor/detectors/detectors.h"

namespace moldau::doctor {
namespace {

TEST(HangingTransactions, reports_one_that_has_been_idle_for_a_minute) {
  ClusterSnapshot snapshot;
  snapshot.untracked_transactions = {{.partition = {"orders", 3}, .start_offset = 17, .last_timestamp_ms = 0}};
  snapshot.now_ms = 59'000;
  EXPECT_THAT(diagnose(snapshot), testing::IsEmpty());
  snapshot.now_ms = 60'000;
  EXPECT_THAT(diagnose(snapshot).at(0).remedies, testing::Contains(testing::EndsWith("transaction abort orders 3 17")));
}

}  // namespace
}  // namespace moldau::doctor
