#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "controller/controller.h"
#include "controller/min_insync_rules.h"

namespace moldau::controller {

using metadata::ApiError;
using metadata::FeatureLevels;
using metadata::MetadataImage;
using metadata::MetadataRecords;
using protocol::ErrorCode;
using protocol::UpdateFeaturesRequest;

namespace {

enum class UpgradeType : int8_t { unknown = 0, upgrade = 1, safe_downgrade = 2, unsafe_downgrade = 3 };

// Version 0 of the request could only allow or forbid a downgrade.
UpgradeType upgrade_type_of(const UpdateFeaturesRequest::FeatureUpdateKey& update, int16_t version) {
  if (version == 0) return update.allow_downgrade ? UpgradeType::safe_downgrade : UpgradeType::upgrade;
  if (update.upgrade_type < 1 || update.upgrade_type > 3) return UpgradeType::unknown;
  return static_cast<UpgradeType>(update.upgrade_type);
}

std::optional<std::string> check_version_range(std::string_view node, int16_t level,
                                               const protocol::VersionRange* supported) {
  if (supported == nullptr || (supported->max == 0 && level != 0))
    return fmt::format("{} does not support this feature.", node);
  if (!supported->contains(level))
    return fmt::format("{} only supports versions {}-{}", node, supported->min, supported->max);
  return std::nullopt;
}

std::optional<std::string> reason_not_supported(const MetadataImage& image, const std::string& feature, int16_t level,
                                                int32_t node_id) {
  const metadata::Feature* known = metadata::find_feature(feature);
  if (auto reason = check_version_range(fmt::format("Local controller {}", node_id), level,
                                        known == nullptr ? nullptr : &known->supported))
    return reason;
  const auto check = [&](std::string_view kind, int32_t id, const auto& features) {
    const auto found = features.find(feature);
    // A node that does not list a feature has it disabled.
    if (found == features.end() && level == 0) return std::optional<std::string>();
    return check_version_range(fmt::format("{} {}", kind, id), level,
                               found == features.end() ? nullptr : &found->second);
  };
  for (const auto& [id, broker] : image.brokers)
    if (auto reason = check("Broker", id, broker->features)) return reason;
  for (const auto& [id, controller] : image.controllers)
    if (id != node_id)
      if (auto reason = check("Controller", id, controller->features)) return reason;
  return std::nullopt;
}

bool does_metadata_change_between(int16_t from, int16_t to) {
  for (int16_t level = from; level > to; --level) {
    const metadata::MetadataVersion* version = metadata::find_metadata_version(level);
    if (version != nullptr && version->did_metadata_change) return true;
  }
  return false;
}

struct Update {
  std::string feature;
  int16_t level;
  UpgradeType type;
};

std::optional<ApiError> check_update(const MetadataImage& image, const Update& update, const FeatureLevels& proposed,
                                     int32_t node_id) {
  const auto invalid = [&](std::string_view detail) {
    return ApiError{ErrorCode::invalid_update_version,
                    fmt::format("Invalid update version {} for feature {}. {}", update.level, update.feature, detail)};
  };
  if (update.type == UpgradeType::unknown) return invalid("The controller does not support the given upgrade type.");
  if (update.level < 0) return invalid("A feature version cannot be less than 0.");
  if (auto reason = reason_not_supported(image, update.feature, update.level, node_id)) return invalid(*reason);

  const int16_t current = image.feature_level(update.feature);
  if (update.level < current && update.type == UpgradeType::upgrade)
    return invalid(
        "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe "
        "downgrade.");
  if (update.level > current && update.type != UpgradeType::upgrade)
    return invalid("Can't downgrade to a newer version.");
  if (update.feature == metadata::kraft_version_feature) {
    if (update.level < current) return invalid("Can't downgrade the version of this feature.");
    return std::nullopt;
  }

  if (update.feature == metadata::metadata_version_feature && does_metadata_change_between(current, update.level)) {
    const auto downgrade_error = [&](std::string_view detail) {
      return ApiError{
          ErrorCode::invalid_update_version,
          fmt::format("Unsupported metadata.version downgrade from {} to {}. {}", current, update.level, detail)};
    };
    return update.type == UpgradeType::unsafe_downgrade
               ? downgrade_error("Unsafe metadata downgrade is not supported in this version.")
               : downgrade_error(
                     "Refusing to perform the requested downgrade because it might delete metadata information.");
  }
  if (const auto unmet = metadata::unmet_dependency(update.feature, update.level, proposed)) return invalid(*unmet);
  return std::nullopt;
}

std::optional<ApiError> check_kraft_upgrade(const Update& update, const RequestContext& context) {
  const bool is_upgrade = update.feature == metadata::kraft_version_feature && update.level > 0;
  if (!is_upgrade || !context.kraft_upgrade_error) return std::nullopt;
  return ApiError{ErrorCode::invalid_update_version, *context.kraft_upgrade_error};
}

}  // namespace

ControllerResult<protocol::UpdateFeaturesResponse> Controller::handle(const UpdateFeaturesRequest& request,
                                                                      const RequestContext& context) {
  ControllerResult<protocol::UpdateFeaturesResponse> outcome;
  const MetadataImage& current = *image();
  outcome.response.error_message = std::nullopt;

  std::vector<Update> updates;
  std::map<std::string_view, size_t> last_index;  // as in Kafka, only a feature's last update counts
  FeatureLevels proposed = current.features;
  for (const auto& entry : request.feature_updates) {
    last_index[entry.feature] = updates.size();
    updates.push_back({entry.feature, entry.max_version_level, upgrade_type_of(entry, context.version)});
    // Unknown features can be left out of `proposed`: they fail the request below, and no other feature depends on
    // them.
    if (entry.feature == metadata::kraft_version_feature || metadata::find_feature(entry.feature) == nullptr) continue;
    if (entry.max_version_level > 0) {
      proposed.insert_or_assign(entry.feature, entry.max_version_level);
    } else {
      proposed.erase(entry.feature);
    }
  }

  for (const Update& update : updates) {
    if (context.version <= 1) outcome.response.results.push_back({update.feature, ErrorCode::none, std::nullopt, {}});
    if (&update != &updates[last_index.at(update.feature)]) continue;
    std::optional<ApiError> error = check_update(current, update, proposed, options_.node_id);
    if (!error) error = check_kraft_upgrade(update, context);
    if (error) {
      outcome.records.clear();
      outcome.response.error_code = error->code;
      outcome.response.error_message =
          "The update failed for all features since the following feature had an error: " + error->message;
      outcome.response.results.clear();
      return outcome;
    }
    if (update.level == current.feature_level(update.feature)) continue;
    protocol::FeatureLevelRecord record;
    record.name = update.feature;
    record.feature_level = update.level;
    outcome.records.push_back({std::move(record), 0});
    const bool sets_elr = update.feature == metadata::eligible_leader_replicas_feature && update.level > 0;
    if (sets_elr && !current.find_configs(metadata::ResourceType::broker, "").contains("min.insync.replicas"))
      outcome.records.push_back(cluster_min_insync_record(options_.default_min_insync_replicas));
  }
  if (request.validate_only) outcome.records.clear();
  return outcome;
}

}  // namespace moldau::controller
