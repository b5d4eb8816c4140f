#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/session.h"
#include "cli/units.h"
#include "tooling/resend_dead_letters.h"

namespace moldau::cli {

static task<ExitCode> resend(const Context& context, const std::string& topic, bool skip_undeliverable,
                             client::Cluster& cluster) {
  tooling::ResendOptions options{.skip_undeliverable = skip_undeliverable,
                                 .on_skipped = [&context](const std::string& reason) { warn(context, reason); }};
  const tooling::ResendResult outcome = co_await tooling::resend_dead_letters(cluster, topic, std::move(options));
  if (context.is_json)
    print_json(boost::json::object{{"topic", topic},
                                   {"sent_back", outcome.resent_count},
                                   {"deleted", outcome.source_deleted_count},
                                   {"undeliverable", outcome.undeliverable_count}});
  else if (!outcome.error || outcome.resent_count > 0)
    print(
        fmt::format("Resent {} record{}.\n", format_count(outcome.resent_count), outcome.resent_count == 1 ? "" : "s"));
  if (outcome.error) co_return fail_with(context, *outcome.error);
  co_return outcome.source_deleted_count + outcome.undeliverable_count > 0 ? ExitCode::failed : ExitCode::ok;
}

void add_dead_letter_resend(Command dead_letter, Context& context) {
  auto topic = std::make_shared<std::string>();
  auto skip_undeliverable = std::make_shared<bool>(false);
  auto assume_yes = std::make_shared<bool>(false);
  Command command = dead_letter.add_command("resend", "Resend dead-lettered records to their source topics");
  command.add_option("topic", *topic, "The dead-letter topic").required();
  command.add_flag("--skip-undeliverable", *skip_undeliverable,
                   "Skip dead letters whose source topic no longer exists or rejects them as too large");
  command.add_flag("-y,--yes", *assume_yes, "Do not ask for confirmation");
  command.set_handler([topic, skip_undeliverable, assume_yes, &context] {
    if (!confirm(context, *assume_yes,
                 fmt::format(
                     "Resend all records of {}? Every group that consumes their source topics will receive them again",
                     printable(*topic))))
      return ExitCode::failed;
    return run_with_cluster(
        context, [&](client::Cluster& cluster) { return resend(context, *topic, *skip_undeliverable, cluster); });
  });
}

}  // namespace moldau::cli
