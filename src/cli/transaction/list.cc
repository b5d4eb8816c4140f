#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/session.h"
#include "client/admin/transactions.h"
#include "tooling/table.h"

namespace moldau::cli {

static task<ExitCode> list_transactions(const Context& context, bool only_open, client::Cluster& cluster) {
  auto transactions = co_await client::list_transactions(cluster);
  if (!transactions) co_return fail_with(context, transactions.error());
  // A transaction in PrepareCommit or PrepareAbort stays open in its partitions until the markers are written.
  if (only_open)
    std::erase_if(*transactions,
                  [](const auto& entry) { return entry.state != "Ongoing" && !entry.state.starts_with("Prepare"); });
  if (context.is_json) {
    boost::json::array json;
    for (const auto& entry : *transactions)
      json.push_back(boost::json::object{{"transactional_id", entry.id},
                                         {"state", entry.state},
                                         {"producer_id", entry.producer_id},
                                         {"coordinator", entry.coordinator}});
    print_json(json);
    co_return ExitCode::ok;
  }
  if (transactions->empty()) {
    print(only_open ? "No open transactions.\n" : "No producer has used a transactional.id.\n");
    co_return ExitCode::ok;
  }
  using enum tooling::Table::Align;
  tooling::Table table({{"TRANSACTIONAL ID"}, {"STATE"}, {"PRODUCER ID", right}, {"COORDINATOR", right}});
  for (const auto& entry : *transactions)
    table.add({entry.id, entry.state, std::to_string(entry.producer_id), std::to_string(entry.coordinator)});
  print(table.to_string());
  co_return ExitCode::ok;
}

void add_transaction_list(Command transaction, Context& context) {
  auto only_open = std::make_shared<bool>(false);
  Command command = transaction.add_command("list", "List transactional ids and the state of their transactions");
  command.add_flag("--open", *only_open, "List only transactional ids with an open transaction");
  command.set_handler([only_open, &context] {
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return list_transactions(context, *only_open, cluster); });
  });
}

}  // namespace moldau::cli
