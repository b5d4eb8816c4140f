#include "cli/command_line.h"

#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <cstdio>

#include "cli/arguments.h"
#include "cli/build_info.h"
#include "cli/commands.h"
#include "cli/context.h"
#include "cli/profiles.h"
#include "cli/quota/quota.h"

namespace moldau::cli {

namespace {

constexpr const char* footer = R"(
Exit codes: 0 success; 1 rejected or failed; 2 invalid command line; 3 no broker reachable; 4 corrupt data found;
            5 timed out; 10 doctor has findings; 11 a check could not examine
            everything; 130 interrupted.
Environment: MOLDAU_BOOTSTRAP_SERVER, MOLDAU_COMMAND_CONFIG and MOLDAU_PROFILE set the defaults of
             --bootstrap-server, --command-config and --profile.

Examples:
  moldau topic create orders --partitions 3
  echo 'hello' | moldau produce orders
  moldau consume orders --from-beginning --until-end
  moldau group describe billing
  moldau cluster status
  moldau doctor
  moldau help topic create

Common spellings of rpk and kcat work too, such as: moldau topic consume orders -o beginning)";

constexpr const char* command_footer = R"(
'moldau --help' lists the global options, such as --bootstrap-server and --json, and the exit codes.)";

void add_version(Command app, const Context& context) {
  app.add_command("version", "Print the version of this program").set_handler([&context] {
    if (context.is_json)
      print_json(boost::json::object{{"version", program_version}, {"commit", build_commit}, {"build", build_kind}});
    else
      print(describe_build() + "\n");
    return ExitCode::ok;
  });
}

}  // namespace

std::unique_ptr<CommandLine> make_command_line(Context& context) {
  auto command_line = std::make_unique<CommandLine>(
      CommandLine::Program{.name = "moldau",
                           .description = "Moldau: an Apache Kafka broker and its command-line client in one program.",
                           .version = describe_build(),
                           .footer = footer,
                           .command_footer = command_footer});
  Command app = command_line->root();
  const Argument bootstrap =
      app.add_option("-b,--bootstrap-server HOST:PORT", context.bootstrap, "Brokers to connect to, separated by commas")
          .may_be_empty()
          .show_default();
  const Argument command_config = app.add_option("-C,--command-config FILE", context.command_config,
                                                 "Kafka client properties file with TLS and SASL settings")
                                      .may_be_empty();
  const Argument profile =
      app.add_option("--profile NAME", context.profile, "Connect with this profile; see: moldau help profile")
          .may_be_empty();
  app.add_option("-X,--client-setting KEY=VALUE", context.client_settings,
                 "Override a connection setting, under the name that Kafka, kcat or rpk use; may be repeated")
      .one_value_each();
  const Argument timeout = app.add_option("--timeout DURATION", context.timeout,
                                          "Time limit for a request, including retries, such as 500ms or 2m")
                               .show_default();
  app.add_option("--client-id ID", context.client_id, "Client id to send to brokers").may_be_empty().show_default();
  app.add_flag("--json", context.is_json, "Print results and errors as JSON, one value per line");

  add_server(app);
  add_dev(app, context);
  add_fault(app, context);
  add_topic(app, context);
  add_produce(app, context);
  add_consume(app, context);
  add_group(app, context);
  add_dead_letter(app, context);
  add_transaction(app, context);
  add_acl(app, context);
  add_cluster(app, context);
  add_profile(app, context);
  add_user(app, context);
  add_certificate(app, context);
  add_quota(app, context);
  add_doctor(app, context);
  add_directory(app, context);
  add_log(app, context);
  add_storage(app, context);
  add_tiers(app, context);
  add_backup(app, context);
  add_restore(app, context);
  add_mirror(app, context);
  add_api_versions(app, context);
  add_version(app, context);
  command_line->on_parsed([=, &context] {
    context.given = {.has_bootstrap = bootstrap.is_given(),
                     .has_command_config = command_config.is_given(),
                     .has_profile = profile.is_given(),
                     .has_timeout = timeout.is_given()};
  });
  return command_line;
}

int run_command_line(int argc, const char* const* argv) {
  Context context;
  const auto command_line = make_command_line(context);
  // Strings in the Kafka protocol are limited to 32767 bytes, so a longer argument could not be encoded in a request.
  constexpr size_t max_argument_bytes = 32'000;
  for (int i = 1; i < argc; ++i)
    if (std::string_view(argv[i]).size() > max_argument_bytes) {
      print_error(context, fmt::format("argument {} is longer than {} bytes", i, max_argument_bytes), "Shorten it");
      return static_cast<int>(ExitCode::usage);
    }
  const auto handler = command_line->parse(argc, argv);
  if (!handler) {
    const UsageError& error = handler.error();
    print_error(context, error.message,
                error.advice.empty() ? fmt::format("See: {} --help", error.command) : error.advice);
    return static_cast<int>(ExitCode::usage);
  }
  if (!*handler) return static_cast<int>(ExitCode::ok);  // parse() has already handled --help or --version
  select_connection(context);
  const ExitCode exit_code = (*handler)();
  if (std::fflush(stdout) != 0 && exit_code == ExitCode::ok) return static_cast<int>(ExitCode::failed);
  return static_cast<int>(exit_code);
}

}  // namespace moldau::cli
