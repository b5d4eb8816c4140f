#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "doctor/cluster_snapshot_for_test.h"
#include "doctor/upload_backlog.h"

namespace moldau::doctor {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// Records of 100 bytes in segments of 1,000 records. Offsets below 8,000 are only remote, and those from 9,000 on only
// local. 600 records were written in the lookback window.
struct TiersTest : ::testing::Test {
  TiersTest() {
    snapshot.has_upload_history = true;
    set("remote.storage.enable", "true");
    set("local.retention.ms", "3600000");
    set("local.retention.bytes", "-2");
    set("retention.bytes", "-1");
    set("remote.copy.lag.ms", "0");
    set("remote.copy.lag.bytes", "-1");
    set("segment.bytes", "100000");
    set("segment.ms", "604800000");
    tiers = {.local_start = 8'000, .uploaded_end = 9'000, .has_uploads = true};
    grow_to(9'500, minute_ms);
  }

  void set(const std::string& name, const std::string& value) { topic.settings[name] = {.name = name, .value = value}; }
  // `age_ms` is the age of the records that are not uploaded.
  void grow_to(int64_t end, int64_t age_ms) {
    partition.end = partition.last_stable = end;
    partition.window_start_offset = end - 600;
    partition.bytes = (end - tiers.local_start) * 100 - 1;
    tiers.first_unuploaded = {.timestamp_ms = test_now_ms - age_ms, .bytes_per_record = 100};
    tiers.marker_timestamp_ms = test_now_ms - age_ms;
  }
  void stall() { grow_to(14'000, 30 * minute_ms); }
  Finding only_finding() {
    const Findings found = diagnose(snapshot);
    EXPECT_THAT(found, SizeIs(1));
    return found.empty() ? Finding{} : found.front();
  }

  SnapshotForTest snapshot;
  TopicSnapshot& topic = snapshot.add_topic("orders", 1);
  PartitionSnapshot& partition = topic.partitions.front();
  TierSnapshot& tiers = partition.tiers;
};

TEST_F(TiersTest, healthy_topic_has_no_findings) { EXPECT_THAT(diagnose(snapshot), IsEmpty()); }

TEST_F(TiersTest, record_size_counts_only_local_records) { EXPECT_EQ(partition.bytes_per_record(0), 100); }

TEST_F(TiersTest, ignores_old_records_in_the_active_segment) {
  grow_to(9'999, 3 * 1440 * minute_ms);
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
}

TEST_F(TiersTest, ignores_a_recent_burst) {
  grow_to(50'000, 2 * minute_ms);
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
}

TEST_F(TiersTest, ignores_many_records_that_are_smaller_than_the_earlier_ones) {
  stall();
  tiers.first_unuploaded.bytes_per_record = 15;
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
}

TEST_F(TiersTest, reports_stopped_uploads_with_the_time_until_the_disk_is_full) {
  stall();
  snapshot.tiered_disks = {{.broker = 1, .path = "/roomy", .usable_bytes = 1 << 30, .replicas = {test_partition}},
                           {.broker = 2, .path = "/tight", .usable_bytes = 3'600'000, .replicas = {test_partition}}};
  const Finding finding = only_finding();
  EXPECT_EQ(finding.severity, Severity::warning);
  EXPECT_EQ(finding.summary, "Uploads of topic orders have stopped");
  EXPECT_THAT(finding.evidence.back(), HasSubstr("/tight on broker 2"));
  EXPECT_THAT(finding.evidence.back(), HasSubstr("full in about 10h 0m"));
  snapshot.tiered_disks.back().usable_bytes /= 10;
  EXPECT_EQ(only_finding().severity, Severity::critical);
}

TEST_F(TiersTest, small_segment_with_old_records_is_a_notice_until_an_upload_hangs) {
  grow_to(9'100, 8 * 1440 * minute_ms);
  EXPECT_THAT(only_finding().summary, HasSubstr("old records that are not uploaded"));
  EXPECT_EQ(only_finding().severity, Severity::notice);
  tiers.attempts = {{test_now_ms - 9 * minute_ms, 9'000}};
  EXPECT_THAT(only_finding().summary, HasSubstr("have stopped"));
}

TEST_F(TiersTest, stopped_uploads_are_a_notice_without_their_history) {
  stall();
  snapshot.has_upload_history = false;
  EXPECT_EQ(only_finding().severity, Severity::notice);
}

TEST_F(TiersTest, respects_the_copy_lag) {
  stall();
  set("remote.copy.lag.ms", "1500000");
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
  set("remote.copy.lag.ms", "-1");  // the local retention
  set("remote.copy.lag.bytes", "400000");
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
  set("remote.copy.lag.bytes", "200000");
  EXPECT_EQ(find_upload_marker(tier_settings(topic.settings), partition)->offset, 13'000);
  EXPECT_THAT(only_finding().summary, HasSubstr("have stopped"));
}

TEST_F(TiersTest, ignores_a_topic_with_disabled_uploads) {
  stall();
  set("remote.log.copy.disable", "true");
  set("local.retention.ms", "-2");
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
}

TEST_F(TiersTest, freshly_enabled_topic_is_healthy) {
  tiers = {.local_start = 0, .uploaded_end = 0};
  stall();
  EXPECT_EQ(only_finding().severity, Severity::notice);
  tiers.attempts = {{test_now_ms - 5'000, 0}, {test_now_ms - 5'000, 1'000}, {test_now_ms - 5'000, 2'000}};
  EXPECT_THAT(only_finding().summary, HasSubstr("catching up"));
  EXPECT_FALSE(has_problems(diagnose(snapshot)));
}

TEST_F(TiersTest, reports_repeated_attempts_at_once) {
  tiers.attempts = {{test_now_ms - 5'000, 9'000},
                    {test_now_ms - 4'000, 8'000},
                    {test_now_ms - 3'000, 9'000},
                    {test_now_ms - 2'000, 9'000}};
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
  tiers.attempts.push_back({test_now_ms - 1'000, 9'000});
  EXPECT_THAT(only_finding().summary, HasSubstr("keep failing"));
}

TEST_F(TiersTest, compares_the_upload_rate_with_the_write_rate) {
  stall();
  tiers.attempts = {{test_now_ms - 9 * minute_ms, 8'000}};
  EXPECT_EQ(only_finding().severity, Severity::notice);
  partition.window_start_offset = 12'000;
  EXPECT_THAT(only_finding().summary, HasSubstr("written faster than it is uploaded"));
}

TEST_F(TiersTest, partition_that_waits_for_its_turn_has_not_stopped) {
  stall();
  TopicSnapshot& other = snapshot.topics["other"] = topic;
  other.metadata.name = "other";
  other.partitions.front().tiers.attempts = {{test_now_ms - minute_ms, 5'000}};
  EXPECT_FALSE(has_problems(diagnose(snapshot)));
}

TEST_F(TiersTest, blames_an_open_transaction) {
  stall();
  partition.last_stable = 9'400;
  const Finding finding = only_finding();
  EXPECT_THAT(finding.summary, HasSubstr("An open transaction"));
  EXPECT_THAT(finding.evidence.front(), HasSubstr("offset 9400"));
  partition.last_stable = 13'990;
  EXPECT_THAT(only_finding().summary, HasSubstr("have stopped"));
}

TEST_F(TiersTest, notices_that_tiering_frees_no_space) {
  set("local.retention.ms", "-2");
  const Finding finding = only_finding();
  EXPECT_EQ(finding.severity, Severity::notice);
  EXPECT_EQ(finding.pitfall, "no local retention");
  set("local.retention.bytes", "1000000");
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
}

TEST_F(TiersTest, notices_a_group_that_reads_from_the_store) {
  GroupSnapshot& group = snapshot.add_group("billing", test_partition, 7'000);
  const Finding finding = only_finding();
  EXPECT_EQ(finding.severity, Severity::notice);
  EXPECT_THAT(finding.evidence.front(), HasSubstr("1,000 records"));
  group.description.members.clear();
  EXPECT_THAT(find_remote_readers(snapshot), IsEmpty());
}

TEST_F(TiersTest, local_retention_endangers_no_unconsumed_record) {
  set("local.retention.bytes", "1000");
  ConsumerPosition& position = snapshot.add_group("billing", test_partition, 7'000).positions[test_partition];
  position.next_record = UnreadRecord{.offset = 7'000,
                                      .timestamp_ms = test_now_ms - 90 * minute_ms,
                                      .arrival_ms = test_now_ms - 90 * minute_ms,
                                      .is_remote = true};
  const Findings stuck = find_poison_records(snapshot);
  ASSERT_THAT(stuck, SizeIs(1));
  EXPECT_THAT(stuck[0].evidence, Contains(HasSubstr("the cause may be the store")));
  position.first_pass_committed = 6'000;
  const Findings found = find_lag(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::warning);
  EXPECT_THAT(found[0].evidence[0], HasSubstr("has waited at least 1h 30m"));
}

TEST_F(TiersTest, reports_remote_metadata_that_expires_before_its_segments) {
  TopicSnapshot& metadata = snapshot.add_topic("__remote_log_metadata", 1);
  EXPECT_EQ(only_finding().severity, Severity::critical);
  metadata.settings["retention.ms"].value = "999604800000";
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
  metadata.settings["retention.ms"].value = "-1";
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
  metadata.metadata.partitions.front().isr = {1};
  const Findings found = find_remote_metadata_problems(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].summary, HasSubstr("blocks uploads"));
}

TEST_F(TiersTest, reports_a_leader_without_remote_metadata) {
  tiers.error = protocol::ErrorCode::replica_not_available;
  EXPECT_THAT(diagnose(snapshot), IsEmpty());  // it answered in the other pass
  tiers.uploaded_end = -1;
  EXPECT_THAT(only_finding().summary, HasSubstr("Broker 1 does not know the remote segments"));
}

}  // namespace
}  // namespace moldau::doctor
