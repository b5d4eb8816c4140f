// CommitWaiters: requests waiting for the high watermark, ordered by their required offset. When the high watermark
// advances, only the requests that it satisfies are woken.
//
// Owned by a Partition and used only on that partition's shard.
#pragma once

#include <list>
#include <optional>

#include "base/ids.h"
#include "protocol/error_code.h"
#include "runtime/signal.h"

namespace moldau::replicas {

class CommitWaiters {
 public:
  // Returns NONE once the high watermark has reached `end`. Otherwise returns the error passed to fail_all(), or
  // REQUEST_TIMED_OUT at `deadline_us` (on the shard's clock).
  [[nodiscard]] runtime::task<protocol::ErrorCode> wait(Offset end, int64_t deadline_us);
  void complete_up_to(Offset high_watermark);
  // Fails all waiters. Used when the high watermark can no longer reach their offsets under this leader.
  void fail_all(protocol::ErrorCode error);

 private:
  struct Waiter {
    Offset end;
    std::optional<protocol::ErrorCode> outcome;
    runtime::Signal done;
  };
  void finish(Waiter& waiter, protocol::ErrorCode outcome);

  std::list<Waiter*> waiters_;  // ascending by `end`
};

}  // namespace moldau::replicas
