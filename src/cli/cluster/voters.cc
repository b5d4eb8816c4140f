#include "client/admin/voters.h"

#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/session.h"
#include "client/admin/nodes.h"

namespace moldau::cli {

using VoterChangeFn = task<client::client_result<>> (*)(client::Cluster&, int32_t);

static task<ExitCode> change_voters(const Context& context, client::Cluster& cluster, int32_t node_id,
                                    VoterChangeFn change, bool is_voter) {
  const auto changed = co_await change(cluster, node_id);
  if (!changed) co_return fail_with(context, changed.error());
  if (context.is_json) {
    print_json(boost::json::object{{"node", node_id}, {"voter", is_voter}});
    co_return ExitCode::ok;
  }
  print(fmt::format("Node {} is {} voter of the metadata quorum.\n", node_id, is_voter ? "now a" : "no longer a"));
  if (const auto quorum = co_await client::describe_quorum(cluster); quorum && quorum->voters.size() == 2)
    print(
        "The quorum has two voters and cannot tolerate a failure. Start a third controller, then: moldau cluster "
        "add-voter ID\n");
  co_return ExitCode::ok;
}

static void add_voter_change_command(Command cluster, Context& context, const char* name, const char* description,
                                     VoterChangeFn change, bool is_voter) {
  auto node_id = std::make_shared<int32_t>(-1);
  Command command = cluster.add_command(name, description);
  command.add_option("node", *node_id, "Controller id").required().non_negative();
  command.set_handler([=, &context] {
    return run_with_cluster(context, [&](client::Cluster& cluster_client) {
      return change_voters(context, cluster_client, *node_id, change, is_voter);
    });
  });
}

void add_cluster_voters(Command cluster, Context& context) {
  add_voter_change_command(cluster, context, "add-voter", "Add a running controller to the metadata quorum as a voter",
                           client::add_voter, true);
  add_voter_change_command(cluster, context, "remove-voter", "Remove a voter, running or not, from the metadata quorum",
                           client::remove_voter, false);
}

}  // namespace moldau::cli
