#include "console/api/api_request.h"

#include <gtest/gtest.h>

namespace moldau::console {
namespace {

TEST(ApiRequest, decodes_path_and_query) {
  const auto request = parse_api_request("GET", "/api/topics/a%2Fb%c3%a9/records?key=x+y%3D1&limit=7&flag");
  ASSERT_TRUE(request);
  EXPECT_EQ(request->path, (std::vector<std::string>{"topics", "a/b\xc3\xa9", "records"}));
  EXPECT_EQ(request->query_parameter("key"), "x y=1");
  EXPECT_EQ(request->query_parameter("flag"), "");
  EXPECT_EQ(request->int_query_parameter("limit", 50, 1, 5), 5);
  EXPECT_EQ(request->int_query_parameter("missing", 50, 1, 5), 50);
  EXPECT_EQ(request->int_query_parameter("key", 50, 1, 5), 50);
  EXPECT_FALSE(parse_api_request("GET", "/metrics"));
  EXPECT_EQ(parse_api_request("GET", "/api/100%")->path, std::vector<std::string>{"100%"});
}

}  // namespace
}  // namespace moldau::console
