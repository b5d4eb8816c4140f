// A client's TLS and SASL configuration.
//
// Shared by all connections of one kind. A node creates the Security object first and loads the certificates and
// credentials into it later, before opening any connection.
#pragma once

#include <memory>

#include "client/credentials.h"

// Forward-declared, so that only code that creates or uses a context needs OpenSSL's headers.
namespace moldau::tls {
class Context;
}

namespace moldau::client {

struct Security {
  std::shared_ptr<tls::Context> tls;         // null for plaintext connections
  std::shared_ptr<Credentials> credentials;  // null if SASL is not used
};

using SecurityPtr = std::shared_ptr<const Security>;

}  // namespace moldau::client
