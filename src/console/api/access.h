// Console access control: decides whether an HTTP client may use the console, whether access is read-only, and which
// Kafka listener the console connects to on that client's behalf. Does no I/O.
//
// The console never grants more access than a listener that the user could reach directly. If that listener requires a
// password, so does the console.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "client/security.h"
#include "http/http_request.h"
#include "runtime/network.h"
#include "server/network/node_listeners.h"

namespace moldau::console {

struct Access {
  size_t listener_index = 0;  // index into the node's listeners
  runtime::Address address;
  std::shared_ptr<tls::Context> tls;    // filled in by the caller of decide_access()
  std::vector<std::string> mechanisms;  // SASL mechanisms; empty if no login is required
  bool is_read_only = false;
};

struct Denial {
  std::string message;
  std::string advice;
};

// Grants or denies console access, based on the listeners, moldau.console.access, moldau.console.remote.access and the
// request's source address.
[[nodiscard]] result<Access, Denial> decide_access(const server::ListenerStatus& listeners,
                                                   const http::HttpRequest& request);

}  // namespace moldau::console
