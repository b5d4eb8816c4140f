// Reads the Java KeyStore (JKS) format. All integers are big-endian, and the number after each field is its size in
// bytes:
//
//   magic 4 | version 4 | count 4 | entries | SHA-1 of (password, "Mighty Aphrodite", everything before)
//   key entry:         tag (=1) 4 | alias text | time 8 | size 4 | encrypted key | count 4 | certificates
//   trusted entry:     tag (=2) 4 | alias text | time 8 | certificate
//   certificate:       type text (version 2 only) | size 4 | DER
//   text:              size 2 | bytes
//
// A key is a PKCS#8 EncryptedPrivateKeyInfo whose data is a 20-byte salt, the key XORed with a keystream, and the SHA-1
// of (password, key). Each keystream block is the SHA-1 of (password, previous block), starting from the salt.
// Passwords are encoded as UTF-16.
#include <openssl/err.h>
#include <openssl/sha.h>
#include <openssl/x509.h>

#include <algorithm>
#include <array>

#include "security/tls/store.h"

namespace moldau::tls {
namespace {

using Digest = std::array<std::byte, SHA_DIGEST_LENGTH>;
constexpr size_t digest_size = SHA_DIGEST_LENGTH;
constexpr uint32_t private_key_entry = 1;
constexpr uint32_t trusted_entry = 2;

Digest sha1(std::initializer_list<ByteView> parts) {
  const std::unique_ptr<EVP_MD_CTX, Free<EVP_MD_CTX_free>> context(EVP_MD_CTX_new());
  EVP_DigestInit_ex(context.get(), EVP_sha1(), nullptr);
  for (const ByteView part : parts) EVP_DigestUpdate(context.get(), part.data(), part.size());
  Digest digest;
  EVP_DigestFinal_ex(context.get(), reinterpret_cast<unsigned char*>(digest.data()), nullptr);
  return digest;
}

Bytes utf16(std::string_view password) {
  Bytes wide;
  for (size_t i = 0; i < password.size();) {
    const auto lead = static_cast<unsigned char>(password[i]);
    const size_t length = lead < 0x80 ? 1 : lead < 0xE0 ? 2 : lead < 0xF0 ? 3 : 4;
    uint32_t code = length == 1 ? lead : lead & (0x7FU >> length);
    for (size_t j = 1; j < length && i + j < password.size(); ++j)
      code = code << 6 | (static_cast<unsigned char>(password[i + j]) & 0x3FU);
    i += length;
    const auto add = [&wide](uint32_t unit) {
      wide.push_back(static_cast<std::byte>(unit >> 8));
      wide.push_back(static_cast<std::byte>(unit));
    };
    if (code >= 0x10000) {
      add(0xD800 + ((code - 0x10000) >> 10));
      add(0xDC00 + ((code - 0x10000) & 0x3FF));
    } else {
      add(code);
    }
  }
  return wide;
}

// A sequential reader. After a read past the end of the input, every read returns empty or 0.
class JksReader {
 public:
  explicit JksReader(ByteView bytes) : rest_(bytes) {}
  [[nodiscard]] bool failed() const { return failed_; }
  ByteView read_bytes(uint64_t size) {
    if (size > rest_.size()) {
      failed_ = true;
      rest_ = {};
      return {};
    }
    const ByteView bytes = rest_.first(size);
    rest_ = rest_.subspan(size);
    return bytes;
  }
  uint32_t read_uint32() {
    const ByteView bytes = read_bytes(sizeof(uint32_t));
    return bytes.empty() ? 0 : load_be<uint32_t>(bytes.data());
  }
  ByteView read_string() {
    const ByteView size = read_bytes(sizeof(uint16_t));
    return size.empty() ? size : read_bytes(load_be<uint16_t>(size.data()));
  }

