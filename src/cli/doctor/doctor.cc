#include <fmt/format.h>

#include <memory>
#include <optional>

#include "base/version.h"
#include "cli/commands.h"
#include "cli/doctor/metrics.h"
#include "cli/schema_options.h"
#include "cli/session.h"
#include "cli/units.h"
#include "doctor/collect_snapshot.h"
#include "tooling/decoded_records.h"
#include "tooling/doctor_report.h"

namespace moldau::cli {

namespace {

struct DoctorArgs {
  std::string since = "10m";
  std::string watch;
  std::string metrics;
  SchemaArgs schemas;
};

struct DoctorOptions {
  doctor::CollectorOptions collector;
  serde::RecordCodec& codec;
};

constexpr int64_t default_watch_interval_ms = 60'000;
// Caps the request timeout so that a doctor run finishes quickly. A broker that takes longer to respond is reported as
// a finding.
constexpr int64_t max_doctor_timeout_ms = 5'000;

task<ExitCode> diagnose_once(const Context& context, const DoctorOptions& options, client::Cluster& cluster,
                             DoctorMetrics& metrics) {
  const auto snapshot = co_await doctor::collect_snapshot(cluster, options.collector);
  if (!snapshot) {
    metrics.record_failure(snapshot.error().message);
    co_return fail_with(context, snapshot.error());
  }
  doctor::Findings findings = doctor::diagnose(*snapshot);
  co_await tooling::add_decoded_evidence(cluster, options.codec, findings);
  metrics.update(*snapshot, findings);
  if (context.is_json)
    print_json(tooling::doctor_json(*snapshot, findings));
  else
    print(tooling::doctor_report(*snapshot, findings));
  if (doctor::has_problems(findings)) co_return ExitCode::unhealthy;
  co_return doctor::is_healthy(*snapshot, findings) ? ExitCode::ok : ExitCode::not_examined;
}

task<ExitCode> diagnose_until_stopped(const Context& context, DoctorOptions options, int64_t interval_ms,
                                      DoctorMetrics& metrics, client::Cluster& cluster, StopRequest& stop) {
  while (true) {
    if (!context.is_json) print(fmt::format("--- {}\n", format_timestamp(cluster.environment().wall_clock_ms())));
    const ExitCode code = co_await diagnose_once(context, options, cluster, metrics);
    std::fflush(stdout);
    const int64_t next_run_us = runtime::Shard::current().now_us() + interval_ms * 1000;
    while (!stop.is_requested)
      if (!co_await stop.changed.wait_until(next_run_us)) break;
    if (stop.is_requested) co_return code;
  }
}

ExitCode watch(const Context& context, const DoctorOptions& options, int64_t interval_ms,
               const std::optional<HostPort>& address, DoctorMetrics& metrics) {
  std::unique_ptr<http::HttpServer> server;
  if (address) {
    auto started = http::HttpServer::start(address->host, address->port, metrics, std::string(program_version));
    if (!started) {
      print_error(context, started.error(), "Choose another address with --metrics host:port");
      return ExitCode::failed;
    }
    server = std::move(*started);
  }
  return run_until_stopped(context, [&](client::Cluster& cluster, StopRequest& stop) {
    return diagnose_until_stopped(context, options, interval_ms, metrics, cluster, stop);
  });
}

ExitCode run_doctor(Context context, const DoctorArgs& args) {
  const auto usage_error = [&context](const std::string& message, std::string_view advice) {
    print_error(context, message, advice);
    return ExitCode::usage;
  };
  const auto window_ms = parse_duration_ms(args.since);
  if (!window_ms || *window_ms <= 0)
    return usage_error(fmt::format("invalid duration '{}'", args.since), "Use --since 10m, 90s or 1h");
  const auto interval_ms =
      args.watch.empty() ? std::optional(default_watch_interval_ms) : parse_duration_ms(args.watch);
  if (!interval_ms || *interval_ms <= 0)
    return usage_error(fmt::format("invalid duration '{}'", args.watch), "Use --watch 60s, 5m or 1h");
  const auto address = args.metrics.empty() ? std::nullopt : parse_host_port(args.metrics);
  if (!address && !args.metrics.empty())
    return usage_error(fmt::format("invalid address '{}'", args.metrics), "Use --metrics 127.0.0.1:9650");
  if (const auto timeout_ms = parse_duration_ms(context.timeout); timeout_ms && *timeout_ms > max_doctor_timeout_ms)
    context.timeout = std::to_string(max_doctor_timeout_ms);

  const auto codec = make_codec(context, args.schemas);
  if (!codec) return fail_with(context, codec.error());
  const DoctorOptions options{.collector = {.window_ms = *window_ms}, .codec = **codec};
  DoctorMetrics metrics;
  if (!args.watch.empty() || address) return watch(context, options, *interval_ms, address, metrics);
  return run_with_cluster(context,
                          [&](client::Cluster& cluster) { return diagnose_once(context, options, cluster, metrics); });
}

}  // namespace

void add_doctor(Command app, Context& context) {
  const auto args = std::make_shared<DoctorArgs>();
  Command command = app.add_command(
      "doctor", "Diagnose problems in a cluster and its clients, and suggest fixes; exit code 10 if there are any");
  command.add_option("--since DURATION", args->since, "How far back to look, such as 10m");
  command.add_option("--watch DURATION", args->watch, "Run repeatedly at this interval, such as 60s");
  command.add_option("--metrics HOST:PORT", args->metrics,
                     "Serve the findings as Prometheus metrics at this address (127.0.0.1:9650); implies --watch 60s");
  add_schema_sources(command, args->schemas);
  command.set_handler([&context, args] { return run_doctor(context, *args); });
}

}  // namespace moldau::cli
