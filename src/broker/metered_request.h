// Serves a request subject to client quotas (KIP-13, KIP-124, KIP-219). The response is sent immediately with a
// throttle time, and the connection is muted until that time has elapsed.
#pragma once

#include "broker/request.h"
#include "runtime/task.h"

namespace moldau::broker {

// `work` handles the request. While it runs, handlers find the client in `context.metered_client`.
[[nodiscard]] runtime::task<Reply> serve_metered(RequestContext& context, runtime::task<Reply> work);

// Throttles a client that exceeded a quota. Returns the throttle time for the response.
int32_t throttle_client(RequestContext& context, const char* quota, int64_t throttle_ms);

}  // namespace moldau::broker
