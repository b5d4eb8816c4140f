// Which certificates of an identity provider to trust: the options ssl.truststore.* of OAuthBearerLoginModule, as in
// Kafka. Without them, those that the system trusts.
#pragma once

#include <string>

#include "base/result.h"
#include "runtime/file.h"
#include "sasl/jaas.h"

namespace moldau::oauth {

struct Trust {
  std::string location;  // a file in PEM, PKCS#12 or JKS
  std::string password;
  std::string certificates;  // PEM in place of a file
};
[[nodiscard]] Trust read_trust(const sasl::LoginModule& login);

// The certificates in PEM; empty: those of the system. The error names the option and the file.
[[nodiscard]] runtime::task<result<std::string, std::string>> load_trust(runtime::FileSystem& files, Trust trust);

}  // namespace moldau::oauth
