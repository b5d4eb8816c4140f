#include "client/admin/features.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <memory>

#include "base/text.h"
#include "cli/commands.h"
#include "cli/key_value.h"
#include "cli/session.h"
#include "metadata/features.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

using FeatureStates = std::map<std::string, client::FeatureState>;

struct FeaturesOptions {
  std::string release;
  std::vector<std::string> set;
  bool is_dry_run = false;
};

// Upgrades each feature to the release's default level, capped at the supported maximum. kraft.version cannot be
// downgraded, so it is upgraded only when named explicitly.
std::vector<client::FeatureUpdate> upgrades_for_release(const metadata::MetadataVersion& release,
                                                        const FeatureStates& states) {
  std::vector<client::FeatureUpdate> changes;
  for (const metadata::Feature& feature : metadata::supported_features()) {
    const auto state = states.find(std::string(feature.name));
    if (state == states.end() || feature.name == metadata::kraft_version_feature) continue;
    const int16_t target_level =
        feature.name == metadata::metadata_version_feature ? release.level : default_level(feature, release.level);
    const int16_t level = std::min(target_level, state->second.supported.max);
    if (level > state->second.level) changes.push_back({std::string(feature.name), level});
  }
  return changes;
}

std::optional<std::vector<client::FeatureUpdate>> parse_levels(const Context& context, const FeaturesOptions& options) {
  std::vector<client::FeatureUpdate> changes;
  for (const std::string& text : options.set) {
    const auto parsed = parse_key_value(text);
    const int level = parsed ? parse_number<int16_t>(parsed->second).value_or(-1) : -1;
    if (level < 0) {
      print_error(context, fmt::format("invalid level '{}'", text),
                  "Use --set NAME=LEVEL, such as --set kraft.version=1");
      return std::nullopt;
    }
    changes.push_back({parsed->first, static_cast<int16_t>(level)});
  }
  return changes;
}

void show_features(const Context& context, const FeatureStates& states) {
  using enum tooling::Table::Align;
  tooling::Table table({{"FEATURE"}, {"LEVEL", right}, {"SUPPORTED"}});
  boost::json::object json;
  for (const auto& [name, state] : states) {
    table.add({name, std::to_string(state.level), fmt::format("{} to {}", state.supported.min, state.supported.max)});
    json[name] = boost::json::object{
        {"level", state.level}, {"supported_min", state.supported.min}, {"supported_max", state.supported.max}};
  }
  if (context.is_json)
    print_json(json);
  else
    print(table.to_string());
}

task<ExitCode> features_command(const Context& context, const FeaturesOptions& options,
                                std::vector<client::FeatureUpdate> changes, client::Cluster& cluster) {
  const auto states = co_await client::describe_features(cluster);
  if (!states) co_return fail_with(context, states.error());
  if (changes.empty() && options.release.empty()) {
    show_features(context, *states);
    co_return ExitCode::ok;
  }
  if (!options.release.empty())
    changes = upgrades_for_release(*metadata::find_metadata_version(options.release), *states);
  std::erase_if(changes, [&states](const client::FeatureUpdate& change) {
    const auto state = states->find(change.name);
    return state != states->end() && state->second.level == change.level;
  });
  for (client::FeatureUpdate& change : changes) {
    const auto state = states->find(change.name);
    change.is_downgrade = state != states->end() && change.level < state->second.level;
  }
  if (!changes.empty()) {
    const auto changed = co_await client::update_features(cluster, changes, options.is_dry_run);
    if (!changed) co_return fail_with(context, changed.error());
  }
  if (context.is_json) {
    boost::json::object json;
    for (const client::FeatureUpdate& change : changes) json[change.name] = change.level;
    print_json(boost::json::object{{"changed", std::move(json)}, {"dry_run", options.is_dry_run}});
    co_return ExitCode::ok;
  }
  if (changes.empty()) print("Nothing to change: the features are already at these levels.\n");
  for (const client::FeatureUpdate& change : changes)
    print(fmt::format("{} {} to {}.\n",
                      options.is_dry_run ? (change.is_downgrade ? "Would lower" : "Would raise")
                                         : (change.is_downgrade ? "Lowered" : "Raised"),
                      printable(change.name), change.level));
  co_return ExitCode::ok;
}

}  // namespace

void add_cluster_features(Command cluster, Context& context) {
  auto options = std::make_shared<FeaturesOptions>();
  Command command = cluster.add_command(
      "features", "Show the cluster's feature levels, or change them after all nodes have been upgraded");
  command.add_option("--release", options->release,
                     "Upgrade all features to the levels of this Kafka release, such as 4.4");
  command.add_option("--set NAME=LEVEL", options->set, "Upgrade or downgrade one feature, NAME=LEVEL; may be repeated");
  command.add_flag("--dry-run", options->is_dry_run, "Validate the changes without applying them");
  command.set_handler([options, &context] {
    auto changes = parse_levels(context, *options);
    if (!changes) return ExitCode::usage;
    if (!options->release.empty() && !changes->empty()) {
      print_error(context, "--release and --set are mutually exclusive", "Specify only one of them");
      return ExitCode::usage;
    }
    if (!options->release.empty() && metadata::find_metadata_version(options->release) == nullptr) {
      print_error(context, fmt::format("unknown release '{}'", options->release), "Specify a release from 3.3 to 4.4");
      return ExitCode::usage;
    }
    return run_with_cluster(context, [&](client::Cluster& cluster_client) {
      return features_command(context, *options, std::move(*changes), cluster_client);
    });
  });
}

}  // namespace moldau::cli
