// A client's SASL credentials, and the client side of SASL authentication.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "client/error.h"
#include "runtime/environment.h"
#include "security/sasl/exchange.h"
#include "security/sasl/jaas.h"

namespace moldau::client {

class BrokerConnection;

struct Credentials {
  std::string mechanism;
  // Starts the SASL exchange for one connection to `host`. May have to fetch a token first.
  std::function<runtime::task<client_result<std::unique_ptr<sasl::ClientExchange>>>(runtime::Environment&,
                                                                                    std::string host)>
      begin;
};

// Builds credentials from sasl.mechanism and sasl.jaas.config. The error message names the offending config.
[[nodiscard]] result<Credentials, std::string> make_credentials(const std::string& mechanism,
                                                                const sasl::LoginModule& login);

// Authenticates a new connection. Returns the session lifetime in milliseconds, or 0 if it does not expire.
[[nodiscard]] runtime::task<client_result<int64_t>> authenticate(BrokerConnection& connection,
                                                                 runtime::Environment& environment,
                                                                 const Credentials& credentials, std::string host);

}  // namespace moldau::client
