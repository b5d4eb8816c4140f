#include "metadata/delta.h"

#include <utility>

#include "base/assert.h"
#include "metadata/section_sizes.h"

namespace moldau::metadata {

MetadataDelta::MetadataDelta(MetadataImagePtr base) : base_(std::move(base)), image_(*base_) {}

result<void, std::string> MetadataDelta::apply(const MetadataRecord& record) {
  MOLDAU_ASSERT(base_ != nullptr);
  add_size_change(image_, record, image_.section_bytes);
  return std::visit([this](const auto& message) { return replay(message); }, record.message);
}

MetadataImagePtr MetadataDelta::finish(Offset last_offset, LeaderEpoch epoch, int64_t timestamp_ms) {
  base_ = nullptr;
  image_.offset = last_offset;
  image_.epoch = epoch;
  image_.timestamp_ms = timestamp_ms;
  return std::make_shared<const MetadataImage>(image_);
}

}  // namespace moldau::metadata
