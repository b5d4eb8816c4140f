#include "security/login/sasl_session.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "security/sasl/scram.h"

namespace moldau::security {

using protocol::ApiKey;
using protocol::ErrorCode;

static constexpr int64_t max_session_lifetime_ms =
    int64_t{100} * 365 * 86'400'000;  // longer lifetimes count as unlimited

const SaslMechanism* SaslListener::find(std::string_view name) const {
  const auto found = std::ranges::find(mechanisms, name, &SaslMechanism::name);
  return found == mechanisms.end() ? nullptr : &*found;
}

std::vector<std::string> SaslListener::mechanism_names() const {
  std::vector<std::string> names;
  for (const SaslMechanism& mechanism : mechanisms) names.push_back(mechanism.name);
  return names;
}

bool SaslSession::may_send(ApiKey api, int64_t clock_us) const {
  if (exchange_ != nullptr) return api == ApiKey::sasl_authenticate;
  if (api == ApiKey::sasl_handshake) return true;
  return is_authenticated() ? !is_expired(clock_us) : api == ApiKey::api_versions;
}

ErrorCode SaslSession::handle_handshake(const std::string& mechanism, int16_t version,
                                        metadata::MetadataImagePtr image) {
  if (SaslListenerPtr current = current_listener && !is_authenticating() ? current_listener() : nullptr)
    listener_ = std::move(current);
  const SaslMechanism* found = listener_->find(mechanism);
  if (is_authenticated()) {
    if (!expires_us_) return ErrorCode::illegal_sasl_state;
    if (mechanism != mechanism_) return ErrorCode::unsupported_sasl_mechanism;
  }
  if (found == nullptr) return ErrorCode::unsupported_sasl_mechanism;
  mechanism_ = mechanism;
  uses_raw_tokens_ = version == 0;
  initial_image_ = image;
  exchange_ = found->begin(std::move(image));
  return ErrorCode::none;
}

// Whether the client's credential was removed or replaced since the exchange started.
static bool is_credential_stale(const sasl::Identity& identity, const std::string& mechanism,
                                const metadata::MetadataImage& initial_image,
                                const metadata::MetadataImage& current_image) {
  if (!identity.token_id.empty()) return current_image.delegation_tokens.find(identity.token_id) == nullptr;
  const auto scram = sasl::find_scram_mechanism(mechanism);
  if (!scram) return false;
  const metadata::ScramKey key{static_cast<int8_t>(*scram), identity.user};
  const metadata::ScramCredential* before = initial_image.scram_credentials.find(key);
  const metadata::ScramCredential* after = current_image.scram_credentials.find(key);
  return before != nullptr && (after == nullptr || after->stored_key != before->stored_key);
}

result<SaslSession::EvaluationResult, sasl::Failure> SaslSession::evaluate(ByteView token,
                                                                           const EvaluationContext& context) {
  auto step = exchange_->step(token);
  if (!step) return fail(std::move(step).error());
  EvaluationResult evaluation{.challenge = std::move(step->challenge)};
  if (!step->identity) return evaluation;
  exchange_ = nullptr;
  const metadata::MetadataImagePtr initial_image = std::exchange(initial_image_, nullptr);
  if (context.image != nullptr && is_credential_stale(*step->identity, mechanism_, *initial_image, *context.image))
    return fail(sasl::Failure{
        .client_message =
            "Authentication failed during authentication due to invalid credentials with SASL mechanism " + mechanism_,
        .log_message = "the credentials of " + step->identity->user + " changed during authentication"});
  auto lifetime_ms = complete_authentication(std::move(*step->identity), context);
  if (!lifetime_ms) return fail(std::move(lifetime_ms).error());
  evaluation.session_lifetime_ms = *lifetime_ms;
  return evaluation;
}

result<int64_t, sasl::Failure> SaslSession::complete_authentication(sasl::Identity identity,
                                                                    const EvaluationContext& context) {
  Principal principal{.name = std::move(identity.user), .is_token_authenticated = identity.is_token_authenticated};
  if (principal_ && *principal_ != principal) {
    const std::string reason = fmt::format("Cannot change principals during re-authentication from {}:{}: {}:{}",
                                           principal_->type, principal_->name, principal.type, principal.name);
    return fail(sasl::Failure{.client_message = reason, .log_message = reason});
  }
  principal_ = std::move(principal);
  expires_us_.reset();
  const int64_t max_reauth_ms = listener_->find(mechanism_)->max_reauth_ms;
  int64_t lifetime_ms = max_reauth_ms > 0 ? max_reauth_ms : INT64_MAX;
  if (identity.expires_at_ms)
    lifetime_ms = std::min(lifetime_ms, std::max<int64_t>(*identity.expires_at_ms - context.wall_clock_ms, 0));
  if (lifetime_ms > max_session_lifetime_ms) return 0;
  expires_us_ = context.clock_us + lifetime_ms * 1000;
  return lifetime_ms;
}

}  // namespace moldau::security
