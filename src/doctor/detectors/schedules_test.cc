#include <gmock/gmock.h>

#include "doctor/cluster_snapshot_for_test.h"
#include "doctor/schedule_settings.h"

namespace moldau::doctor {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// The schedule topic `later`, which has pending records, and its target `orders`.
struct Schedules : ::testing::Test {
  SnapshotForTest snapshot;
  TopicSnapshot& target = snapshot.add_topic("orders", 2);
  TopicSnapshot& topic = snapshot.add_topic("later", 2);

  Schedules() {
    set(schedule_target_config, "orders");
    set("message.timestamp.type", "LogAppendTime");
    set("max.compaction.lag.ms", "9223372036854775806");
    set("retention.ms", "-1");
    topic.schedules[0] = topic.schedules[1] = {.waiting_count = 9, .due_count = 4, .is_known = true};
  }
  void set(const std::string& name, std::optional<std::string> value) { topic.settings[name] = {name, value}; }
  void await_group() {
    set("moldau.schedule.group", "workers");
    topic.schedules[0].awaits_group = true;
  }
  Finding only_finding() const {
    const Findings findings = diagnose(snapshot);
    EXPECT_EQ(findings.size(), 1u);
    return findings.empty() ? Finding{} : findings.front();
  }
};

TEST_F(Schedules, ignores_pending_records) { EXPECT_THAT(diagnose(snapshot), IsEmpty()); }

TEST_F(Schedules, detects_stall_without_topic_configs) {
  topic.settings.clear();
  topic.schedules[1].stall = "no leader";
  EXPECT_THAT(only_finding().evidence, ElementsAre("later-1: no leader"));
}

TEST_F(Schedules, reports_missing_target_only_if_delivery_stalls) {
  snapshot.topics.erase("orders");
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
  topic.schedules[0].stall = "no target";
  EXPECT_THAT(only_finding().remedies, Contains("moldau topic create orders --partitions 2"));
}

TEST_F(Schedules, reports_target_with_too_few_partitions) {
  snapshot.add_topic("orders", 1);
  topic.schedules[1].stall = "no partition";
  EXPECT_THAT(only_finding().remedies, ElementsAre("moldau topic alter orders --partitions 2"));
}

TEST_F(Schedules, reports_lost_target_config_unless_leader_still_delivers) {
  topic.settings.erase(schedule_target_config);
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
  topic.schedules[0].stall = topic.schedules[1].stall = "no target";
  EXPECT_THAT(only_finding().remedies, Contains(HasSubstr("in ONE command")));
}

TEST_F(Schedules, kafka_leader_is_critical_with_finite_retention) {
  set(schedule_target_config, std::nullopt);  // Apache Kafka describes unknown configs with a null value
  topic.schedules[0] = topic.schedules[1] = {};
  EXPECT_THAT(only_finding().summary, HasSubstr("Apache Kafka leads 2 partitions"));
  EXPECT_EQ(only_finding().severity, Severity::warning);
  for (const char* limit : {"retention.ms", "retention.bytes"}) {
    set(limit, "1000");
    EXPECT_EQ(only_finding().severity, Severity::critical) << limit;
    set(limit, "-1");
  }
}

TEST_F(Schedules, reports_undeliverable_records_with_reason) {
  topic.schedules[1].undeliverable_count = 3;
  topic.schedules[1].first_undeliverable = "offset 7 is too large";
  EXPECT_THAT(only_finding().summary, HasSubstr("3 records"));
  EXPECT_THAT(only_finding().evidence, ElementsAre("later-1: offset 7 is too large"));
}

TEST_F(Schedules, schedule_group_must_exist) {
  set("moldau.schedule.group", "workers");
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
  await_group();
  EXPECT_THAT(only_finding().summary, HasSubstr("workers, which does not exist"));
  snapshot.not_examined["COORDINATOR_LOAD_IN_PROGRESS"] = {"group workers"};
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
}

TEST_F(Schedules, schedule_group_needs_members_or_commits) {
  await_group();
  GroupSnapshot& group = snapshot.add_group("workers", test_partition, 1'000);
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
  group.description.members.clear();
  EXPECT_THAT(only_finding().summary, HasSubstr("has no members"));
  group.positions[test_partition].commits = {{test_now_ms - 10'000, 1'000}};
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
}

TEST_F(Schedules, schedule_group_consuming_other_topic_is_a_notice) {
  await_group();
  snapshot.add_group("workers", {"later", 0}, 1'000);
  EXPECT_EQ(only_finding().severity, Severity::notice);
}

TEST_F(Schedules, suggests_removing_retired_configs) {
  target.settings["moldau.delivery.delay.ms"] = {};
  EXPECT_THAT(only_finding().remedies, Contains("moldau topic alter orders --unset moldau.delivery.delay.ms"));
}

TEST_F(Schedules, reports_delivery_headers_on_regular_topic) {
  topic.delivery_headers = target.delivery_headers = {{"moldau.deliver.at", 2}};
  EXPECT_THAT(only_finding().remedies, ElementsAre(HasSubstr("--deliver-to orders")));
  target.settings.clear();  // the topic's configs are unknown
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
}

TEST_F(Schedules, priority_header_requires_priorities_config) {
  topic.delivery_headers = {{"moldau.deliver.at", 2}, {"moldau.priority", 1}};
  EXPECT_THAT(only_finding().evidence, ElementsAre("moldau.priority in 1 sampled record"));
  set("moldau.schedule.priorities", "3");
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
}

TEST_F(Schedules, ignores_mirrored_schedule_topic) {
  topic.settings.erase(schedule_target_config);
  set("message.timestamp.type", "CreateTime");
  topic.schedules.clear();
  topic.delivery_headers = {{"moldau.deliver.at", 2}};
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
}

TEST(DeliveryHeaders, excludes_headers_preserved_by_delivery_or_on_dead_letters) {
  client::FetchedRecord record;
  for (const char* name : {"trace", "moldau.priority", "moldau.expire.at", "moldau.deliver.after"})
    record.headers.emplace_back(name, std::nullopt);
  EXPECT_THAT(delivery_headers_of(record), ElementsAre("moldau.deliver.after", "moldau.expire.at", "moldau.priority"));
  record.headers.emplace_back("moldau.delayed.offset", std::nullopt);
  EXPECT_THAT(delivery_headers_of(record), ElementsAre("moldau.deliver.after"));
  record.headers.emplace_back("__dlq.errors.topic", std::nullopt);
  EXPECT_THAT(delivery_headers_of(record), IsEmpty());
}

}  // namespace
}  // namespace moldau::doctor
