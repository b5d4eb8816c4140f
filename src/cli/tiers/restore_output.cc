#include "cli/tiers/restore_output.h"

#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "tooling/table.h"

namespace moldau::cli {

namespace {

boost::json::object restore_json(const tiers::RestoreReport& report, const tiers::RestoreOptions& options) {
  boost::json::object topics;
  for (const auto& [name, topic] : report.topics)
    topics[name] = boost::json::object{{"partitions", topic.partitions},
                                       {"offsets", topic.offsets},
                                       {"remote_bytes", topic.remote_bytes},
                                       {"local_bytes", topic.local_bytes},
                                       {"newest_object_ms", topic.newest_object_ms},
                                       {"aborted_transactions", topic.aborted_transactions},
                                       {"backed_up", topic.is_backed_up},
                                       {"damaged", topic.is_damaged}};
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
  return {{"cluster_id", options.is_dry_run ? "" : report.cluster_id},
          {"former_cluster_id", report.former_cluster_id},
          {"snapshot_ms", report.snapshot_ms},
          {"topics", std::move(topics)},
          {"lowered_offsets", std::move(lowered)},
          {"damage", texts(report.damage)},
          {"notes", texts(report.notes)},
          {"steps", texts(report.steps)},
          {"dry_run", options.is_dry_run},
          {"read_only", options.is_read_only}};
}

std::string restored_topics_table(const tiers::RestoreReport& report) {
  constexpr auto right = tooling::Table::Align::right;
  tooling::Table table({{"TOPIC"},
                        {"PARTITIONS", right},
                        {"OFFSETS", right},
                        {"REMOTE", right},
                        {"LOCAL", right},
                        {"LAST WRITTEN"},
                        {"NOTE"}});
  for (const auto& [name, topic] : report.topics) {
    std::string note = topic.is_damaged ? "DAMAGED" : topic.is_backed_up ? "" : "empty: not backed up";
    if (topic.aborted_transactions > 0)
      note += fmt::format("{}aborted {}", note.empty() ? "" : "; ",
                          pluralize(static_cast<size_t>(topic.aborted_transactions), "open transaction"));
    table.add({name, format_count(topic.partitions), format_count(topic.offsets), format_size(topic.remote_bytes),
               format_size(topic.local_bytes), format_timestamp(topic.newest_object_ms), std::move(note)});
  }
  return table.to_string();
}

void print_restore_section(std::string_view title, const std::vector<std::string>& lines) {
  if (lines.empty()) return;
  print(fmt::format("\n{}\n", title));
  for (const std::string& line : lines) print(fmt::format("  {}\n", printable(line)));
}

std::vector<std::string> lowered_offset_lines(const std::vector<tiers::LoweredOffset>& offsets) {
  constexpr size_t max_lines = 20;
  std::vector<std::string> lines;
  for (const tiers::LoweredOffset& offset : std::span(offsets).first(std::min(offsets.size(), max_lines)))
    lines.push_back(fmt::format("group {}, {}-{}: from {} to {}", offset.group, offset.topic, offset.partition,
                                offset.from, offset.to));
  if (offsets.size() > max_lines)
    lines.push_back(fmt::format("and {} more; --json lists all", offsets.size() - max_lines));
  return lines;
}

}  // namespace

void print_restore_report(const Context& context, const tiers::RestoreReport& report,
                          const tiers::RestoreOptions& options, const std::string& config_file) {
  if (context.is_json) return print_json(restore_json(report, options));
  print(restored_topics_table(report));
  print_restore_section("Offsets that were beyond the restored records:", lowered_offset_lines(report.lowered_offsets));
  print_restore_section("Notes:", report.notes);
  print_restore_section("DAMAGE:", report.damage);
  std::vector<std::string> steps;
  if (!report.damage.empty())
    steps.emplace_back("If intact versions of the damaged objects exist, put them back and restore again first.");
  if (!options.is_dry_run) steps.push_back(fmt::format("Start the node: moldau server {}", config_file));
  if (!options.is_dry_run && !options.is_read_only) {
    steps.emplace_back("Restart the clients. Delete the state directories of Kafka Streams applications first.");
    steps.emplace_back(
        "Every partition has one replica. Start more brokers, and run for each topic, the internal ones too: moldau "
        "cluster reassign --topic NAME --replication-factor 3");
  }
  steps.insert(steps.end(), report.steps.begin(), report.steps.end());
  print_restore_section("Next steps:", steps);
  const std::string source =
      fmt::format("{}{}{}", pluralize(report.topics.size(), "topic"),
                  report.former_cluster_id.empty() ? "" : " of cluster " + printable(report.former_cluster_id),
                  report.snapshot_ms < 0 ? "" : ", with the metadata of " + format_timestamp(report.snapshot_ms));
  print(options.is_dry_run ? fmt::format("\nWould restore {}. Nothing was written.\n", source)
                           : fmt::format("\nRestored {}. The new cluster {} {}.\n", source, report.cluster_id,
                                         options.is_read_only ? "only reads the store" : "owns the store"));
}

std::string restore_progress_bar(const tiers::RestoreProgress& progress) {
  constexpr size_t width = 20;
  // A partition without tails takes time too.
  constexpr uint64_t bytes_per_partition = 1 << 20;
  const uint64_t total = progress.total_bytes + progress.total_partitions * bytes_per_partition;
  const size_t filled =
      (progress.bytes + progress.partitions * bytes_per_partition) * width / std::max<uint64_t>(total, 1);
  return fmt::format("[{}{}] {} of {}, {} of {}", std::string(filled, '#'), std::string(width - filled, '-'),
                     progress.partitions, pluralize(progress.total_partitions, "partition"),
                     format_size(progress.bytes), format_size(progress.total_bytes));
}

}  // namespace moldau::cli
