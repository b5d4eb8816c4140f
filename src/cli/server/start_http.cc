#include "cli/server/start_http.h"

#include <unistd.h>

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

struct HttpComponents {
  std::unique_ptr<http::MetricsSource> source;
  std::unique_ptr<http::HttpServer> server;    // destroyed before the source that it uses
  std::unique_ptr<http::PageHandler> console;  // destroyed first: it holds server connections

  ~HttpComponents() {
    if (server != nullptr) server->stop();
  }
};

}  // namespace

std::shared_ptr<void> start_http(server::Node& node, const metadata::LoadedConfig& config) {
  const metadata::MoldauConfig& extensions = config.node.extensions;
  auto http = std::make_shared<HttpComponents>();
  http->source = server::make_metrics_source(node);
  http->console = console::make_console(node, config.static_config);
  auto server = http::HttpServer::start(extensions.http_host, *extensions.http_port, *http->source,
                                        std::string(program_version), http->console.get(), allowed_host_names(config));
  if (!server) {
    log_warning("cannot start the HTTP server (moldau.http.listener): {}", server.error());
    return nullptr;
  }
  http->server = std::move(*server);
  return http;
}

}  // namespace moldau::cli
