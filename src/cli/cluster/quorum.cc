#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "cli/commands.h"
#include "cli/session.h"
#include "cli/units.h"
#include "client/admin/nodes.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

// Computes replica lag relative to the leader. Fetch timestamps come from the leader's clock.
class QuorumProgress {
 public:
  explicit QuorumProgress(const client::QuorumDescription& quorum) {
    const auto leader = std::ranges::find(quorum.voters, quorum.leader_id, &client::QuorumReplica::id);
    if (leader != quorum.voters.end()) leader_ = *leader;
  }

  // Returns the replica's lag in records, or nullopt if the leader does not know the replica's log end offset.
  [[nodiscard]] std::optional<int64_t> lag(const client::QuorumReplica& replica) const {
    if (leader_.log_end_offset < 0 || replica.log_end_offset < 0) return std::nullopt;
    return std::max<int64_t>(0, leader_.log_end_offset - replica.log_end_offset);
  }
  [[nodiscard]] std::optional<int64_t> time_since_last_fetch_ms(const client::QuorumReplica& replica) const {
    if (leader_.last_fetch_ms < 0 || replica.last_fetch_ms < 0) return std::nullopt;
    return std::max<int64_t>(0, leader_.last_fetch_ms - replica.last_fetch_ms);
  }

 private:
  client::QuorumReplica leader_;
};

boost::json::array replicas_json(const std::vector<client::QuorumReplica>& replicas, const QuorumProgress& progress) {
  const auto number_or_null = [](std::optional<int64_t> number) {
    return number ? boost::json::value(*number) : boost::json::value(nullptr);
  };
  boost::json::array json;
  for (const auto& replica : replicas)
    json.push_back(
        boost::json::object{{"node", replica.id},
                            {"directory", replica.directory_id.to_string()},
                            {"log_end_offset", replica.log_end_offset},
                            {"lag", number_or_null(progress.lag(replica))},
                            {"since_last_fetch_ms", number_or_null(progress.time_since_last_fetch_ms(replica))}});
  return json;
}

void add_rows(tooling::Table& table, const std::vector<client::QuorumReplica>& replicas, std::string_view role,
              const client::QuorumDescription& quorum, const QuorumProgress& progress) {
  for (const auto& replica : replicas) {
    const bool is_leader = replica.id == quorum.leader_id && role == "voter";
    const auto lag = progress.lag(replica);
    const auto fetch_age_ms = progress.time_since_last_fetch_ms(replica);
    table.add({std::to_string(replica.id), is_leader ? "leader" : std::string(role), lag ? format_count(*lag) : "?",
               is_leader      ? "-"
               : fetch_age_ms ? format_duration(*fetch_age_ms) + " ago"
                              : "never"});
  }
}

task<ExitCode> show_quorum(const Context& context, client::Cluster& cluster) {
  const auto quorum = co_await client::describe_quorum(cluster);
  if (!quorum) co_return fail_with(context, quorum.error());
  const QuorumProgress progress(*quorum);
  if (context.is_json) {
    print_json(boost::json::object{{"leader", quorum->leader_id},
                                   {"epoch", quorum->leader_epoch},
                                   {"high_watermark", quorum->high_watermark},
                                   {"voters", replicas_json(quorum->voters, progress)},
                                   {"observers", replicas_json(quorum->observers, progress)}});
    co_return ExitCode::ok;
  }
  print(fmt::format("Controller {} leads the metadata quorum in epoch {}; high watermark {}.\n\n", quorum->leader_id,
                    quorum->leader_epoch, format_count(quorum->high_watermark)));
  using enum tooling::Table::Align;
  tooling::Table table({{"NODE", right}, {"ROLE"}, {"LAG", right}, {"LAST FETCH", right}});
  add_rows(table, quorum->voters, "voter", *quorum, progress);
  add_rows(table, quorum->observers, "observer", *quorum, progress);
  print(table.to_string());
  co_return ExitCode::ok;
}

}  // namespace

void add_cluster_quorum(Command cluster, Context& context) {
  Command command =
      cluster.add_command("quorum", "Show the leader, voters and observers of the metadata quorum, and their lag");
  command.set_handler([&context] {
    return run_with_cluster(context,
                            [&](client::Cluster& cluster_client) { return show_quorum(context, cluster_client); });
  });
}

}  // namespace moldau::cli
