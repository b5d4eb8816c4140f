// Credentials: how a client proves with SASL who it is.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "client/error.h"
#include "runtime/environment.h"
#include "sasl/exchange.h"
#include "sasl/jaas.h"

namespace moldau::client {

class BrokerConnection;

struct Credentials {
  std::string mechanism;
  // Begins the exchange of one connection, to `host`. May have to fetch a token first.
  std::function<runtime::task<client_result<std::unique_ptr<sasl::ClientExchange>>>(runtime::Environment&,
                                                                                    std::string host)>
      begin;
};

// From sasl.mechanism and sasl.jaas.config. The error is a sentence that names the key.
[[nodiscard]] result<Credentials, std::string> make_credentials(const std::string& mechanism,
                                                                const sasl::LoginModule& login);

// Logs in on a new connection. Returns for how many milliseconds the login lasts; 0: as long as the connection.
[[nodiscard]] runtime::task<client_result<int64_t>> log_in(BrokerConnection& connection,
                                                           runtime::Environment& environment,
                                                           const Credentials& credentials, std::string host);

}  // namespace moldau::client
