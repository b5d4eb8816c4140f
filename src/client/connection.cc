#include "client/connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/version.h"
#include "client/explain_refusal.h"
#include "protocol/messages/api_versions_request.h"
#include "tls/context.h"

namespace moldau::client {

using protocol::ApiKey;
using protocol::ErrorCode;
using protocol::VersionRange;

struct BrokerConnection::Pending {
  int32_t correlation_id = 0;
  std::optional<client_result<Bytes>> outcome;
  runtime::Signal done;
};

namespace {

constexpr size_t size_prefix = 4;
constexpr size_t read_step_bytes = 1U << 20;  // allocate as data arrives; do not trust the size prefix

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
              "Is a broker running there? If it is part of a cluster, list the other brokers too: --bootstrap-server "
              "HOST:PORT,HOST:PORT"};
}

// Identifies a service other than a plaintext broker listener from the first bytes it sends. Empty if unknown.
std::string_view stranger(std::string_view said) {
  if (said.starts_with("HTTP") || said.starts_with("<!") || said.starts_with("<h")) return "an HTTP server";
  if (said.starts_with("SSH-")) return "an SSH server";
  if (said.starts_with("\x15\x03")) return "a TLS port";  // a TLS alert record
  return {};
}

// Adds a diagnosis of the port to an error from the first request.
Error not_a_broker(const std::string& address, Error error) {
  switch (error.kind) {
    case Error::Kind::disconnected:
      error.kind = Error::Kind::cannot_connect;
      error.message = fmt::format("{} closed the connection without a response", address);
      error.advice =
          "The port is open, but it is not a PLAINTEXT broker listener. If it uses TLS, pass a file containing "
          "security.protocol=SSL: --command-config FILE. If the node is still starting, its log shows what it is "
          "waiting for";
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
  std::unique_ptr<tls::Connection> encrypted = context.wrap(std::move(connection), address.host);
  runtime::Shard& shard = runtime::Shard::current();
  bool is_too_slow = false;
  const runtime::TimerId timer = shard.call_at(shard.now_us() + options.connect_timeout_ms * 1000, [&] {
    is_too_slow = true;
    encrypted->close();
  });
  const auto done = co_await encrypted->handshake();
  shard.cancel(timer);
  if (done) co_return std::move(encrypted);
  const std::string& problem = encrypted->problem();
  co_return fail(Error{.kind = Error::Kind::cannot_connect,
                       .message = fmt::format("cannot connect to {} with TLS: {}", address.to_string(),
                                              is_too_slow        ? "the handshake timed out"
                                              : !problem.empty() ? problem
                                                                 : done.error().message())});
}

Error refused_after_tls(const std::string& address, const tls::Connection& connection, Error error) {
  if (!connection.problem().empty())
    error.message = fmt::format("cannot connect to {} with TLS: {}", address, connection.problem());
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
  const tls::Connection* encrypted = nullptr;
  if (options.security != nullptr && options.security->tls != nullptr) {
    auto wrapped = co_await start_tls(*options.security->tls, std::move(*connected), address, options);
    if (!wrapped) co_return fail(co_await explain_refusal(environment, address, options, std::move(wrapped).error()));
    encrypted = wrapped->get();
    *connected = *std::move(wrapped);
  }
  auto self = std::make_shared<BrokerConnection>(std::move(*connected), std::move(options));
  self->peer_ = address;
  self->address_ = address.to_string();
  scope.spawn(self->read_answers());
  if (auto agreed = co_await self->negotiate(); !agreed) {
    self->close();
    // With TLS 1.3, the server verifies the client certificate after the client has already started sending data.
    Error refused = encrypted != nullptr ? refused_after_tls(self->address_, *encrypted, std::move(agreed).error())
                                         : not_a_broker(self->address_, std::move(agreed).error());
    co_return fail(co_await explain_refusal(environment, std::move(address), self->options_, std::move(refused)));
  }
  if (self->options_.security != nullptr && self->options_.security->credentials != nullptr) {
    const auto lifetime_ms =
        co_await log_in(*self, environment, *self->options_.security->credentials, std::move(address.host));
    if (!lifetime_ms) {
      self->close();
      co_return fail(lifetime_ms.error());
    }
    if (*lifetime_ms > 0) self->limit_login(*lifetime_ms);
  }
  co_return self;
}

// Closes the connection before its SASL session expires; the owner then opens and authenticates a new one. This is
// simpler than reauthentication (KIP-368), at the cost of one handshake per session.
void BrokerConnection::limit_login(int64_t lifetime_ms) {
  runtime::Shard& shard = runtime::Shard::current();
  const int64_t now_us = shard.now_us();
  const int64_t end_us = now_us + lifetime_ms * 950;  // leaves a margin before the session really expires
  login_timer_ = shard.call_at(now_us + lifetime_ms * 800, [this, end_us] {
    is_login_ending_ = true;
    login_timer_ = runtime::Shard::current().call_at(end_us, [this] {
      login_timer_ = runtime::no_timer;
      close();
    });
    if (in_flight_.empty()) close();
  });
}

BrokerConnection::BrokerConnection(std::unique_ptr<runtime::Connection> connection, ConnectionOptions options)
    : connection_(std::move(connection)), options_(std::move(options)) {}
BrokerConnection::~BrokerConnection() = default;

client_result<int16_t> BrokerConnection::choose_version(ApiKey key, VersionRange ours, int16_t max_version) const {
  const auto offered = offered_.find(static_cast<int16_t>(key));
  const std::string_view name = protocol::api_info(key).name;
  if (offered == offered_.end()) {
    return fail(Error{.kind = Error::Kind::unsupported,
                      .code = ErrorCode::unsupported_version,
                      .message = fmt::format("the broker at {} does not support {}", address_, name),
                      .advice = "List the supported APIs with: moldau api-versions"});
  }
  const int16_t low = std::max(ours.min, offered->second.min);
  const int16_t high = std::min({ours.max, offered->second.max, max_version});
  if (low > high) {
    return fail(Error{.kind = Error::Kind::unsupported,
                      .code = ErrorCode::unsupported_version,
                      .message = fmt::format(
                          "the broker at {} supports {} versions {} to {}, but this client supports {} to {}", address_,
                          name, offered->second.min, offered->second.max, ours.min, std::min(ours.max, max_version)),
                      .advice = "Use a version of this program that is compatible with the broker"});
  }
  return high;
}

client_result<Bytes> BrokerConnection::request_frame(const AnyRequest& request, int16_t version) {
  protocol::Writer writer;
  writer.skip(size_prefix);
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
  writer.patch_int32(0, static_cast<int32_t>(writer.size() - size_prefix));
  return writer.take();
}

ByteView Answer::body() const {
  protocol::Reader reader(frame);
  reader.int32();
  if (protocol::api_info(key).response_header_version(version) >= 1) {
    std::vector<protocol::TaggedField> ignored;
    reader.unknown_tagged_fields(ignored);
  }
  return reader.failed() ? ByteView{} : reader.take(reader.remaining());
}

void Answer::pause(int32_t duration_ms) const {
  const int64_t end_us = runtime::Shard::current().now_us() + int64_t{duration_ms} * 1000;
  from->paused_until_us_ = std::max(from->paused_until_us_, end_us);
}

Error Answer::not_understood(const protocol::DecodeError& error) const { return from->not_understood(key, error); }

task<client_result<Answer>> BrokerConnection::exchange(AnyRequest request, int64_t extra_timeout_ms,
                                                       int16_t max_version) {
  MOLDAU_CO_TRY(const int16_t version, choose_version(request.key, request.versions, max_version));
  MOLDAU_CO_TRY(Bytes sent, request_frame(request, version));
  MOLDAU_CO_TRY(Bytes frame, co_await exchange_frame(std::move(sent), extra_timeout_ms));
  has_served_ = true;
  co_return Answer{.key = request.key, .version = version, .frame = std::move(frame), .from = shared_from_this()};
}

task<client_result<>> BrokerConnection::send_only(AnyRequest request, int16_t max_version) {
  MOLDAU_CO_TRY(const int16_t version, choose_version(request.key, request.versions, max_version));
  MOLDAU_CO_TRY(Bytes frame, request_frame(request, version));
  co_return co_await send(std::move(frame));
}

Error BrokerConnection::not_understood(ApiKey key, const protocol::DecodeError& error) {
  Error malformed{.kind = Error::Kind::malformed,
                  .message = fmt::format("cannot decode the {} response from {}: {}", protocol::api_info(key).name,
                                         address_, error.to_string()),
                  .advice = "Please report this, and include the broker version"};
  break_off(malformed);
  return malformed;
}

// Sends ApiVersions in our highest version. A broker that does not support it returns its supported range in a version
// 0 response (KIP-511). Uses the connect timeout, since the peer may not be a broker at all.
task<client_result<>> BrokerConnection::negotiate() {
  using Request = protocol::ApiVersionsRequest;
  using Response = protocol::ApiVersionsResponse;
  Request request;
  request.client_software_name = "moldau";
  request.client_software_version = program_version;
  int16_t version = Request::valid_versions.max;
  while (true) {
    const int64_t less_ms = std::min<int64_t>(options_.connect_timeout_ms - options_.request_timeout_ms, 0);
    Answer answer{.key = ApiKey::api_versions, .version = version};
    MOLDAU_CO_TRY(Bytes sent, request_frame(request, version));
    MOLDAU_CO_TRY(answer.frame, co_await exchange_frame(std::move(sent), less_ms));
    const ByteView body = answer.body();
    const bool is_refused =
        body.size() >= 2 && ErrorCode{load_be<int16_t>(body.data())} == ErrorCode::unsupported_version;
    auto response = protocol::decode<Response>(body, is_refused ? int16_t{0} : version);
    if (!response) co_return fail(not_understood(ApiKey::api_versions, response.error()));
    if (is_refused && version > 0) {
      int16_t next = 0;
      for (const auto& api : response->api_keys) {
        if (api.api_key == static_cast<int16_t>(ApiKey::api_versions))
          next = std::min<int16_t>(api.max_version, version - 1);
      }
      version = std::max<int16_t>(next, 0);
      continue;
    }
    if (response->error_code != ErrorCode::none)
      co_return fail(server_error(response->error_code, fmt::format("ApiVersions request to {}", address_)));
    api_versions_ = std::move(*response);
    for (const auto& api : api_versions_.api_keys) offered_[api.api_key] = {api.min_version, api.max_version};
    co_return client_result<>{};
  }
}

task<client_result<Bytes>> BrokerConnection::exchange_frame(Bytes frame, int64_t extra_timeout_ms) {
  const auto self = shared_from_this();  // a caller may drop the connection while it waits
  runtime::Shard& shard = runtime::Shard::current();
  const int64_t timeout_ms = options_.request_timeout_ms + extra_timeout_ms;
  const int64_t begin_us = std::max(shard.now_us(), paused_until_us_);
  const runtime::TimerId timer = shard.call_at(begin_us + timeout_ms * 1000, [this, timeout_ms] {
    break_off({.kind = Error::Kind::timed_out,
               .message = fmt::format("no response from {} within {} ms", address_, timeout_ms),
               .advice = "Check the broker's log, or increase --timeout"});
  });
  Pending pending;
  {
    const auto held = co_await writing_.lock();  // lock before waiting for a slot, to preserve call order
    while (!broken_ && std::cmp_greater_equal(in_flight_.size(), options_.max_in_flight)) co_await slot_free_.wait();
    while (!broken_ && shard.now_us() < paused_until_us_) co_await slot_free_.wait_until(paused_until_us_);
    if (!broken_) {
      pending.correlation_id = load_be<int32_t>(frame.data() + size_prefix + 4);
      in_flight_.push_back(&pending);
      const runtime::OutputPart part{.bytes = frame};
      if (auto written = co_await connection_->write(std::span(&part, 1)); !written && !broken_) {
        break_off({.kind = Error::Kind::disconnected,
                   .message = fmt::format("the connection to {} was lost: {}", address_, written.error().message()),
                   .advice = "Is the broker still running? Try again"});
      }
    } else {
      pending.outcome = fail(*broken_);
    }
  }
  while (!pending.outcome) co_await pending.done.wait();
  shard.cancel(timer);
  slot_free_.notify_one();
  if (is_login_ending_ && in_flight_.empty()) close();
  co_return std::move(*pending.outcome);
}

task<client_result<>> BrokerConnection::send(Bytes frame) {
  const auto self = shared_from_this();
  const auto held = co_await writing_.lock();
  while (!broken_ && runtime::Shard::current().now_us() < paused_until_us_)
    co_await slot_free_.wait_until(paused_until_us_);
  if (broken_) co_return fail(*broken_);
  const runtime::OutputPart part{.bytes = frame};
  if (auto written = co_await connection_->write(std::span(&part, 1)); !written) {
    break_off({.kind = Error::Kind::disconnected,
               .message = fmt::format("the connection to {} was lost: {}", address_, written.error().message()),
               .advice = "Is the broker still running? Try again"});
    co_return fail(*broken_);
  }
  co_return client_result<>{};
}

task<void> BrokerConnection::read_answers() {
  const auto self = shared_from_this();
  while (!broken_) {
    auto frame = co_await read_frame();
    if (!frame) {
      break_off(std::move(frame).error());
      break;
    }
    const auto correlation_id = load_be<int32_t>(frame->data());
    if (in_flight_.empty() || in_flight_.front()->correlation_id != correlation_id) {
      break_off(
          {.kind = Error::Kind::malformed,
           .message = fmt::format("{} sent a response with unexpected correlation id {}", address_, correlation_id),
           .advice = "Is this a Kafka broker? Check host and port"});
      break;
    }
    Pending& pending = *in_flight_.front();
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
  std::ranges::copy(unread_.first(size), into.begin());
  unread_ = unread_.subspan(size);
  co_return size;
}

task<client_result<Bytes>> BrokerConnection::read_frame() {
  Bytes frame(size_prefix);
  size_t filled = 0;
  size_t wanted = size_prefix;
  bool is_size_known = false;
  while (true) {
    while (filled < wanted) {
      if (frame.size() == filled) frame.resize(std::min(wanted, filled + read_step_bytes));
      auto got = co_await read_some(MutableByteView(frame).subspan(filled));
      if (!got || *got == 0) {
        co_return fail(
            Error{.kind = Error::Kind::disconnected,
                  .message = fmt::format("the connection to {} was lost: {}", address_,
                                         got ? "the broker closed it" : got.error().message()),
                  .advice = "Check that the broker is still running and see its log for the reason, then try again"});
      }
      filled += *got;
    }
    if (is_size_known) co_return frame;
    const auto size = load_be<int32_t>(frame.data());
    if (size < 4 || static_cast<uint32_t>(size) > options_.response_max_bytes) {
      if (const std::string_view other = stranger(as_text(frame)); !other.empty())
        co_return fail(
            Error{.kind = Error::Kind::malformed, .message = fmt::format("{} is {}, not a broker", address_, other)});
      if (has_served_ && size > 0)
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
    wanted = static_cast<size_t>(size);
    filled = 0;
    if (has_served_) frame.reserve(wanted);  // avoids reallocation; pages are committed only when written
    frame.resize(std::min(wanted, read_step_bytes));
  }
}

void BrokerConnection::close() {
  break_off({.kind = Error::Kind::disconnected, .message = fmt::format("the connection to {} was closed", address_)});
}

void BrokerConnection::break_off(Error error) {
  if (broken_) return;
  broken_ = std::move(error);
  if (login_timer_ != runtime::no_timer)
    runtime::Shard::current().cancel(std::exchange(login_timer_, runtime::no_timer));
  connection_->close();
  for (Pending* pending : std::exchange(in_flight_, {})) {
    pending->outcome = fail(*broken_);
    pending->done.notify_all();
  }
  slot_free_.notify_all();
}

}  // namespace moldau::client
