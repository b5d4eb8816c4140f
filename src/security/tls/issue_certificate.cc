#include "security/tls/issue_certificate.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <memory>
#include <span>

#include "base/assert.h"
#include "security/tls/openssl.h"

namespace moldau::tls {

namespace {

constexpr long seconds_per_day = 86400;

BioPtr memory_bio(const std::string& text) {
  return BioPtr(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

template <class Write>
std::string as_pem(Write write) {
  const BioPtr bio(BIO_new(BIO_s_mem()));
  MOLDAU_ASSERT(write(bio.get()) == 1);
  char* data = nullptr;
  const long size = BIO_get_mem_data(bio.get(), &data);
  return {data, static_cast<size_t>(size)};
}

void add_extension(X509* certificate, X509* issuer, int nid, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  const std::unique_ptr<X509_EXTENSION, Free<X509_EXTENSION_free>> extension(
      X509V3_EXT_conf_nid(nullptr, &context, nid, value.c_str()));
  MOLDAU_ASSERT_MSG(extension != nullptr, "malformed certificate extension value");
  MOLDAU_ASSERT(X509_add_ext(certificate, extension.get(), -1) == 1);
}

// Formats `hosts` as a subjectAltName value, such as "DNS:a.example,IP:10.0.0.1".
std::string alternative_names(const std::vector<std::string>& hosts) {
  std::string text;
  for (const std::string& host : hosts) {
    const std::unique_ptr<ASN1_OCTET_STRING, Free<ASN1_OCTET_STRING_free>> address(a2i_IPADDRESS(host.c_str()));
    text += (text.empty() ? "" : ",") + std::string(address != nullptr ? "IP:" : "DNS:") + host;
  }
  return text;
}

struct Signer {
  EVP_PKEY* key;
  X509* certificate;
};

// Generates a key and a certificate. If `signer` is null, the certificate is a self-signed CA.
IssuedCertificate issue(const CertificateOptions& options, const Signer* signer) {
  const KeyPtr key(EVP_EC_gen("P-256"));
  const CertificatePtr certificate(X509_new());
  MOLDAU_ASSERT(key != nullptr && certificate != nullptr);
  X509_set_version(certificate.get(), X509_VERSION_3);
  uint64_t serial = 0;
  MOLDAU_ASSERT(RAND_bytes(reinterpret_cast<unsigned char*>(&serial), sizeof serial) == 1);
  ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate.get()), serial >> 1);
  X509_gmtime_adj(X509_getm_notBefore(certificate.get()), -seconds_per_day);  // allow for clock skew
  X509_gmtime_adj(X509_getm_notAfter(certificate.get()), options.validity_days * seconds_per_day);
  const auto add_to_name = [&](const char* field, const std::string& text) {
    X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate.get()), field, MBSTRING_UTF8,
                               reinterpret_cast<const unsigned char*>(text.c_str()), -1, -1, 0);
  };
  if (!options.organizational_unit.empty()) add_to_name("OU", options.organizational_unit);
  add_to_name("CN", options.common_name);
  X509* const issuer = signer == nullptr ? certificate.get() : signer->certificate;
  X509_set_issuer_name(certificate.get(), X509_get_subject_name(issuer));
  X509_set_pubkey(certificate.get(), key.get());
  // RFC 5280 requires key identifiers, and Python since 3.13 rejects certificates without them.
  add_extension(certificate.get(), issuer, NID_subject_key_identifier, "hash");
  if (signer == nullptr) {
    add_extension(certificate.get(), issuer, NID_basic_constraints, "critical,CA:TRUE");
    add_extension(certificate.get(), issuer, NID_key_usage, "critical,keyCertSign,cRLSign");
  } else {
    if (X509_get0_subject_key_id(issuer) != nullptr)
      add_extension(certificate.get(), issuer, NID_authority_key_identifier, "keyid");
    add_extension(certificate.get(), issuer, NID_basic_constraints, "critical,CA:FALSE");
    add_extension(certificate.get(), issuer, NID_ext_key_usage, "serverAuth,clientAuth");
    add_extension(certificate.get(), issuer, NID_subject_alt_name, alternative_names(options.hosts));
  }
  EVP_PKEY* const signing_key = signer == nullptr ? key.get() : signer->key;
  // Ed25519 takes no separate digest.
  const EVP_MD* const digest = EVP_PKEY_get_id(signing_key) == EVP_PKEY_ED25519 ? nullptr : EVP_sha256();
  MOLDAU_ASSERT(X509_sign(certificate.get(), signing_key, digest) > 0);
  return {.key = as_pem([&](BIO* bio) {
            return PEM_write_bio_PKCS8PrivateKey(bio, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
          }),
          .certificate = as_pem([&](BIO* bio) { return PEM_write_bio_X509(bio, certificate.get()); })};
}

}  // namespace

IssuedCertificate issue_root_ca(const CertificateOptions& options) { return issue(options, nullptr); }

result<IssuedCertificate, std::string> issue_certificate(const CertificateOptions& options,
                                                         const IssuedCertificate& ca) {
  char no_password[] = "";  // otherwise OpenSSL prompts on the terminal
  const KeyPtr key(PEM_read_bio_PrivateKey(memory_bio(ca.key).get(), nullptr, nullptr, no_password));
  const CertificatePtr certificate(PEM_read_bio_X509(memory_bio(ca.certificate).get(), nullptr, nullptr, nullptr));
  if (certificate == nullptr) return fail(std::string("the CA certificate is not valid PEM"));
  if (key == nullptr) return fail(std::string("the CA key is not valid PEM, or is encrypted"));
  if (X509_check_private_key(certificate.get(), key.get()) != 1)
    return fail(std::string("the CA key does not match the CA certificate"));
  const Signer signer{key.get(), certificate.get()};
  return issue(options, &signer);
}

// Formats an IP address, such as "10.0.0.1" or "fe80:0:0:0:0:0:0:1".
static std::string address_text(std::span<const unsigned char> bytes) {
  if (bytes.size() == 4) return fmt::format("{}", fmt::join(bytes, "."));
  std::string text;
  for (size_t i = 0; i + 1 < bytes.size(); i += 2)
    text += fmt::format("{}{:x}", i == 0 ? "" : ":", bytes[i] << 8 | bytes[i + 1]);
  return text;
}

std::vector<std::string> hosts_of(const std::string& text) {
  std::vector<std::string> hosts;
  const CertificatePtr certificate(PEM_read_bio_X509(memory_bio(text).get(), nullptr, nullptr, nullptr));
  if (certificate == nullptr) return hosts;
  const std::unique_ptr<GENERAL_NAMES, Free<GENERAL_NAMES_free>> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate.get(), NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME& name = *sk_GENERAL_NAME_value(names.get(), i);
    if (name.type != GEN_IPADD && name.type != GEN_DNS) continue;
    const ASN1_STRING& value = name.type == GEN_IPADD ? *name.d.iPAddress : *name.d.dNSName;
    const unsigned char* const bytes = ASN1_STRING_get0_data(&value);
    const int size = ASN1_STRING_length(&value);
    if (name.type == GEN_DNS) hosts.emplace_back(reinterpret_cast<const char*>(bytes), size);
    if (name.type == GEN_IPADD) hosts.push_back(address_text({bytes, static_cast<size_t>(size)}));
  }
  return hosts;
}

}  // namespace moldau::tls
