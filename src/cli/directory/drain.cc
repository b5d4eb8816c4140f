#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <filesystem>
#include <memory>

#include "balancer/executor.h"
#include "balancer/planner/placement.h"
#include "cli/commands.h"
#include "cli/progress.h"
#include "cli/session.h"
#include "cli/units.h"
#include "metadata/config/config_value.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

using client::client_result;

struct DirectoryDrainOptions {
  std::string path;
  int32_t broker = -1;
  bool is_dry_run = false;
  bool assume_yes = false;
};

struct DirectoryDrainMove {
  balancer::PartitionId partition;
  int64_t size_bytes = 0;
  std::string target;
};

std::unexpected<client::Error> refuse_drain(std::string message, std::string advice) {
  return fail(
      client::Error{.kind = client::Error::Kind::server, .message = std::move(message), .advice = std::move(advice)});
}

// Whether an entry of log.dirs, which may be relative, names the directory that DescribeLogDirs calls `path`.
bool names_directory(const std::string& entry, const std::string& path) {
  const std::string normal = (std::filesystem::path(entry) / "").lexically_normal().string();
  const std::string described = (std::filesystem::path(path) / "").lexically_normal().string();
  return normal.starts_with('/') ? described == normal : described.ends_with("/" + normal);
}

class DirectoryDrain {
 public:
  DirectoryDrain(const Context& context, const DirectoryDrainOptions& options, client::Cluster& cluster)
      : context_(context), options_(options), cluster_(cluster), broker_id_(options.broker) {}

  task<client_result<>> run() {
    MOLDAU_CO_CHECK(co_await refresh());
    MOLDAU_CO_TRY(const auto moves, plan());
    print_plan(moves);
    if (options_.is_dry_run) co_return client_result<>{};
    if (!confirm(context_, options_.assume_yes, fmt::format("Cordon and empty {}?", name())))
      co_return refuse_drain("nothing was moved", "");
    const std::vector<std::string> keys{"log.dirs", "metadata.log.dir", "cordoned.log.dirs"};
    MOLDAU_CO_TRY(configs_, co_await client::describe_broker_configs(cluster_, broker_id_, keys));
    MOLDAU_CO_TRY(const bool is_cordoned, co_await cordon());
    if (!is_cordoned)
      warn(context_, fmt::format("{} cannot be cordoned, which needs metadata.version 4.3-IV0. It can get new "
                                 "partitions until the broker stops",
                                 name()));
    MOLDAU_CO_CHECK(co_await move_replicas());
    MOLDAU_CO_CHECK(check_offline_replicas());
    print_result(is_cordoned);
    co_return client_result<>{};
  }

 private:
  [[nodiscard]] const balancer::Broker& broker() const { return *model_.find(broker_id_); }
  [[nodiscard]] const balancer::Disk& disk() const { return broker().disks[disk_index_]; }
  [[nodiscard]] std::string name() const { return fmt::format("{} on broker {}", options_.path, broker_id_); }
  [[nodiscard]] bool is_here(const balancer::ReplicaLog& log) const {
    return log.broker == broker_id_ && log.disk == disk_index_;
  }
  [[nodiscard]] std::vector<std::string> config_list(const std::string& key) const {
    const auto entry = configs_.find(key);
    return metadata::split_list(entry == configs_.end() ? "" : entry->second.value.value_or(""));
  }

  // Describes the cluster, and finds the directory in it.
  task<client_result<>> refresh() {
    MOLDAU_CO_TRY(model_, co_await balancer::describe_model(cluster_));
    balancer::BrokerIds owners;
    for (const balancer::Broker& candidate : model_.brokers) {
      if (broker_id_ >= 0 && candidate.id != broker_id_) continue;
      if (candidate.state != balancer::Broker::State::running && broker_id_ >= 0)
        co_return refuse_drain(fmt::format("broker {} is down or not responding", broker_id_),
                               "Run this command again when it is back");
      if (candidate.state != balancer::Broker::State::running ||
          std::ranges::count(candidate.disks, options_.path, &balancer::Disk::path) +
                  std::ranges::count(candidate.failed_disks, options_.path) >
              0)
        owners.push_back(candidate.id);
    }
    if (owners.size() > 1)
      co_return refuse_drain(fmt::format("{} could be on brokers {}", options_.path, fmt::join(owners, ", ")),
                             "Choose one with --broker");
    if (owners.empty() || model_.find(owners.front())->state != balancer::Broker::State::running)
      co_return refuse_drain(fmt::format("{} is not a log directory of {}", options_.path,
                                         broker_id_ < 0 ? "a running broker" : fmt::format("broker {}", broker_id_)),
                             "moldau directory list shows those of the broker that -b names");
    broker_id_ = owners.front();
    const auto found = std::ranges::find(broker().disks, options_.path, &balancer::Disk::path);
    if (found == broker().disks.end())
      co_return refuse_drain(name() + " has failed or hangs, so its replicas cannot be copied",
                             "If it recovers, run this command again; the moves that have started go on by themselves. "
                             "Otherwise replace its disk: docs/runbooks/disk.md");
    disk_index_ = static_cast<size_t>(found - broker().disks.begin());
    co_return client_result<>{};
  }

