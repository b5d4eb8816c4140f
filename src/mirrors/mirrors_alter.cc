// AlterMirror on a broker. The source is contacted from here rather than by the command, because it is the brokers that
// must be able to reach it.
#include "mirrors/group_rewind.h"
#include "mirrors/mirrors_state.h"
#include "protocol/mirror_action.h"
#include "replicas/directories/directory_set.h"

namespace moldau::mirrors {

using protocol::AlterMirrorRequest;
using protocol::AlterMirrorResponse;
using protocol::ErrorCode;
using protocol::MirrorAction;

static std::unexpected<client::Error> refuse_alteration(ErrorCode code, std::string message) {
  return fail(client::Error{.code = code, .message = std::move(message)});
}

task<AlterMirrorResponse> Mirrors::alter([[maybe_unused]] security::Authorized access, AlterMirrorRequest request) {
  Alteration alteration(*this, std::move(request));
  co_return co_await runtime::call_on(replicas_.first_shard().shard, [&] { return alteration.run(); });
}

task<AlterMirrorResponse> Mirrors::Alteration::run() {
  if (request_.action == std::to_underlying(MirrorAction::rewind_groups)) {
    auto moved = co_await rewind_groups(owner_.replicas_, owner_.groups_, owner_.shares_, request_);
    if (moved) co_return AlterMirrorResponse{.notes = std::move(*moved)};
    co_return AlterMirrorResponse{.error_code = ErrorCode::coordinator_not_available,
                                  .error_message = "The groups cannot be moved back: " + reason_of(moved.error())};
  }
  owner_.alterations_.insert(this);
  if (owner_.background_.is_stopping()) cancel();
  const client_result<> completed = co_await complete();
  co_await source_.close();
  owner_.alterations_.erase(this);
  if (!completed) {
    const bool is_own =
        completed.error().kind == client::Error::Kind::invalid && completed.error().code != ErrorCode::none;
    co_return AlterMirrorResponse{
        .error_code = is_own ? completed.error().code : ErrorCode::invalid_config,
        .error_message = (is_own ? "" : "The source cannot be used: ") + reason_of(completed.error())};
  }
  request_.timestamp_ms = owner_.replicas_.wall_clock_ms();
  AlterMirrorResponse response =
      co_await owner_.controller_.send(security::Authorized::as_node(), std::move(request_), 0);
  std::ranges::move(notes_, std::back_inserter(response.notes));
  co_return response;
}

task<client_result<>> Mirrors::Alteration::complete() {
  const auto action = static_cast<MirrorAction>(request_.action);
  if (action == MirrorAction::sync)
    co_return refuse_alteration(ErrorCode::invalid_request, "Only brokers sync a mirror.");
  if (action == MirrorAction::create) co_return co_await check_source({});
  if (action != MirrorAction::update && action != MirrorAction::start) co_return client_result<>{};
  const auto found = owner_.entries_.find(request_.name);
  const MirrorPtr mirror = found == owner_.entries_.end() ? nullptr : found->second->mirror;
  if (mirror == nullptr)
    co_return refuse_alteration(ErrorCode::resource_not_found,
                                fmt::format("There is no mirror {:.100}.", request_.name));
  if (action == MirrorAction::update) co_return co_await check_source(mirror->settings.raw);
  MOLDAU_CO_CHECK(co_await plan(mirror, &SyncPlan::add_existing_topic));
  if (!request_.topics.empty())
    std::erase_if(planned_, [&](const TopicChange& topic) {
      return std::ranges::count(request_.topics, topic.name, &TopicChange::name) == 0;
    });
  request_.topics = std::move(planned_);
  co_return client_result<>{};
}

task<client_result<>> Mirrors::Alteration::check_source(metadata::ConfigMap settings) {
  const bool is_new = settings.empty();
  std::erase_if(request_.settings, [](const auto& setting) { return setting.name == "source.cluster.id"; });
  const bool is_moved = std::ranges::any_of(
      request_.settings, [](const auto& setting) { return metadata::is_connection_setting(setting.name); });
  // The stored login must not be sent to an address of the caller's choice.
  if (is_moved)
    for (const auto& [key, value] : settings)
      if (metadata::is_connection_setting(key))
        request_.settings.insert(request_.settings.begin(), {key, std::nullopt});
  for (const auto& setting : request_.settings) {
    settings.erase(setting.name);
    if (setting.value) settings[setting.name] = *setting.value;
  }
  auto parsed = metadata::parse_mirror_settings(request_.name, std::move(settings));
  if (!parsed) co_return refuse_alteration(ErrorCode::invalid_config, std::move(parsed.error()));
  if (!is_new && !is_moved) co_return client_result<>{};
  MOLDAU_CO_CHECK(co_await plan(std::make_shared<Mirror>(std::move(*parsed)), &SyncPlan::add_topic));
  if (!is_new) co_return client_result<>{};
  if (source_.cluster_id().empty())
    co_return refuse_alteration(ErrorCode::invalid_config,
                                "The source has no cluster id, so it could not be told from another cluster.");
  request_.settings.push_back({"source.cluster.id", source_.cluster_id()});
  co_return client_result<>{};
}

task<client_result<>> Mirrors::Alteration::plan(MirrorPtr mirror, AddTopic add) {
  const replicas::ReplicaShard& shard = owner_.replicas_.first_shard();
  const metadata::MetadataImagePtr image = shard.image;
  const metadata::EffectiveConfig config = shard.config;
  SyncPlan plan{mirror->settings, *image, config, owner_.replicas_.directories->cluster_id()};
  MOLDAU_CO_CHECK(co_await source_.use(mirror));
  MOLDAU_CO_CHECK(co_await plan_topics(source_, plan, add));
  planned_ = std::move(plan.topics);
  notes_ = std::move(plan.notes);
  co_return client_result<>{};
}

}  // namespace moldau::mirrors
