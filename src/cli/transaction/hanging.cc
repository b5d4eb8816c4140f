// Hanging transactions (KIP-664) are open in a partition but unknown to their coordinator, so no commit or abort marker
// will ever be written. They pin the last stable offset, which blocks read_committed consumers and compaction.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <chrono>
#include <memory>

#include "cli/commands.h"
#include "cli/session.h"
#include "cli/units.h"
#include "client/admin/transactions.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

using client::OpenTransaction;

// Whether the coordinator still tracks this transaction and will complete it.
task<client::client_result<bool>> is_tracked_by_coordinator(client::Cluster& cluster,
                                                            const std::vector<client::TransactionListing>& listings,
                                                            const OpenTransaction& txn) {
  const auto found = std::ranges::find(listings, txn.producer_id, &client::TransactionListing::producer_id);
  if (found == listings.end()) co_return false;
  MOLDAU_CO_TRY(const auto description, co_await client::describe_transaction(cluster, found->id));
  co_return description.producer_id == txn.producer_id&& std::ranges::find(description.partitions, txn.partition) !=
      description.partitions.end();
}

task<ExitCode> find_hanging(const Context& context, int64_t older_than_ms, client::Cluster& cluster) {
  const auto open_txns = co_await client::list_open_transactions(cluster);
  if (!open_txns) co_return fail_with(context, open_txns.error());
  const auto listings = co_await client::list_transactions(cluster);
  if (!listings) co_return fail_with(context, listings.error());
  const int64_t now_ms = cluster.environment().wall_clock_ms();
  std::vector<OpenTransaction> hanging;
  for (const OpenTransaction& txn : *open_txns) {
    if (now_ms - txn.last_timestamp_ms < older_than_ms) continue;
    const auto is_tracked = co_await is_tracked_by_coordinator(cluster, *listings, txn);
    if (!is_tracked) co_return fail_with(context, is_tracked.error());
    if (!*is_tracked) hanging.push_back(txn);
  }
  if (context.is_json) {
    boost::json::array json;
    for (const OpenTransaction& txn : hanging)
      json.push_back(boost::json::object{{"topic", txn.partition.topic},
                                         {"partition", txn.partition.partition},
                                         {"start_offset", txn.start_offset},
                                         {"last_timestamp_ms", txn.last_timestamp_ms},
                                         {"producer_id", txn.producer_id}});
    print_json(json);
    co_return ExitCode::ok;
  }
  if (hanging.empty()) {
    print("No hanging transactions.\n");
    co_return ExitCode::ok;
  }
  using enum tooling::Table::Align;
  tooling::Table table(
      {{"TOPIC"}, {"PARTITION", right}, {"START OFFSET", right}, {"LAST RECORD"}, {"PRODUCER ID", right}});
  for (const OpenTransaction& txn : hanging)
    table.add({txn.partition.topic, std::to_string(txn.partition.partition), std::to_string(txn.start_offset),
               format_timestamp(txn.last_timestamp_ms), std::to_string(txn.producer_id)});
  print(table.to_string());
  print("Abort one with: moldau transaction abort TOPIC PARTITION START_OFFSET\n");
  co_return ExitCode::ok;
}

struct AbortOptions {
  std::string topic;
  int32_t partition = 0;
  int64_t start_offset = 0;
  bool assume_yes = false;
  bool is_forced = false;
};

task<ExitCode> abort_hanging(const Context& context, const AbortOptions& options, client::Cluster& cluster) {
  if (const auto topic = co_await cluster.topic(options.topic); !topic) co_return fail_with(context, topic.error());
  const auto open_txns = co_await client::list_open_transactions(cluster);
  if (!open_txns) co_return fail_with(context, open_txns.error());
  const auto found = std::ranges::find_if(*open_txns, [&](const OpenTransaction& txn) {
    return txn.partition == client::TopicPartition{options.topic, options.partition} &&
           txn.start_offset == options.start_offset;
  });
  if (found == open_txns->end()) {
    print_error(context,
                fmt::format("no open transaction starts at offset {} of {}-{}", options.start_offset, options.topic,
                            options.partition),
                "moldau transaction find-hanging lists hanging transactions");
    co_return ExitCode::failed;
  }
  if (!options.is_forced) {
    const auto listings = co_await client::list_transactions(cluster);
    if (!listings) co_return fail_with(context, listings.error());
    const auto is_tracked = co_await is_tracked_by_coordinator(cluster, *listings, *found);
    if (!is_tracked) co_return fail_with(context, is_tracked.error());
    if (*is_tracked) {
      print_error(context, "this transaction is not hanging: its coordinator will complete it",
                  "Stop its producer, or wait for transaction.timeout.ms to expire. With --force, its records in this "
                  "partition are lost even if the producer commits");
      co_return ExitCode::failed;
    }
  }
  const auto aborted = co_await client::abort_transaction(cluster, *found);
  if (!aborted) co_return fail_with(context, aborted.error());
  if (context.is_json)
    print_json(boost::json::object{{"topic", options.topic}, {"partition", options.partition}, {"aborted", true}});
  else
    print(fmt::format("Aborted the transaction in {}-{}.\n", options.topic, options.partition));
  co_return ExitCode::ok;
}

}  // namespace

void add_transaction_find_hanging(Command transaction, Context& context) {
  auto older_than = std::make_shared<std::string>("20m");
  Command command = transaction.add_command(
      "find-hanging", "Find transactions that are open in a partition but unknown to their coordinator");
  command.add_option("--older-than DURATION", *older_than, "Only transactions that have been idle for this long")
      .show_default();
  command.set_handler([older_than, &context] {
    const auto older_than_ms = parse_duration_ms(*older_than);
    if (!older_than_ms || *older_than_ms < 0) {
      print_error(context, fmt::format("invalid duration '{}'", *older_than),
                  "Use a duration such as 90s, 20m or 1h30m");
      return ExitCode::usage;
    }
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return find_hanging(context, *older_than_ms, cluster); });
  });
}

void add_transaction_abort(Command transaction, Context& context) {
  auto options = std::make_shared<AbortOptions>();
  Command command = transaction.add_command("abort", "Abort a hanging transaction in one partition");
  command.add_option("topic", options->topic, "Topic").required();
  command.add_option("partition", options->partition, "Partition").required().non_negative();
  command.add_option("start-offset OFFSET", options->start_offset, "Offset of the transaction's first record")
      .required()
      .non_negative();
  command.add_flag("--force", options->is_forced, "Abort even if the coordinator still tracks the transaction");
  command.add_flag("-y,--yes", options->assume_yes, "Do not ask for confirmation");
  command.set_handler([options, &context] {
    if (!confirm(context, options->assume_yes,
                 fmt::format("Abort the transaction that starts at offset {} of {}-{}? Its records "
                             "will never be visible to read_committed consumers.",
                             options->start_offset, options->topic, options->partition)))
      return ExitCode::failed;
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return abort_hanging(context, *options, cluster); });
  });
}

}  // namespace moldau::cli
