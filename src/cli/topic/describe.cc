#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <memory>
#include <optional>

#include "cli/commands.h"
#include "cli/session.h"
#include "cli/units.h"
#include "cli/unknown_names.h"
#include "client/admin/topics.h"
#include "client/offsets.h"
#include "client/record_counts.h"
#include "tooling/settings.h"
#include "tooling/table.h"
#include "tooling/topic_schedule.h"
#include "tooling/topic_tiers.h"

namespace moldau::cli {

namespace {

struct TopicDescribeOptions {
  std::vector<std::string> names;
  bool with_all_settings = false;
};

// A topic's configs, or nullopt if the user is not authorized to describe them.
using Settings = std::optional<std::vector<client::ConfigEntry>>;

void show_topic_json(const client::TopicMetadata& topic, const Settings& configs,
                     const std::vector<client::RecordCount>& offsets, const std::optional<tooling::TopicTiers>& tiers,
                     const std::optional<tooling::TopicSchedule>& schedule) {
  boost::json::array partitions;
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const auto& partition = topic.partitions[i];
    const auto to_json_array = [](const std::vector<int32_t>& ids) {
      return boost::json::array(ids.begin(), ids.end());
    };
    partitions.push_back(boost::json::object{{"partition", i},
                                             {"leader", partition.leader_id},
                                             {"leader_epoch", partition.leader_epoch},
                                             {"replicas", to_json_array(partition.replicas)},
                                             {"isr", to_json_array(partition.isr)},
                                             {"start_offset", offsets[i].start_offset},
                                             {"end_offset", offsets[i].end_offset},
                                             {"records", offsets[i].records},
                                             {"records_is_estimate", offsets[i].is_estimate}});
  }
  boost::json::object json{{"topic", topic.name},
                           {"id", topic.id.to_string()},
                           {"internal", topic.is_internal},
                           {"partitions", std::move(partitions)},
                           {"settings", configs ? boost::json::value(tooling::settings_json(*configs)) : nullptr}};
  if (schedule) json["schedule"] = tooling::schedule_json(*schedule);
  if (tiers) tooling::add_tiers_json(json, *tiers);
  print_json(json);
}

std::string tiers_text(const std::vector<client::RecordCount>& offsets, const tooling::TopicTiers& tiers) {
  using enum tooling::Table::Align;
  const auto offset = [](int64_t value) { return value < 0 ? "?" : format_count(value); };
  // The offsets are not from the same instant.
  const auto between = [](int64_t from, int64_t to) {
    return from < 0 || to < 0 ? "?" : format_count(std::max<int64_t>(0, to - from));
  };
  tooling::Table table({{"PARTITION", right},
                        {"LOCAL START", right},
                        {"UPLOADED TO", right},
                        {"REMOTE ONLY", right},
                        {"BOTH", right},
                        {"LOCAL ONLY", right}});
  for (size_t i = 0; i < tiers.size(); ++i) {
    const auto [local_start, uploaded_end] = tiers[i];
    table.add({std::to_string(i), offset(local_start), offset(uploaded_end),
               between(offsets[i].start_offset, local_start), between(local_start, uploaded_end),
               between(uploaded_end, offsets[i].end_offset)});
  }
  return table.to_string();
}

void show_topic_text(const client::TopicMetadata& topic, const Settings& configs,
                     const std::vector<client::RecordCount>& offsets, const std::optional<tooling::TopicTiers>& tiers,
                     const std::optional<tooling::TopicSchedule>& schedule, bool with_all_settings) {
  print(fmt::format("Topic {}\n  id        {}\n", topic.name, topic.id.to_string()));
  if (schedule) print(fmt::format("  target    {}\n", schedule->target.empty() ? "?" : printable(schedule->target)));
  if (!configs) {
    print("  settings  not authorized: requires DESCRIBE_CONFIGS permission\n");
  } else if (!with_all_settings) {
    std::string overrides;
    for (const auto& entry : *configs) {
      if (entry.source != client::ConfigEntry::Source::topic) continue;
      overrides +=
          fmt::format("{}{}={}", overrides.empty() ? "" : ", ", entry.name, printable(tooling::value_of(entry)));
    }
    print(fmt::format("  settings  {}\n", overrides.empty() ? "defaults (--all lists them)" : overrides));
  }
  print("\n");
  using enum tooling::Table::Align;
  tooling::Table table({{"PARTITION", right},
                        {"LEADER", right},
                        {"REPLICAS"},
                        {"ISR"},
                        {"START", right},
                        {"END", right},
                        {"RECORDS", right}});
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const auto& partition = topic.partitions[i];
    const auto& range = offsets[i];
    table.add({std::to_string(i), partition.leader_id < 0 ? "none" : std::to_string(partition.leader_id),
               fmt::format("{}", fmt::join(partition.replicas, ",")), fmt::format("{}", fmt::join(partition.isr, ",")),
               range.start_offset < 0 ? "?" : format_count(range.start_offset),
               range.end_offset < 0 ? "?" : format_count(range.end_offset),
               range.records < 0 ? "?" : client::RecordTotal{range.records, range.is_estimate}.to_string()});
  }
  print(table.to_string());
  if (tiers) print("\n" + tiers_text(offsets, *tiers));
  if (schedule) print("\n" + tooling::schedule_text(*schedule));
  if (!with_all_settings || !configs) return;
  print("\n");
  tooling::Table settings({{"SETTING"}, {"VALUE"}, {"SOURCE"}});
  for (const auto& entry : *configs)
    settings.add({entry.name, tooling::value_of(entry), std::string(tooling::source_name(entry.source))});
  print(settings.to_string());
}

