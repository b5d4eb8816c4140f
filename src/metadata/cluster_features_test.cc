#include "metadata/cluster_features.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "metadata/new_cluster.h"

namespace moldau::metadata {
namespace {

using ::testing::HasSubstr;

std::string obstacle(const FeatureLevels& levels) { return obstacle_to_joining(levels, "kafka1:9092").value_or(""); }

FeatureLevels cluster_of(std::string release) { return levels_of_new_cluster({.release = std::move(release)}).value(); }

TEST(ClusterFeatures, broker_joins_new_cluster_without_downgrades) {
  for (const char* release : {"3.3", "3.9", "4.0", "4.3", "4.4"})
    EXPECT_EQ(obstacle(cluster_of(release)), "") << release;
}

TEST(ClusterFeatures, suggests_downgrade_for_newer_features_except_metadata_version) {
  FeatureLevels levels;
  levels.insert_or_assign("rocket.version", 2);
  EXPECT_THAT(obstacle(levels), HasSubstr("these features: rocket.version 2."));
  EXPECT_THAT(obstacle(levels),
              HasSubstr("kafka-features --bootstrap-server kafka1:9092 downgrade --feature rocket.version=0"));
  levels.insert_or_assign("metadata.version", 99);
  EXPECT_THAT(obstacle(levels), HasSubstr("whose metadata.version is 99"));
  EXPECT_THAT(obstacle(levels), HasSubstr("Use a newer Moldau"));
}

}  // namespace
}  // namespace moldau::metadata
