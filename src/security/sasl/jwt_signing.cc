#include "security/sasl/jwt_signing.h"

#include <openssl/bio.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

#include <memory>
#include <vector>

#include "base/assert.h"
#include "base/base64.h"
#include "security/sasl/openssl_free.h"

namespace moldau::sasl {
namespace {

using PrivateKey = std::unique_ptr<EVP_PKEY, OpensslFree<EVP_PKEY_free>>;

PrivateKey read_private_key(std::string_view pem, const std::string& passphrase) {
  const std::unique_ptr<BIO, OpensslFree<BIO_free>> text(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  if (!text) return nullptr;
  // OpenSSL uses the last argument as the passphrase. If that argument were null, OpenSSL would prompt on the terminal.
  return PrivateKey(PEM_read_bio_PrivateKey(text.get(), nullptr, nullptr, const_cast<char*>(passphrase.c_str())));
}

// Converts a DER signature to the JWS format: R and S concatenated.
Bytes der_to_jws_signature(const std::vector<unsigned char>& der, int key_bits) {
  const auto* begin = der.data();
  const std::unique_ptr<ECDSA_SIG, OpensslFree<ECDSA_SIG_free>> ecdsa_signature(
      d2i_ECDSA_SIG(nullptr, &begin, static_cast<long>(der.size())));
  MOLDAU_ASSERT(ecdsa_signature);
  const int component_bytes = (key_bits + 7) / 8;
  Bytes jws_signature(static_cast<std::size_t>(2 * component_bytes));
  auto* out = reinterpret_cast<unsigned char*>(jws_signature.data());
  MOLDAU_ASSERT(BN_bn2binpad(ECDSA_SIG_get0_r(ecdsa_signature.get()), out, component_bytes) == component_bytes);
  MOLDAU_ASSERT(BN_bn2binpad(ECDSA_SIG_get0_s(ecdsa_signature.get()), out + component_bytes, component_bytes) ==
                component_bytes);
  return jws_signature;
}

}  // namespace

result<std::string, std::string> sign_jwt(std::string_view header, std::string_view claims,
                                          const SignatureAlgorithm& algorithm, std::string_view private_key,
                                          const std::string& passphrase) {
  MOLDAU_ASSERT(algorithm.scheme != SignatureScheme::rsa_pss);  // Kafka clients do not support RSA-PSS
  const auto key = read_private_key(private_key, passphrase);
  if (!key) return fail(std::string("is not a PEM private key, or its passphrase is wrong"));
  const bool is_ecdsa = algorithm.scheme == SignatureScheme::ecdsa;
  if (EVP_PKEY_is_a(key.get(), is_ecdsa ? "EC" : "RSA") != 1)
    return fail("is not compatible with algorithm " + std::string(algorithm.name));

  std::string token = to_base64url(as_bytes(header)) + "." + to_base64url(as_bytes(claims));
  const auto* message = reinterpret_cast<const unsigned char*>(token.data());
  const std::unique_ptr<EVP_MD_CTX, OpensslFree<EVP_MD_CTX_free>> context(EVP_MD_CTX_new());
  std::size_t size = 0;
  if (!context ||
      EVP_DigestSignInit_ex(context.get(), nullptr, algorithm.digest, nullptr, nullptr, key.get(), nullptr) <= 0 ||
      EVP_DigestSign(context.get(), nullptr, &size, message, token.size()) <= 0)
    return fail(std::string("cannot be used for signing"));
  std::vector<unsigned char> signature(size);
  if (EVP_DigestSign(context.get(), signature.data(), &size, message, token.size()) <= 0)
    return fail(std::string("cannot be used for signing"));
  signature.resize(size);
  token += '.';
  token += is_ecdsa ? to_base64url(der_to_jws_signature(signature, EVP_PKEY_get_bits(key.get())))
                    : to_base64url(std::as_bytes(std::span(signature)));
  return token;
}

}  // namespace moldau::sasl
