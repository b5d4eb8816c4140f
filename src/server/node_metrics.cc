#include "server/node_metrics.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>
#include <condition_variable>
#include <future>
#include <mutex>
#include <thread>

#include "broker/metrics/broker_metrics.h"
#include "http/shard_watchdog.h"
#include "http/sum_partitions.h"
#include "server/startup/rolling_restart.h"

namespace moldau::server {

namespace {

// Above this partition count, metrics are aggregated by topic by default. Each partition has about 25 series, so this
// bounds a scrape at about 50,000 of them.
constexpr ptrdiff_t max_partitions_in_detail = 2'000;

class NodeMetrics final : public http::MetricsSource {
 public:
  explicit NodeMetrics(Node& node) : node_(node) {
    const auto watch = [this](std::string name, runtime::Shard& shard) {
      watch_.add(std::move(name), [&shard](std::function<void()> job) { shard.post(std::move(job)); });
    };
    runtime::Environment& environment = node.broker().replicas.environment;
    for (runtime::Shard* shard : environment.shards()) watch(fmt::format("shard {}", shard->index()), *shard);
    watch("the metadata quorum shard", environment.quorum_shard());
    ticker_ = std::jthread([this](const std::stop_token& stop) { tick_until(stop); });
  }

  std::vector<MetricFamily> collect(http::MetricsGranularity detail) override {
    std::vector<MetricFamily> all = node_.recorded_metrics();
    const size_t hung = watch_.hung_shards().size();
    all.push_back({"moldau_hung_shards",
                   "Number of unresponsive shards.",
                   MetricKind::gauge,
                   {MetricSample{.value = static_cast<double>(hung)}}});
    std::optional<Node::Measurements> measurements = hung == 0 ? collect_from_shards() : std::nullopt;
    const auto partitions = measurements ? measurements->broker.replicas.all : 0;
    if (detail == http::MetricsGranularity::automatic)
      detail = partitions > max_partitions_in_detail ? http::MetricsGranularity::topics
                                                     : http::MetricsGranularity::partitions;
    const bool is_by_topic = detail == http::MetricsGranularity::topics;
    if (measurements) {
      merge_metrics(all, std::move(measurements->others));
      merge_metrics(all,
                    broker::broker_metrics(measurements->broker, is_by_topic ? broker::SeriesGranularity::topics
                                                                             : broker::SeriesGranularity::partitions));
    }
    if (is_by_topic) http::sum_partitions(all);
    return all;
  }

  Readiness readiness() override {
    if (auto hung = watch_.hung_shards(); !hung.empty()) return {.reason = std::move(hung.front())};
    if (!node_.is_ready()) return {.reason = node_.not_ready_reason()};
    // Load balancers route by readiness, and must not lose all brokers of a cluster that serves clients. So a broker
    // that falls behind later stays ready, and so do brokers that are all behind on each other's partitions.
    if (has_caught_up_) return {.is_ready = true};
    const CatchUp catch_up = catch_up_of(*node_.image(), node_id());
    has_caught_up_ = catch_up.lagging_replicas == 0;
    if (has_caught_up_ || !catch_up.has_any_broker_caught_up) return {.is_ready = true};
    return {.reason = fmt::format("the broker is catching up; replicas not in sync: {}", catch_up.lagging_replicas)};
  }

  std::string reason_not_to_stop() override {
    // Clients cannot rely on such a node, and a restart may be what it needs.
    if (!node_.is_ready() || !node_.has_controller_contact() || !watch_.hung_shards().empty()) return {};
    std::set<int32_t> others = out_of_sync_brokers(*node_.image());
    others.erase(node_id());
    if (others.empty()) return {};
    return fmt::format("other brokers are down or not in sync: {}", fmt::join(others, ", "));
  }

  std::vector<std::string> problems() override { return node_.problems(); }
  std::vector<std::string> failures() override { return watch_.hung_shards(); }

 private:
  [[nodiscard]] int32_t node_id() const { return node_.broker().replicas.config.node_id.value(); }

  void tick_until(const std::stop_token& stop) {
    std::mutex mutex;
    std::condition_variable_any stop_signal;
    std::unique_lock lock(mutex);
    while (!stop.stop_requested()) {
      watch_.tick();
      stop_signal.wait_for(lock, stop, http::ShardWatchdog::tick_interval, [] { return false; });
    }
  }

  // Returns null if the shards do not respond in time.
  std::optional<Node::Measurements> collect_from_shards() {
    using OptionalMeasurements = std::optional<Node::Measurements>;
    if (!node_.is_ready()) return std::nullopt;
    std::promise<OptionalMeasurements> promise;
    std::future<OptionalMeasurements> future = promise.get_future();
    node_.measure([promise = std::move(promise)](OptionalMeasurements measurements) mutable {
      promise.set_value(std::move(measurements));
    });
    if (future.wait_for(std::chrono::seconds(5)) != std::future_status::ready) return std::nullopt;
    return future.get();
  }

  Node& node_;
  bool has_caught_up_ = false;  // used only on the I/O thread
  http::ShardWatchdog watch_;
  std::jthread ticker_;
};

}  // namespace

std::unique_ptr<http::MetricsSource> make_metrics_source(Node& node) { return std::make_unique<NodeMetrics>(node); }

}  // namespace moldau::server
