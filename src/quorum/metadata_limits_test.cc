#include "quorum/metadata_limits.h"

#include <gmock/gmock.h>

#include "metadata/delta.h"

namespace moldau::quorum {
namespace {

struct MetadataLimits : testing::Test {
  // Applies the record if it is within the limits; otherwise returns the reason.
  std::string apply(auto message) {
    const metadata::MetadataRecords records{{std::move(message), 0}};
    if (const auto reason = exceeded_limit(records, *image, 1, plan)) return *reason;
    metadata::MetadataDelta delta(image);
    EXPECT_TRUE(delta.apply(records[0]));
    image = delta.finish(Offset(0), LeaderEpoch(0), 0);
    return "";
  }

  // `add(i)` creates the i-th record, and `remove_first` undoes `add(0)`.
  void expect_limit(const std::string& name, auto add, auto remove_first) {
    SCOPED_TRACE(name);
    int stored = 0;
    while (stored < 100 && apply(add(stored)).empty()) ++stored;
    EXPECT_GT(stored, 1);
    EXPECT_THAT(apply(add(stored)), testing::HasSubstr(name));
    EXPECT_EQ(apply(add(1)), "") << "overwriting needs no extra space";
    EXPECT_EQ(apply(remove_first), "");
    EXPECT_EQ(apply(add(stored)), "");
  }

  static std::string long_name(int number) { return fmt::format("{:01000}", number); }

  const runtime::MemoryPlan plan{.max_replicas = 10, .max_open_logs = 2, .metadata_section_bytes = 20'000};
  metadata::MetadataImagePtr image = std::make_shared<const metadata::MetadataImage>();
};

TEST_F(MetadataLimits, limits_tiered_partitions_to_those_that_can_be_awake) {
  using namespace protocol;
  const auto partition = [](int topic, int index) {
    return PartitionRecord{.partition_id = index, .topic_id = {1, topic}, .replicas = {1}, .isr = {1}, .leader = 1};
  };
  const auto tiering = [](std::string name) {
    return ConfigRecord{std::to_underlying(metadata::ResourceType::topic), name, "remote.storage.enable", "true", {}};
  };
  for (int topic = 1; topic <= 5; ++topic) {
    EXPECT_EQ(apply(TopicRecord{.name = fmt::format("t{}", topic), .topic_id = {1, topic}}), "");
    EXPECT_EQ(apply(partition(topic, 0)), "");
  }
  for (const char* name : {"t1", "t2", "t2"}) EXPECT_EQ(apply(tiering(name)), "");
  EXPECT_THAT(apply(tiering("t3")), testing::HasSubstr("more tiered partitions"));
  EXPECT_THAT(apply(partition(1, 1)), testing::HasSubstr("more tiered partitions"));
  EXPECT_EQ(apply(partition(3, 1)), "");
  const metadata::MetadataRecords creation{
      {TopicRecord{.name = "t6", .topic_id = {1, 6}}, 0}, {tiering("t6"), 0}, {partition(6, 0), 0}};
  EXPECT_TRUE(exceeded_limit(creation, *image, 1, plan));
}

TEST_F(MetadataLimits, limits_each_section_independently) {
  using namespace protocol;
  using metadata::ResourceType;
  const auto config = [](ResourceType type, std::optional<std::string> value = "v") {
    return [=](int i) { return ConfigRecord{std::to_underlying(type), long_name(i), "key", value, {}}; };
  };
  const auto quota = [](int i, bool removes = false) {
    return ClientQuotaRecord{.entity = {{"user", long_name(i), {}}}, .key = "key", .remove = removes};
  };
  const auto credential = [](int i) { return UserScramCredentialRecord{.name = long_name(i)}; };
  const auto acl = [](int i) { return AccessControlEntryRecord{.id = {1, i}, .principal = long_name(i)}; };
  apply(TopicRecord{.name = long_name(0), .topic_id = {1, 1}});
  expect_limit("topic configs", config(ResourceType::topic), RemoveTopicRecord{.topic_id = {1, 1}});
  expect_limit("group configs", config(ResourceType::group), config(ResourceType::group, std::nullopt)(0));
  expect_limit("broker and client metrics configs", config(ResourceType::broker),
               config(ResourceType::broker, std::nullopt)(0));
  expect_limit("quotas", quota, quota(0, true));
  expect_limit("credentials", credential, RemoveUserScramCredentialRecord{.name = long_name(0)});
  expect_limit("ACLs", acl, RemoveAccessControlEntryRecord{.id = {1, 0}});
}

}  // namespace
}  // namespace moldau::quorum
