// AlterUserScramCredentials (KIP-554). The request carries the salted password; the metadata stores only the keys
// derived from it, which are not enough to authenticate (RFC 5802).
#include <map>
#include <optional>

#include "controller/controller.h"
#include "metadata/api_error.h"
#include "sasl/scram.h"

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

UserChange remove_credential(const AlterUserScramCredentialsRequest::ScramCredentialDeletion& asked,
                             const MetadataImage& image) {
  if (auto error = check_key(asked.name, asked.mechanism)) return {.record = {}, .error = std::move(error)};
  if (image.scram_credentials.find(metadata::ScramKey{asked.mechanism, asked.name}) == nullptr)
    return {
        .record = {},
        .error = ApiError{ErrorCode::resource_not_found, "Attempt to delete a user credential that does not exist"}};
  protocol::RemoveUserScramCredentialRecord record;
  record.name = asked.name;
  record.mechanism = asked.mechanism;
  return {.record = metadata::MetadataRecord{std::move(record), 0}, .error = {}};
}

UserChange put_credential(const AlterUserScramCredentialsRequest::ScramCredentialUpsertion& asked) {
  if (auto error = check_key(asked.name, asked.mechanism)) return {.record = {}, .error = std::move(error)};
  const auto unacceptable = [](const char* why) {
    return UserChange{.record = {}, .error = ApiError{ErrorCode::unacceptable_credential, why}};
  };
  if (asked.iterations < sasl::min_scram_iterations) return unacceptable("Too few iterations");
  if (asked.iterations > sasl::max_scram_iterations) return unacceptable("Too many iterations");
  if (asked.salted_password.empty() || asked.salt.empty()) return unacceptable("Salt and password must not be empty");
  sasl::ScramKeys keys = sasl::scram_keys(static_cast<sasl::ScramMechanism>(asked.mechanism), asked.salted_password,
                                          asked.salt, asked.iterations);
  protocol::UserScramCredentialRecord record;
  record.name = asked.name;
  record.mechanism = asked.mechanism;
  record.salt = std::move(keys.salt);
  record.stored_key = std::move(keys.stored_key);
  record.server_key = std::move(keys.server_key);
  record.iterations = keys.iterations;
  return {.record = metadata::MetadataRecord{std::move(record), 0}, .error = {}};
}

}  // namespace

Answer<protocol::AlterUserScramCredentialsResponse> Controller::handle(const AlterUserScramCredentialsRequest& request,
                                                                       const RequestContext&) {
  std::map<std::string, UserChange> changes;
  const auto add = [&changes](const std::string& user, UserChange change) {
    const auto [at, is_first] = changes.try_emplace(user, std::move(change));
    if (!is_first)
      at->second = {.record = {},
                    .error = ApiError{ErrorCode::duplicate_resource,
                                      "A user credential cannot be altered twice in the same request"}};
  };
  for (const auto& asked : request.deletions) add(asked.name, remove_credential(asked, *image()));
  for (const auto& asked : request.upsertions) add(asked.name, put_credential(asked));

  Answer<protocol::AlterUserScramCredentialsResponse> answer;
  for (auto& [user, change] : changes) {
    auto& result = answer.response.results.emplace_back();
    result.user = user;
    result.error_message = std::nullopt;
    if (change.error) {
      result.error_code = change.error->code;
      result.error_message = std::move(change.error->message);
    } else {
      answer.records.push_back(std::move(*change.record));
    }
  }
  return answer;
}

}  // namespace moldau::controller
