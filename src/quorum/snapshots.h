// Metadata snapshots: converts between snapshot files and metadata images.
#pragma once

#include <string>

#include "metadata/image.h"
#include "metadata/metadata_record.h"
#include "quorum/metadata_log.h"
#include "quorum/raft/log_history.h"

namespace moldau::quorum {

[[nodiscard]] result<metadata::MetadataRecords, std::string> decode_records(const std::vector<Bytes>& values);
// Builds the image from a snapshot. The image is empty if there is no snapshot or only the bootstrap snapshot.
[[nodiscard]] result<metadata::MetadataImagePtr, std::string> image_of_snapshot(const LoadedSnapshot& loaded);

// Writes a snapshot if one is due, and deletes old snapshots and log segments (KIP-630). `image` contains all records
// below `end`, which must be a committed batch boundary. On failure, logs a warning and retains the log.
[[nodiscard]] runtime::task<void> maintain_snapshots(runtime::Environment& environment, MetadataLog& log,
                                                     raft::LogHistory& history, metadata::MetadataImagePtr image,
                                                     Offset end, MetadataRetention retention, int64_t now_ms);

}  // namespace moldau::quorum
