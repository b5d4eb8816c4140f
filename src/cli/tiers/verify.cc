#include "tiers/verify/verify.h"

#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/progress.h"
#include "cli/session.h"
#include "cli/tiers/store_config.h"
#include "objects/open_store.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

struct TiersVerifyArguments {
  std::string store;
  ConfigSource config;
  tiers::VerifyOptions options;
};

boost::json::object verification_json(const tiers::Verification& verification) {
  boost::json::object topics;
  for (const auto& [name, topic] : verification.topics)
    topics[name] = boost::json::object{{"segments", topic.segments},
                                       {"segment_bytes", topic.segment_bytes},
                                       {"tails", topic.tails},
                                       {"tail_bytes", topic.tail_bytes},
                                       {"pending_offsets", topic.pending_offsets},
                                       {"newest_object_ms", topic.newest_object_ms}};
  boost::json::array findings;
  for (const tiers::Finding& finding : verification.findings)
    findings.push_back(boost::json::object{{"kind", finding.kind_name()},
                                           {"subject", to_utf8(finding.subject)},
                                           {"message", finding.message},
                                           {"damage", finding.is_damage()}});
  return {{"owner", verification.owner},
          {"snapshot_ms", verification.snapshot_ms},
          {"topics", std::move(topics)},
          {"findings", std::move(findings)},
          {"repaired_segments", verification.repaired_segments}};
}

void print_verification(const tiers::Verification& verification, size_t damage_count, int64_t now_ms) {
  constexpr auto right = tooling::Table::Align::right;
  const auto age = [now_ms](int64_t then_ms) {
    return then_ms < 0 ? std::string("never") : format_duration(std::max<int64_t>(now_ms - then_ms, 0)) + " ago";
  };
  tooling::Table table({{"TOPIC"},
                        {"SEGMENTS", right},
                        {"TAILS", right},
                        {"SIZE", right},
                        {"OFFSETS NOT BACKED UP", right},
                        {"LAST WRITTEN"}});
  for (const auto& [name, topic] : verification.topics)
    table.add({name, std::to_string(topic.segments), std::to_string(topic.tails),
               format_size(topic.segment_bytes + topic.tail_bytes), format_count(topic.pending_offsets),
               age(topic.newest_object_ms)});
  print(table.is_empty() ? "No topic is tiered or backed up.\n" : table.to_string());
  print(fmt::format("\nOwner: {}. Metadata last written: {}.\n",
                    verification.owner.empty() ? "none" : "cluster " + printable(verification.owner),
                    age(verification.snapshot_ms)));
  if (verification.repaired_segments > 0)
    print(fmt::format("Wrote the records of {}.\n", pluralize(verification.repaired_segments, "segment")));
  for (const tiers::Finding& finding : verification.findings)
    print(fmt::format("{}: {}: {}\n", finding.is_damage() ? "DAMAGE" : "note", printable(finding.subject),
                      printable(finding.message)));
  print(damage_count == 0 ? "No damage found.\n" : fmt::format("Found {}.\n", pluralize(damage_count, "problem")));
}

task<ExitCode> verify_and_report(const Context& context, tiers::VerifyOptions options,
                                 const metadata::RemoteStoreConfig& store, client::Cluster& cluster) {
  Progress progress(!context.is_json);
  options.on_progress = [&progress](size_t done, size_t total) {
    if (progress.is_due()) progress.show(fmt::format("Checked {} of {}", done, pluralize(total, "object")));
  };
  const auto verification =
      co_await tiers::verify_store(cluster, objects::open_store(cluster.environment(), store), std::move(options));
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
  if (!arguments.store.empty()) arguments.config.overrides.push_back("moldau.remote.store=" + arguments.store);
  const auto config = load_store_config(
      context, arguments.config, "Use --store s3://BUCKET/PREFIX/, or -c with the configuration file of a broker");
  if (!config) return ExitCode::usage;
  return run_with_cluster(context, [&](client::Cluster& cluster) {
    return verify_and_report(context, arguments.options, *config->tiering.store, cluster);
  });
}

}  // namespace

void add_tiers(Command app, Context& context) {
  auto arguments = std::make_shared<TiersVerifyArguments>();
  Command command = app.add_command("tiers", "Inspect tiered storage")
                        .add_command("verify", "Check that the object store holds every segment and the backup");
  command.add_option("topics TOPIC", arguments->options.topics, "Topics to check (default: all)");
  command.add_option("--store", arguments->store, "The store: s3://BUCKET/PREFIX/ or a directory");
  command.add_option("-c,--config FILE", arguments->config.file,
                     "A broker's configuration file, for the store, its endpoint and its credentials");
  command.add_flag("--deep", arguments->options.is_deep, "Download every object and check its contents");
  command.add_flag("--repair", arguments->options.should_repair,
                   "Write the metadata records of complete segments that have none");
  command.set_handler([arguments, &context] { return run_tiers_verify(context, *arguments); });
}

}  // namespace moldau::cli
