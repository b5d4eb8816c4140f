#include "http/http_server.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/thread_pool.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <chrono>
#include <functional>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/text.h"
#include "http/connection_limits.h"
#include "http/gzip.h"
#include "http/http_response.h"
#include "http/series_limiter.h"

namespace moldau::http {

namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
using tcp = asio::ip::tcp;

constexpr uint32_t request_max_bytes = 8 * 1024;
constexpr uint64_t body_max_bytes = 1024 * 1024;  // applies only if a PageHandler is set
constexpr std::chrono::seconds io_timeout{10};

IpAddress address_of(const tcp::endpoint& endpoint) {
  return parse_ip_address(endpoint.address().to_string()).value_or(IpAddress{}).unmapped();
}

bool is_loopback(const IpAddress& address) {
  return address.size == 4 ? address.bytes[0] == std::byte{127} : address == parse_ip_address("::1");
}

// "Name:9644" -> "name", "[::1]:9644" -> "::1"
std::string parse_host(std::string_view header) {
  if (header.starts_with('[')) return lower_case(header.substr(1, header.find(']') - 1));
  return lower_case(header.substr(0, header.find(':')));
}

HttpRequest to_http_request(beast::http::request<beast::http::string_body>& message, const IpAddress& peer,
                            const IpAddress& local) {
  const auto header = [&message](const char* name) { return std::string(message[name]); };
  const auto has_any = [&message](std::initializer_list<const char*> names) {
    return std::ranges::any_of(names, [&message](const char* name) { return message.count(name) > 0; });
  };
  return {.method = std::string(message.method_string()),
          .target = std::string(message.target()),
          .host = parse_host(header("Host")),
          .cookie = header("Cookie"),
          .body = std::move(message.body()),
          .has_csrf_header = has_any({"X-Moldau"}),
          .is_from_browser = has_any({"Accept-Language", "Origin", "Referer", "Sec-Fetch-Site"}) ||
                             header("User-Agent").starts_with("Mozilla/"),
          .fetch_site = header("Sec-Fetch-Site"),
          .fetch_destination = header("Sec-Fetch-Dest"),
          .local_address = local,
          // A service mesh sidecar forwards remote requests from a loopback address to the pod's address. Check both
          // ends of the connection, or those requests would count as local.
          .is_loopback = is_loopback(peer) && is_loopback(local),
          .is_forwarded = has_any({"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Real-IP", "Via"})};
}

class Session;

// State shared by a server's sessions. Used only on the I/O thread.
struct ServerState {
  MetricsSource& source;
  std::string version;
  PageHandler* pages = nullptr;
  HostNames allowed_hosts;
  std::function<void()> on_scrape;
  std::vector<Session*> sessions;  // open sessions, oldest first

  // Evicts connections other than `exempt` until the limits are met.
  void enforce_limits(const Session& exempt);
  [[nodiscard]] bool has_room_for_page_request(size_t body_bytes) const;
};

// One connection. Owned by its pending I/O operation or by the handler that is preparing its response.
class Session : public std::enable_shared_from_this<Session> {
 public:
  Session(tcp::socket socket, ServerState& server_state) : stream_(std::move(socket)), server_state_(server_state) {
    beast::error_code ignored;
    load.peer = address_of(stream_.socket().remote_endpoint(ignored));
    server_state_.sessions.push_back(this);
  }
  ~Session() { std::erase(server_state_.sessions, this); }

  ConnectionLoad load;  // exempt from eviction while the PageHandler is processing the request
  struct Scrape {
    ScrapeOptions options;
    std::shared_ptr<Session> self;
    bool is_collecting = false;  // the metrics collection in progress will serve this request
  };
  std::optional<Scrape> scrape;  // set while waiting for metrics

  void start() {
    server_state_.enforce_limits(*this);
    parser_.header_limit(request_max_bytes);
    parser_.body_limit(server_state_.pages == nullptr ? request_max_bytes : body_max_bytes);
    stream_.expires_after(io_timeout);
    beast::http::async_read_header(
        stream_, buffer_, parser_,
        [self = shared_from_this()](beast::error_code error, size_t) { self->read_body(error); });
  }

  void close() {
    const auto self = shared_from_this();
    std::erase(server_state_.sessions, this);
    scrape.reset();
    stream_.close();
  }

