#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/dead_letters.h"
#include "cli/session.h"
#include "cli/table.h"
#include "cli/units.h"

namespace moldau::cli {

namespace {

using client::DeadLetter;

struct ListOptions {
  std::string topic;
  bool all = false;
  int64_t count = 100;
};

constexpr size_t shown_value_bytes = 60;

std::string place_text(const client::TopicPartition& partition, int64_t offset) {
  return fmt::format("{}-{}@{}", partition.topic, partition.partition, offset);
}

std::string value_text(const DeadLetter& letter) {
  if (!letter.has_copy()) return "(not copied)";
  if (!letter.record.value) return "(null)";
  std::string text(as_text(*letter.record.value).substr(0, shown_value_bytes));
  return letter.record.value->size() > shown_value_bytes ? text + "…" : text;
}

task<ExitCode> list(const Context& context, const ListOptions& options, client::Cluster& cluster) {
  DeadLetterReader reader(cluster, options.topic, {});
  if (const auto begun = co_await reader.begin(options.all); !begun) co_return fail_with(context, begun.error());
  using enum Table::Align;
  Table table({{"DEAD LETTER"}, {"RECORD"}, {"GROUP"}, {"DELIVERIES", right}, {"REASON"}, {"VALUE"}});
  int64_t count = 0;
  while (true) {
    const auto letters = co_await reader.read();
    if (!letters) co_return fail_with(context, letters.error());
    if (letters->empty()) break;
    for (const DeadLetter& letter : *letters) {
      if (++count > options.count) continue;
      if (context.is_json) {
        print_json(letter_json(letter));
        continue;
      }
      table.add({fmt::format("{}@{}", letter.topic.partition, letter.offset),
                 place_text(letter.source, letter.source_offset), letter.group, letter.deliveries, letter.reason,
                 value_text(letter)});
    }
  }
  if (context.is_json) co_return ExitCode::ok;
  if (count == 0) {
    print(options.all ? "There are no dead letters.\n"
                      : "There are no pending dead letters. --all includes those already resent.\n");
    co_return ExitCode::ok;
  }
  print(table.to_string());
  if (count > options.count)
    print(fmt::format("{} more not shown. Use -n to raise the limit.\n", count_text(count - options.count)));
  co_return ExitCode::ok;
}

}  // namespace

void add_dead_letter_list(Command dead_letter, Context& context) {
  auto options = std::make_shared<ListOptions>();
  Command command = dead_letter.add_command("list", "List dead letters and the reason for each");
  command.add_option("topic", options->topic, "The dead-letter topic").required();
  command.add_flag("--all", options->all, "Include dead letters that were already resent");
  command.add_option("-n,--count", options->count, "Show at most N").not_negative().shows_default();
  command.runs([options, &context] {
    return run_with_cluster(context, [&](client::Cluster& cluster) { return list(context, *options, cluster); });
  });
}

}  // namespace moldau::cli
