// Wrappers for the OpenSSL libcrypto functions that the SASL mechanisms share. A libcrypto failure triggers an
// assertion.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace moldau::sasl {

enum class Digest : uint8_t { sha256, sha512 };

[[nodiscard]] size_t digest_bytes(Digest digest);
[[nodiscard]] Bytes hash(Digest digest, ByteView data);
[[nodiscard]] Bytes hmac(Digest digest, ByteView key, ByteView data);
[[nodiscard]] Bytes pbkdf2(Digest digest, std::string_view password, ByteView salt, int32_t iterations);

// The running time depends only on the lengths, not on the contents.
[[nodiscard]] bool equal_in_constant_time(ByteView a, ByteView b);

// Returns `count` cryptographically secure random bytes.
[[nodiscard]] Bytes secure_random(size_t count);

}  // namespace moldau::sasl
