#include "metadata/finalized_levels.h"

#include <gtest/gtest.h>

namespace moldau::metadata {
namespace {

TEST(FinalizedLevels, detects_unsupported_levels_in_bootstrap_records) {
  MetadataRecords records(3);
  const std::pair<const char*, int16_t> inputs[] = {
      {"metadata.version", 34}, {"group.version", 1}, {"share.version", 0}};
  for (size_t i = 0; i < records.size(); ++i) {
    protocol::FeatureLevelRecord record;
    record.name = inputs[i].first;
    record.feature_level = inputs[i].second;
    records[i].message = record;
  }
  const FeatureLevels levels = finalized_by(records);
  EXPECT_EQ(levels.size(), 2U);
  EXPECT_TRUE(unsupported_features(levels));
}

}  // namespace
}  // namespace moldau::metadata
