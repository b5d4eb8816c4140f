#include "metadata/new_cluster.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace moldau::metadata {
namespace {

using ::testing::HasSubstr;

std::string text_of(const result<FeatureLevels, std::string>& levels) {
  if (!levels) return levels.error();
  std::string text;
  for (const auto& [name, level] : *levels) text += fmt::format("{}={} ", name, level);
  return text;
}

TEST(NewCluster, default_levels_match_kafka_for_each_release) {
  const auto levels_of = [](std::string release) { return text_of(bootstrap_feature_levels({.release = release})); };
  const std::string levels_4_3 =
      "eligible.leader.replicas.version=1 group.version=1 kraft.version=1 metadata.version=30 share.version=1 "
      "streams.version=1 transaction.version=2 ";
  const std::string levels_4_4 =
      "eligible.leader.replicas.version=1 group.version=1 kraft.version=1 metadata.version=33 share.version=2 "
      "streams.version=1 transaction.version=2 ";
  EXPECT_EQ(text_of(bootstrap_feature_levels({})), levels_4_4);
  EXPECT_EQ(levels_of("4.4"), levels_4_4);
  EXPECT_EQ(levels_of("4.3"), levels_4_3);
  EXPECT_EQ(levels_of("4.3.1"), levels_4_3);
  EXPECT_EQ(levels_of("4.0"), "group.version=1 kraft.version=1 metadata.version=25 transaction.version=2 ");
  EXPECT_EQ(levels_of("4.0-IV0"), "group.version=1 kraft.version=1 metadata.version=22 ");
}

TEST(NewCluster, explicit_level_overrides_default) {
  EXPECT_EQ(text_of(bootstrap_feature_levels(
                {.release = "4.0", .overrides = {{"transaction.version", 1}, {"group.version", 0}}})),
            "kraft.version=1 metadata.version=25 transaction.version=1 ");
  EXPECT_EQ(text_of(bootstrap_feature_levels({.overrides = {{"metadata.version", 22}}, .has_dynamic_quorum = false})),
            "group.version=1 metadata.version=22 ");
}

TEST(NewCluster, rejects_unsupported_releases_and_levels) {
  const auto error_of = [](NewClusterFeatures features) { return text_of(bootstrap_feature_levels(features)); };
  EXPECT_THAT(error_of({.release = "3.0"}), HasSubstr("release 3.0 is unknown"));
  EXPECT_THAT(error_of({.release = "4"}), HasSubstr("release 4 is unknown"));
  EXPECT_THAT(error_of({.overrides = {{"rocket.version", 1}}}), HasSubstr("the features are metadata.version, "));
  EXPECT_THAT(error_of({.overrides = {{"metadata.version", 34}}}), HasSubstr("supports 7 to 33"));
  EXPECT_THAT(error_of({.release = "4.3", .overrides = {{"metadata.version", 30}}}), HasSubstr("not both"));
  EXPECT_THAT(error_of({.release = "3.9", .overrides = {{"eligible.leader.replicas.version", 1}}}),
              HasSubstr("depends on metadata.version level 23"));
  EXPECT_THAT(error_of({.overrides = {{"kraft.version", 0}}}), HasSubstr("controller.quorum.voters"));
}

TEST(NewCluster, bootstrap_records_start_with_metadata_version_and_omit_kraft_version) {
  std::vector<std::string> names;
  for (const MetadataRecord& record : bootstrap_records(bootstrap_feature_levels({}).value()))
    names.push_back(std::get<protocol::FeatureLevelRecord>(record.message).name);
  EXPECT_EQ(names, (std::vector<std::string>{"metadata.version", "eligible.leader.replicas.version", "group.version",
                                             "share.version", "streams.version", "transaction.version"}));
}

}  // namespace
}  // namespace moldau::metadata
