#include "base/log.h"

#include <pthread.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <ctime>
#include <mutex>
#include <thread>
#include <utility>

#include "base/human_readable.h"
#include "base/json_string.h"

namespace moldau {

namespace {

constexpr size_t max_queued_log_bytes = 1 << 20;

std::atomic<LogLevel> current_level{LogLevel::info};
std::atomic<bool> is_log_json{false};

struct LogOutput {
  std::mutex mutex;
  std::condition_variable changed;
  std::function<void(LogLevel, std::string_view)> custom_sink;
  bool has_thread = false;
  bool is_writing = false;
  std::string queued;
  uint64_t dropped_lines = 0;
};

// Never destroyed, because the thread may be blocked when the process exits.
LogOutput& log_output() {
  static auto* const output = new LogOutput;
  return *output;
}

std::string format_log_line(LogLevel level, std::string_view text) {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  tm local{};
  localtime_r(&now.tv_sec, &local);
  const bool is_json = is_log_json;
  const long zone_minutes = std::abs(local.tm_gmtoff) / 60;
  const std::string time =
      fmt::format("{}-{:02}-{:02}{}{:02}:{:02}:{:02}.{:03}{}{:02}:{:02}", local.tm_year + 1900, local.tm_mon + 1,
                  local.tm_mday, is_json ? 'T' : ' ', local.tm_hour, local.tm_min, local.tm_sec,
                  now.tv_nsec / 1'000'000, local.tm_gmtoff < 0 ? '-' : '+', zone_minutes / 60, zone_minutes % 60);
  const auto index = std::to_underlying(level);
  if (!is_json) {
    std::string line = fmt::format("{} {} ", time, "DIWE"[index]);
    // A name that a client has chosen must not forge a line, or drive a terminal.
    for (const char c : text)
      if (static_cast<unsigned char>(c) < ' ' || c == 0x7F)
        line += fmt::format("\\x{:02x}", c);
      else
        line += c;
    return line + '\n';
  }
  constexpr std::string_view names[] = {"debug", "info", "warning", "error"};
  std::string line = fmt::format(R"({{"time":"{}","level":"{}","message":)", time, names[index]);
  append_json_string(line, to_utf8(std::string(text)));
  return line + "}\n";
}

void write_to_standard_error(std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = ::write(STDERR_FILENO, text.data(), text.size());
    if (written >= 0)
      text.remove_prefix(static_cast<size_t>(written));
    else if (errno == EAGAIN)  // another process has made the pipe non-blocking
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    else if (errno != EINTR)
      return;
  }
}

[[noreturn]] void write_queued_lines(LogOutput& output) {
  std::unique_lock lock(output.mutex);
  while (true) {
    output.is_writing = false;
    output.changed.wait(lock, [&output] { return !output.queued.empty(); });
    std::string lines = std::exchange(output.queued, {});
    const uint64_t dropped = std::exchange(output.dropped_lines, 0);
    output.is_writing = true;
    lock.unlock();
    if (dropped > 0)
      lines += format_log_line(LogLevel::warning,
                               fmt::format("dropped {} log lines, because standard error was blocked", dropped));
    write_to_standard_error(lines);
    lock.lock();
  }
}

}  // namespace

void set_log_level(LogLevel level) { current_level.store(level, std::memory_order_relaxed); }
LogLevel log_level() { return current_level.load(std::memory_order_relaxed); }
void set_log_as_json(bool is_json) { is_log_json = is_json; }

void set_log_sink(std::function<void(LogLevel, std::string_view)> sink) {
  const std::scoped_lock lock(log_output().mutex);
  log_output().custom_sink = std::move(sink);
}

void start_log_thread() {
  LogOutput& output = log_output();
  const std::scoped_lock lock(output.mutex);
  if (std::exchange(output.has_thread, true)) return;
  // The thread inherits this mask, so that it takes no signal that is meant for the node.
  sigset_t all, previous;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &previous);
  std::thread thread(write_queued_lines, std::ref(output));
  pthread_sigmask(SIG_SETMASK, &previous, nullptr);
  pthread_setname_np(thread.native_handle(), "log");
  thread.detach();
}

void flush_log() {
  LogOutput& output = log_output();
  // It polls and never waits for the mutex, because a thread that has crashed may hold it.
  for (int waited_ms = 0; waited_ms < 1000; ++waited_ms) {
    if (std::unique_lock lock(output.mutex, std::try_to_lock); lock && output.queued.empty() && !output.is_writing)
      return;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

void write_to_log(std::string_view text) {
  LogOutput& output = log_output();
  const std::scoped_lock lock(output.mutex);
  if (!output.has_thread) return write_to_standard_error(text);
  if (output.queued.size() < max_queued_log_bytes)
    output.queued += text;
  else
    ++output.dropped_lines;
  output.changed.notify_one();
}

void log_line(LogLevel level, std::string_view text) {
  if (level < log_level()) return;
  if (const std::scoped_lock lock(log_output().mutex); log_output().custom_sink)
    return log_output().custom_sink(level, text);
  write_to_log(format_log_line(level, text));
}

}  // namespace moldau
