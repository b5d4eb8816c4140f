#include "quorum/remote_controller.h"

#include <algorithm>

namespace moldau::quorum {

using client::Answer;
using client::client_result;
using client::Error;
using protocol::ApiKey;
using runtime::task;

ControllerConnection& RemoteController::lane_of(ApiKey key) {
  switch (key) {
    case ApiKey::broker_registration:
    case ApiKey::broker_heartbeat:
      return lanes_[0];
    case ApiKey::alter_partition:
    case ApiKey::assign_replicas_to_dirs:
      return lanes_[1];
    default:
      return lanes_[2];
  }
}

task<ControllerConnection::Opened> RemoteController::connect(ControllerConnection& channel) {
  std::optional<raft::Server> leader = leader_();
  if (stopping_ || !leader)
    co_return fail(Error{.kind = Error::Kind::cannot_connect, .message = "the active controller is not known"});
  co_return co_await channel.to(*std::move(leader));
}

task<client_result<Answer>> RemoteController::exchange(client::AnyRequest request, int16_t max_version,
                                                       IsFromLeader is_from_leader) {
  const runtime::Shard& shard = runtime::Shard::current();
  const int64_t patience_ends_us = shard.now_us() + options_.retry_timeout_ms * 1000;
  Error last;
  while (true) {
    if (auto connection = co_await connect(lane_of(request.key)); !connection) {
      last = std::move(connection).error();
    } else if (auto answer = co_await (*connection)->exchange(request, 0, max_version); !answer) {
      last = std::move(answer).error();
      if (last.kind == Error::Kind::unsupported) co_return fail(std::move(last));
    } else if (is_from_leader(*answer)) {
      co_return std::move(*answer);
    } else {
      last = {.kind = Error::Kind::server,
              .code = protocol::ErrorCode::not_controller,
              .message = fmt::format("{} is not the active controller", (*connection)->address())};
      lane_of(request.key).drop();
    }
    const int64_t deadline_us = std::min(patience_ends_us, last_try_us_);
    if (stopping_ || shard.now_us() >= deadline_us) co_return fail(std::move(last));
    (void)co_await stop_asked_.wait_until(std::min(shard.now_us() + options_.retry_backoff_ms * 1000, deadline_us));
  }
}

void RemoteController::limit_wait(int64_t wait_ms) {
  last_try_us_ = runtime::Shard::current().now_us() + wait_ms * 1000;
}

task<void> RemoteController::stop() {
  stopping_ = true;
  stop_asked_.notify_all();
  for (ControllerConnection& channel : lanes_) channel.close();
  for (ControllerConnection& channel : lanes_) co_await channel.join();
}

}  // namespace moldau::quorum
