// The feature levels that a list of records would finalize. Used to reject unsupported bootstrap records before
// anything is written.
#pragma once

#include "metadata/features.h"
#include "metadata/metadata_record.h"

namespace moldau::metadata {

// Returns the feature levels that result from replaying these records on an empty log. As in a MetadataImage, features
// at level 0 are omitted.
[[nodiscard]] FeatureLevels finalized_by(const MetadataRecords& records);

}  // namespace moldau::metadata
