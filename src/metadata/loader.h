// Loads the metadata log: applies complete batches in order and publishes an image after each one. The records of a
// metadata transaction (KIP-868) take effect atomically when it ends, or not at all if it is aborted.
//
// Callers pass in only committed batches, except for the active controller, which passes in batches as it appends them.
// Not thread-safe.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "base/result.h"
#include "metadata/delta.h"
#include "metadata/image.h"
#include "metadata/metadata_record.h"

namespace moldau::metadata {

struct PublishedMetadata {
  MetadataImagePtr image;
  MetadataChanges changes;  // since the previously published image
};

class MetadataLoader {
 public:
  MetadataLoader();
  // Starts from the image of a snapshot.
  explicit MetadataLoader(MetadataImagePtr initial_image);

  // Applies a batch whose first record has `first_offset`. Returns null while a transaction is open. Do not use the
  // loader after an error.
  [[nodiscard]] result<std::optional<PublishedMetadata>, std::string> load(std::span<const MetadataRecord> records,
                                                                           Offset first_offset, LeaderEpoch epoch,
                                                                           int64_t timestamp_ms);

  // Sets kraft.version for the next image. It is set separately because it comes from a control record, which only the
  // Raft layer reads.
  void set_kraft_version(int16_t level) { kraft_version_ = level; }

  // The last published image; empty before the first batch.
  [[nodiscard]] const MetadataImagePtr& image() const { return image_; }
  [[nodiscard]] bool is_in_transaction() const { return in_transaction_; }

 private:
  void flush_delta(Offset last_offset, LeaderEpoch epoch, int64_t timestamp_ms);

  MetadataImagePtr image_;              // the last published image
  MetadataImagePtr stable_image_;       // includes unpublished changes, but not those of an open transaction
  MetadataChanges changes_;             // difference between image_ and stable_image_
  std::optional<MetadataDelta> delta_;  // based on stable_image_
  bool in_transaction_ = false;
  std::optional<int16_t> kraft_version_;
};

// Combines two consecutive sets of changes.
[[nodiscard]] MetadataChanges merge_changes(MetadataChanges first, const MetadataChanges& second);

// Builds an image from a complete list of records: a snapshot, or a log from its first record.
[[nodiscard]] result<MetadataImagePtr, std::string> image_of(std::span<const MetadataRecord> records,
                                                             Offset last_offset, LeaderEpoch epoch,
                                                             int64_t timestamp_ms);

}  // namespace moldau::metadata
