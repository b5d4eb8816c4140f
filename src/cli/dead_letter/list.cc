#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/schema_options.h"
#include "cli/session.h"
#include "cli/units.h"
#include "tooling/dead_letters.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

using client::DeadLetter;

struct ListOptions {
  std::string topic;
  bool include_resent = false;
  int64_t count = 100;
  SchemaArgs schemas;
};

constexpr size_t max_shown_value_bytes = 60;

std::string record_position_text(const client::TopicPartition& partition, int64_t offset) {
  return fmt::format("{}-{}@{}", partition.topic, partition.partition, offset);
}

std::string value_text(const DeadLetter& dead_letter, serde::RecordCodec& codec) {
  if (!dead_letter.has_record_copy()) return "(not copied)";
  const auto json = tooling::dead_letter_json(dead_letter, codec, max_shown_value_bytes);
  return json.contains("value") ? std::string(json.at("value").get_string()) : "(null)";
}

task<ExitCode> list_dead_letters(const Context& context, const ListOptions& options, client::Cluster& cluster) {
  const auto codec = make_codec(context, options.schemas);
  if (!codec) co_return fail_with(context, codec.error());
  tooling::DeadLetterReader reader(cluster, options.topic, {});
  if (const auto started = co_await reader.begin(options.include_resent); !started)
    co_return fail_with(context, started.error());
  using enum tooling::Table::Align;
  tooling::Table table({{"DEAD LETTER"}, {"RECORD"}, {"GROUP"}, {"DELIVERIES", right}, {"REASON"}, {"VALUE"}});
  int64_t count = 0;
  while (true) {
    const auto dead_letters = co_await reader.read();
    if (!dead_letters) co_return fail_with(context, dead_letters.error());
    if (dead_letters->empty()) break;
    for (const DeadLetter& dead_letter : *dead_letters) {
      if (++count > options.count) continue;
      if (context.is_json) {
        print_json(tooling::dead_letter_json(dead_letter, **codec, SIZE_MAX));
        continue;
      }
      table.add({fmt::format("{}@{}", dead_letter.topic.partition, dead_letter.offset),
                 record_position_text(dead_letter.source, dead_letter.source_offset), dead_letter.group,
                 dead_letter.delivery_count, dead_letter.reason, value_text(dead_letter, **codec)});
    }
  }
  if (context.is_json) co_return ExitCode::ok;
  if (count == 0) {
    print(options.include_resent ? "There are no dead letters.\n"
                                 : "There are no pending dead letters. --all includes those already resent.\n");
    co_return ExitCode::ok;
  }
  print(table.to_string());
  if (count > options.count)
    print(fmt::format("{} more not shown. Use -n to raise the limit.\n", format_count(count - options.count)));
  co_return ExitCode::ok;
}

}  // namespace

void add_dead_letter_list(Command dead_letter, Context& context) {
  auto options = std::make_shared<ListOptions>();
  Command command = dead_letter.add_command("list", "List dead letters and the reason for each");
  command.add_option("topic", options->topic, "The dead-letter topic").required();
  command.add_flag("--all", options->include_resent, "Include dead letters that were already resent");
  command.add_option("-n,--count", options->count, "Show at most N dead letters").non_negative().show_default();
  add_schema_sources(command, options->schemas);
  command.set_handler([options, &context] {
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return list_dead_letters(context, *options, cluster); });
  });
}

}  // namespace moldau::cli
