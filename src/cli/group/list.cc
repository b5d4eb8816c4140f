#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <map>
#include <memory>

#include "cli/commands.h"
#include "cli/session.h"
#include "client/groups/groups.h"
#include "tooling/all_groups.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

// Nullopt means unknown.
struct GroupFigures {
  std::optional<int64_t> members;
  std::optional<client::RecordTotal> lag;
};
using FiguresByGroup = std::map<std::string, GroupFigures>;

task<client::client_result<FiguresByGroup>> find_group_figures(client::Cluster& cluster) {
  MOLDAU_CO_TRY(const auto groups, co_await tooling::describe_all_groups(cluster));
  MOLDAU_CO_TRY(const auto topics, co_await cluster.all_topics());
  MOLDAU_CO_TRY(const auto lags, co_await tooling::total_lags(cluster, groups, topics));
  FiguresByGroup figures;
  for (size_t i = 0; i < groups.size(); ++i)
    if (!groups[i].error)
      figures[groups[i].description.id] = {
          std::ssize(groups[i].description.members),
          lags[i].is_known && lags[i].has_offsets ? std::optional(lags[i].total) : std::nullopt};
  co_return figures;
}

void print_groups_json(const std::vector<client::GroupListing>& groups, FiguresByGroup& figures, bool is_brief) {
  const auto number = [](std::optional<int64_t> value) {
    return value ? boost::json::value(*value) : boost::json::value();
  };
  boost::json::array list;
  for (const auto& group : groups) {
    boost::json::object json{
        {"group", group.id}, {"state", group.state}, {"type", group.type}, {"protocol_type", group.protocol_type}};
    if (!is_brief) {
      json["members"] = number(figures[group.id].members);
      const std::optional<client::RecordTotal>& lag = figures[group.id].lag;
      json["lag"] = number(lag ? std::optional(lag->records) : std::nullopt);
      if (lag && lag->is_estimate) json["lag_is_estimate"] = true;
    }
    list.push_back(std::move(json));
  }
  print_json(list);
}

void print_groups_text(const std::vector<client::GroupListing>& groups, FiguresByGroup& figures, bool is_brief) {
  if (groups.empty()) return print("There are no groups. Create one by consuming: moldau consume TOPIC --group NAME\n");
  using enum tooling::Table::Align;
  const auto number = [](std::optional<int64_t> value) { return value ? format_count(*value) : "-"; };
  std::vector<tooling::Table::Column> columns{{"GROUP"}, {"STATE"}, {"TYPE"}, {"PROTOCOL"}};
  if (!is_brief) columns.insert(columns.end(), {{"MEMBERS", right}, {"LAG", right}});
  tooling::Table table(std::move(columns));
  for (const auto& group : groups) {
    std::vector<std::string> row{group.id, group.state, group.type, group.protocol_type};
    const auto& [members, lag] = figures[group.id];
    if (!is_brief) row.insert(row.end(), {number(members), lag ? lag->to_string() : "-"});
    table.add(std::move(row));
  }
  print(table.to_string());
}

task<ExitCode> list_groups(const Context& context, bool is_brief, client::Cluster& cluster) {
  const auto list = co_await client::list_groups(cluster);
  if (!list) co_return fail_with(context, list.error());
  FiguresByGroup figures;
  if (!is_brief && !list->error && !list->groups.empty()) {
    auto found = co_await find_group_figures(cluster);
    if (found)
      figures = *std::move(found);
    else
      warn(context, "members and lag are unknown: " + found.error().message);
  }
  (context.is_json ? print_groups_json : print_groups_text)(list->groups, figures, is_brief);
  co_return list->error ? fail_with(context, *list->error) : ExitCode::ok;
}

}  // namespace

void add_group_list(Command group, Context& context) {
  auto is_brief = std::make_shared<bool>(false);
  Command command = group.add_command("list", "List groups with their state, number of members and lag");
  command.add_flag("--brief", *is_brief, "Leave out members and lag, which need the partition leaders to respond");
  command.set_handler([is_brief, &context] {
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return list_groups(context, *is_brief, cluster); });
  });
}

}  // namespace moldau::cli
