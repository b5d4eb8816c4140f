// moldau_floor: a minimal broker that gives a lower bound on the cost of a real broker. It appends the batches of
// Produce requests to a single file and serves Fetch requests from that file. It has no topics and no validation, and
// its only index is an in-memory array.
//
//   moldau_floor PORT FILE
#include <algorithm>
#include <charconv>
#include <cstdio>
#include <string>
#include <vector>

#include "base/assert.h"
#include "frames.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "runtime/real/environment.h"
#include "runtime/scope.h"

namespace moldau::bench {
namespace {

using runtime::FilePtr;
using runtime::OutputPart;

// The broker's single log. `batches` holds the base offset and file position of each batch.
struct FloorLog {
  struct Batch {
    int64_t offset;
    uint64_t position;
  };
  FilePtr file;
  std::vector<Batch> batches;
  int64_t end_offset = 0;
  uint64_t size_bytes = 0;
  runtime::Signal appended;
};

// Collects the responses to all requests from one socket read, and sends them together.
struct ResponseBuffer {
  Bytes bytes;
  std::vector<OutputPart> parts;  // byte views are filled in by send(), because `bytes` may still be reallocated
  std::vector<std::pair<size_t, size_t>> ranges;
  size_t part_start = 0;

  void finish_part() {
    if (part_start < bytes.size()) {
      parts.push_back({});
      ranges.emplace_back(part_start, bytes.size() - part_start);
      part_start = bytes.size();
    }
  }
  void add_file(const FilePtr& file, uint64_t position, uint64_t size) {
    finish_part();
    parts.push_back({.bytes = {}, .file = file, .file_position = position, .file_size_bytes = size});
    ranges.emplace_back(0, 0);
  }
  task<bool> send(Connection& connection) {
    finish_part();
    for (size_t i = 0; i < parts.size(); ++i)
      if (!parts[i].file) parts[i].bytes = ByteView(bytes).subspan(ranges[i].first, ranges[i].second);
    const bool sent = (co_await connection.write(parts)).has_value();
    bytes.clear();
    parts.clear();
    ranges.clear();
    part_start = 0;
    co_return sent;
  }
};

// Appends a response. Its deferred records, if any, are sent from the file.
template <class Response>
void add_response(ResponseBuffer& output, int32_t correlation_id, const Response& response, int16_t version,
                  const FilePtr& file = {}, uint64_t position = 0) {
  protocol::Writer writer(std::move(output.bytes));
  const size_t length_position = writer.skip(4);
  writer.int32(correlation_id);
  writer.unsigned_varint(0);
  const size_t body_start = writer.total_size();
  protocol::encode(writer, response, version);
  writer.patch_int32(length_position, static_cast<int32_t>(writer.total_size() - body_start + 5));
  const auto splices = writer.splices();
  Bytes encoded = writer.take();
  if (splices.empty() || splices[0].bytes == 0) {
    output.bytes = std::move(encoded);
    return;
  }
  const Bytes tail(encoded.begin() + static_cast<ptrdiff_t>(splices[0].position), encoded.end());
  encoded.resize(splices[0].position);
  output.bytes = std::move(encoded);
  output.add_file(file, position, splices[0].bytes);
  output.bytes.insert(output.bytes.end(), tail.begin(), tail.end());
}

task<void> produce(FloorLog& log, protocol::Reader& reader, int32_t correlation_id, ResponseBuffer& output) {
  const auto request = protocol::decode<protocol::ProduceRequest>(reader, produce_version);
  MOLDAU_ASSERT(request);
  protocol::ProduceResponse response;
  for (const auto& topic : request->topic_data) {
    auto& topic_response = response.responses.emplace_back();
    topic_response.name = topic.name;
    for (const auto& partition : topic.partition_data) {
      const ByteView batch = partition.records.bytes;
      // Sets the base offset in place, in our own buffer.
      store_be(const_cast<std::byte*>(batch.data()), log.end_offset);
      const int64_t base_offset = log.end_offset;
      const uint64_t position = log.size_bytes;
      log.batches.push_back({base_offset, position});
      log.end_offset += load_be<int32_t>(batch.data() + 23) + 1;
      log.size_bytes += batch.size();
      const ByteView parts[] = {batch};
      MOLDAU_ASSERT(co_await log.file->write_at(position, parts));
      auto& partition_response = topic_response.partition_responses.emplace_back();
      partition_response.index = partition.index;
      partition_response.base_offset = base_offset;
      partition_response.log_start_offset = 0;
    }
  }
  add_response(output, correlation_id, response, produce_version);
  log.appended.notify_all();
}

task<void> fetch(FloorLog& log, protocol::Reader& reader, int32_t correlation_id, ResponseBuffer& output,
                 Connection& connection) {
  const auto request = protocol::decode<protocol::FetchRequest>(reader, fetch_version);
  MOLDAU_ASSERT(request);
  const auto& topic = request->topics.at(0);
  const auto& partition = topic.partitions.at(0);
  if (partition.fetch_offset >= log.end_offset) {
    co_await output.send(connection);
    const int64_t deadline_us = runtime::Shard::current().now_us() + request->max_wait_ms * 1000;
    while (partition.fetch_offset >= log.end_offset)
      if (!co_await log.appended.wait_until(deadline_us)) break;
  }
  uint64_t position = log.size_bytes;
  uint64_t size = 0;
  if (partition.fetch_offset < log.end_offset) {
    const auto batch =
        std::prev(std::ranges::upper_bound(log.batches, partition.fetch_offset, {}, &FloorLog::Batch::offset));
    position = batch->position;
    size = std::min<uint64_t>(log.size_bytes - position, static_cast<uint64_t>(partition.partition_max_bytes));
  }
  protocol::FetchResponse response;
  auto& topic_response = response.responses.emplace_back();
  topic_response.topic = topic.topic;
  auto& partition_response = topic_response.partitions.emplace_back();
  partition_response.partition_index = partition.partition;
  partition_response.high_watermark = log.end_offset;
  partition_response.last_stable_offset = log.end_offset;
  partition_response.log_start_offset = 0;
  partition_response.records = protocol::Records::deferred(static_cast<uint32_t>(size));
  add_response(output, correlation_id, response, fetch_version, log.file, position);
}

task<void> serve(FloorLog& log, std::unique_ptr<Connection> connection) {
  FrameStream frames(*connection);
  ResponseBuffer output;
  while (co_await frames.fill()) {
    while (const auto frame = frames.next_frame()) {
      protocol::Reader reader(*frame);
      const int16_t api = reader.int16();
      reader.int16();
      const int32_t correlation_id = reader.int32();
      reader.nullable_string(false, true);
      reader.unsigned_varint();
      if (api == 0)
        co_await produce(log, reader, correlation_id, output);
      else if (api == 1)
        co_await fetch(log, reader, correlation_id, output, *connection);
    }
    if (!co_await output.send(*connection)) break;
  }
}

}  // namespace
}  // namespace moldau::bench

