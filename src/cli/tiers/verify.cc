#include "tiers/verify/verify.h"

#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/progress.h"
#include "cli/session.h"
#include "cli/tiers/store_config.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

struct TiersVerifyArguments {
  StoreArguments store;
  std::string at;
  tiers::VerifyOptions options;
};

boost::json::object verification_json(const tiers::Verification& verification) {
  boost::json::object topics;
  for (const auto& [name, topic] : verification.topics)
    topics[name] = boost::json::object{{"segments", topic.segments},
                                       {"segment_bytes", topic.segment_bytes},
                                       {"packed_bytes", topic.packed_bytes},
                                       {"pending_offsets", topic.pending_offsets},
                                       {"backed_up", topic.is_backed_up}};
  boost::json::array findings;
  for (const tiers::Finding& finding : verification.findings)
    findings.push_back(boost::json::object{{"kind", finding.kind_name()},
                                           {"subject", to_utf8(finding.subject)},
                                           {"message", finding.message},
                                           {"damage", finding.is_damage()}});
  return {{"owner", verification.owner},
          {"point_ms", verification.point_ms},
          {"topics", std::move(topics)},
          {"findings", std::move(findings)},
          {"repaired_segments", verification.repaired_segments}};
}

void print_verification(const tiers::Verification& verification, size_t damage_count, int64_t now_ms) {
  constexpr auto right = tooling::Table::Align::right;
  tooling::Table table({{"TOPIC"}, {"SEGMENTS", right}, {"SIZE", right}, {"OFFSETS NOT BACKED UP", right}, {"NOTE"}});
  for (const auto& [name, topic] : verification.topics)
    table.add({name, std::to_string(topic.segments), format_size(topic.segment_bytes + topic.packed_bytes),
               format_count(topic.pending_offsets), topic.is_backed_up ? "" : "has no backup"});
  print(table.is_empty() ? "There is no topic.\n" : table.to_string());
  const int64_t point_ms = verification.point_ms;
  print(fmt::format("\nOwner: {}. Restore point: {}.\n",
                    verification.owner.empty() ? "none" : "cluster " + printable(verification.owner),
                    point_ms < 0 ? "none"
                                 : fmt::format("{}, {} ago", format_timestamp(point_ms),
                                               format_duration(std::max<int64_t>(now_ms - point_ms, 0)))));
  if (verification.repaired_segments > 0)
    print(fmt::format("Wrote the records of {}.\n", pluralize(verification.repaired_segments, "segment")));
  for (const tiers::Finding& finding : verification.findings)
    print(fmt::format("{}: {}: {}\n", finding.is_damage() ? "DAMAGE" : "note", printable(finding.subject),
                      printable(finding.message)));
  print(damage_count == 0 ? "No damage found.\n" : fmt::format("Found {}.\n", pluralize(damage_count, "problem")));
}

task<ExitCode> verify_and_report(const Context& context, tiers::VerifyOptions options, objects::StorePtr store,
                                 client::Cluster& cluster) {
  Progress progress(!context.is_json);
  options.on_progress = [&progress](size_t done, size_t total) {
    if (progress.is_due()) progress.show(fmt::format("Checked {} of {}", done, pluralize(total, "object")));
  };
  const auto verification = co_await tiers::verify_store(cluster, std::move(store), std::move(options));
  progress.clear();
  if (!verification) co_return fail_with(context, verification.error());
  const auto damage_count =
      static_cast<size_t>(std::ranges::count_if(verification->findings, &tiers::Finding::is_damage));
  if (context.is_json)
    print_json(verification_json(*verification));
  else
    print_verification(*verification, damage_count, cluster.environment().wall_clock_ms());
  co_return damage_count == 0 ? ExitCode::ok : ExitCode::corrupt;
}

ExitCode run_tiers_verify(const Context& context, TiersVerifyArguments& arguments) {
  const auto at_ms = parse_point_time(arguments.at);
  if (!at_ms) return fail_with(context, {.message = at_ms.error()});
  arguments.options.at_ms = *at_ms;
  return run_with_store(context, arguments.store, [&](client::Cluster& cluster, objects::StorePtr store) {
    return verify_and_report(context, arguments.options, std::move(store), cluster);
  });
}

}  // namespace

void add_tiers(Command app, Context& context) {
  auto arguments = std::make_shared<TiersVerifyArguments>();
  Command command = app.add_command("tiers", "Inspect tiered storage")
                        .add_command("verify", "Check that the object store holds every segment and the backup");
  command.add_option("topics TOPIC", arguments->options.topics, "Topics to check (default: all)");
  add_store_options(command, arguments->store);
  command.add_option("--at TIME", arguments->at,
                     "Check the newest restore point that is not later (default: the newest)");
  command.add_flag("--deep", arguments->options.is_deep, "Download every object and check its contents");
  command.add_flag("--repair", arguments->options.should_repair,
                   "Write the metadata records of complete segments that have none");
  command.set_handler([arguments, &context] { return run_tiers_verify(context, *arguments); });
}

}  // namespace moldau::cli
