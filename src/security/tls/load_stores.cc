#include "security/tls/load_stores.h"

#include <fmt/format.h>
#include <openssl/pem.h>

#include "base/text.h"
#include "security/tls/store.h"

namespace moldau::tls {

using runtime::task;

namespace {

std::string value_or_empty(const Settings& settings, std::string_view key) {
  const std::string* text = settings.find(key);
  return text == nullptr ? std::string() : *text;
}

// The config keys of one store: either ssl.keystore.* or ssl.truststore.*.
struct StoreConfigKeys {
  std::string_view location;
  std::string_view password;
  std::string_view certificates;  // inline PEM, instead of a file
  std::string_view type;
};
constexpr StoreConfigKeys keystore{"ssl.keystore.location", "ssl.keystore.password", "ssl.keystore.certificate.chain",
                                   "ssl.keystore.type"};
constexpr StoreConfigKeys truststore{"ssl.truststore.location", "ssl.truststore.password",
                                     "ssl.truststore.certificates", "ssl.truststore.type"};

// The store's config key and path, for error messages.
std::string store_location(const Settings& settings, const StoreConfigKeys& keys) {
  const std::string* path = settings.find(keys.location);
  if (path == nullptr || settings.find(keys.certificates) != nullptr) return settings.configured_key(keys.certificates);
  return fmt::format("{} {}", settings.configured_key(keys.location), *path);
}

std::string format_store_error(const Settings& settings, const StoreConfigKeys& keys, const StoreError& error) {
  const std::string location = store_location(settings, keys);
  if (error.kind == StoreError::Kind::wrong_store_password)
    return fmt::format("{} cannot unlock {}: {}", settings.configured_key(keys.password), location, error.detail);
  if (error.kind == StoreError::Kind::wrong_key_password)
    return fmt::format("{} cannot unlock the key in {}: {}", settings.configured_key("ssl.key.password"), location,
                       error.detail);
  return fmt::format("{}: {}", location, error.detail);
}

// Returns the contents of the store file; empty if no file is configured.
task<result<Bytes, std::string>> read_store_file(runtime::Environment& environment, const Settings& settings,
                                                 const StoreConfigKeys& keys) {
  // JKS, PKCS12 and PEM are detected from the file content, so the configured type is only validated. Any other store
  // type would require Java.
  for (const std::string& type : settings.list(keys.type))
    if (const std::string name = upper_case(type); name != "JKS" && name != "PKCS12" && name != "PEM")
      co_return fail(fmt::format(
          "{}: unsupported type {}, expected JKS, PKCS12 or PEM; convert the store with keytool -importkeystore",
          settings.configured_key(keys.type), type));
  const std::string path = value_or_empty(settings, keys.location);
  if (path.empty()) co_return Bytes{};
  auto bytes = co_await environment.files().read_external(path, max_store_bytes);
  if (!bytes)
    co_return fail(fmt::format("{}: {}. Check the path and the file permissions",
                               settings.configured_key(keys.location), bytes.error().message()));
  if (bytes->empty()) co_return fail(fmt::format("{}: the file is empty", store_location(settings, keys)));
  co_return *std::move(bytes);
}

}  // namespace

task<result<std::optional<Identity>, std::string>> load_identity(runtime::Environment& environment,
                                                                 const Settings& settings) {
  MOLDAU_CO_TRY(const Bytes bytes, co_await read_store_file(environment, settings, keystore));
  const std::string key_password = value_or_empty(settings, "ssl.key.password");
  const std::string inline_pem =
      value_or_empty(settings, "ssl.keystore.key") + value_or_empty(settings, keystore.certificates);
  if (bytes.empty() && inline_pem.empty()) co_return std::nullopt;
  const std::string password = value_or_empty(settings, keystore.password);
  KeyStoreResult store;
  // Run off the shard, because decryption can be arbitrarily slow, depending on the store's iteration count.
  co_await environment.run_off_shard([&] {
    store = inline_pem.empty() ? read_key_store(bytes, {.store = password, .key = key_password})
                               : read_pem_key_store(inline_pem, key_password);
  });
  if (!store) co_return fail(format_store_error(settings, keystore, store.error()));
  auto identity = make_identity(std::move(*store));
  if (!identity) co_return fail(fmt::format("{}: {}", store_location(settings, keystore), identity.error()));
  co_return *std::move(identity);
}

task<result<Certificates, std::string>> load_truststore(runtime::Environment& environment, const Settings& settings) {
  MOLDAU_CO_TRY(const Bytes bytes, co_await read_store_file(environment, settings, truststore));
  const std::string inline_pem = value_or_empty(settings, truststore.certificates);
  if (bytes.empty() && inline_pem.empty()) co_return Certificates{};
  const std::string password = value_or_empty(settings, truststore.password);
  TrustStoreResult trusted;
  co_await environment.run_off_shard(
      [&] { trusted = inline_pem.empty() ? read_trust_store(bytes, password) : read_pem_trust_store(inline_pem); });
  if (!trusted) co_return fail(format_store_error(settings, truststore, trusted.error()));
  if (trusted->empty())
    co_return fail(
        fmt::format("{}: the truststore contains no trusted certificates", store_location(settings, truststore)));
  co_return *std::move(trusted);
}

static std::string pem_of(auto write) {
  const BioPtr text(BIO_new(BIO_s_mem()));
  write(text.get());
  char* data = nullptr;
  const long size = BIO_get_mem_data(text.get(), &data);
  return {data, static_cast<size_t>(size)};
}

static std::string pem_of_certificates(const Certificates& certificates) {
  return pem_of([&](BIO* text) {
    for (const CertificatePtr& certificate : certificates) PEM_write_bio_X509(text, certificate.get());
  });
}

task<result<void, std::string>> inline_stores(runtime::Environment& environment, Settings::Map& configs) {
  const Settings settings(configs);
  MOLDAU_CO_TRY(std::optional<Identity> identity, co_await load_identity(environment, settings));
  MOLDAU_CO_TRY(const Certificates trusted, co_await load_truststore(environment, settings));
  std::erase_if(configs, [](const auto& config) {
    return config.first.starts_with("ssl.key") || config.first.starts_with("ssl.trust");
  });
  if (!trusted.empty()) configs["ssl.truststore.certificates"] = pem_of_certificates(trusted);
  if (identity) {
    identity->issuers.insert(identity->issuers.begin(), std::move(identity->certificate));
    configs["ssl.keystore.certificate.chain"] = pem_of_certificates(identity->issuers);
    configs["ssl.keystore.key"] = pem_of(
        [&](BIO* text) { PEM_write_bio_PrivateKey(text, identity->key.get(), nullptr, nullptr, 0, nullptr, nullptr); });
  }
  co_return result<void, std::string>{};
}

}  // namespace moldau::tls
