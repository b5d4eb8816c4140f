// Connection: TLS over any connection of the runtime, as a server or a client.
//
// The first read or write does the handshake, unless somebody called handshake() before; the other side of the
// connection waits for it. Lives on the shard of the connection that it wraps. Ranges of files are read and encrypted
// a piece at a time.
#pragma once

#include <memory>
#include <string>

#include "runtime/network.h"
#include "runtime/signal.h"
#include "tls/openssl.h"
#include "tls/transport.h"

namespace moldau::tls {

class Connection final : public runtime::Connection {
 public:
  Connection(std::unique_ptr<runtime::Connection> inner, SslPtr ssl);
  ~Connection() override;

  runtime::task<runtime::io_result<>> handshake();
  // Why TLS failed, a sentence without its end; empty if it did not.
  [[nodiscard]] const std::string& problem() const { return problem_; }
  // "TLSv1.3"; after the handshake.
  [[nodiscard]] std::string version() const { return SSL_get_version(ssl_.get()); }
  // The certificate of the other side; null if it gave none. After the handshake.
  [[nodiscard]] CertificatePtr peer_certificate() const;

  runtime::task<runtime::io_result<size_t>> read(MutableByteView into) override;
  runtime::task<runtime::io_result<>> write(std::span<const runtime::OutputPart> parts) override;
  void close() override;
  [[nodiscard]] const runtime::Address& peer() const override { return inner_->peer(); }
  [[nodiscard]] const runtime::Address& local() const override { return inner_->local(); }

 private:
  // Decrypts what has arrived. Returns 0 if that is not enough for a byte.
  [[nodiscard]] runtime::io_result<size_t> decrypt(MutableByteView into);
  [[nodiscard]] runtime::task<runtime::io_result<>> handshake_once();
  // Whoever calls these holds writing_.
  [[nodiscard]] runtime::task<runtime::io_result<>> send_encrypted(ByteView bytes);
  [[nodiscard]] runtime::task<runtime::io_result<>> send_output();
  [[nodiscard]] std::unexpected<runtime::IoError> failed(const char* operation) const;

  std::unique_ptr<runtime::Connection> inner_;
  Transport transport_;
  SslPtr ssl_;
  runtime::Mutex handshaking_;
  runtime::Mutex writing_;
  bool is_established_ = false;
  bool is_closed_ = false;
  std::string problem_;
};

}  // namespace moldau::tls
