#include "sasl/plain.h"

#include <fmt/format.h>

namespace moldau::sasl {

result<ServerStep, Failure> PlainServer::step(ByteView from_client) {
  const auto refuse = [](std::string for_client, std::string for_log) {
    return fail(
        Failure{.for_client = "Authentication failed: " + std::move(for_client), .for_log = std::move(for_log)});
  };
  const std::string_view message = as_text(from_client);
  const size_t first = message.find('\0');
  const size_t second = first == std::string_view::npos ? first : message.find('\0', first + 1);
  if (second == std::string_view::npos || message.find('\0', second + 1) != std::string_view::npos)
    return refuse("expected an authorization id, a username and a password, separated by NUL bytes",
                  "the message is malformed");
  const std::string_view acts_for = message.substr(0, first);
  std::string user(message.substr(first + 1, second - first - 1));
  const std::string_view password = message.substr(second + 1);
  if (user.empty()) return refuse("username not specified", "no username");
  if (password.empty()) return refuse("password not specified", fmt::format("no password for user {}", user));
  if (!is_password_(user, password))
    return refuse("Invalid username or password", fmt::format("unknown user {} or wrong password", user));
  if (!acts_for.empty() && acts_for != user)
    return refuse("Client requested an authorization id that is different from username",
                  fmt::format("user {} requested a different authorization id", user));
  return ServerStep{.answer = {}, .identity = Identity{.user = std::move(user), .expires_at_ms = {}}};
}

result<ClientStep, std::string> PlainClient::step(ByteView) {
  if (user_.find('\0') != std::string::npos || password_.find('\0') != std::string::npos)
    return fail(std::string("a PLAIN username or password must not contain a NUL byte"));
  std::string message;
  message.append(1, '\0').append(user_).append(1, '\0').append(password_);
  return ClientStep{.answer = to_bytes(message), .is_done = true};
}

}  // namespace moldau::sasl
