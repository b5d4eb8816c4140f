// The definitions of the topic, group, broker and quota configs: help texts and valid values. They are the
// same as in the manual, and say nothing about the cluster.
#include <boost/json/array.hpp>

#include "console/api/handlers.h"
#include "metadata/config/config_tables.h"
#include "metadata/config/config_value.h"

namespace moldau::console {

namespace {

using metadata::ConfigTable;

std::vector<ConfigTable> config_tables_of(std::string_view scope) {
  if (scope == "topic") return {ConfigTable::topic};
  if (scope == "group") return {ConfigTable::group};
  if (scope == "broker") return {ConfigTable::broker, ConfigTable::broker_dynamic, ConfigTable::moldau};
  if (scope == "quota") return {ConfigTable::user_client_quota, ConfigTable::ip_quota};
  return {};
}

boost::json::object config_key_json(const metadata::ConfigKey& key) {
  boost::json::object json{{"help", key.description},
                           {"valid", metadata::describe_valid_values(key)},
                           {"has_effect", key.support != metadata::Support::none}};
  if (key.type == metadata::ConfigType::boolean_)
    json["choices"] = boost::json::array{"true", "false"};
  else if (key.allowed.kind == metadata::Validator::Kind::one_of)
    json["choices"] = boost::json::array(key.allowed.choices.begin(), key.allowed.choices.end());
  return json;
}

}  // namespace

task<ApiResult> show_config_keys(client::Cluster&, const ApiRequest& request) {
  boost::json::object json;
  for (const ConfigTable table : config_tables_of(request.path[1]))
    for (const metadata::ConfigKey& key : metadata::config_keys(table)) json[key.name] = config_key_json(key);
  if (json.empty()) co_return fail(bad_request("the scope must be topic, group, broker or quota"));
  co_return boost::json::value(std::move(json));
}

}  // namespace moldau::console
