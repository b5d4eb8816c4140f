#include "metadata/features.h"

#include <gtest/gtest.h>

namespace moldau::metadata {
namespace {

FeatureLevels levels(std::initializer_list<std::pair<const char*, int16_t>> list) {
  FeatureLevels all;
  for (const auto& [name, level] : list) all.insert_or_assign(name, level);
  return all;
}

TEST(Features, default_levels_of_every_release_are_supported_and_consistent) {
  for (int16_t version = minimum_metadata_version; version <= latest_metadata_version; ++version) {
    FeatureLevels default_levels;
    for (const Feature& feature : supported_features())
      default_levels.insert_or_assign(std::string(feature.name), default_level(feature, version));
    EXPECT_FALSE(unsupported_features(default_levels)) << version;
    for (const auto& [name, level] : default_levels)
      EXPECT_FALSE(unmet_dependency(name, level, default_levels)) << version << name;
  }
}

TEST(Features, unsupported_feature_error_names_feature_and_gives_advice) {
  const auto newer =
      unsupported_features(levels({{"metadata.version", 34}, {"group.version", 1}, {"rocket.version", 2}}));
  ASSERT_TRUE(newer);
  EXPECT_NE(newer->find("metadata.version is finalized at 34"), std::string::npos) << *newer;
  EXPECT_NE(newer->find("rocket.version"), std::string::npos);
  EXPECT_EQ(newer->find("group.version"), std::string::npos);
  EXPECT_NE(newer->find("kafka-features downgrade"), std::string::npos);
}

TEST(Features, elr_requires_a_metadata_version_that_supports_it) {
  EXPECT_TRUE(unmet_dependency(eligible_leader_replicas_feature, 1, levels({{"metadata.version", 22}})));
  EXPECT_FALSE(unmet_dependency(eligible_leader_replicas_feature, 1, levels({{"metadata.version", 23}})));
  EXPECT_FALSE(unmet_dependency(eligible_leader_replicas_feature, 0, levels({})));
}

TEST(Features, defines_all_metadata_versions_up_to_the_latest) {
  for (int16_t level = minimum_metadata_version; level <= latest_metadata_version; ++level)
    EXPECT_NE(find_metadata_version(level), nullptr) << level;
  EXPECT_EQ(find_metadata_version(6), nullptr);
  EXPECT_EQ(find_metadata_version(34), nullptr);
}

TEST(Features, finds_metadata_version_by_release_name) {
  EXPECT_EQ(find_metadata_version("3.7")->level, 19);
  EXPECT_EQ(find_metadata_version("4.4.0")->level, 33);
  EXPECT_EQ(find_metadata_version("4.4-IV1")->level, 32);
  for (const char* unknown : {"", "4", "4.", "4.40", "5.0", "4.4-IV9"})
    EXPECT_EQ(find_metadata_version(unknown), nullptr) << unknown;
}

}  // namespace
}  // namespace moldau::metadata
