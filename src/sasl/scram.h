// SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677) as Kafka speaks them: without channel binding and SASLprep, and
// with the extension `tokenauth=true` for delegation tokens (KIP-48).
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "sasl/crypto.h"
#include "sasl/exchange.h"

namespace moldau::sasl {

// With the numbers of KIP-554.
enum class ScramMechanism : int8_t { sha256 = 1, sha512 = 2 };

inline constexpr int32_t min_scram_iterations = 4096;
inline constexpr int32_t max_scram_iterations = 16384;

[[nodiscard]] std::string_view name_of(ScramMechanism mechanism);
[[nodiscard]] std::optional<ScramMechanism> find_scram_mechanism(std::string_view name);
[[nodiscard]] Digest digest_of(ScramMechanism mechanism);

// What a server keeps of a password. It does not reveal it, and does not suffice to log in.
struct ScramKeys {
  Bytes salt;
  Bytes stored_key;
  Bytes server_key;
  int32_t iterations = 0;
};
[[nodiscard]] Bytes salt_password(ScramMechanism mechanism, std::string_view password, ByteView salt,
                                  int32_t iterations);
[[nodiscard]] ScramKeys scram_keys(ScramMechanism mechanism, ByteView salted_password, Bytes salt, int32_t iterations);
// A salt as Kafka makes them, so that nobody can tell by a user's salt which tool has created it.
[[nodiscard]] Bytes scram_salt(ByteView seed = secure_random(32));

struct ScramUser {
  Identity identity;
  ScramKeys keys;
  std::string password = {};  // in place of keys, if it is a secret that no user has chosen
};

// From which follows what a stranger sees of a user that does not exist.
struct ScramDecoy {
  std::string secret;
  int32_t iterations = min_scram_iterations;
};

class ScramServer final : public ServerExchange {
 public:
  // Looks a user up, or the owner of a token by its id.
  using FindUser = std::function<std::optional<ScramUser>(const std::string& name, bool is_token)>;

  // An unknown user gets as far as a wrong password does, with a salt that follows from the decoy: strangers do not
  // learn which users exist. Users without keys get such salts too.
  ScramServer(ScramMechanism mechanism, FindUser find_user, ScramDecoy decoy);
  [[nodiscard]] result<ServerStep, Failure> step(ByteView from_client) override;
  [[nodiscard]] bool may_block() const override { return user_ && !user_->password.empty(); }

 private:
  [[nodiscard]] result<ServerStep, Failure> answer_first(std::string_view message);
  [[nodiscard]] result<ServerStep, Failure> answer_final(std::string_view message);
  [[nodiscard]] Failure failure(std::string why) const;

  ScramMechanism mechanism_;
  FindUser find_user_;
  ScramDecoy decoy_;
  std::string name_;
  std::optional<ScramUser> user_;
  ScramKeys keys_;
  std::string client_first_bare_;
  std::string server_first_;
  std::string nonce_;
  bool is_begun_ = false;
};

class ScramClient final : public ClientExchange {
 public:
  ScramClient(ScramMechanism mechanism, std::string user, std::string password, bool is_token = false);
  [[nodiscard]] result<ClientStep, std::string> step(ByteView challenge) override;

 private:
  [[nodiscard]] result<ClientStep, std::string> answer_first(std::string_view server_first);
  [[nodiscard]] result<ClientStep, std::string> check_final(std::string_view server_final) const;

  ScramMechanism mechanism_;
  std::string password_;
  std::string nonce_;
  std::string client_first_bare_;
  Bytes server_signature_;
  enum class State : uint8_t { begins, awaits_first, awaits_final } state_ = State::begins;
};

}  // namespace moldau::sasl
