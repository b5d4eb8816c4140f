// Application logging: one line per event, by default to standard error.
//
// Example: `log_info("loaded {} partitions in {} ms", n, ms)`. Never log secrets or the contents of records. Rate-limit
// every message that a client can trigger, so that clients cannot fill the disk.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <functional>
#include <string_view>

namespace moldau {

enum class LogLevel : uint8_t { debug, info, warning, error, off };

void set_log_level(LogLevel level);
[[nodiscard]] LogLevel log_level();
// Replaces the sink (for tests and the simulator); null restores standard error.
void set_log_sink(std::function<void(LogLevel, std::string_view)> sink);
// Changes the form of the lines on standard error to one JSON object each, with `time`, `level` and `message`.
void set_log_as_json(bool is_json);
// From now on, a thread writes the lines, so that no caller waits for standard error. While that is blocked, up to 1
// MiB of lines wait; further ones are dropped and counted.
void start_log_thread();
// Waits up to a second for the lines that the thread has not written yet. Call it before the process exits.
void flush_log();

// Writes `text` as it is, in order with the lines.
void write_to_log(std::string_view text);
void log_line(LogLevel level, std::string_view text);

template <class... Args>
void log_debug(fmt::format_string<Args...> format, Args&&... args) {
  if (log_level() <= LogLevel::debug) log_line(LogLevel::debug, fmt::format(format, std::forward<Args>(args)...));
}
template <class... Args>
void log_info(fmt::format_string<Args...> format, Args&&... args) {
  if (log_level() <= LogLevel::info) log_line(LogLevel::info, fmt::format(format, std::forward<Args>(args)...));
}
template <class... Args>
void log_warning(fmt::format_string<Args...> format, Args&&... args) {
  if (log_level() <= LogLevel::warning) log_line(LogLevel::warning, fmt::format(format, std::forward<Args>(args)...));
}
template <class... Args>
void log_error(fmt::format_string<Args...> format, Args&&... args) {
  if (log_level() <= LogLevel::error) log_line(LogLevel::error, fmt::format(format, std::forward<Args>(args)...));
}

}  // namespace moldau
