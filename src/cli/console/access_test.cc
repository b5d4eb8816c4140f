#include "cli/console/access.h"

#include <gtest/gtest.h>

namespace moldau::cli::console {
namespace {

using enum metadata::SecurityProtocol;

struct Listening {
  metadata::SecurityProtocol protocol;
  std::string host;
};

const admin::HttpRequest from_here{.local_address = *parse_ip_address("127.0.0.1"), .is_loopback = true};
const admin::HttpRequest from_proxy{
    .local_address = from_here.local_address, .is_loopback = true, .is_forwarded = true};
const admin::HttpRequest from_afar{.local_address = *parse_ip_address("192.0.2.1")};
const metadata::ConfigMap opened{{"moldau.console.remote.access", "read-write"},
                                 {"sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-512,GSSAPI"}};

result<Access, Denial> access_of(const admin::HttpRequest& request, const std::vector<Listening>& listeners,
                                 const metadata::ConfigMap& config = opened, bool has_authorizer = false) {
  server::ListenerStatus status{.config = config};
  uint16_t port = 9092;
  for (const Listening& one : listeners) {
    status.has_secure_listener |= one.protocol != plaintext;
    status.node.network.listeners.push_back({"L" + std::to_string(port), one.host, port, one.protocol});
    status.addresses.push_back({one.host.empty() ? "0.0.0.0" : one.host, port++});
  }
  if (has_authorizer) status.node.authorizer.emplace();
  return decide_access(status, request);
}

TEST(ConsoleAccess, remote_access_is_opt_in_and_capped_by_local_access) {
  const auto mode = [](const admin::HttpRequest& request, const metadata::ConfigMap& config) -> std::string {
    const auto access = access_of(request, {{plaintext, ""}}, config);
    return !access ? "none" : access->is_read_only ? "read-only" : "read-write";
  };
  EXPECT_EQ(mode(from_here, {}), "read-write");
  EXPECT_EQ(mode(from_afar, {}), "none");
  EXPECT_EQ(mode(from_proxy, {}), "none");
  for (const char* lower : {"none", "read-only", "read-write"}) {
    EXPECT_EQ(mode(from_here, {{"moldau.console.access", lower}}), lower);
    EXPECT_EQ(mode(from_afar, {{"moldau.console.remote.access", lower}}), lower);
    EXPECT_EQ(mode(from_afar, {{"moldau.console.access", lower}, {"moldau.console.remote.access", "read-write"}}),
              lower);
  }
}

TEST(ConsoleAccess, remote_clients_get_only_directly_reachable_listeners) {
  EXPECT_EQ(access_of(from_afar, {{plaintext, ""}})->address.host, "127.0.0.1");
  EXPECT_EQ(access_of(from_afar, {{plaintext, "10.0.0.1"}, {plaintext, "192.0.2.1"}})->address.host, "192.0.2.1");
  EXPECT_FALSE(access_of(from_afar, {{plaintext, "10.0.0.1"}, {plaintext, "127.0.0.1"}}));
  EXPECT_FALSE(access_of(from_afar, {{sasl_plaintext, ""}, {plaintext, ""}}));
  EXPECT_FALSE(access_of(from_afar, {{ssl, ""}}));
  EXPECT_FALSE(access_of(from_afar, {{plaintext, ""}}, opened, true)) << "ACLs can restrict hosts";
  EXPECT_FALSE(access_of(from_proxy, {{plaintext, ""}}, opened, true));
  EXPECT_FALSE(access_of(from_proxy, {{plaintext, "127.0.0.1"}, {sasl_ssl, ""}})->mechanisms.empty());
}

TEST(ConsoleAccess, requires_login_if_listener_does) {
  const std::vector<std::string> both{"SCRAM-SHA-512", "PLAIN"};
  EXPECT_EQ(access_of(from_here, {{sasl_ssl, ""}})->mechanisms, both);
  EXPECT_TRUE(access_of(from_here, {{sasl_ssl, ""}, {plaintext, "127.0.0.1"}})->mechanisms.empty());
  EXPECT_EQ(access_of(from_here, {{plaintext, "127.0.0.1"}, {sasl_ssl, ""}}, opened, true)->mechanisms, both);
}

TEST(ConsoleAccess, requires_listener_without_mutual_tls) {
  EXPECT_FALSE(access_of(from_here, {{ssl, ""}}, {{"ssl.client.auth", "required"}}));
  EXPECT_TRUE(access_of(from_here, {{ssl, ""}}));
}

}  // namespace
}  // namespace moldau::cli::console
