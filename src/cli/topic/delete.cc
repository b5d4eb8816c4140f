#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/session.h"
#include "cli/unknown_names.h"
#include "client/admin/topics.h"

namespace moldau::cli {

namespace {

struct TopicDeleteOptions {
  std::vector<std::string> names;
  bool if_exists = false;
  bool assume_yes = false;
};

task<ExitCode> delete_named_topics(const Context& context, const TopicDeleteOptions& options,
                                   client::Cluster& cluster) {
  ExitCode exit_code = ExitCode::ok;
  for (const std::string& name : options.names) {
    const auto deleted = co_await client::delete_topic(cluster, name);
    const bool is_missing = !deleted && deleted.error().code == protocol::ErrorCode::unknown_topic_or_partition;
    if (!deleted && !(is_missing && options.if_exists)) {
      exit_code = co_await fail_for_topic(context, cluster, name, deleted.error());
      if (exit_code == ExitCode::cannot_connect) co_return exit_code;
      continue;
    }
    if (context.is_json)
      print_json(boost::json::object{{"topic", name}, {"deleted", !is_missing}});
    else
      print(is_missing ? fmt::format("Topic {} does not exist.\n", name) : fmt::format("Deleted topic {}.\n", name));
  }
  co_return exit_code;
}

}  // namespace

void add_topic_delete(Command topic, Context& context) {
  auto options = std::make_shared<TopicDeleteOptions>();
  Command command = topic.add_command("delete", "Delete topics and their records");
  command.add_option("name TOPIC", options->names, "Topics to delete").required();
  command.add_flag("--if-exists", options->if_exists, "Succeed if a topic does not exist");
  command.add_flag("-y,--yes", options->assume_yes, "Do not ask for confirmation");
  command.set_handler([options, &context] {
    if (!confirm(context, options->assume_yes,
                 fmt::format("Delete {} with all records?", fmt::join(options->names, ", "))))
      return ExitCode::failed;
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return delete_named_topics(context, *options, cluster); });
  });
}

}  // namespace moldau::cli
