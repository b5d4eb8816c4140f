#include "tooling/acl_options.h"

#include <fmt/format.h>

#include "base/ip_address.h"
#include "metadata/acl_codes.h"
#include "protocol/topic_name.h"
#include "security/access.h"

namespace moldau::tooling {

using metadata::AclPattern;
using metadata::AclPermission;
using security::ResourceType;
using enum security::Operation;

namespace {

struct SelectedResource {
  ResourceType type;
  std::string name;
  std::vector<int8_t> operations;
};

int8_t code(security::Operation operation) { return static_cast<int8_t>(operation); }

std::string valid_operation_names(ResourceType type) {
  std::string names;
  for (const metadata::AclCode& operation : metadata::acl_operations())
    if ((security::supported_operations(type) >> operation.code & 1) != 0)
      names += fmt::format("{}{}", names.empty() ? "" : ", ", operation.name);
  return names;
}

result<std::vector<int8_t>, AclOptionsError> parse_operations(const AclOptions& options, ResourceType type) {
  std::vector<int8_t> codes;
  for (const std::string& name : options.operations) {
    const auto operation = metadata::find_acl_code(metadata::acl_operations(), name);
    const bool applies = operation && (*operation == metadata::all_operations ||
                                       (security::supported_operations(type) >> *operation & 1) != 0);
    if (!applies)
      return fail(AclOptionsError{
          fmt::format("invalid operation '{}' for resource type {}", name,
                      metadata::acl_code_name(metadata::acl_resource_types(), static_cast<int8_t>(type))),
          fmt::format("Specify All, or any of: {}", valid_operation_names(type))});
    codes.push_back(*operation);
  }
  return codes;
}

// The operations that kafka-acls --producer and --consumer grant.
std::vector<int8_t> role_operations(const AclOptions& options, ResourceType type) {
  std::vector<int8_t> codes;
  const auto add = [&codes](std::initializer_list<security::Operation> operations) {
    for (const security::Operation operation : operations)
      if (std::ranges::find(codes, code(operation)) == codes.end()) codes.push_back(code(operation));
  };
  if (options.is_producer && type == ResourceType::topic) add({write, describe, create});
  if (options.is_producer && type == ResourceType::transactional_id) add({write, describe});
  if (options.is_consumer && type == ResourceType::topic) add({read, describe});
  if (options.is_consumer && type == ResourceType::group) add({read});
  return codes;
}

std::optional<AclOptionsError> validate_acl_options(const AclOptions& options) {
  const bool has_role_flag = options.is_producer || options.is_consumer;
  if (has_role_flag && (!options.operations.empty() || options.is_deny))
    return AclOptionsError{"--producer and --consumer imply the operations", "Omit the operations and --deny"};
  if (has_role_flag && options.topics.empty())
    return AclOptionsError{"--producer and --consumer require a topic", "Add --topic NAME"};
  if (options.is_consumer && options.groups.empty())
    return AclOptionsError{"--consumer needs a group", "Add --group NAME, or --group '*' for every group"};
  if (options.is_cluster && options.is_prefix)
    return AclOptionsError{"--prefix does not apply to the cluster resource",
                           "Omit --prefix, or use a separate command for the cluster ACLs"};
  for (const std::string& host : options.hosts)
    if (host != metadata::acl_wildcard && !parse_ip_address(host) && !parse_subnet(host))
      return AclOptionsError{fmt::format("'{}' is not an IP address", host),
                             "ACLs match clients by IP address: specify an address, or a subnet such as 10.1.0.0/16"};
  return std::nullopt;
}

result<std::vector<SelectedResource>, AclOptionsError> resources_of(const AclOptions& options) {
  if (const auto problem = validate_acl_options(options)) return fail(*problem);
  std::vector<SelectedResource> resources;
  const auto add = [&](ResourceType type, const std::vector<std::string>& names) -> result<void, AclOptionsError> {
    if (names.empty()) return {};
    const bool has_role_flag = options.is_producer || options.is_consumer;
    std::vector<int8_t> operations = role_operations(options, type);
    if (!has_role_flag) {
      MOLDAU_TRY(operations, parse_operations(options, type));
    } else if (operations.empty()) {
      return fail(AclOptionsError{
          fmt::format("--{} does not apply to resource type {}", options.is_producer ? "producer" : "consumer",
                      metadata::acl_code_name(metadata::acl_resource_types(), static_cast<int8_t>(type))),
          "Omit that resource, or list the operations explicitly"});
    }
    for (const std::string& name : names) resources.push_back({type, name, operations});
    return {};
  };
  MOLDAU_CHECK(add(ResourceType::topic, options.topics));
  MOLDAU_CHECK(add(ResourceType::group, options.groups));
  MOLDAU_CHECK(add(ResourceType::transactional_id, options.transactional_ids));
  if (options.is_cluster) MOLDAU_CHECK(add(ResourceType::cluster, {std::string(security::cluster_name)}));
  if (resources.empty())
    return fail(AclOptionsError{"no resource specified", "Add --topic, --group, --transactional-id or --cluster"});
  return resources;
}

// Rejects resource names that could never match. The CLI checks this itself because brokers, as in Kafka, accept ACLs
// for invalid resource names.
std::optional<AclOptionsError> validate_resource_name(const SelectedResource& resource, bool is_prefix) {
  const std::string type = metadata::acl_code_name(metadata::acl_resource_types(), static_cast<int8_t>(resource.type));
  const std::string& name = resource.name;
  if (name.empty()) return AclOptionsError{fmt::format("the {} name is empty", type), "Specify a name, or '*' for all"};
  if (name == metadata::acl_wildcard)
    return is_prefix
               ? std::optional(AclOptionsError{"'*' is not a prefix", "Omit --prefix: '*' already matches all names"})
               : std::nullopt;
  if (resource.type != ResourceType::topic) return std::nullopt;
  const bool is_valid_prefix = is_prefix && (name == "." || name == "..");
  const auto name_error = is_valid_prefix ? std::nullopt : protocol::topic_name_error(name);
  if (!name_error) return std::nullopt;
  return AclOptionsError{fmt::format("invalid topic name '{}': the ACL would have no effect", name),
                         "Topic names have up to 249 letters, digits, dots, underscores and hyphens. To match several "
                         "topics, specify their common prefix and --prefix"};
}

int8_t pattern_of(const AclOptions& options) {
  return static_cast<int8_t>(options.is_prefix ? AclPattern::prefixed : AclPattern::literal);
}

}  // namespace

std::string principal_of(const std::string& text) {
  return text.find(':') == std::string::npos ? "User:" + text : text;
}

result<std::vector<client::Acl>, AclOptionsError> acls_of(const AclOptions& options) {
  MOLDAU_TRY(const std::vector<SelectedResource> resources, resources_of(options));
  if (resources.front().operations.empty())
    return fail(AclOptionsError{"no operation specified", fmt::format("Specify All, or any of: {}",
                                                                      valid_operation_names(resources.front().type))});
  for (const SelectedResource& resource : resources)
    if (auto problem = validate_resource_name(resource, options.is_prefix)) return fail(*std::move(problem));
  std::vector<client::Acl> acls;
  for (const SelectedResource& resource : resources)
    for (const int8_t operation : resource.operations)
      for (const std::string& host : options.hosts.empty() ? std::vector<std::string>{"*"} : options.hosts)
        acls.push_back(
            {.resource_type = static_cast<int8_t>(resource.type),
             .resource_name = resource.name,
             .resource_pattern_type = pattern_of(options),
             .principal = principal_of(options.principal),
             .host = host,
             .operation = operation,
             .permission_type = static_cast<int8_t>(options.is_deny ? AclPermission::deny : AclPermission::allow)});
  return acls;
}

result<std::vector<client::AclFilter>, AclOptionsError> filters_of(const AclOptions& options) {
  MOLDAU_TRY(const std::vector<SelectedResource> resources, resources_of(options));
  std::vector<std::optional<std::string>> hosts(options.hosts.begin(), options.hosts.end());
  if (hosts.empty()) hosts.emplace_back(std::nullopt);
  const bool matches_any_permission = !options.is_deny && !options.is_producer && !options.is_consumer;
  std::vector<client::AclFilter> filters;
  for (const SelectedResource& resource : resources)
    for (const int8_t operation :
         resource.operations.empty() ? std::vector<int8_t>{metadata::any_acl_code} : resource.operations)
      for (const auto& host : hosts)
        filters.push_back({.resource_type_filter = static_cast<int8_t>(resource.type),
                           .resource_name_filter = resource.name,
                           .pattern_type_filter = pattern_of(options),
                           .principal_filter = principal_of(options.principal),
                           .host_filter = host,
                           .operation = operation,
                           .permission_type = static_cast<int8_t>(matches_any_permission ? AclPermission::any
                                                                  : options.is_deny      ? AclPermission::deny
                                                                                         : AclPermission::allow)});
  return filters;
}

}  // namespace moldau::tooling
