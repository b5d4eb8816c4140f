// Serves a request subject to client quotas (KIP-13, KIP-124, KIP-219). The response is sent immediately with a
// throttle time, and the connection is muted until that time has elapsed.
#pragma once

#include "broker/request.h"
#include "runtime/task.h"

namespace moldau::broker {

// `work` handles the request. While it runs, handlers find the client in `context.metered_client`.
[[nodiscard]] runtime::task<Reply> serve_with_quotas(RequestContext& context, runtime::task<Reply> work);

// Mutes the connection of a client that exceeded the quota named `quota`. Returns the value for the response's
// throttle_time_ms.
int32_t throttle_client(RequestContext& context, const char* quota, int64_t throttle_ms);

}  // namespace moldau::broker
