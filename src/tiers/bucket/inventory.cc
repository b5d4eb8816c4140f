#include "tiers/bucket/inventory.h"

#include <set>

#include "base/crc32c.h"
#include "runtime/scope.h"

namespace moldau::tiers {

using objects::ListDepth;
using objects::ObjectInfo;
using objects::ObjectStore;
using runtime::task;

task<log_result<Inventory>> take_inventory(ObjectStore& store) {
  Inventory inventory;
  MOLDAU_CO_TRY(inventory.owner, to_log_result(co_await find_owner(store)));
  MOLDAU_CO_TRY(const objects::Listing own,
                to_log_result(co_await store.list(std::string(own_prefix), ListDepth::recursive)));
  inventory.snapshots = find_snapshots(own.objects);
  for (const ObjectInfo& object : own.objects)
    if (const auto tail = parse_tail(object)) inventory.partitions[tail->partition].tails.push_back(*tail);
  MOLDAU_CO_TRY(objects::Listing all, to_log_result(co_await store.list("", ListDepth::recursive)));
  for (ObjectInfo& object : all.objects) {
    inventory.keys_crc32c = crc32c(as_bytes(object.key), inventory.keys_crc32c);
    inventory.modified_ms = std::max(inventory.modified_ms, object.modified_ms);
    if (const auto name = parse_object_key(object.key)) {
      StoredPartition& partition = inventory.partitions[name->partition];
      partition.topic = name->topic;
      partition.objects.push_back(std::move(object));
    } else if (!object.key.starts_with(own_prefix)) {
      inventory.others.push_back(std::move(object));
    }
  }
  co_return inventory;
}

task<log_result<StoredPartition>> list_partition(ObjectStore& store, std::string topic, PartitionId partition) {
  StoredPartition stored{.topic = topic};
  MOLDAU_CO_TRY(const objects::Listing tails,
                to_log_result(co_await store.list(tails_prefix(partition), ListDepth::recursive)));
  for (const ObjectInfo& object : tails.objects)
    if (const auto tail = parse_tail(object)) stored.tails.push_back(*tail);
  MOLDAU_CO_TRY(objects::Listing segments,
                to_log_result(co_await store.list(partition_prefix(topic, partition), ListDepth::recursive)));
  for (ObjectInfo& object : segments.objects)
    if (parse_object_key(object.key)) stored.objects.push_back(std::move(object));
  co_return stored;
}

task<log_result<Bytes>> get_with_checksum(ObjectStore& store, std::string key, uint64_t size_bytes, uint32_t expected) {
  constexpr int max_attempts = 8;
  constexpr uint64_t max_object_bytes = INT32_MAX;
  std::set<uint32_t> seen;
  for (int attempt = 0; attempt < max_attempts; ++attempt) {
    const objects::ByteRange range{0, std::min(size_bytes + 1, max_object_bytes)};
    MOLDAU_CO_TRY(Bytes object, to_log_result(co_await store.get(key, range)));
    const uint32_t actual = crc32c(object);
    if (actual == expected || (object.size() >= size_bytes && !seen.insert(actual).second)) co_return object;
  }
  co_return fail(
      storage::Error(protocol::ErrorCode::kafka_storage_error,
                     fmt::format("{} returns different bytes for each download of {}", store.location(), key)));
}

task<log_result<TailContents>> get_tail(ObjectStore& store, Tail tail) {
  MOLDAU_CO_TRY(Bytes object, co_await get_with_checksum(store, tail.key(), tail.size_bytes, tail.crc32c));
  auto contents = decode_tail(tail, std::move(object));
  if (!contents) co_return fail(corrupt_object_error(store, tail.key(), contents.error()));
  co_return std::move(*contents);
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

}  // namespace moldau::tiers
