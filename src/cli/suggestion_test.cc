#include "cli/suggestion.h"

#include <gtest/gtest.h>

namespace moldau::cli {
namespace {

const std::vector<std::string> suggestible_names = {"list", "orders", "retention.bytes", "retention.ms"};

TEST(Suggestion, finds_typos_swaps_case_and_abbreviations) {
  EXPECT_EQ(did_you_mean("ordes", suggestible_names), "Did you mean orders?");
  EXPECT_EQ(did_you_mean("lsit", suggestible_names, "topic "), "Did you mean topic list?");
  EXPECT_EQ(did_you_mean("ORDERS", suggestible_names), "Did you mean orders?");
  EXPECT_EQ(did_you_mean("retention", suggestible_names), "Did you mean retention.bytes or retention.ms?");
}

TEST(Suggestion, is_empty_for_a_known_or_unrelated_name) {
  for (const char* typed : {"orders", "payments", "l", ""})
    EXPECT_EQ(did_you_mean(typed, suggestible_names), "") << typed;
}

}  // namespace
}  // namespace moldau::cli
