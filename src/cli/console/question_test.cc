#include "cli/console/question.h"

#include <gtest/gtest.h>

namespace moldau::cli::console {
namespace {

TEST(ApiRequest, decodes_path_and_query) {
  const auto question = read_question("GET", "/api/topics/a%2Fb%c3%a9/records?key=x+y%3D1&limit=7&flag");
  ASSERT_TRUE(question);
  EXPECT_EQ(question->path, (std::vector<std::string>{"topics", "a/b\xc3\xa9", "records"}));
  EXPECT_EQ(question->argument("key"), "x y=1");
  EXPECT_EQ(question->argument("flag"), "");
  EXPECT_EQ(question->number("limit", 50, 1, 5), 5);
  EXPECT_EQ(question->number("missing", 50, 1, 5), 50);
  EXPECT_EQ(question->number("key", 50, 1, 5), 50);
  EXPECT_FALSE(read_question("GET", "/metrics"));
  EXPECT_EQ(read_question("GET", "/api/100%")->path, std::vector<std::string>{"100%"});
}

}  // namespace
}  // namespace moldau::cli::console
