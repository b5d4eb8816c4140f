#include "security/tls/connection.h"

#include <fmt/format.h>
#include <openssl/err.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "security/tls/error_messages.h"

namespace moldau::tls {

using runtime::io_result;
using runtime::OutputPart;
using runtime::task;

// Large writes are encrypted and sent in chunks of this size.
static constexpr uint64_t chunk_bytes = 64 << 10;
static constexpr size_t max_unsent_bytes = 16 << 10;
static constexpr int64_t time_slice_us = 500;

// Encryption is CPU-bound, so without yielding a fast peer could monopolize the shard.
static task<void> maybe_yield() {
  const runtime::Shard& shard = runtime::Shard::current();
  if (shard.read_clock_us() - shard.now_us() >= time_slice_us) co_await runtime::yield();
}

Connection::Connection(std::unique_ptr<runtime::Connection> inner, SslPtr ssl)
    : inner_(std::move(inner)), ssl_(std::move(ssl)) {
  transport_.attach(*ssl_);
}

Connection::~Connection() = default;

std::unexpected<runtime::IoError> Connection::protocol_error(const char* operation) const {
  return fail(runtime::IoError{EPROTO, operation, peer().to_string()});
}

CertificatePtr Connection::peer_certificate() const { return CertificatePtr(SSL_get1_peer_certificate(ssl_.get())); }

void Connection::close() {
  if (std::exchange(is_closed_, true)) return;
  // Send close_notify on a best-effort basis, without blocking: the write task sends whatever fits in the socket buffer
  // and is then dropped.
  if (is_established_ && !write_mutex_.is_locked() && failure_reason_.empty()) {
    ERR_clear_error();
    SSL_shutdown(ssl_.get());
    const Bytes output = transport_.take_output();
    const OutputPart part{.bytes = output};
    (void)inner_->write(std::span(&part, 1));
  }
  inner_->close();
}

// --- the handshake ---

task<io_result<>> Connection::handshake() {
  if (is_established_) co_return io_result<>{};
  const auto guard = co_await handshake_mutex_.lock();
  if (is_established_) co_return io_result<>{};
  if (!failure_reason_.empty()) co_return protocol_error("complete the TLS handshake with");
  co_return co_await perform_handshake();
}

task<io_result<>> Connection::perform_handshake() {
  const bool is_server = SSL_is_server(ssl_.get()) == 1;
  bool is_first_read = true;
  while (true) {
    co_await maybe_yield();
    ERR_clear_error();
    const int status = SSL_do_handshake(ssl_.get());
    const int error = status == 1 ? SSL_ERROR_NONE : SSL_get_error(ssl_.get(), status);
    if (error != SSL_ERROR_NONE && error != SSL_ERROR_WANT_READ) failure_reason_ = explain_failure(*ssl_);
    if (transport_.unsent_bytes() > 0) {
      const auto guard = co_await write_mutex_.lock();
      const auto sent = co_await flush_output();
      if (!sent && failure_reason_.empty()) co_return std::unexpected(sent.error());
    }
    if (!failure_reason_.empty()) co_return protocol_error("complete the TLS handshake with");
    if (error == SSL_ERROR_NONE) break;
    // A read that fills the input buffer makes the buffer grow. Leave one byte unused, so that an unauthenticated peer
    // cannot trigger that growth.
    const MutableByteView space = transport_.input_buffer();
    const auto received = co_await inner_->read(space.first(space.size() - 1));
    if (!received) co_return std::unexpected(received.error());
    if (*received == 0) {
      // Port probes disconnect without sending anything, so do not report that as a TLS failure.
      if (is_server && is_first_read) co_return fail(runtime::IoError{ECONNRESET, "read from", peer().to_string()});
      failure_reason_ =
          is_server ? "the client closed the connection during the TLS handshake"
                    : "the server closed the connection during the TLS handshake; is this a plaintext listener?";
      co_return protocol_error("complete the TLS handshake with");
    }
    transport_.commit_input(*received);
    if (is_first_read && !is_tls(transport_.pending_input())) {
      failure_reason_ = describe_plaintext(transport_.pending_input(), is_server);
      co_return protocol_error("complete the TLS handshake with");
    }
    is_first_read = false;
  }
  is_established_ = true;
  co_return io_result<>{};
}

// --- reading ---

io_result<size_t> Connection::decrypt(MutableByteView into) {
  size_t filled = 0;
  while (filled < into.size()) {
    ERR_clear_error();
    size_t bytes_read = 0;
    const int status = SSL_read_ex(ssl_.get(), into.data() + filled, into.size() - filled, &bytes_read);
    filled += bytes_read;
    if (status == 1) continue;
    const int error = SSL_get_error(ssl_.get(), status);
    if (filled > 0 || error == SSL_ERROR_WANT_READ || error == SSL_ERROR_ZERO_RETURN) break;
    if (failure_reason_.empty()) failure_reason_ = explain_failure(*ssl_);
    return protocol_error("decrypt data from");
  }
  return filled;
}

task<io_result<size_t>> Connection::read(MutableByteView into) {
  if (!is_established_) MOLDAU_CO_CHECK(co_await handshake());
  while (true) {
    co_await maybe_yield();
    const auto decrypted = decrypt(into);
    // OpenSSL's responses to post-handshake messages, such as KeyUpdate, are buffered until the next write. Without a
    // limit, a peer could exhaust memory by sending such messages.
    if (transport_.unsent_bytes() > max_unsent_bytes) {
      failure_reason_ = "the peer sent too many key update requests";
      co_return protocol_error("decrypt data from");
    }
    if (!decrypted || *decrypted > 0) co_return decrypted;
    if ((SSL_get_shutdown(ssl_.get()) & SSL_RECEIVED_SHUTDOWN) != 0) co_return size_t{0};
    const auto received = co_await inner_->read(transport_.input_buffer());
    if (!received || *received == 0) co_return received;
    transport_.commit_input(*received);
  }
}

// --- writing ---

task<io_result<>> Connection::flush_output() {
  const Bytes output = transport_.take_output();
  const OutputPart part{.bytes = output};
  co_return co_await inner_->write(std::span(&part, 1));
}

task<io_result<>> Connection::send_encrypted(ByteView bytes) {
  co_await maybe_yield();
  while (!bytes.empty()) {
    ERR_clear_error();
    size_t bytes_written = 0;
    if (SSL_write_ex(ssl_.get(), bytes.data(), bytes.size(), &bytes_written) != 1) {
      if (failure_reason_.empty()) failure_reason_ = explain_failure(*ssl_);  // keep the first error
      co_return protocol_error("encrypt data for");
    }
    bytes = bytes.subspan(bytes_written);
  }
  co_return co_await flush_output();
}

// Coalesces small parts and file ranges, so that TLS records are as large as possible.
task<io_result<>> Connection::write(std::span<const OutputPart> parts) {
  if (!is_established_) MOLDAU_CO_CHECK(co_await handshake());
  const auto guard = co_await write_mutex_.lock();
  uint64_t total_bytes = 0;
  for (const OutputPart& part : parts) total_bytes += part.file == nullptr ? part.bytes.size() : part.file_size_bytes;
  const size_t capacity = std::min(total_bytes, chunk_bytes);
  const auto chunk = std::make_unique_for_overwrite<std::byte[]>(capacity);
  size_t buffered_bytes = 0;
  for (const OutputPart& part : parts) {
    const uint64_t size = part.file == nullptr ? part.bytes.size() : part.file_size_bytes;
    for (uint64_t position = 0; position < size;) {
      if (part.file == nullptr && buffered_bytes == 0 && size - position >= chunk_bytes) {
        MOLDAU_CO_CHECK(co_await send_encrypted(part.bytes.subspan(position, chunk_bytes)));
        position += chunk_bytes;
        continue;
      }
      const size_t copy_bytes = std::min<uint64_t>(size - position, capacity - buffered_bytes);
      const MutableByteView into(chunk.get() + buffered_bytes, copy_bytes);
      if (part.file == nullptr) {
        std::copy_n(part.bytes.subspan(position, copy_bytes).data(), copy_bytes, into.data());
      } else {
        MOLDAU_CO_TRY(const size_t read_bytes, co_await part.file->read_at(part.file_position + position, into));
        if (read_bytes < copy_bytes) co_return protocol_error("read the full file range to send to");
      }
      buffered_bytes += copy_bytes;
      position += copy_bytes;
      if (buffered_bytes < capacity) continue;
      MOLDAU_CO_CHECK(co_await send_encrypted({chunk.get(), buffered_bytes}));
      buffered_bytes = 0;
    }
  }
  if (buffered_bytes > 0) MOLDAU_CO_CHECK(co_await send_encrypted({chunk.get(), buffered_bytes}));
  co_return io_result<>{};
}

}  // namespace moldau::tls
