#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "doctor/cluster_snapshot_for_test.h"

namespace moldau::doctor {
namespace {

struct BackupFindings : ::testing::Test {
  BackupFindings() {
    snapshot.backup = {.coordinator_id = 1,
                       .interval_ms = minute_ms,
                       .complete_point_timestamp = test_now_ms - minute_ms,
                       .complete_point_age_ms = minute_ms,
                       .max_age_ms = 5 * minute_ms};
  }
  void set(const std::string& name, const std::string& value) {
    snapshot.topics["orders"].settings[name] = {.name = name, .value = value};
  }
  void expect_only(Severity severity, const std::string& summary) {
    found = find_backup_problems(snapshot);
    ASSERT_THAT(found, ::testing::SizeIs(1));
    EXPECT_EQ(found[0].severity, severity);
    EXPECT_THAT(found[0].summary, ::testing::HasSubstr(summary));
  }

  ClusterSnapshot snapshot;
  Findings found;
};

TEST_F(BackupFindings, a_recent_point_is_healthy) { EXPECT_THAT(diagnose(snapshot), ::testing::IsEmpty()); }

TEST_F(BackupFindings, a_failed_round_is_a_warning_until_the_point_is_outdated) {
  snapshot.backup->last_error = "access denied";
  expect_only(Severity::warning, "newest complete restore point");
  EXPECT_THAT(found.at(0).evidence, ::testing::Contains(::testing::HasSubstr("access denied")));
  snapshot.backup->complete_point_age_ms = 6 * minute_ms;
  expect_only(Severity::critical, "newest complete restore point");
}

TEST_F(BackupFindings, names_what_the_newest_point_lacks) {
  snapshot.backup->lack_count = 2;
  snapshot.backup->lacks = {"orders-0: it has no leader"};
  expect_only(Severity::warning, "newest complete restore point");
  EXPECT_THAT(found.at(0).evidence, ::testing::Contains(::testing::HasSubstr("2 partitions, such as orders-0")));
}

TEST_F(BackupFindings, the_absence_of_any_point_is_not_health) {
  snapshot.backup->complete_point_timestamp = -1;
  expect_only(Severity::notice, "no complete restore point");
  snapshot.backup->complete_point_age_ms = 6 * minute_ms;
  expect_only(Severity::critical, "no complete restore point");
}

TEST_F(BackupFindings, notices_what_is_not_backed_up) {
  set("moldau.backup.enable", "false");
  expect_only(Severity::notice, "leaves out 1 topic");
  snapshot.backup->interval_ms = 0;
  expect_only(Severity::notice, "makes no backup");
}

TEST_F(BackupFindings, a_store_that_is_ahead_is_a_warning_for_a_day) {
  snapshot.now_ms = test_now_ms;
  snapshot.backup->ahead_point_timestamp = test_now_ms - minute_ms;
  expect_only(Severity::warning, "that this cluster has lost");
  snapshot.now_ms += 1440 * minute_ms;
  expect_only(Severity::notice, "that this cluster has lost");
}

TEST_F(BackupFindings, warns_of_an_unfinished_restore) {
  set("moldau.restore.point", "a-point");
  expect_only(Severity::warning, "restore of topic orders is unfinished");
}

}  // namespace
}  // namespace moldau::doctor
