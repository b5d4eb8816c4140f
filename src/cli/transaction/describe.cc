#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/session.h"
#include "cli/units.h"
#include "client/admin/transactions.h"
#include "tooling/table.h"

namespace moldau::cli {

static void show_transaction(const Context& context, const client::TransactionDescription& transaction) {
  if (context.is_json) {
    boost::json::array partitions;
    for (const client::TopicPartition& entry : transaction.partitions)
      partitions.push_back(boost::json::object{{"topic", entry.topic}, {"partition", entry.partition}});
    print_json(boost::json::object{{"transactional_id", transaction.id},
                                   {"state", transaction.state},
                                   {"producer_id", transaction.producer_id},
                                   {"producer_epoch", transaction.producer_epoch},
                                   {"timeout_ms", transaction.timeout_ms},
                                   {"start_ms", transaction.start_ms},
                                   {"coordinator", transaction.coordinator},
                                   {"partitions", std::move(partitions)}});
    return;
  }
  print(
      fmt::format("Transactional id {}\n"
                  "  state        {}\n"
                  "  started      {}\n"
                  "  timeout      {}\n"
                  "  producer     id {}, epoch {}\n"
                  "  coordinator  node {}\n"
                  "  partitions   {}\n",
                  printable(transaction.id), transaction.state, format_timestamp(transaction.start_ms),
                  format_duration(transaction.timeout_ms), transaction.producer_id, transaction.producer_epoch,
                  transaction.coordinator, transaction.partitions.size()));
  for (const client::TopicPartition& entry : transaction.partitions)
    print(fmt::format("    {}-{}\n", printable(entry.topic), entry.partition));
}

static task<ExitCode> describe_transactions(const Context& context, const std::vector<std::string>& ids,
                                            client::Cluster& cluster) {
  ExitCode exit_code = ExitCode::ok;
  for (const std::string& id : ids) {
    const auto transaction = co_await client::describe_transaction(cluster, id);
    if (transaction) {
      show_transaction(context, *transaction);
      continue;
    }
    exit_code = fail_with(context, transaction.error());
    if (exit_code == ExitCode::cannot_connect) co_return exit_code;
  }
  co_return exit_code;
}

void add_transaction_describe(Command transaction, Context& context) {
  auto ids = std::make_shared<std::vector<std::string>>();
  Command command = transaction.add_command("describe", "Show the producer, state and partitions of transactional ids");
  command.add_option("id", *ids, "Transactional ids").required();
  command.set_handler([ids, &context] {
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return describe_transactions(context, *ids, cluster); });
  });
}

}  // namespace moldau::cli
