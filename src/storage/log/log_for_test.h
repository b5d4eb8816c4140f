// Test fixture: a log on an in-memory file system, and batch builders.
#pragma once

#include "base/crc32c.h"
#include "protocol/batch_builder.h"
#include "storage/log/log.h"
#include "storage/memory_world_for_test.h"
#include "storage/open_files.h"

namespace moldau::storage::test {

struct LogWorld {
  MemoryEnvironment environment;
  OpenFiles open_files{environment.disk, 64};
  DirectoryHealthPtr health = std::make_shared<DirectoryHealth>("/data");
  LogConfig config;
  ProducerStateConfig producers;
  std::unique_ptr<Log> log;
  LoadReport report;

  LogWorld() {
    environment.disk.clock_ms = environment.clock_ms;
    environment.disk.directories = {"/data"};
    config.segment_index_bytes = 4096;
    producers.verify_transactions = false;
  }
  ~LogWorld() { crash(); }

  LogOptions options() {
    LogOptions log_options;
    log_options.environment = &environment;
    log_options.open_files = &open_files;
    log_options.health = health;
    log_options.directory = "/data/t-0";
    log_options.topic = "t";
    log_options.topic_id = Uuid{1, 2};
    log_options.config = config;
    log_options.producers = producers;
    return log_options;
  }
  void open() { open(options()); }
  void open(LogOptions log_options) {
    report = {};
    auto opened = now(Log::open(std::move(log_options), &report));
    MOLDAU_ASSERT_MSG(opened.has_value(), opened ? "" : opened.error().message.c_str());
    log = std::move(*opened);
  }
  // Simulates a process crash, leaving the files as they are.
  void crash() {
    if (log == nullptr) return;
    now(log->abandon());
    log.reset();
  }
  // Reopens the log after a shutdown. The offsets stand in for the log directory's checkpoints.
  void reopen(bool clean, Offset recovery_point, Offset log_start = Offset(0), Offset high_watermark = Offset(0)) {
    LogOptions log_options = options();
    log_options.had_clean_shutdown = clean;
    log_options.recovery_point = recovery_point;
    log_options.log_start_offset = log_start;
    log_options.high_watermark = high_watermark;
    open(std::move(log_options));
  }
  [[nodiscard]] std::string path(const char* name) const { return std::string("/data/t-0/") + name; }
};

// A client batch of `count` small records with the same timestamp.
inline Bytes batch_of(int count, int64_t timestamp_ms = 1'750'000'000'000, protocol::BatchOptions options = {}) {
  protocol::BatchBuilder builder(options);
  for (int i = 0; i < count; ++i) builder.append(timestamp_ms, as_bytes("key"), as_bytes("value"));
  return builder.finish();
}

// Creates a file in the partition directory. Call before opening the log.
inline void put_file(LogWorld& world, const char* name, Bytes bytes) {
  world.environment.disk.directories.insert("/data/t-0");
  auto node = std::make_shared<MemoryFileSystem::Node>();
  node->bytes = std::move(bytes);
  world.environment.disk.files[world.path(name)] = std::move(node);
}

inline void append_bytes(Bytes& to, const Bytes& more) { to.insert(to.end(), more.begin(), more.end()); }

inline log_result<AppendInfo> append(LogWorld& world, Bytes batch, int32_t leader_epoch = 0) {
  LeaderAppend request;
  request.records = batch;
  request.leader_epoch = LeaderEpoch(leader_epoch);
  auto info = now(world.log->append_as_leader(request));
  return info;
}

// The bytes that a read result refers to.
inline Bytes bytes_of(const ReadInfo& info) {
  Bytes bytes(info.size_bytes);
  if (info.file == nullptr) return bytes;
  const auto bytes_read = now(info.file->read_at(info.position, bytes));
  MOLDAU_ASSERT(bytes_read.has_value() && *bytes_read == bytes.size());
  return bytes;
}

}  // namespace moldau::storage::test