  // `response` is shared, because one metrics collection can serve several scrapes.
  void write(std::shared_ptr<const HttpResponse> response) {
    if (!is_open()) return;
    payload_ = std::move(response);
    load = {.peer = load.peer, .body_bytes = payload_->body.size(), .shared_body = payload_.get()};
    server_state_.enforce_limits(*this);
    response_.result(static_cast<beast::http::status>(payload_->status));
    response_.version(11);
    response_.set(beast::http::field::content_type, payload_->content_type);
    response_.set(beast::http::field::cache_control, "no-store");
    response_.set("Content-Security-Policy", "default-src 'self'; frame-ancestors 'none'; base-uri 'none'");
    response_.set("Cross-Origin-Resource-Policy", "same-origin");
    response_.set("X-Content-Type-Options", "nosniff");
    response_.set("Referrer-Policy", "no-referrer");
    for (const auto& [name, value] : payload_->headers) response_.set(name, value);
    if (payload_->status == 405) response_.set(beast::http::field::allow, "GET, HEAD");
    response_.keep_alive(false);
    response_.content_length(payload_->body.size());
    if (!is_head_) response_.body() = {payload_->body.data(), payload_->body.size()};
    stream_.expires_after(io_timeout);
    beast::http::async_write(stream_, response_, [self = shared_from_this()](beast::error_code, size_t) {
      beast::error_code ignored;
      self->stream_.socket().shutdown(tcp::socket::shutdown_send, ignored);
      self->close();
    });
  }

 private:
  // Completion handlers must check this, because they may have been queued before the session was evicted.
  [[nodiscard]] bool is_open() { return stream_.socket().is_open(); }
  void write(HttpResponse response) { write(std::make_shared<const HttpResponse>(std::move(response))); }

  void read_body(beast::error_code error) {
    if (error || !is_open() || parser_.is_done()) return respond(error);
    load.body_bytes = parser_.content_length().value_or(body_max_bytes);
    server_state_.enforce_limits(*this);
    beast::http::async_read(
        stream_, buffer_, parser_,
        [self = shared_from_this()](beast::error_code read_error, size_t) { self->respond(read_error); });
  }

  void respond(beast::error_code error) {
    if (!is_open()) return;
    if (error) return reject(error);
    is_head_ = parser_.get().method() == beast::http::verb::head;
    beast::error_code ignored;
    HttpRequest request =
        to_http_request(parser_.get(), load.peer, address_of(stream_.socket().local_endpoint(ignored)));
    if (auto rejection = reject_cross_origin(request, server_state_.allowed_hosts)) return write(std::move(*rejection));
    if (auto options = parse_scrape(request.method, request.target)) {
      options->is_compressed = accepts_gzip(std::string(parser_.get()["Accept-Encoding"]));
      scrape = Scrape{.options = *options, .self = shared_from_this()};
      return server_state_.on_scrape();
    }
    if (server_state_.pages == nullptr || is_monitoring_path(request.target))
      return write(handle_http_request(request.method, request.target, server_state_.source));
    if (!server_state_.has_room_for_page_request(request.body.size()))
      return write(error_response(request, 503, "the console has too many requests", "Try again in a moment"));
    dispatch_to_pages(std::move(request));
  }

  void reject(beast::error_code error) {
    const bool is_from_parser = error.category() == make_error_code(beast::http::error::bad_method).category();
    if (!is_from_parser || error == beast::http::error::end_of_stream) return;  // the client disconnected or timed out
    if (error == beast::http::error::body_limit) return write({.status = 413, .body = "Request body too large.\n"});
    if (error == beast::http::error::header_limit || error == beast::http::error::buffer_overflow)
      return write({.status = 431, .body = "Request too large.\n"});
    write({.status = 400, .body = "Malformed HTTP request.\n"});
  }

  void dispatch_to_pages(HttpRequest request) {
    load = {.peer = load.peer, .body_bytes = request.body.size(), .is_protected = true};
    request.canceled = cancellation_.get_token();
    stream_.socket().async_read_some(asio::buffer(&disconnect_probe_, 1),
                                     [self = shared_from_this()](beast::error_code error, size_t) {
                                       if (error) self->cancellation_.request_stop();
                                     });
    server_state_.pages->handle(std::move(request), [self = shared_from_this(),
                                                     executor = stream_.get_executor()](HttpResponse response) mutable {
      // Move the session into the handler, so that it is released on the server's thread.
      asio::post(executor, [self = std::move(self), response = std::move(response)]() mutable {
        self->write(std::move(response));
      });
    });
  }

  beast::tcp_stream stream_;
  ServerState& server_state_;
  bool is_head_ = false;
  beast::flat_buffer buffer_{2 * request_max_bytes};
  beast::http::request_parser<beast::http::string_body> parser_;
  std::stop_source cancellation_;
  char disconnect_probe_ = 0;  // read buffer for detecting a disconnect; clients send nothing after the request
  std::shared_ptr<const HttpResponse> payload_;
  beast::http::response<beast::http::span_body<const char>> response_;
};

void ServerState::enforce_limits(const Session& exempt) {
  while (true) {
    std::vector<ConnectionLoad> loads;
    for (const Session* session : sessions) loads.emplace_back(session->load).is_protected |= session == &exempt;
    const auto evicted = choose_eviction(loads);
    if (!evicted) return;
    sessions[*evicted]->close();
  }
}

bool ServerState::has_room_for_page_request(size_t body_bytes) const {
  size_t requests = 1;
  for (const Session* session : sessions) {
    if (!session->load.is_protected) continue;
    ++requests;
    body_bytes += session->load.body_bytes;
  }
  return requests <= max_page_requests && body_bytes <= max_page_request_bytes;
}

class BeastServer final : public HttpServer {
 public:
  BeastServer(MetricsSource& source, std::string version, PageHandler* pages, HostNames allowed_hosts)
      : server_state_{.source = source,
                      .version = std::move(version),
                      .pages = pages,
                      .allowed_hosts = std::move(allowed_hosts),
                      .on_scrape = [this] { collect(); }},
        acceptor_(context_) {}

