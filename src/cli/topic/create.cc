#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/config_changes.h"
#include "cli/session.h"
#include "cli/unknown_names.h"
#include "client/admin/topics.h"
#include "doctor/schedule_settings.h"

namespace moldau::cli {

namespace {

struct TopicCreateOptions {
  std::string name;
  int32_t partitions = -1;
  int16_t replication_factor = -1;
  std::string target;
  std::vector<std::string> settings;
  bool if_not_exists = false;
  bool is_dry_run = false;
};

// Creates a schedule topic with the same partition count as its target topic, so that each key maps to the same
// partition in both topics.
task<client::client_result<client::CreatedTopic>> create_with_target_partition_count(client::Cluster& cluster,
                                                                                     client::NewTopic topic,
                                                                                     std::string target_name) {
  const int64_t deadline_us = cluster.retry_deadline_us();
  auto target = co_await cluster.topic(target_name, false, false);
  while (!target && target.error().code == protocol::ErrorCode::unknown_topic_or_partition) {
    // Either the target topic does not exist, or this broker's metadata is stale. Only the controller knows which, so
    // send it a validate-only CreateTopics request, which fails if the target does not exist.
    client::NewTopic probe = topic;
    probe.partitions = 1;
    probe.validate_only = true;
    MOLDAU_CO_CHECK(co_await client::create_topic(cluster, std::move(probe)));
    if (!co_await cluster.back_off(deadline_us)) break;
    target = co_await cluster.topic(target_name, false, false);
  }
  if (!target) co_return fail(std::move(target).error());
  topic.partitions = static_cast<int32_t>((*target)->partitions.size());
  co_return co_await client::create_topic(cluster, std::move(topic));
}

task<ExitCode> create(const Context& context, const TopicCreateOptions& options, client::NewTopic topic,
                      client::Cluster& cluster) {
  auto creation = options.target.empty() || options.partitions > 0
                      ? client::create_topic(cluster, std::move(topic))
                      : create_with_target_partition_count(cluster, std::move(topic), options.target);
  const auto created = co_await std::move(creation);
  if (!created) {
    const bool already_exists = created.error().code == protocol::ErrorCode::topic_already_exists;
    if (!already_exists || !options.if_not_exists)
      co_return fail_with(context,
                          with_config_suggestion(created.error(), metadata::ConfigTable::topic, options.settings));
    if (context.is_json)
      print_json(boost::json::object{{"topic", options.name}, {"created", false}});
    else
      print(fmt::format("Topic {} already exists.\n", options.name));
    co_return ExitCode::ok;
  }
  if (context.is_json) {
    boost::json::object json{{"topic", options.name}, {"created", !options.is_dry_run}};
    if (!created->id.is_zero()) json["id"] = created->id.to_string();
    if (created->partitions > 0) json["partitions"] = created->partitions;
    if (created->replication_factor > 0) json["replication_factor"] = created->replication_factor;
    print_json(json);
    co_return ExitCode::ok;
  }
  std::string detail;
  if (created->partitions > 0)
    detail = fmt::format(" with {} partition{}, replication factor {}", created->partitions,
                         created->partitions == 1 ? "" : "s", created->replication_factor);
  print(fmt::format("{} {}{}.\n", options.is_dry_run ? "Would create topic" : "Created topic", options.name, detail));
  co_return ExitCode::ok;
}

}  // namespace

void add_topic_create(Command topic, Context& context) {
  auto options = std::make_shared<TopicCreateOptions>();
  Command command = topic.add_command("create", "Create a topic");
  command.add_option("name TOPIC", options->name, "The topic's name").required();
  command
      .add_option("-p,--partitions", options->partitions,
                  "Number of partitions (default: same as the --deliver-to topic, or the broker's num.partitions)")
      .between(1, 1'000'000);
  command
      .add_option("-r,--replication-factor", options->replication_factor,
                  "Number of replicas per partition (default: the controller's default.replication.factor)")
      .between(1, 32767);
  command.add_option(
      "--deliver-to TOPIC", options->target,
      "Create a schedule topic, which holds each record until it is due and then delivers it to the given topic");
  command.add_option("--set KEY=VALUE", options->settings, "Topic config, key=value; may be repeated");
  command.add_flag("--if-not-exists", options->if_not_exists, "Succeed if the topic already exists");
  command.add_flag("--dry-run", options->is_dry_run, "Validate the request without creating the topic");
  command.set_handler([options, &context] {
    client::NewTopic new_topic{.name = options->name,
                               .partitions = options->partitions,
                               .replication_factor = options->replication_factor,
                               .validate_only = options->is_dry_run};
    const auto settings = parse_config_changes(context, options->settings, {});
    if (!settings) return ExitCode::usage;
    for (const auto& [name, value] : *settings) new_topic.configs.emplace_back(name, *value);
    if (!options->target.empty()) new_topic.configs.emplace_back(doctor::schedule_target_config, options->target);
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return create(context, *options, new_topic, cluster); });
  });
}

}  // namespace moldau::cli
