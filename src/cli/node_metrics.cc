#include "cli/node_metrics.h"

#include <chrono>
#include <future>

#include "admin/http_server.h"
#include "admin/sum_partitions.h"
#include "base/log.h"
#include "base/version.h"
#include "broker/broker_metrics.h"
#include "cli/console/console.h"

namespace moldau::cli {

namespace {

// A partition has about 25 series. With more of them, a scrape would cost the node a second, and Prometheus gigabytes.
constexpr ptrdiff_t most_partitions_in_detail = 10'000;

class NodeMetrics final : public admin::MetricsSource {
 public:
  explicit NodeMetrics(server::Node& node) : node_(node) {}

  std::vector<MetricFamily> collect(admin::Detail detail) override {
    std::vector<MetricFamily> all = node_.counted();
    std::optional<server::Node::Measured> measured = ask_shards();
    const auto partitions = measured ? std::ranges::distance(broker::all_logs(measured->broker)) : 0;
    if (detail == admin::Detail::suitable)
      detail = partitions > most_partitions_in_detail ? admin::Detail::topics : admin::Detail::partitions;
    const bool is_by_topic = detail == admin::Detail::topics;
    if (measured) {
      merge_metrics(all, std::move(measured->others));
      merge_metrics(all, broker::broker_metrics(measured->broker,
                                                is_by_topic ? broker::SeriesOf::topics : broker::SeriesOf::partitions));
    }
    if (is_by_topic) admin::sum_partitions(all);
    return all;
  }

  Readiness readiness() override {
    if (node_.is_ready()) return {.is_ready = true};
    return {.reason = node_.obstacle()};
  }

  std::vector<std::string> problems() override { return node_.problems(); }

 private:
  // Returns null if the shards do not answer in time.
  std::optional<server::Node::Measured> ask_shards() {
    using Measured = std::optional<server::Node::Measured>;
    if (!node_.is_ready()) return std::nullopt;
    std::promise<Measured> answer;
    std::future<Measured> given = answer.get_future();
    node_.measure([answer = std::move(answer)](Measured measured) mutable { answer.set_value(std::move(measured)); });
    if (given.wait_for(std::chrono::seconds(2)) != std::future_status::ready) return std::nullopt;
    return given.get();
  }

  server::Node& node_;
};

struct Http {
  std::unique_ptr<NodeMetrics> source;
  std::unique_ptr<admin::HttpServer> server;  // destroyed before the source that it uses
  std::unique_ptr<admin::Pages> console;      // destroyed first: it holds connections of the server

  ~Http() {
    if (server != nullptr) server->stop();
  }
};

}  // namespace

std::shared_ptr<void> start_http(server::Node& node, const metadata::LoadedConfig& config) {
  const metadata::OwnConfig& own = config.node.own;
  auto http = std::make_shared<Http>();
  http->source = std::make_unique<NodeMetrics>(node);
  http->console = console::make_console(node, config);
  auto server = admin::HttpServer::start(own.http_host, *own.http_port, *http->source, std::string(program_version),
                                         http->console.get());
  if (!server) {
    log_warning("cannot start the HTTP server (moldau.http.listener): {}", server.error());
    return nullptr;
  }
  http->server = std::move(*server);
  return http;
}

}  // namespace moldau::cli
