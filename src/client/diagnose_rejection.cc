#include "client/diagnose_rejection.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <optional>

#include "protocol/messages/sasl_handshake_request.h"
#include "protocol/messages/sasl_handshake_response.h"
#include "security/tls/connection.h"

namespace moldau::client {

namespace {

using protocol::ErrorCode;
using protocol::SaslHandshakeRequest;
using protocol::SaslHandshakeResponse;

constexpr int64_t probe_timeout_ms = 2000;
constexpr int16_t version = 1;
constexpr size_t frame_size_bytes = 4;
constexpr size_t probe_response_max_bytes = 10'000;

Bytes probe_request() {
  protocol::Writer writer;
  writer.skip(frame_size_bytes);
  writer.int16(static_cast<int16_t>(protocol::ApiKey::sasl_handshake));
  writer.int16(version);
  writer.int32(0);
  writer.nullable_string("moldau", false, true);
  SaslHandshakeRequest request;
  request.mechanism = "?";
  write(writer, request, version);
  writer.patch_int32(0, static_cast<int32_t>(writer.size() - frame_size_bytes));
  return writer.take();
}

// Uses TLS without certificate verification, which is safe because only the probe request above is sent.
std::unique_ptr<tls::Connection> wrap_in_unverified_tls(std::unique_ptr<runtime::Connection> connection) {
  const tls::SslContextPtr context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  tls::SslPtr ssl(SSL_new(context.get()));
  SSL_set_connect_state(ssl.get());
  return std::make_unique<tls::Connection>(std::move(connection), std::move(ssl));
}

// Returns null if the listener did not send a valid response.
task<std::optional<SaslHandshakeResponse>> send_probe(runtime::Connection& connection) {
  const Bytes request = probe_request();
  const runtime::OutputPart part{.bytes = request};
  if (!co_await connection.write(std::span(&part, 1))) co_return std::nullopt;
  Bytes buffer(probe_response_max_bytes);
  size_t filled = 0;
  size_t expected_bytes = frame_size_bytes;
  while (filled < expected_bytes) {
    const auto bytes_read = co_await connection.read(MutableByteView(buffer).subspan(filled));
    if (!bytes_read || *bytes_read == 0) co_return std::nullopt;
    filled += *bytes_read;
    if (filled >= frame_size_bytes) expected_bytes = frame_size_bytes + load_be<uint32_t>(buffer.data());
    if (expected_bytes > buffer.size()) co_return std::nullopt;
  }
  protocol::Reader reader(ByteView(buffer).subspan(frame_size_bytes, expected_bytes - frame_size_bytes));
  reader.int32();  // the correlation id
  auto response = protocol::decode<SaslHandshakeResponse>(reader, version);
  co_return response ? std::optional(std::move(*response)) : std::nullopt;
}

struct ProbedListener {
  bool has_tls = false;
  // The enabled SASL mechanisms; empty without SASL.
  std::vector<std::string> mechanisms;
};

task<std::optional<ProbedListener>> probe_listener(runtime::Environment& environment, const runtime::Address& address,
                                                   bool with_tls) {
  auto opened = co_await environment.network().connect(address, probe_timeout_ms);
  if (!opened) co_return std::nullopt;
  std::unique_ptr<runtime::Connection> connection = std::move(*opened);
  runtime::Shard& shard = runtime::Shard::current();
  tls::Connection* tls_connection = nullptr;
  if (with_tls) {
    auto wrapped = wrap_in_unverified_tls(std::move(connection));
    tls_connection = wrapped.get();
    connection = std::move(wrapped);
  }
  const runtime::TimerId timer =
      shard.call_at(shard.now_us() + probe_timeout_ms * 1000, [&connection] { connection->close(); });
  std::optional<ProbedListener> found;
  const bool is_ready = tls_connection == nullptr || (co_await tls_connection->handshake()).has_value();
  if (is_ready) {
    if (const auto response = co_await send_probe(*connection))
      found = ProbedListener{.has_tls = with_tls, .mechanisms = response->mechanisms};
  }
  shard.cancel(timer);
  connection->close();
  co_return found;
}

std::string_view protocol_name(bool has_tls, bool has_sasl) {
  if (has_sasl) return has_tls ? "SASL_SSL" : "SASL_PLAINTEXT";
  return has_tls ? "SSL" : "PLAINTEXT";
}

}  // namespace

task<Error> diagnose_rejection(runtime::Environment& environment, runtime::Address address,
                               const ConnectionOptions& options, Error error) {
  if (!options.probe_security_protocol) co_return error;
  const bool uses_tls = options.security != nullptr && options.security->tls != nullptr;
  const bool uses_sasl = options.security != nullptr && options.security->credentials != nullptr;
  auto listener = co_await probe_listener(environment, address, uses_tls);
  if (!listener) listener = co_await probe_listener(environment, address, !uses_tls);
  if (!listener) co_return error;
  const std::string_view expected = protocol_name(listener->has_tls, !listener->mechanisms.empty());
  const std::string_view configured = protocol_name(uses_tls, uses_sasl);
  if (expected == configured) co_return error;
  error = {.kind = Error::Kind::cannot_connect,
           .message = fmt::format("cannot connect to {}: it expects security.protocol={}, but this client uses {}",
                                  address.to_string(), expected, configured)};
  error.advice =
      options.security == nullptr
          ? fmt::format("Put security.protocol={} in a file, and pass it with --command-config FILE", expected)
          : fmt::format("Set security.protocol={} in the --command-config file", expected);
  if (!listener->mechanisms.empty() && !uses_sasl)
    error.advice += fmt::format("; also set sasl.jaas.config, and set sasl.mechanism to one of: {}",
                                fmt::join(listener->mechanisms, ", "));
  co_return error;
}

}  // namespace moldau::client
