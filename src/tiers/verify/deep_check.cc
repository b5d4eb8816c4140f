#include "tiers/verify/deep_check.h"

#include "tiers/catalog/block_checker.h"

namespace moldau::tiers {

using objects::ObjectStore;
using runtime::task;

namespace {

template <class T>
log_result<> note_damage(const log_result<T>& outcome, std::string key, std::string_view advice,
                         std::vector<Finding>& findings) {
  if (outcome || is_not_found(outcome.error())) return {};
  if (!is_damage(outcome.error())) return fail(storage::Error(outcome.error()));
  findings.push_back({Finding::Kind::damaged_object, std::move(key), outcome.error().message + std::string(advice)});
  return {};
}

task<log_result<>> check_block(ObjectStore& store, const RemoteSegment& segment, const BlockBounds& bounds,
                               bool is_dense) {
  const std::string key = object_key(segment, ObjectKind::log);
  MOLDAU_CO_TRY(const Bytes bytes, to_log_result(co_await store.get(key, {bounds.position(), bounds.size_bytes()})));
  BlockChecker checker(segment, bounds, is_dense);
  checker.consume(bytes);
  const BlockContents contents = std::move(checker).finish();
  if (!contents.corruption.empty()) co_return fail(corrupt_object_error(store, key, contents.corruption));
  co_return log_result<>{};
}

}  // namespace

task<log_result<>> check_segment_bytes(ObjectStore& store, RemoteSegmentPtr segment, std::vector<Finding>& findings) {
  constexpr uint32_t block_bytes = 8 << 20;
  const std::string indexes_key = object_key(*segment, ObjectKind::indexes);
  const log_result<SegmentIndexes> indexes = co_await confirm_damage([&] { return get_indexes(store, *segment); });
  if (!indexes) co_return note_damage(indexes, object_key(*segment, ObjectKind::manifest), "", findings);
  const auto map = SegmentMap::build(indexes->manifest, indexes->files, block_bytes);
  if (!map)
    co_return note_damage<void>(fail(corrupt_object_error(store, indexes_key, map.error())), indexes_key, "", findings);
  for (const BlockBounds& bounds : map->blocks) {
    const log_result<> checked =
        co_await confirm_damage([&] { return check_block(store, *segment, bounds, map->is_dense); });
    if (!checked) co_return note_damage(checked, object_key(*segment, ObjectKind::log), "", findings);
  }
  co_return log_result<>{};
}

task<log_result<>> check_tail_bytes(ObjectStore& store, Tail tail, std::vector<Finding>& findings) {
  const log_result<TailContents> contents = co_await get_tail(store, tail);
  co_return note_damage(contents, tail.key(), ", or delete it so that the leader writes it again", findings);
}

task<log_result<>> check_snapshot_bytes(ObjectStore& store, StoredSnapshot snapshot, std::vector<Finding>& findings) {
  log_result<Bytes> object = co_await get_with_checksum(store, snapshot.key(), snapshot.size_bytes, snapshot.crc32c);
  if (object)
    if (const auto records = decode_metadata_snapshot(snapshot, *object); !records)
      object = fail(corrupt_object_error(store, snapshot.key(), records.error()));
  co_return note_damage(object, snapshot.key(), ", or delete it so that the cluster writes a new one", findings);
}

}  // namespace moldau::tiers
