// `moldau server --secure`: sets up a node that only those who have its password can use.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace moldau::cli {

struct SecureNode {
  std::string server_properties;
  std::string client_properties;
  std::string authority;  // the certificate that clients trust
  std::string user;
};

// Makes, in `folder`: an authority and a certificate for this machine, a user with a random password, and the
// configurations of the node and of its clients. `overrides` are KEY=VALUE, as for the node. A folder that has a
// configuration is left as it is. The error is a sentence that says what to do.
[[nodiscard]] result<SecureNode, std::string> prepare_secure_node(const std::string& folder,
                                                                  const std::vector<std::string>& overrides);

}  // namespace moldau::cli