int main(int argc, char** argv) {
  using namespace moldau;
  if (argc != 3) {
    std::fprintf(stderr, "usage: moldau_floor PORT FILE\n");
    return 2;
  }
  const std::string port = argv[1];
  uint16_t port_number = 0;
  std::from_chars(port.data(), port.data() + port.size(), port_number);
  bool stop = false;
  runtime::Signal* wake = nullptr;
  const auto environment = runtime::make_real_environment({.on_signal = [&](int) {
    stop = true;
    if (wake != nullptr) wake->notify_all();
  }});
  environment->run([&]() -> runtime::task<void> {
    bench::FloorLog log;
    runtime::Signal stopping;
    wake = &stopping;
    log.file = *co_await environment->files().open(argv[2], runtime::OpenMode::truncate);
    runtime::Scope scope;
    const auto serve = [&](std::unique_ptr<runtime::Connection> connection) {
      scope.spawn(bench::serve(log, std::move(connection)));
    };
    // Use the same socket buffers as Kafka's and Moldau's defaults (`socket.send.buffer.bytes`).
    const auto listener = environment->network().listen({"127.0.0.1", port_number}, serve,
                                                        {.send_buffer_bytes = 102400, .receive_buffer_bytes = 102400});
    MOLDAU_ASSERT_MSG(listener, "the port is already in use");
    std::puts("ready");
    std::fflush(stdout);
    while (!stop) co_await stopping.wait();
    std::_Exit(0);  // does not wait for open connections
  });
}