  ~BeastServer() override {
    BeastServer::stop();
    while (!server_state_.sessions.empty()) server_state_.sessions.back()->close();
  }

  void stop() override {
    context_.stop();
    if (thread_.joinable()) thread_.join();
    collector_.join();
  }

  std::optional<std::string> listen(const std::string& host, uint16_t port) {
    beast::error_code error;
    tcp::resolver resolver(context_);
    const auto found = resolver.resolve(host.empty() ? "0.0.0.0" : host, std::to_string(port), error);
    const tcp::endpoint endpoint = error || found.empty() ? tcp::endpoint{} : found.begin()->endpoint();
    if (!error) acceptor_.open(endpoint.protocol(), error);
    if (!error) acceptor_.set_option(asio::socket_base::reuse_address(true), error);
    if (!error) acceptor_.bind(endpoint, error);
    if (!error) acceptor_.listen(asio::socket_base::max_listen_connections, error);
    if (error) {
      return fmt::format(
          "cannot listen on {}:{}: {}. Set moldau.http.listener to a free address, or to an empty value to disable "
          "HTTP",
          host, port, error.message());
    }
    port_ = acceptor_.local_endpoint(error).port();
    accept();
    thread_ = std::thread([this] { context_.run(); });
    return std::nullopt;
  }

  uint16_t port() const override { return port_; }

 private:
  void accept() {
    acceptor_.async_accept([this](beast::error_code error, tcp::socket socket) {
      if (error == asio::error::operation_aborted) return;
      if (error) {
        // Usually the process is out of file descriptors. Retrying immediately would spin.
        accept_retry_timer_.expires_after(std::chrono::milliseconds(100));
        accept_retry_timer_.async_wait([this](beast::error_code canceled) {
          if (!canceled) accept();
        });
        return;
      }
      std::make_shared<Session>(std::move(socket), server_state_)->start();
      accept();
    });
  }

  // Collects metrics once for the oldest pending scrape and all other scrapes that have the same options.
  void collect() {
    const auto oldest = std::ranges::find_if(server_state_.sessions,
                                             [](const Session* session) { return session->scrape.has_value(); });
    if (is_collecting_ || oldest == server_state_.sessions.end()) return;
    is_collecting_ = true;
    const Session::Scrape& first = *(*oldest)->scrape;
    for (Session* session : server_state_.sessions)
      if (session->scrape) session->scrape->is_collecting = session->scrape->options == first.options;
    asio::post(collector_, [this, options = first.options] {
      auto response = std::make_shared<const HttpResponse>(
          handle_scrape(options, server_state_.source, limiter_, server_state_.version));
      asio::post(context_, [this, response = std::move(response)] { send_metrics(response); });
    });
  }

  void send_metrics(const std::shared_ptr<const HttpResponse>& response) {
    std::vector<std::shared_ptr<Session>> recipients;
    for (Session* session : server_state_.sessions)
      if (session->scrape && session->scrape->is_collecting)
        recipients.push_back(std::exchange(session->scrape, std::nullopt)->self);
    for (const auto& session : recipients) session->write(response);
    is_collecting_ = false;
    collect();
  }

  ServerState server_state_;  // must outlive context_, whose pending handlers own sessions that refer to this state
  asio::io_context context_{1};
  tcp::acceptor acceptor_;
  asio::steady_timer accept_retry_timer_{context_};
  uint16_t port_ = 0;
  std::thread thread_;
  SeriesLimiter limiter_;  // used only by `collector_`
  asio::thread_pool collector_{1};
  bool is_collecting_ = false;
};

}  // namespace

result<std::unique_ptr<HttpServer>, std::string> HttpServer::start(const std::string& host, uint16_t port,
                                                                   MetricsSource& source, std::string version,
                                                                   PageHandler* pages, HostNames allowed_hosts) {
  auto server = std::make_unique<BeastServer>(source, std::move(version), pages, std::move(allowed_hosts));
  if (auto error = server->listen(host, port)) return fail(std::move(*error));
  log_info("serving {}/health, /ready and /metrics on http://{}:{}", pages == nullptr ? "" : "the console, ", host,
           server->port());
  return server;
}

}  // namespace moldau::http
