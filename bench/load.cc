// moldau_load: a load generator that sends prebuilt batches over several connections. Prints one line of JSON at the
// end.
//
//   create     creates the topic
//              --partitions 1
//   produce    produces as fast as possible, or at --rate requests per second
//              --connections 8 --in-flight 5 --records 1 --size 100 --seconds 5 --acks 1 --keys 0 --rate 0
//   fetch      reads the topic
//              --connections 4 --seconds 5 --bytes 1048576 --at-once 0
//   latency    measures produce and end-to-end latency
//              --rate 1000 --seconds 5 --size 100
//
// All subcommands accept --server 127.0.0.1:9092 and --topic. Connection i uses partition i modulo --partitions. If
// --server is a comma-separated list of N brokers, partition p must be led by the broker at index p modulo N. With
// --keys N, each batch has N distinct keys. `latency` measures the time from sending a record to its acknowledgment and
// to its arrival at a consumer. `produce --rate` measures from a request's scheduled send time to its response, which
// avoids coordinated omission. --limit-bytes and --limit-records end a run early, for example before memory fills up.
// `produce --header KEY=VALUE` adds this header to every record.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <sstream>
#include <string>
#include <vector>

#include "protocol/batch_builder.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "runtime/real/environment.h"
#include "runtime/scope.h"
#include "session.h"

namespace moldau::bench {
namespace {

using protocol::ErrorCode;
using runtime::OutputPart;
using runtime::Shard;

struct Load {
  runtime::Environment& environment;
  const Settings& settings;
  std::string topic = settings.text("topic", "bench");
  int64_t partitions = settings.number("partitions", 1);
  int64_t record_bytes = settings.number("size", 100);
  int64_t seconds = settings.number("seconds", 5);
  int64_t limit_bytes = settings.number("limit-bytes", INT64_MAX);  // stops after this many bytes
  int64_t limit_records = settings.number("limit-records", INT64_MAX);

  int64_t started_us = 0;
  int64_t end_us = 0;
  int64_t requests = 0;
  int64_t records = 0;
  int64_t bytes = 0;
  int64_t errors = 0;
  std::vector<int64_t> latencies_us;      // from sending a record to its arrival at the consumer
  std::vector<int64_t> ack_latencies_us;  // from sending a record to its acknowledgement

