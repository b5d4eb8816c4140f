#include <fmt/format.h>

#include <memory>
#include <optional>

#include "base/version.h"
#include "cli/commands.h"
#include "cli/doctor_metrics.h"
#include "cli/doctor_report.h"
#include "cli/session.h"
#include "cli/units.h"
#include "doctor/examination.h"

namespace moldau::cli {

namespace {

struct DoctorWords {
  std::string since = "10m";
  std::string watch;
  std::string metrics;
};

constexpr int64_t usual_pause_ms = 60'000;
// Bounds the duration of a run. A broker that takes longer to respond is reported as a finding.
constexpr int64_t longest_timeout_ms = 5'000;

task<ExitCode> examine_once(const Context& context, const doctor::ExaminationOptions& options, client::Cluster& cluster,
                            DoctorMetrics& metrics) {
  const auto facts = co_await doctor::examine(cluster, options);
  if (!facts) co_return fail_with(context, facts.error());
  const doctor::Findings findings = doctor::diagnose(*facts);
  metrics.set(*facts, findings);
  if (context.is_json)
    print_json(doctor_json(*facts, findings));
  else
    print(doctor_report(*facts, findings));
  co_return doctor::is_healthy(findings) ? ExitCode::ok : ExitCode::unhealthy;
}

task<ExitCode> examine_until_stopped(const Context& context, doctor::ExaminationOptions options, int64_t pause_ms,
                                     DoctorMetrics& metrics, client::Cluster& cluster, StopRequest& stop) {
  while (true) {
    if (!context.is_json) print(fmt::format("--- {}\n", instant_text(cluster.environment().wall_clock_ms())));
    const ExitCode code = co_await examine_once(context, options, cluster, metrics);
    std::fflush(stdout);
    const int64_t next_us = runtime::Shard::current().now_us() + pause_ms * 1000;
    while (!stop.is_requested && co_await stop.changed.wait_until(next_us)) {
    }
    if (stop.is_requested) co_return code;
  }
}

ExitCode watch(const Context& context, const doctor::ExaminationOptions& options, int64_t pause_ms,
               const std::optional<HostPort>& address, DoctorMetrics& metrics) {
  std::unique_ptr<admin::HttpServer> server;
  if (address) {
    auto started = admin::HttpServer::start(address->host, address->port, metrics, std::string(program_version));
    if (!started) {
      complain(context, started.error(), "Choose another address with --metrics host:port");
      return ExitCode::failed;
    }
    server = std::move(*started);
  }
  return run_until_stopped(context, [&](client::Cluster& cluster, StopRequest& stop) {
    return examine_until_stopped(context, options, pause_ms, metrics, cluster, stop);
  });
}

ExitCode run_doctor(Context context, const DoctorWords& words) {
  const auto refuse = [&context](const std::string& message, std::string_view advice) {
    complain(context, message, advice);
    return ExitCode::usage;
  };
  const auto window_ms = parse_duration_ms(words.since);
  if (!window_ms || *window_ms <= 0)
    return refuse(fmt::format("invalid duration '{}'", words.since), "Use --since 10m, 90s or 1h");
  const auto pause_ms = words.watch.empty() ? std::optional(usual_pause_ms) : parse_duration_ms(words.watch);
  if (!pause_ms || *pause_ms <= 0)
    return refuse(fmt::format("invalid duration '{}'", words.watch), "Use --watch 60s, 5m or 1h");
  const auto address = words.metrics.empty() ? std::nullopt : parse_host_port(words.metrics);
  if (!address && !words.metrics.empty())
    return refuse(fmt::format("invalid address '{}'", words.metrics), "Use --metrics 127.0.0.1:9650");
  if (const auto timeout_ms = parse_duration_ms(context.timeout); timeout_ms && *timeout_ms > longest_timeout_ms)
    context.timeout = std::to_string(longest_timeout_ms);

  const doctor::ExaminationOptions options{.window_ms = *window_ms};
  DoctorMetrics metrics;
  if (!words.watch.empty() || address) return watch(context, options, *pause_ms, address, metrics);
  return run_with_cluster(context,
                          [&](client::Cluster& cluster) { return examine_once(context, options, cluster, metrics); });
}

}  // namespace

void add_doctor(Command app, Context& context) {
  const auto words = std::make_shared<DoctorWords>();
  Command command = app.add_command(
      "doctor", "Diagnose problems in a cluster and its clients, and suggest fixes; exit code 10 if there are any");
  command.add_option("--since", words->since, "How far back to look, such as 10m");
  command.add_option("--watch", words->watch, "Run repeatedly at this interval, such as 60s");
  command.add_option("--metrics", words->metrics,
                     "Serve the findings as Prometheus metrics at this address (127.0.0.1:9650); implies --watch 60s");
  command.runs([&context, words] { return run_doctor(context, *words); });
}

}  // namespace moldau::cli
