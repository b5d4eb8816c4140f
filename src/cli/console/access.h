// Who may use the console, for what, and through which listener it reaches its own node for them. No I/O.
//
// The console gives nobody more than a listener that they could reach themselves. If that asks for a password, so does
// the console.
#pragma once

#include <string>
#include <vector>

#include "admin/http_request.h"
#include "base/result.h"
#include "client/security.h"
#include "runtime/network.h"
#include "server/node_listeners.h"

namespace moldau::cli::console {

struct Access {
  size_t listener = 0;  // its index
  runtime::Address address;
  std::shared_ptr<tls::Context> tls;    // for the caller to set
  std::vector<std::string> mechanisms;  // with which one logs in; empty: without a login
  bool is_read_only = false;
};

struct Denial {
  std::string message;
  std::string advice;
};

// Decides by the listeners, moldau.console.access and moldau.console.remote.access, and by where the request comes
// from.
[[nodiscard]] result<Access, Denial> decide_access(const server::ListenerStatus& listeners,
                                                   const admin::HttpRequest& request);

}  // namespace moldau::cli::console
