// Test support: fast generation of certificates and keys.
#pragma once

#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string>
#include <vector>

#include "security/tls/openssl.h"

namespace moldau::tls {

struct TestCertificate {
  std::shared_ptr<EVP_PKEY> key;
  std::shared_ptr<X509> certificate;

  [[nodiscard]] std::string key_pem(const std::string& password = {}) const;
  [[nodiscard]] std::string certificate_pem() const;
  [[nodiscard]] std::string pkcs12(const std::string& password, const std::vector<TestCertificate>& issuers = {}) const;
};

struct CertificateRequest {
  // The subject's attributes, such as {"CN", "localhost"}, most significant RDN first. A leading '+', as in {"+OU",
  // "x"}, adds the attribute to the previous RDN.
  std::vector<std::pair<std::string, std::string>> name;
  std::string alternative_names;  // "DNS:localhost,IP:127.0.0.1"
  bool is_ca = false;
  int64_t valid_from_s = -86400;  // relative to now
  int64_t valid_to_s = 86400;
  std::vector<std::pair<int, std::string>> extensions = {};  // {NID_ext_key_usage, "clientAuth"}
};

inline std::string bio_contents(BIO* bio) {
  char* data = nullptr;
  const long size = BIO_get_mem_data(bio, &data);
  return {data, static_cast<size_t>(size)};
}

inline std::string TestCertificate::key_pem(const std::string& password) const {
  const BioPtr bio(BIO_new(BIO_s_mem()));
  PEM_write_bio_PKCS8PrivateKey(bio.get(), key.get(), password.empty() ? nullptr : EVP_aes_256_cbc(),
                                password.empty() ? nullptr : password.data(), static_cast<int>(password.size()),
                                nullptr, nullptr);
  return bio_contents(bio.get());
}

inline std::string TestCertificate::certificate_pem() const {
  const BioPtr bio(BIO_new(BIO_s_mem()));
  PEM_write_bio_X509(bio.get(), certificate.get());
  return bio_contents(bio.get());
}

inline std::string TestCertificate::pkcs12(const std::string& password,
                                           const std::vector<TestCertificate>& issuers) const {
  STACK_OF(X509)* issuer_stack = sk_X509_new_null();
  for (const TestCertificate& issuer : issuers) sk_X509_push(issuer_stack, issuer.certificate.get());
  PKCS12* store = PKCS12_create(password.c_str(), "alias", key.get(), certificate.get(), issuer_stack, 0, 0, 1, 1, 0);
  const BioPtr bio(BIO_new(BIO_s_mem()));
  i2d_PKCS12_bio(bio.get(), store);
  PKCS12_free(store);
  sk_X509_free(issuer_stack);
  return bio_contents(bio.get());
}

inline void add_extension(X509* certificate, X509* issuer, int nid, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  X509_EXTENSION* extension = X509V3_EXT_conf_nid(nullptr, &context, nid, value.c_str());
  X509_add_ext(certificate, extension, -1);
  X509_EXTENSION_free(extension);
}

// Without an issuer, the certificate is self-signed.
inline TestCertificate make_certificate(const CertificateRequest& request, const TestCertificate* issuer = nullptr) {
  static long last_serial = 0;
  TestCertificate generated{.key = {EVP_EC_gen("P-256"), EVP_PKEY_free}, .certificate = {X509_new(), X509_free}};
  X509* const certificate = generated.certificate.get();
  X509_set_version(certificate, 2);
  ASN1_INTEGER_set(X509_get_serialNumber(certificate), ++last_serial);
  X509_gmtime_adj(X509_getm_notBefore(certificate), request.valid_from_s);
  X509_gmtime_adj(X509_getm_notAfter(certificate), request.valid_to_s);
  for (const auto& [type, value] : request.name) {
    const bool joins_previous_rdn = type.starts_with('+');
    X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), type.c_str() + (joins_previous_rdn ? 1 : 0),
                               MBSTRING_UTF8, reinterpret_cast<const unsigned char*>(value.c_str()), -1, -1,
                               joins_previous_rdn ? -1 : 0);
  }
  X509* const signer = issuer == nullptr ? certificate : issuer->certificate.get();
  X509_set_issuer_name(certificate, X509_get_subject_name(signer));
  X509_set_pubkey(certificate, generated.key.get());
  if (request.is_ca) add_extension(certificate, signer, NID_basic_constraints, "critical,CA:TRUE");
  if (!request.alternative_names.empty())
    add_extension(certificate, signer, NID_subject_alt_name, request.alternative_names);
  for (const auto& [nid, value] : request.extensions) add_extension(certificate, signer, nid, value);
  X509_sign(certificate, issuer == nullptr ? generated.key.get() : issuer->key.get(), EVP_sha256());
  return generated;
}

}  // namespace moldau::tls
