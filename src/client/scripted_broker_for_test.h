// Test support: a scripted broker on a fake network without sockets.
#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "protocol/api_table.h"
#include "protocol/messages/api_versions_response.h"
#include "protocol/messages/find_coordinator_response.h"
#include "protocol/messages/metadata_response.h"
#include "protocol/messages/request_header.h"
#include "protocol/writer.h"
#include "runtime/environment.h"
#include "runtime/signal.h"
#include "runtime/simulated/world.h"

namespace moldau::client {

struct ScriptedRequest {
  protocol::ApiKey key{};
  int16_t version = 0;
  int32_t correlation_id = 0;
  Bytes frame;  // including the size prefix
};

template <class Request>
Request decode(const ScriptedRequest& request) {
  protocol::Reader reader(ByteView(request.frame).subspan(4));
  (void)protocol::decode<protocol::RequestHeader>(
      reader, protocol::api_info(request.key).request_header_version(request.version));
  auto decoded = protocol::decode<Request>(reader, request.version);
  EXPECT_TRUE(decoded.has_value());
  return decoded ? std::move(*decoded) : Request{};
}

// A fake broker connection. It passes each request to a handler, which may respond immediately, later, or never.
class ScriptedConnection : public runtime::Connection {
 public:
  using Handler = std::function<void(ScriptedConnection&, const ScriptedRequest&)>;
  explicit ScriptedConnection(Handler handler) : handler_(std::move(handler)) {}

  runtime::task<runtime::io_result<size_t>> read(MutableByteView into) override {
    while (output_.empty() && !is_closed_ && !is_closed_by_broker_) co_await changed_.wait();
    if (is_closed_) co_return fail(runtime::IoError{ECANCELED, "read", "script"});
    const size_t count = std::min(into.size(), output_.size());
    std::copy_n(output_.begin(), count, into.begin());
    output_.erase(output_.begin(), output_.begin() + static_cast<ptrdiff_t>(count));
    co_return count;
  }
  runtime::task<runtime::io_result<>> write(std::span<const runtime::OutputPart> parts) override {
    if (is_closed_) return runtime::ready(runtime::io_result<>(fail(runtime::IoError{ECANCELED, "write", "script"})));
    for (const auto& part : parts) input_.insert(input_.end(), part.bytes.begin(), part.bytes.end());
    while (input_.size() >= 12 && !is_closed_by_broker_) {
      const size_t size = static_cast<size_t>(load_be<int32_t>(input_.data())) + 4;
      if (input_.size() < size) break;
      ScriptedRequest request{.key = static_cast<protocol::ApiKey>(load_be<int16_t>(input_.data() + 4)),
                              .version = load_be<int16_t>(input_.data() + 6),
                              .correlation_id = load_be<int32_t>(input_.data() + 8),
                              .frame = Bytes(input_.begin(), input_.begin() + static_cast<ptrdiff_t>(size))};
      input_.erase(input_.begin(), input_.begin() + static_cast<ptrdiff_t>(size));
      handler_(*this, request);
    }
    if (is_write_stalled_) return write_when_released();
    return runtime::ready(runtime::io_result<>());
  }
  void close() override {
    is_closed_ = true;
    changed_.notify_all();
  }
  const runtime::Address& peer() const override { return address_; }
  const runtime::Address& local() const override { return address_; }

  // Closes the broker's side once the client has read all pending output.
  void close_from_broker() {
    is_closed_by_broker_ = true;
    changed_.notify_all();
  }
  // Stalls the client's current write: its bytes are delivered, but the call does not return until release_write().
  void stall_write() { is_write_stalled_ = true; }
  void release_write() {
    is_write_stalled_ = false;
    changed_.notify_all();
  }
  void send_raw(ByteView bytes) {
    output_.insert(output_.end(), bytes.begin(), bytes.end());
    changed_.notify_all();
  }
  template <class Response>
  void respond(const ScriptedRequest& request, const Response& response, std::optional<int16_t> version = {}) {
    protocol::Writer writer;
    writer.int32(0);
    writer.int32(request.correlation_id);
    if (protocol::api_info(request.key).response_header_version(request.version) >= 1) writer.unsigned_varint(0);
    protocol::encode(writer, response, version.value_or(request.version));
    writer.patch_int32(0, static_cast<int32_t>(writer.size() - 4));
    send_raw(writer.view());
  }

 private:
  runtime::task<runtime::io_result<>> write_when_released() {
    while (is_write_stalled_) co_await changed_.wait();
    co_return runtime::io_result<>();
  }

