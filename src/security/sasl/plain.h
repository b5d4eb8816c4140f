// PLAIN (RFC 4616): the client sends its name and password. Use it over TLS only.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "security/sasl/exchange.h"

namespace moldau::sasl {

inline constexpr std::string_view plain_mechanism = "PLAIN";

class PlainServer final : public ServerExchange {
 public:
  using PasswordVerifier = std::function<bool(const std::string& user, std::string_view password)>;
  explicit PlainServer(PasswordVerifier verify_password) : verify_password_(std::move(verify_password)) {}
  [[nodiscard]] result<ServerStep, Failure> step(ByteView client_response) override;

 private:
  PasswordVerifier verify_password_;
};

class PlainClient final : public ClientExchange {
 public:
  PlainClient(std::string user, std::string password) : user_(std::move(user)), password_(std::move(password)) {}
  [[nodiscard]] result<ClientStep, std::string> step(ByteView challenge) override;

 private:
  std::string user_;
  std::string password_;
};

}  // namespace moldau::sasl
