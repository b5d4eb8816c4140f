// Estimates the memory that settings, ACLs, quotas, credentials and delegation tokens take in an image. The estimate
// depends only on the content, so it is the same after a snapshot.
#pragma once

#include "metadata/image.h"
#include "metadata/metadata_record.h"

namespace moldau::metadata {

// Adds to `bytes` by how much the record would make `image` larger or smaller.
void add_size_change(const MetadataImage& image, const MetadataRecord& record, SectionBytes& bytes);

[[nodiscard]] int64_t stored_bytes(const DelegationToken& token);

}  // namespace moldau::metadata
