// The three objects of a remote segment in a store: uploading, reading and deleting them.
#pragma once

#include "objects/object_store.h"
#include "storage/error.h"
#include "tiers/catalog/manifest.h"

namespace moldau::tiers {

using storage::log_result;

// A failure of the store is KAFKA_STORAGE_ERROR to a client.
[[nodiscard]] storage::Error to_storage_error(const objects::Error& error);
template <class T>
[[nodiscard]] log_result<T> to_log_result(objects::store_result<T> outcome) {
  if (!outcome) return fail(to_storage_error(outcome.error()));
  if constexpr (std::is_void_v<T>)
    return {};
  else
    return std::move(*outcome);
}
[[nodiscard]] inline bool is_not_found(const storage::Error& error) { return error.io_error_number == ENOENT; }
// CORRUPT_MESSAGE, with a message that names the object.
[[nodiscard]] storage::Error corrupt_object_error(const objects::ObjectStore& store, std::string_view key,
                                                  std::string_view reason);

// Writes the manifest last. `upload` must outlive the task.
runtime::task<objects::store_result<>> put_segment(objects::ObjectStore& store, const RemoteSegment& segment,
                                                   const storage::SegmentUpload& upload);
// Deletes the manifest first.
runtime::task<objects::store_result<>> remove_segment(objects::ObjectStore& store, const RemoteSegment& segment);

// These functions download a corrupt object a second time, because it may have been corrupted in transit, and then fail
// with CORRUPT_MESSAGE.

// Also checks that the manifest describes the segment that `key` names.
runtime::task<log_result<Manifest>> get_manifest(objects::ObjectStore& store, std::string key);

// Checks that the manifest is intact, and that the other two objects have the right size. Takes three small requests.
runtime::task<log_result<>> check_objects(objects::ObjectStore& store, const RemoteSegment& segment);

// Downloads several at a time, and omits those that are corrupt or have been deleted. Sorted by base offset.
runtime::task<log_result<std::vector<RemoteSegment>>> read_manifests(objects::ObjectStore& store,
                                                                     std::vector<std::string> keys);

struct SegmentIndexes {
  Manifest manifest;
  storage::SegmentIndexFiles files;
};
// Takes two requests. Also checks that the manifest agrees with `segment`.
runtime::task<log_result<SegmentIndexes>> get_indexes(objects::ObjectStore& store, const RemoteSegment& segment);

// The state of a log that ends with this segment. Fails if the leader epochs or the producer snapshot are corrupt.
[[nodiscard]] result<storage::RemotePrefix, std::string> prefix_after(const SegmentIndexes& indexes, Offset log_start);
// Downloads the indexes for prefix_after().
runtime::task<log_result<storage::RemotePrefix>> get_prefix_after(objects::ObjectStore& store,
                                                                  const RemoteSegment& segment, Offset log_start);

}  // namespace moldau::tiers
