#include <sys/resource.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>

#include "base/crash.h"
#include "base/log.h"
#include "cli/build_info.h"
#include "cli/commands.h"
#include "cli/config_file.h"
#include "cli/server/local_host.h"
#include "cli/server/secure_node.h"
#include "cli/server/service_manager.h"
#include "cli/server/start_http.h"
#include "http/http_server.h"
#include "serde/isolated_codec.h"
#include "server/run_server.h"

namespace moldau::cli {

namespace {

constexpr const char* default_secure_directory = "moldau-secure";

struct Arguments {
  ConfigSource config;
  int shards = 0;
  bool is_secure = false;
  bool is_decoder = false;
};

// Each segment, index and connection needs a file descriptor.
void raise_open_file_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  (void)setrlimit(RLIMIT_NOFILE, &limit);
}

// If the working directory is unavailable, the path stays relative and opening it fails later.
void make_absolute(std::string& path) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  if (!error) path = absolute.string();
}

// Logs the client connection details for a node set up by --secure.
void log_client_instructions(const SecureNode& node, const metadata::ListenerEndpoint& address) {
  log_info("clients connect to {}:{} (SASL_SSL, SCRAM-SHA-512)", address.host, address.port);
  log_info("clients must trust the CA certificate {}", node.ca_certificate);
  log_info("the initial user is {}; the password and all other client settings are in {}", node.user,
           node.client_properties);
  log_info("try it: moldau --command-config {} topic list", node.client_properties);
}

// Whether a PLAINTEXT listener is reachable from other machines. For a node started without a configuration file, that
// is probably a mistake.
bool exposes_plaintext_listener(const metadata::NetworkConfig& network) {
  return std::ranges::any_of(network.listeners, [](const metadata::ListenerEndpoint& listener) {
    return !is_local_host(listener.host) && listener.protocol == metadata::SecurityProtocol::plaintext;
  });
}

int run(Arguments& arguments) {
  if (arguments.is_decoder) return serde::serve_isolated_codec();
  std::optional<SecureNode> secure;
  if (arguments.is_secure) {
    auto prepared = prepare_secure_node(
        arguments.config.file.empty() ? default_secure_directory : arguments.config.file, arguments.config.overrides);
    if (!prepared) {
      fmt::print(stderr, "moldau: {}\n", prepared.error());
      return 1;
    }
    arguments.config.file = prepared->server_properties;
    arguments.config.advertises_canonical_name = prepared->certifies_canonical_name;
    secure = std::move(*prepared);
  }
  if (arguments.shards > 0) arguments.config.overrides.push_back("moldau.shards=" + std::to_string(arguments.shards));
  auto config = load_config(arguments.config);
  if (!config) return 2;
  const bool is_json = metadata::node_value<"moldau.log.format">(config->static_config) == "json";
  set_log_as_json(is_json);
  if (arguments.config.file.empty() && exposes_plaintext_listener(config->node.network)) {
    fmt::print(stderr,
               "moldau: without a configuration file, a node accepts only local connections: add --secure to accept "
               "remote clients with TLS and SCRAM, or configure listeners in a file\n");
    return 2;
  }
  start_log_thread();
  report_crashes(describe_build());
  log_info("starting {}", describe_build());
  // DescribeLogDirs and AlterReplicaLogDirs name a directory by its absolute path, as in Kafka.
  for (std::string& path : config->node.logs.log_dirs) make_absolute(path);
  make_absolute(config->node.logs.metadata_log_dir);
  for (const std::string& warning : config->warnings) log_warning("{}", warning);
  raise_open_file_limit();
  server::RunOptions options;
  options.on_starting = [loaded_config = *config](server::Node& node) -> result<std::shared_ptr<void>, std::string> {
    MOLDAU_TRY(auto http, start_http(node, loaded_config));
    return std::make_shared<std::pair<std::shared_ptr<void>, std::shared_ptr<void>>>(http, start_watchdog_thread(node));
  };
  options.on_ready = [secure](server::Node& node) {
    const auto listeners = node.listeners();
    for (const runtime::Address& address : listeners->addresses) log_info("listening on {}", address.to_string());
    log_info("cluster {}, node {}: ready", node.broker().cluster_id, node.broker().config.node_id);
    if (secure) log_client_instructions(*secure, node.broker().advertised_listeners.front());
    notify_service_manager("READY=1\nSTATUS=serving clients");
    // Lets tools that wait for a different Kafka implementation's startup log line detect readiness; see
    // packaging/container/launch.
    if (const char* message = std::getenv("MOLDAU_READY_MESSAGE")) log_info("{}", message);
  };
  const auto outcome = server::run_server(std::move(*config), std::move(options));
  if (!outcome && is_json) log_error("{}", outcome.error());
  if (!outcome && !is_json) write_to_log(fmt::format("moldau: {}\n", outcome.error()));
  flush_log();
  return outcome ? 0 : 1;
}

}  // namespace

void add_server(Command app) {
  auto arguments = std::make_shared<Arguments>();
  Command command =
      app.add_command("server", "Run a node; without a file, on 127.0.0.1:9092 with data in ./moldau-data");
  command.add_option("file", arguments->config.file, "Configuration file in the format of Kafka's server.properties");
  command.add_flag("--secure", arguments->is_secure,
                   "Accept remote clients, with TLS and SCRAM authentication; sets everything up in ./moldau-secure, "
                   "or in the directory given instead of a file");
  command.add_option("--override KEY=VALUE", arguments->config.overrides,
                     "Override a setting from the file, KEY=VALUE; may be repeated");
  command.add_flag("--strict", arguments->config.strict, "Refuse to start if the configuration has unknown keys");
  command.add_option("--shards", arguments->shards, "Number of threads that serve clients (default: one per core)")
      .between(1, 256);
  command.add_flag("--decode-records", arguments->is_decoder, "");  // the console's child process
  command.set_handler([arguments] { return static_cast<ExitCode>(run(*arguments)); });
}

}  // namespace moldau::cli
