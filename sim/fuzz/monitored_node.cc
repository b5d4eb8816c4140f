#include "fuzz/monitored_node.h"

#include <fmt/format.h>
#include <malloc.h>
#include <unistd.h>

#include <cstdlib>
#include <ctime>
#include <set>

#include "metadata/config/load_node_config.h"

namespace {

size_t heap_bytes = 0;
size_t heap_peak_bytes = 0;

[[noreturn]] void fail_round(std::string_view reason) {
  fmt::print("{}\n", reason);
  std::fflush(stdout);
  _exit(1);
}

}  // namespace

void* operator new(size_t size) {
  constexpr size_t hard_limit_bytes = size_t{3} << 29;  // enforced immediately, not at the end of the iteration
  if (size > hard_limit_bytes - heap_bytes) fail_round("the node used more than 1.5 GiB of memory");
  void* const memory = std::malloc(size);
  heap_bytes += malloc_usable_size(memory);
  heap_peak_bytes = std::max(heap_peak_bytes, heap_bytes);
  return memory;
}
void* operator new[](size_t size) { return operator new(size); }
void* operator new(size_t size, const std::nothrow_t&) noexcept { return operator new(size); }
void operator delete(void* memory) noexcept {
  heap_bytes -= malloc_usable_size(memory);
  std::free(memory);
}
void operator delete[](void* memory) noexcept { operator delete(memory); }
void operator delete(void* memory, size_t) noexcept { operator delete(memory); }
void operator delete[](void* memory, size_t) noexcept { operator delete(memory); }

