// A cluster whose nodes and clients use only mutual TLS.
#include <gmock/gmock.h>

#include "client/admin/topics.h"
#include "client/producer.h"
#include "security/tls/certificates_for_test.h"
#include "server/cluster_for_test.h"

namespace moldau::server {
namespace {

using runtime::task;
using tls::TestCertificate;

const TestCertificate issuer = tls::make_certificate({.name = {{"CN", "issuer"}}, .is_ca = true});

// Formats PEM for a properties file.
std::string on_one_line(std::string pem) {
  std::ranges::replace(pem, '\n', ' ');
  return pem;
}

std::string tls_properties(const TestCertificate& certificate) {
  return fmt::format(
      "listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:SSL\nssl.client.auth=required\n"
      "ssl.keystore.key={}\nssl.keystore.certificate.chain={}\nssl.truststore.certificates={}\n",
      on_one_line(certificate.key_pem()), on_one_line(certificate.certificate_pem()),
      on_one_line(issuer.certificate_pem()));
}

TEST(TlsCluster, replicates_and_serves_with_only_tls_listeners) {
  const TestCertificate node = tls::make_certificate(
      {.name = {{"CN", "node"}}, .alternative_names = "IP:10.0.0.1,IP:10.0.0.2,IP:10.0.0.3"}, &issuer);
  const TestCertificate alice = tls::make_certificate({.name = {{"CN", "alice"}}}, &issuer);
  TestCluster cluster(3, 1, tls_properties(node), TestCluster::Controllers::every_broker);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.client_tls = {{"ssl.keystore.key", alice.key_pem()},
                        {"ssl.keystore.certificate.chain", alice.certificate_pem()},
                        {"ssl.truststore.certificates", issuer.certificate_pem()}};
  int written = 0;
  cluster.run_client([&](client::Cluster& connected) -> task<void> {
    const auto created = co_await client::create_topic(connected, {.name = "orders", .replication_factor = 3});
    EXPECT_TRUE(created) << created.error().to_string();
    while (!co_await connected.topic("orders")) co_await runtime::sleep_ms(50);          // metadata propagation
    client::Producer producer(connected, {.linger_ms = 0, .allow_auto_create = false});  // with acks=all
    for (int i = 0; i < 10; ++i)
      EXPECT_TRUE(co_await producer.send({.topic = "orders", .value = Bytes(20'000)}, [&written](const auto& delivery) {
        if (delivery) ++written;
      }));
    co_await producer.close();
  });
  EXPECT_EQ(written, 10);
  // A client without a certificate is rejected.
  cluster.client_tls = {{"ssl.truststore.certificates", issuer.certificate_pem()}};
  cluster.run_client([](client::Cluster& connected) -> task<void> {
    const auto broker = co_await connected.any_broker();
    EXPECT_FALSE(broker);
    if (!broker) EXPECT_THAT(broker.error().message, testing::HasSubstr("TLS"));
  });
}

}  // namespace
}  // namespace moldau::server
