#include "server/shutdown_deadline.h"

#include <algorithm>

#include "base/log.h"

namespace moldau::server {

using runtime::task;

static constexpr int64_t contact_check_interval_us = 500'000;
static constexpr int64_t resignation_timeout_us = 3'000'000;

// Long enough for the voters to notice a lost leader and to elect another: 5 s by default, and never less.
static int64_t controller_failover_us(const metadata::QuorumConfig& config) {
  return std::max<int64_t>(config.fetch_timeout_ms + 3 * int64_t{config.election_timeout_ms}, 5000) * 1000;
}

void ShutdownDeadline::start() {
  if (!std::exchange(is_started_, true)) background_.spawn(run());
}

void ShutdownDeadline::on_controlled_shutdown_ended() {
  latest_deadline_us_ = runtime::Shard::current().now_us() + resignation_timeout_us;
  changed_.notify_all();
}

task<void> ShutdownDeadline::run() {
  runtime::Shard& shard = *environment_.shards().front();
  co_await shard.enter();
  int64_t contact_us = shard.now_us();
  Offset metadata_offset = no_offset;
  while (true) {
    if (background_.is_stopping()) co_return;
    const int64_t now_us = shard.now_us();
    contact_us = std::max(contact_us, lifecycle_.last_response_us());
    // A leader that has lost its majority responds to fetches for seconds, but cannot commit a controlled shutdown.
    const metadata::MetadataImagePtr& image = replicas_.shards.of(shard).image;
    const bool has_advanced = image != nullptr && std::exchange(metadata_offset, image->offset) != image->offset;
    // INT64_MAX until the first contact. A sole voter reports a time in the future.
    if (const int64_t fetched_us = replicas_.metadata_caught_up_us;
        fetched_us != INT64_MAX && (has_advanced || !awaits_commit_))
      contact_us = std::max(contact_us, std::min(fetched_us, now_us));
    const int64_t deadline_us =
        std::min(contact_us + controller_failover_us(replicas_.config.quorum), latest_deadline_us_);
    if (now_us >= deadline_us) break;
    environment_.set_connect_deadline(deadline_us);
    (void)co_await changed_.wait_until(std::min(deadline_us, now_us + contact_check_interval_us));
  }
  if (latest_deadline_us_ == INT64_MAX)
    log_warning("no active controller has responded for {} s: shutting down without waiting for other nodes",
                (shard.now_us() - contact_us) / 1'000'000);
  // On the quorum shard, because a startup may still be connecting the channel there.
  co_await runtime::call_on(environment_.quorum_shard(), [this] {
    controller_.stop_retrying_after(0);
    return runtime::ready();
  });
  co_await environment_.disconnect();
}

task<void> ShutdownDeadline::stop() {
  background_.request_stop();
  changed_.notify_all();
  co_await background_.join();
}

}  // namespace moldau::server