  Handler handler_;
  Bytes input_;
  Bytes output_;
  bool is_closed_ = false;
  bool is_closed_by_broker_ = false;
  bool is_write_stalled_ = false;
  runtime::Signal changed_;
  runtime::Address address_{"script", 9092};
};

// An Environment with a simulated shard and clock, and a scripted network: every connect() creates a connection that
// `handler` serves.
class ScriptedEnvironment : public runtime::Environment, public runtime::Network {
 public:
  explicit ScriptedEnvironment(ScriptedConnection::Handler handler) : handler_(std::move(handler)) {}

  // Runs `main` to completion, which must take less than a simulated minute.
  void run(std::move_only_function<runtime::task<void>()> main) {
    bool done = false;
    world_.boot(world_.add_node("client"),
                [&](runtime::Environment& machine) { return run_on(machine, main(), done); });
    EXPECT_TRUE(world_.run_until([&] { return done; }, 60'000'000)) << "the script did not finish";
  }
  int connections = 0;

  const std::vector<runtime::Shard*>& shards() const override { return machine_->shards(); }
  runtime::Shard& quorum_shard() const override { return machine_->quorum_shard(); }
  runtime::FileSystem& files() override { return machine_->files(); }
  runtime::Network& network() override { return *this; }
  int64_t wall_clock_ms() const override { return 1'750'000'000'000; }
  int64_t uptime_ms() const override { return 0; }
  std::string boot_id() const override { return {}; }
  uint64_t random() override { return random_++; }
  runtime::task<void> run_off_shard(runtime::Job work) override {
    work();
    return runtime::ready();
  }
  runtime::io_result<std::unique_ptr<runtime::Listener>> listen(const runtime::Address&, ConnectionHandler,
                                                                const runtime::ListenOptions&) override {
    return fail(runtime::IoError{ENOTSUP, "listen", "script"});
  }
  runtime::task<runtime::io_result<std::unique_ptr<runtime::Connection>>> connect(runtime::Address address,
                                                                                  int64_t) override {
    using ConnectResult = runtime::io_result<std::unique_ptr<runtime::Connection>>;
    if (!handler_)
      return runtime::ready(ConnectResult(fail(runtime::IoError{ECONNREFUSED, "connect", address.to_string()})));
    ++connections;
    return runtime::ready(ConnectResult(std::make_unique<ScriptedConnection>(handler_)));
  }

 private:
  runtime::task<void> run_on(runtime::Environment& machine, runtime::task<void> main, bool& done) {
    machine_ = &machine;
    co_await std::move(main);
    done = true;
  }

  runtime::simulated::World world_{1};
  runtime::Environment* machine_ = nullptr;
  ScriptedConnection::Handler handler_;
  uint64_t random_ = 0;
};

// Advertises the same API versions as a Kafka broker.
[[nodiscard]] inline protocol::ApiVersionsResponse all_api_versions() {
  protocol::ApiVersionsResponse response;
  for (const protocol::ApiInfo& api : protocol::api_table()) {
    if (api.broker_versions.is_empty()) continue;
    auto& entry = response.api_keys.emplace_back();
    entry.api_key = static_cast<int16_t>(api.key);
    entry.min_version = api.broker_versions.min;
    entry.max_version = api.broker_versions.max;
  }
  return response;
}

// Metadata that lists only the scripted broker, as broker 1.
[[nodiscard]] inline protocol::MetadataResponse single_broker_metadata() {
  protocol::MetadataResponse response;
  auto& broker = response.brokers.emplace_back();
  broker.node_id = 1;
  broker.host = "script";
  broker.port = 9092;
  return response;
}
// Metadata in which the scripted broker leads the single-partition topic `t`.
[[nodiscard]] inline protocol::MetadataResponse single_topic_metadata(Uuid id) {
  protocol::MetadataResponse response = single_broker_metadata();
  auto& topic = response.topics.emplace_back();
  topic.name = "t";
  topic.topic_id = id;
  topic.partitions.emplace_back().leader_id = 1;
  return response;
}
// A FindCoordinator response that points to the scripted broker.
[[nodiscard]] inline protocol::FindCoordinatorResponse scripted_coordinator() {
  protocol::FindCoordinatorResponse response;
  auto& found = response.coordinators.emplace_back();
  found.node_id = 1;
  found.host = "script";
  found.port = 9092;
  return response;
}

// Pops the next injected error, or returns NONE if there are no more.
[[nodiscard]] inline protocol::ErrorCode next_injected_error(std::deque<protocol::ErrorCode>& errors) {
  if (errors.empty()) return protocol::ErrorCode::none;
  const protocol::ErrorCode code = errors.front();
  errors.pop_front();
  return code;
}

}  // namespace moldau::client
