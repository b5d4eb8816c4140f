#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "doctor/cluster_snapshot_for_test.h"

namespace moldau::doctor {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

struct DeadLettersTest : ::testing::Test {
  DeadLettersTest() {
    group.description.type = client::share_group_type;
    set_dead_letter_topic("dlq.orders");
    snapshot.add_topic("dlq.orders", 1).settings[std::string(client::dead_letter_enable_config)].value = "true";
  }
  void set_dead_letter_topic(const std::string& name) {
    const std::string setting(client::dead_letter_topic_config);
    group.settings[setting] = {.name = setting, .value = name};
  }
  void add_dead_letter(int64_t offset, const std::string& reason) {
    client::DeadLetter& dead_letter = snapshot.dead_letters.emplace_back();
    dead_letter.topic = {"dlq.orders", 0};
    dead_letter.timestamp_ms = test_now_ms - 1'000 + offset;
    dead_letter.source = test_partition;
    dead_letter.source_offset = offset;
    dead_letter.group = "workers";
    dead_letter.delivery_count = "5";
    dead_letter.reason = reason;
    dead_letter.record.key = to_bytes("user-7");
  }

  SnapshotForTest snapshot;
  GroupSnapshot& group = snapshot.add_group("workers", test_partition, 900);
};

TEST_F(DeadLettersTest, reports_dead_lettered_records) {
  EXPECT_THAT(find_dead_letters(snapshot), IsEmpty());
  add_dead_letter(17, "too slow");
  add_dead_letter(19, "rejected");
  add_dead_letter(18, "rejected");
  const Findings found = find_dead_letters(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::warning);
  EXPECT_THAT(found[0].summary,
              HasSubstr("Group workers has dead-lettered 3 records from topic orders in the last 10m 0s"));
  EXPECT_THAT(found[0].evidence[0], HasSubstr(R"(2 × "rejected", 1 × "too slow")"));
  EXPECT_THAT(found[0].evidence[1], HasSubstr(R"(offset 19 of orders-0, deliveries: 5, key "user-7", value null)"));
  EXPECT_THAT(found[0].remedies[1], HasSubstr("moldau dead-letter resend dlq.orders"));
}

TEST_F(DeadLettersTest, reports_unwritable_dead_letter_topic) {
  set_dead_letter_topic("failed");
  group.positions[test_partition].share_lag = 2;
  const Findings found = find_dead_letters(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::warning);
  EXPECT_THAT(found[0].summary, HasSubstr("group workers cannot be written: topic failed does not exist"));
  snapshot.auto_creates_dead_letter_topics = true;
  EXPECT_THAT(find_dead_letters(snapshot), IsEmpty());
  snapshot.add_topic("failed", 1).settings[std::string(client::dead_letter_enable_config)].value = "false";
  EXPECT_THAT(find_dead_letters(snapshot)[0].remedies[0], HasSubstr("moldau topic alter failed --set errors."));
  snapshot.dead_letter_prefix = "dlq.";
  EXPECT_THAT(find_dead_letters(snapshot)[0].remedies[0], HasSubstr("errors.deadletterqueue.topic.name=dlq.failed"));
}

TEST_F(DeadLettersTest, missing_dead_letter_topic_is_a_notice) {
  set_dead_letter_topic("");
  const Findings found = find_dead_letters(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::notice);
  EXPECT_THAT(found[0].remedies[1], HasSubstr("moldau group alter workers --set errors.deadletterqueue.topic.name="));
  group.settings.clear();  // a broker without dead-letter support
  EXPECT_THAT(find_dead_letters(snapshot), IsEmpty());
}

}  // namespace
}  // namespace moldau::doctor
