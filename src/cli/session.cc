#include "cli/session.h"

#include <fmt/format.h>
#include <unistd.h>

#include <memory>

#include "base/log.h"
#include "base/text.h"
#include "cli/units.h"
#include "metadata/config/config_value.h"
#include "runtime/real/environment.h"

namespace moldau::cli {

using client::Cluster;
using client::ClusterOptions;
using client::Error;

client::client_result<ClusterOptions> cluster_options(const Context& context) {
  ClusterOptions options;
  options.bootstrap.clear();
  for (const std::string& address : list_entries(context.bootstrap)) {
    const auto parsed = parse_host_port(address);
    if (const size_t scheme = address.find("://"); scheme != std::string_view::npos) {
      return fail(Error{
          .kind = Error::Kind::invalid,
          .message = fmt::format("invalid broker address '{}': remove {}", address, address.substr(0, scheme + 3)),
          .advice = fmt::format("Use --bootstrap-server {}", address.substr(scheme + 3))});
    }
    if (!parsed) {
      return fail(Error{.kind = Error::Kind::invalid,
                        .message = fmt::format("invalid broker address '{}'", address),
                        .advice = "Use --bootstrap-server host:port; separate multiple brokers with commas"});
    }
    options.bootstrap.push_back({parsed->host, parsed->port});
  }
  const auto timeout_ms = parse_duration_ms(context.timeout);
  if (options.bootstrap.empty() || !timeout_ms || *timeout_ms <= 0) {
    return fail(Error{
        .kind = Error::Kind::invalid,
        .message = options.bootstrap.empty() ? "--bootstrap-server is empty"
                                             : fmt::format("invalid timeout '{}'", context.timeout),
        .advice = options.bootstrap.empty() ? "Use --bootstrap-server host:port" : "Use --timeout 30s, 500ms or 2m"});
  }
  options.connection.client_id = context.client_id;
  options.connection.request_timeout_ms = *timeout_ms;
  options.connection.connect_timeout_ms = std::min<int64_t>(*timeout_ms, 10'000);
  options.connection.probe_security_protocol = true;
  options.retry_timeout_ms = *timeout_ms;
  return options;
}

client::client_result<ClientProperties> client_properties(const Context& context) {
  if (context.connection_error) return fail(Error(*context.connection_error));
  return ClientProperties::read(context.command_config, context.client_settings);
}

namespace {

task<void> run_work_and_close(const Context& context, runtime::Environment& environment, ClusterOptions options,
                              const ClientProperties& properties, const StoppableWork& work, StopRequest& stop,
                              ExitCode& exit_code) {
  auto security = co_await properties.load_security(environment);
  if (!security) {
    exit_code = fail_with(context, security.error());
    co_return;
  }
  options.connection.security = *std::move(security);
  Cluster cluster(environment, std::move(options));
  exit_code = co_await work(cluster, stop);
  co_await cluster.close();
}

ExitCode run(const Context& context, const StoppableWork& work, bool handles_signals) {
  const auto options = cluster_options(context);
  if (!options) return fail_with(context, options.error());
  const auto properties = client_properties(context);
  if (!properties) return fail_with(context, properties.error());
  for (const std::string& warning : properties->warnings()) warn(context, warning);
  set_log_level(LogLevel::error);  // less severe messages matter only when running a node
  StopRequest stop;
  runtime::RealOptions runtime_options;
  if (handles_signals) {
    runtime_options.on_signal = [&stop](int) {
      if (stop.is_requested) ::_exit(static_cast<int>(ExitCode::interrupted));
      stop.is_requested = true;
      stop.changed.notify_all();
    };
  }
  const auto environment = runtime::make_real_environment(std::move(runtime_options));
  ExitCode exit_code = ExitCode::failed;
  environment->run(
      [&] { return run_work_and_close(context, *environment, *options, *properties, work, stop, exit_code); });
  return exit_code;
}

}  // namespace

ExitCode run_with_cluster(const Context& context, ClusterWork work) {
  return run(context, [&work](Cluster& cluster, StopRequest&) { return work(cluster); }, false);
}

ExitCode run_until_stopped(const Context& context, StoppableWork work) { return run(context, work, true); }

}  // namespace moldau::cli