namespace moldau::sim::fuzz {

using runtime::task;

// A single connection must not make the node use more than a third of its memory limit. A flood may use half: each
// shard can then hold its request memory budget, plus the requests of the connection that holds the most memory, plus
// the newest request, and each of these is capped at one eighth (broker::RequestMemory).
static size_t max_growth_bytes(bool is_flooded) { return MonitoredNode::memory_limit_bytes / (is_flooded ? 2 : 3); }

static int64_t cpu_us() {
  timespec now{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return now.tv_sec * 1'000'000 + now.tv_nsec / 1000;
}

// Calibrates the CPU time limit for an event loop iteration, as a multiple of the time to sort the maximum number of
// elements in a request. A quadratic algorithm on that many elements takes hundreds of times as long as the sort.
static int64_t calibrate_max_iteration_us() {
  const size_t weight =
      runtime::MemoryPlan::of(MonitoredNode::memory_limit_bytes, MonitoredNode::shards).max_request_weight_bytes;
#ifdef __OPTIMIZE__
  constexpr int64_t factor = 80;  // higher, because the node's cold code is compiled without optimization
#else
  constexpr int64_t factor = 15;
#endif
  const int64_t start_us = cpu_us();
  std::set<std::string> sorted;
  for (size_t i = 0; i < weight / protocol::min_element_weight_bytes; ++i)
    sorted.insert(std::to_string(i * 7919 % 100'003));
  return (cpu_us() - start_us) * factor;
}

static metadata::LoadedConfig fuzzed_config() {
  auto loaded = metadata::load_node_config({.file_name = "server.properties", .file_bytes = R"(
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093,SASL://10.0.0.1:9094
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL:SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN
listener.name.sasl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_a="b";
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=10.0.0.1:9093
log.dirs=/data,/more
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS;User:a
delegation.token.secret.key=secret
offsets.topic.replication.factor=1
offsets.topic.num.partitions=2
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=2
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
share.coordinator.state.topic.num.partitions=2
group.initial.rebalance.delay.ms=0
group.streams.initial.rebalance.delay.ms=0
log.cleaner.backoff.ms=5000
)"});
  MOLDAU_ASSERT(loaded.has_value());
  return std::move(*loaded);
}

MonitoredNode::MonitoredNode()
    : machine_(world_.add_node("10.0.0.1", shards)),
      client_(world_.add_node("10.0.0.2")),
      max_iteration_us_(calibrate_max_iteration_us()) {
  machine_.memory_limit_bytes = memory_limit_bytes;
  machine_.disk.max_preallocation_bytes = 4096;
  machine_.disk_faults.slow = 0;
  world_.iteration_elapsed_us = [this] { return cpu_us() - iteration_start_us_; };
  world_.off_shard_hook = [this](runtime::Job& work) {
    const int64_t start_us = cpu_us();
    work();
    iteration_start_us_ += cpu_us() - start_us;
  };
  world_.boot(client_, [](runtime::Environment&) -> task<void> { co_await runtime::sleep_ms(INT32_MAX); });
  baseline_bytes_ = heap_bytes;
  boot();
}

void MonitoredNode::boot() {
  world_.boot(machine_, [this](runtime::Environment& environment) -> task<void> {
    node_ = std::make_unique<server::Node>(environment, fuzzed_config());
    node_->on_fatal = [](const std::string& reason) { fail_round("the node hit a fatal error: " + reason); };
    if (const auto started = co_await node_->start(); !started)
      fail_round("the node failed to start: " + started.error());
    while (!should_stop_) co_await runtime::sleep_ms(500);
    co_await node_->stop();
    node_ = nullptr;
  });
  if (!run_until([this] { return node_ != nullptr && node_->is_ready(); }, 600'000))
    fail_round("the node did not become ready");
}

void MonitoredNode::restart() {
  should_stop_ = true;
  if (!run_until([this] { return !machine_.is_running(); }, 600'000)) fail_round("the node did not shut down");
  should_stop_ = false;
  for (ConnectionPtr& connection : connections_) retained_connections_.push_back(std::move(connection));
  boot();
}

bool MonitoredNode::run_until(const std::function<bool()>& done, int64_t timeout_ms) {
  const int64_t end_us = world_.now_us() + timeout_ms * 1000;
  while (!done()) {
    if (world_.now_us() > end_us) return false;
    heap_peak_bytes = heap_bytes;
    iteration_start_us_ = cpu_us();
    if (!world_.step()) return false;
    const int64_t iteration_us = cpu_us() - iteration_start_us_;
    peak_iteration_us_ = std::max(peak_iteration_us_, iteration_us);
    if (iteration_us > max_iteration_us_)
      fail_round(fmt::format("an event loop iteration took {} ms of CPU time; the limit is {} ms", iteration_us / 1000,
                             max_iteration_us_ / 1000));
    const size_t overhead_bytes = baseline_bytes_ + client_bytes_ + flooded_frame_.size();
    if (heap_peak_bytes <= overhead_bytes + peak_bytes_) continue;
    peak_bytes_ = heap_peak_bytes - overhead_bytes;
    const size_t budget_bytes = max_growth_bytes(!flooded_frame_.empty());
    if (peak_bytes_ <= budget_bytes) continue;
    size_t disk_bytes = 0;
    for (const auto& file : machine_.disk.all_files()) disk_bytes += file->cached.capacity() + file->durable.capacity();
    if (peak_bytes_ > budget_bytes + disk_bytes)
      fail_round(fmt::format("the node used {} MiB of memory; the budget is {} MiB", (peak_bytes_ - disk_bytes) >> 20,
                             budget_bytes >> 20));
  }
  return true;
}

void MonitoredNode::run_for(int64_t duration_ms) {
  run_until([] { return false; }, duration_ms);
}

int64_t MonitoredNode::wall_clock_ms() const { return client_.environment()->wall_clock_ms(); }

std::string MonitoredNode::take_peaks() {
  return fmt::format("{} MiB, longest event loop iteration {} % of the limit", std::exchange(peak_bytes_, 0) >> 20,
                     std::exchange(peak_iteration_us_, 0) * 100 / max_iteration_us_);
}

void MonitoredNode::run_on_client(std::function<task<void>()> work) {
  client_.environment()->shards().front()->post(
      [this, &stored_work = client_work_.emplace_back(std::move(work))] { client_tasks_.spawn(stored_work()); });
}

// Connects first if `connection` is null.
task<void> MonitoredNode::send(ConnectionPtr& connection, const Bytes& frame, Listener listener) {
  if (connection == nullptr) {
    const runtime::Address address{machine_.host, static_cast<uint16_t>(9092 + std::to_underlying(listener))};
    auto connected = co_await client_.environment()->network().connect(address, 1000);
    if (!connected) fail_round("the node did not accept the connection");
    connection = std::move(*connected);
  }
  const runtime::OutputPart part{.bytes = frame};
  (void)co_await connection->write(std::span(&part, 1));
}

static task<bool> read_fully(runtime::Connection& connection, MutableByteView buffer) {
  while (!buffer.empty()) {
    const auto read = co_await connection.read(buffer);
    if (!read || *read == 0) co_return false;
    buffer = buffer.subspan(*read);
  }
  co_return true;
}

std::optional<Bytes> MonitoredNode::exchange(const Bytes& frame, Listener listener) {
  ConnectionPtr& connection = connections_[std::to_underlying(listener)];
  Bytes response(sizeof(int32_t));
  bool was_sent = false;
  std::optional<bool> has_response;
  client_bytes_ = frame.capacity();
  run_on_client([&]() -> task<void> {
    co_await send(connection, frame, listener);
    was_sent = true;
    if (!co_await read_fully(*connection, response)) {
      has_response = false;
      co_return;
    }
    const auto size = load_be<uint32_t>(response.data());
    client_bytes_ += size;
    response.resize(size);
    has_response = co_await read_fully(*connection, response);
  });
  if (!run_until([&] { return was_sent; }, 600'000)) fail_round("the node did not read the request");
  if (!run_until([&] { return has_response.has_value(); }, 15'000)) {
    run_on_client([&connection]() -> task<void> { co_return connection->close(); });
    run_until([&] { return has_response.has_value(); }, 1000);
  }
  client_bytes_ = 0;
  if (has_response.value()) return response;
  retained_connections_.push_back(std::move(connection));
  return std::nullopt;
}

void MonitoredNode::flood(Bytes frame, Listener listener, int count) {
  flooded_frame_ = std::move(frame);
  for (int i = 0; i < count; ++i)
    run_on_client([this, listener, &connection = retained_connections_.emplace_back()] {
      return send(connection, flooded_frame_, listener);
    });
  run_for(2000);
}

}  // namespace moldau::sim::fuzz
