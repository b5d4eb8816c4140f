// The three objects of a remote segment in a store: uploading, reading and deleting them.
#pragma once

#include <functional>

#include "objects/object_store.h"
#include "runtime/environment.h"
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
[[nodiscard]] inline bool is_damage(const storage::Error& error) {
  return error.code == protocol::ErrorCode::corrupt_message;
}
// CORRUPT_MESSAGE, with a message that names the object.
[[nodiscard]] storage::Error corrupt_object_error(const objects::ObjectStore& store, std::string_view key,
                                                  std::string_view reason);
// KAFKA_STORAGE_ERROR: the object is neither damaged nor lost, so nothing may replace or delete it.
[[nodiscard]] storage::Error newer_object_error(const objects::ObjectStore& store, std::string_view key);

// Repeats a download that seems damaged.
template <class Download>
std::invoke_result_t<Download> confirm_damage(Download download) {
  for (int attempt = 1;; ++attempt) {
    auto outcome = co_await download();
    if (outcome || !is_damage(outcome.error()) || attempt == 3) co_return outcome;
  }
}

// Runs `work(0)` to `work(count - 1)`, several at a time, and stops at the first error.
runtime::task<log_result<>> for_each_concurrently(size_t count,
                                                  std::function<runtime::task<log_result<>>(size_t)> work);

// Writes the manifest last. `upload` must outlive the task.
runtime::task<objects::store_result<>> put_segment(objects::ObjectStore& store, const RemoteSegment& segment,
                                                   const storage::SegmentUpload& upload);
// Deletes the manifest first.
runtime::task<objects::store_result<>> remove_segment(objects::ObjectStore& store, const RemoteSegment& segment);

// These functions download a corrupt object a second time, because it may have been corrupted in transit, and then fail
// with CORRUPT_MESSAGE.

// Also checks that the manifest describes the segment that `key` names.
runtime::task<log_result<Manifest>> get_manifest(objects::ObjectStore& store, std::string key);

// Takes some whole batches.
using BatchSink = std::function<runtime::task<log_result<>>(Bytes)>;
// Downloads all three objects, checks every byte, and passes the records to `sink` in blocks.
runtime::task<log_result<>> read_segment(runtime::Environment& environment, objects::ObjectStore& store,
                                         const RemoteSegment& segment, BatchSink sink);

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
