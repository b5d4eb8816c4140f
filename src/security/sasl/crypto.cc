#include "security/sasl/crypto.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <algorithm>

#include "base/assert.h"

namespace moldau::sasl {

static const EVP_MD* evp_digest(Digest digest) { return digest == Digest::sha256 ? EVP_sha256() : EVP_sha512(); }
static const unsigned char* as_uchar(ByteView bytes) { return reinterpret_cast<const unsigned char*>(bytes.data()); }
static unsigned char* as_uchar(Bytes& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }

size_t digest_bytes(Digest digest) { return digest == Digest::sha256 ? 32 : 64; }

Bytes hash(Digest digest, ByteView data) {
  Bytes result(digest_bytes(digest));
  const int ok = EVP_Digest(data.data(), data.size(), as_uchar(result), nullptr, evp_digest(digest), nullptr);
  MOLDAU_ASSERT(ok == 1);
  return result;
}

Bytes hmac(Digest digest, ByteView key, ByteView data) {
  Bytes result(digest_bytes(digest));
  const void* mac = HMAC(evp_digest(digest), key.data(), static_cast<int>(key.size()), as_uchar(data), data.size(),
                         as_uchar(result), nullptr);
  MOLDAU_ASSERT(mac != nullptr);
  return result;
}

Bytes pbkdf2(Digest digest, std::string_view password, ByteView salt, int32_t iterations) {
  Bytes result(digest_bytes(digest));
  const int ok = PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()), as_uchar(salt),
                                   static_cast<int>(salt.size()), iterations, evp_digest(digest),
                                   static_cast<int>(result.size()), as_uchar(result));
  MOLDAU_ASSERT(ok == 1);
  return result;
}

bool equal_in_constant_time(ByteView a, ByteView b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

Bytes secure_random(size_t count) {
  Bytes result(count);
  MOLDAU_ASSERT(RAND_bytes(as_uchar(result), static_cast<int>(count)) == 1);
  return result;
}

}  // namespace moldau::sasl
