#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/resend_dead_letters.h"
#include "cli/session.h"
#include "cli/units.h"

namespace moldau::cli {

static task<ExitCode> resend(const Context& context, const std::string& topic, bool skips, client::Cluster& cluster) {
  ResendOptions options{.skips_undeliverable = skips,
                        .on_skipped = [&context](const std::string& why) { warn(context, why); }};
  const Resent resent = co_await resend_dead_letters(cluster, topic, std::move(options));
  if (context.is_json)
    print_json(boost::json::object{{"topic", topic},
                                   {"sent_back", resent.records},
                                   {"deleted", resent.deleted},
                                   {"undeliverable", resent.undeliverable}});
  else if (!resent.error || resent.records > 0)
    print(fmt::format("Resent {} record{}.\n", count_text(resent.records), resent.records == 1 ? "" : "s"));
  if (resent.error) co_return fail_with(context, *resent.error);
  co_return resent.deleted + resent.undeliverable > 0 ? ExitCode::failed : ExitCode::ok;
}

void add_dead_letter_resend(Command dead_letter, Context& context) {
  auto topic = std::make_shared<std::string>();
  auto skips = std::make_shared<bool>(false);
  auto is_sure = std::make_shared<bool>(false);
  Command command = dead_letter.add_command("resend", "Resend dead-lettered records to their source topics");
  command.add_option("topic", *topic, "The dead-letter topic").required();
  command.add_flag("--skip-undeliverable", *skips,
                   "Skip dead letters whose source topic no longer exists or rejects them as too large");
  command.add_flag("-y,--yes", *is_sure, "Do not ask for confirmation");
  command.runs([topic, skips, is_sure, &context] {
    if (!confirm(*is_sure,
                 fmt::format(
                     "Resend all records of {}? Every group that consumes their source topics will receive them again",
                     printable(*topic))))
      return ExitCode::failed;
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return resend(context, *topic, *skips, cluster); });
  });
}

}  // namespace moldau::cli
