// Builds SASL credentials from a client's or node's configs.
#pragma once

#include <string>

#include "client/credentials.h"
#include "client/security.h"
#include "security/oauth/settings.h"

namespace moldau::client {

// Like the overload in credentials.h, but also supports OAUTHBEARER and GSSAPI, which read the other sasl.* configs
// from `settings`.
[[nodiscard]] result<Credentials, std::string> make_credentials(const std::string& mechanism,
                                                                const sasl::LoginModule& login,
                                                                const oauth::Settings::Map& settings);

// Loads the certificates and credentials that a Kafka client's properties name. Returns null for PLAINTEXT. An error
// begins with the offending key.
[[nodiscard]] runtime::task<result<SecurityPtr, std::string>> load_security(runtime::Environment& environment,
                                                                            oauth::Settings::Map properties);

}  // namespace moldau::client
