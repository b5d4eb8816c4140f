#include "groups/coordinator_placement.h"

#include <gtest/gtest.h>

#include "groups/java_string.h"

namespace moldau::groups {
namespace {

using protocol::ErrorCode;

TEST(JavaText, matches_java_hash_code_and_length) {
  EXPECT_EQ(java_hash(""), 0);
  EXPECT_EQ(java_hash("group"), 98629247);
  EXPECT_EQ(java_length("\xF0\x9F\x8C\x8A"), 2);  // outside the BMP: two UTF-16 units
  EXPECT_EQ(java_length("\xC3\xA9"), 1);
}

// Hash and partition (of 50), as computed by Apache Kafka.
struct HashVector {
  std::string_view id;
  int32_t hash;
  int32_t partition;
};
constexpr HashVector hash_vectors[] = {
    {"\305\275lu\305\245ou\304\215k\303\275 k\305\257\305\210", 217635678, 28},
    {"\346\227\245\346\234\254\350\252\236", 25921943, 43},
    {"\360\237\214\212\360\237\216\267", 1705755081, 31},
    {"\316\225\316\273\316\273\316\254\316\264\316\261-11p7-418732", -1016465592, 42},
    {"\177\302\200\337\277\340\240\200\357\277\277-1sv6-390608", -742929233, 33},
    {"\305\275lu\305\245ou\304\215k\303\275 k\305\257\305\210-960563", 1659205998, 48},
    {"", 0, 0},
    {"a", 97, 47},
    {"group", 98629247, 47},
    {"my-group", -1906497762, 12},
    {"console-consumer-12345", 158455506, 6},
    {"connect-cluster", 1440343063, 13},
    {"polygenelubricants", -2147483648, 0},
    {"my-transactional-id", -959806496, 46},
    {"payments.eu-1-1oo-696077", -354412495, 45},
};

TEST(CoordinatorPartition, matches_kafka) {
  for (const HashVector& expected : hash_vectors) {
    EXPECT_EQ(java_hash(expected.id), expected.hash) << expected.id;
    EXPECT_EQ(coordinator_partition(expected.id, 50), expected.partition) << expected.id;
  }
}

TEST(CoordinatorPartition, uses_the_absolute_value_of_the_hash) {
  EXPECT_EQ(coordinator_partition("group", 50), 47);
  EXPECT_EQ(coordinator_partition("", 50), 0);
  // A string with the hash -2^31, whose absolute value does not fit into an int.
  EXPECT_EQ(java_hash("polygenelubricants"), std::numeric_limits<int32_t>::min());
  EXPECT_EQ(coordinator_partition("polygenelubricants", 50), 0);
}

CoordinatorLocation locate_on_localhost(CoordinatorKeyType, const std::string&) {
  return {.node_id = 1, .host = "127.0.0.1", .port = 9092};
}

TEST(FindCoordinator, handles_a_single_key_up_to_version_3) {
  protocol::FindCoordinatorRequest request;
  request.key = "group";
  const auto response = find_coordinator(request, 3, locate_on_localhost);
  EXPECT_EQ(response.error_code, ErrorCode::none);
  EXPECT_EQ(response.error_message, "NONE");
  EXPECT_EQ(response.node_id, 1);
  EXPECT_EQ(response.port, 9092);
  EXPECT_TRUE(response.coordinators.empty());
}

TEST(FindCoordinator, handles_batched_keys_since_version_4) {
  protocol::FindCoordinatorRequest request;
  request.coordinator_keys = {"group", ""};
  const auto response = find_coordinator(request, 4, locate_on_localhost);
  ASSERT_EQ(response.coordinators.size(), 2u);
  EXPECT_EQ(response.coordinators[0].key, "group");
  EXPECT_EQ(response.coordinators[0].error_message, "");
  EXPECT_EQ(response.coordinators[1].host, "127.0.0.1");
}

TEST(FindCoordinator, rejects_unknown_key_types_and_share_keys_in_old_versions) {
  protocol::FindCoordinatorRequest request;
  request.coordinator_keys = {"g:AAAAAAAAAAAAAAAAAAAAAA:0"};
  request.key_type = 2;
  EXPECT_EQ(find_coordinator(request, 5, locate_on_localhost).coordinators[0].error_code, ErrorCode::invalid_request);
  EXPECT_EQ(find_coordinator(request, 6, locate_on_localhost).coordinators[0].error_code, ErrorCode::none);
  request.key_type = 3;
  EXPECT_EQ(find_coordinator(request, 6, locate_on_localhost).coordinators[0].error_code, ErrorCode::invalid_request);
  EXPECT_EQ(find_coordinator(request, 6, locate_on_localhost).coordinators[0].node_id, -1);
}

}  // namespace
}  // namespace moldau::groups
