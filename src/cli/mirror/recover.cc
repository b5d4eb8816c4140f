// `moldau mirror recover`: the only way in which a mirror discards records.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "base/human_readable.h"
#include "cli/mirror/mirror.h"
#include "client/batch_reader.h"
#include "tooling/table.h"

namespace moldau::cli {
namespace {

using client::client_result;

struct RecoverMirrorArguments {
  MirrorSelection selection;
  std::string directory;
  bool saves_nothing = false;
  bool is_confirmed = false;
};

struct Discard {
  client::TopicPartition name;
  client::MirrorPartition status;
  std::string file;

  [[nodiscard]] int64_t from() const {
    return std::clamp(status.recovery_offset, status.start_offset, status.end_offset);
  }
};

template <class Value>
client_result<Value> check_saved(runtime::io_result<Value> outcome) {
  if (!outcome)
    return fail(client::Error{.kind = client::Error::Kind::server,
                              .message = "cannot save the records: " + outcome.error().message(),
                              .advice = "Choose another place with --save-to"});
  if constexpr (std::is_void_v<Value>)
    return {};
  else
    return std::move(*outcome);
}

// As a segment, which `moldau log dump` reads. It is on the disk before the records are discarded.
task<client_result<>> save_discarded(client::Cluster& cluster, const std::string& directory, Discard& discard) {
  runtime::FileSystem& files = cluster.environment().files();
  const std::string folder = fmt::format("{}/{}", directory, client::name_of(discard.name));
  client::BatchReader reader(cluster, discard.name, discard.from(), discard.status.end_offset);
  runtime::FilePtr file;
  for (uint64_t position = 0;;) {
    MOLDAU_CO_TRY(const auto batch, co_await reader.next());
    // A segment must stay below 2 GiB.
    if (file != nullptr && (!batch || position >= 1 << 30))
      MOLDAU_CO_CHECK(check_saved(co_await std::exchange(file, nullptr)->sync()));
    if (!batch) break;
    if (file == nullptr) {
      for (const std::string& path : {directory, folder}) (void)co_await files.create_directory(path);  // open() tells
      const std::string path = fmt::format("{}/{:020}.log", folder, batch->header.base_offset.value());
      MOLDAU_CO_TRY(file, check_saved(co_await files.open(path, runtime::OpenMode::create_new)));
      position = 0;
      discard.file = folder;
    }
    const ByteView parts[] = {batch->bytes};
    MOLDAU_CO_CHECK(check_saved(co_await file->write_at(position, parts)));
    position += batch->bytes.size();
  }
  if (discard.file.empty()) co_return client_result<>{};
  for (const std::string& path : {folder, directory, directory + "/.."})
    MOLDAU_CO_CHECK(check_saved(co_await files.sync_directory(path)));
  co_return client_result<>{};
}

protocol::AlterMirrorRequest truncations_of(const RecoverMirrorArguments& arguments,
                                            std::span<const Discard> discards) {
  protocol::AlterMirrorRequest request{.name = arguments.selection.name};
  for (const Discard& discard : discards)
    request.topics.push_back(
        {.name = discard.name.topic,
         .truncations = {{discard.name.partition, discard.status.leader_epoch, discard.status.recovery_offset}}});
  return request;
}

task<client_result<>> order_truncation(const RecoverMirrorArguments& arguments, client::Cluster& cluster,
                                       const Discard& discard, bool validate_only) {
  protocol::AlterMirrorRequest request = truncations_of(arguments, std::span(&discard, 1));
  request.validate_only = validate_only;
  MOLDAU_CO_TRY(const auto response,
                co_await client::alter_mirror(cluster, protocol::MirrorAction::recover, std::move(request)));
  if (!response.notes.empty())
    co_return fail(client::Error{.kind = client::Error::Kind::server, .message = response.notes.front()});
  co_return client_result<>{};
}

task<client_result<>> recover_partition(const RecoverMirrorArguments& arguments, client::Cluster& cluster,
                                        const std::string& directory, Discard& discard) {
  if (!arguments.saves_nothing) MOLDAU_CO_CHECK(co_await save_discarded(cluster, directory, discard));
  co_return co_await order_truncation(arguments, cluster, discard, false);
}

void print_discards(const Context& context, const std::vector<Discard>& discards, bool is_done) {
  boost::json::array array;
  tooling::Table table(
      {{"PARTITION"}, {is_done ? "DISCARDED OFFSETS" : "WOULD DISCARD OFFSETS"}, {is_done ? "SAVED IN" : "BECAUSE"}});
  for (const Discard& discard : discards) {
    const client::MirrorPartition& status = discard.status;
    array.push_back(boost::json::object{{"topic", discard.name.topic},
                                        {"partition", discard.name.partition},
                                        {"from_offset", discard.from()},
                                        {"end_offset", status.end_offset},
                                        {"reason", status.reason},
                                        {"discarded", is_done},
                                        {"saved_in", discard.file}});
    table.add({client::name_of(discard.name),
               discard.from() == status.end_offset ? "none"
                                                   : fmt::format("{} to {}{}", discard.from(), status.end_offset - 1,
                                                                 discard.from() == status.start_offset ? " (all)" : ""),
               is_done ? discard.file : status.reason.substr(0, status.reason.find(". See: "))});
  }
  if (context.is_json)
    print_json(array);
  else if (!table.is_empty())
    print(table.to_string());
}

task<ExitCode> recover_mirror(const Context& context, const RecoverMirrorArguments& arguments,
                              client::Cluster& cluster) {
  // What was true ten seconds ago is no reason to discard records.
  if (const auto synced = co_await client::describe_mirror(cluster, arguments.selection.name, true); !synced)
    co_return fail_with(context, synced.error());
  const auto mirror = co_await arguments.selection.describe(cluster);
  if (!mirror) co_return fail_with(context, mirror.error());
  std::vector<Discard> discards;
  ExitCode code = ExitCode::ok;
  for (const client::MirrorTopic& topic : mirror->topics)
    for (const client::MirrorPartition& partition : topic.partitions) {
      if (partition.state != "FAILED") continue;
      const client::TopicPartition name{topic.name, partition.partition_index};
      if (partition.recovery_offset >= 0) {
        discards.push_back({name, partition});
      } else {
        warn(context, fmt::format("discarding records would not help {}: {}", client::name_of(name), partition.reason));
        code = ExitCode::failed;
      }
    }
  if (!arguments.is_confirmed || discards.empty()) {
    print_discards(context, discards, false);
    if (!context.is_json && !discards.empty())
      print("\nThe source may no longer have these records. To save them to files and discard them here, add --yes.\n");
    if (!context.is_json && discards.empty() && code == ExitCode::ok) print("No partition is FAILED.\n");
    co_return code;
  }
  const std::string directory =
      !arguments.directory.empty()
          ? arguments.directory
          : fmt::format("{}-discarded-{}", arguments.selection.name, cluster.environment().wall_clock_ms() / 1000);
  std::vector<Discard> allowed;  // a refusal must leave no files
  for (Discard& discard : discards) {
    if (const auto checked = co_await order_truncation(arguments, cluster, discard, true); checked)
      allowed.push_back(std::move(discard));
    else
      code = fail_with(context, checked.error());
  }
  // Before, in case this command is interrupted. And after, for the consumers that have read on meanwhile.
  const auto moved = co_await client::rewind_mirror_groups(cluster, truncations_of(arguments, allowed));
  if (!moved) co_return fail_with(context, moved.error());
  std::vector<Discard> done;
  for (Discard& discard : allowed) {
    if (const auto recovered = co_await recover_partition(arguments, cluster, directory, discard); recovered)
      done.push_back(std::move(discard));
    else
      code = fail_with(context, recovered.error());
  }
  if (const auto again = co_await client::rewind_mirror_groups(cluster, truncations_of(arguments, done)); !again)
    code = fail_with(context, again.error());
  print_discards(context, done, true);
  if (!context.is_json && !moved->empty())
    print(fmt::format("\nMoved back, so that they skip nothing: {}. Restart their consumers if they run here.\n",
                      printable(fmt::format("{}", fmt::join(*moved, ", ")))));
  co_return code;
}

}  // namespace

void add_mirror_recover(Command mirror, Context& context) {
  auto arguments = std::make_shared<RecoverMirrorArguments>();
  Command recover =
      mirror.add_command("recover", "Show what FAILED partitions must discard to go on; with --yes, do that");
  arguments->selection.add_to(recover);
  recover.add_flag("-y,--yes", arguments->is_confirmed, "Save those records to files, and discard them");
  recover.add_option("--save-to DIRECTORY", arguments->directory,
                     "Where to save them; a new directory here unless set");
  recover.add_flag("--no-save", arguments->saves_nothing, "Discard them without saving");
  recover.set_handler([arguments, &context] {
    if (arguments->is_confirmed) announce_profile(context);
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return recover_mirror(context, *arguments, cluster); });
  });
}

}  // namespace moldau::cli
