// ListenerSecurity: the encryption and client authentication for one listener.
//
// Immutable, except that `tls` reloads certificates. Created on shard 0 and shared by connections on all shards.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "metadata/config/config.h"
#include "metadata/config/node_config.h"
#include "security/login/principal_mapping.h"
#include "security/login/sasl_listener.h"
#include "security/oauth/jwks_cache.h"
#include "security/tls/context.h"

namespace moldau::server {

struct ListenerSecurity {
  metadata::SecurityProtocol protocol = metadata::SecurityProtocol::plaintext;
  std::shared_ptr<tls::Context> tls;  // null for plaintext
  security::PrincipalMapping principal_mapping;
  security::SaslListenerPtr sasl;                // null: no SASL
  std::shared_ptr<oauth::JwksCache> jwks_cache;  // null: no OAUTHBEARER
  metadata::ConfigMap authentication;            // the authentication_settings() used to build this
};
using ListenerSecurityPtr = std::shared_ptr<const ListenerSecurity>;

[[nodiscard]] tls::Settings tls_settings(const metadata::ConfigMap& config, std::string_view listener_name,
                                         metadata::SecurityProtocol protocol);

// The settings that control client authentication on a listener with this protocol, excluding the TLS context's
// settings.
[[nodiscard]] metadata::ConfigMap authentication_settings(const metadata::ConfigMap& config,
                                                          std::string_view listener_name,
                                                          metadata::SecurityProtocol protocol);

// Builds everything except `tls`; the caller must start `jwks_cache`. `cluster_id` is called during client
// authentication. The error names the config key and includes advice for the operator.
[[nodiscard]] result<ListenerSecurity, std::string> make_authentication(runtime::Environment& environment,
                                                                        const metadata::EffectiveConfig& config,
                                                                        const metadata::ListenerEndpoint& listener,
                                                                        std::function<std::string()> cluster_id);

}  // namespace moldau::server
