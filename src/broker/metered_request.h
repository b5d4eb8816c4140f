// Serves a request of a client that may have quotas (KIP-13, KIP-124, KIP-219): the response leaves at once and tells
// how long to pause, and the connection begins no further request before that.
#pragma once

#include "broker/request.h"
#include "runtime/task.h"

namespace moldau::broker {

// `work` answers the request. Handlers find the client in context.payer while it runs.
[[nodiscard]] runtime::task<Reply> serve_metered(RequestContext& context, runtime::task<Reply> work);

// The client is over a quota. Returns the throttle time for the response.
int32_t pause_client(RequestContext& context, const char* quota, int64_t pause_ms);

}  // namespace moldau::broker
