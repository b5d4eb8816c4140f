#include "quorum/remote_controller.h"

#include <algorithm>

namespace moldau::quorum {

using client::client_result;
using client::Error;
using client::RawResponse;
using protocol::ApiKey;
using runtime::task;

ControllerConnection& RemoteController::channel_for(ApiKey key) {
  switch (key) {
    case ApiKey::broker_registration:
    case ApiKey::broker_heartbeat:
      return channels_[0];
    case ApiKey::alter_partition:
    case ApiKey::assign_replicas_to_dirs:
      return channels_[1];
    default:
      return channels_[2];
  }
}

task<ControllerConnection::ConnectResult> RemoteController::connect(ControllerConnection& channel) {
  std::optional<raft::Server> leader = leader_();
  if (stop_.is_stopping() || !leader)
    co_return fail(Error{.kind = Error::Kind::cannot_connect, .message = "the active controller is not known"});
  co_return co_await channel.connect_to(*std::move(leader));
}

task<client_result<RawResponse>> RemoteController::exchange(client::AnyRequest request, int16_t max_version,
                                                            IsFromLeader is_from_leader) {
  const runtime::Shard& shard = runtime::Shard::current();
  const int64_t request_deadline_us = shard.now_us() + options_.retry_timeout_ms * 1000;
  Error last_error;
  while (true) {
    if (auto connection = co_await connect(channel_for(request.key)); !connection) {
      last_error = std::move(connection).error();
    } else if (auto response = co_await (*connection)->exchange(request, 0, max_version); !response) {
      last_error = std::move(response).error();
      if (last_error.kind == Error::Kind::unsupported) co_return fail(std::move(last_error));
    } else if (is_from_leader(*response)) {
      co_return std::move(*response);
    } else {
      last_error = {.kind = Error::Kind::server,
                    .code = protocol::ErrorCode::not_controller,
                    .message = fmt::format("{} is not the active controller", (*connection)->address())};
      channel_for(request.key).disconnect();
    }
    const int64_t deadline_us = std::min(request_deadline_us, retry_deadline_us_);
    if (stop_.is_stopping() || shard.now_us() >= deadline_us) co_return fail(std::move(last_error));
    co_await stop_.sleep_until(std::min(shard.now_us() + options_.retry_backoff_ms * 1000, deadline_us));
  }
}

void RemoteController::stop_retrying_after(int64_t wait_ms) {
  retry_deadline_us_ = std::min(retry_deadline_us_, runtime::Shard::current().now_us() + wait_ms * 1000);
}

task<void> RemoteController::stop() {
  stop_.request_stop();
  for (ControllerConnection& channel : channels_) channel.close();
  for (ControllerConnection& channel : channels_) co_await channel.join();
}

}  // namespace moldau::quorum
