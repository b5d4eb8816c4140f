#include "security/tls/context.h"

#include <fmt/format.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/crc32c.h"
#include "runtime/address_bytes.h"
#include "security/tls/load_stores.h"
#include "security/tls/verify_chain.h"

namespace moldau::tls {

using runtime::task;

static int64_t expiry_s(const X509& certificate) {
  const std::unique_ptr<ASN1_TIME, Free<ASN1_TIME_free>> epoch(ASN1_TIME_set(nullptr, 0));
  int days = 0;
  int seconds = 0;
  MOLDAU_ASSERT(ASN1_TIME_diff(&days, &seconds, epoch.get(), X509_get0_notAfter(&certificate)) == 1);
  return int64_t{days} * 86400 + seconds;
}

static std::optional<int64_t> earliest_expiry_s(SSL_CTX& context) {
  const X509* const leaf = SSL_CTX_get0_certificate(&context);
  if (leaf == nullptr) return std::nullopt;
  int64_t earliest_s = expiry_s(*leaf);
  STACK_OF(X509)* issuers = nullptr;
  // NOLINTNEXTLINE(bugprone-multi-level-implicit-pointer-conversion): inside OpenSSL's macro
  SSL_CTX_get0_chain_certs(&context, &issuers);
  for (int i = 0; i < sk_X509_num(issuers); ++i)
    earliest_s = std::min(earliest_s, expiry_s(*sk_X509_value(issuers, i)));
  return earliest_s;
}

task<Context::Checksums> Context::compute_store_checksums(runtime::FileSystem& files, const Settings& settings) {
  Checksums checksums{};
  size_t i = 0;
  for (const std::string_view key : {"ssl.keystore.location", "ssl.truststore.location"}) {
    uint32_t& checksum = checksums[i++];
    const std::string* path = settings.find(key);
    if (path == nullptr) continue;
    if (const auto bytes = co_await files.read_external(*path, max_store_bytes)) checksum = crc32c(*bytes);
  }
  co_return checksums;
}

bool Context::matches_host(const std::string& host) const {
  const std::shared_ptr<const LoadedContext> loaded = loaded_.load();
  X509* const leaf = loaded == nullptr ? nullptr : SSL_CTX_get0_certificate(loaded->context.get());
  if (leaf == nullptr) return true;
  return runtime::address_bytes(host).empty() ? X509_check_host(leaf, host.data(), host.size(), 0, nullptr) == 1
                                              : X509_check_ip_asc(leaf, host.c_str(), 0) == 1;
}

std::optional<int64_t> Context::expires_s() const {
  const std::shared_ptr<const LoadedContext> loaded = loaded_.load();
  return loaded == nullptr ? std::nullopt : loaded->expires_s;
}

std::shared_ptr<Context> Context::make_client_context() const {
  const std::shared_ptr<const LoadedContext> listener = loaded_.load();
  LoadedContext loaded{.context = SslContextPtr(SSL_CTX_new(TLS_client_method()), SSL_CTX_free),
                       .verifies_hostname = listener->verifies_hostname,
                       .listener = listener->context};
  SSL_CTX_set1_cert_store(loaded.context.get(), SSL_CTX_get_cert_store(listener->context.get()));
  SSL_CTX_set_verify(loaded.context.get(), SSL_VERIFY_PEER, nullptr);
  configure_chain_verification(*loaded.context, SSL_CTX_get0_certificate(listener->context.get()));
  auto context = std::make_shared<Context>(Side::client);
  context->loaded_.store(std::make_shared<const LoadedContext>(std::move(loaded)));
  return context;
}

task<bool> Context::is_up_to_date(runtime::FileSystem& files, const Settings& settings) const {
  if (settings != settings_) co_return false;
  co_return co_await compute_store_checksums(files, settings) == checksums_;
}

task<result<void, std::string>> Context::load(runtime::Environment& environment, Settings settings) {
  // Compute the checksums first, so that a file that changes during the load is reloaded later.
  const Checksums checksums = co_await compute_store_checksums(environment.files(), settings);
  const std::string_view algorithm_key = "ssl.endpoint.identification.algorithm";
  LoadedContext loaded;
  loaded.verifies_hostname = !settings.is_explicitly_empty(algorithm_key);
  if (const std::string* algorithm = settings.find(algorithm_key);
      algorithm != nullptr && *algorithm != "https" && *algorithm != "HTTPS")
    co_return fail(
        fmt::format("{}: {} is neither https nor empty", settings.configured_key(algorithm_key), *algorithm));
  MOLDAU_CO_TRY(loaded.context, co_await make_ssl_context(environment, settings, side_));
  loaded.expires_s = earliest_expiry_s(*loaded.context);
  settings_ = std::move(settings);
  checksums_ = checksums;
  loaded_.store(std::make_shared<const LoadedContext>(std::move(loaded)));
  co_return result<void, std::string>{};
}

std::unique_ptr<Connection> Context::wrap(std::unique_ptr<runtime::Connection> connection,
                                          const std::string& server_name) const {
  const std::shared_ptr<const LoadedContext> loaded = loaded_.load();
  MOLDAU_ASSERT_MSG(loaded != nullptr, "a TLS context was used before its certificates were loaded");
  SslPtr ssl(SSL_new(loaded->context.get()));
  MOLDAU_ASSERT(ssl != nullptr);
  if (side_ == Side::server) {
    SSL_set_accept_state(ssl.get());
  } else {
    SSL_set_connect_state(ssl.get());
    if (runtime::address_bytes(server_name).empty()) {
      SSL_set_tlsext_host_name(ssl.get(), server_name.c_str());
      if (loaded->verifies_hostname) SSL_set1_host(ssl.get(), server_name.c_str());
    } else if (loaded->verifies_hostname) {
      // Strip the IPv6 zone id, as in fe80::1%eth0, because certificates do not include it.
      const std::string address = server_name.substr(0, server_name.find('%'));
      if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl.get()), address.c_str()) != 1)
        SSL_set1_host(ssl.get(), address.c_str());  // fail closed: no certificate will match
    }
  }
  return std::make_unique<Connection>(std::move(connection), std::move(ssl));
}

}  // namespace moldau::tls
