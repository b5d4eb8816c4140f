// These tests load libcurl, and use real sockets on 127.0.0.1 with ports chosen by the kernel.
#include <gtest/gtest.h>

#include <cstdlib>

#include "runtime/real/test_world.h"
#include "runtime/scope.h"

namespace moldau::runtime::real {
namespace {

// An HTTP server that returns a fixed response and records the last request.
struct FakeWebServer {
  explicit FakeWebServer(Environment& environment, std::string text) : response(std::move(text)) {
    setenv("no_proxy", "*", 1);
    listener = *environment.network().listen({"127.0.0.1", 0}, [this](std::unique_ptr<Connection> connection) {
      connections.spawn(serve(std::move(connection)));
    });
  }
  task<void> serve(std::unique_ptr<Connection> connection) {
    Bytes buffer(4096);
    const auto size = co_await connection->read(buffer);
    if (!size) co_return;
    request = as_text(ByteView(buffer).first(*size));
    const OutputPart parts[] = {{.bytes = as_bytes(response)}};
    (void)co_await connection->write(parts);
    if (response.empty()) (void)co_await connection->read(buffer);  // hang until the client disconnects
  }
  [[nodiscard]] std::string url() const { return "http://" + listener->address().to_string() + "/keys"; }
  task<void> stop() {
    listener->close();
    co_await connections.join();
  }

  std::string response;
  std::string request;
  Scope connections;
  std::unique_ptr<Listener> listener;
};

TEST(WebClient, gets_and_posts) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    FakeWebServer server(environment, "HTTP/1.1 201 Created\r\nContent-Length: 4\r\n\r\nkeys");
    const auto response = co_await environment.fetch({.url = server.url(), .headers = {"X-Name: value"}});
    EXPECT_TRUE(response) << response.error();
    if (response) EXPECT_EQ(std::pair(response->status, response->body), std::pair(201, std::string("keys")));
    EXPECT_TRUE(server.request.starts_with("GET /keys HTTP/1.1\r\n"));
    EXPECT_NE(server.request.find("X-Name: value\r\n"), std::string::npos);
    EXPECT_TRUE(co_await environment.fetch({.url = server.url(), .form = "a=b"}));
    EXPECT_TRUE(server.request.starts_with("POST /keys HTTP/1.1\r\n"));
    EXPECT_TRUE(server.request.ends_with("\r\n\r\na=b"));
    co_await server.stop();
  });
}

TEST(WebClient, limits_size_time_and_protocols) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    FakeWebServer large(environment, "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nkeys");
    EXPECT_EQ((co_await environment.fetch({.url = large.url(), .max_response_bytes = 3})).error(),
              "the response exceeds 3 bytes");
    FakeWebServer silent(environment, "");
    EXPECT_FALSE(co_await environment.fetch({.url = silent.url(), .timeout_ms = 20}));
    const auto stop = std::make_shared<std::atomic<bool>>(true);
    EXPECT_FALSE(co_await environment.fetch({.url = silent.url(), .stop = stop}));
    EXPECT_FALSE(co_await environment.fetch({.url = "file:///etc/passwd"}));
    co_await large.stop();
    co_await silent.stop();
  });
}

}  // namespace
}  // namespace moldau::runtime::real
