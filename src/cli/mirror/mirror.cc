#include "cli/mirror/mirror.h"

#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "base/human_readable.h"
#include "cli/commands.h"

namespace moldau::cli {

using protocol::MirrorAction;

void MirrorSelection::add_to(Command command) {
  command.add_option("name", name, "The mirror").required();
  command.add_option("-t,--topic NAME", topics, "Only this topic; may be repeated").one_value_each();
}

protocol::AlterMirrorRequest MirrorSelection::request() const {
  protocol::AlterMirrorRequest request{.name = name};
  for (const std::string& topic : topics) request.topics.push_back({topic});
  return request;
}

task<client::client_result<client::MirrorStatus>> MirrorSelection::describe(client::Cluster& cluster) const {
  MOLDAU_CO_TRY(client::MirrorStatus mirror, co_await client::describe_mirror(cluster, name));
  for (const std::string& topic : topics)
    if (std::ranges::count(mirror.topics, topic, &client::MirrorTopic::name) == 0)
      co_return fail(client::Error{.kind = client::Error::Kind::server,
                                   .message = fmt::format("the mirror {} has no topic {}", name, topic),
                                   .advice = fmt::format("See its topics with: moldau mirror describe {}", name)});
  std::erase_if(mirror.topics, [this](const client::MirrorTopic& topic) { return !has(topic.name); });
  co_return mirror;
}

void SourceArguments::add_to(Command command) {
  command.add_option("--source-config FILE", config_file, "A Kafka client's properties for the source: TLS and login");
  command.add_option("--source KEY=VALUE", settings, "Like -X, for the source").one_value_each();
}

client::client_result<ClientProperties> SourceArguments::read(const Context& context) const {
  MOLDAU_TRY(ClientProperties properties, ClientProperties::read(config_file, settings));
  for (const std::string& warning : properties.warnings()) warn(context, warning);
  return properties;
}

void print_mirror_notes(const std::vector<std::string>& notes) {
  if (!notes.empty()) print("\nLeft out:\n");
  for (const std::string& note : notes) print(fmt::format("  {}\n", printable(note)));
}

void print_mirror_change(const Context& context, std::string_view verb, const protocol::AlterMirrorResponse& response) {
  const auto array_of = [](const std::vector<std::string>& texts) {
    return boost::json::array(texts.begin(), texts.end());
  };
  if (context.is_json)
    return print_json(
        boost::json::object{{"topics", array_of(response.changed_topics)}, {"notes", array_of(response.notes)}});
  print(fmt::format("{} {}.\n", verb, pluralize(response.changed_topics.size(), "topic")));
  print_mirror_notes(response.notes);
}

namespace {

task<ExitCode> change_mirror(const Context& context, const MirrorSelection& selection, MirrorAction action,
                             std::string_view verb, client::Cluster& cluster) {
  const auto response = co_await client::alter_mirror(cluster, action, selection.request());
  if (!response) co_return fail_with(context, response.error());
  if (action == MirrorAction::remove && !context.is_json)
    print(fmt::format("Deleted the mirror {}. Its topics, ACLs and group offsets stay.\n", selection.name));
  else
    print_mirror_change(context, verb, *response);
  co_return response->notes.empty() ? ExitCode::ok : ExitCode::failed;
}

void add_mirror_change(Command command, Context& context, MirrorAction action, std::string_view verb) {
  auto selection = std::make_shared<MirrorSelection>();
  auto assume_yes = std::make_shared<bool>(action != MirrorAction::start);
  if (action == MirrorAction::remove)
    command.add_option("name", selection->name, "The mirror").required();
  else
    selection->add_to(command);
  if (action == MirrorAction::start) command.add_flag("-y,--yes", *assume_yes, "Do not ask for confirmation");
  command.set_handler([=, &context] {
    if (!confirm(context, *assume_yes,
                 "Make the topics read-only here, and mirror them and their ACLs from the source?"))
      return ExitCode::failed;
    return run_with_cluster(
        context, [&](client::Cluster& cluster) { return change_mirror(context, *selection, action, verb, cluster); });
  });
}

}  // namespace

void add_mirror(Command app, Context& context) {
  Command mirror = app.add_command("mirror", "Copy another Kafka cluster into this one, with the same offsets");
  add_mirror_create(mirror, context);
  add_mirror_describe(mirror, context);
  add_mirror_verify(mirror, context);
  add_mirror_change(mirror.add_command("pause", "Stop copying for now; the topics stay read-only"), context,
                    MirrorAction::pause, "Paused");
  add_mirror_change(mirror.add_command("resume", "Go on copying after a pause"), context, MirrorAction::resume,
                    "Resumed");
  add_mirror_stop(mirror, context);
  add_mirror_change(mirror.add_command("start", "Mirror topics that exist here again, as for a failback"), context,
                    MirrorAction::start, "Began to mirror");
  add_mirror_recover(mirror, context);
  add_mirror_change(mirror.add_command("delete", "Forget a stopped mirror and its login; its topics stay"), context,
                    MirrorAction::remove, "");
}

}  // namespace moldau::cli
