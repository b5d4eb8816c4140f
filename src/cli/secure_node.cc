#include "cli/secure_node.h"

#include <fmt/format.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include "base/base64.h"
#include "cli/config_file.h"
#include "cli/format_storage.h"
#include "cli/node_certificates.h"
#include "runtime/real/environment.h"
#include "sasl/crypto.h"

namespace moldau::cli {

namespace {

namespace fs = std::filesystem;
using Done = result<void, std::string>;

constexpr const char* user = "admin";

// The names and addresses by which clients may reach this machine, its host name first.
std::vector<std::string> own_hosts() {
  char name[256] = "localhost";
  (void)gethostname(name, sizeof name - 1);
  std::vector<std::string> hosts{name};
  const auto add = [&hosts](std::string host) {
    host = host.substr(0, host.find('%'));  // the interface of a link-local address
    if (std::ranges::find(hosts, host) == hosts.end()) hosts.push_back(std::move(host));
  };
  add("localhost");
  ifaddrs* addresses = nullptr;
  if (getifaddrs(&addresses) != 0) return hosts;
  for (const ifaddrs* one = addresses; one != nullptr; one = one->ifa_next) {
    if (one->ifa_addr == nullptr) continue;
    const int family = one->ifa_addr->sa_family;
    const socklen_t size = family == AF_INET ? sizeof(sockaddr_in) : family == AF_INET6 ? sizeof(sockaddr_in6) : 0;
    char text[NI_MAXHOST];
    if (size > 0 && getnameinfo(one->ifa_addr, size, text, sizeof text, nullptr, 0, NI_NUMERICHOST) == 0) add(text);
  }
  freeifaddrs(addresses);
  return hosts;
}

// Letters and digits, so that it needs no quoting anywhere.
std::string new_password() {
  std::string text = to_base64(sasl::secure_random(24));
  std::erase_if(text, [](char c) { return c == '+' || c == '/' || c == '='; });
  return text;
}

std::string login_of(std::string_view name, std::string_view password) {
  return fmt::format(
      "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"{}\" password=\"{}\";", name,
      password);
}

std::string server_properties(const fs::path& folder, std::string_view password) {
  return fmt::format(R"(# Made by `moldau server --secure`, which leaves it as it is from now on.
process.roles=broker,controller
node.id=1
log.dirs={0}/data

# Clients connect to port 9092 over TLS, and log in with a password. Nodes reach the controller at port 9093, and show a
# certificate that `moldau certificate` has made.
listeners=SASL_SSL://:9092,CONTROLLER://:9093
listener.security.protocol.map=SASL_SSL:SASL_SSL,CONTROLLER:SSL
controller.listener.names=CONTROLLER
listener.name.controller.ssl.client.auth=required
listener.name.controller.ssl.principal.mapping.rules=RULE:^CN=[^,]*,OU={3}$/{3}/,DEFAULT
sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256
ssl.keystore.type=PEM
ssl.keystore.location={0}/server.pem
ssl.truststore.type=PEM
ssl.truststore.location={0}/ca.pem

# Nodes that join later may vote in the metadata quorum, and brokers log in among themselves: this user is theirs alone.
controller.quorum.auto.join.enable=true
inter.broker.listener.name=SASL_SSL
sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config={1}

# Others than this user may do only what an ACL allows them: see `moldau acl add --help`.
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:{2};User:{3}

offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
)",
                     folder.string(), login_of(node_unit, password), user, node_unit);
}

std::string client_properties(const fs::path& folder, const std::string& address, std::string_view password) {
  return fmt::format(R"(bootstrap.servers={1}
security.protocol=SASL_SSL
ssl.truststore.type=PEM
ssl.truststore.location={0}/ca.pem
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config={2}
)",
                     folder.string(), address, login_of(user, password));
}

Done create_users(const metadata::LoadedConfig& config, const std::string& password, const std::string& of_nodes) {
  const std::string cluster_id = runtime::random_uuid(*runtime::make_real_environment({})).to_string();
  StorageOptions options{.cluster_id = cluster_id, .is_standalone = true};
  for (const char* mechanism : {"SCRAM-SHA-256", "SCRAM-SHA-512"})
    options.scram_users.push_back(fmt::format("{}=[name={},password={}]", mechanism, user, password));
  options.scram_users.push_back(fmt::format("SCRAM-SHA-512=[name={},password={}]", node_unit, of_nodes));
  MOLDAU_TRY(const replicas::StorageFormat format, storage_format_of(options, config));
  MOLDAU_CHECK(format_storage(config.node, format, false));
  return {};
}

}  // namespace

result<SecureNode, std::string> prepare_secure_node(const std::string& folder_name,
                                                    const std::vector<std::string>& overrides) {
  std::error_code error;
  const fs::path folder = fs::absolute(folder_name, error).lexically_normal();
  SecureNode node{.server_properties = folder / "server.properties",
                  .client_properties = folder / "client.properties",
                  .authority = folder / "ca.pem",
                  .user = user};
  if (fs::exists(node.server_properties, error)) return node;
  // Written under its name at the end. Its former name tells that a first start was interrupted, and may begin anew.
  const std::string unfinished = node.server_properties + ".new";
  if (fs::exists(folder, error) && !fs::is_empty(folder, error) && !fs::exists(unfinished, error))
    return fail(fmt::format("{} is not empty, and has no server.properties: name a new folder, or restore that file",
                            folder.string()));
  fs::create_directories(folder, error);
  if (!error) fs::permissions(folder, fs::perms::owner_all, error);
  if (error) return fail(fmt::format("cannot create {}: {}", folder.string(), error.message()));

  const std::vector<std::string> hosts = own_hosts();
  const std::string password = new_password();
  const std::string password_of_nodes = new_password();
  std::string properties = server_properties(folder, password_of_nodes);
  if (!overrides.empty()) properties += "\n# What --override said at the first start.\n";
  for (std::string setting : overrides) {
    for (size_t at = 0; (at = setting.find('\\', at)) != std::string::npos; at += 2) setting.insert(at, 1, '\\');
    properties += setting + "\n";
  }
  MOLDAU_CHECK(write_secret(unfinished, properties));
  MOLDAU_CHECK(make_authority(folder, hosts.front()));
  MOLDAU_CHECK(issue_node_certificate(folder, "server", hosts));
  fs::remove_all(folder / "data", error);
  const auto config = load_config({.file = unfinished, .overrides = overrides});
  if (!config) return fail(std::string("the node cannot start with these overrides"));
  const metadata::ListenerEndpoint& address = config->node.network.advertised_listeners.front();
  MOLDAU_CHECK(write_secret(node.client_properties,
                            client_properties(folder, fmt::format("{}:{}", address.host, address.port), password)));
  MOLDAU_CHECK(create_users(*config, password, password_of_nodes));
  fs::rename(unfinished, node.server_properties, error);
  if (error) return fail(fmt::format("cannot rename {}: {}", unfinished, error.message()));
  return node;
}

}  // namespace moldau::cli
