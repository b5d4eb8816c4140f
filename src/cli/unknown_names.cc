#include "cli/unknown_names.h"

#include "cli/suggestion.h"
#include "client/groups/groups.h"

namespace moldau::cli {

static void put_advice_first(client::Error& error, const std::string& suggestion) {
  if (!suggestion.empty()) error.advice = error.advice.empty() ? suggestion : suggestion + " " + error.advice;
}

task<ExitCode> fail_for_topic(const Context& context, client::Cluster& cluster, std::string topic,
                              client::Error error) {
  if (error.code != protocol::ErrorCode::unknown_topic_or_partition) co_return fail_with(context, error);
  std::vector<std::string> names;
  if (const auto topics = co_await cluster.all_topics())
    for (const client::TopicMetadata& each : *topics) names.push_back(each.name);
  put_advice_first(error, did_you_mean(topic, names));
  co_return fail_with(context, error);
}

task<ExitCode> fail_for_group(const Context& context, client::Cluster& cluster, std::string group,
                              client::Error error) {
  if (error.code != protocol::ErrorCode::group_id_not_found) co_return fail_with(context, error);
  std::vector<std::string> names;
  if (const auto list = co_await client::list_groups(cluster))
    for (const client::GroupListing& each : list->groups) names.push_back(each.id);
  put_advice_first(error, did_you_mean(group, names));
  co_return fail_with(context, error);
}

client::Error with_config_suggestion(client::Error error, metadata::ConfigTable table,
                                     const std::vector<std::string>& settings) {
  if (error.code != protocol::ErrorCode::invalid_config) return error;
  std::vector<std::string> names;
  for (const metadata::ConfigKey& key : metadata::config_keys(table)) names.emplace_back(key.name);
  for (const std::string& setting : settings)
    if (const std::string key = setting.substr(0, setting.find('=')); error.message.contains(key))
      put_advice_first(error, did_you_mean(key, names));
  return error;
}

}  // namespace moldau::cli
