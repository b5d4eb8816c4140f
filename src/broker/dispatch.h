// Parses the request header and dispatches the request to its API handler.
#pragma once

#include <memory>

#include "broker/request.h"
#include "runtime/task.h"

namespace moldau::broker {

// Whether a request may start before earlier requests on its connection have finished. Produce and Fetch requests may
// overlap each other; all other requests run one at a time, as in Kafka. Reads only the API key, in the first two bytes
// of the frame.
[[nodiscard]] bool can_pipeline_request(ByteView frame);

// Serves one request on the calling shard. `frame_owner` keeps `frame` alive. If the request is malformed, the reply
// contains a rejection, which closes the connection.
runtime::task<Reply> serve_request(Broker& broker, ApiShard& shard, ClientConnection& connection, ByteView frame,
                                   std::shared_ptr<void> frame_owner);

}  // namespace moldau::broker
