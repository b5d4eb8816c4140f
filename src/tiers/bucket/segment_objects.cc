#include "tiers/bucket/segment_objects.h"

#include "base/log.h"
#include "runtime/scope.h"
#include "storage/checkpoints.h"
#include "storage/producers/producer_snapshot.h"

namespace moldau::tiers {

using objects::ObjectStore;
using objects::store_result;
using runtime::task;

namespace {

// Downloads up to `max_bytes` of an object, and returns what `decode` makes of it.
template <class Value, class Decode>
task<log_result<Value>> get_decoded(ObjectStore& store, std::string key, uint64_t max_bytes, Decode decode) {
  for (bool is_retry = false;; is_retry = true) {
    const auto body = co_await store.get(key, {0, max_bytes});
    if (!body) co_return fail(to_storage_error(body.error()));
    result<Value, std::string> value = decode(ByteView(*body));
    if (value) co_return std::move(*value);
    if (is_retry) co_return fail(corrupt_object_error(store, key, value.error()));
  }
}

}  // namespace

storage::Error to_storage_error(const objects::Error& error) {
  storage::Error converted(protocol::ErrorCode::kafka_storage_error, error.message);
  if (error.kind == objects::ErrorKind::not_found) converted.io_error_number = ENOENT;
  return converted;
}

storage::Error corrupt_object_error(const ObjectStore& store, std::string_view key, std::string_view reason) {
  return {protocol::ErrorCode::corrupt_message,
          fmt::format("cannot use the object {} in {}: {}; restore an intact version of it", key, store.location(),
                      reason)};
}

task<store_result<>> put_segment(ObjectStore& store, const RemoteSegment& segment,
                                 const storage::SegmentUpload& upload) {
  EncodedIndexes encoded = encode_indexes(segment, upload.indexes, upload.is_dense);
  const objects::FilePrefix records{upload.file, upload.size_bytes};
  MOLDAU_CO_CHECK(co_await store.put(object_key(segment, ObjectKind::log), records));
  MOLDAU_CO_CHECK(co_await store.put(object_key(segment, ObjectKind::indexes), std::move(encoded.indexes)));
  co_return co_await store.put(object_key(segment, ObjectKind::manifest), std::move(encoded.manifest));
}

task<store_result<>> remove_segment(ObjectStore& store, const RemoteSegment& segment) {
  for (const ObjectKind kind : {ObjectKind::manifest, ObjectKind::indexes, ObjectKind::log})
    MOLDAU_CO_CHECK(co_await store.remove(object_key(segment, kind)));
  co_return store_result<>{};
}

task<log_result<Manifest>> get_manifest(ObjectStore& store, std::string key) {
  const auto decode = [key](ByteView json) -> result<Manifest, std::string> {
    MOLDAU_TRY(Manifest manifest, decode_manifest(json));
    if (object_key(manifest.segment, ObjectKind::manifest) != key)
      return fail(std::string("it describes another segment"));
    return manifest;
  };
  return get_decoded<Manifest>(store, key, max_manifest_bytes, decode);
}

task<log_result<>> check_objects(ObjectStore& store, const RemoteSegment& segment) {
  MOLDAU_CO_TRY(const Manifest manifest, co_await get_manifest(store, object_key(segment, ObjectKind::manifest)));
  for (const ObjectKind kind : {ObjectKind::indexes, ObjectKind::log}) {
    const uint64_t size_bytes = kind == ObjectKind::log ? segment.size_bytes : manifest.indexes_size_bytes();
    MOLDAU_CO_TRY(const objects::ObjectInfo found, to_log_result(co_await store.head(object_key(segment, kind))));
    if (found.size_bytes != size_bytes)
      co_return fail(
          corrupt_object_error(store, found.key, fmt::format("{} bytes instead of {}", found.size_bytes, size_bytes)));
  }
  co_return log_result<>{};
}

static task<void> read_next_manifests(ObjectStore& store, std::vector<std::string>& keys,
                                      log_result<std::vector<RemoteSegment>>& segments) {
  while (!keys.empty() && segments) {
    const std::string key = std::move(keys.back());
    keys.pop_back();
    log_result<Manifest> manifest = co_await get_manifest(store, key);
    if (!segments) co_return;
    if (manifest)
      segments->push_back(std::move(manifest->segment));
    else if (manifest.error().code == protocol::ErrorCode::corrupt_message)
      log_error("{}", manifest.error().message);
    else if (!is_not_found(manifest.error()))
      segments = fail(std::move(manifest.error()));
  }
}

task<log_result<std::vector<RemoteSegment>>> read_manifests(ObjectStore& store, std::vector<std::string> keys) {
  constexpr int concurrent_requests = 8;
  log_result<std::vector<RemoteSegment>> segments;
  runtime::Scope readers;
  for (int i = 0; i < concurrent_requests; ++i) readers.spawn(read_next_manifests(store, keys, segments));
  co_await readers.join();
  if (segments)
    std::ranges::sort(*segments, {},
                      [](const RemoteSegment& segment) { return std::pair(segment.base_offset, segment.id); });
  co_return segments;
}

task<log_result<SegmentIndexes>> get_indexes(ObjectStore& store, const RemoteSegment& segment) {
  const std::string manifest_key = object_key(segment, ObjectKind::manifest);
  MOLDAU_CO_TRY(Manifest manifest, co_await get_manifest(store, manifest_key));
  if (manifest.segment.size_bytes != segment.size_bytes || manifest.segment.end_offset != segment.end_offset)
    co_return fail(corrupt_object_error(store, manifest_key, "it contradicts the segment's metadata record"));
  manifest.segment = segment;
  const auto decode = [&manifest](ByteView bytes) { return decode_indexes(manifest, bytes); };
  MOLDAU_CO_TRY(storage::SegmentIndexFiles files,
                co_await get_decoded<storage::SegmentIndexFiles>(store, object_key(segment, ObjectKind::indexes),
                                                                 manifest.indexes_size_bytes() + 1, decode));
  co_return SegmentIndexes{std::move(manifest), std::move(files)};
}

result<storage::RemotePrefix, std::string> prefix_after(const SegmentIndexes& indexes, Offset log_start) {
  const RemoteSegment& segment = indexes.manifest.segment;
  MOLDAU_TRY(LeaderEpochs epochs, storage::decode_leader_epochs(indexes.files.leader_epochs));
  if (epochs.epoch_of(segment.end_offset - 1) != segment.last_epoch())
    return fail(std::string("the leader epochs contradict the manifest"));
  MOLDAU_CHECK(storage::decode_snapshot(indexes.files.producer_snapshot));
  return storage::RemotePrefix{log_start, segment.end_offset, std::move(epochs), indexes.files.producer_snapshot};
}

task<log_result<storage::RemotePrefix>> get_prefix_after(ObjectStore& store, const RemoteSegment& segment,
                                                         Offset log_start) {
  MOLDAU_CO_TRY(const SegmentIndexes indexes, co_await get_indexes(store, segment));
  auto prefix = prefix_after(indexes, log_start);
  if (!prefix) co_return fail(corrupt_object_error(store, object_key(segment, ObjectKind::indexes), prefix.error()));
  co_return std::move(*prefix);
}

}  // namespace moldau::tiers
