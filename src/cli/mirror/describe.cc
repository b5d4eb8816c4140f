// `moldau mirror list` and `moldau mirror describe`.
#include <fmt/format.h>

#include <boost/json/array.hpp>

#include "base/human_readable.h"
#include "cli/mirror/mirror.h"
#include "cli/progress.h"
#include "tooling/mirror_output.h"
#include "tooling/table.h"

namespace moldau::cli {
namespace {

using tooling::MirrorTotals;
using tooling::Table;

struct DescribeMirrorArguments {
  MirrorSelection selection;
  bool lists_partitions = false;
  bool waits = false;
};

std::vector<std::string> mirror_row(std::string name, const MirrorTotals& totals) {
  const bool is_stopped = totals.state == "STOPPED";
  return {std::move(name),
          totals.state,
          format_count(totals.partition_count),
          is_stopped ? "-" : fmt::format("{} %", totals.copied_percent()),
          is_stopped ? "-" : format_count(totals.lag_records),
          is_stopped ? "-" : format_duration(totals.lag_ms)};
}

Table mirror_table(std::string first_column) {
  constexpr auto right = Table::Align::right;
  return Table({{std::move(first_column)},
                {"STATE"},
                {"PARTITIONS", right},
                {"COPIED", right},
                {"LAG", right},
                {"BEHIND BY", right}});
}

void print_mirror_partitions(const client::MirrorStatus& mirror) {
  constexpr auto right = Table::Align::right;
  Table table({{"PARTITION"}, {"STATE"}, {"END", right}, {"SOURCE END", right}, {"LAG", right}, {"BEHIND BY", right}});
  for (const client::MirrorTopic& topic : mirror.topics)
    for (const client::MirrorPartition& partition : topic.partitions)
      table.add({fmt::format("{}-{}", topic.name, partition.partition_index), partition.state,
                 format_count(partition.end_offset),
                 partition.source_end_offset < 0 ? "-" : format_count(partition.source_end_offset),
                 format_count(client::lag_of(partition)), format_duration(partition.lag_ms)});
  print(table.to_string());
}

void print_mirror_troubles(const client::MirrorStatus& mirror) {
  std::map<std::string, std::vector<std::string>> by_reason;
  for (const client::MirrorTopic& topic : mirror.topics)
    for (const client::MirrorPartition& partition : topic.partitions)
      if (!partition.reason.empty())
        by_reason[partition.state + ": " + partition.reason].push_back(
            fmt::format("{}-{}", topic.name, partition.partition_index));
  if (!by_reason.empty() || !mirror.sync_error.empty()) print("\n");
  for (const auto& [reason, names] : by_reason)
    print(fmt::format(
        "{} {}\n",
        names.size() == 1 ? names.front() + " is" : fmt::format("{} and {} more are", names.front(), names.size() - 1),
        printable(reason)));
  if (!mirror.sync_error.empty()) print(fmt::format("The mirror {}\n", printable(mirror.sync_error)));
}

void print_mirror(const client::MirrorStatus& mirror, bool lists_partitions) {
  const MirrorTotals totals = tooling::totals_of(mirror);
  print(fmt::format("Mirror {} is {}.\nSource: {}, cluster {}\n", mirror.name, totals.state,
                    printable(client::setting_of(mirror, "bootstrap.servers")),
                    printable(client::setting_of(mirror, "source.cluster.id"))));
  if (totals.contact_age_ms >= 0) print(fmt::format("Last contact: {} ago\n", format_duration(totals.contact_age_ms)));
  for (const auto& setting : mirror.settings)
    if (setting.name != "bootstrap.servers" && setting.name != "source.cluster.id" && setting.name != "state")
      print(fmt::format("{}={}\n", printable(setting.name), printable(setting.value)));
  print(mirror.topics.empty() ? "\nIt has no topics yet.\n" : "\n");
  Table table = mirror_table("TOPIC");
  for (const client::MirrorTopic& topic : mirror.topics) table.add(mirror_row(topic.name, tooling::totals_of(topic)));
  if (lists_partitions)
    print_mirror_partitions(mirror);
  else if (!table.is_empty())
    print(table.to_string());
  print_mirror_troubles(mirror);
  if (totals.late_records > 0)
    print(fmt::format("\nThe source has {} that the mirror did not copy before it stopped.\n",
                      pluralize(static_cast<size_t>(totals.late_records), "record")));
  print_mirror_notes(mirror.notes);
}

// Returns once every partition has what the source had at the start, or cannot get it by waiting.
task<client::client_result<>> await_first_copy(const Context& context, const MirrorSelection& selection,
                                               client::Cluster& cluster) {
  Progress progress(!context.is_json);
  std::map<std::pair<std::string, int32_t>, int64_t> goals;
  // This needs more rights, and only makes sure that a new mirror has its topics.
  (void)co_await client::describe_mirror(cluster, selection.name, true);
  for (int64_t first_copied = -1;; co_await runtime::sleep_ms(500)) {
    MOLDAU_CO_TRY(const client::MirrorStatus mirror, co_await selection.describe(cluster));
    bool is_done = true;
    for (const client::MirrorTopic& topic : mirror.topics)
      for (const client::MirrorPartition& partition : topic.partitions) {
        if (partition.state == "WAITING") is_done = false;
        if (partition.state != "MIRRORING") continue;
        const int64_t goal =
            goals.try_emplace({topic.name, partition.partition_index}, partition.source_end_offset).first->second;
        is_done = is_done && partition.end_offset >= std::min(goal, partition.source_end_offset);
      }
    if (is_done) co_return client::client_result<>{};
    const MirrorTotals totals = tooling::totals_of(mirror);
    if (first_copied < 0) first_copied = totals.copied_records;
    if (progress.is_due())
      progress.show(
          fmt::format("{}: {} % copied, {} records to go, {} per second", totals.state, totals.copied_percent(),
                      format_count(totals.lag_records),
                      format_count(static_cast<int64_t>(static_cast<double>(totals.copied_records - first_copied) /
                                                        progress.elapsed_seconds()))));
  }
}

task<ExitCode> show_mirror(const Context& context, const DescribeMirrorArguments& arguments, client::Cluster& cluster) {
  if (arguments.waits) {
    const auto awaited = co_await await_first_copy(context, arguments.selection, cluster);
    if (!awaited) co_return fail_with(context, awaited.error());
  }
  const auto mirror = co_await arguments.selection.describe(cluster);
  if (!mirror) co_return fail_with(context, mirror.error());
  if (context.is_json)
    print_json(tooling::mirror_json(*mirror, tooling::MirrorDetail::partitions));
  else
    print_mirror(*mirror, arguments.lists_partitions);
  co_return arguments.waits&& tooling::totals_of(*mirror).state == "FAILED" ? ExitCode::failed : ExitCode::ok;
}

task<ExitCode> list_mirrors(const Context& context, client::Cluster& cluster) {
  const auto mirrors = co_await client::describe_mirrors(cluster);
  if (!mirrors) co_return fail_with(context, mirrors.error());
  boost::json::array array;
  Table table = mirror_table("MIRROR");
  for (const client::MirrorStatus& mirror : *mirrors) {
    array.push_back(tooling::mirror_json(mirror, tooling::MirrorDetail::totals));
    table.add(mirror_row(mirror.name, tooling::totals_of(mirror)));
  }
  if (context.is_json)
    print_json(array);
  else
    print(table.is_empty() ? "There are no mirrors. Create one with: moldau mirror create NAME --from HOST:PORT\n"
                           : table.to_string());
  co_return ExitCode::ok;
}

}  // namespace

void add_mirror_describe(Command mirror, Context& context) {
  mirror.add_command("list", "List the mirrors, with their state and lag").set_handler([&context] {
    return run_with_cluster(context, [&](client::Cluster& cluster) { return list_mirrors(context, cluster); });
  });
  auto arguments = std::make_shared<DescribeMirrorArguments>();
  Command describe = mirror.add_command("describe", "Show a mirror's topics, their lag, and what is left out");
  arguments->selection.add_to(describe);
  describe.add_flag("-p,--partitions", arguments->lists_partitions, "List each partition");
  describe.add_flag("--wait", arguments->waits, "First show the progress until the copy has caught up");
  describe.set_handler([arguments, &context] {
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return show_mirror(context, *arguments, cluster); });
  });
}

}  // namespace moldau::cli
