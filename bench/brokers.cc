// Uses the simulator to measure how cluster costs scale with the number of brokers: moldau_brokers [BROKERS...]
//
// The cluster has one controller, and brokers with two shards each. Its single topic has 200 partitions per broker and
// replication factor 3. Each broker receives 100 unbatched records per second with acks=all. All results except CPU
// time are deterministic.
//
// CPU time covers the nodes' event loop iterations, and includes the cost of simulating the disk and network instead of
// kernel time. Simulated time reflects round trips and timers, not computation: each iteration takes a few simulated
// microseconds, and iterations run one at a time.
#include <ctime>
#include <ranges>

#include "base/log.h"
#include "client/admin/topics.h"
#include "client/producer.h"
#include "protocol/api_table.h"
#include "server/cluster_for_test.h"

namespace moldau {
namespace {

using runtime::task;
using server::TestCluster;

constexpr int32_t partitions_per_broker = 200;
constexpr int64_t record_interval_ms = 10;
constexpr int64_t steady_state_us = 5 * TestCluster::second_us;
constexpr int failed_broker = 1;

double thread_cpu_ms() {
  timespec now{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return static_cast<double>(now.tv_sec) * 1e3 + static_cast<double>(now.tv_nsec) / 1e6;
}

class Run {
 public:
  // Uses small index files, because the simulated disk does not support sparse files.
  explicit Run(int brokers) : broker_count_(brokers), cluster_(brokers, 1, "log.index.size.max.bytes=1024\n") {
    world_.wire().faults = {.slow = 0, .short_read = 0, .powered_off = 0};
    cluster_.machine(TestCluster::controller_id).disk_faults.slow = 0;
    for (int id = 1; id <= brokers; ++id) cluster_.machine(id).disk_faults = {.max_latency_us = 100, .slow = 0};
    world_.set_trace_sink([this](const std::string& line) { on_trace_line(line); });
  }
  ~Run() { world_.set_trace_sink(nullptr); }

  void measure() {
    fmt::print("\n{:<24}{:>14}{:>13}{:>12}{:>12}{:>12}{:>19}\n{:>63}{:>12}{:>12}\n",
               fmt::format("{} brokers", broker_count_), "simulated ms", "connections", "Fetches", "kB", "CPU ms",
               "controller CPU ms", "per broker", "per broker", "per broker");
    measure_step("cluster startup", [this] { return all_brokers([this](int id) { return cluster_.is_ready(id); }); });
    cluster_.spawn_client([this](client::Cluster& client) { return create(client); });
    measure_step("create", [this] { return peers_see_isr_state(1, true) && peers_see_isr_state(2, true); });
    cluster_.spawn_client([this](client::Cluster& client) { return write(client); });
    measure_step("write to all", [this] { return acknowledged_ == partitions(); });
    world_.run_for(steady_state_us);
    measure_step("idle", elapsed_condition(steady_state_us));
    is_writing_ = true;
    measure_step("500 records per broker", elapsed_condition(steady_state_us));
    is_writing_ = false;
    world_.run_for(TestCluster::second_us);

    // Break the connections explicitly: a real kernel closes a killed process's connections immediately, but the
    // simulated network may take five seconds.
    world_.wire().break_connections(cluster_.machine(failed_broker).host);
    cluster_.kill(failed_broker);
    fail_over(failed_broker, "kill");
    cluster_.request_stop(failed_broker + 1);
    fail_over(failed_broker + 1, "stop");
  }

 private:
  using Condition = std::function<bool()>;
  struct Costs {
    uint64_t bytes = 0;
    double brokers_cpu_ms = 0;
    double controller_cpu_ms = 0;
  };

  [[nodiscard]] int32_t partitions() const { return broker_count_ * partitions_per_broker; }

  // Updates the cost counters from a trace line of the form "TIME EVENT HOST A B". For a "deliver" event, the upper 32
  // bits of B are the size in bytes.
  void on_trace_line(const std::string& line) {
    if (line.contains(" deliver ")) costs_.bytes += std::stoull(line.substr(line.rfind(' ')), nullptr, 16) >> 32;
    if (!line.contains(" turn 10.0.0.")) return;
    cpu_counter_ = line.contains(" 10.0.0.100 ") ? &costs_.controller_cpu_ms : &costs_.brokers_cpu_ms;
    iteration_start_ms_ = thread_cpu_ms();
  }

  // Counts the Fetch requests served by brokers, excluding metadata log fetches.
  uint64_t fetch_request_count() {
    uint64_t sum = 0;
    for (const auto& [id, node] : nodes_)
      if (cluster_.is_ready(id))
        for (const auto& shard : node->broker().shards)
          sum += shard->api_metrics(static_cast<int16_t>(protocol::ApiKey::fetch)).requests->value();
    return sum;
  }

  void measure_step(const std::string& name, const Condition& is_done) {
    const int64_t start_us = world_.now_us();
    const uint64_t fetches_before = fetch_request_count();
    costs_ = {};
    while (!is_done()) {
      MOLDAU_ASSERT_MSG(world_.now_us() < start_us + 120 * TestCluster::second_us, "step timed out");
      for (const Condition has_elapsed = elapsed_condition(1000); !has_elapsed();) {
        cpu_counter_ = nullptr;
        world_.step();
        if (cpu_counter_ != nullptr) *cpu_counter_ += thread_cpu_ms() - iteration_start_ms_;
      }
      for (int id = 1; id <= broker_count_; ++id)
        if (server::Node* node = cluster_.starting_node(id)) nodes_[id] = node;
    }
    fmt::print("{:<24}{:>14}{:>13}{:>12.0f}{:>12.1f}{:>12.1f}{:>19.1f}\n", name, (world_.now_us() - start_us) / 1000,
               world_.wire().connections(), static_cast<double>(fetch_request_count() - fetches_before) / broker_count_,
               static_cast<double>(costs_.bytes) / 1000 / broker_count_, costs_.brokers_cpu_ms / broker_count_,
               costs_.controller_cpu_ms);
  }

  Condition elapsed_condition(int64_t duration_us) {
    return [this, end_us = world_.now_us() + duration_us] { return world_.now_us() >= end_us; };
  }

  bool all_brokers(const std::function<bool(int)>& predicate) const {
    return std::ranges::all_of(std::views::iota(1, broker_count_ + 1), predicate);
  }

  // Whether every other broker has applied metadata that shows `broker` in the ISR of all of its partitions (if
  // `is_in_sync`) or of none of them (otherwise).
  bool peers_see_isr_state(int broker, bool is_in_sync) const {
    const auto matches = [=](const metadata::Partition& partition) {
      return !partition.has_replica(broker) || (std::ranges::count(partition.isr, broker) > 0) == is_in_sync;
    };
    return all_brokers([&](int id) {
      if (id == broker) return true;
      replicas::Replicas& replicas = nodes_.at(id)->broker().replicas;
      const metadata::MetadataImage& image = *replicas.first_shard().image;
      return replicas.applied_metadata_offset == image.offset.value() && image.partition_count > 0 &&
             std::ranges::all_of(image.find_topic("t")->partitions, matches);
    });
  }

  void fail_over(int broker, const std::string& stop_mode) {
    nodes_.erase(broker);
    measure_step("failover after " + stop_mode, [=, this] { return peers_see_isr_state(broker, false); });
    while (cluster_.machine(broker).is_running()) world_.step();
    world_.run_for(TestCluster::second_us);
    cluster_.start(broker);
    measure_step("start after " + stop_mode, [=, this] { return peers_see_isr_state(broker, true); });
    world_.run_for(TestCluster::second_us);
  }

  task<void> create(client::Cluster& client) const {
    const auto created =
        co_await client::create_topic(client, {.name = "t", .partitions = partitions(), .replication_factor = 3});
    MOLDAU_ASSERT(created.has_value());
  }

  task<void> write(client::Cluster& client) {
    client::Producer producer(client, {.linger_ms = 0, .allow_auto_create = false});
    const auto send = [&](int32_t partition) {
      return producer.send({.topic = "t", .partition = partition, .value = Bytes(100)}, [this](const auto& delivery) {
        MOLDAU_ASSERT(delivery.has_value());
        ++acknowledged_;
      });
    };
    for (int32_t partition = 0; partition < partitions(); ++partition) (void)co_await send(partition);
    // Consecutive partitions have different leaders, so round-robin writes spread the load over all brokers.
    for (int32_t next = 0;;) {
      co_await runtime::sleep_ms(record_interval_ms);
      for (int i = 0; is_writing_ && i < broker_count_; ++i) (void)co_await send(next++ % partitions());
    }
  }

  int broker_count_;
  TestCluster cluster_;
  runtime::simulated::World& world_ = cluster_.world;
  std::map<int, server::Node*> nodes_;
  Costs costs_;
  double* cpu_counter_ = nullptr;  // CPU counter of the node that is currently running
  double iteration_start_ms_ = 0;
  int32_t acknowledged_ = 0;
  bool is_writing_ = false;
};

}  // namespace
}  // namespace moldau

int main(int argc, char** argv) {
  moldau::set_log_level(moldau::LogLevel::error);
  std::vector<int> sizes;
  for (int i = 1; i < argc; ++i) sizes.push_back(std::atoi(argv[i]));
  if (sizes.empty()) sizes = {3, 12, 50};
  if (std::ranges::min(sizes) < 3 || std::ranges::max(sizes) > 50) {
    fmt::print(stderr, "usage: moldau_brokers [BROKERS...], each from 3 to 50\n");
    return 2;
  }
  for (const int brokers : sizes) moldau::Run(brokers).measure();
}
