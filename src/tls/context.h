// Context: what the TLS connections of one listener, or those to one kind of server, have in common: certificates,
// trust, versions, cipher suites.
//
// Any shard may wrap connections while shard 0 loads new certificates; open connections keep the ones that they have.
#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <optional>

#include "tls/connection.h"
#include "tls/make_ssl_context.h"

namespace moldau::tls {

class Context {
 public:
  explicit Context(Side side) : side_(side) {}

  // Of a listener: a context for clients of the same listener at any node. They trust its truststore, and its own
  // certificate whatever that names. They present none.
  [[nodiscard]] std::shared_ptr<Context> make_client_context() const;

  // After an error, the former certificates stay. Before the first success, no connection may be wrapped.
  [[nodiscard]] runtime::task<result<void, std::string>> load(runtime::Environment& environment, Settings settings);
  // Whether the last successful load() had these settings and the files that are there now.
  [[nodiscard]] runtime::task<bool> is_current(runtime::FileSystem& files, const Settings& settings) const;
  // Whether clients that look for `host` accept the certificate that is shown. True if there is none.
  [[nodiscard]] bool names(const std::string& host) const;
  // When the first certificate of the chain that is shown to peers expires, in seconds since 1970; null: none is shown.
  // From any thread.
  [[nodiscard]] std::optional<int64_t> expires_s() const;

  // `server_name`, for clients: the host that was asked for, which the server's certificate must name.
  [[nodiscard]] std::unique_ptr<Connection> wrap(std::unique_ptr<runtime::Connection> connection,
                                                 const std::string& server_name = {}) const;

 private:
  struct Loaded {
    SslContextPtr context;
    bool checks_server_name = true;  // ssl.endpoint.identification.algorithm
    std::optional<int64_t> expires_s;
    SslContextPtr listener;  // owns the certificate that make_client_context() trusts
  };

  // Of the files of the stores; 0: there is none.
  using Checksums = std::array<uint32_t, 2>;
  static runtime::task<Checksums> look_at(runtime::FileSystem& files, const Settings& settings);

  Side side_;
  Settings settings_;
  Checksums checksums_{};
  std::atomic<std::shared_ptr<const Loaded>> loaded_;
};

}  // namespace moldau::tls
