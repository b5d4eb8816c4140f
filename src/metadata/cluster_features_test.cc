#include "metadata/cluster_features.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "metadata/new_cluster.h"

namespace moldau::metadata {
namespace {

using ::testing::HasSubstr;

std::string join_error(const FeatureLevels& levels) {
  return feature_compatibility_error(levels, "kafka1:9092").value_or("");
}

FeatureLevels cluster_of(std::string release) {
  return bootstrap_feature_levels({.release = std::move(release)}).value();
}

TEST(ClusterFeatures, broker_joins_new_cluster_without_downgrades) {
  for (const char* release : {"3.3", "3.9", "4.0", "4.3", "4.4"})
    EXPECT_EQ(join_error(cluster_of(release)), "") << release;
}

TEST(ClusterFeatures, suggests_downgrade_for_newer_features_except_metadata_version) {
  FeatureLevels levels;
  levels.insert_or_assign("rocket.version", 2);
  EXPECT_THAT(join_error(levels), HasSubstr("these features: rocket.version 2."));
  EXPECT_THAT(join_error(levels),
              HasSubstr("kafka-features --bootstrap-server kafka1:9092 downgrade --feature rocket.version=0"));
  levels.insert_or_assign("metadata.version", 99);
  EXPECT_THAT(join_error(levels), HasSubstr("whose metadata.version is 99"));
  EXPECT_THAT(join_error(levels), HasSubstr("Use a newer Moldau"));
}

}  // namespace
}  // namespace moldau::metadata
