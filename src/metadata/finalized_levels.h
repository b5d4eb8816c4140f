// The feature levels that a list of records would finalize. Used to reject unsupported bootstrap records before
// anything is written.
#pragma once

#include "metadata/features.h"
#include "metadata/metadata_record.h"

namespace moldau::metadata {

// The levels after replaying these records on an empty log. Omits level 0, like an image.
[[nodiscard]] FeatureLevels finalized_by(const MetadataRecords& records);

}  // namespace moldau::metadata
