// SaslSession: the SASL state machine of one connection (KIP-43, KIP-152, KIP-368). Tracks which requests are currently
// allowed, and the authenticated principal.
//
// A client selects a mechanism with SaslHandshake, exchanges tokens until it is authenticated, and may then send any
// request. If the session has a limited lifetime, the client re-authenticates before it expires, with the same
// mechanism and principal.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "protocol/api_key.h"
#include "protocol/error_code.h"
#include "security/login/sasl_listener.h"
#include "security/principal.h"

namespace moldau::security {

class SaslSession {
 public:
  struct EvaluationContext {
    int64_t wall_clock_ms = 0;
    int64_t clock_us = 0;                        // the shard's monotonic clock
    metadata::MetadataImagePtr image = nullptr;  // the current image; null skips the credential recheck
  };

  explicit SaslSession(SaslListenerPtr listener) : listener_(std::move(listener)) {}

  // Returns the listener's current configuration, or null. Called at the start of each authentication, so that a user
  // or key that has been removed cannot be used to re-authenticate.
  std::function<SaslListenerPtr()> current_listener;

  [[nodiscard]] const SaslListener& listener() const { return *listener_; }
  [[nodiscard]] bool is_authenticated() const { return principal_.has_value(); }
  [[nodiscard]] bool is_expired(int64_t clock_us) const { return expires_us_ && clock_us >= *expires_us_; }
  // The session expiration time on the shard's monotonic clock; INT64_MAX if the session never expires.
  [[nodiscard]] int64_t expires_us() const { return expires_us_.value_or(INT64_MAX); }
  // Whether the client may send this request in the current state.
  [[nodiscard]] bool may_send(protocol::ApiKey api, int64_t clock_us) const;
  [[nodiscard]] bool is_authenticating() const { return exchange_ != nullptr; }
  // Whether the next frame is a raw SASL token with no request header, as after SaslHandshake v0.
  [[nodiscard]] bool expects_raw_token() const { return exchange_ != nullptr && uses_raw_tokens_; }

  // Handles SaslHandshake. After an error the connection must be closed, with one exception: an authenticated client
  // whose session never expires gets ILLEGAL_SASL_STATE and may continue.
  [[nodiscard]] protocol::ErrorCode handle_handshake(const std::string& mechanism, int16_t version,
                                                     metadata::MetadataImagePtr image);

  struct EvaluationResult {
    Bytes challenge;
    int64_t session_lifetime_ms = 0;  // 0: no limit, or not authenticated yet
  };
  // Processes a token from the client. After a failure the connection must be closed.
  [[nodiscard]] result<EvaluationResult, sasl::Failure> evaluate(ByteView token, const EvaluationContext& context);
  // Whether evaluate() may block on file I/O or compute for milliseconds, and so must not run on a shard.
  [[nodiscard]] bool may_block() const { return exchange_ != nullptr && exchange_->may_block(); }

  [[nodiscard]] const Principal& principal() const { return *principal_; }
  [[nodiscard]] const std::string& mechanism() const { return mechanism_; }

 private:
  [[nodiscard]] result<int64_t, sasl::Failure> complete_authentication(sasl::Identity identity,
                                                                       const EvaluationContext& context);

  SaslListenerPtr listener_;
  std::unique_ptr<sasl::ServerExchange> exchange_;  // non-null while an exchange is in progress
  metadata::MetadataImagePtr initial_image_;        // the metadata image at the start of the exchange
  std::string mechanism_;
  bool uses_raw_tokens_ = false;
  std::optional<Principal> principal_;
  std::optional<int64_t> expires_us_;
};

}  // namespace moldau::security