 private:
  ByteView rest_;
  bool failed_ = false;
};

CertificatePtr read_certificate(JksReader& reader, uint32_t version) {
  if (version >= 2) reader.read_string();
  const ByteView der = reader.read_bytes(reader.read_uint32());
  const auto* cursor = reinterpret_cast<const unsigned char*>(der.data());
  return CertificatePtr(d2i_X509(nullptr, &cursor, static_cast<long>(der.size())));
}

// Decrypts a private key. Returns null if the password is wrong or the data is corrupt.
KeyPtr decrypt_key(ByteView bytes, ByteView password) {
  const auto* cursor = reinterpret_cast<const unsigned char*>(bytes.data());
  const std::unique_ptr<X509_SIG, Free<X509_SIG_free>> envelope(
      d2i_X509_SIG(nullptr, &cursor, static_cast<long>(bytes.size())));
  if (!envelope) return nullptr;
  const ASN1_OCTET_STRING* octets = nullptr;
  X509_SIG_get0(envelope.get(), nullptr, &octets);
  const ByteView data(reinterpret_cast<const std::byte*>(ASN1_STRING_get0_data(octets)),
                      static_cast<size_t>(ASN1_STRING_length(octets)));
  if (data.size() <= 2 * digest_size) return nullptr;
  Bytes key = to_bytes(data.subspan(digest_size, data.size() - 2 * digest_size));
  Digest keystream;
  std::copy_n(data.begin(), digest_size, keystream.begin());
  for (size_t i = 0; i < key.size(); ++i) {
    if (i % digest_size == 0) keystream = sha1({password, keystream});
    key[i] ^= keystream[i % digest_size];
  }
  KeyPtr decrypted;
  if (equal(sha1({password, key}), data.last(digest_size))) {
    const auto* key_cursor = reinterpret_cast<const unsigned char*>(key.data());
    decrypted.reset(d2i_AutoPrivateKey(nullptr, &key_cursor, static_cast<long>(key.size())));
  }
  OPENSSL_cleanse(key.data(), key.size());
  return decrypted;
}

struct Entry {
  ByteView encrypted_key;  // empty for a trusted certificate entry
  Certificates certificates;
};

result<std::vector<Entry>, StoreError> read_entries(ByteView bytes, std::string_view password) {
  const StoreError corrupt{.detail = "the JKS file is corrupt"};
  if (bytes.size() < digest_size) return fail(corrupt);
  const ByteView content = bytes.first(bytes.size() - digest_size);
  // Like Java, skip the integrity check if there is no password.
  if (!password.empty() &&
      !equal(sha1({utf16(password), as_bytes("Mighty Aphrodite"), content}), bytes.last(digest_size)))
    return fail(StoreError{.kind = StoreError::Kind::wrong_store_password,
                           .detail = "the password is wrong, or the file is corrupt"});
  JksReader reader(content);
  reader.read_uint32();  // magic
  const uint32_t version = reader.read_uint32();
  std::vector<Entry> entries;
  for (uint32_t entries_left = reader.read_uint32(); entries_left > 0 && !reader.failed(); --entries_left) {
    const uint32_t kind = reader.read_uint32();
    reader.read_string();
    reader.read_bytes(sizeof(int64_t));
    if (kind != private_key_entry && kind != trusted_entry) return fail(corrupt);
    Entry& entry = entries.emplace_back();
    if (kind == private_key_entry) entry.encrypted_key = reader.read_bytes(reader.read_uint32());
    for (uint32_t certificates_left = kind == trusted_entry ? 1 : reader.read_uint32();
         certificates_left > 0 && !reader.failed(); --certificates_left) {
      entry.certificates.push_back(read_certificate(reader, version));
      if (!entry.certificates.back()) return fail(corrupt);
    }
    if (entry.encrypted_key.empty() && entry.certificates.empty()) return fail(corrupt);
  }
  if (reader.failed()) return fail(corrupt);
  return entries;
}

}  // namespace

KeyStoreResult read_jks_key_store(ByteView bytes, const StorePasswords& passwords) {
  MOLDAU_TRY(std::vector<Entry> entries, read_entries(bytes, passwords.store));
  KeyStore store;
  const auto found = std::ranges::find_if(entries, [](const Entry& entry) { return !entry.encrypted_key.empty(); });
  if (found == entries.end()) {
    for (Entry& entry : entries) store.certificates.push_back(std::move(entry.certificates.front()));
    return store;
  }
  store.key = decrypt_key(found->encrypted_key, utf16(passwords.key.empty() ? passwords.store : passwords.key));
  if (!store.key)
    return fail(
        StoreError{.kind = StoreError::Kind::wrong_key_password, .detail = "the private key cannot be decrypted"});
  store.certificates = std::move(found->certificates);
  return store;
}

TrustStoreResult read_jks_trust_store(ByteView bytes, std::string_view password) {
  MOLDAU_TRY(std::vector<Entry> entries, read_entries(bytes, password));
  Certificates trusted;
  for (Entry& entry : entries)
    if (!entry.certificates.empty()) trusted.push_back(std::move(entry.certificates.front()));
  return trusted;
}

}  // namespace moldau::tls
