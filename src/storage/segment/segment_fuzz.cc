// Fuzzes a partition directory. The log must either open, serve reads and close, or be rejected; it must never crash or
// hang. The input is split into the log file, its indexes, a producer snapshot and the leader epoch checkpoint.
#include "base/log.h"
#include "storage/log/log_for_test.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace moldau;
  using namespace moldau::storage;
  using storage::test::now;
  set_log_level(LogLevel::off);
  if (size < 8) return 0;
  const ByteView input(reinterpret_cast<const std::byte*>(data), size);
  const bool is_clean = (data[0] & 1) != 0;
  const bool has_indexes = (data[0] & 2) != 0;
  const bool is_flushed = (data[0] & 4) != 0;
  const size_t part_bytes = data[1] * (size - 8) / 1024;
  storage::test::LogWorld world;
  auto& disk = world.environment.disk;
  disk.directories.insert("/data/t-0");
  const auto put = [&](const char* name, ByteView bytes) {
    auto node = std::make_shared<storage::test::MemoryFileSystem::Node>();
    node->bytes = to_bytes(bytes);
    disk.files[world.path(name)] = std::move(node);
  };
  ByteView rest = input.subspan(8);
  if (has_indexes) {
    put("00000000000000000000.index", rest.first(part_bytes));
    put("00000000000000000000.timeindex", rest.first(part_bytes));
    put("00000000000000000000.txnindex", rest.first(part_bytes));
    put("00000000000000000003.snapshot", rest.first(part_bytes));
    put("leader-epoch-checkpoint", rest.first(part_bytes));
    rest = rest.subspan(part_bytes);
  }
  put("00000000000000000000.log", rest);
  if ((data[0] & 8) != 0) put("00000000000000000009.log", rest);
  LogOptions options = world.options();
  options.had_clean_shutdown = is_clean;
  options.recovery_point = Offset(is_flushed ? 1000 : 0);
  auto opened = now(Log::open(options));
  if (!opened) return 0;
  world.log = std::move(*opened);
  world.log->update_high_watermark(world.log->log_end_offset());
  Offset fetch_offset = world.log->log_start_offset();
  for (int i = 0; i < 50; ++i) {
    const auto read = now(world.log->read(fetch_offset, 1000, true, ReadIsolation::committed));
    if (!read || read->size_bytes == 0) break;
    fetch_offset = std::max(fetch_offset + 1, read->first_batch_offset + 1);
  }
  (void)now(world.log->offset_for_timestamp(0));
  (void)now(world.log->offset_for_timestamp(max_timestamp));
  (void)now(world.log->delete_old_segments());
  (void)now(world.log->close());
  world.log.reset();
  return 0;
}