  // Assigns the replicas that are not yet leaving, largest first, to the directory with the most space.
  [[nodiscard]] client_result<std::vector<DirectoryDrainMove>> plan() const {
    balancer::ClusterModel model = model_;
    const size_t position = model.position_of(broker_id_);
    std::vector<balancer::Disk>& disks = model.brokers[position].disks;
    disks[disk_index_].is_cordoned = true;
    const std::string advice =
        !broker().failed_disks.empty()
            ? fmt::format("Repair {} first, which has failed or hangs", broker().failed_disks.front())
            : fmt::format("Add a disk to log.dirs, free some space, or empty the whole broker: moldau cluster drain {}",
                          broker_id_);
    if (!model.brokers[position].accepts_replicas())
      return refuse_drain(
          fmt::format("broker {} has no other log directory that is online and not cordoned", broker_id_), advice);
    std::vector<size_t> staying;
    for (size_t index = 0; index < model.partitions.size(); ++index) {
      const balancer::Partition& partition = model.partitions[index];
      const balancer::ReplicaLog* future = partition.find_log(broker_id_, true);
      if (future != nullptr && disks[future->disk].free_bytes > 0)
        disks[future->disk].free_bytes -=
            std::min(disks[future->disk].free_bytes, partition.missing_bytes(broker_id_, true));
      const balancer::ReplicaLog* log = partition.find_log(broker_id_);
      if (log != nullptr && is_here(*log) && !partition.is_leaving(*log)) staying.push_back(index);
    }
    std::ranges::sort(staying, {}, [&](size_t index) { return std::pair(-model.partitions[index].size_bytes, index); });
    const balancer::Goals goals{.max_disk_percent = 98};  // as in a drain of the broker
    balancer::Placement placement(model, goals);
    std::vector<DirectoryDrainMove> moves;
    for (const size_t index : staying) {
      const balancer::Partition& partition = model.partitions[index];
      const balancer::Item replica = placement.item(index, position);
      const std::optional<size_t> target = placement.find_disk(replica, position);
      if (!target)
        return refuse_drain(
            fmt::format(
                "there is no room for {} ({}): the other log directories of broker {} would be more than {}% full",
                partition.id.name(), format_size(static_cast<uint64_t>(partition.size_bytes)), broker_id_,
                goals.target_disk_percent()),
            advice);
      placement.move_replica(replica, position);
      moves.push_back({partition.id, partition.size_bytes, disks[*target].path});
    }
    return moves;
  }

  void print_plan(const std::vector<DirectoryDrainMove>& moves) const {
    tooling::Table table({{"PARTITION"}, {"SIZE", tooling::Table::Align::right}, {"MOVES TO"}});
    boost::json::array json;
    for (const DirectoryDrainMove& move : moves) {
      table.add({move.partition.name(), format_size(static_cast<uint64_t>(move.size_bytes)), move.target});
      json.push_back(boost::json::object{{"topic", move.partition.topic},
                                         {"partition", move.partition.index},
                                         {"size_bytes", move.size_bytes},
                                         {"directory", move.target}});
    }
    if (!context_.is_json)
      print(moves.empty() ? "No replicas need to start moving.\n" : table.to_string());
    else if (options_.is_dry_run)
      print_json(boost::json::object{{"broker", broker_id_}, {"moves", std::move(json)}});
    std::fflush(stdout);
  }

  // Returns false if the cluster does not support it (KIP-1066).
  task<client_result<bool>> cordon() {
    if (disk().is_cordoned) co_return true;
    if (!configs_.contains("cordoned.log.dirs")) co_return false;
    std::vector<std::string> cordoned = other_cordoned_paths();
    cordoned.push_back(configured_path());
    const std::vector<client::ConfigChange> changes{{"cordoned.log.dirs", fmt::format("{}", fmt::join(cordoned, ","))}};
    const auto altered = co_await client::alter_broker_configs(cluster_, broker_id_, changes);
    if (!altered && !altered.error().message.contains("metadata.version"))
      co_return fail(client::Error(altered.error()));
    co_return altered.has_value();
  }

  // Omits directories that have left log.dirs since they were cordoned, which the broker would reject.
  [[nodiscard]] std::vector<std::string> other_cordoned_paths() const {
    std::vector<std::string> paths = config_list("cordoned.log.dirs");
    std::erase_if(paths, [this](const std::string& path) {
      return path == configured_path() || std::ranges::count(config_list("log.dirs"), path) == 0;
    });
    return paths;
  }

  // The directory as log.dirs spells it.
  [[nodiscard]] std::string configured_path() const {
    std::string best;  // of "a" and "b/a", the longer one
    for (const std::string& entry : config_list("log.dirs"))
      if (names_directory(entry, options_.path) && entry.size() > best.size()) best = entry;
    return best.empty() ? options_.path : best;
  }