task<ExitCode> describe(const Context& context, const TopicDescribeOptions& options, client::Cluster& cluster) {
  ExitCode exit_code = ExitCode::ok;
  bool is_first = true;
  for (const std::string& name : options.names) {
    const auto topic_metadata = co_await cluster.topic(name, false, false);
    if (!topic_metadata) {
      exit_code = co_await fail_for_topic(context, cluster, name, topic_metadata.error());
      if (exit_code == ExitCode::cannot_connect) co_return exit_code;
      continue;
    }
    const client::TopicMetadata& topic = **topic_metadata;
    auto description = co_await client::topic_configs(cluster, name);
    if (!description && description.error().code != protocol::ErrorCode::topic_authorization_failed)
      co_return fail_with(context, description.error());
    const Settings configs = description ? Settings(*std::move(description)) : std::nullopt;
    std::vector<client::CountQuery> queries;
    for (size_t i = 0; i < topic.partitions.size(); ++i) queries.push_back({{name, static_cast<int32_t>(i)}});
    const auto counts = co_await client::count_records(cluster, std::move(queries));
    if (!counts) co_return fail_with(context, counts.error());
    std::vector<client::RecordCount> offsets;
    for (const auto& count : *counts) offsets.push_back(count.value_or(client::RecordCount()));
    const auto* known_configs = configs ? &*configs : nullptr;
    const auto schedule = co_await tooling::describe_schedule(cluster, topic, known_configs);
    const auto tiers = co_await tooling::describe_tiers(cluster, topic, known_configs);
    if (context.is_json) {
      show_topic_json(topic, configs, offsets, tiers, schedule);
    } else {
      if (!std::exchange(is_first, false)) print("\n");
      show_topic_text(topic, configs, offsets, tiers, schedule, options.with_all_settings);
    }
  }
  co_return exit_code;
}

}  // namespace

void add_topic_describe(Command topic, Context& context) {
  auto options = std::make_shared<TopicDescribeOptions>();
  Command command = topic.add_command("describe", "Show a topic's partitions, offsets and settings");
  command.add_option("name TOPIC", options->names, "Topics to describe").required();
  command.add_flag("--all", options->with_all_settings, "Also list all settings, and the source of each value");
  command.set_handler([options, &context] {
    return run_with_cluster(context, [&](client::Cluster& cluster) { return describe(context, *options, cluster); });
  });
}

}  // namespace moldau::cli
