// SHA-256 in hex. The vectors contain long keys and values only as hashes.
#pragma once

#include <openssl/evp.h>

#include <string>

#include "base/bytes.h"

namespace moldau::vectors {

[[nodiscard]] inline std::string sha256_hex(ByteView bytes) {
  Bytes digest(32);
  EVP_Digest(bytes.data(), bytes.size(), reinterpret_cast<unsigned char*>(digest.data()), nullptr, EVP_sha256(),
             nullptr);
  return to_hex(digest);
}

}  // namespace moldau::vectors
