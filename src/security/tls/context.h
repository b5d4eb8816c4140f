// Context: the TLS configuration shared by a listener's connections, or by connections to one kind of server:
// certificates, trusted CAs, protocol versions and cipher suites.
//
// Any shard may wrap connections while shard 0 reloads the certificates. Open connections keep the certificates they
// started with.
#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <optional>

#include "security/tls/connection.h"
#include "security/tls/make_ssl_context.h"

namespace moldau::tls {

class Context {
 public:
  explicit Context(Side side) : side_(side) {}

  // Call on a listener's context. Returns a client context for connecting to the same listener on any node. The client
  // context trusts the listener's truststore, and the listener's own certificate regardless of host name. It presents
  // no client certificate.
  [[nodiscard]] std::shared_ptr<Context> make_client_context() const;

  // Loads or reloads the keystore and truststore. On error, the previous certificates remain in use. Must succeed once
  // before wrap() is called.
  [[nodiscard]] runtime::task<result<void, std::string>> load(runtime::Environment& environment, Settings settings);
  // Whether the settings and the store files are unchanged since the last successful load().
  [[nodiscard]] runtime::task<bool> is_up_to_date(runtime::FileSystem& files, const Settings& settings) const;
  // Whether this context's certificate passes hostname verification for `host`. True if there is no certificate.
  [[nodiscard]] bool matches_host(const std::string& host) const;
  // The earliest expiry in the presented certificate chain, in seconds since the epoch; null if there is no
  // certificate. Thread-safe.
  [[nodiscard]] std::optional<int64_t> expires_s() const;

  // Wraps `connection` in TLS. For clients, `server_name` is the host to use for SNI and hostname verification.
  [[nodiscard]] std::unique_ptr<Connection> wrap(std::unique_ptr<runtime::Connection> connection,
                                                 const std::string& server_name = {}) const;

 private:
  struct LoadedContext {
    SslContextPtr context;
    bool verifies_hostname = true;  // ssl.endpoint.identification.algorithm
    std::optional<int64_t> expires_s;
    SslContextPtr listener;  // owns the certificate that make_client_context() trusts
  };

  // Checksums of the keystore and truststore files; 0 if a file is not configured or cannot be read.
  using Checksums = std::array<uint32_t, 2>;
  static runtime::task<Checksums> compute_store_checksums(runtime::FileSystem& files, const Settings& settings);

  Side side_;
  Settings settings_;
  Checksums checksums_{};
  std::atomic<std::shared_ptr<const LoadedContext>> loaded_;
};

}  // namespace moldau::tls
