#include "client/admin/backup.h"

#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/tiers/store_config.h"
#include "tiers/bucket/client_results.h"
#include "tiers/bucket/retrying_store.h"
#include "tiers/bucket/stored_points.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

using protocol::BackupAction;
using tiers::PointName;

struct BackupArguments {
  StoreArguments store;
  bool lists_all = false;
  bool assume_yes = false;
};

struct ListedPoint {
  PointName name;
  bool precedes_loss = false;
  std::string problem;  // why it cannot be restored
  std::vector<tiers::Lack> lacks;
};

task<storage::log_result<>> read_listed_point(objects::ObjectStore& store, ListedPoint& listed,
                                              std::vector<tiers::KeptPoint>* earlier) {
  storage::log_result<tiers::Point> point = co_await tiers::get_point(store, listed.name);
  if (!point && !tiers::is_lost_object(point.error())) co_return fail(std::move(point.error()));
  if (!point) {
    listed.problem = point.error().message;
  } else {
    listed.lacks = std::move(point->lacks);
    if (earlier != nullptr) std::ranges::move(point->earlier, std::back_inserter(*earlier));
  }
  co_return storage::log_result<>{};
}

// Reads only the newest point of each history, which knows the others, and those that lack something.
task<storage::log_result<std::vector<ListedPoint>>> list_restore_points(objects::ObjectStore& store) {
  MOLDAU_CO_TRY(const std::vector<PointName> names, co_await tiers::list_points(store));
  std::map<PointName, ListedPoint> points;
  std::map<Uuid, PointName> newest;
  for (const PointName& name : names) points[name].name = newest[name.history] = name;
  std::vector<tiers::KeptPoint> kept;
  MOLDAU_CO_CHECK(co_await tiers::for_each_concurrently(names.size(), [&](size_t i) {
    const bool is_newest = newest[names[i].history] == names[i];
    if (!is_newest && names[i].is_complete) return runtime::ready(storage::log_result<>{});
    return read_listed_point(store, points[names[i]], is_newest ? &kept : nullptr);
  }));
  for (const tiers::KeptPoint& point : kept)
    points.try_emplace(point.name, ListedPoint{.name = point.name, .problem = "it is missing"})
        .first->second.precedes_loss = point.precedes_loss;
  std::vector<ListedPoint> all;
  for (auto& [name, point] : points) all.push_back(std::move(point));
  co_return all;
}

std::string point_note(const ListedPoint& point) {
  if (!point.problem.empty()) return point.problem;
  if (!point.lacks.empty())
    return fmt::format("lacks {}{}",
                       point.lacks.size() > 1 ? pluralize(point.lacks.size(), "partition") + ", such as " : "",
                       point.lacks.front().to_string());
  return point.precedes_loss ? "the last one before a topic or records were lost" : "";
}

void print_points(const std::vector<ListedPoint>& points, bool lists_all, int64_t now_ms) {
  constexpr size_t newest_count = 10;
  constexpr int64_t hour_ms = 3'600'000;
  tooling::Table table({{"TIME"}, {"AGE", tooling::Table::Align::right}, {"HISTORY"}, {"STATE"}, {"NOTE"}});
  size_t hidden_count = 0;
  for (size_t i = 0; i < points.size(); ++i) {
    const ListedPoint& point = points[i];
    const PointName& name = point.name;
    const bool is_like_neighbors =
        i > 0 && i + newest_count < points.size() && point.problem.empty() && !point.precedes_loss &&
        points[i - 1].name.time_ms / hour_ms == name.time_ms / hour_ms && points[i + 1].name.history == name.history &&
        points[i + 1].name.is_complete == name.is_complete;
    if (is_like_neighbors && !lists_all) {
      ++hidden_count;
      continue;
    }
    table.add({format_timestamp(name.time_ms), format_duration(std::max<int64_t>(now_ms - name.time_ms, 0)),
               name.history.to_string(),
               !point.problem.empty() ? "DAMAGED"
               : name.is_complete     ? "complete"
                                      : "incomplete",
               printable(point_note(point))});
  }
  print(table.to_string());
  if (hidden_count > 0) print(fmt::format("\nThere are {} more in between; --all lists them.\n", hidden_count));
}

