#include "metadata/describe_scram_credentials.h"

#include <fmt/format.h>

#include <map>

#include "protocol/error_code.h"

namespace moldau::metadata {

using protocol::ErrorCode;

protocol::DescribeUserScramCredentialsResponse describe_scram_credentials(
    const protocol::DescribeUserScramCredentialsRequest& request, const MetadataImage& image) {
  protocol::DescribeUserScramCredentialsResponse response;
  std::map<std::string, int> occurrences;
  if (request.users)
    for (const auto& user : *request.users) ++occurrences[user.name];
  if (occurrences.empty())
    for (const auto& [key, credential] : image.scram_credentials) occurrences[key.user] = 1;

  for (const auto& [user, count] : occurrences) {
    auto& result = response.results.emplace_back();
    result.user = user;
    if (count > 1) {
      result.error_code = ErrorCode::duplicate_resource;
      result.error_message =
          fmt::format("Cannot describe SCRAM credentials for the same user twice in a single request: {}", user);
      continue;
    }
    for (const auto& [key, credential] : image.scram_credentials)
      if (key.user == user)
        result.credential_infos.push_back({.mechanism = key.mechanism, .iterations = credential.iterations});
    if (!result.credential_infos.empty()) continue;
    result.error_code = ErrorCode::resource_not_found;
    result.error_message = fmt::format("Attempt to describe a user credential that does not exist: {}", user);
  }
  return response;
}

}  // namespace moldau::metadata
