// DescribeLimiter limits the number of concurrent describe and list requests on a shard.
//
// These requests are small but their responses can be large, and RequestMemory accounts for a response only after the
// response is built. Without a limit, a burst of a thousand requests would build all their responses before any memory
// was charged. Each running request holds a slot, which expires after 100 ms: a request that takes longer is waiting
// for something, such as a commit, and must not block other requests.
//
// Owned by the ApiShard, and used on its shard only.
#pragma once

#include <algorithm>
#include <array>

#include "protocol/api_key.h"
#include "runtime/signal.h"

namespace moldau::broker {

[[nodiscard]] constexpr bool is_describe_or_list_api(protocol::ApiKey key) {
  using enum protocol::ApiKey;
  return key == offset_fetch || key == describe_groups || key == consumer_group_describe ||
         key == share_group_describe || key == streams_group_describe || key == describe_share_group_offsets ||
         key == list_groups || key == describe_producers || key == list_transactions || key == describe_transactions ||
         key == describe_log_dirs;
}

class DescribeLimiter {
 public:
  template <class Result>
  [[nodiscard]] runtime::task<Result> run(runtime::task<Result> work) {
    const runtime::Shard& shard = runtime::Shard::current();
    auto slot = slot_deadlines_us_.begin();
    {
      const runtime::Mutex::Guard lock = co_await mutex_.lock();
      while (slot = std::ranges::min_element(slot_deadlines_us_), *slot > shard.now_us())
        (void)co_await slot_released_.wait_until(*slot);
    }
    const int64_t deadline_us = *slot = shard.now_us() + slot_timeout_us;
    Result result = co_await std::move(work);
    if (*slot == deadline_us) *slot = 0;
    slot_released_.notify_one();
    co_return result;
  }

 private:
  static constexpr int64_t slot_timeout_us = 100'000;

  std::array<int64_t, 3> slot_deadlines_us_{};
  runtime::Mutex mutex_;
  runtime::Signal slot_released_;
};

}  // namespace moldau::broker
