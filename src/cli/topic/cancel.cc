#include <fmt/format.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <memory>

#include "base/human_readable.h"
#include "cli/commands.h"
#include "cli/session.h"
#include "cli/unknown_names.h"
#include "client/admin/schedules.h"

namespace moldau::cli {

namespace {

struct TopicCancelOptions {
  std::string name;
  bool cancel_all = false;
  int32_t partition = -1;
  int64_t offset = -1;
  bool assume_yes = false;

  [[nodiscard]] std::string display_name() const { return partition < 0 ? name : client::name_of({name, partition}); }
};

task<ExitCode> cancel_records(const Context& context, const TopicCancelOptions& options, client::Cluster& cluster) {
  const auto topic = co_await cluster.topic(options.name, false, false);
  if (!topic) co_return co_await fail_for_topic(context, cluster, options.name, topic.error());
  const int64_t start_offset = options.cancel_all ? 0 : options.offset;
  const int64_t end_offset = options.cancel_all || start_offset == INT64_MAX ? INT64_MAX : start_offset + 1;
  const int64_t last_partition = options.partition < 0 ? std::ssize((*topic)->partitions) - 1 : options.partition;
  int64_t cancelled = 0;
  ExitCode exit_code = ExitCode::ok;
  for (int64_t index = std::max(options.partition, 0); index <= last_partition && exit_code == ExitCode::ok; ++index) {
    const client::TopicPartition partition{options.name, static_cast<int32_t>(index)};
    const auto count = co_await client::cancel_pending_records(cluster, partition, start_offset, end_offset);
    if (count)
      cancelled += *count;
    else
      exit_code = fail_with(context, count.error());
  }
  if (exit_code != ExitCode::ok && cancelled == 0) co_return exit_code;
  if (context.is_json)
    print_json(boost::json::object{{"topic", options.name}, {"cancelled", cancelled}});
  else
    print(fmt::format("Canceled {} in {}{}.\n", pluralize(static_cast<size_t>(cancelled), "pending record"),
                      options.display_name(), exit_code == ExitCode::ok ? "" : " before the error"));
  co_return exit_code;
}

}  // namespace

void add_topic_cancel(Command topic, Context& context) {
  auto options = std::make_shared<TopicCancelOptions>();
  Command command = topic.add_command("cancel", "Cancel pending records in a schedule topic");
  command.add_option("name TOPIC", options->name, "The schedule topic").required();
  command.add_flag("--all", options->cancel_all, "Cancel all pending records in the topic, or in --partition");
  command.add_option("-p,--partition", options->partition, "The partition").non_negative();
  command.add_option("-o,--offset OFFSET", options->offset, "Cancel the record at this offset of --partition")
      .non_negative();
  command.add_flag("-y,--yes", options->assume_yes, "Do not ask for confirmation");
  command.set_handler([options, &context] {
    if (options->cancel_all ? options->offset >= 0 : options->offset < 0 || options->partition < 0) {
      print_error(context, "missing or conflicting options for the records to cancel",
                  "Specify either --all, or --partition P --offset N");
      return ExitCode::usage;
    }
    const std::string records =
        options->cancel_all ? "all pending records" : fmt::format("the record at offset {}", options->offset);
    if (!confirm(context, options->assume_yes,
                 fmt::format("Permanently cancel {} in {}?", records, options->display_name())))
      return ExitCode::failed;
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return cancel_records(context, *options, cluster); });
  });
}

}  // namespace moldau::cli
