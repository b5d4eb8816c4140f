#include <gmock/gmock.h>

#include "balancer/planner/model_for_test.h"
#include "doctor/detectors/detectors.h"

namespace moldau::doctor {
namespace {

using balancer::gigabyte;
using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

// Two brokers with ten replicas each. The disk of broker 1 holds 1,000 GB.
Findings diagnose_disk(int64_t used_percent, int64_t replica_bytes = 80 * gigabyte) {
  balancer::ModelForTest model(2);
  model.add(10, {1}, replica_bytes);
  model.add(10, {2}, replica_bytes);
  model.broker(1).disks = {{"/data", 1000 * gigabyte, (100 - used_percent) * 10 * gigabyte}};
  ClusterSnapshot snapshot;
  snapshot.balance.model = model;
  return diagnose(snapshot);
}

TEST(LogDirectories, warns_well_before_a_disk_is_full) {
  EXPECT_THAT(diagnose_disk(85), IsEmpty());
  const Finding finding = diagnose_disk(86).at(0);
  EXPECT_EQ(finding.severity, Severity::warning);
  EXPECT_EQ(finding.summary, "The disk of log directory /data on broker 1 is 86% full");
  EXPECT_THAT(finding.remedies, Contains(HasSubstr("moldau topic alter t0000")));
}

TEST(LogDirectories, a_nearly_full_disk_is_critical_and_reported_once) {
  const Findings findings = diagnose_disk(96);
  ASSERT_THAT(findings, SizeIs(1));
  EXPECT_EQ(findings[0].severity, Severity::critical);
}

TEST(LogDirectories, ignores_other_files_only_while_there_is_ample_space) {
  EXPECT_THAT(diagnose_disk(90, 0), IsEmpty());
  EXPECT_EQ(diagnose_disk(99, 0).at(0).severity, Severity::critical);
}

TEST(LogDirectories, names_a_failed_directory) {
  ClusterSnapshot snapshot;
  snapshot.balance.model.brokers = {{.id = 4, .failed_disks = {"/b"}}};
  const Finding finding = diagnose(snapshot).at(0);
  EXPECT_EQ(finding.summary, "Log directory /b on broker 4 has failed");
  EXPECT_THAT(finding.remedies, Contains(HasSubstr("systemctl start moldau")));
  snapshot.balance.model.brokers[0].hung_disks = {"/b"};
  EXPECT_EQ(diagnose(snapshot).at(0).summary, "Log directory /b on broker 4 is hung");
}

}  // namespace
}  // namespace moldau::doctor
