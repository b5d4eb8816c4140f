#include "cli/tiers/restore_output.h"

#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "tooling/table.h"

namespace moldau::cli {

namespace {

boost::json::object restore_json(const tiers::RestoreReport& report, bool is_dry_run, bool is_read_only) {
  constexpr std::array outcomes{"restored", "stopped-by-losses", "stopped-by-differences", "not-needed"};
  boost::json::object topics;
  for (const auto& [name, topic] : report.topics)
    topics[name] = boost::json::object{{"partitions", topic.partitions},
                                       {"offsets", topic.offsets},
                                       {"remote_bytes", topic.remote_bytes},
                                       {"local_bytes", topic.local_bytes},
                                       {"backed_up", topic.is_backed_up}};
  boost::json::array lowered;
  for (const tiers::LoweredOffset& offset : report.lowered_offsets)
    lowered.push_back(boost::json::object{{"group", to_utf8(offset.group)},
                                          {"topic", offset.topic},
                                          {"partition", offset.partition},
                                          {"from", offset.from},
                                          {"to", offset.to}});
  const auto texts = [](const std::vector<std::string>& lines) {
    return boost::json::array(lines.begin(), lines.end());
  };
  return {{"outcome", outcomes.at(static_cast<size_t>(report.outcome))},
          {"cluster_id", is_dry_run ? "" : report.cluster_id},
          {"former_cluster_id", report.former_cluster_id},
          {"point_ms", report.point_ms},
          {"topics", std::move(topics)},
          {"lowered_offsets", std::move(lowered)},
          {"losses", texts(report.losses)},
          {"differences", texts(report.differences)},
          {"notes", texts(report.notes)},
          {"steps", texts(report.steps)},
          {"dry_run", is_dry_run},
          {"read_only", is_read_only}};
}

std::string restored_topics_table(const tiers::RestoreReport& report) {
  constexpr auto right = tooling::Table::Align::right;
  tooling::Table table(
      {{"TOPIC"}, {"PARTITIONS", right}, {"OFFSETS", right}, {"IN SEGMENTS", right}, {"IN PACKS", right}, {"NOTE"}});
  for (const auto& [name, topic] : report.topics)
    table.add({name, format_count(topic.partitions), format_count(topic.offsets), format_size(topic.remote_bytes),
               format_size(topic.local_bytes),
               topic.is_backed_up       ? ""
               : topic.remote_bytes > 0 ? "not backed up: only its remote segments"
                                        : "not backed up: empty"});
  return table.to_string();
}

void print_restore_section(std::string_view title, const std::vector<std::string>& lines) {
  constexpr size_t max_lines = 40;
  if (lines.empty()) return;
  print(fmt::format("\n{}\n", title));
  for (const std::string& line : std::span(lines).first(std::min(lines.size(), max_lines)))
    print(fmt::format("  {}\n", printable(line)));
  if (lines.size() > max_lines) print(fmt::format("  and {} more; --json lists all\n", lines.size() - max_lines));
}

// Returns whether the restore went ahead.
bool print_restore_findings(const tiers::RestoreReport& report) {
  using Outcome = tiers::RestoreReport::Outcome;
  print(restored_topics_table(report));
  std::vector<std::string> lowered;
  for (const tiers::LoweredOffset& offset : report.lowered_offsets)
    lowered.push_back(fmt::format("group {}, {}-{}: from {} to {}", offset.group, offset.topic, offset.partition,
                                  offset.from, offset.to));
  print_restore_section("Offsets that were beyond the restored records:", lowered);
  print_restore_section("Notes:", report.notes);
  print_restore_section("DIFFERENCES:", report.differences);
  print_restore_section("LOSSES:", report.losses);
  if (report.outcome == Outcome::stopped_by_losses)
    print(
        "\nNothing was restored, because of these losses. Put missing objects back, use another point with --at, or "
        "add "
        "--accept-losses.\n");
  if (report.outcome == Outcome::stopped_by_differences)
    print(
        "\nNothing was restored, because the cluster would behave differently. Change the file or the options, or add "
        "--accept-differences.\n");
  return report.outcome == Outcome::restored;
}

std::string restore_source_text(const tiers::RestoreReport& report) {
  return report.point_ms < 0 ? "from remote segments"
                             : fmt::format("of cluster {} as of {}", printable(report.former_cluster_id),
                                           format_timestamp(report.point_ms));
}

}  // namespace

void print_restore_report(const Context& context, const tiers::RestoreReport& report,
                          const tiers::RestoreOptions& options, const std::string& config_file) {
  const bool is_dry_run = options.common.is_dry_run;
  if (context.is_json) return print_json(restore_json(report, is_dry_run, options.is_read_only));
  if (report.outcome == tiers::RestoreReport::Outcome::not_needed) return print("This node needs no restore.\n");
  if (!print_restore_findings(report)) return;
  std::vector<std::string> steps = report.steps;
  if (!is_dry_run)
    steps.push_back(fmt::format("Start the node: systemctl start --no-block moldau, or moldau server {}", config_file));
  if (!is_dry_run && !options.is_read_only)
    steps.emplace_back("Restart the clients. Delete the state directories of Kafka Streams applications first.");
  print_restore_section("Next steps:", steps);
  const std::string source =
      fmt::format("{} {}", pluralize(report.topics.size(), "topic"), restore_source_text(report));
  print(is_dry_run ? fmt::format("\nWould restore {}. Nothing was written.\n", source)
                   : fmt::format("\nRestored {}. The new cluster {} {}.\n", source, report.cluster_id,
                                 options.is_read_only ? "only reads the store" : "owns the store"));
}

void print_topic_restore_report(const Context& context, const tiers::RestoreReport& report,
                                const tiers::TopicRestoreOptions& options) {
  if (context.is_json) return print_json(restore_json(report, options.common.is_dry_run, false));
  if (!print_restore_findings(report)) return;
  print_restore_section("Next steps:", report.steps);
  print(fmt::format("\n{} the topic {} {}{}.\n", options.common.is_dry_run ? "Would restore" : "Restored",
                    options.topic, restore_source_text(report),
                    options.new_name == options.topic ? "" : ", under the name " + options.new_name));
}

std::string restore_progress_bar(const tiers::RestoreProgress& progress) {
  constexpr size_t width = 20;
  // A partition without records takes time too.
  constexpr uint64_t bytes_per_partition = 1 << 20;
  const uint64_t total = progress.total_bytes + progress.total_partitions * bytes_per_partition;
  const size_t filled = std::min(progress.bytes + progress.partitions * bytes_per_partition, total) * width /
                        std::max<uint64_t>(total, 1);
  return fmt::format("[{}{}] {} of {}, {} of {}", std::string(filled, '#'), std::string(width - filled, '-'),
                     progress.partitions, pluralize(progress.total_partitions, "partition"),
                     format_size(progress.bytes), format_size(progress.total_bytes));
}

}  // namespace moldau::cli
