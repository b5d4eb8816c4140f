#include "server/hung_shutdown.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "base/log.h"
#include "replicas/directories/directory_set.h"

namespace moldau::server {

using runtime::task;

static constexpr int64_t hung_poll_interval_us = 100'000;
static constexpr int64_t orderly_grace_ms = 1000;  // for a disk that only the last step of the shutdown waits for

void HungShutdown::start(Steps steps) {
  if (!std::exchange(is_started_, true)) background_.spawn(run(std::move(steps)));
}

task<void> HungShutdown::stop() { return background_.stop(); }

task<void> HungShutdown::wait_until(std::function<bool()> is_done, int64_t timeout_ms) {
  const runtime::Shard& shard = runtime::Shard::current();
  for (const int64_t start_ms = shard.now_ms();
       !background_.is_stopping() && !is_done() && shard.now_ms() - start_ms < timeout_ms;)
    co_await background_.sleep_until(shard.now_us() + hung_poll_interval_us);
}

static task<void> flush_directory(storage::LogDirectory& directory) {
  if (const auto synced = co_await directory.sync_all(); !synced) directory.health()->handle_error(synced.error());
}

task<void> HungShutdown::run(Steps steps) {
  co_await replicas_.first_shard().shard.enter();
  const auto stalled_paths = [this] { return replicas_.disks->stalled_paths(); };
  const auto responsive_directories = [&] {
    std::vector<replicas::LogDir*> all;
    if (replicas_.directories) all = replicas_.directories->online_directories();
    std::erase_if(all,
                  [&](const auto* directory) { return std::ranges::count(stalled_paths(), directory->path()) > 0; });
    return all;
  };
  // Any step may meet a hung disk too.
  const int64_t step_timeout_ms = replicas_.config.quorum.broker_session_timeout_ms;
  do {
    co_await wait_until([&] { return !stalled_paths().empty(); }, INT64_MAX);
    if (background_.is_stopping()) co_return;
    log_warning("the shutdown waits for log directory {}, which is hung", fmt::join(stalled_paths(), ", "));
    background_.spawn(steps.hand_over());
    co_await wait_until([this] { return background_.running() == 1; }, step_timeout_ms);
    co_await wait_until([] { return false; }, orderly_grace_ms);
    if (background_.is_stopping() || !steps.exit) co_return;
    const int running = background_.running();
    for (replicas::LogDir* directory : responsive_directories()) background_.spawn(flush_directory(*directory->files));
    co_await wait_until([&] { return background_.running() <= running; }, step_timeout_ms);
  } while (background_.is_stopping() || stalled_paths().empty());
  // The kernel keeps the process, and so its locks, for as long as a thread waits for the disk. That thread may still
  // write, so its directory stays locked.
  for (replicas::LogDir* directory : responsive_directories()) directory->files->unlock();
  steps.exit(fmt::format("exiting without a clean shutdown, because the disk of {} is not responding",
                         fmt::join(stalled_paths(), ", ")));
}

}  // namespace moldau::server
