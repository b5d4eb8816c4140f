// Credentials from the settings of a client or a node.
#pragma once

#include <string>

#include "client/credentials.h"
#include "oauth/settings.h"

namespace moldau::client {

// As the other make_credentials, and with OAUTHBEARER and GSSAPI, which also read `settings`: the client's other keys
// sasl.*.
[[nodiscard]] result<Credentials, std::string> make_credentials(const std::string& mechanism,
                                                                const sasl::LoginModule& login,
                                                                const oauth::Settings::Map& settings);

}  // namespace moldau::client
