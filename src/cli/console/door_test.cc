#include "cli/console/door.h"

#include <gtest/gtest.h>

namespace moldau::cli::console {
namespace {

using metadata::SecurityProtocol;

struct Listening {
  SecurityProtocol protocol;
  std::string host;
};

std::optional<Door> door_of(const std::vector<Listening>& listeners, const metadata::ConfigMap& config = {},
                            bool has_authorizer = false) {
  metadata::NodeConfig node;
  std::vector<runtime::Address> bound;
  uint16_t port = 9092;
  for (const Listening& one : listeners) {
    node.network.listeners.push_back({"L" + std::to_string(port), one.host, port, one.protocol});
    bound.push_back({one.host.empty() ? "0.0.0.0" : one.host, port++});
  }
  if (has_authorizer) node.authorizer.emplace();
  return choose_door(node, config, bound);
}

TEST(Door, gives_nobody_more_than_the_listener_does) {
  const auto open = door_of({{SecurityProtocol::plaintext, ""}});
  EXPECT_TRUE(open && open->is_open_to_all && open->mechanisms.empty());
  EXPECT_EQ(open->address.host, "127.0.0.1");
  EXPECT_FALSE(door_of({{SecurityProtocol::plaintext, "127.0.0.1"}})->is_open_to_all);
  EXPECT_FALSE(door_of({{SecurityProtocol::plaintext, ""}}, {}, true)->is_open_to_all) << "ACLs may name hosts";
}

TEST(Door, asks_for_a_login_where_the_node_does) {
  const metadata::ConfigMap config{{"sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-512,GSSAPI"}};
  const std::vector<std::string> both{"SCRAM-SHA-512", "PLAIN"};
  EXPECT_EQ(door_of({{SecurityProtocol::sasl_ssl, ""}}, config)->mechanisms, both);
  EXPECT_TRUE(door_of({{SecurityProtocol::sasl_ssl, ""}, {SecurityProtocol::plaintext, "127.0.0.1"}}, config)
                  ->mechanisms.empty());
  EXPECT_EQ(
      door_of({{SecurityProtocol::plaintext, "127.0.0.1"}, {SecurityProtocol::sasl_ssl, ""}}, config, true)->mechanisms,
      both);
}

TEST(Door, needs_a_listener_without_certificates_of_clients) {
  const metadata::ConfigMap config{{"ssl.client.auth", "required"}};
  EXPECT_FALSE(door_of({{SecurityProtocol::ssl, ""}}, config));
  EXPECT_TRUE(door_of({{SecurityProtocol::ssl, ""}})->has_tls);
}

}  // namespace
}  // namespace moldau::cli::console
