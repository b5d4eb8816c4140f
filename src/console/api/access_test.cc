#include "console/api/access.h"

#include <gtest/gtest.h>

namespace moldau::console {
namespace {

using enum metadata::SecurityProtocol;

struct ListenerSpec {
  metadata::SecurityProtocol protocol;
  std::string host;
};

const http::HttpRequest local_request{.local_address = *parse_ip_address("127.0.0.1"), .is_loopback = true};
const http::HttpRequest proxied_request{
    .local_address = local_request.local_address, .is_loopback = true, .is_forwarded = true};
const http::HttpRequest remote_request{.local_address = *parse_ip_address("192.0.2.1")};
const metadata::ConfigMap remote_enabled{{"moldau.console.remote.access", "read-write"},
                                         {"sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-512,GSSAPI"}};

result<Access, Denial> access_of(const http::HttpRequest& request, const std::vector<ListenerSpec>& listeners,
                                 const metadata::ConfigMap& config = remote_enabled, bool has_authorizer = false) {
  server::ListenerStatus status{.config = metadata::EffectiveConfig(config)};
  uint16_t port = 9092;
  for (const ListenerSpec& listener : listeners) {
    status.has_secure_listener |= listener.protocol != plaintext;
    status.node.network.listeners.push_back({"L" + std::to_string(port), listener.host, port, listener.protocol});
    status.addresses.push_back({listener.host.empty() ? "0.0.0.0" : listener.host, port++});
  }
  if (has_authorizer) status.node.authorizer.emplace();
  return decide_access(status, request);
}

TEST(ConsoleAccess, remote_access_is_opt_in_and_capped_by_local_access) {
  const auto mode = [](const http::HttpRequest& request, const metadata::ConfigMap& config) -> std::string {
    const auto access = access_of(request, {{plaintext, ""}}, config);
    return !access ? "none" : access->is_read_only ? "read-only" : "read-write";
  };
  EXPECT_EQ(mode(local_request, {}), "read-write");
  EXPECT_EQ(mode(remote_request, {}), "none");
  EXPECT_EQ(mode(proxied_request, {}), "none");
  for (const char* level : {"none", "read-only", "read-write"}) {
    EXPECT_EQ(mode(local_request, {{"moldau.console.access", level}}), level);
    EXPECT_EQ(mode(remote_request, {{"moldau.console.remote.access", level}}), level);
    EXPECT_EQ(mode(remote_request, {{"moldau.console.access", level}, {"moldau.console.remote.access", "read-write"}}),
              level);
  }
}

TEST(ConsoleAccess, remote_clients_get_only_directly_reachable_listeners) {
  EXPECT_EQ(access_of(remote_request, {{plaintext, ""}})->address.host, "127.0.0.1");
  EXPECT_EQ(access_of(remote_request, {{plaintext, "10.0.0.1"}, {plaintext, "192.0.2.1"}})->address.host, "192.0.2.1");
  EXPECT_FALSE(access_of(remote_request, {{plaintext, "10.0.0.1"}, {plaintext, "127.0.0.1"}}));
  EXPECT_FALSE(access_of(remote_request, {{sasl_plaintext, ""}, {plaintext, ""}}));
  EXPECT_FALSE(access_of(remote_request, {{ssl, ""}}));
  EXPECT_FALSE(access_of(remote_request, {{plaintext, ""}}, remote_enabled, true)) << "ACLs can restrict hosts";
  EXPECT_FALSE(access_of(proxied_request, {{plaintext, ""}}, remote_enabled, true));
  EXPECT_FALSE(access_of(proxied_request, {{plaintext, "127.0.0.1"}, {sasl_ssl, ""}})->mechanisms.empty());
}

TEST(ConsoleAccess, requires_login_if_listener_does) {
  const std::vector<std::string> password_mechanisms{"SCRAM-SHA-512", "PLAIN"};
  EXPECT_EQ(access_of(local_request, {{sasl_ssl, ""}})->mechanisms, password_mechanisms);
  EXPECT_TRUE(access_of(local_request, {{sasl_ssl, ""}, {plaintext, "127.0.0.1"}})->mechanisms.empty());
  EXPECT_EQ(access_of(local_request, {{plaintext, "127.0.0.1"}, {sasl_ssl, ""}}, remote_enabled, true)->mechanisms,
            password_mechanisms);
}

TEST(ConsoleAccess, requires_listener_without_mutual_tls) {
  EXPECT_FALSE(access_of(local_request, {{ssl, ""}}, {{"ssl.client.auth", "required"}}));
  EXPECT_TRUE(access_of(local_request, {{ssl, ""}}));
}

}  // namespace
}  // namespace moldau::console
