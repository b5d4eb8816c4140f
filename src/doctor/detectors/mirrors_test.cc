#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "doctor/cluster_snapshot_for_test.h"

namespace moldau::doctor {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

struct MirrorProblems : ::testing::Test {
  MirrorProblems() {
    mirror().name = "m";
    mirror().topics.push_back({.name = "orders", .partitions = {{.state = "MIRRORING"}}});
  }
  client::MirrorStatus& mirror() {
    return snapshot.mirrors.empty() ? snapshot.mirrors.emplace_back() : snapshot.mirrors[0];
  }
  client::MirrorPartition& partition() { return mirror().topics[0].partitions[0]; }
  Finding finding() { return find_mirror_problems(snapshot).at(0); }

  SnapshotForTest snapshot;
};

TEST_F(MirrorProblems, an_election_at_the_source_is_no_finding_but_an_outage_is) {
  partition() = {.state = "WAITING", .reason = "no leader"};
  partition().trouble_ms = 5000;
  EXPECT_THAT(find_mirror_problems(snapshot), IsEmpty());
  partition().trouble_ms = minute_ms;
  EXPECT_EQ(finding().severity, Severity::critical);
  EXPECT_THAT(finding().evidence, Contains("orders-0: no leader"));
}

TEST_F(MirrorProblems, a_failed_partition_is_reported_at_once) {
  partition().state = "FAILED";
  EXPECT_THAT(finding().remedies, Contains(HasSubstr("moldau mirror recover m")));
}

TEST_F(MirrorProblems, lag_names_the_throttle) {
  partition().lag_ms = 10 * minute_ms;
  EXPECT_THAT(finding().remedies, Contains(HasSubstr("first copy")));
  mirror().settings.push_back({"throttled.rate", "1000"});
  EXPECT_THAT(finding().remedies, Contains(HasSubstr("--throttle none")));
}

TEST_F(MirrorProblems, a_producer_that_stayed_at_the_source_is_critical) {
  partition().state = "STOPPED";
  EXPECT_THAT(find_mirror_problems(snapshot), IsEmpty());
  partition().late_records = 3;
  EXPECT_EQ(finding().severity, Severity::critical);
}

}  // namespace
}  // namespace moldau::doctor
