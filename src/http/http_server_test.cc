#include "http/http_server.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <condition_variable>
#include <future>
#include <list>
#include <mutex>
#include <string>

#include "http/connection_limits.h"

namespace moldau::http {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

struct FakeMetrics : MetricsSource {
  std::vector<MetricFamily> collect(MetricsGranularity) override {
    return {{"moldau_x_total", "X.", MetricKind::counter, {MetricSample{.value = 4}}}};
  }
  Readiness readiness() override { return {.is_ready = true}; }
};

// Sends `request` and returns everything that the server sends before it closes the connection.
std::string round_trip(uint16_t port, const std::string& request) {
  boost::asio::io_context context;
  boost::asio::ip::tcp::socket socket(context);
  socket.connect({boost::asio::ip::make_address("127.0.0.1"), port});
  boost::system::error_code error;
  boost::asio::write(socket, boost::asio::buffer(request), error);
  std::string response;
  boost::asio::read(socket, boost::asio::dynamic_buffer(response), error);
  return response;
}

class HttpServerTest : public ::testing::Test {
 protected:
  FakeMetrics node;
  std::unique_ptr<HttpServer> server = *HttpServer::start("127.0.0.1", 0, node, "1.2.3");
};

TEST_F(HttpServerTest, metrics_are_served_and_the_connection_is_closed) {
  const std::string response = round_trip(server->port(), "GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n");
  EXPECT_THAT(response, StartsWith("HTTP/1.1 200 OK\r\n"));
  EXPECT_THAT(response, HasSubstr("text/plain; version=0.0.4"));
  EXPECT_THAT(response, HasSubstr("moldau_x_total 4\n"));
}

TEST_F(HttpServerTest, head_response_has_content_length_but_no_body) {
  const std::string response = round_trip(server->port(), "HEAD /health HTTP/1.1\r\nHost: x\r\n\r\n");
  EXPECT_THAT(response, HasSubstr("Content-Length: 3\r\n"));
  EXPECT_THAT(response, ::testing::EndsWith("\r\n\r\n"));
}

TEST_F(HttpServerTest, malformed_and_oversized_requests_are_rejected) {
  EXPECT_THAT(round_trip(server->port(), std::string("\x16\x03\x01\x02\x00\x01\r\n\r\n", 10)),
              StartsWith("HTTP/1.1 400 "));
  EXPECT_THAT(round_trip(server->port(), "GET /" + std::string(20'000, 'a') + " HTTP/1.1\r\n\r\n"),
              StartsWith("HTTP/1.1 4"));
  EXPECT_THAT(round_trip(server->port(), "GET /health HTTP/1.1\r\nHost: x\r\n\r\n"), StartsWith("HTTP/1.1 200 "))
      << "the server must keep serving after bad requests";
}

TEST_F(HttpServerTest, port_in_use_error_names_the_setting) {
  const auto second = HttpServer::start("127.0.0.1", server->port(), node, "1");
  ASSERT_FALSE(second);
  EXPECT_THAT(second.error(), HasSubstr("moldau.http.listener"));
}

// Connections that send a request and read only on demand.
struct Clients {
  boost::asio::io_context context;
  std::list<boost::asio::ip::tcp::socket> sockets;

  void open(uint16_t port, size_t count, const std::string& request) {
    for (size_t i = 0; i < count; ++i) {
      sockets.emplace_back(context).connect({boost::asio::ip::make_address("127.0.0.1"), port});
      boost::system::error_code ignored;
      boost::asio::write(sockets.back(), boost::asio::buffer(request), ignored);
    }
  }
  std::string read_last() {
    std::string response;
    boost::system::error_code ignored;
    boost::asio::read(sockets.back(), boost::asio::dynamic_buffer(response), ignored);
    return response;
  }
};

std::string make_get_request(const std::string& path, const std::string& headers = "Host: 127.0.0.1\r\n") {
  return "GET " + path + " HTTP/1.1\r\n" + headers + "\r\n";
}

TEST_F(HttpServerTest, idle_and_half_sent_requests_do_not_lock_out_probes) {
  for (const char* request : {"", "GET /hea", "POST /health HTTP/1.1\r\nContent-Length: 1000\r\n\r\nsome"}) {
    Clients clients;
    clients.open(server->port(), 2 * max_http_connections, request);
    EXPECT_THAT(round_trip(server->port(), make_get_request("/health")), StartsWith("HTTP/1.1 200 ")) << request;
  }
}

TEST(HttpServer, slow_scrapes_do_not_block_probes_and_are_coalesced) {
  struct SlowMetrics : FakeMetrics {
    std::promise<void> release;
    std::shared_future<void> released = release.get_future();
    std::atomic<size_t> collections = 0;
    std::vector<MetricFamily> collect(MetricsGranularity granularity) override {
      ++collections;
      released.wait();
      return FakeMetrics::collect(granularity);
    }
  } node;
  const auto server = *HttpServer::start("127.0.0.1", 0, node, "1");
  Clients clients;
  clients.open(server->port(), 2 * max_http_connections, make_get_request("/metrics"));
  EXPECT_THAT(round_trip(server->port(), make_get_request("/health")), StartsWith("HTTP/1.1 200 "));
  node.release.set_value();
  EXPECT_THAT(clients.read_last(), HasSubstr("moldau_x_total 4\n"));
  EXPECT_LT(node.collections, max_http_connections / 2);
}

// Responds to /api/now immediately, and leaves all other requests pending.
struct SlowPages : PageHandler {
  std::mutex mutex;
  std::condition_variable_any changed;
  std::vector<std::pair<HttpRequest, ResponseCallback>> pending;

  void handle(HttpRequest request, ResponseCallback respond) override {
    if (request.target == "/api/now") return respond({.body = request.is_local() ? "local" : "remote"});
    const std::lock_guard lock(mutex);
    pending.emplace_back(std::move(request), std::move(respond));
    changed.notify_all();
  }
  void wait_for(size_t count) {
    std::unique_lock lock(mutex);
    changed.wait(lock, [&] { return pending.size() >= count; });
  }
};

class HttpPagesTest : public ::testing::Test {
 protected:
  ~HttpPagesTest() override {
    server->stop();
    pages.pending.clear();
  }
  std::string status_of(const std::string& path, const std::string& headers) {
    return round_trip(server->port(), make_get_request(path, headers)).substr(9, 3);
  }

  FakeMetrics node;
  SlowPages pages;
  std::unique_ptr<HttpServer> server = *HttpServer::start("127.0.0.1", 0, node, "1", &pages, {"own.example"});
};

TEST_F(HttpPagesTest, pending_page_requests_cannot_use_all_connections) {
  Clients clients;
  clients.open(server->port(), max_page_requests, make_get_request("/api/slow"));
  pages.wait_for(max_page_requests);
  EXPECT_THAT(round_trip(server->port(), make_get_request("/api/slow")), StartsWith("HTTP/1.1 503 "));
  clients.open(server->port(), max_http_connections, "");
  EXPECT_THAT(round_trip(server->port(), make_get_request("/health")), StartsWith("HTTP/1.1 200 "));
}

TEST_F(HttpPagesTest, body_size_is_limited_per_request_and_in_total) {
  const auto post = [](size_t bytes) {
    return "POST /api/slow HTTP/1.1\r\nHost: own.example\r\nX-Moldau: 1\r\nContent-Length: " + std::to_string(bytes) +
           "\r\n\r\n";
  };
  constexpr size_t max_body_bytes = 1 << 20;
  EXPECT_THAT(round_trip(server->port(), post(max_body_bytes + 1)), StartsWith("HTTP/1.1 413 "));
  Clients clients;
  clients.open(server->port(), max_page_request_bytes / max_body_bytes,
               post(max_body_bytes) + std::string(max_body_bytes, 'x'));
  pages.wait_for(max_page_request_bytes / max_body_bytes);
  EXPECT_THAT(round_trip(server->port(), post(1) + "x"), StartsWith("HTTP/1.1 503 "));
}

TEST_F(HttpPagesTest, request_is_canceled_when_client_disconnects) {
  Clients clients;
  clients.open(server->port(), 1, make_get_request("/api/slow"));
  pages.wait_for(1);
  std::unique_lock lock(pages.mutex);
  const std::stop_token canceled = pages.pending.front().first.canceled;
  EXPECT_FALSE(canceled.stop_requested());
  clients.sockets.clear();
  pages.changed.wait(lock, canceled, [] { return false; });
}

TEST_F(HttpPagesTest, request_forwarded_by_local_proxy_is_not_local) {
  EXPECT_THAT(round_trip(server->port(), make_get_request("/api/now")), testing::EndsWith("local"));
  EXPECT_THAT(
      round_trip(server->port(), make_get_request("/api/now", "Host: [::1]:1\r\nX-Forwarded-For: 192.0.2.7\r\n")),
      testing::EndsWith("remote"));
}

TEST_F(HttpPagesTest, only_non_browser_clients_may_use_any_host_name) {
  for (const char* path : {"/health", "/ready", "/metrics"}) {
    EXPECT_EQ(status_of(path, "Host: pod.example\r\nUser-Agent: kube-probe/1.33\r\n"), "200");
    EXPECT_EQ(status_of(path, "Host: Own.Example:1\r\nUser-Agent: Mozilla/5.0\r\n"), "200");
  }
  for (const char* path : {"/health", "/ready", "/metrics", "/", "/api/now"})
    for (const std::string browser : {"User-Agent: Mozilla/5.0", "User-Agent: curl\r\nAccept-Language:"})
      EXPECT_EQ(status_of(path, "Host: foreign.example\r\n" + browser + "\r\n"), "421") << path << browser;
  EXPECT_EQ(status_of("/api/now", "Host: foreign.example\r\n"), "421");
}

TEST_F(HttpPagesTest, cross_site_requests_are_rejected_except_links) {
  const std::string browser = "Host: 10.0.0.1\r\nUser-Agent: Mozilla/5.0\r\n";
  const std::string link = browser + "Sec-Fetch-Site: cross-site\r\nSec-Fetch-Dest: document\r\n";
  EXPECT_EQ(status_of("/metrics", link), "200");
  EXPECT_EQ(status_of("/api/now", link), "403");
  EXPECT_EQ(status_of("/metrics", browser + "Sec-Fetch-Site: same-site\r\nSec-Fetch-Dest: image\r\n"), "403");
  EXPECT_EQ(status_of("/api/now", browser), "403") << "without TLS, browsers do not send Sec-Fetch-Site";
  EXPECT_EQ(status_of("/api/now", browser + "X-Moldau: 1\r\n"), "200");
  EXPECT_EQ(status_of("/api/now", browser + "Sec-Fetch-Site: none\r\n"), "200");
  EXPECT_THAT(round_trip(server->port(), make_get_request("/metrics")), HasSubstr("frame-ancestors 'none'"));
}

}  // namespace
}  // namespace moldau::http
