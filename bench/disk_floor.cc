// Measures the minimum cost of durable acknowledgments on a disk. Each thread models one shard: it appends its share of
// the data that the producers of bench/durable can have in flight, calls syncfs once, and repeats. There is no network,
// client or validation.
//
//   moldau_disk_floor DIRECTORY SECONDS THREADS
#include <fcntl.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/assert.h"

namespace moldau::bench {
namespace {

using Clock = std::chrono::steady_clock;

constexpr int total_files = 64;
constexpr int batches_per_file = 5;
constexpr size_t batch_bytes = 16384 + 72;  // one record; not page-aligned, so the next append rewrites a page
constexpr off_t max_file_bytes = 16 << 20;  // models segment.bytes
constexpr int retained_files = 2;           // models retention

// Deletes files on a separate thread, because some disks are slow to discard blocks.
class BackgroundDeleter {
 public:
  ~BackgroundDeleter() {
    {
      const std::lock_guard lock(mutex_);
      stopping_ = true;
    }
    wake_.notify_one();
    thread_.join();
  }
  void remove(std::string path) {
    {
      const std::lock_guard lock(mutex_);
      paths_.push_back(std::move(path));
    }
    wake_.notify_one();
  }

 private:
  void run() {
    std::unique_lock lock(mutex_);
    while (true) {
      wake_.wait(lock, [this] { return stopping_ || !paths_.empty(); });
      if (paths_.empty()) return;
      const std::string path = std::move(paths_.back());
      paths_.pop_back();
      lock.unlock();
      MOLDAU_ASSERT(unlink(path.c_str()) == 0);
      lock.lock();
    }
  }
  std::mutex mutex_;
  std::condition_variable wake_;
  std::vector<std::string> paths_;
  bool stopping_ = false;
  std::thread thread_{[this] { run(); }};
};

class File {
 public:
  explicit File(std::string path) : path_(std::move(path)) { open_next(); }
  ~File() { close(descriptor_); }
  File(const File&) = delete;
  File& operator=(const File&) = delete;

  void append(const std::vector<char>& batch, BackgroundDeleter& deleter) {
    if (size_bytes_ >= max_file_bytes) {
      close(descriptor_);
      if (segment_number_ >= retained_files) deleter.remove(path_of(segment_number_ - retained_files));
      ++segment_number_;
      open_next();
    }
    MOLDAU_ASSERT(pwrite(descriptor_, batch.data(), batch.size(), size_bytes_) == static_cast<ssize_t>(batch.size()));
    size_bytes_ += static_cast<off_t>(batch.size());
  }
  [[nodiscard]] int descriptor() const { return descriptor_; }

 private:
  [[nodiscard]] std::string path_of(int number) const { return path_ + "-" + std::to_string(number); }
  void open_next() {
    descriptor_ = open(path_of(segment_number_).c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    MOLDAU_ASSERT(descriptor_ >= 0);
    size_bytes_ = 0;
  }
  std::string path_;
  int segment_number_ = 0;
  int descriptor_ = -1;
  off_t size_bytes_ = 0;
};

// Appends and syncs in a loop. Returns the number of bytes made durable before `deadline`.
uint64_t write_and_sync(const std::string& directory, int thread, int file_count, Clock::time_point deadline) {
  std::vector<std::unique_ptr<File>> files;
  for (int i = 0; i < file_count; ++i)
    files.push_back(std::make_unique<File>(directory + "/" + std::to_string(thread) + "-" + std::to_string(i)));
  BackgroundDeleter deleter;
  const std::vector<char> batch(batch_bytes, 'x');
  uint64_t total = 0;
  while (Clock::now() < deadline) {
    for (const auto& file : files)
      for (int i = 0; i < batches_per_file; ++i) file->append(batch, deleter);
    MOLDAU_ASSERT(syncfs(files.front()->descriptor()) == 0);
    if (Clock::now() < deadline) total += files.size() * batches_per_file * batch_bytes;
  }
  return total;
}

void measure(const std::string& directory, int seconds, int thread_count) {
  const auto deadline = Clock::now() + std::chrono::seconds(seconds);
  std::vector<uint64_t> totals(static_cast<size_t>(thread_count));
  std::vector<std::thread> threads;
  for (int i = 0; i < thread_count; ++i)
    threads.emplace_back([&, i] {
      totals[static_cast<size_t>(i)] = write_and_sync(directory, i, total_files / thread_count, deadline);
    });
  for (std::thread& thread : threads) thread.join();
  uint64_t total = 0;
  for (const uint64_t bytes : totals) total += bytes;
  std::printf("{\"bytes\": %llu, \"seconds\": %d}\n", static_cast<unsigned long long>(total), seconds);
}

}  // namespace
}  // namespace moldau::bench

int main(int argc, char** argv) {
  const int seconds = argc == 4 ? std::atoi(argv[2]) : 0;
  const int threads = argc == 4 ? std::atoi(argv[3]) : 0;
  if (seconds < 1 || threads < 1 || threads > moldau::bench::total_files) {
    std::fprintf(stderr, "moldau_disk_floor DIRECTORY SECONDS THREADS\n");
    return 2;
  }
  moldau::bench::measure(argv[1], seconds, threads);
}
