#include "storage/run_file.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstdlib>

#include "base/log.h"
#include "base/sidecar.h"
#include "base/text.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::io_result;
using runtime::OpenMode;
using runtime::task;

namespace {

constexpr std::string_view no_failed_flush = "flush=ok";
constexpr int64_t max_ctime_skew_ms = 5'000;  // allowed difference between written.ms and the ctime

std::string run_file_path_of(const std::string& log_dir) { return fmt::format("{}/{}", log_dir, run_file); }

std::string flush_line(std::string_view state) {
  std::string line(state.substr(0, flush_line_bytes - 1));
  line.resize(flush_line_bytes - 1, ' ');
  return line + "\n";
}

// The rest of the line that begins with `key`; empty if there is none.
std::string_view value_of(std::string_view text, std::string_view key) {
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size());
    if (text.substr(0, end).starts_with(key)) return text.substr(key.size(), end - key.size());
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return {};
}

int64_t parse_number_or(std::string_view text, int64_t fallback) { return parse_number(text).value_or(fallback); }

task<io_result<>> write_in_place(FilePtr file, std::string text) {
  const ByteView parts[] = {as_bytes(text)};
  co_return co_await file->write_at(0, parts);
}

}  // namespace

task<io_result<LastRun>> read_run_file(runtime::Environment& environment, std::string log_dir) {
  LastRun last_run;
  const std::string path = run_file_path_of(log_dir);
  const auto contents = co_await runtime::read_file(environment.files(), path, 4096);
  if (!contents && contents.error().error_number == ENOENT) co_return last_run;
  if (!contents) co_return fail(contents.error());
  MOLDAU_CO_TRY(const runtime::FileStatus status, co_await environment.files().status(path));
  const std::string_view text = as_text(*contents);
  const std::string_view boot_id = value_of(text, "boot.id=");
  const std::string current_boot_id = environment.boot_id();
  const bool may_be_same_boot = boot_id.empty() || current_boot_id.empty() || boot_id == current_boot_id;
  last_run.is_different_boot = !may_be_same_boot;
  const std::string_view flush_state = value_of(text, "flush=");
  last_run.had_failed_flush = may_be_same_boot && !flush_state.empty() && !flush_state.starts_with("ok ");
  const int64_t written_ms = parse_number_or(value_of(text, "written.ms="), -1);
  const bool is_original = std::abs(status.changed_ms - written_ms) <= max_ctime_skew_ms;
  const bool is_intact =
      flush_state.starts_with("ok ") && decode_sidecar("run", text.substr(std::min(text.size(), flush_line_bytes)));
  last_run.is_same_boot = is_intact && !current_boot_id.empty() && boot_id == current_boot_id && is_original;
  last_run.broker_epoch = parse_number_or(value_of(text, "broker.epoch="), -1);
  co_return last_run;
}

task<io_result<>> write_run_file(runtime::Environment& environment, std::string log_dir, int64_t broker_epoch) {
  const std::string boot_id = environment.boot_id();
  if (boot_id.empty()) co_return io_result<>{};
  const std::string text = flush_line(no_failed_flush) +
                           encode_sidecar("run", fmt::format("boot.id={}\nwritten.ms={}\nbroker.epoch={}\n", boot_id,
                                                             environment.wall_clock_ms(), broker_epoch));
  // Overwriting in place is safe: whatever survives a power loss belongs to an earlier boot anyway. Emptying the file
  // first would give up the space that a full disk needs to record a failed flush.
  MOLDAU_CO_TRY(const FilePtr file, co_await environment.files().open(run_file_path_of(log_dir), OpenMode::create));
  MOLDAU_CO_CHECK(co_await write_in_place(file, text));
  MOLDAU_CO_CHECK(co_await file->truncate(text.size()));
  MOLDAU_CO_CHECK(co_await file->sync());
  co_return co_await environment.files().sync_directory(log_dir);
}

task<io_result<>> remove_run_file(runtime::FileSystem& files, std::string log_dir) {
  const auto removed = co_await files.remove(run_file_path_of(log_dir));
  if (!removed && removed.error().error_number == ENOENT) co_return io_result<>{};
  co_return removed;
}

io_result<> write_flush_failure_marker(runtime::File& file, const std::string& reason) {
  return file.write_blocking(0, as_bytes(flush_line("flush=failed " + reason)));
}

task<io_result<>> keep_run_file_open(runtime::FileSystem& files, DirectoryHealthPtr health) {
  MOLDAU_CO_TRY(FilePtr file, co_await files.open(run_file_path_of(health->path()), OpenMode::create));
  MOLDAU_CO_TRY(const uint64_t size_bytes, co_await file->size());
  if (size_bytes < flush_line_bytes) MOLDAU_CO_CHECK(co_await write_in_place(file, flush_line(no_failed_flush)));
  health->set_run_file(std::move(file));
  co_return io_result<>{};
}

// The marker only needs to reach the page cache, even on a failed disk: it warns about records that exist only in the
// page cache, so a reboot loses the marker and those records together. If even that write fails, remove the run file so
// that the next startup at least runs full recovery.
task<io_result<>> write_failed_flush(runtime::FileSystem& files, std::string log_dir, std::string reason) {
  const auto file = co_await files.open(run_file_path_of(log_dir), OpenMode::create);
  if (!file) co_return fail(file.error());
  if (auto written = write_flush_failure_marker(**file, reason); !written) {
    (void)co_await remove_run_file(files, log_dir);
    co_return written;
  }
  co_return co_await (*file)->sync();
}

task<void> record_failed_flush(runtime::FileSystem& files, DirectoryHealthPtr health, std::string reason) {
  health->set_offline(reason);
  if (!health->claim_failed_flush()) co_return;
  const FilePtr marker_file = health->failure_record_file();
  const auto written = marker_file != nullptr ? co_await marker_file->sync()
                                              : co_await write_failed_flush(files, health->path(), std::move(reason));
  // The node cannot have written to a directory that is missing or forbidden.
  if (!written && written.error().error_number != ENOENT && written.error().error_number != EACCES)
    log_error(
        "{}: cannot record the flush failure on disk ({}); reboot the machine instead of only restarting the process",
        health->path(), written.error().message());
}

}  // namespace moldau::storage
