// Feeds arbitrary keystores and truststores to the JKS and PEM readers. A JKS file gets a valid digest first, so that
// the fuzzer reaches its entries. PKCS#12 is left out: OpenSSL parses it, and the file chooses how long that takes.
#include <openssl/sha.h>

#include "security/tls/store.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace moldau;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  (void)tls::read_pem_key_store(input, "");
  (void)tls::read_pem_trust_store(input);
  constexpr std::string_view password = "store-secret";
  std::string digested;
  for (const char letter : password) digested += {'\0', letter};
  std::string store(input.substr(0, size - std::min<size_t>(size, SHA_DIGEST_LENGTH)));
  digested += "Mighty Aphrodite" + store;
  const size_t digest_at = store.size();
  store.resize(digest_at + SHA_DIGEST_LENGTH);
  SHA1(reinterpret_cast<const unsigned char*>(digested.data()), digested.size(),
       reinterpret_cast<unsigned char*>(&store[digest_at]));
  (void)tls::read_jks_key_store(as_bytes(store), {password, "key-secret"});
  (void)tls::read_jks_trust_store(as_bytes(store), password);
  return 0;
}
