// AlterUserScramCredentials (KIP-554). The request carries the salted password. The metadata stores only the derived
// StoredKey and ServerKey, which are not enough to authenticate as the user (RFC 5802).
#include <map>
#include <optional>

#include "controller/controller.h"
#include "metadata/api_error.h"
#include "security/sasl/scram.h"

namespace moldau::controller {

using metadata::ApiError;
using metadata::MetadataImage;
using protocol::AlterUserScramCredentialsRequest;
using protocol::ErrorCode;

namespace {

// The outcome for one user: a record or an error.
struct UserChange {
  std::optional<metadata::MetadataRecord> record;
  std::optional<ApiError> error;
};

std::optional<ApiError> check_key(const std::string& user, int8_t mechanism) {
  if (user.empty()) return ApiError{ErrorCode::unacceptable_credential, "Username must not be empty"};
  if (mechanism != static_cast<int8_t>(sasl::ScramMechanism::sha256) &&
      mechanism != static_cast<int8_t>(sasl::ScramMechanism::sha512))
    return ApiError{ErrorCode::unsupported_sasl_mechanism, "Unknown SCRAM mechanism"};
  return std::nullopt;
}

UserChange remove_credential(const AlterUserScramCredentialsRequest::ScramCredentialDeletion& alteration,
                             const MetadataImage& image) {
  if (auto error = check_key(alteration.name, alteration.mechanism)) return {.record = {}, .error = std::move(error)};
  if (image.scram_credentials.find(metadata::ScramKey{alteration.mechanism, alteration.name}) == nullptr)
    return {
        .record = {},
        .error = ApiError{ErrorCode::resource_not_found, "Attempt to delete a user credential that does not exist"}};
  protocol::RemoveUserScramCredentialRecord record;
  record.name = alteration.name;
  record.mechanism = alteration.mechanism;
  return {.record = metadata::MetadataRecord{std::move(record), 0}, .error = {}};
}

UserChange put_credential(const AlterUserScramCredentialsRequest::ScramCredentialUpsertion& alteration) {
  if (auto error = check_key(alteration.name, alteration.mechanism)) return {.record = {}, .error = std::move(error)};
  const auto unacceptable = [](const char* reason) {
    return UserChange{.record = {}, .error = ApiError{ErrorCode::unacceptable_credential, reason}};
  };
  if (alteration.iterations < sasl::min_scram_iterations) return unacceptable("Too few iterations");
  if (alteration.iterations > sasl::max_scram_iterations) return unacceptable("Too many iterations");
  if (alteration.salted_password.empty() || alteration.salt.empty())
    return unacceptable("Salt and password must not be empty");
  sasl::ScramKeys keys = sasl::scram_keys(static_cast<sasl::ScramMechanism>(alteration.mechanism),
                                          alteration.salted_password, alteration.salt, alteration.iterations);
  protocol::UserScramCredentialRecord record;
  record.name = alteration.name;
  record.mechanism = alteration.mechanism;
  record.salt = std::move(keys.salt);
  record.stored_key = std::move(keys.stored_key);
  record.server_key = std::move(keys.server_key);
  record.iterations = keys.iterations;
  return {.record = metadata::MetadataRecord{std::move(record), 0}, .error = {}};
}

}  // namespace

ControllerResult<protocol::AlterUserScramCredentialsResponse> Controller::handle(
    const AlterUserScramCredentialsRequest& request, const RequestContext&) {
  std::map<std::string, UserChange> changes;
  const auto add = [&changes](const std::string& user, UserChange change) {
    const auto [it, is_first] = changes.try_emplace(user, std::move(change));
    if (!is_first)
      it->second = {.record = {},
                    .error = ApiError{ErrorCode::duplicate_resource,
                                      "A user credential cannot be altered twice in the same request"}};
  };
  for (const auto& alteration : request.deletions) add(alteration.name, remove_credential(alteration, *image()));
  for (const auto& alteration : request.upsertions) add(alteration.name, put_credential(alteration));

  ControllerResult<protocol::AlterUserScramCredentialsResponse> outcome;
  for (auto& [user, change] : changes) {
    auto& result = outcome.response.results.emplace_back();
    result.user = user;
    result.error_message = std::nullopt;
    if (change.error) {
      result.error_code = change.error->code;
      result.error_message = std::move(change.error->message);
    } else {
      outcome.records.push_back(std::move(*change.record));
    }
  }
  return outcome;
}

}  // namespace moldau::controller
