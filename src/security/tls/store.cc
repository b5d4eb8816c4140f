#include "security/tls/store.h"

namespace moldau::tls {
namespace {

constexpr uint32_t jks_magic = 0xFEEDFEED;
constexpr uint32_t jceks_magic = 0xCECECECE;
constexpr std::byte asn1_sequence{0x30};

enum class Format : uint8_t { pem, pkcs12, jks };

result<Format, StoreError> format_of(ByteView bytes) {
  if (as_text(bytes).contains("-----BEGIN ")) return Format::pem;
  const uint32_t magic = bytes.size() < sizeof(uint32_t) ? 0 : load_be<uint32_t>(bytes.data());
  if (magic == jks_magic) return Format::jks;
  if (magic == jceks_magic)
    return fail(StoreError{.detail = "JCEKS stores are not supported. Convert the file: keytool -importkeystore "
                                     "-srckeystore OLD -srcstoretype JCEKS -destkeystore NEW -deststoretype PKCS12"});
  if (!bytes.empty() && bytes.front() == asn1_sequence) return Format::pkcs12;
  return fail(
      StoreError{.detail = bytes.empty() ? "the file is empty" : "the file is not in PEM, PKCS#12 or JKS format"});
}

}  // namespace

KeyStoreResult read_key_store(ByteView bytes, const StorePasswords& passwords) {
  MOLDAU_TRY(const Format format, format_of(bytes));
  if (format == Format::pem) return read_pem_key_store(as_text(bytes), passwords.key);
  return format == Format::jks ? read_jks_key_store(bytes, passwords) : read_pkcs12_key_store(bytes, passwords);
}

TrustStoreResult read_trust_store(ByteView bytes, std::string_view password) {
  MOLDAU_TRY(const Format format, format_of(bytes));
  if (format == Format::pem) return read_pem_trust_store(as_text(bytes));
  return format == Format::jks ? read_jks_trust_store(bytes, password) : read_pkcs12_trust_store(bytes, password);
}

}  // namespace moldau::tls
