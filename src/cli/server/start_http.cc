#include "cli/server/start_http.h"

#include <unistd.h>

#include <cstdlib>

#include "base/log.h"
#include "base/text.h"
#include "base/version.h"
#include "console/api/console.h"
#include "http/http_server.h"
#include "server/node_metrics.h"

namespace moldau::cli {

namespace {

http::HostNames allowed_host_names(const metadata::LoadedConfig& config) {
  char hostname[256] = "";
  (void)gethostname(hostname, sizeof hostname - 1);
  http::HostNames names{"localhost", lower_case(hostname), lower_case(config.node.extensions.http_host)};
  for (const auto& listener : config.node.network.advertised_listeners) names.insert(lower_case(listener.host));
  for (const std::string& name : metadata::node_value<"moldau.http.allowed.hosts">(config.static_config))
    names.insert(lower_case(name));
  return names;
}

// Kafka's files name no HTTP port, so several nodes on one host all get the default, and must start nevertheless. The
// container image has a default of its own (packaging/container/settings.bash).
bool is_default_listener(const metadata::LoadedConfig& config) {
  return metadata::find_raw_value(config.static_config, "moldau.http.listener") == nullptr ||
         std::getenv("MOLDAU_HTTP_LISTENER_IS_DEFAULT") != nullptr;
}

struct HttpComponents {
  std::unique_ptr<http::MetricsSource> source;
  std::unique_ptr<http::HttpServer> server;    // destroyed before the source that it uses
  std::unique_ptr<http::PageHandler> console;  // destroyed first: it holds server connections

  ~HttpComponents() {
    if (server != nullptr) server->stop();
  }
};

}  // namespace

result<std::shared_ptr<void>, std::string> start_http(server::Node& node, const metadata::LoadedConfig& config) {
  const metadata::MoldauConfig& extensions = config.node.extensions;
  if (!extensions.http_port) return nullptr;
  auto http = std::make_shared<HttpComponents>();
  http->source = server::make_metrics_source(node);
  http->console = console::make_console(node, config.static_config);
  auto server = http::HttpServer::start(extensions.http_host, *extensions.http_port, *http->source,
                                        std::string(program_version), http->console.get(), allowed_host_names(config));
  if (!server) {
    if (!is_default_listener(config)) return fail(std::move(server.error()));
    log_warning("running without the console, /health, /ready and /metrics: {}", server.error());
    return nullptr;
  }
  http->server = std::move(*server);
  return http;
}

}  // namespace moldau::cli
