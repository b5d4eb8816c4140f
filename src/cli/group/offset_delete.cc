// `moldau group offset-delete`: forgets a group's offsets for topics that it no longer reads.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json/object.hpp>
#include <memory>

#include "base/human_readable.h"
#include "cli/commands.h"
#include "cli/positions.h"
#include "cli/session.h"
#include "cli/unknown_names.h"
#include "client/groups/groups.h"
#include "tooling/partition_list.h"

namespace moldau::cli {

namespace {

struct OffsetDeleteOptions {
  std::string group;
  std::vector<std::string> topics;
  bool assume_yes = false;
};

task<ExitCode> delete_topic_offsets(const Context& context, const OffsetDeleteOptions& options,
                                    const std::vector<tooling::PartitionList>& lists, client::Cluster& cluster) {
  const auto group = co_await client::describe_group(cluster, options.group);
  if (!group) co_return co_await fail_for_group(context, cluster, options.group, group.error());
  if (group->type == client::share_group_type) {
    print_error(context, fmt::format("{} is a share group, which has no committed offsets", options.group),
                "Use moldau group seek or moldau group delete");
    co_return ExitCode::failed;
  }
  const auto offsets = co_await client::committed_offsets(cluster, options.group);
  if (!offsets) co_return fail_with(context, offsets.error());
  std::vector<std::vector<client::TopicPartition>> selected;
  for (const tooling::PartitionList& list : lists) {
    std::vector<client::TopicPartition>& partitions = selected.emplace_back();
    for (const client::CommittedOffset& offset : *offsets)
      if (offset.partition.topic == list.topic &&
          (list.partitions.empty() || std::ranges::binary_search(list.partitions, offset.partition.partition)))
        partitions.push_back(offset.partition);
    if (!partitions.empty()) continue;
    print_error(
        context,
        fmt::format("group {} has no such offsets for topic {}; nothing was deleted", options.group, list.topic),
        fmt::format("See its offsets with: moldau group describe {}", options.group));
    co_return ExitCode::failed;
  }
  if (!confirm(context, options.assume_yes,
               fmt::format("Delete the offsets of group {} for {}?", options.group, fmt::join(options.topics, ", "))))
    co_return ExitCode::failed;
  for (const std::vector<client::TopicPartition>& partitions : selected) {
    if (const auto deleted = co_await client::delete_offsets(cluster, options.group, partitions); !deleted)
      co_return fail_with(context, deleted.error());
    const std::string& topic = partitions.front().topic;
    if (context.is_json)
      print_json(boost::json::object{{"group", options.group}, {"topic", topic}, {"deleted", partitions.size()}});
    else
      print(fmt::format("Deleted {} of group {} for topic {}.\n", pluralize(partitions.size(), "offset"), options.group,
                        topic));
  }
  co_return ExitCode::ok;
}

}  // namespace

void add_group_offset_delete(Command group, Context& context) {
  auto options = std::make_shared<OffsetDeleteOptions>();
  Command command = group.add_command("offset-delete", "Delete a group's offsets for topics that it no longer reads");
  command.add_option("name GROUP", options->group, "The group, which may be running").required();
  command.add_option("--topic TOPIC[:PARTITIONS]", options->topics, "Topic, or topic:0,2,5-7; may be repeated")
      .required();
  command.add_flag("-y,--yes", options->assume_yes, "Do not ask for confirmation");
  command.set_handler([options, &context] {
    std::vector<tooling::PartitionList> lists;
    for (const std::string& topic : options->topics) {
      auto list = parse_topic_argument(topic, "");
      if (!list) return fail_with(context, list.error());
      lists.push_back(std::move(*list));
    }
    return run_with_cluster(
        context, [&](client::Cluster& cluster) { return delete_topic_offsets(context, *options, lists, cluster); });
  });
}

}  // namespace moldau::cli
