// SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677) as Kafka implements them: without channel binding or SASLprep,
// and with the `tokenauth=true` extension for delegation tokens (KIP-48).
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "security/sasl/crypto.h"
#include "security/sasl/exchange.h"

namespace moldau::sasl {

// The values are the mechanism ids from KIP-554.
enum class ScramMechanism : int8_t { sha256 = 1, sha512 = 2 };

inline constexpr int32_t min_scram_iterations = 4096;
inline constexpr int32_t max_scram_iterations = 16384;

[[nodiscard]] std::string_view name_of(ScramMechanism mechanism);
[[nodiscard]] std::optional<ScramMechanism> find_scram_mechanism(std::string_view name);
[[nodiscard]] Digest digest_of(ScramMechanism mechanism);

// The credential that a server stores. It does not reveal the password, and is not enough to authenticate.
struct ScramKeys {
  Bytes salt;
  Bytes stored_key;
  Bytes server_key;
  int32_t iterations = 0;
};
[[nodiscard]] Bytes salt_password(ScramMechanism mechanism, std::string_view password, ByteView salt,
                                  int32_t iterations);
[[nodiscard]] ScramKeys scram_keys(ScramMechanism mechanism, ByteView salted_password, Bytes salt, int32_t iterations);
// Generates a salt in Kafka's format, so that the fake salt for an unknown user looks like a salt created by Kafka's
// tools.
[[nodiscard]] Bytes scram_salt(ByteView seed = secure_random(32));

struct ScramUser {
  Identity identity;
  ScramKeys keys;
  std::string password = {};  // used instead of `keys` for generated secrets, such as token HMACs
};

// Determines the fake salt and iteration count returned for nonexistent users.
struct ScramDecoyOptions {
  std::string secret;
  int32_t iterations = min_scram_iterations;
};

class ScramServer final : public ServerExchange {
 public:
  // Looks up a user by name, or a token's owner by token id.
  using FindUser = std::function<std::optional<ScramUser>(const std::string& name, bool is_token)>;

  // To prevent user enumeration, an unknown user is sent a fake salt derived from `decoy`, and is rejected at the same
  // step as a user with a wrong password. Delegation tokens, which have no stored keys, also get derived salts.
  ScramServer(ScramMechanism mechanism, FindUser find_user, ScramDecoyOptions decoy);
  [[nodiscard]] result<ServerStep, Failure> step(ByteView client_response) override;
  [[nodiscard]] bool may_block() const override { return user_ && !user_->password.empty(); }

 private:
  [[nodiscard]] result<ServerStep, Failure> handle_client_first(std::string_view message);
  [[nodiscard]] result<ServerStep, Failure> handle_client_final(std::string_view message);
  [[nodiscard]] Failure failure(std::string reason) const;

  ScramMechanism mechanism_;
  FindUser find_user_;
  ScramDecoyOptions decoy_;
  std::string username_;
  std::optional<ScramUser> user_;
  ScramKeys keys_;
  std::string client_first_bare_;
  std::string server_first_;
  std::string nonce_;
  bool has_started_ = false;
};

class ScramClient final : public ClientExchange {
 public:
  ScramClient(ScramMechanism mechanism, std::string user, std::string password, bool is_token = false);
  [[nodiscard]] result<ClientStep, std::string> step(ByteView challenge) override;

 private:
  [[nodiscard]] result<ClientStep, std::string> handle_server_first(std::string_view server_first);
  [[nodiscard]] result<ClientStep, std::string> verify_server_final(std::string_view server_final) const;

  ScramMechanism mechanism_;
  std::string password_;
  std::string nonce_;
  std::string client_first_bare_;
  Bytes server_signature_;
  enum class State : uint8_t { initial, awaiting_server_first, awaiting_server_final } state_ = State::initial;
};

}  // namespace moldau::sasl
