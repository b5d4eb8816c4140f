#include "security/sasl/scram.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "base/assert.h"
#include "base/base64.h"
#include "base/text.h"

namespace moldau::sasl {

namespace {

constexpr std::string_view no_channel_binding = "n,,";
constexpr size_t max_message_bytes = 8192;
// The server chooses the iteration count before proving its identity, so this limit bounds the CPU time that a
// malicious server can cost the client.
constexpr int32_t max_accepted_iterations = 1'000'000;

// One `x=value` attribute of a SCRAM message.
struct Attribute {
  char name;
  std::string_view value;
};

// Splits `x=value,y=value` into attributes. Returns nullopt if any attribute is malformed.
std::optional<std::vector<Attribute>> split_attributes(std::string_view message) {
  std::vector<Attribute> attributes;
  while (true) {
    const size_t comma = message.find(',');
    const std::string_view part = message.substr(0, comma);
    const size_t equals = part.find('=');
    if (equals == 0 || equals == std::string_view::npos) return std::nullopt;
    // Extensions may have multi-character names. These are stored as '\0', so that they never match a standard
    // attribute.
    attributes.push_back({equals == 1 ? part[0] : '\0', part.substr(equals + 1)});
    if (comma == std::string_view::npos) return attributes;
    message.remove_prefix(comma + 1);
  }
}

bool is_nonce(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c >= '!' && c <= '~' && c != ','; });
}

// Decodes a saslname: `=2C` is a comma and `=3D` an equals sign. Neither may appear unescaped.
std::optional<std::string> unescape_name(std::string_view text) {
  std::string name;
  while (!text.empty()) {
    if (text.starts_with("=2C") || text.starts_with("=3D")) {
      name += text[2] == 'C' ? ',' : '=';
      text.remove_prefix(3);
      continue;
    }
    if (text[0] == '=' || text[0] == '\0') return std::nullopt;
    name += text[0];
    text.remove_prefix(1);
  }
  return name.empty() ? std::nullopt : std::optional(name);
}

std::string escape_name(std::string_view name) {
  std::string text;
  for (const char c : name) {
    if (c == ',')
      text += "=2C";
    else if (c == '=')
      text += "=3D";
    else
      text += c;
  }
  return text;
}

struct ClientFirst {
  std::string name;
  std::string authorization_id;  // still escaped
  std::string_view escaped_name;
  std::string_view nonce;
  std::string_view bare;  // without the GS2 header
  bool is_token = false;
};

std::optional<ClientFirst> read_client_first(std::string_view message) {
  if (!message.starts_with("n,")) return std::nullopt;
  const size_t header_end = message.find(',', 2);
  if (header_end == std::string_view::npos) return std::nullopt;
  const std::string_view authorization = message.substr(2, header_end - 2);
  if (!authorization.empty() && (!authorization.starts_with("a=") || !unescape_name(authorization.substr(2))))
    return std::nullopt;
  ClientFirst client_first{.authorization_id = std::string(authorization.empty() ? "" : authorization.substr(2)),
                           .bare = message.substr(header_end + 1)};
  auto attributes = split_attributes(client_first.bare);
  if (!attributes) return std::nullopt;
  if (attributes->front().name == 'm') attributes->erase(attributes->begin());
  if (attributes->size() < 2 || (*attributes)[0].name != 'n' || (*attributes)[1].name != 'r') return std::nullopt;
  const auto name = unescape_name((*attributes)[0].value);
  client_first.escaped_name = (*attributes)[0].value;
  client_first.nonce = (*attributes)[1].value;
  if (!name || !is_nonce(client_first.nonce)) return std::nullopt;
  client_first.name = *name;
  const std::string_view extensions = client_first.bare.substr(
      static_cast<size_t>(client_first.nonce.data() + client_first.nonce.size() - client_first.bare.data()));
  client_first.is_token = fmt::format("{},", extensions).find(",tokenauth=true,") != std::string::npos;
  return client_first;
}

struct ClientFinal {
  std::string_view nonce;
  Bytes proof;
  std::string_view without_proof;
};

std::optional<ClientFinal> read_client_final(std::string_view message) {
  const auto attributes = split_attributes(message);
  if (!attributes || attributes->size() < 3 || attributes->back().name != 'p') return std::nullopt;
  if ((*attributes)[0].name != 'c' || (*attributes)[1].name != 'r' || !is_nonce((*attributes)[1].value))
    return std::nullopt;
  auto proof = from_base64(attributes->back().value);
  if (!proof || !from_base64((*attributes)[0].value)) return std::nullopt;
  return ClientFinal{.nonce = (*attributes)[1].value,
                     .proof = std::move(*proof),
                     .without_proof = message.substr(0, message.rfind(",p="))};
}

