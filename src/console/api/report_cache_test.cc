#include "console/api/report_cache.h"

#include <gtest/gtest.h>

namespace moldau::console {
namespace {

TEST(ReportCache, serves_the_same_reader_for_a_minute) {
  ReportCache cache;
  EXPECT_FALSE(cache.find("", 0));
  cache.store("alice", {.body = "report"}, 1000);
  EXPECT_EQ(cache.find("alice", 60'999).value().body, "report");
  EXPECT_FALSE(cache.find("bob", 1000));
  EXPECT_FALSE(cache.find("alice", 61'000));
}

}  // namespace
}  // namespace moldau::console
