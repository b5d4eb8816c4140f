// ACLs, SCRAM users and quotas. The brokers authorize every request as the logged-in user's.
#include <fmt/format.h>

#include <boost/json/array.hpp>

#include "console/api/handlers.h"
#include "console/api/lockouts.h"
#include "metadata/acl_codes.h"
#include "server/node.h"
#include "server/startup/node_principals.h"
#include "tooling/acl_options.h"
#include "tooling/acl_output.h"
#include "tooling/quotas.h"
#include "tooling/scram_users.h"

namespace moldau::console {

namespace {

// Far more than a form can hold. Each operation becomes an ACL with its own copy of the names.
constexpr size_t max_acl_operations = 16;
constexpr size_t security_name_max_bytes = 4096;

client_result<std::string> required_name(const ApiRequest& request, std::string_view field) {
  auto text = request.body_string(field);
  if (!text || text->empty() || text->size() > security_name_max_bytes)
    return fail(bad_request(fmt::format("'{}' must be a string of 1 to {} bytes", field, security_name_max_bytes)));
  return *std::move(text);
}

task<Insiders> find_insiders(client::Cluster& cluster, const ApiRequest& request) {
  const auto status = request.node->listeners();
  const auto& advertised = status->node.network.advertised_listeners;
  Insiders insiders{.user_host = request.client_host, .node_host = advertised.empty() ? "" : advertised.front().host};
  if (request.user) insiders.user.name = *request.user;
  insiders.nodes =
      co_await server::node_principals(cluster.environment(), status->node.network, status->config.unparsed());
  co_return insiders;
}

// The response that asks for confirmation, or null if the change may go ahead.
std::optional<boost::json::value> confirmation_for(const ApiRequest& request, const Lockouts& lockouts) {
  if (lockouts.empty() || request.body_flag("confirmed")) return std::nullopt;
  return boost::json::object{{"lockouts", boost::json::array(lockouts.begin(), lockouts.end())}};
}

// Parses ACLs that differ only in their operation. The fields are those of tooling::acls_json(), except for the list
// "operations". Any name is accepted, so that ACLs that other tools have created can be removed.
client_result<std::vector<client::Acl>> parse_acls(const ApiRequest& request) {
  client::Acl acl;
  MOLDAU_TRY(acl.principal, required_name(request, "principal"));
  MOLDAU_TRY(acl.resource_name, required_name(request, "resource"));
  MOLDAU_TRY(acl.host, required_name(request, "host"));
  const auto type =
      metadata::find_acl_code(metadata::acl_resource_types(), request.body_string("resource_type").value_or(""));
  if (!type) return fail(bad_request("'resource_type' must be a type such as Topic, Group or Cluster"));
  acl.resource_type = *type;
  const auto pattern = request.body_string("pattern");
  if (pattern != "literal" && pattern != "prefix") return fail(bad_request("'pattern' must be literal or prefix"));
  acl.resource_pattern_type =
      static_cast<int8_t>(pattern == "prefix" ? metadata::AclPattern::prefixed : metadata::AclPattern::literal);
  const auto permission = request.body_string("permission");
  if (permission != "allow" && permission != "deny") return fail(bad_request("'permission' must be allow or deny"));
  acl.permission_type =
      static_cast<int8_t>(permission == "deny" ? metadata::AclPermission::deny : metadata::AclPermission::allow);
  const auto* operations = request.body.if_contains("operations");
  if (operations == nullptr || !operations->is_array() || operations->get_array().empty() ||
      operations->get_array().size() > max_acl_operations)
    return fail(bad_request("select at least one operation"));
  std::vector<client::Acl> acls;
  for (const boost::json::value& name : operations->get_array()) {
    const auto operation =
        name.is_string() ? metadata::find_acl_code(metadata::acl_operations(), name.get_string()) : std::nullopt;
    if (!operation) return fail(bad_request("'operations' must list operations such as Read, Write or All"));
    acls.emplace_back(acl).operation = *operation;
  }
  return acls;
}

// Parses the options of `moldau acl add`, with one name for each kind of resource.
client_result<std::vector<client::Acl>> parse_new_acls(const ApiRequest& request) {
  tooling::AclOptions options{.is_cluster = request.body_flag("cluster"),
                              .is_prefix = request.body_flag("prefix"),
                              .is_deny = request.body_flag("deny"),
                              .is_producer = request.body_flag("producer"),
                              .is_consumer = request.body_flag("consumer")};
  MOLDAU_TRY(options.principal, required_name(request, "principal"));
  for (const auto& [field, names] : {std::pair{"topic", &options.topics},
                                     {"group", &options.groups},
                                     {"transactional_id", &options.transactional_ids},
                                     {"host", &options.hosts}}) {
    if (!request.body.contains(field)) continue;
    MOLDAU_TRY(names->emplace_back(), required_name(request, field));
  }
  if (const auto* operations = request.body.if_contains("operations")) {
    if (!operations->is_array() || operations->get_array().size() > max_acl_operations)
      return fail(bad_request(fmt::format("'operations' must be a list of at most {} names", max_acl_operations)));
    for (const boost::json::value& name : operations->get_array())
      options.operations.emplace_back(name.is_string() ? std::string_view(name.get_string()) : "");
  }
  auto acls = tooling::acls_of(options);
  if (acls) return *std::move(acls);
  client::Error error = bad_request(acls.error().message);
  if (!acls.error().advice.contains("--")) error.advice = acls.error().advice;  // the form has no such options
  return fail(std::move(error));
}

task<client_result<Lockouts>> find_acl_lockouts(client::Cluster& cluster, const ApiRequest& request, AclChange change,
                                                const std::vector<client::Acl>& changed) {
  const auto status = request.node->listeners();
  if (!status->node.authorizer || request.body_flag("confirmed")) co_return Lockouts{};
  MOLDAU_CO_TRY(const auto existing, co_await client::describe_acls(cluster, client::any_acl_filter()));
  const Insiders insiders = co_await find_insiders(cluster, request);
  co_return acl_lockouts(insiders, *status->node.authorizer, existing, change, changed);
}

client_result<client::QuotaEntity> parse_quota_entity(const ApiRequest& request) {
  const auto* json = request.body.if_contains("entity");
  const auto invalid = bad_request("'entity' must map user, client-id or ip to a name, or to null for the default");
  if (json == nullptr || !json->is_object() || json->get_object().empty()) return fail(invalid);
  client::QuotaEntity entity;
  for (const auto& [type, name] : json->get_object()) {
    const bool is_name = name.is_string() && name.get_string().size() <= security_name_max_bytes;
    if ((type != "user" && type != "client-id" && type != "ip") || (!is_name && !name.is_null())) return fail(invalid);
    entity[std::string(type)] = is_name ? std::optional(std::string(name.get_string())) : std::nullopt;
  }
  return entity;
}

client_result<std::vector<client::QuotaChange>> parse_quota_changes(const ApiRequest& request) {
  const auto* json = request.body.if_contains("quotas");
  const auto invalid = bad_request("'quotas' must map keys such as producer_byte_rate to a number, or to null");
  if (json == nullptr || !json->is_object() || json->get_object().empty()) return fail(invalid);
  std::vector<client::QuotaChange> changes;
  for (const auto& [key, value] : json->get_object()) {
    if (key.size() > security_name_max_bytes || (!value.is_number() && !value.is_null())) return fail(invalid);
    changes.push_back({std::string(key), value.is_null() ? std::nullopt : std::optional(value.to_number<double>())});
  }
  return changes;
}

}  // namespace

task<ApiResult> list_acls(client::Cluster& cluster, const ApiRequest&) {
  MOLDAU_CO_TRY(const auto acls, co_await client::describe_acls(cluster, client::any_acl_filter()));
  co_return boost::json::value(tooling::acls_json(acls));
}

task<ApiResult> add_acls(client::Cluster& cluster, const ApiRequest& request) {
  MOLDAU_CO_TRY(const auto acls, parse_new_acls(request));
  MOLDAU_CO_TRY(const auto lockouts, co_await find_acl_lockouts(cluster, request, AclChange::add, acls));
  if (auto question = confirmation_for(request, lockouts)) co_return *std::move(question);
  MOLDAU_CO_CHECK(co_await client::create_acls(cluster, acls));
  co_return boost::json::value(tooling::acls_json(acls));
}

task<ApiResult> remove_acls(client::Cluster& cluster, const ApiRequest& request) {
  MOLDAU_CO_TRY(const auto acls, parse_acls(request));
  MOLDAU_CO_TRY(const auto lockouts, co_await find_acl_lockouts(cluster, request, AclChange::remove, acls));
  if (auto question = confirmation_for(request, lockouts)) co_return *std::move(question);
  std::vector<client::AclFilter> filters;
  for (const client::Acl& acl : acls)
    filters.push_back({.resource_type_filter = acl.resource_type,
                       .resource_name_filter = acl.resource_name,
                       .pattern_type_filter = acl.resource_pattern_type,
                       .principal_filter = acl.principal,
                       .host_filter = acl.host,
                       .operation = acl.operation,
                       .permission_type = acl.permission_type});
  MOLDAU_CO_TRY(const auto removed, co_await client::delete_acls(cluster, filters));
  co_return boost::json::value(tooling::acls_json(removed));
}

task<ApiResult> list_users(client::Cluster& cluster, const ApiRequest&) {
  MOLDAU_CO_TRY(const auto users, co_await client::describe_scram_users(cluster));
  boost::json::array list;
  for (const auto& [user, credentials] : users) list.push_back(tooling::user_json(user, credentials));
  co_return boost::json::value(std::move(list));
}

task<ApiResult> set_user_password(client::Cluster& cluster, const ApiRequest& request) {
  MOLDAU_CO_TRY(const auto user, required_name(request, "user"));
  MOLDAU_CO_TRY(const auto password, required_name(request, "password"));
  const Insiders insiders = co_await find_insiders(cluster, request);
  if (auto question = confirmation_for(request, password_lockouts(insiders, user, PasswordChange::replace)))
    co_return *std::move(question);
  MOLDAU_CO_CHECK(co_await tooling::set_password(cluster, user, password, tooling::scram_mechanisms()));
  co_return boost::json::value(boost::json::object{{"user", user}});
}

task<ApiResult> remove_user(client::Cluster& cluster, const ApiRequest& request) {
  MOLDAU_CO_TRY(const auto user, required_name(request, "user"));
  const Insiders insiders = co_await find_insiders(cluster, request);
  if (auto question = confirmation_for(request, password_lockouts(insiders, user, PasswordChange::remove)))
    co_return *std::move(question);
  MOLDAU_CO_TRY(const bool has_removed, co_await tooling::remove_password(cluster, user, tooling::scram_mechanisms()));
  if (!has_removed) co_return fail(bad_request(fmt::format("there is no SCRAM user {}", user)));
  co_return boost::json::value(boost::json::object{{"user", user}});
}

task<ApiResult> list_quotas(client::Cluster& cluster, const ApiRequest&) {
  MOLDAU_CO_TRY(const auto quotas, co_await client::describe_client_quotas(cluster));
  co_return boost::json::value(tooling::quotas_json(quotas));
}

task<ApiResult> alter_quotas(client::Cluster& cluster, const ApiRequest& request) {
  MOLDAU_CO_TRY(const auto entity, parse_quota_entity(request));
  MOLDAU_CO_TRY(const auto changes, parse_quota_changes(request));
  const Insiders insiders = co_await find_insiders(cluster, request);
  if (auto question = confirmation_for(request, quota_lockouts(insiders, entity, changes)))
    co_return *std::move(question);
  MOLDAU_CO_CHECK(co_await client::alter_client_quotas(cluster, entity, changes));
  co_return boost::json::value(boost::json::object{{"entity", tooling::quota_entity_json(entity)}});
}

}  // namespace moldau::console
