// The differences between two images, for a node that loads a newer snapshot instead of replaying the intervening
// records.
#pragma once

#include "metadata/delta.h"
#include "metadata/image.h"

namespace moldau::metadata {

// Returns the changes that replaying the intervening records would have reported. A topic that was deleted and
// recreated has a different id, so it appears as both deleted and new.
[[nodiscard]] MetadataChanges changes_between(const MetadataImage& before, const MetadataImage& after);

}  // namespace moldau::metadata