Bytes exclusive_or(ByteView a, ByteView b) {
  MOLDAU_ASSERT(a.size() == b.size());
  Bytes result(a.size());
  std::ranges::transform(a, b, result.begin(), std::bit_xor<>());
  return result;
}

Bytes client_key_of(ScramMechanism mechanism, ByteView salted_password) {
  return hmac(digest_of(mechanism), salted_password, as_bytes("Client Key"));
}

std::string new_nonce() { return to_base64(secure_random(18)); }

}  // namespace

std::string_view name_of(ScramMechanism mechanism) {
  return mechanism == ScramMechanism::sha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

std::optional<ScramMechanism> find_scram_mechanism(std::string_view name) {
  for (const ScramMechanism mechanism : {ScramMechanism::sha256, ScramMechanism::sha512})
    if (name_of(mechanism) == name) return mechanism;
  return std::nullopt;
}

Digest digest_of(ScramMechanism mechanism) {
  return mechanism == ScramMechanism::sha256 ? Digest::sha256 : Digest::sha512;
}

Bytes salt_password(ScramMechanism mechanism, std::string_view password, ByteView salt, int32_t iterations) {
  return pbkdf2(digest_of(mechanism), password, salt, iterations);
}

ScramKeys scram_keys(ScramMechanism mechanism, ByteView salted_password, Bytes salt, int32_t iterations) {
  const Digest digest = digest_of(mechanism);
  return {.salt = std::move(salt),
          .stored_key = hash(digest, client_key_of(mechanism, salted_password)),
          .server_key = hmac(digest, salted_password, as_bytes("Server Key")),
          .iterations = iterations};
}

Bytes scram_salt(ByteView seed) {
  constexpr std::string_view digits = "0123456789abcdefghijklmnopqrstuvwxyz";
  constexpr size_t length = 25;  // about 130 bits in base 36
  MOLDAU_ASSERT(seed.size() >= length);
  Bytes salt;
  for (const std::byte seed_byte : seed.first(length))
    salt.push_back(static_cast<std::byte>(digits[std::to_integer<size_t>(seed_byte) % digits.size()]));
  return salt;
}

// --- server ---

ScramServer::ScramServer(ScramMechanism mechanism, FindUser find_user, ScramDecoyOptions decoy)
    : mechanism_(mechanism), find_user_(std::move(find_user)), decoy_(std::move(decoy)) {}

Failure ScramServer::failure(std::string reason) const {
  return {.client_message = fmt::format(
              "Authentication failed during authentication due to invalid credentials with SASL mechanism {}",
              name_of(mechanism_)),
          .log_message = std::move(reason)};
}

result<ServerStep, Failure> ScramServer::step(ByteView client_response) {
  if (client_response.size() > max_message_bytes) return fail(failure("the message is too long"));
  return std::exchange(has_started_, true) ? handle_client_final(as_text(client_response))
                                           : handle_client_first(as_text(client_response));
}

result<ServerStep, Failure> ScramServer::handle_client_first(std::string_view message) {
  const auto client_first = read_client_first(message);
  if (!client_first) return fail(failure("malformed client-first message"));
  if (!client_first->authorization_id.empty() && client_first->authorization_id != client_first->escaped_name)
    return fail(failure("the authorization id differs from the username"));
  username_ = client_first->name;
  user_ = find_user_(username_, client_first->is_token);
  if (user_ && user_->password.empty()) {
    keys_ = user_->keys;
  } else {
    const Bytes seed = hmac(Digest::sha512, as_bytes(decoy_.secret), as_bytes(username_));
    keys_ = {.salt = scram_salt(seed),
             .stored_key = Bytes(digest_bytes(digest_of(mechanism_))),
             .server_key = {},
             .iterations = decoy_.iterations};
  }
  nonce_ = fmt::format("{}{}", client_first->nonce, new_nonce());
  client_first_bare_ = client_first->bare;
  server_first_ = fmt::format("r={},s={},i={}", nonce_, to_base64(keys_.salt), keys_.iterations);
  return ServerStep{.challenge = to_bytes(server_first_)};
}

result<ServerStep, Failure> ScramServer::handle_client_final(std::string_view message) {
  const auto client_final = read_client_final(message);
  if (!client_final) return fail(failure("malformed client-final message"));
  if (client_final->nonce != nonce_) return fail(failure("nonce mismatch in the client-final message"));
  if (user_ && !user_->password.empty())
    keys_ = scram_keys(mechanism_, salt_password(mechanism_, user_->password, keys_.salt, keys_.iterations), keys_.salt,
                       keys_.iterations);
  const Digest digest = digest_of(mechanism_);
  const std::string auth_message =
      fmt::format("{},{},{}", client_first_bare_, server_first_, client_final->without_proof);
  const Bytes signature = hmac(digest, keys_.stored_key, as_bytes(auth_message));
  const bool is_proof_valid =
      client_final->proof.size() == signature.size() &&
      equal_in_constant_time(hash(digest, exclusive_or(client_final->proof, signature)), keys_.stored_key);
  if (!user_) return fail(failure(fmt::format("unknown user {} for {}", username_, name_of(mechanism_))));
  if (!is_proof_valid) return fail(failure(fmt::format("wrong password for user {}", username_)));
  const Bytes server_signature = hmac(digest, keys_.server_key, as_bytes(auth_message));
  return ServerStep{.challenge = to_bytes("v=" + to_base64(server_signature)), .identity = user_->identity};
}

// --- client ---

ScramClient::ScramClient(ScramMechanism mechanism, std::string user, std::string password, bool is_token)
    : mechanism_(mechanism), password_(std::move(password)), nonce_(new_nonce()) {
  client_first_bare_ = fmt::format("n={},r={}{}", escape_name(user), nonce_, is_token ? ",tokenauth=true" : "");
}

result<ClientStep, std::string> ScramClient::step(ByteView challenge) {
  switch (state_) {
    case State::initial:
      state_ = State::awaiting_server_first;
      return ClientStep{.response = to_bytes(fmt::format("{}{}", no_channel_binding, client_first_bare_))};
    case State::awaiting_server_first:
      state_ = State::awaiting_server_final;
      return handle_server_first(as_text(challenge));
    case State::awaiting_server_final:
      return verify_server_final(as_text(challenge));
  }
  return fail(std::string());
}

result<ClientStep, std::string> ScramClient::handle_server_first(std::string_view server_first) {
  const auto attributes = split_attributes(server_first);
  if (!attributes || attributes->size() < 3 || (*attributes)[0].name != 'r' || (*attributes)[1].name != 's' ||
      (*attributes)[2].name != 'i')
    return fail(std::string("the broker's first SCRAM message is malformed"));
  const std::string_view nonce = (*attributes)[0].value;
  const auto salt = from_base64((*attributes)[1].value);
  const int32_t iterations = parse_number<int32_t>((*attributes)[2].value).value_or(-1);
  if (!salt || iterations < 0 || !nonce.starts_with(nonce_) || nonce.size() == nonce_.size())
    return fail(std::string("the broker's first SCRAM message is malformed"));
  if (iterations < min_scram_iterations || iterations > max_accepted_iterations)
    return fail(fmt::format("the broker requested {} SCRAM iterations; the allowed range is {} to {}", iterations,
                            min_scram_iterations, max_accepted_iterations));

  const Digest digest = digest_of(mechanism_);
  const Bytes salted = salt_password(mechanism_, password_, *salt, iterations);
  const std::string without_proof = fmt::format("c={},r={}", to_base64(as_bytes(no_channel_binding)), nonce);
  const std::string auth_message = fmt::format("{},{},{}", client_first_bare_, server_first, without_proof);
  const Bytes client_key = client_key_of(mechanism_, salted);
  const Bytes proof = exclusive_or(client_key, hmac(digest, hash(digest, client_key), as_bytes(auth_message)));
  server_signature_ = hmac(digest, hmac(digest, salted, as_bytes("Server Key")), as_bytes(auth_message));
  return ClientStep{.response = to_bytes(fmt::format("{},p={}", without_proof, to_base64(proof)))};
}

result<ClientStep, std::string> ScramClient::verify_server_final(std::string_view server_final) const {
  const auto attributes = split_attributes(server_final);
  if (attributes && attributes->front().name == 'e')
    return fail(fmt::format("the broker rejected the authentication: {}", attributes->front().value));
  const auto signature =
      attributes && attributes->front().name == 'v' ? from_base64(attributes->front().value) : std::nullopt;
  if (!signature || !equal_in_constant_time(*signature, server_signature_))
    return fail(std::string("invalid SCRAM server signature: the broker may be an impostor"));
  return ClientStep{.is_done = true};
}

}  // namespace moldau::sasl
