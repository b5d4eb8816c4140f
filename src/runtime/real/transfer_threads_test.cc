// These tests load libcurl, and use real sockets on 127.0.0.1 with ports chosen by the kernel.
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <fstream>

#include "runtime/real/test_world.h"
#include "runtime/scope.h"
#include "runtime/transfers.h"

namespace moldau::runtime::real {
namespace {

// Answers each request that ends in `request_end` with `response`, and keeps the connection open.
struct KeepAliveServer {
  explicit KeepAliveServer(Environment& environment) {
    listener = *environment.network().listen({"127.0.0.1", 0}, [this](std::unique_ptr<Connection> connection) {
      connections.push_back(std::move(connection));
      tasks.spawn(serve(*connections.back()));
    });
  }
  task<void> serve(Connection& connection) {
    Bytes buffer(4096);
    while (true) {
      const auto size = co_await connection.read(buffer);
      if (!size || *size == 0) co_return;
      received += as_text(ByteView(buffer).first(*size));
      if (!received.ends_with(request_end)) continue;
      const OutputPart parts[] = {{.bytes = as_bytes(response)}};
      (void)co_await connection.write(parts);
    }
  }
  [[nodiscard]] TransferRequest request(std::string method = "GET") const {
    return {.method = std::move(method), .url = "http://" + listener->address().to_string(), .bypasses_proxy = true};
  }
  task<void> stop() {
    listener->close();
    for (const auto& connection : connections) connection->close();
    co_await tasks.join();
  }

  std::string request_end = "\r\n\r\n";
  std::string response;
  std::string received;
  std::vector<std::unique_ptr<Connection>> connections;
  Scope tasks;
  std::unique_ptr<Listener> listener;
};

task<void> expect_failure(Environment& environment, TransferRequest request, TransferError::Kind kind) {
  const auto response = co_await environment.transfers().send(std::move(request));
  EXPECT_TRUE(!response && response.error().kind == kind) << (response ? "succeeded" : response.error().message);
}

TEST(Transfers, reuse_a_connection_and_limit_only_successful_responses) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    KeepAliveServer server(environment);
    TransferRequest request = server.request();
    request.max_response_bytes = 3;
    server.response = "HTTP/1.1 404 Not Found\r\nContent-Length: 4\r\nX-Name:  a b \r\n\r\ngone";
    for (int i = 0; i < 3; ++i) {
      const TransferResponse response = (co_await environment.transfers().send(request)).value();
      EXPECT_EQ(response.status, 404);
      EXPECT_EQ(response.header("x-name"), "a b");
      EXPECT_EQ(as_text(response.body), "gone");
    }
    EXPECT_EQ(server.connections.size(), 1);
    server.response = "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nlong";
    co_await expect_failure(environment, request, TransferError::Kind::too_large);
    co_await server.stop();
  });
}

TEST(Transfers, limit_time_protocols_and_redirects) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    KeepAliveServer server(environment), target(environment);
    target.response = "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nkeys";
    const auto redirect_to = [&](const std::string& url) {
      server.response = "HTTP/1.1 302 Found\r\nContent-Length: 2\r\nLocation: " + url + "\r\n\r\ngo";
    };
    redirect_to(target.request().url);
    TransferRequest request = server.request();
    EXPECT_EQ((co_await environment.transfers().send(request)).value().status, 302);
    request.follows_redirects = true;
    const TransferResponse followed = (co_await environment.transfers().send(request)).value();
    EXPECT_EQ(as_text(followed.body), "keys");
    redirect_to("file:///etc/passwd");
    co_await expect_failure(environment, request, TransferError::Kind::setup);
    co_await expect_failure(environment, {.url = "file:///etc/passwd"}, TransferError::Kind::setup);
    server.request_end = "never";
    request.timeout_ms = 20;
    co_await expect_failure(environment, request, TransferError::Kind::network);
    co_await server.stop();
    co_await target.stop();
  });
}

TEST(Transfers, stream_the_start_of_a_file) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    const TemporaryDirectory directory;
    std::ofstream(directory / "file") << "start and rest";
    KeepAliveServer server(environment);
    server.request_end = "\r\n\r\nstart";
    server.response = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";
    TransferRequest request = server.request("PUT");
    request.body.file = (co_await environment.files().open(directory / "file", OpenMode::read)).value();
    request.body.size_bytes = 5;
    EXPECT_EQ((co_await environment.transfers().send(request)).value().status, 200);
    request.body.size_bytes = 500;
    co_await expect_failure(environment, request, TransferError::Kind::body);
    co_await server.stop();
  });
}

TEST(Transfers, download_beside_hung_uploads_and_cancel_them) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    KeepAliveServer silent(environment);
    const Bytes large(2 << 20);
    TransferRequest download = silent.request();
    download.stop = std::make_shared<std::atomic<bool>>();
    download.stall_timeout_ms = 3'600'000;
    TransferRequest upload = download;
    upload.method = "PUT";
    upload.body = {.bytes = large, .size_bytes = large.size()};
    Scope hung;
    for (int i = 0; i < 50; ++i) hung.spawn(expect_failure(environment, upload, TransferError::Kind::canceled));
    for (int i = 0; i < 16; ++i) hung.spawn(expect_failure(environment, download, TransferError::Kind::canceled));
    KeepAliveServer server(environment);
    server.response = "HTTP/1.1 204 No Content\r\n\r\n";
    const TransferRequest request = server.request();
    EXPECT_EQ((co_await environment.transfers().send(request)).value().status, 204);
    *download.stop = true;
    co_await hung.join();
    co_await silent.stop();
    co_await server.stop();
  });
}

task<void> open_mounted(Environment& environment, std::string path) {
  EXPECT_TRUE(co_await environment.transfers().mounted_files().open(std::move(path), OpenMode::read));
}

TEST(Transfers, a_blocked_open_leaves_the_shard_running) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    const TemporaryDirectory directory;
    EXPECT_EQ(mkfifo((directory / "pipe").c_str(), 0600), 0);
    Scope scope;
    scope.spawn(open_mounted(environment, directory / "pipe"));  // blocks until the pipe has a writer
    const std::ofstream writer(directory / "pipe");
    co_await scope.join();
  });
}

TEST(LowPriority, lowers_only_its_own_threads) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    const int before = getpriority(PRIO_PROCESS, 0);
    int lowered = 0;
    co_await environment.run_low_priority([&] { lowered = getpriority(PRIO_PROCESS, 0); });
    EXPECT_EQ(lowered, std::min(before + 10, 19));
    EXPECT_EQ(getpriority(PRIO_PROCESS, 0), before);
  });
}

}  // namespace
}  // namespace moldau::runtime::real
