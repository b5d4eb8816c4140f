// GSSAPI (RFC 4752) with Kerberos, as Kafka uses it: it proves who both sides are. The connection is protected by TLS
// or not at all, never by Kerberos.
//
// Both sides read files, and a client asks the KDC: step() may block. krb5.conf is the system's, or the one that the
// variable KRB5_CONFIG names.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sasl/exchange.h"

namespace moldau::sasl {

inline constexpr std::string_view gssapi_mechanism = "GSSAPI";

// The options of Krb5LoginModule in sasl.jaas.config.
struct KerberosLogin {
  std::string principal;     // "kafka/host.example.com@REALM"; empty: any in the keytab, or the ticket cache's
  std::string keytab;        // a path; empty: the client has a ticket cache
  std::string ticket_cache;  // likewise; empty: the user's
};
struct LoginModule;
// The error names the option that is missing.
[[nodiscard]] result<KerberosLogin, std::string> read_kerberos_login(const LoginModule& module, bool is_server);

// A node's key. One serves all its connections.
class GssapiAcceptor {
 public:
  virtual ~GssapiAcceptor() = default;
  [[nodiscard]] virtual std::unique_ptr<ServerExchange> begin() const = 0;
};
// `rules` are those of sasl.kerberos.principal.to.local.rules. Reads the keytab; errors name what to change.
[[nodiscard]] result<std::shared_ptr<const GssapiAcceptor>, std::string> make_gssapi_acceptor(
    const KerberosLogin& login, const std::vector<std::string>& rules);

// `service` is sasl.kerberos.service.name, and `host` the server's name as the client knows it.
[[nodiscard]] std::unique_ptr<ClientExchange> make_gssapi_client(KerberosLogin login, const std::string& service,
                                                                 const std::string& host);

}  // namespace moldau::sasl
