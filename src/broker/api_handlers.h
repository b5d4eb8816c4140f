// The APIs that this node serves as a broker and as a controller. Each API of schema/apis.table has a handler in
// handlers/, either in its own file or grouped with related APIs.
#pragma once

#include "broker/request.h"
#include "protocol/api_table.h"
#include "protocol/version_range.h"
#include "runtime/task.h"
#include "security/gate.h"

namespace moldau::broker {

using protocol::ApiKey;
using security::Gate;

// Creates the request's authorization gate (security/gate.h), and passes the request and the gate to the API's handler.
using Handler = runtime::task<Reply> (*)(RequestContext&);

struct ApiHandler {
  Handler handle = nullptr;         // null if the API is not served
  protocol::VersionRange versions;  // served versions; for Produce, ApiVersions also advertises older versions
  const char* name = nullptr;
};

// Looks up the handler for an API key, which may be invalid. The result's `handle` is null if listeners with this role
// do not serve the API.
[[nodiscard]] const ApiHandler& find_handler(int16_t api_key, ListenerRole role);
// The versions that ApiVersions advertises; empty if the listener does not serve the API.
[[nodiscard]] const protocol::VersionRange& advertised_versions(const protocol::ApiInfo& api, ListenerRole role);

// The handler of ApiKey::NAME is `handle_NAME`; a missing one fails to link. Each handler receives the authorization
// gate for its API. A handler that omits authorization fails to compile, because its `gate` parameter is unused.
// Handlers of APIs that Kafka does not authorize either leave the parameter unnamed or mark the gate as open.
#define MOLDAU_DECLARE_HANDLER(name) runtime::task<Reply> handle_##name(RequestContext&, Gate<ApiKey::name>);
MOLDAU_FOR_EACH_API(MOLDAU_DECLARE_HANDLER)
#undef MOLDAU_DECLARE_HANDLER
// Handles Fetch on a controller listener, where it replicates the metadata log (KIP-595).
runtime::task<Reply> handle_fetch_metadata_log(RequestContext& context, Gate<ApiKey::fetch> gate);

}  // namespace moldau::broker
