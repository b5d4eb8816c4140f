// These tests run their own KDC (tests/programs/kdc) on an ephemeral port.
#include "security/sasl/gssapi.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "security/sasl/jaas.h"

// Called by LeakSanitizer. MIT Kerberos leaks a principal if gss_acquire_cred finds no key for that principal.
extern "C" const char* __lsan_default_suppressions();
extern "C" const char* __lsan_default_suppressions() { return "leak:libkrb5.so"; }

namespace moldau::sasl {
namespace {

// Returns a free port. The socket stays open so that the kernel does not reassign the port; SO_REUSEADDR still lets the
// KDC listen on the port.
int reserve_port() {
  const int socket_fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  EXPECT_EQ(setsockopt(socket_fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  EXPECT_EQ(bind(socket_fd, reinterpret_cast<sockaddr*>(&address), size), 0);
  EXPECT_EQ(getsockname(socket_fd, reinterpret_cast<sockaddr*>(&address), &size), 0);
  return ntohs(address.sin_port);
}

struct Gssapi : testing::Test {
  static inline std::string directory;
  static inline FILE* kdc = nullptr;
  static inline int kdc_pid = 0;

  static void SetUpTestSuite() {
    directory = (std::filesystem::temp_directory_path() / "moldau-kdc-XXXXXX").string();
    ASSERT_NE(mkdtemp(directory.data()), nullptr);
    const std::string command = std::string("exec " MOLDAU_SOURCE_DIR "/tests/programs/kdc ") + directory + " " +
                                std::to_string(reserve_port()) + " alice kafka/localhost kafka/other";
    kdc = popen(command.c_str(), "r");
    ASSERT_EQ(std::fscanf(kdc, "ready %d", &kdc_pid), 1) << "is krb5-kdc installed?";
    setenv("KRB5_CONFIG", (directory + "/krb5.conf").c_str(), 1);
  }
  static void TearDownTestSuite() {
    if (kdc_pid > 0) kill(kdc_pid, SIGTERM);
    pclose(kdc);
    std::filesystem::remove_all(directory);
  }

  static KerberosLogin login(const std::string& principal, const std::string& keytab) {
    return {.principal = principal, .keytab = directory + "/" + keytab + ".keytab", .ticket_cache = {}};
  }

  // Runs the exchange until the client is authenticated or either side fails.
  static result<Identity, std::string> run_exchange(ServerExchange& server, ClientExchange& client) {
    ServerStep server_step;
    for (int messages = 0; messages < 10; ++messages) {
      auto message = client.step(server_step.challenge);
      if (!message) return fail("client: " + message.error());
      if (message->is_done) return server_step.identity ? *server_step.identity : Identity{};
      auto next = server.step(message->response);
      if (!next) return fail("server: " + next.error().log_message);
      server_step = std::move(*next);
    }
    return fail(std::string("the exchange did not terminate"));
  }
};

TEST_F(Gssapi, authenticates_the_client) {
  const auto acceptor = make_gssapi_acceptor(login("kafka/localhost", "kafka.localhost"), {"DEFAULT"});
  ASSERT_TRUE(acceptor) << acceptor.error();
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto server = (*acceptor)->begin();
    const auto client = make_gssapi_client(login("alice", "alice"), "kafka", "localhost");
    const auto identity = run_exchange(*server, *client);
    ASSERT_TRUE(identity) << identity.error();
    EXPECT_EQ(identity->user, "alice");
  }
}

TEST_F(Gssapi, applies_principal_to_local_rules) {
  const auto acceptor =
      make_gssapi_acceptor(login("", "kafka.localhost"), {"RULE:[2:$1-$2]/U", "RULE:[1:$1](bob)", "DEFAULT"});
  ASSERT_TRUE(acceptor) << acceptor.error();
  const auto client = make_gssapi_client(login("kafka/other", "kafka.other"), "kafka", "localhost");
  const auto identity = run_exchange(*(*acceptor)->begin(), *client);
  ASSERT_TRUE(identity) << identity.error();
  EXPECT_EQ(identity->user, "KAFKA-OTHER");

  const auto strict = make_gssapi_acceptor(login("", "kafka.localhost"), {"RULE:[1:$1](bob)"});
  const auto alice = make_gssapi_client(login("alice", "alice"), "kafka", "localhost");
  EXPECT_EQ(run_exchange(*(*strict)->begin(), *alice).error(),
            "server: principal alice@MOLDAU.TEST cannot be mapped to a user name: no rule in "
            "sasl.kerberos.principal.to.local.rules matches");
}

TEST_F(Gssapi, rejects_wrong_keys_and_garbage) {
  const auto acceptor = make_gssapi_acceptor(login("kafka/localhost", "kafka.localhost"), {"DEFAULT"});
  ASSERT_TRUE(acceptor) << acceptor.error();
  const auto client = make_gssapi_client(login("alice", "alice"), "kafka", "other");
  const auto server = (*acceptor)->begin();
  EXPECT_TRUE(run_exchange(*server, *client).error().starts_with("server: "));
  EXPECT_FALSE(server->step({}));
  EXPECT_FALSE((*acceptor)->begin()->step(as_bytes("garbage")));
  EXPECT_FALSE((*acceptor)->begin()->step({}));

  const auto impostor = make_gssapi_client(login("alice", "kafka.other"), "kafka", "localhost");
  EXPECT_TRUE(impostor->step({}).error().starts_with("Kerberos"));
}

TEST_F(Gssapi, acceptor_requires_a_keytab_entry_for_its_principal) {
  EXPECT_TRUE(make_gssapi_acceptor(login("kafka/localhost", "missing"), {"DEFAULT"}).error().starts_with("keyTab /"));
  EXPECT_TRUE(make_gssapi_acceptor(login("kafka/third", "alice"), {"DEFAULT"}).error().contains("kafka/third"));
  EXPECT_TRUE(make_gssapi_acceptor(login("", "alice"), {"x"}).error().starts_with("sasl.kerberos.principal"));
}

TEST(KerberosLogin, is_read_from_jaas_options) {
  const auto read = [](const std::string& options, bool is_server) {
    return read_kerberos_login(
        *parse_jaas_config("com.sun.security.auth.module.Krb5LoginModule required " + options + ";"), is_server);
  };
  const auto server = read(R"(useKeyTab=true storeKey=true keyTab="/k" principal="kafka/h@R")", true);
  ASSERT_TRUE(server) << server.error();
  EXPECT_EQ(server->keytab, "/k");
  EXPECT_EQ(server->principal, "kafka/h@R");
  EXPECT_TRUE(read("useTicketCache=true", false));
  EXPECT_FALSE(read("useTicketCache=true", true));
  EXPECT_FALSE(read("useKeyTab=true", true));
  EXPECT_FALSE(read("useKeyTab=true keyTab=\"/k\"", false));
}

}  // namespace
}  // namespace moldau::sasl
