// The few functions of OpenSSL's libcrypto that the mechanisms share. A failure of libcrypto itself is an assertion.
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

// Takes the same time whatever differs, except for the lengths.
[[nodiscard]] bool equal_in_constant_time(ByteView a, ByteView b);

// Fit for secrets.
[[nodiscard]] Bytes secure_random(size_t count);

}  // namespace moldau::sasl
