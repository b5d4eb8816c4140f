#include "storage/directory/loss_report.h"

#include <fmt/format.h>

#include <cerrno>

#include "base/human_readable.h"

namespace moldau::storage {

static constexpr size_t max_loss_report_bytes = 4 << 20;  // further losses are only in the server log

LossReport::LossReport(runtime::Environment& environment, const std::string& log_dir)
    : environment_(environment), path_(fmt::format("{}/{}", log_dir, loss_report_file)) {}

void LossReport::mark_present() {
  state_.with([](State& state) { state.has_file = true; });
}

void LossReport::add(std::string_view loss) {
  const std::string line = fmt::format("{} {}\n", format_timestamp(environment_.wall_clock_ms()), loss);
  state_.with([&](State& state) {
    if (state.unwritten.size() < max_loss_report_bytes) state.unwritten += line;
  });
}

bool LossReport::is_empty() const {
  return state_.with([](const State& state) { return state.unwritten.empty() && !state.has_file; });
}

runtime::task<> LossReport::update() {
  if (is_empty()) co_return;
  const runtime::Mutex::Guard lock = co_await update_mutex_.lock();
  runtime::FileSystem& files = environment_.files();
  const auto status = co_await files.status(path_);
  if (!status && status.error().error_number != ENOENT) co_return;
  const std::string lines = state_.with([&](State& state) {
    state.has_file = status.has_value();
    return state.unwritten;
  });
  if (lines.empty()) co_return;
  if (!status || status->size_bytes < max_loss_report_bytes) {
    runtime::io_result<Bytes> earlier;
    if (status) earlier = co_await runtime::read_file(files, path_);
    if (!earlier) co_return;
    if (!co_await runtime::write_file_atomically(files, path_, to_bytes(std::string(as_text(*earlier)) + lines)))
      co_return;
  }
  state_.with([&](State& state) {
    state.unwritten.erase(0, lines.size());
    state.has_file = true;
  });
}

}  // namespace moldau::storage
