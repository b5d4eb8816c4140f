#include "client/connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/version.h"
#include "client/diagnose_rejection.h"
#include "protocol/messages/api_versions_request.h"
#include "protocol/node_identity.h"
#include "security/tls/context.h"

namespace moldau::client {

using protocol::ApiKey;
using protocol::ErrorCode;
using protocol::VersionRange;

struct BrokerConnection::InFlightRequest {
  int32_t correlation_id = 0;
  std::optional<client_result<Bytes>> outcome;
  runtime::Signal done;
};

namespace {

constexpr size_t size_prefix_bytes = 4;
constexpr size_t read_chunk_bytes = 1U << 20;  // allocate as data arrives; do not trust the size prefix

Error connect_error(const std::string& address, const runtime::IoError& error) {
  if (error.operation == "resolve") {
    return {.kind = Error::Kind::cannot_connect,
            .message = fmt::format("cannot connect to {}: cannot resolve host name {}", address, error.subject),
            .advice =
                "Check the spelling and this machine's DNS configuration, or use an IP address: --bootstrap-server "
                "127.0.0.1:9092"};
  }
  return {.kind = Error::Kind::cannot_connect,
          .message = error.message().starts_with("cannot connect")
                         ? error.message()
                         : fmt::format("cannot connect to {}: {}", address, error.message()),
          .advice =
              "Is a broker running there? If it is still starting, its log shows what it is waiting for. If it is part "
              "of a cluster, list the other brokers too: --bootstrap-server HOST:PORT,HOST:PORT"};
}

// Recognizes an HTTP, SSH or TLS server from the first bytes that it sends. Returns an empty string for anything else.
std::string_view identify_service(std::string_view first_bytes) {
  if (first_bytes.starts_with("HTTP") || first_bytes.starts_with("<!") || first_bytes.starts_with("<h"))
    return "an HTTP server";
  if (first_bytes.starts_with("SSH-")) return "an SSH server";
  if (first_bytes.starts_with("\x15\x03")) return "a TLS port";  // a TLS alert record
  return {};
}

// Rewrites an error from the initial ApiVersions request to explain that the port may not be a plaintext broker
// listener.
Error not_a_broker_error(const std::string& address, Error error) {
  switch (error.kind) {
    case Error::Kind::disconnected:
      error.kind = Error::Kind::cannot_connect;
      error.message = fmt::format("{} closed the connection without a response", address);
      error.advice =
          "The port is open, but it is not a PLAINTEXT broker listener. If it uses TLS, pass a file containing "
          "security.protocol=SSL: --command-config FILE";
      break;
    case Error::Kind::malformed:
      error.kind = Error::Kind::cannot_connect;
      error.advice = "The port is open, but it does not speak the Kafka protocol in plaintext; check host and port";
      break;
    case Error::Kind::timed_out:
      error.advice = "The port is open, but it does not respond like a broker; check host and port";
      break;
    default:
      break;
  }
  return error;
}

task<client_result<std::unique_ptr<tls::Connection>>> start_tls(const tls::Context& context,
                                                                std::unique_ptr<runtime::Connection> connection,
                                                                const runtime::Address& address,
                                                                const ConnectionOptions& options) {
  std::unique_ptr<tls::Connection> tls_connection = context.wrap(std::move(connection), address.host);
  runtime::Shard& shard = runtime::Shard::current();
  bool has_timed_out = false;
  const runtime::TimerId timer = shard.call_at(shard.now_us() + options.connect_timeout_ms * 1000, [&] {
    has_timed_out = true;
    tls_connection->close();
  });
  const auto handshake_result = co_await tls_connection->handshake();
  shard.cancel(timer);
  if (handshake_result) co_return std::move(tls_connection);
  const std::string& tls_error = tls_connection->failure_reason();
  co_return fail(Error{.kind = Error::Kind::cannot_connect,
                       .message = fmt::format("cannot connect to {} with TLS: {}", address.to_string(),
                                              has_timed_out        ? "the handshake timed out"
                                              : !tls_error.empty() ? tls_error
                                                                   : handshake_result.error().message())});
}

Error error_after_tls(const std::string& address, const tls::Connection& connection, Error error) {
  if (!connection.failure_reason().empty())
    error.message = fmt::format("cannot connect to {} with TLS: {}", address, connection.failure_reason());
  else if (error.kind == Error::Kind::disconnected)
    error.message = fmt::format("{} closed the connection after the TLS handshake", address);
  else
    return error;
  error.kind = Error::Kind::cannot_connect;
  error.advice = "If the broker requires a client certificate (ssl.client.auth), set ssl.keystore.location";
  return error;
}

}  // namespace

task<client_result<std::shared_ptr<BrokerConnection>>> BrokerConnection::open(runtime::Environment& environment,
                                                                              runtime::Scope& scope,
                                                                              runtime::Address address,
                                                                              ConnectionOptions options) {
  auto connected = co_await environment.network().connect(address, options.connect_timeout_ms);
  if (!connected) co_return fail(connect_error(address.to_string(), connected.error()));
  const tls::Connection* tls_connection = nullptr;
  if (options.security != nullptr && options.security->tls != nullptr) {
    auto wrapped = co_await start_tls(*options.security->tls, std::move(*connected), address, options);
    if (!wrapped)
      co_return fail(co_await diagnose_rejection(environment, address, options, std::move(wrapped).error()));
    tls_connection = wrapped->get();
    *connected = *std::move(wrapped);
  }
  auto self = std::make_shared<BrokerConnection>(std::move(*connected), std::move(options));
  self->peer_ = address;
  self->address_ = address.to_string();
  scope.spawn(self->read_responses());
  if (auto negotiated = co_await self->negotiate_api_versions(); !negotiated) {
    self->close();
    // With TLS 1.3, the server verifies the client certificate after the client has completed its handshake, so a
    // rejected certificate only shows up as a failure of the first request.
    Error error = tls_connection != nullptr
                      ? error_after_tls(self->address_, *tls_connection, std::move(negotiated).error())
                      : not_a_broker_error(self->address_, std::move(negotiated).error());
    co_return fail(co_await diagnose_rejection(environment, std::move(address), self->options_, std::move(error)));
  }
  self->environment_ = &environment;
  if (self->options_.security == nullptr || self->options_.security->credentials == nullptr) co_return self;
  MOLDAU_CO_CHECK(co_await self->log_in());
  // Another layer of the broker may have responded before the login, without checking the node id.
  if (self->options_.expected_node) {
    if (auto negotiated = co_await self->negotiate_api_versions(); !negotiated) {
      self->close();
      co_return fail(std::move(negotiated).error());
    }
  }
  co_return self;
}

task<client_result<>> BrokerConnection::log_in() {
  const int64_t begin_us = runtime::Shard::current().now_us();
  const auto lifetime_ms = co_await authenticate(*this, *environment_, *options_.security->credentials, peer_.host);
  if (!lifetime_ms) {
    close_with_error(lifetime_ms.error());
    co_return fail(lifetime_ms.error());
  }
  constexpr int64_t max_lifetime_ms = int64_t{1} << 40;
  reauthenticate_us_ = *lifetime_ms > 0 ? begin_us + std::min(*lifetime_ms, max_lifetime_ms) * 800 : INT64_MAX;
  co_return client_result<>{};
}

bool BrokerConnection::must_wait() const {
  const int64_t now_us = runtime::Shard::current().now_us();
  return now_us < throttled_until_us_ || now_us >= reauthenticate_us_;
}

// After 80% of a SASL session's lifetime, the next request first logs in again (KIP-368). A broker allows that even
// after the session has expired, but not while a response is pending.
task<void> BrokerConnection::await_throttle_and_login() {
  const runtime::Shard& shard = runtime::Shard::current();
  while (!close_error_ && shard.now_us() < throttled_until_us_) co_await slot_free_.wait_until(throttled_until_us_);
  if (shard.now_us() < reauthenticate_us_) co_return;
  while (!close_error_ && !in_flight_.empty()) co_await slot_free_.wait();
  if (!close_error_) (void)co_await log_in();
}

BrokerConnection::BrokerConnection(std::unique_ptr<runtime::Connection> connection, ConnectionOptions options)
    : connection_(std::move(connection)), options_(std::move(options)) {}
BrokerConnection::~BrokerConnection() = default;

client_result<int16_t> BrokerConnection::choose_version(ApiKey key, VersionRange client_versions,
                                                        int16_t max_version) const {
  const auto supported = supported_versions_.find(static_cast<int16_t>(key));
  const std::string_view name = protocol::api_info(key).name;
  if (supported == supported_versions_.end()) {
    return fail(Error{.kind = Error::Kind::unsupported,
                      .code = ErrorCode::unsupported_version,
                      .message = fmt::format("the broker at {} does not support {}", address_, name),
                      .advice = "List the supported APIs with: moldau api-versions"});
  }
  const int16_t low = std::max(client_versions.min, supported->second.min);
  const int16_t high = std::min({client_versions.max, supported->second.max, max_version});
  if (low > high) {
    return fail(Error{
        .kind = Error::Kind::unsupported,
        .code = ErrorCode::unsupported_version,
        .message = fmt::format("the broker at {} supports {} versions {} to {}, but this client supports {} to {}",
                               address_, name, supported->second.min, supported->second.max, client_versions.min,
                               std::min(client_versions.max, max_version)),
        .advice = "Use a version of this program that is compatible with the broker"});
  }
  return high;
}

client_result<Bytes> BrokerConnection::request_frame(const AnyRequest& request, int16_t version) {
  protocol::Writer writer;
  writer.skip(size_prefix_bytes);
  writer.int16(static_cast<int16_t>(request.key));
  writer.int16(version);
  writer.int32(next_correlation_id_++);
  writer.nullable_string(options_.client_id, false, true);
  if (protocol::api_info(request.key).request_header_version(version) >= 2) writer.unsigned_varint(0);
  request.write_message(writer, request.message.get(), version);
  if (writer.failed())
    return fail(Error{.kind = Error::Kind::invalid,
                      .message = fmt::format("cannot send {}: a name or value is longer than {} bytes",
                                             protocol::api_info(request.key).name, protocol::Writer::max_string_bytes),
                      .advice = "Shorten it: the Kafka protocol does not support longer strings"});
  writer.patch_int32(0, static_cast<int32_t>(writer.size() - size_prefix_bytes));
  return writer.take();
}

ByteView RawResponse::body() const {
  protocol::Reader reader(frame);
  reader.int32();
  if (protocol::api_info(key).response_header_version(version) >= 1) {
    std::vector<protocol::TaggedField> ignored;
    reader.unknown_tagged_fields(ignored);
  }
  return reader.failed() ? ByteView{} : reader.take(reader.remaining());
}

void RawResponse::throttle(int32_t duration_ms) const {
  const int64_t deadline_us = runtime::Shard::current().now_us() + int64_t{duration_ms} * 1000;
  connection->throttled_until_us_ = std::max(connection->throttled_until_us_, deadline_us);
}

Error RawResponse::on_decode_error(const protocol::DecodeError& error) const {
  return connection->on_decode_error(key, error);
}

task<client_result<RawResponse>> BrokerConnection::exchange(AnyRequest request, int64_t extra_timeout_ms,
                                                            int16_t max_version) {
  MOLDAU_CO_TRY(const int16_t version, choose_version(request.key, request.versions, max_version));
  MOLDAU_CO_TRY(Bytes request_bytes, request_frame(request, version));
  MOLDAU_CO_TRY(Bytes frame, co_await exchange_frame(std::move(request_bytes), extra_timeout_ms));
  has_responded_ = true;
  co_return RawResponse{
      .key = request.key, .version = version, .frame = std::move(frame), .connection = shared_from_this()};
}

task<client_result<>> BrokerConnection::send_without_response(AnyRequest request, int16_t max_version) {
  MOLDAU_CO_TRY(const int16_t version, choose_version(request.key, request.versions, max_version));
  MOLDAU_CO_TRY(Bytes frame, request_frame(request, version));
  co_return co_await send(std::move(frame));
}

Error BrokerConnection::on_decode_error(ApiKey key, const protocol::DecodeError& error) {
  Error malformed{.kind = Error::Kind::malformed,
                  .message = fmt::format("cannot decode the {} response from {}: {}", protocol::api_info(key).name,
                                         address_, error.to_string()),
                  .advice = "Please report this, and include the broker version"};
  close_with_error(malformed);
  return malformed;
}

// Sends ApiVersions in the highest version that this client supports. A broker that does not support that version
// returns its supported range in a version 0 response (KIP-511), and the request is retried. Uses the connect timeout,
// since the peer may not be a broker at all.
task<client_result<>> BrokerConnection::negotiate_api_versions() {
  using Request = protocol::ApiVersionsRequest;
  using Response = protocol::ApiVersionsResponse;
  Request request;
  request.client_software_name = options_.is_node ? protocol::node_software_name : "moldau";
  request.client_software_version = program_version;
  int16_t version = Request::valid_versions.max;
  while (true) {
    const int64_t timeout_adjustment_ms =
        std::min<int64_t>(options_.connect_timeout_ms - options_.request_timeout_ms, 0);
    constexpr int16_t first_version_with_node_id = 5;
    const bool names_node = options_.expected_node && version >= first_version_with_node_id;
    request.cluster_id = names_node ? std::optional(options_.expected_node->cluster_id) : std::nullopt;
    request.node_id = names_node ? options_.expected_node->node_id : -1;
    RawResponse raw{.key = ApiKey::api_versions, .version = version};
    MOLDAU_CO_TRY(Bytes request_bytes, request_frame(request, version));
    MOLDAU_CO_TRY(raw.frame, co_await exchange_frame(std::move(request_bytes), timeout_adjustment_ms));
    const ByteView body = raw.body();
    const bool is_unsupported =
        body.size() >= 2 && ErrorCode{load_be<int16_t>(body.data())} == ErrorCode::unsupported_version;
    auto response = protocol::decode<Response>(body, is_unsupported ? int16_t{0} : version);
    if (!response) co_return fail(on_decode_error(ApiKey::api_versions, response.error()));
    if (is_unsupported && version > 0) {
      int16_t fallback_version = 0;
      for (const auto& api : response->api_keys) {
        if (api.api_key == static_cast<int16_t>(ApiKey::api_versions))
          fallback_version = std::min(api.max_version, static_cast<int16_t>(version - 1));
      }
      version = std::max<int16_t>(fallback_version, 0);
      continue;
    }
    if (names_node && response->error_code == ErrorCode::rebootstrap_required)
      co_return fail(Error{.message = fmt::format("{} leads to another node than {}", address_, request.node_id)});
    if (response->error_code != ErrorCode::none)
      co_return fail(server_error(response->error_code, fmt::format("ApiVersions request to {}", address_)));
    api_versions_ = std::move(*response);
    for (const auto& api : api_versions_.api_keys)
      supported_versions_[api.api_key] = {api.min_version, api.max_version};
    co_return client_result<>{};
  }
}

task<client_result<Bytes>> BrokerConnection::exchange_frame(Bytes frame, int64_t extra_timeout_ms) {
  const auto self = shared_from_this();  // keeps the connection alive even if its owner drops it
  runtime::Shard& shard = runtime::Shard::current();
  const int64_t timeout_ms = options_.request_timeout_ms + extra_timeout_ms;
  const int64_t begin_us = std::max(shard.now_us(), throttled_until_us_);
  const runtime::TimerId timer = shard.call_at(begin_us + timeout_ms * 1000, [this, timeout_ms] {
    close_with_error({.kind = Error::Kind::timed_out,
                      .message = fmt::format("no response from {} within {} ms", address_, timeout_ms),
                      .advice = "Check the broker's log, or increase --timeout"});
  });
  InFlightRequest pending;
  {
    std::optional<runtime::Mutex::Guard> lock;
    // A login runs while another request holds the lock, or before there is any.
    if (const ApiKey key{load_be<int16_t>(frame.data() + size_prefix_bytes)};
        key != ApiKey::sasl_handshake && key != ApiKey::sasl_authenticate) {
      lock.emplace(co_await write_mutex_.lock());  // lock before waiting for a slot, to preserve call order
      while (!close_error_ && std::cmp_greater_equal(in_flight_.size(), options_.max_in_flight))
        co_await slot_free_.wait();
      if (must_wait()) co_await await_throttle_and_login();
    }
    if (!close_error_) {
      pending.correlation_id = load_be<int32_t>(frame.data() + size_prefix_bytes + 4);
      in_flight_.push_back(&pending);
      const runtime::OutputPart part{.bytes = frame};
      if (auto written = co_await connection_->write(std::span(&part, 1)); !written && !close_error_) {
        close_with_error(
            {.kind = Error::Kind::disconnected,
             .message = fmt::format("the connection to {} was lost: {}", address_, written.error().message()),
             .advice = "Is the broker still running? Try again"});
      }
    } else {
      pending.outcome = fail(*close_error_);
    }
  }
  while (!pending.outcome) co_await pending.done.wait();
  shard.cancel(timer);
  slot_free_.notify_one();
  co_return std::move(*pending.outcome);
}

task<client_result<>> BrokerConnection::send(Bytes frame) {
  const auto self = shared_from_this();
  const auto lock = co_await write_mutex_.lock();
  if (must_wait()) co_await await_throttle_and_login();
  if (close_error_) co_return fail(*close_error_);
  const runtime::OutputPart part{.bytes = frame};
  if (auto written = co_await connection_->write(std::span(&part, 1)); !written) {
    close_with_error({.kind = Error::Kind::disconnected,
                      .message = fmt::format("the connection to {} was lost: {}", address_, written.error().message()),
                      .advice = "Is the broker still running? Try again"});
    co_return fail(*close_error_);
  }
  co_return client_result<>{};
}

task<void> BrokerConnection::read_responses() {
  const auto self = shared_from_this();
  while (!close_error_) {
    auto frame = co_await read_frame();
    if (!frame) {
      close_with_error(std::move(frame).error());
      break;
    }
    const auto correlation_id = load_be<int32_t>(frame->data());
    if (in_flight_.empty() || in_flight_.front()->correlation_id != correlation_id) {
      close_with_error(
          {.kind = Error::Kind::malformed,
           .message = fmt::format("{} sent a response with unexpected correlation id {}", address_, correlation_id),
           .advice = "Is this a Kafka broker? Check host and port"});
      break;
    }
    InFlightRequest& pending = *in_flight_.front();
    in_flight_.pop_front();
    pending.outcome = std::move(*frame);
    pending.done.notify_all();
  }
}

// Small reads are buffered, so that a small response and its size prefix take a single system call.
task<runtime::io_result<size_t>> BrokerConnection::read_some(MutableByteView into) {
  if (unread_.empty()) {
    if (into.size() >= input_.size()) co_return co_await connection_->read(into);
    MOLDAU_CO_TRY(const size_t received, co_await connection_->read(input_));
    unread_ = ByteView(input_).first(received);
  }
  const size_t size = std::min(into.size(), unread_.size());
  std::copy_n(unread_.data(), size, into.data());
  unread_ = unread_.subspan(size);
  co_return size;
}

task<client_result<Bytes>> BrokerConnection::read_frame() {
  Bytes frame(size_prefix_bytes);
  size_t filled = 0;
  size_t expected_bytes = size_prefix_bytes;
  bool is_size_known = false;
  while (true) {
    while (filled < expected_bytes) {
      if (frame.size() == filled) frame.resize(std::min(expected_bytes, filled + read_chunk_bytes));
      auto bytes_read = co_await read_some(MutableByteView(frame).subspan(filled));
      if (!bytes_read || *bytes_read == 0) {
        co_return fail(
            Error{.kind = Error::Kind::disconnected,
                  .message = fmt::format("the connection to {} was lost: {}", address_,
                                         bytes_read ? "the broker closed it" : bytes_read.error().message()),
                  .advice = "Check that the broker is still running and see its log for the reason, then try again"});
      }
      filled += *bytes_read;
    }
    if (is_size_known) co_return frame;
    const auto size = load_be<int32_t>(frame.data());
    if (size < 4 || static_cast<uint32_t>(size) > options_.response_max_bytes) {
      if (const std::string_view service = identify_service(as_text(frame)); !service.empty())
        co_return fail(
            Error{.kind = Error::Kind::malformed, .message = fmt::format("{} is {}, not a broker", address_, service)});
      if (has_responded_ && size > 0)
        co_return fail(Error{.kind = Error::Kind::malformed,
                             .code = ErrorCode::message_too_large,
                             .message = fmt::format("{} sent a response of {} bytes, and this client's limit is {}",
                                                    address_, size, options_.response_max_bytes),
                             .advice = "If this is the console, use the command line, whose limit is higher"});
      co_return fail(Error{.kind = Error::Kind::malformed,
                           .message = fmt::format("{} sent a frame of {} bytes; the valid range is 4 to {}", address_,
                                                  size, options_.response_max_bytes),
                           .advice = "Is this a Kafka broker's plaintext port? Check host and port"});
    }
    is_size_known = true;
    expected_bytes = static_cast<size_t>(size);
    filled = 0;
    if (has_responded_) frame.reserve(expected_bytes);  // avoids reallocation; pages are committed only when written
    frame.resize(std::min(expected_bytes, read_chunk_bytes));
  }
}

void BrokerConnection::close() {
  close_with_error(
      {.kind = Error::Kind::disconnected, .message = fmt::format("the connection to {} was closed", address_)});
}

void BrokerConnection::close_with_error(Error error) {
  if (close_error_) return;
  close_error_ = std::move(error);
  connection_->close();
  for (InFlightRequest* pending : std::exchange(in_flight_, {})) {
    pending->outcome = fail(*close_error_);
    pending->done.notify_all();
  }
  slot_free_.notify_all();
}

}  // namespace moldau::client
