#include <openssl/err.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>

#include <array>
#include <optional>

#include "security/tls/store.h"

namespace moldau::tls {
namespace {

// A parsed PKCS#12 file and its password.
struct Pkcs12File {
  std::unique_ptr<PKCS12, Free<PKCS12_free>> file;
  std::optional<std::string> password;  // nullopt: no password, which differs from an empty password

  [[nodiscard]] const char* password_or_null() const { return password ? password->c_str() : nullptr; }
};

result<Pkcs12File, StoreError> open(ByteView bytes, std::string_view password) {
  ERR_clear_error();
  const auto* cursor = reinterpret_cast<const unsigned char*>(bytes.data());
  Pkcs12File pkcs12{.file{d2i_PKCS12(nullptr, &cursor, static_cast<long>(bytes.size()))},
                    .password = std::string(password)};
  if (!pkcs12.file) return fail(StoreError{.detail = "the file is corrupt, or not in PEM, PKCS#12 or JKS format"});
  if (PKCS12_mac_present(pkcs12.file.get()) != 1 ||
      PKCS12_verify_mac(pkcs12.file.get(), pkcs12.password_or_null(), -1) == 1)
    return pkcs12;
  if (password.empty() && PKCS12_verify_mac(pkcs12.file.get(), nullptr, 0) == 1) {
    pkcs12.password.reset();
    return pkcs12;
  }
  ERR_clear_error();
  return fail(StoreError{.kind = StoreError::Kind::wrong_store_password,
                         .detail = password.empty() ? "a password is required" : "the password is wrong"});
}

StoreError pkcs12_read_error() {
  return {.detail = "the PKCS#12 file cannot be read (" + take_openssl_error() +
                    "). If it uses legacy encryption, install OpenSSL's legacy provider, or convert it: keytool "
                    "-importkeystore -srckeystore OLD -destkeystore NEW -deststoretype PKCS12"};
}

// Runs `read`, and on failure retries with OpenSSL 3's legacy provider, which has the ciphers that old keytool and
// openssl versions used (RC2-40). The provider is unloaded on return, so that nothing else in the process uses those
// weak ciphers.
template <class Read>
bool read_with_legacy_fallback(Read read) {
  if (read()) return true;
  const std::unique_ptr<OSSL_PROVIDER, Free<OSSL_PROVIDER_unload>> legacy(OSSL_PROVIDER_try_load(nullptr, "legacy", 1));
  return legacy != nullptr && read();
}

// Java marks trusted certificates with a proprietary bag attribute.
bool is_marked_as_trusted(const PKCS12_SAFEBAG* bag) {
  const STACK_OF(X509_ATTRIBUTE)* attributes = PKCS12_SAFEBAG_get0_attrs(bag);
  for (int i = 0; i < sk_X509_ATTRIBUTE_num(attributes); ++i) {
    std::array<char, 64> oid{};
    OBJ_obj2txt(oid.data(), oid.size(), X509_ATTRIBUTE_get0_object(sk_X509_ATTRIBUTE_value(attributes, i)), 1);
    if (std::string_view(oid.data()) == "2.16.840.1.113894.746875.1.1") return true;
  }
  return false;
}

struct BagContents {
  Certificates trusted;  // marked as trusted, or a key's leaf certificate
  Certificates unmarked;
  bool has_key = false;
};

void collect_bags(const STACK_OF(PKCS12_SAFEBAG) * bags, BagContents& contents) {
  for (int i = 0; i < sk_PKCS12_SAFEBAG_num(bags); ++i) {
    const PKCS12_SAFEBAG* bag = sk_PKCS12_SAFEBAG_value(bags, i);
    const int kind = PKCS12_SAFEBAG_get_nid(bag);
    if (kind == NID_keyBag || kind == NID_pkcs8ShroudedKeyBag) contents.has_key = true;
    if (kind != NID_certBag || PKCS12_SAFEBAG_get_bag_nid(bag) != NID_x509Certificate) continue;
    CertificatePtr certificate(PKCS12_SAFEBAG_get1_cert(bag));
    if (!certificate) continue;
    const bool is_trusted = is_marked_as_trusted(bag) || PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID) != nullptr;
    (is_trusted ? contents.trusted : contents.unmarked).push_back(std::move(certificate));
  }
}

}  // namespace

KeyStoreResult read_pkcs12_key_store(ByteView bytes, const StorePasswords& passwords) {
  MOLDAU_TRY(const Pkcs12File pkcs12, open(bytes, passwords.store));
  EVP_PKEY* key = nullptr;
  X509* leaf = nullptr;
  STACK_OF(X509)* issuers = nullptr;
  if (!read_with_legacy_fallback(
          [&] { return PKCS12_parse(pkcs12.file.get(), pkcs12.password_or_null(), &key, &leaf, &issuers) == 1; }))
    return fail(pkcs12_read_error());
  KeyStore store;
  store.key.reset(key);
  if (leaf != nullptr) store.certificates.emplace_back(leaf);
  for (int i = 0; i < sk_X509_num(issuers); ++i) store.certificates.emplace_back(sk_X509_value(issuers, i));
  sk_X509_free(issuers);
  return store;
}

static bool read_bags(const Pkcs12File& pkcs12, const STACK_OF(PKCS7) * parts, BagContents& contents) {
  contents = {};
  for (int i = 0; i < sk_PKCS7_num(parts); ++i) {
    PKCS7* part = sk_PKCS7_value(parts, i);
    STACK_OF(PKCS12_SAFEBAG)* bags = PKCS7_type_is_encrypted(part)
                                         ? PKCS12_unpack_p7encdata(part, pkcs12.password_or_null(), -1)
                                         : PKCS12_unpack_p7data(part);
    if (bags == nullptr) return false;
    collect_bags(bags, contents);
    sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
  }
  return true;
}

TrustStoreResult read_pkcs12_trust_store(ByteView bytes, std::string_view password) {
  MOLDAU_TRY(const Pkcs12File pkcs12, open(bytes, password));
  STACK_OF(PKCS7)* parts = PKCS12_unpack_authsafes(pkcs12.file.get());
  if (parts == nullptr) return fail(pkcs12_read_error());
  BagContents contents;
  const bool is_readable = read_with_legacy_fallback([&] { return read_bags(pkcs12, parts, contents); });
  sk_PKCS7_pop_free(parts, PKCS7_free);
  if (!is_readable) return fail(pkcs12_read_error());
  // Only Java marks certificates as trusted. If a store has neither a private key nor marked certificates, all of its
  // certificates must be meant as trust anchors.
  if (!contents.has_key && contents.trusted.empty()) return std::move(contents.unmarked);
  return std::move(contents.trusted);
}

}  // namespace moldau::tls
