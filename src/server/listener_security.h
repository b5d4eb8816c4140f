// ListenerSecurity: how one listener protects its connections and finds out who its clients are.
//
// Immutable, except that `tls` loads new certificates. Made on shard 0, and shared by the connections on all shards.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "metadata/config/effective_config.h"
#include "metadata/config/node_config.h"
#include "oauth/provider_keys.h"
#include "security/principal_mapping.h"
#include "security/sasl_listener.h"
#include "tls/context.h"

namespace moldau::server {

struct ListenerSecurity {
  metadata::SecurityProtocol protocol = metadata::SecurityProtocol::plaintext;
  std::shared_ptr<tls::Context> tls;  // null: plain text
  security::PrincipalMapping certificate_names;
  security::SaslListenerPtr sasl;                      // null: no SASL
  std::shared_ptr<oauth::ProviderKeys> provider_keys;  // null: no OAUTHBEARER
  metadata::ConfigMap authentication;                  // the authentication_settings() that it was made from
};
using ListenerSecurityPtr = std::shared_ptr<const ListenerSecurity>;

[[nodiscard]] tls::Settings tls_settings(const metadata::ConfigMap& config, std::string_view listener_name,
                                         metadata::SecurityProtocol protocol);

// The settings that decide how a listener with this protocol authenticates clients, except those of TLS itself.
[[nodiscard]] metadata::ConfigMap authentication_settings(const metadata::ConfigMap& config,
                                                          std::string_view listener_name,
                                                          metadata::SecurityProtocol protocol);

// Makes all parts but `tls`, and leaves `provider_keys` to be started. `cluster_id` is asked when clients log in. The
// error is a sentence that names the key and says what to do.
[[nodiscard]] result<ListenerSecurity, std::string> make_authentication(runtime::Environment& environment,
                                                                        const metadata::EffectiveConfig& config,
                                                                        const metadata::ListenerEndpoint& listener,
                                                                        std::function<std::string()> cluster_id);

}  // namespace moldau::server
