// The truststore for connections to an identity provider. As in Kafka, it comes from the ssl.truststore.* options of
// OAuthBearerLoginModule, and defaults to the system's trusted CAs.
#pragma once

#include <string>

#include "base/result.h"
#include "runtime/file.h"
#include "security/sasl/jaas.h"

namespace moldau::oauth {

struct TruststoreConfig {
  std::string location;  // a PEM, PKCS#12 or JKS file
  std::string password;
  std::string certificates;  // inline PEM, instead of a file
};
[[nodiscard]] TruststoreConfig read_truststore_config(const sasl::LoginModule& login);

// Returns the trusted certificates as PEM, or an empty string if the system's trusted CAs should be used. Errors name
// the JAAS option and the file.
[[nodiscard]] runtime::task<result<std::string, std::string>> load_truststore(runtime::FileSystem& files,
                                                                              TruststoreConfig truststore);

}  // namespace moldau::oauth
