#include "server/startup/lockout.h"

#include <gmock/gmock.h>

#include "security/tls/certificates_for_test.h"
#include "server/node_for_test.h"
#include "server/startup/node_principals.h"

namespace moldau::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

const std::string authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

metadata::Acl cluster_acl(security::Operation operation, std::string host) {
  return {.id = {1, static_cast<int64_t>(operation)},
          .resource_type = 4,
          .resource_name = "kafka-cluster",
          .pattern_type = 3,
          .principal = "User:ANONYMOUS",
          .host = std::move(host),
          .operation = static_cast<int8_t>(operation),
          .permission_type = 3};
}

TEST(Lockout, is_detected_when_neither_super_users_nor_acls_grant_access) {
  const auto problems = [](const std::string& extra_config, const metadata::MetadataImage& image) {
    return find_lockouts(
        test_config({authorizer, extra_config, "controller.quorum.bootstrap.servers=10.0.0.2:9093"}).node, image,
        {security::Principal{}});
  };
  metadata::MetadataImage image;
  EXPECT_THAT(find_lockouts(test_config().node, image, {security::Principal{}}), IsEmpty());
  EXPECT_THAT(find_lockouts(test_config({authorizer}).node, image, {security::Principal{}}),
              ElementsAre(HasSubstr("Set super.users")));
  EXPECT_THAT(find_lockouts(test_config({authorizer, "super.users=User:admin"}).node, image, {security::Principal{}}),
              IsEmpty())
      << "a single-node cluster";
  EXPECT_THAT(problems("super.users=", image), ElementsAre(HasSubstr("Set super.users"), HasSubstr("ClusterAction")));
  EXPECT_THAT(problems("super.users=User:admin", image), ElementsAre(HasSubstr("ClusterAction")));
  EXPECT_THAT(problems("super.users=User:ANONYMOUS", image), IsEmpty());
  EXPECT_THAT(problems("allow.everyone.if.no.acl.found=true", image), IsEmpty());

  const metadata::Acl alter = cluster_acl(security::Operation::alter, "*");
  image.acls.insert_or_assign(alter.id, alter);
  EXPECT_THAT(problems("allow.everyone.if.no.acl.found=true", image), ElementsAre(HasSubstr("ClusterAction")));
  const metadata::Acl action = cluster_acl(security::Operation::cluster_action, "10.0.0.0/24");
  image.acls.insert_or_assign(action.id, action);
  EXPECT_THAT(problems("super.users=", image), IsEmpty());
}

std::vector<std::string> node_principal_names(const std::vector<std::string>& overrides) {
  const metadata::LoadedConfig config = test_config(overrides);
  std::vector<std::string> names;
  runtime::simulated::World world(1);
  runtime::simulated::Node& machine = world.add_node("10.0.0.1");
  world.boot(machine, [&](runtime::Environment& environment) -> runtime::task<void> {
    const auto principals = co_await node_principals(environment, config.node.network, config.static_config);
    for (const security::Principal& principal : principals) names.push_back(principal.name);
  });
  EXPECT_TRUE(world.run_until([&] { return !machine.is_running(); }, 60'000'000));
  return names;
}

TEST(NodePrincipals, match_inter_node_credentials) {
  EXPECT_THAT(node_principal_names({}), ElementsAre("ANONYMOUS"));
  EXPECT_THAT(node_principal_names({"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
                                    "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
                                    "listener.name.plaintext.scram-sha-512.sasl.jaas.config="
                                    "org.apache.kafka.common.security.scram.ScramLoginModule required "
                                    "username=\"broker\" password=\"p\";"}),
              ElementsAre("ANONYMOUS", "broker"));
  const tls::TestCertificate node = tls::make_certificate({.name = {{"O", "Example"}, {"CN", "node1"}}});
  std::string pem = node.key_pem() + node.certificate_pem();
  std::ranges::replace(pem, '\n', ' ');
  const std::string map = "listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:SSL";
  EXPECT_THAT(node_principal_names({map, "ssl.keystore.key=" + pem}), ElementsAre("ANONYMOUS"));
  EXPECT_THAT(node_principal_names({map, "ssl.keystore.key=" + pem, "ssl.client.auth=required",
                                    "listener.name.plaintext.ssl.principal.mapping.rules=RULE:^CN=([^,]*),.*$/$1/"}),
              ElementsAre("CN=node1,O=Example", "node1"));
}

}  // namespace
}  // namespace moldau::server
