#include "client/admin/features.h"

#include <fmt/format.h>

#include "protocol/messages/update_features_request.h"
#include "protocol/messages/update_features_response.h"

namespace moldau::client {

using protocol::ErrorCode;

task<client_result<std::map<std::string, FeatureState>>> describe_features(Cluster& cluster) {
  MOLDAU_CO_TRY(const BrokerPtr broker, co_await cluster.any_broker());
  std::map<std::string, FeatureState> states;
  for (const auto& entry : broker->api_versions().supported_features)
    states[entry.name].supported = {entry.min_version, entry.max_version};
  for (const auto& entry : broker->api_versions().finalized_features)
    states[entry.name].level = entry.max_version_level;
  co_return states;
}

task<client_result<>> update_features(Cluster& cluster, const std::vector<FeatureUpdate>& changes, bool is_dry_run) {
  constexpr int8_t upgrade = 1;
  constexpr int8_t safe_downgrade = 2;
  protocol::UpdateFeaturesRequest request;
  request.validate_only = is_dry_run;
  for (const FeatureUpdate& change : changes) {
    auto& update = request.feature_updates.emplace_back();
    update.feature = change.name;
    update.max_version_level = change.level;
    update.allow_downgrade = change.is_downgrade;
    update.upgrade_type = change.is_downgrade ? safe_downgrade : upgrade;
  }
  MOLDAU_CO_TRY(const auto response, co_await cluster.call_any<protocol::UpdateFeaturesResponse>(std::move(request)));
  // Only UpdateFeatures versions 0 and 1 return per-feature errors; later versions have just the top-level error.
  for (const auto& entry : response.message.results)
    if (entry.error_code != ErrorCode::none)
      co_return fail(server_error(entry.error_code, fmt::format("cannot change {}", entry.feature),
                                  entry.error_message.value_or("")));
  if (response.message.error_code != ErrorCode::none)
    co_return fail(server_error(response.message.error_code, "cannot change the features",
                                response.message.error_message.value_or("")));
  co_return client_result<>{};
}

}  // namespace moldau::client