task<ExitCode> list_backup(const Context& context, bool lists_all, client::Cluster& cluster, objects::StorePtr store) {
  store = tiers::make_retrying_store(std::move(store), tiers::StoreAccess::read);
  const auto points = tiers::to_client_result(co_await list_restore_points(*store));
  if (!points) co_return fail_with(context, points.error());
  if (points->empty()) {
    print_error(context, store->location() + " holds no restore point",
                "Check the bucket and the prefix, or run moldau backup now");
    co_return ExitCode::failed;
  }
  boost::json::array array;
  for (const ListedPoint& point : *points) {
    boost::json::array lacks;
    for (const tiers::Lack& lack : point.lacks)
      lacks.push_back(
          boost::json::object{{"topic", lack.topic}, {"partition", lack.partition}, {"reason", lack.reason}});
    array.push_back(boost::json::object{{"time", format_timestamp(point.name.time_ms)},
                                        {"time_ms", point.name.time_ms},
                                        {"history", point.name.history.to_string()},
                                        {"complete", point.name.is_complete},
                                        {"precedes_loss", point.precedes_loss},
                                        {"lacks", std::move(lacks)},
                                        {"problem", point.problem}});
  }
  if (context.is_json)
    print_json(array);
  else
    print_points(*points, lists_all, cluster.environment().wall_clock_ms());
  co_return std::ranges::all_of(*points, &std::string::empty, &ListedPoint::problem) ? ExitCode::ok : ExitCode::corrupt;
}

task<ExitCode> make_restore_point(const Context& context, BackupAction action, client::Cluster& cluster) {
  const auto explain_wait = [&context, calls = 0]() mutable {
    if (++calls == 2 && !context.is_json)
      fmt::print(stderr,
                 "Waiting for the store. If there is much to copy, this can take ten minutes; see also "
                 "remote.log.manager.copy.max.bytes.per.second. The round goes on if you stop this command.\n");
  };
  // The default timeout suits a request, but not a round.
  const auto timeout_ms = context.given.has_timeout ? std::optional(cluster.options().retry_timeout_ms) : std::nullopt;
  const auto status = co_await client::request_restore_point(cluster, action, timeout_ms, explain_wait);
  if (!status) co_return fail_with(context, status.error());
  if (!status->last_error.empty()) {
    print_error(context, status->last_error, "");
    co_return ExitCode::failed;
  }
  const std::string time = format_timestamp(status->point_timestamp);
  const bool is_complete = status->lack_count == 0;
  if (context.is_json) {
    print_json(boost::json::object{{"time", time},
                                   {"time_ms", status->point_timestamp},
                                   {"complete", is_complete},
                                   {"lack_count", status->lack_count},
                                   {"lacks", boost::json::array(status->lacks.begin(), status->lacks.end())}});
  } else if (is_complete) {
    print(fmt::format("Made the restore point of {}{}.\n", time,
                      action == BackupAction::purge ? ", and deleted all earlier ones" : ""));
  } else {
    print(fmt::format("The restore point of {} lacks {}:\n", time,
                      pluralize(static_cast<size_t>(status->lack_count), "partition")));
    for (const std::string& lack : status->lacks) print(fmt::format("  {}\n", printable(lack)));
  }
  co_return is_complete ? ExitCode::ok : ExitCode::failed;
}

ExitCode run_backup_action(const Context& context, BackupAction action) {
  return run_with_cluster(context,
                          [&](client::Cluster& cluster) { return make_restore_point(context, action, cluster); });
}

}  // namespace

void add_backup(Command app, Context& context) {
  auto arguments = std::make_shared<BackupArguments>();
  Command backup = app.add_command("backup", "List, make and purge restore points");
  Command list = backup.add_command("list", "List the restore points in the store");
  add_store_options(list, arguments->store);
  list.add_flag("--all", arguments->lists_all, "Leave out none of the recent points");
  list.set_handler([arguments, &context] {
    return run_with_store(context, arguments->store, [&](client::Cluster& cluster, objects::StorePtr store) {
      return list_backup(context, arguments->lists_all, cluster, std::move(store));
    });
  });
  backup.add_command("now", "Make a restore point, and wait for it").set_handler([&context] {
    return run_backup_action(context, BackupAction::make_point);
  });
  Command purge = backup.add_command(
      "purge", "Make a restore point, and delete all earlier ones with the deleted data that they hold");
  purge.add_flag("-y,--yes", arguments->assume_yes, "Do not ask for confirmation");
  purge.set_handler([arguments, &context] {
    if (!confirm(context, arguments->assume_yes, "Delete all restore points but a new one?")) return ExitCode::failed;
    return run_backup_action(context, BackupAction::purge);
  });
}

}  // namespace moldau::cli
