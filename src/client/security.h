// How a client protects its connections, and proves who it is.
//
// Shared by all connections of one kind. A node makes it before its certificates and credentials are loaded, and
// connects afterwards.
#pragma once

#include <memory>

#include "client/credentials.h"

// Only those who make or use a context need OpenSSL's headers.
namespace moldau::tls {
class Context;
}

namespace moldau::client {

struct Security {
  std::shared_ptr<tls::Context> tls;         // null: connections are in plain text
  std::shared_ptr<Credentials> credentials;  // null: no SASL
};

using SecurityPtr = std::shared_ptr<const Security>;

}  // namespace moldau::client
