#include "security/sasl/plain.h"

#include <fmt/format.h>

namespace moldau::sasl {

result<ServerStep, Failure> PlainServer::step(ByteView client_response) {
  const auto reject = [](std::string client_message, std::string log_message) {
    return fail(Failure{.client_message = "Authentication failed: " + std::move(client_message),
                        .log_message = std::move(log_message)});
  };
  const std::string_view message = as_text(client_response);
  const size_t first = message.find('\0');
  const size_t second = first == std::string_view::npos ? first : message.find('\0', first + 1);
  if (second == std::string_view::npos || message.find('\0', second + 1) != std::string_view::npos)
    return reject("expected an authorization id, a username and a password, separated by NUL bytes",
                  "malformed SASL/PLAIN message");
  const std::string_view authorization_id = message.substr(0, first);
  std::string user(message.substr(first + 1, second - first - 1));
  const std::string_view password = message.substr(second + 1);
  if (user.empty()) return reject("username not specified", "no username");
  if (password.empty()) return reject("password not specified", fmt::format("no password for user {}", user));
  if (!verify_password_(user, password))
    return reject("Invalid username or password", fmt::format("unknown user {} or wrong password", user));
  if (!authorization_id.empty() && authorization_id != user)
    return reject("Client requested an authorization id that is different from username",
                  fmt::format("user {} requested a different authorization id", user));
  return ServerStep{.challenge = {}, .identity = Identity{.user = std::move(user), .expires_at_ms = {}}};
}

result<ClientStep, std::string> PlainClient::step(ByteView) {
  if (user_.find('\0') != std::string::npos || password_.find('\0') != std::string::npos)
    return fail(std::string("a PLAIN username or password must not contain a NUL byte"));
  std::string message;
  message.append(1, '\0').append(user_).append(1, '\0').append(password_);
  return ClientStep{.response = to_bytes(message), .is_done = true};
}

}  // namespace moldau::sasl
