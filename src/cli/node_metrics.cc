#include "cli/node_metrics.h"

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <future>
#include <mutex>
#include <thread>

#include "admin/http_server.h"
#include "admin/shard_watch.h"
#include "admin/sum_partitions.h"
#include "base/letter_case.h"
#include "base/log.h"
#include "base/version.h"
#include "broker/metrics/broker_metrics.h"
#include "cli/console/console.h"

namespace moldau::cli {

namespace {

// Each partition has about 25 series. With more partitions than this, a scrape would take the node a second and cost
// Prometheus gigabytes.
constexpr ptrdiff_t max_partitions_in_detail = 10'000;

class NodeMetrics final : public admin::MetricsSource {
 public:
  explicit NodeMetrics(server::Node& node) : node_(node) {
    const auto watch = [this](std::string name, runtime::Shard& shard) {
      watch_.add(std::move(name), [&shard](std::function<void()> job) { shard.post(std::move(job)); });
    };
    runtime::Environment& environment = node.broker().replicas.environment;
    for (runtime::Shard* shard : environment.shards()) watch(fmt::format("shard {}", shard->index()), *shard);
    watch("the metadata quorum shard", environment.quorum_shard());
    ticker_ = std::jthread([this](const std::stop_token& stop) { tick_until(stop); });
  }

  std::vector<MetricFamily> collect(admin::Detail detail) override {
    std::vector<MetricFamily> all = node_.recorded_metrics();
    const size_t hung = watch_.hung_shards().size();
    all.push_back({"moldau_hung_shards",
                   "Number of unresponsive shards.",
                   MetricKind::gauge,
                   {MetricSample{.value = static_cast<double>(hung)}}});
    std::optional<server::Node::Measurements> measurements = hung == 0 ? collect_from_shards() : std::nullopt;
    const auto partitions = measurements ? std::ranges::distance(broker::all_logs(measurements->broker)) : 0;
    if (detail == admin::Detail::automatic)
      detail = partitions > max_partitions_in_detail ? admin::Detail::topics : admin::Detail::partitions;
    const bool is_by_topic = detail == admin::Detail::topics;
    if (measurements) {
      merge_metrics(all, std::move(measurements->others));
      merge_metrics(all,
                    broker::broker_metrics(measurements->broker, is_by_topic ? broker::SeriesGranularity::topics
                                                                             : broker::SeriesGranularity::partitions));
    }
    if (is_by_topic) admin::sum_partitions(all);
    return all;
  }

  Readiness readiness() override {
    if (auto hung = watch_.hung_shards(); !hung.empty()) return {.reason = std::move(hung.front())};
    if (node_.is_ready()) return {.is_ready = true};
    return {.reason = node_.not_ready_reason()};
  }

  std::vector<std::string> problems() override { return node_.problems(); }
  std::vector<std::string> failures() override { return watch_.hung_shards(); }

 private:
  void tick_until(const std::stop_token& stop) {
    std::mutex mutex;
    std::condition_variable_any never;
    std::unique_lock lock(mutex);
    while (!stop.stop_requested()) {
      watch_.tick();
      never.wait_for(lock, stop, admin::ShardWatch::tick_interval, [] { return false; });
    }
  }

  // Returns null if the shards do not respond in time.
  std::optional<server::Node::Measurements> collect_from_shards() {
    using Measured = std::optional<server::Node::Measurements>;
    if (!node_.is_ready()) return std::nullopt;
    std::promise<Measured> promise;
    std::future<Measured> future = promise.get_future();
    node_.measure(
        [promise = std::move(promise)](Measured measurements) mutable { promise.set_value(std::move(measurements)); });
    if (future.wait_for(std::chrono::seconds(2)) != std::future_status::ready) return std::nullopt;
    return future.get();
  }

  server::Node& node_;
  admin::ShardWatch watch_;
  std::jthread ticker_;
};

admin::HostNames host_names(const metadata::LoadedConfig& config) {
  char hostname[256] = "";
  (void)gethostname(hostname, sizeof hostname - 1);
  admin::HostNames names{"localhost", lower_case(hostname), lower_case(config.node.extensions.http_host)};
  for (const auto& listener : config.node.network.advertised_listeners) names.insert(lower_case(listener.host));
  for (const std::string& name : metadata::node_list(config.static_config, "moldau.http.allowed.hosts"))
    names.insert(lower_case(name));
  return names;
}

struct Http {
  std::unique_ptr<NodeMetrics> source;
  std::unique_ptr<admin::HttpServer> server;    // destroyed before the source that it uses
  std::unique_ptr<admin::PageHandler> console;  // destroyed first: it holds server connections

  ~Http() {
    if (server != nullptr) server->stop();
  }
};

}  // namespace

std::shared_ptr<void> start_http(server::Node& node, const metadata::LoadedConfig& config) {
  const metadata::MoldauConfig& own = config.node.extensions;
  auto http = std::make_shared<Http>();
  http->source = std::make_unique<NodeMetrics>(node);
  http->console = console::make_console(node, config);
  auto server = admin::HttpServer::start(own.http_host, *own.http_port, *http->source, std::string(program_version),
                                         http->console.get(), host_names(config));
  if (!server) {
    log_warning("cannot start the HTTP server (moldau.http.listener): {}", server.error());
    return nullptr;
  }
  http->server = std::move(*server);
  return http;
}

}  // namespace moldau::cli
