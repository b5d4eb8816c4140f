// Measures the cost of compacting one log, without a node.
//
//   moldau_cleaning make DIRECTORY CODEC RECORDS KEYS    creates a log of 1 kB records with random keys
//   moldau_cleaning clean DIRECTORY                      compacts it once; prints {"bytes":..,"cpu_seconds":..,...}
#include <sys/resource.h>

#include <chrono>
#include <cstdio>
#include <random>
#include <string>

#include "base/assert.h"
#include "protocol/batch_builder.h"
#include "runtime/real/environment.h"
#include "storage/compaction/cleanable_log.h"
#include "storage/open_files.h"

namespace moldau::bench {
namespace {

using runtime::Environment;
using runtime::task;

constexpr int records_per_batch = 16;  // fits into the default batch.size of producers
constexpr size_t value_bytes = 1000;

storage::LogOptions options_of(Environment& environment, storage::OpenFiles& open_files, const std::string& directory) {
  storage::LogOptions options;
  options.environment = &environment;
  options.open_files = &open_files;
  options.health = std::make_shared<storage::DirectoryHealth>(directory.substr(0, directory.rfind('/')));
  options.directory = directory;
  options.topic = "t";
  options.config.is_compacted = true;
  options.config.has_delete_policy = false;
  options.config.segment_bytes = 100U << 20;
  options.config.file_delete_delay_ms = 0;
  options.had_clean_shutdown = true;
  return options;
}

// Returns JSON-like text that compresses to about a third of its size.
std::string random_value(std::mt19937_64& random) {
  std::string value;
  while (value.size() < value_bytes)
    value += fmt::format("{{\"id\":{},\"name\":\"user-{}\",\"state\":\"active\"}},", random() % 100'000'000,
                         random() % 100'000);
  value.resize(value_bytes);
  return value;
}

task<void> create_log(Environment& environment, std::string directory, protocol::Codec codec, int64_t records,
                      int64_t keys) {
  storage::OpenFiles open_files(environment.files(), 64);
  auto opened = co_await storage::Log::open(options_of(environment, open_files, directory));
  MOLDAU_ASSERT_MSG(opened.has_value(), opened ? "" : opened.error().message.c_str());
  storage::Log& log = **opened;
  std::mt19937_64 random(1);
  for (int64_t records_written = 0; records_written < records; records_written += records_per_batch) {
    protocol::BatchBuilder builder({.codec = codec});
    for (int i = 0; i < records_per_batch; ++i) {
      const std::string key = fmt::format("key-{:012}", random() % static_cast<uint64_t>(keys));
      builder.append(environment.wall_clock_ms(), as_bytes(key), as_bytes(random_value(random)));
    }
    Bytes batch = builder.finish();
    storage::LeaderAppend append;
    append.records = batch;
    append.leader_epoch = LeaderEpoch(0);
    const auto appended = co_await log.append_as_leader(append);
    MOLDAU_ASSERT_MSG(appended.has_value(), appended ? "" : appended.error().message.c_str());
  }
  MOLDAU_ASSERT(co_await log.roll());
  MOLDAU_ASSERT(co_await log.flush());
  MOLDAU_ASSERT(co_await log.close());
}

double cpu_seconds() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) * 1e-6;
  };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

task<void> clean(Environment& environment, std::string directory) {
  storage::OpenFiles open_files(environment.files(), 64);
  auto opened = co_await storage::Log::open(options_of(environment, open_files, directory));
  MOLDAU_ASSERT_MSG(opened.has_value(), opened ? "" : opened.error().message.c_str());
  storage::Log& log = **opened;
  log.update_high_watermark(log.log_end_offset());
  const uint64_t before_bytes = log.size_bytes();
  const double cpu_before = cpu_seconds();
  const auto start = std::chrono::steady_clock::now();
  const auto cleanable = co_await storage::measure_cleanable(log, std::nullopt, environment.wall_clock_ms());
  MOLDAU_ASSERT_MSG(cleanable.has_value(), cleanable ? "" : cleanable.error().message.c_str());
  const auto outcome = co_await storage::clean_log(log, cleanable->range, storage::CleaningOptions());
  MOLDAU_ASSERT_MSG(outcome.has_value(), outcome ? "" : outcome.error().message.c_str());
  const double cpu = cpu_seconds() - cpu_before;
  const std::chrono::duration<double> wall = std::chrono::steady_clock::now() - start;
  std::printf(
      "{\"bytes\": %llu, \"left_bytes\": %llu, \"left_records\": %llu, \"cpu_seconds\": %.3f, \"wall_seconds\": "
      "%.3f}\n",
      static_cast<unsigned long long>(before_bytes), static_cast<unsigned long long>(log.size_bytes()),
      static_cast<unsigned long long>(outcome->counts.records_written), cpu, wall.count());
  MOLDAU_ASSERT(co_await log.flush());
  MOLDAU_ASSERT(co_await log.close());
}

}  // namespace
}  // namespace moldau::bench

int main(int argc, char** argv) {
  using namespace moldau;
  const std::vector<std::string> args(argv + 1, argv + argc);
  const bool is_make = args.size() == 5 && args[0] == "make";
  if (!is_make && !(args.size() == 2 && args[0] == "clean")) {
    std::fputs("usage: moldau_cleaning make DIRECTORY CODEC RECORDS KEYS | clean DIRECTORY\n", stderr);
    return 2;
  }
  const auto environment = runtime::make_real_environment({});
  environment->run([&] {
    return is_make ? bench::create_log(*environment, args[1], protocol::parse_codec(args[2]).value(),
                                       std::stoll(args[3]), std::stoll(args[4]))
                   : bench::clean(*environment, args[1]);
  });
  return 0;
}
