// Connection: server-side or client-side TLS over any runtime::Connection.
//
// The first read or write performs the handshake, unless handshake() was called earlier; a concurrent read or write
// waits for the handshake to finish. Use only on the shard that owns the wrapped connection. File ranges are read and
// encrypted in chunks.
#pragma once

#include <memory>
#include <string>

#include "runtime/network.h"
#include "runtime/signal.h"
#include "security/tls/openssl.h"
#include "security/tls/transport.h"

namespace moldau::tls {

class Connection final : public runtime::Connection {
 public:
  Connection(std::unique_ptr<runtime::Connection> inner, SslPtr ssl);
  ~Connection() override;

  runtime::task<runtime::io_result<>> handshake();
  // The reason for a TLS failure, without a trailing period; empty if there has been no failure.
  [[nodiscard]] const std::string& failure_reason() const { return failure_reason_; }
  // The negotiated version, such as "TLSv1.3". Valid after the handshake.
  [[nodiscard]] std::string version() const { return SSL_get_version(ssl_.get()); }
  // The peer's certificate; null if it presented none. Valid after the handshake.
  [[nodiscard]] CertificatePtr peer_certificate() const;

  runtime::task<runtime::io_result<size_t>> read(MutableByteView into) override;
  runtime::task<runtime::io_result<>> write(std::span<const runtime::OutputPart> parts) override;
  void close() override;
  [[nodiscard]] const runtime::Address& peer() const override { return inner_->peer(); }
  [[nodiscard]] const runtime::Address& local() const override { return inner_->local(); }

 private:
  // Decrypts buffered input. Returns 0 if more input is needed.
  [[nodiscard]] runtime::io_result<size_t> decrypt(MutableByteView into);
  [[nodiscard]] runtime::task<runtime::io_result<>> perform_handshake();
  // The caller must hold write_mutex_.
  [[nodiscard]] runtime::task<runtime::io_result<>> send_encrypted(ByteView bytes);
  [[nodiscard]] runtime::task<runtime::io_result<>> flush_output();
  [[nodiscard]] std::unexpected<runtime::IoError> protocol_error(const char* operation) const;

  std::unique_ptr<runtime::Connection> inner_;
  Transport transport_;
  SslPtr ssl_;
  runtime::Mutex handshake_mutex_;
  runtime::Mutex write_mutex_;
  bool is_established_ = false;
  bool is_closed_ = false;
  std::string failure_reason_;
};

}  // namespace moldau::tls
