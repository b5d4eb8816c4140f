// Shared by the load generators: command-line options, connections, and request-response sessions.
#pragma once

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "frames.h"
#include "protocol/messages/find_coordinator_request.h"
#include "protocol/messages/find_coordinator_response.h"
#include "runtime/environment.h"
#include "runtime/signal.h"

namespace moldau::bench {

using runtime::OutputPart;

// Command-line options, parsed from `program subcommand --KEY VALUE ...`.
class Settings {
 public:
  Settings(int argc, char** argv) {
    for (int i = 2; i + 1 < argc; i += 2) values_[std::string(argv[i]).substr(2)] = argv[i + 1];
  }
  [[nodiscard]] std::string text(const char* name, const char* fallback) const {
    const auto found = values_.find(name);
    return found == values_.end() ? fallback : found->second;
  }
  [[nodiscard]] int64_t number(const char* name, int64_t fallback) const {
    const auto found = values_.find(name);
    return found == values_.end() ? fallback : std::atoll(found->second.c_str());
  }

 private:
  std::map<std::string, std::string> values_;
};

inline int64_t percentile(std::vector<int64_t>& values, double fraction) {
  if (values.empty()) return 0;
  std::ranges::sort(values);
  return values[std::min(values.size() - 1, static_cast<size_t>(fraction * static_cast<double>(values.size())))];
}

// Reads the monotonic clock directly, because the shard's cached time advances only once per event loop iteration.
inline int64_t precise_now_us() {
  return std::chrono::duration_cast<std::chrono::microseconds>(std::chrono::steady_clock::now().time_since_epoch())
      .count();
}

// Exits the process if the server is unreachable.
inline task<std::unique_ptr<Connection>> connect(runtime::Environment& environment, const std::string& server) {
  const size_t colon = server.rfind(':');
  uint16_t port = 0;
  std::from_chars(server.data() + colon + 1, server.data() + server.size(), port);
  auto connection = co_await environment.network().connect({server.substr(0, colon), port}, 5000);
  if (!connection) {
    std::fprintf(stderr, "%s\n", connection.error().message().c_str());
    std::_Exit(1);
  }
  co_return std::move(*connection);
}

inline task<bool> send(Connection& connection, ByteView bytes) {
  const OutputPart parts[] = {{.bytes = bytes, .file = {}}};
  co_return (co_await connection.write(parts)).has_value();
}

inline task<ByteView> receive(FrameStream& frames) {
  while (true) {
    if (const auto frame = frames.next_frame()) co_return *frame;
    if (!co_await frames.fill()) {
      std::fprintf(stderr, "the server closed a connection\n");
      std::_Exit(1);
    }
  }
}

// A connection with at most one request in flight. Exits the process on connection or decoding errors.
class Session {
 public:
  explicit Session(std::unique_ptr<Connection> connection)
      : connection_(std::move(connection)), frames_(*connection_) {}

  template <class Response, class Request>
  task<Response> call(const Request& request, int16_t version) {
    const Bytes frame = request_frame(request, version);
    co_await send(*connection_, frame);
    const ByteView response_frame = co_await receive(frames_);
    auto response =
        protocol::decode<Response>(response_body(response_frame, version >= Request::first_flexible_version), version);
    if (!response) {
      std::fprintf(stderr, "cannot decode a response\n");
      std::_Exit(1);
    }
    co_return std::move(*response);
  }

 private:
  std::unique_ptr<Connection> connection_;
  FrameStream frames_;
};

inline task<void> sleep_until(int64_t deadline_us) {
  runtime::Signal sleep_signal;
  while (co_await sleep_signal.wait_until(deadline_us)) continue;
}

inline void check_ok(protocol::ErrorCode error, const char* operation) {
  if (error == protocol::ErrorCode::none) return;
  std::fprintf(stderr, "%s failed with error %d\n", operation, static_cast<int>(error));
  std::_Exit(1);
}

// Retries FindCoordinator until a coordinator is available. The first request triggers the creation of the
// coordinator's internal topic. `key_type` is 0 for groups and 1 for transactions.
inline task<void> find_coordinator(Session& session, const std::string& key, int8_t key_type) {
  protocol::FindCoordinatorRequest request;
  request.key_type = key_type;
  request.coordinator_keys = {key};
  while (true) {
    const auto response = co_await session.call<protocol::FindCoordinatorResponse>(request, 4);
    if (!response.coordinators.empty() && response.coordinators[0].error_code == protocol::ErrorCode::none) co_return;
    co_await sleep_until(runtime::Shard::current().now_us() + 50'000);
  }
}

}  // namespace moldau::bench