  void start() {
    started_us = Shard::current().now_us();
    end_us = started_us + seconds * 1'000'000;
  }
  [[nodiscard]] bool is_done() const {
    return Shard::current().now_us() >= end_us || bytes >= limit_bytes || records >= limit_records;
  }
};

int64_t connections_of(const Load& load) { return load.settings.number("connections", 8); }

// The address of the broker that leads the partition.
std::string server_of(const Load& load, int64_t partition) {
  std::vector<std::string> servers;
  std::stringstream server_list(load.settings.text("server", "127.0.0.1:9092"));
  for (std::string server; std::getline(server_list, server, ',');) servers.push_back(server);
  return servers.at(static_cast<size_t>(partition) % servers.size());
}

task<std::unique_ptr<Connection>> open(Load& load, int64_t partition) {
  return connect(load.environment, server_of(load, partition));
}

Bytes make_batch(int64_t records, ByteView value, int64_t now_ms, int64_t keys, const std::string& header = "") {
  protocol::BatchBuilder builder({});
  std::vector<protocol::RecordHeader> headers;
  if (const size_t end = header.find('='); end != std::string::npos)
    headers.push_back({std::string_view(header).substr(0, end), as_bytes(std::string_view(header).substr(end + 1))});
  for (int64_t i = 0; i < records; ++i) {
    const std::string key = keys > 0 ? fmt::format("key-{}", i % keys) : "";
    builder.append(now_ms, keys > 0 ? std::optional(as_bytes(key)) : std::nullopt, value, headers);
  }
  return builder.finish();
}

Bytes produce_frame(const Load& load, int64_t partition, ByteView batch) {
  protocol::ProduceRequest request;
  request.acks = static_cast<int16_t>(load.settings.number("acks", 1));
  request.timeout_ms = 30'000;
  auto& topic = request.topic_data.emplace_back();
  topic.name = load.topic;
  auto& data = topic.partition_data.emplace_back();
  data.index = static_cast<int32_t>(partition);
  data.records = protocol::Records(batch);
  return request_frame(request, produce_version);
}

// Returns the error code from the response to a request built by produce_frame().
ErrorCode produce_error(ByteView frame) {
  const auto response = protocol::decode<protocol::ProduceResponse>(response_body(frame, true), produce_version);
  if (!response || response->responses.empty()) return ErrorCode::unknown_server_error;
  return response->responses[0].partition_responses.at(0).error_code;
}

Bytes random_value(int64_t size) {
  Bytes value(static_cast<size_t>(size));
  uint32_t state = 12345;
  for (std::byte& byte : value) byte = static_cast<std::byte>((state = state * 1664525 + 1013904223) >> 24);
  return value;
}

constexpr int64_t connect_grace_us = 500'000;  // time for all connections to open before --rate starts

struct InFlightWindow {
  int64_t in_flight = 0;
  std::deque<int64_t> scheduled_send_us;  // with --rate: scheduled send times of in-flight requests
  bool is_finished = false;
  runtime::Signal acknowledged;
  runtime::Signal sent;  // also signaled when the sender finishes
};

task<void> send_all(Load& load, Connection& connection, ByteView frame, InFlightWindow& window) {
  const int64_t limit = load.settings.number("in-flight", 5);
  std::vector<OutputPart> parts;
  while (!load.is_done()) {
    if (window.in_flight >= limit) {
      co_await window.acknowledged.wait();
      continue;
    }
    parts.assign(static_cast<size_t>(limit - window.in_flight), OutputPart{.bytes = frame, .file = {}});
    window.in_flight = limit;
    window.sent.notify_all();
    if (!co_await connection.write(parts)) break;
  }
  window.is_finished = true;
  window.sent.notify_all();
}

// Sends each request on schedule, even if earlier responses are outstanding.
task<void> send_at_rate(Load& load, int64_t index, Connection& connection, ByteView frame, InFlightWindow& window) {
  const int64_t interval_us = connections_of(load) * 1'000'000 / load.settings.number("rate", 1);
  int64_t next_send_us = load.started_us + connect_grace_us + interval_us * index / connections_of(load);
  runtime::Signal sleep_signal;
  for (; next_send_us < load.end_us; next_send_us += interval_us) {
    co_await sleep_signal.wait_until(next_send_us);
    window.scheduled_send_us.push_back(next_send_us);
    ++window.in_flight;
    window.sent.notify_all();
    if (!co_await send(connection, frame)) break;
  }
  window.is_finished = true;
  window.sent.notify_all();
}

task<void> run_producer(Load& load, int64_t index, int64_t now_ms) {
  const int64_t partition = index % load.partitions;
  const auto connection = co_await open(load, partition);
  const int64_t records = load.settings.number("records", 1);
  const Bytes batch = make_batch(records, random_value(load.record_bytes), now_ms, load.settings.number("keys", 0),
                                 load.settings.text("header", ""));
  const Bytes frame = produce_frame(load, partition, batch);
  FrameStream frames(*connection);
  InFlightWindow window;
  runtime::Scope sender;
  sender.spawn(load.settings.number("rate", 0) > 0 ? send_at_rate(load, index, *connection, frame, window)
                                                   : send_all(load, *connection, frame, window));
  while (true) {
    if (window.in_flight == 0) {
      if (window.is_finished) break;
      co_await window.sent.wait();
      continue;
    }
    const ByteView response_frame = co_await receive(frames);
    ++load.requests;
    if (!window.scheduled_send_us.empty()) {
      load.ack_latencies_us.push_back(precise_now_us() - window.scheduled_send_us.front());
      window.scheduled_send_us.pop_front();
    }
    if (produce_error(response_frame) != ErrorCode::none) {
      ++load.errors;
    } else {
      load.records += records;
      load.bytes += static_cast<int64_t>(batch.size());
    }
    --window.in_flight;
    // The sender resumes only after all responses from this socket read have been handled, so it can send the next
    // requests in a single write.
    window.acknowledged.notify_all();
  }
  co_await sender.join();
}

Bytes fetch_frame(const Load& load, int64_t partition, int64_t offset, int32_t max_bytes) {
  protocol::FetchRequest request;
  request.max_wait_ms = 500;
  request.min_bytes = 1;
  request.max_bytes = max_bytes;
  auto& topic = request.topics.emplace_back();
  topic.topic = load.topic;
  auto& fetch_partition = topic.partitions.emplace_back();
  fetch_partition.partition = static_cast<int32_t>(partition);
  fetch_partition.fetch_offset = offset;
  fetch_partition.partition_max_bytes = max_bytes;
  return request_frame(request, fetch_version);
}

// Calls f(batch) for each complete batch in a Fetch response. Returns the offset after the last batch, or `offset` if
// there are no batches.
template <class F>
int64_t for_each_batch(ByteView frame, int64_t offset, F f) {
  const auto response = protocol::decode<protocol::FetchResponse>(response_body(frame, true), fetch_version);
  if (!response || response->responses.empty() ||
      response->responses[0].partitions.at(0).error_code != ErrorCode::none) {
    std::fprintf(stderr, "a fetch failed\n");
    std::_Exit(1);
  }
  const auto& records = response->responses[0].partitions[0].records;
  if (records.is_null) return offset;
  ByteView rest = records.bytes;
  while (rest.size() >= 61) {
    const size_t size = static_cast<size_t>(load_be<int32_t>(rest.data() + 8)) + 12;
    if (size > rest.size()) break;
    offset = load_be<int64_t>(rest.data()) + load_be<int32_t>(rest.data() + 23) + 1;
    f(rest.first(size));
    rest = rest.subspan(size);
  }
  return offset;
}

task<void> run_consumer(Load& load, int64_t index) {
  const auto connection = co_await open(load, index % load.partitions);
  const auto max_bytes = static_cast<int32_t>(load.settings.number("bytes", 1 << 20));
  // Many kernels do not preempt a system call. Small reads let other processes on this core run sooner.
  const int64_t max_read_bytes = load.settings.number("at-once", 0);
  FrameStream frames(*connection, max_read_bytes > 0 ? static_cast<size_t>(max_read_bytes) : SIZE_MAX);
  int64_t offset = 0;
  while (!load.is_done()) {
    co_await send(*connection, fetch_frame(load, index % load.partitions, offset, max_bytes));
    const ByteView response_frame = co_await receive(frames);
    const int64_t next = for_each_batch(response_frame, offset,
                                        [&](ByteView batch) { load.records += load_be<int32_t>(batch.data() + 57); });
    ++load.requests;
    load.bytes += static_cast<int64_t>(response_frame.size());
    offset = next == offset ? 0 : next;
  }
}

// Position of the send timestamp, in bytes from the end of the batch: it occupies the last 8 bytes of the value, which
// are followed only by the one-byte header count.
constexpr size_t send_time_bytes_from_end = 9;

task<void> consume_latencies(Load& load, int64_t offset, int64_t& received) {
  const auto connection = co_await open(load, 0);
  FrameStream frames(*connection);
  const int64_t expected = load.settings.number("rate", 1000) * load.seconds;
  while (received < expected && Shard::current().now_us() < load.end_us + 2'000'000) {
    co_await send(*connection, fetch_frame(load, 0, offset, 1 << 20));
    const ByteView response_frame = co_await receive(frames);
    const int64_t now = precise_now_us();
    offset = for_each_batch(response_frame, offset, [&](ByteView batch) {
      load.latencies_us.push_back(now - load_be<int64_t>(batch.data() + batch.size() - send_time_bytes_from_end));
      ++received;
    });
  }
}

task<void> receive_acks(FrameStream& frames, Load& load, const std::vector<int64_t>& sent_us, int64_t expected) {
  for (int64_t i = 0; i < expected; ++i) {
    if (produce_error(co_await receive(frames)) != ErrorCode::none) ++load.errors;
    load.ack_latencies_us.push_back(precise_now_us() - sent_us[static_cast<size_t>(i)]);
    ++load.requests;
  }
}

task<void> measure_latency(Load& load, int64_t now_ms) {
  const auto connection = co_await open(load, 0);
  FrameStream frames(*connection);
  Bytes value = random_value(load.record_bytes);
  std::vector<int64_t> sent_us;
  const auto next_frame = [&] {
    sent_us.push_back(precise_now_us());
    store_be(value.data() + value.size() - 8, sent_us.back());
    return produce_frame(load, 0, make_batch(1, value, now_ms, 0));
  };
  // Writes a record to find the end offset.
  co_await send(*connection, next_frame());
  const Bytes first = to_bytes(co_await receive(frames));
  const auto response = protocol::decode<protocol::ProduceResponse>(response_body(first, true), produce_version);
  const int64_t offset = response->responses.at(0).partition_responses.at(0).base_offset + 1;

  const int64_t rate = load.settings.number("rate", 1000);
  sent_us.clear();
  load.start();
  int64_t received = 0;
  runtime::Scope scope;
  scope.spawn(consume_latencies(load, offset, received));
  scope.spawn(receive_acks(frames, load, sent_us, rate * load.seconds));
  for (int64_t i = 0; i < rate * load.seconds; ++i) {
    const int64_t next_send_us = load.started_us + i * 1'000'000 / rate;
    runtime::Signal sleep_signal;
    co_await sleep_signal.wait_until(next_send_us);
    co_await send(*connection, next_frame());
    ++load.records;
  }
  co_await scope.join();
}

task<void> create_topic(Load& load) {
  const auto connection = co_await open(load, 0);
  FrameStream frames(*connection);
  protocol::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = load.topic;
  topic.num_partitions = static_cast<int32_t>(load.partitions);
  topic.replication_factor = 1;
  co_await send(*connection, request_frame(request, 5));
  const auto response =
      protocol::decode<protocol::CreateTopicsResponse>(response_body(co_await receive(frames), true), 5);
  if (!response || response->topics.empty() || response->topics[0].error_code != ErrorCode::none) ++load.errors;
}

task<void> run(Load& load, std::string subcommand, int64_t now_ms) {
  const int64_t connections = subcommand == "fetch" ? load.settings.number("connections", 4) : connections_of(load);
  load.start();
  runtime::Scope scope;
  if (subcommand == "create") {
    co_await create_topic(load);
  } else if (subcommand == "latency") {
    co_await measure_latency(load, now_ms);
  } else {
    for (int64_t i = 0; i < connections; ++i) {
      if (subcommand == "produce")
        scope.spawn(run_producer(load, i, now_ms));
      else
        scope.spawn(run_consumer(load, i));
    }
  }
  co_await scope.join();
  const double elapsed_s = static_cast<double>(Shard::current().now_us() - load.started_us) / 1e6;
  const auto rate = [&](int64_t count) { return static_cast<double>(count) / elapsed_s; };
  fmt::print(
      "{{\"seconds\": {:.3f}, \"requests\": {}, \"records\": {}, \"bytes\": {}, \"errors\": {}, \"requests_per_s\": "
      "{:.0f}, "
      "\"records_per_s\": {:.0f}, \"bytes_per_s\": {:.0f}, \"p50_us\": {}, \"p99_us\": {}, \"p999_us\": {}, "
      "\"answered_p50_us\": {}, \"answered_p99_us\": {}}}\n",
      elapsed_s, load.requests, load.records, load.bytes, load.errors, rate(load.requests), rate(load.records),
      rate(load.bytes), percentile(load.latencies_us, 0.5), percentile(load.latencies_us, 0.99),
      percentile(load.latencies_us, 0.999), percentile(load.ack_latencies_us, 0.5),
      percentile(load.ack_latencies_us, 0.99));
}

}  // namespace
}  // namespace moldau::bench

int main(int argc, char** argv) {
  using namespace moldau;
  const std::string subcommand = argc > 1 ? argv[1] : "";
  if (subcommand != "create" && subcommand != "produce" && subcommand != "fetch" && subcommand != "latency") {
    std::fprintf(stderr,
                 "usage: moldau_load create|produce|fetch|latency --server HOST:PORT --topic NAME [--KEY VALUE]...\n");
    return 2;
  }
  const bench::Settings settings(argc, argv);
  const auto environment = runtime::make_real_environment({});
  int64_t errors = 0;
  environment->run([&]() -> runtime::task<void> {
    bench::Load load{.environment = *environment, .settings = settings};
    co_await bench::run(load, subcommand, environment->wall_clock_ms());
    errors = load.errors;
  });
  return errors == 0 ? 0 : 1;
}
