#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <cctype>

#include "security/tls/store.h"

namespace moldau::tls {
namespace {

constexpr std::string_view begin_marker = "-----BEGIN ";
constexpr std::string_view end_marker = "-----END ";
constexpr std::string_view dashes = "-----";
constexpr size_t line_length = 64;

struct Block {
  std::string_view label;  // such as "CERTIFICATE"
  std::string_view body;
};

// Finds the next PEM block at or after `position`, and advances `position` past that block. Text between blocks is
// ignored.
bool next_block(std::string_view text, size_t& position, Block& block) {
  const size_t begin = text.find(begin_marker, position);
  if (begin == std::string_view::npos) return false;
  const size_t label = begin + begin_marker.size();
  const size_t label_end = text.find(dashes, label);
  if (label_end == std::string_view::npos) return false;
  const size_t body = label_end + dashes.size();
  const size_t body_end = text.find(end_marker, body);
  if (body_end == std::string_view::npos) return false;
  block = {text.substr(label, label_end - label), text.substr(body, body_end - body)};
  position = body_end + end_marker.size();
  return true;
}

// Rewraps a block to the line length that OpenSSL expects. A body with headers (a legacy encrypted key) keeps its line
// breaks.
std::string rewrap(const Block& block) {
  std::string text = std::string(begin_marker) + std::string(block.label) + std::string(dashes) + "\n";
  if (block.body.contains(':')) {
    text += block.body.substr(block.body.find_first_not_of("\r\n "));
  } else {
    size_t column = 0;
    for (const char c : block.body) {
      if (std::isspace(static_cast<unsigned char>(c)) != 0) continue;
      text += c;
      if (++column % line_length == 0) text += '\n';
    }
    if (column % line_length != 0) text += '\n';
  }
  return text + std::string(end_marker) + std::string(block.label) + std::string(dashes) + "\n";
}

int password_callback(char* into, int size, int /*for_writing*/, void* password) {
  const auto& secret = *static_cast<const std::string_view*>(password);
  const size_t length = std::min(secret.size(), static_cast<size_t>(size));
  std::copy_n(secret.begin(), length, into);
  return static_cast<int>(length);
}

bool is_certificate(const Block& block) {
  return block.label == "CERTIFICATE" || block.label == "TRUSTED CERTIFICATE" || block.label == "X509 CERTIFICATE";
}

result<CertificatePtr, StoreError> read_certificate(const Block& block) {
  const std::string text = rewrap(block);
  const BioPtr bio(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
  ERR_clear_error();
  CertificatePtr certificate(PEM_read_bio_X509_AUX(bio.get(), nullptr, nullptr, nullptr));
  if (!certificate) return fail(StoreError{.detail = "a certificate cannot be parsed: " + take_openssl_error()});
  return certificate;
}

result<KeyPtr, StoreError> read_key(const Block& block, std::string_view password) {
  const std::string text = rewrap(block);
  const BioPtr bio(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
  ERR_clear_error();
  KeyPtr key(PEM_read_bio_PrivateKey(bio.get(), nullptr, password_callback, &password));
  if (key) return key;
  const std::string reason = take_openssl_error();
  if (!block.label.contains("ENCRYPTED") && !block.body.contains("ENCRYPTED"))
    return fail(StoreError{.detail = "the private key cannot be parsed: " + reason});
  return fail(
      StoreError{.kind = StoreError::Kind::wrong_key_password,
                 .detail = password.empty() ? "the private key is encrypted" : "the private key cannot be decrypted"});
}

}  // namespace

KeyStoreResult read_pem_key_store(std::string_view text, std::string_view key_password) {
  KeyStore store;
  Block block;
  for (size_t position = 0; next_block(text, position, block);) {
    if (is_certificate(block)) {
      MOLDAU_TRY(CertificatePtr certificate, read_certificate(block));
      store.certificates.push_back(std::move(certificate));
    } else if (block.label.ends_with("PRIVATE KEY")) {
      if (store.key)
        return fail(StoreError{.detail = "the keystore contains more than one private key; remove all but one"});
      MOLDAU_TRY(store.key, read_key(block, key_password));
    }
  }
  if (!store.key && store.certificates.empty())
    return fail(StoreError{.detail = "the keystore contains neither a certificate nor a private key"});
  return store;
}

TrustStoreResult read_pem_trust_store(std::string_view text) {
  Certificates trusted;
  Block block;
  for (size_t position = 0; next_block(text, position, block);) {
    if (!is_certificate(block)) continue;
    MOLDAU_TRY(CertificatePtr certificate, read_certificate(block));
    trusted.push_back(std::move(certificate));
  }
  return trusted;
}

}  // namespace moldau::tls
