#include "cli/consume/selection.h"

#include <gmock/gmock.h>

namespace moldau::cli {
namespace {

constexpr int64_t selection_now_ms = 1'800'000'000'000;
constexpr Position log_start{Position::Kind::after_start};

client::client_result<Selection> selection_of(SelectionArguments args) {
  if (args.topics.empty() && args.regex.empty()) args.topics = {"t"};
  return parse_selection(args, selection_now_ms);
}

TEST(Selection, starts_at_the_beginning_if_it_would_otherwise_read_nothing) {
  EXPECT_NE(selection_of({}).value().start, log_start);
  EXPECT_NE(selection_of({.until = "+1h"}).value().start, log_start);
  EXPECT_NE(selection_of({.has_group = true, .until_end = true}).value().start, log_start);
  EXPECT_EQ(selection_of({.until_end = true}).value().start, log_start);
  EXPECT_EQ(selection_of({.has_group = true, .until = "1h"}).value().start, log_start);
}

TEST(Selection, an_offset_may_hold_an_end) {
  EXPECT_TRUE(selection_of({.offsets = {":end"}}).value().until_end);
  EXPECT_TRUE(selection_of({.offsets = {"@2026-01-01T10:00:00Z:end"}}).value().until_end);
  EXPECT_EQ(selection_of({.offsets = {"3:5"}}).value().until_offset, 5);
  EXPECT_EQ(selection_of({.offsets = {"s@100", "e@200"}}).value().until_ms, 200);
}

TEST(Selection, a_pattern_matches_whole_names_unless_it_is_written_as_for_librdkafka) {
  const Selection selection = selection_of({.topics = {"^pay"}, .regex = "a|orders-."}).value();
  for (const char* name : {"a", "orders-1", "payments"}) EXPECT_TRUE(selection.matches(name)) << name;
  for (const char* name : {"ab", "orders-10", "old-orders-1", "repay"}) EXPECT_FALSE(selection.matches(name)) << name;
}

TEST(Selection, rejects_contradictions) {
  const std::pair<SelectionArguments, const char*> cases[] = {
      {{.from_beginning = true, .offsets = {"5"}}, "more than one start"},
      {{.has_group = true, .offsets = {"5"}}, "committed offsets"},
      {{.topics = {"t:1"}, .has_group = true}, "assigns partitions"},
      {{.offsets = {"stored"}}, "needs a group"},
      {{.offsets = {"@-48h:-24h"}}, "--since and --until"},
      {{.since = "1h", .until = "2h"}, "not after"},
      {{.topics = {"orders-*"}}, "use --regex"},
      {{.regex = "("}, "invalid regular expression"}};
  for (const auto& [args, problem] : cases) {
    const auto selection = selection_of(args);
    ASSERT_FALSE(selection) << problem;
    EXPECT_THAT(selection.error().to_string(), ::testing::HasSubstr(problem));
  }
}

}  // namespace
}  // namespace moldau::cli
