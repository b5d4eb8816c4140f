// Estimates the memory used by configs, ACLs, quotas, credentials and delegation tokens in an image. The estimate
// depends only on the content, so it is the same after loading a snapshot.
#pragma once

#include "metadata/image.h"
#include "metadata/metadata_record.h"

namespace moldau::metadata {

// Adds to `bytes` the size delta of applying `record` to `image`.
void add_size_change(const MetadataImage& image, const MetadataRecord& record, SectionBytes& bytes);

[[nodiscard]] int64_t stored_bytes(const DelegationToken& token);

}  // namespace moldau::metadata
