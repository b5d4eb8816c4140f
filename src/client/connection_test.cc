#include "client/connection.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/scripted_broker_for_test.h"
#include "protocol/messages/heartbeat_request.h"
#include "protocol/messages/heartbeat_response.h"
#include "protocol/messages/list_groups_request.h"
#include "protocol/messages/list_groups_response.h"

namespace moldau::client {
namespace {

using protocol::ApiKey;
using protocol::HeartbeatRequest;
using protocol::HeartbeatResponse;
using ::testing::HasSubstr;

HeartbeatRequest heartbeat(std::string group = "g") {
  HeartbeatRequest request;
  request.group_id = std::move(group);
  return request;
}

// Responds to ApiVersions and forwards all other requests to `next`.
ScriptedConnection::Handler after_handshake(ScriptedConnection::Handler next) {
  return [next = std::move(next)](ScriptedConnection& connection, const ScriptedRequest& request) {
    if (request.key == ApiKey::api_versions)
      connection.respond(request, all_api_versions());
    else
      next(connection, request);
  };
}

// Opens a connection to the scripted broker, passes it to `callback`, and closes it.
using ConnectionCallback = std::function<task<void>(std::shared_ptr<BrokerConnection>)>;
task<void> with_connection(ScriptedEnvironment& environment, ConnectionOptions options,
                           const ConnectionCallback& callback) {
  runtime::Scope scope;
  auto opened = co_await BrokerConnection::open(environment, scope, {"script", 9092}, options);
  EXPECT_TRUE(opened) << (opened ? "" : opened.error().to_string());
  if (opened) {
    co_await callback(*opened);
    (*opened)->close();
  }
  co_await scope.join();
}
void run(ScriptedConnection::Handler handler, ConnectionOptions options, ConnectionCallback callback) {
  ScriptedEnvironment environment(std::move(handler));
  environment.run([&]() -> task<void> { return with_connection(environment, options, callback); });
}

task<void> expect_version(std::shared_ptr<BrokerConnection> connection, ApiKey key, int16_t expected) {
  const auto version = connection->choose_version(key, {0, 100});
  EXPECT_EQ(version ? *version : -1, expected);
  co_return;
}

task<void> expect_open_failure(ScriptedEnvironment& environment, ConnectionOptions options, Error& error) {
  runtime::Scope scope;
  auto opened = co_await BrokerConnection::open(environment, scope, {"script", 9092}, options);
  EXPECT_FALSE(opened);
  if (!opened) error = opened.error();
  co_await scope.join();
}
Error open_error(ScriptedConnection::Handler handler, ConnectionOptions options = {}) {
  ScriptedEnvironment environment(std::move(handler));
  Error error;
  environment.run([&]() -> task<void> { return expect_open_failure(environment, options, error); });
  return error;
}

TEST(BrokerConnection, identifies_services_that_are_not_brokers) {
  for (const auto& [greeting, expected] :
       {std::pair("HTTP/1.1 400 Bad Request\r\n\r\n", "script:9092 is an HTTP server, not a broker"),
        std::pair("<!DOCTYPE html>", "script:9092 is an HTTP server, not a broker"),
        std::pair("SSH-2.0-OpenSSH_9.2p1\r\n", "script:9092 is an SSH server, not a broker"),
        std::pair("\x15\x03\x03\x02", "script:9092 is a TLS port, not a broker"),
        std::pair("220 mail ESMTP\r\n", "script:9092 sent a frame of")}) {
    const Error error = open_error([greeting](ScriptedConnection& connection, const ScriptedRequest&) {
      connection.send_raw(as_bytes(greeting));
    });
    EXPECT_EQ(error.kind, Error::Kind::cannot_connect);
    EXPECT_THAT(error.message, HasSubstr(expected));
    EXPECT_THAT(error.advice, HasSubstr("check host and port"));
  }
}

TEST(BrokerConnection, suggests_tls_when_peer_closes_without_responding) {
  const Error error =
      open_error([](ScriptedConnection& connection, const ScriptedRequest&) { connection.close_from_broker(); });
  EXPECT_EQ(error.kind, Error::Kind::cannot_connect);
  EXPECT_THAT(error.message, HasSubstr("script:9092 closed the connection"));
  EXPECT_THAT(error.advice, HasSubstr("TLS"));
}

TEST(BrokerConnection, applies_connect_timeout_to_unresponsive_peer) {
  const Error error = open_error([](ScriptedConnection&, const ScriptedRequest&) {},
                                 {.connect_timeout_ms = 20, .request_timeout_ms = 600'000});
  EXPECT_EQ(error.kind, Error::Kind::timed_out);
  EXPECT_THAT(error.message, HasSubstr("no response from script:9092 within 20 ms"));
  EXPECT_THAT(error.advice, HasSubstr("does not respond like a broker"));
}

TEST(BrokerConnection, downgrades_api_versions_request_for_old_broker) {
  std::vector<int16_t> request_versions;
  run(
      [&request_versions](ScriptedConnection& connection, const ScriptedRequest& request) {
        request_versions.push_back(request.version);
        protocol::ApiVersionsResponse response;
        auto& api_versions_entry = response.api_keys.emplace_back();
        api_versions_entry.api_key = 18;
        api_versions_entry.max_version = 2;
        auto& heartbeats = response.api_keys.emplace_back();
        heartbeats.api_key = static_cast<int16_t>(ApiKey::heartbeat);
        heartbeats.max_version = 3;
        if (request.version > 2) response.error_code = protocol::ErrorCode::unsupported_version;
        connection.respond(request, response, request.version > 2 ? 0 : request.version);
      },
      {},
      [](std::shared_ptr<BrokerConnection> connection) { return expect_version(connection, ApiKey::heartbeat, 3); });
  EXPECT_EQ(request_versions, (std::vector<int16_t>{5, 2}));
}

TEST(BrokerConnection, rejects_oversized_string_and_stays_usable) {
  run(after_handshake([](ScriptedConnection& connection, const ScriptedRequest& request) {
        connection.respond(request, HeartbeatResponse{});
      }),
      {}, [](std::shared_ptr<BrokerConnection> connection) -> task<void> {
        const auto rejected = co_await connection->call<HeartbeatResponse>(heartbeat(std::string(32'768, 'g')));
        EXPECT_THAT(rejected ? "" : rejected.error().message, HasSubstr("longer than 32767 bytes"));
        EXPECT_TRUE(co_await connection->call<HeartbeatResponse>(heartbeat(std::string(32'767, 'g'))));
      });
}

task<void> expect_unsupported(std::shared_ptr<BrokerConnection> connection) {
  const auto version = connection->choose_version(ApiKey::fetch, {4, 18});
  EXPECT_FALSE(version);
  if (!version)
    EXPECT_THAT(version.error().to_string(), HasSubstr("Fetch versions 0 to 3, but this client supports 4 to 18"));
  const auto missing = connection->choose_version(ApiKey::produce, {3, 13});
  EXPECT_FALSE(missing);
  if (!missing) EXPECT_THAT(missing.error().to_string(), HasSubstr("does not support Produce"));
  co_return;
}

TEST(BrokerConnection, reports_incompatible_version_ranges) {
  run(
      [](ScriptedConnection& connection, const ScriptedRequest& request) {
        protocol::ApiVersionsResponse response;
        auto& fetch = response.api_keys.emplace_back();
        fetch.api_key = static_cast<int16_t>(ApiKey::fetch);
        fetch.max_version = 3;
        connection.respond(request, response);
      },
      {}, expect_unsupported);
}

task<void> call_and_record(std::shared_ptr<BrokerConnection> connection, std::string group,
                           std::vector<std::string>& outcomes) {
  auto response = co_await connection->call<HeartbeatResponse>(heartbeat(group));
  outcomes.push_back(response ? fmt::format("{}:{}", group, response->message.throttle_time_ms)
                              : response.error().message);
}

task<void> call_many(std::shared_ptr<BrokerConnection> connection, std::vector<std::string> groups,
                     std::vector<std::string>& outcomes) {
  runtime::Scope calls;
  for (const std::string& group : groups) calls.spawn(call_and_record(connection, group, outcomes));
  co_await calls.join();
}

TEST(BrokerConnection, sends_requests_in_order_up_to_max_in_flight) {
  std::vector<std::string> outcomes;
  std::vector<ScriptedRequest> pending;
  size_t peak_in_flight = 0;
  int response_count = 0;
  ConnectionOptions options;
  options.max_in_flight = 3;
  const auto respond_to_oldest = [&](ScriptedConnection& connection) {
    HeartbeatResponse response;
    response.throttle_time_ms = ++response_count;
    const ScriptedRequest request = pending.front();
    pending.erase(pending.begin());
    connection.respond(request, response);
  };
  run(after_handshake([&](ScriptedConnection& connection, const ScriptedRequest& request) {
        pending.push_back(request);
        peak_in_flight = std::max(peak_in_flight, pending.size());
        if (pending.size() == 3 || response_count >= 4) respond_to_oldest(connection);
        if (response_count == 5) {
          while (!pending.empty()) respond_to_oldest(connection);
        }
      }),
      options, [&outcomes](std::shared_ptr<BrokerConnection> connection) {
        return call_many(connection, {"a", "b", "c", "d", "e", "f", "g"}, outcomes);
      });
  EXPECT_EQ(peak_in_flight, 3U);
  EXPECT_EQ(outcomes, (std::vector<std::string>{"a:1", "b:2", "c:3", "d:4", "e:5", "f:6", "g:7"}));
}

// KIP-219: the broker may mute the connection until the throttle time has elapsed.
TEST(BrokerConnection, delays_next_request_by_throttle_time) {
  constexpr int32_t throttle_ms = 50;
  std::vector<int64_t> arrival_us;
  run(after_handshake([&arrival_us](ScriptedConnection& connection, const ScriptedRequest& request) {
        arrival_us.push_back(runtime::Shard::current().read_clock_us());
        HeartbeatResponse response;
        if (arrival_us.size() == 1) response.throttle_time_ms = throttle_ms;
        connection.respond(request, response);
      }),
      {}, [](std::shared_ptr<BrokerConnection> connection) -> task<void> {
        for (int i = 0; i < 3; ++i) EXPECT_TRUE(co_await connection->call<HeartbeatResponse>(heartbeat()));
      });
  ASSERT_EQ(arrival_us.size(), 3U);
  EXPECT_GE(arrival_us[1] - arrival_us[0], throttle_ms * 1000);
  EXPECT_LT(arrival_us[2] - arrival_us[1], throttle_ms * 1000);
}

TEST(BrokerConnection, fails_every_call_when_the_peer_closes) {
  std::vector<std::string> outcomes;
  run(after_handshake([&](ScriptedConnection& connection, const ScriptedRequest& request) {
        if (request.correlation_id == 2) connection.close_from_broker();
      }),
      {}, [&outcomes](std::shared_ptr<BrokerConnection> connection) {
        return call_many(connection, {"a", "b", "c"}, outcomes);
      });
  ASSERT_EQ(outcomes.size(), 3U);
  for (const std::string& line : outcomes) EXPECT_THAT(line, HasSubstr("the broker closed it"));
}

TEST(BrokerConnection, rejects_response_with_wrong_correlation_id) {
  std::vector<std::string> outcomes;
  run(after_handshake([&](ScriptedConnection& connection, const ScriptedRequest& request) {
        ScriptedRequest other = request;
        other.correlation_id += 7;
        connection.respond(other, HeartbeatResponse{});
      }),
      {}, [&outcomes](std::shared_ptr<BrokerConnection> connection) { return call_many(connection, {"a"}, outcomes); });
  EXPECT_THAT(outcomes.at(0), HasSubstr("unexpected correlation id"));
}

TEST(BrokerConnection, rejects_invalid_frame_sizes_without_allocating) {
  for (const char* frame : {"7fffffff", "ffffffff", "00000003000000"}) {
    std::vector<std::string> outcomes;
    run(after_handshake(
            [&](ScriptedConnection& connection, const ScriptedRequest&) { connection.send_raw(from_hex(frame)); }),
        {},
        [&outcomes](std::shared_ptr<BrokerConnection> connection) { return call_many(connection, {"a"}, outcomes); });
    EXPECT_THAT(outcomes.at(0), HasSubstr("sent a frame of")) << frame;
  }
}

TEST(BrokerConnection, reports_undecodable_response) {
  std::vector<std::string> outcomes;
  run(after_handshake([&](ScriptedConnection& connection, const ScriptedRequest& request) {
        Bytes frame = from_hex("0000000600000000001234");
        frame.resize(10);
        store_be<int32_t>(frame.data() + 4, request.correlation_id);
        connection.send_raw(frame);
      }),
      {}, [&outcomes](std::shared_ptr<BrokerConnection> connection) {
        return call_many(connection, {"a", "b"}, outcomes);
      });
  EXPECT_THAT(outcomes.at(0), HasSubstr("cannot decode the Heartbeat response"));
}

TEST(BrokerConnection, times_out_without_response) {
  std::vector<std::string> outcomes;
  ConnectionOptions options;
  options.request_timeout_ms = 20;
  run(after_handshake([](ScriptedConnection&, const ScriptedRequest&) {}), options,
      [&outcomes](std::shared_ptr<BrokerConnection> connection) { return call_many(connection, {"a"}, outcomes); });
  EXPECT_THAT(outcomes.at(0), HasSubstr("no response from script:9092 within 20 ms"));
}

task<void> expect_cannot_connect(ScriptedEnvironment& environment) {
  runtime::Scope scope;
  auto opened = co_await BrokerConnection::open(environment, scope, {"script", 9092});
  EXPECT_FALSE(opened);
  if (!opened) {
    EXPECT_EQ(opened.error().kind, Error::Kind::cannot_connect);
    EXPECT_FALSE(opened.error().advice.empty());
  }
  co_await scope.join();
}

TEST(BrokerConnection, reports_peer_that_is_not_a_broker) {
  ScriptedEnvironment environment([](ScriptedConnection& connection, const ScriptedRequest&) {
    connection.send_raw(as_bytes("HTTP/1.1 400 Bad Request\r\n\r\n"));
  });
  environment.run([&environment] { return expect_cannot_connect(environment); });
}

TEST(BrokerConnection, reports_connection_refused) {
  ScriptedEnvironment environment(nullptr);
  environment.run([&environment] { return expect_cannot_connect(environment); });
}

}  // namespace
}  // namespace moldau::client
