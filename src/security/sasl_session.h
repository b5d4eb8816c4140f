// SaslSession: the SASL states of one connection (KIP-43, KIP-152, KIP-368): which requests it may send now, and who
// its client is.
//
// A client asks for a mechanism with SaslHandshake, sends tokens until it is authenticated, and may then send anything.
// If a login has an end, the client repeats both before it, with the same mechanism and as the same principal.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "protocol/api_key.h"
#include "protocol/error_code.h"
#include "security/principal.h"
#include "security/sasl_listener.h"

namespace moldau::security {

class SaslSession {
 public:
  struct Now {
    int64_t wall_clock_ms = 0;
    int64_t clock_us = 0;                        // of the shard; never jumps
    metadata::MetadataImagePtr users = nullptr;  // null: those with which the login began
  };

  explicit SaslSession(SaslListenerPtr listener) : listener_(std::move(listener)) {}

  // Returns the listener's settings as they are now, or null. Each login begins with them, so that a removed user or
  // key does not outlive re-authentication.
  std::function<SaslListenerPtr()> current_listener;

  [[nodiscard]] const SaslListener& listener() const { return *listener_; }
  [[nodiscard]] bool is_authenticated() const { return principal_.has_value(); }
  [[nodiscard]] bool is_expired(int64_t clock_us) const { return expires_us_ && clock_us >= *expires_us_; }
  // On the shard's clock; INT64_MAX: never.
  [[nodiscard]] int64_t expires_us() const { return expires_us_.value_or(INT64_MAX); }
  // Whether the client may send this request in the present state.
  [[nodiscard]] bool may_send(protocol::ApiKey api, int64_t clock_us) const;
  [[nodiscard]] bool is_exchanging() const { return exchange_ != nullptr; }
  // Whether the next frame is a token without a request around it, as after version 0 of SaslHandshake.
  [[nodiscard]] bool expects_bare_token() const { return exchange_ != nullptr && has_bare_tokens_; }

  // SaslHandshake. After an error the connection must be closed, except that a client without a limited login gets
  // ILLEGAL_SASL_STATE and goes on.
  [[nodiscard]] protocol::ErrorCode begin(const std::string& mechanism, int16_t version,
                                          metadata::MetadataImagePtr users);

  struct Progress {
    Bytes answer;
    int64_t session_lifetime_ms = 0;  // 0: no limit, or not authenticated yet
  };
  // Takes a token of the client. After a failure the connection must be closed.
  [[nodiscard]] result<Progress, sasl::Failure> take(ByteView token, const Now& now);
  // Whether take() may wait for a file or compute for milliseconds, so that it must not run on a shard.
  [[nodiscard]] bool may_block() const { return exchange_ != nullptr && exchange_->may_block(); }

  [[nodiscard]] const Principal& principal() const { return *principal_; }
  [[nodiscard]] const std::string& mechanism() const { return mechanism_; }

 private:
  [[nodiscard]] result<int64_t, sasl::Failure> accept(sasl::Identity identity, const Now& now);

  SaslListenerPtr listener_;
  std::unique_ptr<sasl::ServerExchange> exchange_;  // while it is under way
  metadata::MetadataImagePtr users_;                // when it began
  std::string mechanism_;
  bool has_bare_tokens_ = false;
  std::optional<Principal> principal_;
  std::optional<int64_t> expires_us_;
};

}  // namespace moldau::security
