// WrongPeerDetector: detects that an inter-broker connection may have reached the wrong node because DNS returned a
// stale address. Responses do not identify their sender, but the wrong node keeps returning errors such as
// NOT_LEADER_OR_FOLLOWER or NOT_COORDINATOR. The intended node returns those errors only briefly, until the metadata
// has propagated to both ends.
//
// Use one detector per connection. When should_reconnect() returns true, the owner closes the connection so that the
// host name is resolved again.
#pragma once

#include <cstdint>
#include <optional>

#include "protocol/error_code.h"

namespace moldau::client {

class WrongPeerDetector {
 public:
  static constexpr int64_t timeout_ms = 3000;

  // Records the peer's error code for a partition that it should lead, or a key that it should coordinate, according to
  // the metadata. `now_ms` is monotonic.
  void record(protocol::ErrorCode error, int64_t now_ms) {
    using enum protocol::ErrorCode;
    const bool is_rejection = error == not_leader_or_follower || error == not_coordinator ||
                              error == unknown_topic_or_partition || error == unknown_topic_id;
    if (!is_rejection)
      rejections_.reset();
    else
      rejections_ = {rejections_ ? rejections_->first_ms : now_ms, now_ms};
  }
  [[nodiscard]] bool should_reconnect() const {
    return rejections_ && rejections_->last_ms - rejections_->first_ms >= timeout_ms;
  }

 private:
  struct Rejections {
    int64_t first_ms;
    int64_t last_ms;
  };
  std::optional<Rejections> rejections_;  // time span of the current streak of consecutive rejections
};

}  // namespace moldau::client
