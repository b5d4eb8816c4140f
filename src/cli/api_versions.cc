#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/session.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

std::string format_version_range(protocol::VersionRange range) {
  if (range.is_empty()) return "-";
  return range.min == range.max ? fmt::format("{}", range.min) : fmt::format("{} to {}", range.min, range.max);
}

// Compares the versions that the broker supports with those of Apache Kafka 4.4.
std::string_view difference_label(protocol::VersionRange broker_versions, protocol::VersionRange kafka_versions) {
  if (broker_versions == kafka_versions) return "";
  if (broker_versions.is_empty()) return "missing";
  if (kafka_versions.is_empty()) return "not in Kafka 4.4";
  return "differs";
}

task<ExitCode> show_api_versions(const Context& context, bool only_differences, client::Cluster& cluster) {
  const auto broker = co_await cluster.any_broker();
  if (!broker) co_return fail_with(context, broker.error());
  struct Row {
    int16_t key;
    std::string name;
    protocol::VersionRange broker_versions;
    protocol::VersionRange kafka_versions;
  };
  std::vector<Row> rows;
  for (const auto& api : (*broker)->api_versions().api_keys) {
    const protocol::ApiInfo* info = protocol::find_api(api.api_key);
    rows.push_back({api.api_key,
                    info != nullptr ? std::string(info->name) : "(unknown)",
                    {api.min_version, api.max_version},
                    info != nullptr && api.api_key < protocol::first_own_api_key ? info->broker_versions
                                                                                 : protocol::VersionRange{}});
  }
  for (const protocol::ApiInfo& api : protocol::api_table()) {
    const auto key = static_cast<int16_t>(api.key);
    if (api.broker_versions.is_empty() || key >= protocol::first_own_api_key ||
        std::ranges::any_of(rows, [key](const Row& row) { return row.key == key; }))
      continue;
    rows.push_back({key, std::string(api.name), {}, api.broker_versions});
  }
  if (only_differences) std::erase_if(rows, [](const Row& row) { return row.broker_versions == row.kafka_versions; });
  std::ranges::sort(rows, {}, &Row::key);
  if (context.is_json) {
    boost::json::array list;
    const auto json_of = [](protocol::VersionRange range) -> boost::json::value {
      if (range.is_empty()) return nullptr;
      return boost::json::array{range.min, range.max};
    };
    for (const Row& row : rows) {
      list.push_back(boost::json::object{{"key", row.key},
                                         {"api", row.name},
                                         {"offered", json_of(row.broker_versions)},
                                         {"kafka_4_3", json_of(row.kafka_versions)}});
    }
    boost::json::object features;
    for (const auto& feature : (*broker)->api_versions().finalized_features)
      features[feature.name] = feature.max_version_level;
    print_json(boost::json::object{
        {"broker", (*broker)->address()}, {"apis", std::move(list)}, {"features", std::move(features)}});
    co_return ExitCode::ok;
  }
  using enum tooling::Table::Align;
  tooling::Table table({{"KEY", right}, {"API"}, {"OFFERED"}, {"KAFKA 4.4"}, {""}});
  for (const Row& row : rows) {
    table.add({std::to_string(row.key), row.name, format_version_range(row.broker_versions),
               format_version_range(row.kafka_versions),
               std::string(difference_label(row.broker_versions, row.kafka_versions))});
  }
  if (table.is_empty())
    print(fmt::format("Broker {} offers the same APIs and versions as Apache Kafka 4.4.\n", (*broker)->address()));
  else
    print(fmt::format("APIs of broker {}\n{}", (*broker)->address(), table.to_string()));
  const auto& features = (*broker)->api_versions().finalized_features;
  if (!features.empty() && !only_differences) {
    print("\n");
    tooling::Table levels({{"FEATURE"}, {"LEVEL", right}});
    for (const auto& feature : features) levels.add({feature.name, std::to_string(feature.max_version_level)});
    print(levels.to_string());
  }
  co_return ExitCode::ok;
}

}  // namespace

void add_api_versions(Command app, Context& context) {
  auto only_differences = std::make_shared<bool>(false);
  Command command = app.add_command("api-versions", "Compare a broker's APIs with those of Apache Kafka 4.4");
  command.add_flag("--differences", *only_differences, "Show only the differences");
  command.set_handler([only_differences, &context] {
    return run_with_cluster(
        context, [&](client::Cluster& cluster) { return show_api_versions(context, *only_differences, cluster); });
  });
}

}  // namespace moldau::cli
