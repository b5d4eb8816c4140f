#include "security/tls/store.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <sstream>

#include "security/tls/certificates_for_test.h"
#include "security/tls/identity.h"

namespace moldau::tls {
namespace {

using Kind = StoreError::Kind;

std::string read_testdata(const std::string& name) {
  std::ifstream file(std::string(MOLDAU_SOURCE_DIR) + "/src/security/tls/testdata/" + name);
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

template <class Result>
Kind kind_of(const Result& result) {
  EXPECT_FALSE(result.has_value());
  return result ? Kind::malformed : result.error().kind;
}

const TestCertificate root = make_certificate({.name = {{"CN", "root"}}, .is_ca = true});
const TestCertificate intermediate = make_certificate({.name = {{"CN", "middle"}}, .is_ca = true}, &root);
const TestCertificate leaf = make_certificate({.name = {{"CN", "leaf"}}}, &intermediate);

TEST(Store, reads_pem_in_any_order_and_with_the_key_encrypted) {
  const std::string text = "some words\n" + root.certificate_pem() + leaf.key_pem("secret") +
                           intermediate.certificate_pem() + leaf.certificate_pem();
  auto store = read_key_store(as_bytes(text), {.store = "", .key = "secret"});
  ASSERT_TRUE(store.has_value()) << store.error().detail;
  const auto identity = make_identity(std::move(*store));
  ASSERT_TRUE(identity.has_value()) << identity.error();
  EXPECT_EQ(X509_cmp(identity->certificate.get(), leaf.certificate.get()), 0);
  ASSERT_EQ(identity->issuers.size(), 1U);  // the root need not be sent
  EXPECT_EQ(X509_cmp(identity->issuers.front().get(), intermediate.certificate.get()), 0);
  EXPECT_EQ(kind_of(read_key_store(as_bytes(text), {.store = "", .key = "wrong"})), Kind::wrong_key_password);
  EXPECT_EQ(kind_of(read_key_store(as_bytes(text), {})), Kind::wrong_key_password);
}

TEST(Store, reads_pem_on_one_line) {
  std::string text = leaf.key_pem() + leaf.certificate_pem();
  std::ranges::replace(text, '\n', ' ');
  const auto store = read_pem_key_store(text, "");
  ASSERT_TRUE(store.has_value()) << store.error().detail;
  EXPECT_TRUE(store->key != nullptr);
  EXPECT_EQ(store->certificates.size(), 1U);
}

TEST(Store, reads_pkcs12) {
  const std::string bytes = leaf.pkcs12("secret", {intermediate, root});
  const auto store = read_key_store(as_bytes(bytes), {.store = "secret", .key = "secret"});
  ASSERT_TRUE(store.has_value()) << store.error().detail;
  EXPECT_TRUE(store->key != nullptr);
  EXPECT_EQ(store->certificates.size(), 3U);
  EXPECT_EQ(kind_of(read_key_store(as_bytes(bytes), {.store = "wrong", .key = ""})), Kind::wrong_store_password);
}

// legacy.p12 was created with `openssl pkcs12 -export -legacy`, which encrypts certificates with RC2-40.
TEST(Store, reads_legacy_pkcs12) {
  const std::string bytes = read_testdata("legacy.p12");
  const auto store = read_key_store(as_bytes(bytes), {.store = "store-secret", .key = ""});
  ASSERT_TRUE(store.has_value()) << store.error().detail;
  EXPECT_TRUE(store->key != nullptr);
  EXPECT_EQ(store->certificates.size(), 1U);
  const auto trusted = read_trust_store(as_bytes(bytes), "store-secret");
  ASSERT_TRUE(trusted.has_value()) << trusted.error().detail;
  EXPECT_EQ(trusted->size(), 1U);
  const EVP_CIPHER* old = EVP_CIPHER_fetch(nullptr, "RC2-40-CBC", nullptr);
  EXPECT_EQ(old, nullptr) << "the legacy provider must be unloaded";
}

TEST(Store, reads_jks) {
  const std::string bytes = read_testdata("keystore.jks");
  const auto store = read_key_store(as_bytes(bytes), {.store = "store-secret", .key = "key-secret"});
  ASSERT_TRUE(store.has_value()) << store.error().detail;
  ASSERT_TRUE(store->key != nullptr);
  ASSERT_EQ(store->certificates.size(), 1U);
  EXPECT_EQ(X509_check_private_key(store->certificates.front().get(), store->key.get()), 1);
  EXPECT_EQ(kind_of(read_key_store(as_bytes(bytes), {.store = "wrong", .key = "key-secret"})),
            Kind::wrong_store_password);
  EXPECT_EQ(kind_of(read_key_store(as_bytes(bytes), {.store = "store-secret", .key = "wrong"})),
            Kind::wrong_key_password);
}

size_t count_trusted(std::string_view bytes, std::string_view password) {
  const auto trusted = read_trust_store(as_bytes(bytes), password);
  EXPECT_TRUE(trusted.has_value()) << (trusted ? "" : trusted.error().detail);
  return trusted ? trusted->size() : 0;
}

TEST(TrustStore, trusts_the_same_certificates_as_java) {
  EXPECT_EQ(count_trusted(read_testdata("truststore.jks"), "store-secret"), 1U);
  EXPECT_EQ(count_trusted(read_testdata("truststore.p12"), "store-secret"), 2U);
  EXPECT_EQ(count_trusted(root.certificate_pem() + leaf.key_pem("unknown") + intermediate.certificate_pem(), ""), 2U);
  // The issuers in a private key's chain are not trusted.
  EXPECT_EQ(count_trusted(leaf.pkcs12("secret", {intermediate, root}), "secret"), 1U);
  EXPECT_EQ(count_trusted(read_testdata("keystore.jks"), "store-secret"), 1U);
  EXPECT_EQ(kind_of(read_trust_store(as_bytes(read_testdata("truststore.p12")), "wrong")), Kind::wrong_store_password);
}

TEST(Store, rejects_truncated_and_unrelated_files) {
  EXPECT_EQ(kind_of(read_key_store({}, {})), Kind::malformed);
  EXPECT_EQ(kind_of(read_key_store(as_bytes("process.roles=broker"), {})), Kind::malformed);
  for (const std::string& contents : {read_testdata("keystore.jks"), leaf.pkcs12("", {})})
    for (size_t size = 0; size < contents.size(); size += 7)
      EXPECT_FALSE(read_key_store(as_bytes(contents).first(size), {}).has_value()) << size;
}

TEST(Identity, reports_missing_mismatched_and_expired_entries) {
  const auto error_for = [](const std::string& text) {
    auto store = read_pem_key_store(text, "");
    EXPECT_TRUE(store.has_value());
    const auto identity = make_identity(std::move(*store));
    return identity ? std::string() : identity.error();
  };
  EXPECT_EQ(error_for(leaf.key_pem() + leaf.certificate_pem()), "");
  EXPECT_EQ(error_for(leaf.certificate_pem()),
            "the keystore contains no private key; append the key, or use a file with both key and certificate");
  EXPECT_EQ(error_for(leaf.key_pem()),
            "the keystore contains a private key but no certificate; append the certificate chain");
  EXPECT_TRUE(error_for(leaf.key_pem() + root.certificate_pem()).contains("does not match"));
  const TestCertificate old =
      make_certificate({.name = {{"CN", "old"}}, .valid_from_s = -2 * 86400, .valid_to_s = -86400}, &root);
  EXPECT_TRUE(error_for(old.key_pem() + old.certificate_pem()).starts_with("the certificate expired on 2"));
}

}  // namespace
}  // namespace moldau::tls
