// SASL GSSAPI (RFC 4752) with Kerberos. As in Kafka, it is used only for mutual authentication. No security layer is
// negotiated: only TLS can protect the connection.
//
// step() may block, because both sides read files and the client contacts the KDC. The Kerberos configuration comes
// from the system's krb5.conf, unless KRB5_CONFIG is set.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "security/sasl/exchange.h"

namespace moldau::sasl {

inline constexpr std::string_view gssapi_mechanism = "GSSAPI";

// The options of Krb5LoginModule in sasl.jaas.config.
struct KerberosLogin {
  std::string principal;     // "kafka/host.example.com@REALM"; if empty, taken from the keytab or ticket cache
  std::string keytab;        // a path; empty: the client uses a ticket cache
  std::string ticket_cache;  // a path; empty: the user's default cache
};
struct LoginModule;
// The error names the option that is missing.
[[nodiscard]] result<KerberosLogin, std::string> read_kerberos_login(const LoginModule& module, bool is_server);

// A node's acceptor credential, shared by all its connections.
class GssapiAcceptor {
 public:
  virtual ~GssapiAcceptor() = default;
  [[nodiscard]] virtual std::unique_ptr<ServerExchange> begin() const = 0;
};
// `rules` comes from sasl.kerberos.principal.to.local.rules. Reads the keytab; errors identify the setting to fix.
[[nodiscard]] result<std::shared_ptr<const GssapiAcceptor>, std::string> make_gssapi_acceptor(
    const KerberosLogin& login, const std::vector<std::string>& rules);

// `service` is sasl.kerberos.service.name, and `host` is the host name that the client uses to reach the server.
[[nodiscard]] std::unique_ptr<ClientExchange> make_gssapi_client(KerberosLogin login, const std::string& service,
                                                                 const std::string& host);

}  // namespace moldau::sasl