  // Plans again and again, because partitions may have arrived before the cordon, or without one.
  task<client_result<>> move_replicas() {
    Progress progress(!context_.is_json);
    while (true) {
      MOLDAU_CO_CHECK(co_await refresh());
      const auto remaining = std::ranges::count_if(model_.partitions, [this](const balancer::Partition& partition) {
        return std::ranges::any_of(partition.logs, [this](const balancer::ReplicaLog& log) { return is_here(log); });
      });
      if (remaining == 0) co_return client_result<>{};
      MOLDAU_CO_TRY(const auto moves, plan());
      for (const DirectoryDrainMove& move : moves) MOLDAU_CO_CHECK(co_await start(move));
      if (progress.is_due()) progress.show(pluralize(static_cast<size_t>(remaining), "replica") + " left");
      co_await runtime::sleep_ms(balancer::poll_interval_ms(model_.partitions.size()));
    }
  }

  task<client_result<>> start(const DirectoryDrainMove& move) {
    if (!started_.insert(move.partition).second)
      co_return refuse_drain(
          fmt::format("the move of {} has failed or was canceled", move.partition.name()),
          fmt::format("The log of broker {} names the reason. Then run this command again", broker_id_));
    const auto started =
        co_await client::move_replica(cluster_, move.partition.topic, move.partition.index, move.target, broker_id_);
    if (!started && started.error().code != protocol::ErrorCode::unknown_topic_or_partition) co_return started;
    co_return client_result<>{};
  }

  // DescribeLogDirs omits a log that is not open, although its files may be in the directory.
  [[nodiscard]] client_result<> check_offline_replicas() const {
    for (const balancer::Partition& partition : model_.partitions) {
      if (!balancer::contains(partition.offline, broker_id_) || partition.find_log(broker_id_) != nullptr) continue;
      const std::string doubt =
          fmt::format("the replica of {} is offline, and may still be in {}", partition.id.name(), name());
      if (broker().failed_disks.empty())
        return refuse_drain(doubt, "Run this command again when moldau doctor reports no offline replicas");
      warn(context_, doubt + ", unless it is on the broker's failed disk");
      break;
    }
    return {};
  }

  void print_result(bool is_cordoned) const {
    std::vector<std::string> metadata_dirs = config_list("metadata.log.dir");
    if (metadata_dirs.empty()) metadata_dirs = config_list("log.dirs");
    const bool has_metadata_log = !metadata_dirs.empty() && names_directory(metadata_dirs.front(), options_.path);
    if (context_.is_json)
      return print_json(boost::json::object{{"broker", broker_id_},
                                            {"directory", options_.path},
                                            {"partitions", started_.size()},
                                            {"cordoned", is_cordoned},
                                            {"metadata_log", has_metadata_log}});
    print(fmt::format("{} no longer holds any replicas. It can now be removed from log.dirs.\n", name()));
    if (has_metadata_log)
      print(fmt::format(
          "It still holds the metadata log. While the broker is stopped, move it to a new directory on another disk:\n"
          "  mv -T {} NEW_DIRECTORY\nand set metadata.log.dir=NEW_DIRECTORY.\n",
          options_.path));
    const std::vector<std::string> others = other_cordoned_paths();
    if (is_cordoned)
      print(fmt::format("After the restart, remove its cordon: moldau cluster config --broker {} {}\n", broker_id_,
                        others.empty() ? "--unset cordoned.log.dirs"
                                       : fmt::format("--set cordoned.log.dirs={}", fmt::join(others, ","))));
  }

  const Context& context_;
  const DirectoryDrainOptions& options_;
  client::Cluster& cluster_;
  int32_t broker_id_;
  balancer::ClusterModel model_;
  size_t disk_index_ = 0;
  client::ConfigEntries configs_;
  std::set<balancer::PartitionId> started_;
};

task<ExitCode> drain_directory(const Context& context, const DirectoryDrainOptions& options, client::Cluster& cluster) {
  DirectoryDrain command(context, options, cluster);
  const auto drained = co_await command.run();
  co_return drained ? ExitCode::ok : fail_with(context, drained.error());
}

}  // namespace

void add_directory_drain(Command directory, Context& context) {
  auto options = std::make_shared<DirectoryDrainOptions>();
  Command command =
      directory.add_command("drain", "Cordon a log directory, and move its replicas to the broker's other ones");
  command.add_option("path DIRECTORY", options->path, "The directory, as moldau directory list shows it").required();
  command.add_option("--broker", options->broker, "Its broker, if several have that path").non_negative();
  command.add_flag("--dry-run", options->is_dry_run, "Only show the plan");
  command.add_flag("-y,--yes", options->assume_yes, "Do not ask for confirmation");
  command.set_handler([options, &context] {
    while (options->path.size() > 1 && options->path.ends_with('/')) options->path.pop_back();
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return drain_directory(context, *options, cluster); });
  });
}

}  // namespace moldau::cli
