#include "tiers/bucket/segment_objects.h"

#include "base/log.h"
#include "runtime/scope.h"
#include "storage/checkpoints.h"
#include "storage/producers/producer_snapshot.h"
#include "tiers/catalog/block_checker.h"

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

storage::Error newer_object_error(const ObjectStore& store, std::string_view key) {
  return {protocol::ErrorCode::kafka_storage_error,
          fmt::format("the object {} in {} was written by a newer release, in a format that this release cannot read. "
                      "Use the newer release",
                      key, store.location())};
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
  bool is_too_new = false;
  const auto decode = [&](ByteView json) -> result<Manifest, std::string> {
    auto manifest = decode_manifest(json);
    is_too_new = !manifest && is_manifest_too_new(json);
    if (manifest && object_key(manifest->segment, ObjectKind::manifest) != key)
      return fail(std::string("it describes another segment"));
    return manifest;
  };
  log_result<Manifest> manifest = co_await get_decoded<Manifest>(store, key, max_manifest_bytes, decode);
  if (is_too_new) co_return fail(newer_object_error(store, key));
  co_return manifest;
}

static task<log_result<Bytes>> read_block(runtime::Environment& environment, ObjectStore& store,
                                          const RemoteSegment& segment, const BlockBounds& bounds, bool is_dense) {
  const std::string key = object_key(segment, ObjectKind::log);
  MOLDAU_CO_TRY(Bytes bytes, to_log_result(co_await store.get(key, {bounds.position(), bounds.size_bytes()})));
  std::string corruption;
  co_await environment.run_low_priority([&] {
    BlockChecker checker(segment, bounds, is_dense);
    checker.consume(bytes);
    corruption = std::move(checker).finish().corruption;
  });
  if (!corruption.empty()) co_return fail(corrupt_object_error(store, key, corruption));
  co_return bytes;
}

task<log_result<>> read_segment(runtime::Environment& environment, ObjectStore& store, const RemoteSegment& segment,
                                BatchSink sink) {
  constexpr uint32_t block_bytes = 8 << 20;
  MOLDAU_CO_TRY(const SegmentIndexes indexes, co_await confirm_damage([&] { return get_indexes(store, segment); }));
  const auto map = SegmentMap::build(indexes.manifest, indexes.files, block_bytes);
  if (!map) co_return fail(corrupt_object_error(store, object_key(segment, ObjectKind::indexes), map.error()));
  for (const BlockBounds& bounds : map->blocks) {
    MOLDAU_CO_TRY(Bytes block, co_await confirm_damage(
                                   [&] { return read_block(environment, store, segment, bounds, map->is_dense); }));
    MOLDAU_CO_CHECK(co_await sink(std::move(block)));
  }
  co_return log_result<>{};
}

static task<void> work_on_next_indexes(size_t& next, size_t count,
                                       const std::function<task<log_result<>>(size_t)>& work, log_result<>& outcome) {
  while (next < count && outcome) {
    log_result<> done = co_await work(next++);
    if (outcome) outcome = std::move(done);
  }
}

task<log_result<>> for_each_concurrently(size_t count, std::function<task<log_result<>>(size_t)> work) {
  constexpr int workers = 8;
  size_t next = 0;
  log_result<> outcome;
  runtime::Scope scope;
  for (int i = 0; i < workers; ++i) scope.spawn(work_on_next_indexes(next, count, work, outcome));
  co_await scope.join();
  co_return outcome;
}

static task<log_result<>> read_manifest_into(ObjectStore& store, std::string key,
                                             std::vector<RemoteSegment>& segments) {
  log_result<Manifest> manifest = co_await confirm_damage([&] { return get_manifest(store, key); });
  if (manifest)
    segments.push_back(std::move(manifest->segment));
  else if (is_damage(manifest.error()))
    log_error("{}", manifest.error().message);
  else if (!is_not_found(manifest.error()))
    co_return fail(std::move(manifest.error()));
  co_return log_result<>{};
}

task<log_result<std::vector<RemoteSegment>>> read_manifests(ObjectStore& store, std::vector<std::string> keys) {
  std::vector<RemoteSegment> segments;
  MOLDAU_CO_CHECK(co_await for_each_concurrently(
      keys.size(), [&](size_t i) { return read_manifest_into(store, keys[i], segments); }));
  std::ranges::sort(segments, {},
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
