#include "mirrors/topic_sync.h"

#include "base/log.h"
#include "protocol/mirror_action.h"
#include "replicas/directories/directory_set.h"

namespace moldau::mirrors {

using protocol::ErrorCode;

static constexpr size_t topics_per_change = 200;

task<client_result<>> plan_topics(Source& source, SyncPlan& plan, AddTopic add, bool only_outdated) {
  MOLDAU_CO_TRY(const SourceTopics topics, co_await source.topics(std::nullopt));
  for (auto next = topics.begin(); next != topics.end(); co_await runtime::yield()) {
    std::vector<std::string> names;
    for (size_t count = 0; next != topics.end() && count < topics_per_change; ++next, ++count)
      if (plan.selects(next->first) && (!only_outdated || plan.is_outdated(next->first, next->second)))
        names.push_back(next->first);
    std::vector<std::string> denied;
    MOLDAU_CO_TRY(const auto configs, co_await client::describe_topic_configs(source.cluster(), names, {}, &denied));
    for (const std::string& name : names) {
      if (const auto found = configs.find(name); found != configs.end())
        (plan.*add)(name, topics.at(name), &found->second);
      else if (std::ranges::count(denied, name) > 0)
        (plan.*add)(name, topics.at(name), nullptr);
    }
  }
  co_return client_result<>{};
}

bool TopicSync::has_work(const metadata::MirrorSettings& mirror, bool is_requested) const {
  const metadata::MetadataImage& image = *replicas_.first_shard().image;
  for (const auto& [id, broker] : image.brokers)
    if (id < replicas_.config.node_id.value() && image.is_active(id)) return false;
  if (mirror.state != metadata::MirrorState::stopped || is_requested) return true;
  return std::ranges::any_of(metadata::topics_of_mirror(image, mirror.name), [&](const metadata::Topic* topic) {
    return replicas_.wall_clock_ms() - metadata::mirror_config(image, topic->name).since_ms <= late_records_watch_ms;
  });
}

task<client_result<>> TopicSync::send(protocol::AlterMirrorRequest request, SyncPlan& plan) {
  request.name = plan.mirror.name;
  request.action = std::to_underlying(protocol::MirrorAction::sync);
  request.timestamp_ms = replicas_.wall_clock_ms();
  auto response = co_await controller_.send(security::Authorized::as_node(), std::move(request), 0);
  if (response.error_code != ErrorCode::none)
    co_return fail(client::server_error(response.error_code, "the controller", response.error_message.value_or("")));
  std::ranges::move(response.notes, std::back_inserter(plan.notes));
  if (response.has_more) repeat();
  co_return client_result<>{};
}

task<client_result<>> TopicSync::sync_acls(SyncPlan& plan) {
  if (plan.is_mutual) {
    plan.notes.emplace_back(
        "ACLs: The clusters mirror each other, so each would bring back what the other removes. "
        "Switch them off for both mirrors with --no-acls.");
    co_return client_result<>{};
  }
  const auto acls = co_await client::describe_acls(source_.cluster(), client::any_acl_filter());
  if (!acls && acls.error().code == ErrorCode::cluster_authorization_failed)
    plan.notes.emplace_back(
        "ACLs: The mirror's login lacks the right to Describe the source cluster. Grant it, or use --no-acls.");
  else if (!acls && acls.error().code != ErrorCode::security_disabled &&
           acls.error().kind != client::Error::Kind::unsupported)
    co_return fail(client::Error(acls.error()));
  if (!acls) co_return client_result<>{};
  protocol::AlterMirrorRequest request;
  const bool has_more = plan.add_acls(*acls, request);
  if (request.added_acls.empty() && request.removed_acl_ids.empty()) co_return client_result<>{};
  const size_t note_count = plan.notes.size();
  MOLDAU_CO_CHECK(co_await send(std::move(request), plan));
  if (has_more && plan.notes.size() == note_count) repeat();
  co_return client_result<>{};
}

task<client_result<>> TopicSync::round(const metadata::MirrorSettings& mirror, bool is_thorough) {
  const metadata::MetadataImagePtr image = replicas_.first_shard().image;
  const metadata::EffectiveConfig config = replicas_.first_shard().config;
  SyncPlan plan{mirror, *image, config, replicas_.directories->cluster_id()};
  MOLDAU_CO_CHECK(co_await plan_topics(source_, plan, &SyncPlan::add_topic, !is_thorough));
  if (mirror.state != metadata::MirrorState::mirroring) {
    status_.notes = std::move(plan.notes);
    co_return client_result<>{};
  }
  // A new topic must not be readable here before the ACLs that protect it are.
  const bool has_new_topics =
      std::ranges::any_of(plan.topics, [&](const TopicChange& topic) { return !image->find_topic(topic.name); });
  if (has_new_topics && !is_thorough) co_return co_await round(mirror, true);
  if (is_thorough && mirror.syncs_acls) MOLDAU_CO_CHECK(co_await sync_acls(plan));
  for (std::span rest(plan.topics); !rest.empty();) {
    const std::span some = rest.first(std::min(rest.size(), topics_per_change));
    rest = rest.subspan(some.size());
    MOLDAU_CO_CHECK(co_await send({.topics = {some.begin(), some.end()}}, plan));
  }
  if (is_thorough) status_.notes = std::move(plan.notes);
  co_return client_result<>{};
}

}  // namespace moldau::mirrors
