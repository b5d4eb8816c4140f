#include "security/sasl/oauthbearer.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/text.h"

namespace moldau::sasl {
namespace {

constexpr char separator = '\1';
constexpr std::string_view invalid_token = R"({"status":"invalid_token"})";

bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
bool is_token_character(char c) {
  return is_letter(c) || (c >= '0' && c <= '9') || std::string_view("-_~+/.").contains(c);
}
bool is_value_character(char c) { return (c >= 0x21 && c <= 0x7E) || std::string_view(" \t\r\n").contains(c); }

bool is_valid_extension(std::string_view name, std::string_view value) {
  return !name.empty() && std::ranges::all_of(name, is_letter) && name != "auth" && !value.empty() &&
         std::ranges::all_of(value, is_value_character);
}

// The initial client response: "n,a=NAME,", a separator, separator-terminated key/value pairs, and a final separator.
struct ClientInitialResponse {
  std::string_view authorization_id;
  std::string_view token;
};

std::optional<std::string_view> bearer_token(std::string_view credentials) {
  const auto scheme_end = credentials.find(' ');
  if (scheme_end == std::string_view::npos || lower_case(credentials.substr(0, scheme_end)) != "bearer")
    return std::nullopt;
  credentials.remove_prefix(std::min(credentials.find_first_not_of(' ', scheme_end), credentials.size()));
  const auto padding = std::min(credentials.find('='), credentials.size());
  if (padding == 0 || !std::ranges::all_of(credentials.substr(0, padding), is_token_character) ||
      credentials.find_first_not_of('=', padding) != std::string_view::npos)
    return std::nullopt;
  return credentials;
}

std::optional<ClientInitialResponse> parse_client_initial_response(std::string_view text) {
  ClientInitialResponse message;
  if (!text.starts_with("n,")) return std::nullopt;
  text.remove_prefix(2);
  const auto comma = text.find(',');
  if (comma == std::string_view::npos) return std::nullopt;
  if (comma > 0) {
    if (!text.starts_with("a=") || comma == 2) return std::nullopt;
    message.authorization_id = text.substr(2, comma - 2);
  }
  text.remove_prefix(comma + 1);
  if (!text.starts_with(separator)) return std::nullopt;
  text.remove_prefix(1);
  while (!text.starts_with(separator)) {
    const auto end = text.find(separator);
    const auto equals = text.find('=');
    if (end == std::string_view::npos || equals > end) return std::nullopt;
    const auto name = text.substr(0, equals);
    const auto value = text.substr(equals + 1, end - equals - 1);
    if (name == "auth") {
      const auto token = bearer_token(value);
      if (!token) return std::nullopt;
      message.token = *token;
    } else if (!is_valid_extension(name, value)) {
      return std::nullopt;
    }
    text.remove_prefix(end + 1);
  }
  if (text.size() != 1 || message.token.empty()) return std::nullopt;
  return message;
}

class OauthbearerServer final : public ServerExchange {
 public:
  explicit OauthbearerServer(const JwtValidationContext& validation_context)
      : validation_context_(validation_context) {}

  result<ServerStep, Failure> step(ByteView client_response) override {
    // After an error challenge, authentication fails regardless of the client's response.
    if (!rejection_reason_.empty()) return fail(Failure{std::string(invalid_token), std::move(rejection_reason_)});
    const auto message = parse_client_initial_response(as_text(client_response));
    if (!message) return fail(Failure{"Invalid OAUTHBEARER client first message", "malformed client-first message"});

    const auto keys = validation_context_.key_resolver.keys();
    auto token = verify_jwt(message->token, *keys, validation_context_.rules, validation_context_.wall_clock_ms());
    if (!token) {
      if (token.error().unknown_key_id) validation_context_.key_resolver.on_unknown_key(*token.error().unknown_key_id);
      rejection_reason_ = "the token was rejected: " + token.error().reason;
      return ServerStep{to_bytes(invalid_token), std::nullopt};
    }
    if (!message->authorization_id.empty() && message->authorization_id != token->subject)
      return fail(Failure{"Authentication failed: the authorization id is not the token's principal name",
                          "the authorization id differs from the token's principal name"});
    return ServerStep{{}, Identity{.user = std::move(token->subject), .expires_at_ms = token->expires_at_ms}};
  }

 private:
  const JwtValidationContext& validation_context_;
  std::string rejection_reason_;  // for the log; set once the error challenge has been sent
};

class OauthbearerClient final : public ClientExchange {
 public:
  OauthbearerClient(std::string token, std::map<std::string, std::string> extensions)
      : token_(std::move(token)), extensions_(std::move(extensions)) {}

  result<ClientStep, std::string> step(ByteView challenge) override {
    switch (std::exchange(state_, State::failed)) {
      case State::initial:
        return first_message();
      case State::awaiting_result:
        if (challenge.empty()) return ClientStep{.response = {}, .is_done = true};
        state_ = State::rejected;
        return ClientStep{.response = {std::byte{separator}}, .is_done = false};
      case State::rejected:
      case State::failed:
        break;
    }
    return fail(std::string("the server rejected the OAuth token"));
  }

 private:
  enum class State { initial, awaiting_result, rejected, failed };

  result<ClientStep, std::string> first_message() {
    if (!bearer_token("Bearer " + token_)) return fail(std::string("the OAuth token contains invalid characters"));
    std::string message = "n,,";
    message += separator;
    message += "auth=Bearer " + token_ + separator;
    for (const auto& [name, value] : extensions_) {
      if (!is_valid_extension(name, value))
        return fail("sasl.jaas.config: the option extension_" + name +
                    " must have an alphabetic name other than `auth`, and a printable ASCII value");
      message += name + "=" + value + separator;
    }
    message += separator;
    state_ = State::awaiting_result;
    return ClientStep{.response = to_bytes(message), .is_done = false};
  }

  std::string token_;
  std::map<std::string, std::string> extensions_;
  State state_ = State::initial;
};

}  // namespace

std::unique_ptr<ServerExchange> make_oauthbearer_server(const JwtValidationContext& validation_context) {
  return std::make_unique<OauthbearerServer>(validation_context);
}

std::unique_ptr<ClientExchange> make_oauthbearer_client(std::string token,
                                                        std::map<std::string, std::string> extensions) {
  return std::make_unique<OauthbearerClient>(std::move(token), std::move(extensions));
}

}  // namespace moldau::sasl
