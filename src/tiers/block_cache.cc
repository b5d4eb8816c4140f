#include "tiers/block_cache.h"

#include "replicas/directories/directory_set.h"
#include "tiers/bucket/segment_objects.h"

namespace moldau::tiers {

using protocol::ErrorCode;
using runtime::task;

namespace {

constexpr int64_t failure_lifetime_us = 1'000'000;
constexpr int64_t corruption_lifetime_us = 10'000'000;
constexpr int64_t first_use_timeout_us = 10'000'000;
constexpr int64_t next_use_timeout_us = 3'000'000;
constexpr int64_t reader_timeout_us = 120'000'000;  // a reader that stays away longer has gone
constexpr int64_t starvation_us = 3'000'000;
constexpr int64_t idle_lifetime_us = 600'000'000;
constexpr uint64_t max_request_bytes = 16 << 20;  // a block is larger only with huge batches or a sparse index
constexpr uint64_t min_map_cost = 8 << 10;        // bounds the number of entries

std::string reading_subject(const RemoteSegment& segment) {
  return fmt::format("reading {}-{}", segment.topic, segment.partition.index);
}

Uuid cache_id_of(const RemoteSegment& segment) { return segment.id; }

int max_block_downloads(const runtime::Environment& environment) {
  return static_cast<int>(std::clamp<size_t>(environment.memory_limit_bytes() / 8 / max_request_bytes, 1, 12));
}

}  // namespace

BlockCache::BlockCache(Context& context)
    : context_(context),
      maps_{.capacity = std::min<uint64_t>(context.environment().memory_limit_bytes() / 32, 64 << 20)},
      blocks_{.capacity = static_cast<uint64_t>(context.config.cache_bytes)},
      min_block_cost_(blocks_.capacity / std::clamp<size_t>(context.environment().descriptor_limit() / 32, 16, 1024)),
      map_slots_(max_block_downloads(context.environment())),
      block_slots_(max_block_downloads(context.environment())) {}

// --- lookups ---

BlockCache::Entry* BlockCache::use(Pool& pool, const Key& key, Demand demand) {
  const auto found = pool.entries.find(key);
  if (found == pool.entries.end()) return nullptr;
  Entry& entry = found->second;
  if (entry.expires_us <= context_.now_us()) {
    erase(pool, found);
    return nullptr;
  }
  entry.used_us = context_.now_us();
  if (demand != Demand::read_ahead && entry.block != nullptr)
    entry.protected_until_us = entry.used_us + next_use_timeout_us;
  if (demand == Demand::read && entry.block != nullptr) {
    entry.is_sequential = entry.is_sequential || ++entry.reads > 1;
    entry.awaited_until_us = entry.used_us + reader_timeout_us;
  }
  return &entry;
}

log_result<SegmentMapPtr> BlockCache::find_map(const RemoteSegmentPtr& segment, Demand demand) {
  const Key key(cache_id_of(*segment), 0);
  if (const Entry* entry = use(maps_, key, demand)) {
    if (entry->error) return fail(storage::Error(*entry->error));
    return entry->map;
  }
  if (context_.stop.is_stopping()) return fail(interrupted_error());
  if ((demand != Demand::read_ahead || map_slots_.has_room(1)) && make_room(maps_, min_map_cost, demand, true)) {
    maps_.entries[key].cost = min_map_cost;
    tasks_.spawn(load_map(segment));
  }
  return nullptr;
}

log_result<BlockPtr> BlockCache::find_block(const RemoteSegmentPtr& segment, const SegmentMapPtr& map, size_t index,
                                            Demand demand, uint64_t reader) {
  const Key key(cache_id_of(*segment), index);
  if (const Entry* entry = use(blocks_, key, demand)) {
    if (entry->error) return fail(storage::Error(*entry->error));
    if (entry->is_loading && demand == Demand::read) mark_served(reader);
    return entry->block;
  }
  if (context_.stop.is_stopping()) return fail(interrupted_error());
  const uint64_t cost = std::max<uint64_t>(map->blocks[index].size_bytes(), min_block_cost_);
  if (demand == Demand::read_ahead && !block_slots_.has_room(1)) return nullptr;
  if (!make_room(blocks_, cost, demand, demand == Demand::lookup || (demand == Demand::read && is_starving(reader))))
    return nullptr;
  if (demand == Demand::read) mark_served(reader);
  blocks_.entries[key] = {.cost = cost,
                          .awaited_until_us = demand == Demand::lookup ? 0 : context_.now_us() + reader_timeout_us,
                          .is_sequential = demand == Demand::read_ahead};
  tasks_.spawn(load_block(segment, map, index));
  return nullptr;
}

void BlockCache::mark_served(uint64_t reader) { readers_[reader] = {context_.now_us()}; }

// Whether the reader is new, or has kept asking in vain. One that was away in between has been busy with its records.
bool BlockCache::is_starving(uint64_t reader) {
  constexpr int64_t max_pause_us = 2'000'000;
  const int64_t now_us = context_.now_us();
  Reader& state = readers_.try_emplace(reader, now_us, now_us - starvation_us).first->second;
  if (now_us - std::exchange(state.asked_us, now_us) > max_pause_us || !state.refused_since_us)
    state.refused_since_us = now_us;
  return now_us - *state.refused_since_us >= starvation_us;
}

void BlockCache::mark_finished(const RemoteSegment& segment, size_t index) {
  const auto found = blocks_.entries.find({cache_id_of(segment), index});
  if (found == blocks_.entries.end() || found->second.is_loading) return;
  found->second.protected_until_us = found->second.awaited_until_us = 0;
  found->second.is_sequential = true;
}

bool BlockCache::is_read_sequentially(const RemoteSegment& segment, size_t index) const {
  const auto found = blocks_.entries.find({cache_id_of(segment), index});
  return found != blocks_.entries.end() && found->second.is_sequential;
}

// --- eviction ---

bool BlockCache::is_protected(const Entry& entry) const {
  return entry.is_loading || entry.protected_until_us > context_.now_us();
}

// Charges `cost` to the pool if that can be afforded. One entry is always allowed, however small the pool.
bool BlockCache::make_room(Pool& pool, uint64_t cost, Demand demand, bool evicts_awaited) {
  if (pool.cost + cost <= pool.capacity / 2) {
    pool.cost += cost;
    return true;
  }
  const auto is_awaited = [this](const Entry& entry) {
    return entry.block != nullptr && entry.awaited_until_us > context_.now_us();
  };
  uint64_t protected_cost = 0;
  std::vector<std::map<Key, Entry>::iterator> evictable;
  for (auto it = pool.entries.begin(); it != pool.entries.end(); ++it)
    if (is_protected(it->second) || (!evicts_awaited && is_awaited(it->second)))
      protected_cost += it->second.cost;
    else
      evictable.push_back(it);
  const bool fits = demand != Demand::read_ahead ? protected_cost == 0 || protected_cost + cost <= pool.capacity
                                                 : protected_cost + cost <= pool.capacity / 2;
  if (!fits) return false;
  pool.cost += cost;
  if (pool.cost <= pool.capacity) return true;
  std::ranges::sort(evictable, {},
                    [&](const auto& it) { return std::tuple(is_awaited(it->second), it->second.used_us, it->first); });
  for (const auto& it : evictable)
    if (pool.cost > pool.capacity) erase(pool, it);
  return true;
}

void BlockCache::erase(Pool& pool, std::map<Key, Entry>::iterator entry) {
  MOLDAU_ASSERT(!entry->second.is_loading);
  pool.cost -= entry->second.cost;
  // Closing the file frees its pages, which takes milliseconds.
  if (entry->second.block != nullptr && !context_.stop.is_stopping())
    tasks_.spawn(
        context_.environment().run_low_priority([block = std::move(entry->second.block)]() mutable { block.reset(); }));
  pool.entries.erase(entry);
}

BlockPtr BlockCache::cached_block(const RemoteSegment& segment, size_t index) const {
  const auto found = blocks_.entries.find({cache_id_of(segment), index});
  return found == blocks_.entries.end() ? nullptr : found->second.block;
}

storage::DirectoryHealthPtr BlockCache::directory() const {
  for (const auto& candidate : context_.replicas.directories->directories())
    if (!candidate->is_offline()) return candidate->files->health();
  return context_.replicas.directories->metadata_directory().files->health();
}

task<void> BlockCache::maintain() {
  const storage::DirectoryHealthPtr health = directory();
  if (const auto space = co_await context_.environment().files().space(health->path())) {
    // Take at most a quarter of the space that the logs have left.
    const uint64_t available_bytes = health->has_free_space() ? (space->free_bytes + blocks_.cost) / 4 : 0;
    blocks_.capacity = std::min(static_cast<uint64_t>(context_.config.cache_bytes), available_bytes);
  }
  std::erase_if(readers_,
                [this](const auto& entry) { return entry.second.asked_us + reader_timeout_us < context_.now_us(); });
  for (Pool* pool : {&maps_, &blocks_}) {
    for (auto it = pool->entries.begin(); it != pool->entries.end();) {
      const auto current = it++;
      const Entry& entry = current->second;
      const bool is_obsolete = std::min(entry.expires_us, entry.used_us + idle_lifetime_us) <= context_.now_us();
      if (!entry.is_loading && (is_obsolete || (pool->cost > pool->capacity && !is_protected(entry))))
        erase(*pool, current);
    }
  }
}

// --- downloads ---

task<void> BlockCache::finish(Entry& entry, RemoteSegmentPtr segment, std::optional<storage::Error> error) {
  entry.is_loading = false;
  entry.used_us = context_.now_us();
  if (error) {
    entry.expires_us =
        entry.used_us + (error->code == ErrorCode::corrupt_message ? corruption_lifetime_us : failure_lifetime_us);
    ++error_count_;
    if (!context_.stop.is_stopping()) context_.problems.report_briefly(reading_subject(*segment), error->message);
    if (entry.block == nullptr) entry.error = std::move(error);
  } else {
    entry.protected_until_us = entry.used_us + (entry.block != nullptr ? first_use_timeout_us : failure_lifetime_us);
  }
  (void)co_await context_.on_partition(segment->partition, [](replicas::ReplicaShard&, replicas::Partition& partition) {
    partition.wake_consumers();
    return runtime::ready(log_result<>{});
  });
}

task<void> BlockCache::load_map(RemoteSegmentPtr segment) {
  const auto slot = co_await map_slots_.acquire();
  log_result<SegmentIndexes> indexes = co_await get_indexes(*context_.store, *segment);
  result<SegmentMap, std::string> map;
  if (indexes)
    co_await context_.environment().run_low_priority(
        [&] { map = SegmentMap::build(indexes->manifest, indexes->files, context_.options.block_bytes); });
  Entry& entry = maps_.entries.at({cache_id_of(*segment), 0});
  std::optional<storage::Error> error;
  if (!indexes) {
    error = std::move(indexes.error());
  } else if (!map) {
    error = corrupt_object_error(*context_.store, object_key(*segment, ObjectKind::indexes), map.error());
  } else {
    entry.cost += map->memory_bytes();
    maps_.cost += map->memory_bytes();
    entry.map = std::make_shared<const SegmentMap>(std::move(*map));
  }
  co_await finish(entry, std::move(segment), std::move(error));
}

task<void> BlockCache::load_block(RemoteSegmentPtr segment, SegmentMapPtr map, size_t index) {
  const auto slot = co_await block_slots_.acquire();
  log_result<Block> block = co_await download(*segment, *map, index);
  // The corruption may have happened in transit.
  if (block && !block->contents.corruption.empty()) block = co_await download(*segment, *map, index);
  Entry& entry = blocks_.entries.at({cache_id_of(*segment), index});
  std::optional<storage::Error> error;
  if (!block) {
    error = std::move(block.error());
  } else {
    if (!block->contents.corruption.empty())
      error = corrupt_object_error(*context_.store, object_key(*segment, ObjectKind::log), block->contents.corruption);
    entry.block = std::make_shared<const Block>(std::move(*block));
  }
  co_await finish(entry, std::move(segment), std::move(error));
}

task<log_result<Block>> BlockCache::download(const RemoteSegment& segment, const SegmentMap& map, size_t index) {
  const BlockBounds& bounds = map.blocks[index];
  if (!co_await context_.throttle(context_.fetch_throttle, bounds.size_bytes())) co_return fail(interrupted_error());
  MOLDAU_CO_TRY(const runtime::FilePtr file, co_await create_file(bounds.size_bytes()));
  const std::string key = object_key(segment, ObjectKind::log);
  BlockChecker checker(segment, bounds, map.is_dense);
  for (uint64_t done = 0; done < bounds.size_bytes();) {
    const objects::ByteRange range{bounds.position() + done, std::min(bounds.size_bytes() - done, max_request_bytes)};
    objects::store_result<Bytes> body = co_await context_.store->get(key, range);
    if (!body) co_return fail(to_storage_error(body.error()));
    const bool is_short = body->size() < range.size_bytes;
    runtime::io_result<> written;
    co_await context_.environment().run_low_priority([&] {
      const Bytes bytes = std::move(*body);
      checker.consume(bytes);
      written = file->write_blocking(done, bytes);
    });
    MOLDAU_CO_CHECK(std::move(written));
    if (is_short) break;
    done += range.size_bytes;
  }
  co_return Block{file, std::move(checker).finish()};
}

// A crash leaves at most one empty file behind, which the next download reuses.
task<log_result<runtime::FilePtr>> BlockCache::create_file(uint64_t size_bytes) {
  const runtime::Mutex::Guard lock = co_await file_mutex_.lock();
  runtime::FileSystem& files = context_.environment().files();
  const std::string parent = directory()->path();
  const std::string path = parent + "/moldau.block";
  MOLDAU_CO_TRY(const runtime::DiskSpace space, co_await files.space(parent));
  if (space.free_bytes < size_bytes) co_return fail(storage::Error(runtime::IoError(ENOSPC, "write", path)));
  MOLDAU_CO_TRY(runtime::FilePtr file, co_await files.open(path, runtime::OpenMode::truncate));
  MOLDAU_CO_CHECK(co_await files.remove(path));
  co_return file;
}

}  // namespace moldau::tiers
