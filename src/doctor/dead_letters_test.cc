#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "doctor/facts_for_test.h"

namespace moldau::doctor {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

struct DeadLettersTest : ::testing::Test {
  DeadLettersTest() {
    group.description.type = client::share_group_type;
    set_dead_letter_topic("dlq.orders");
    facts.add_topic("dlq.orders", 1).settings[std::string(client::takes_dead_letters_config)].value = "true";
  }
  void set_dead_letter_topic(const std::string& name) {
    const std::string setting(client::dead_letter_topic_config);
    group.settings[setting] = {.name = setting, .value = name};
  }
  void give_up(int64_t offset, const std::string& reason) {
    client::DeadLetter& letter = facts.dead_letters.emplace_back();
    letter.topic = {"dlq.orders", 0};
    letter.timestamp_ms = test_now_ms - 1'000 + offset;
    letter.source = place;
    letter.source_offset = offset;
    letter.group = "workers";
    letter.deliveries = "5";
    letter.reason = reason;
    letter.record.key = to_bytes("user-7");
  }

  FactsForTest facts;
  GroupFacts& group = facts.add_group("workers", place, 900);
};

TEST_F(DeadLettersTest, reports_dead_lettered_records) {
  EXPECT_THAT(find_dead_letters(facts), IsEmpty());
  give_up(17, "too slow");
  give_up(19, "rejected");
  give_up(18, "rejected");
  const Findings found = find_dead_letters(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::warning);
  EXPECT_THAT(found[0].summary,
              HasSubstr("Group workers has dead-lettered 3 records from topic orders in the last 10m 0s"));
  EXPECT_THAT(found[0].evidence[0], HasSubstr(R"(2 × "rejected", 1 × "too slow")"));
  EXPECT_THAT(found[0].evidence[1], HasSubstr(R"(offset 19 of orders-0, deliveries: 5, key "user-7", value null)"));
  EXPECT_THAT(found[0].cure[1], HasSubstr("moldau dead-letter resend dlq.orders"));
}

TEST_F(DeadLettersTest, reports_unwritable_dead_letter_topic) {
  set_dead_letter_topic("failed");
  group.positions[place].left = 2;
  const Findings found = find_dead_letters(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::warning);
  EXPECT_THAT(found[0].summary, HasSubstr("group workers cannot be written: topic failed does not exist"));
  facts.creates_dead_letter_topics = true;
  EXPECT_THAT(find_dead_letters(facts), IsEmpty());
  facts.add_topic("failed", 1).settings[std::string(client::takes_dead_letters_config)].value = "false";
  EXPECT_THAT(find_dead_letters(facts)[0].cure[0], HasSubstr("moldau topic alter failed --set errors."));
  facts.dead_letter_prefix = "dlq.";
  EXPECT_THAT(find_dead_letters(facts)[0].cure[0], HasSubstr("errors.deadletterqueue.topic.name=dlq.failed"));
}

TEST_F(DeadLettersTest, missing_dead_letter_topic_is_a_notice) {
  set_dead_letter_topic("");
  const Findings found = find_dead_letters(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::notice);
  EXPECT_THAT(found[0].cure[1], HasSubstr("moldau group alter workers --set errors.deadletterqueue.topic.name="));
  group.settings.clear();  // a broker without dead-letter support
  EXPECT_THAT(find_dead_letters(facts), IsEmpty());
}

}  // namespace
}  // namespace moldau::doctor
