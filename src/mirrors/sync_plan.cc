#include "mirrors/sync_plan.h"

#include <fmt/format.h>

#include <ranges>
#include <set>

#include "base/human_readable.h"
#include "base/log.h"
#include "base/text.h"
#include "metadata/acl_codes.h"
#include "metadata/config/config_tables.h"
#include "metadata/config/mirror_start.h"
#include "metadata/config/mirrored_configs.h"
#include "metadata/config/topic_defaults.h"

namespace moldau::mirrors {

using metadata::MirrorState;

namespace {

// The others depend on this cluster's brokers, disks and store, not on what the topic's users expect.
bool is_mirrored_config(std::string_view key) {
  constexpr std::string_view prefixes[] = {"moldau.", "remote.",     "local.",   "flush.",     "internal.",
                                           "file.",   "min.insync.", "unclean.", "preallocate"};
  return !key.contains(".replication.throttled.") &&
         std::ranges::none_of(prefixes, [key](std::string_view prefix) { return key.starts_with(prefix); });
}

std::string value_in(const client::ConfigEntries& configs, const std::string& key) {
  const auto found = configs.find(key);
  return found == configs.end() ? "" : found->second.value.value_or("");
}

bool is_read_only_mirror(const client::ConfigEntries& configs) {
  return metadata::MirrorConfig{.state = metadata::parse_mirror_state(value_in(configs, "moldau.mirror.state"))}
      .is_read_only();
}

TopicChange change_of(const std::string& name, const SourceTopic& source) {
  return {.name = name,
          .topic_id = source.metadata->id,
          .partition_count = static_cast<int32_t>(source.metadata->partitions.size()),
          .leader_epoch = source.highest_leader_epoch()};
}

// What `moldau mirror start` asks of the controller, or why it does not.
result<TopicChange, std::string> plan_start(const std::string& name, const SourceTopic& source,
                                            const client::ConfigEntries& configs) {
  if (is_read_only_mirror(configs))
    return fail(std::string("It is mirrored at the source, so nobody could write to it. Stop that mirror first."));
  TopicChange change = change_of(name, source);
  change.first_own_epoch = parse_number<int32_t>(value_in(configs, "moldau.mirror.epoch")).value_or(-1);
  return change;
}

template <class Acl>
auto acl_content(const Acl& acl, int8_t pattern_type) {
  return std::tuple(acl.resource_type, acl.resource_name, pattern_type, acl.principal, acl.host, acl.operation,
                    acl.permission_type);
}

}  // namespace

bool SyncPlan::selects(const std::string& topic) const {
  return metadata::mirror_config(image, topic).name == mirror.name || mirror.selects(topic);
}

bool SyncPlan::is_outdated(const std::string& name, const SourceTopic& source) const {
  const metadata::Topic* topic = image.find_topic(name);
  if (topic == nullptr || source.metadata == nullptr) return topic == nullptr;
  const metadata::MirrorConfig config = metadata::mirror_config(image, name);
  return config.name == mirror.name && config.state == MirrorState::mirroring &&
         (topic->partitions.size() < source.metadata->partitions.size() || !config.truncations.empty() ||
          int64_t{config.epoch} - source.highest_leader_epoch() < metadata::mirror_epoch_gap / 2);
}

std::optional<std::string> SyncPlan::obstacle(const SourceTopic& source, const client::ConfigEntries* configs) {
  if (source.metadata == nullptr)
    return fmt::format("Its metadata at the source is {}.", protocol::error_name(source.error));
  if (!source.may_read) return "The mirror's login lacks the right to Read it at the source.";
  // With this cluster's defaults, records that the source keeps could expire.
  if (configs == nullptr) return "The mirror's login lacks the right to DescribeConfigs of it at the source.";
  if (value_in(*configs, "max.compaction.lag.ms") == std::to_string(metadata::schedule_topic_marker))
    return "A schedule topic is not mirrored, because both clusters would deliver its records.";
  return std::nullopt;
}

void SyncPlan::add_topic(const std::string& name, const SourceTopic& source, const client::ConfigEntries* configs) {
  const auto skip = [&](std::string_view reason) { notes.push_back(fmt::format("topic {}: {}", name, reason)); };
  if (configs != nullptr && is_read_only_mirror(*configs) && value_in(*configs, "moldau.mirror.source") == cluster_id) {
    is_mutual = true;
    return;
  }
  const metadata::Topic* topic = image.find_topic(name);
  const metadata::MirrorConfig config = metadata::mirror_config(image, name);
  if (config.name == mirror.name && config.state != MirrorState::mirroring) {
    if (source.metadata == nullptr || !mirror.selects(name)) return;
    if (!is_same_topic(mirror, topic->id, source.metadata->id))
      skip("It has been recreated at the source, and the new one is not copied.");
    else if (source.metadata->partitions.size() > topic->partitions.size())
      skip(fmt::format("It is {} here with {}, and the source now has {}.", name_of(config.state),
                       pluralize(topic->partitions.size(), "partition"), source.metadata->partitions.size()));
    return;
  }
  if (const auto reason = obstacle(source, configs)) {
    skip(*reason);
    // It may be copied already.
    if (topic != nullptr && is_outdated(name, source)) topics.push_back(change_of(name, source));
    return;
  }
  if (topic != nullptr && config.name != mirror.name) {
    if (config.is_read_only()) return skip(fmt::format("It belongs to the mirror {}.", config.name));
    if (topic->id != source.metadata->id)
      return skip(
          "Another topic of this name exists here, and is left alone. Delete it, or exclude it from the mirror.");
    const auto start = plan_start(name, source, *configs);
    const auto refusal = start ? metadata::check_mirror_start(image, mirror, *topic, *start) : start.error();
    return skip("It exists here, and is writable. " +
                refusal.value_or("To make it read-only and mirror it, run: moldau mirror start " + mirror.name));
  }
  if (mirror.state != MirrorState::mirroring)
    return skip(fmt::format("Only the source has it, because the mirror is {}.", name_of(mirror.state)));
  if (topic != nullptr && !is_same_topic(mirror, topic->id, source.metadata->id)) return;  // its partitions are FAILED
  TopicChange change = change_of(name, source);
  add_configs(change, *configs);
  if (!change.configs.empty() || is_outdated(name, source)) topics.push_back(std::move(change));
}

void SyncPlan::add_existing_topic(const std::string& name, const SourceTopic& source,
                                  const client::ConfigEntries* configs) {
  if (image.find_topic(name) == nullptr || metadata::mirror_config(image, name).is_read_only()) return;
  const std::optional<std::string> reason = obstacle(source, configs);
  auto start = reason ? fail(std::string(*reason)) : plan_start(name, source, *configs);
  if (!start) return notes.push_back(fmt::format("topic {}: {}", name, start.error()));
  topics.push_back(std::move(*start));
}

// Compares effective values: a source reports even what its brokers' files set as a mere default.
void SyncPlan::add_configs(TopicChange& change, const client::ConfigEntries& source) {
  metadata::ConfigMap wanted = mirror.topic_configs;
  for (const auto& [key, entry] : source)
    if (entry.value && is_mirrored_config(key)) wanted.try_emplace(key, *entry.value);
  // Before Kafka 3.6, one config did for both.
  if (const std::string limit = value_in(source, "message.timestamp.difference.max.ms"); !limit.empty())
    for (const char* key : {"message.timestamp.before.max.ms", "message.timestamp.after.max.ms"})
      wanted.try_emplace(key, limit);
  if (value_in(source, "cleanup.policy").contains("compact")) wanted["remote.storage.enable"] = "false";
  const metadata::Config& overrides = image.config_of(metadata::ResourceType::topic, change.name);
  for (auto& [name, text] : wanted) {
    const metadata::ConfigKey* key = metadata::find_config_key(metadata::ConfigTable::topic, name);
    if (key == nullptr) continue;
    const auto value = metadata::parse_config_value(*key, text);
    const metadata::ConfigValue* own = overrides.find(name);
    if (!value)
      notes.push_back(fmt::format("config {} of topic {}: {:.500}", name, change.name, value.error().message));
    else if (own != nullptr ? *value != *own
                            : std::ranges::count(metadata::record_deleting_configs, name) > 0 ||
                                  *value != metadata::topic_default_value(*key, broker_config.unparsed()))
      change.configs.push_back({name, std::move(text)});
  }
}

bool SyncPlan::selects(const metadata::Acl& acl) const {
  if (!metadata::names_one_topic(acl) || image.find_topic(acl.resource_name) == nullptr) return mirror.selects(acl);
  const metadata::MirrorConfig config = metadata::mirror_config(image, acl.resource_name);
  return config.name == mirror.name && config.is_read_only();
}

bool SyncPlan::add_acls(const std::vector<client::Acl>& source, protocol::AlterMirrorRequest& request) {
  constexpr size_t max_changes = 2'000;
  std::set<decltype(acl_content(metadata::Acl{}, 0))> missing;
  for (const client::Acl& acl : source)
    if (selects(metadata::Acl{{}, acl.resource_type, acl.resource_name, acl.resource_pattern_type}))
      missing.insert(acl_content(acl, acl.resource_pattern_type));
  // An ACL that names no single topic may also serve applications that have moved here, or another source's topics.
  const auto mirrors = metadata::mirrors_of(image);
  const bool serves_applications = std::ranges::any_of(mirrors | std::views::keys, [this](const std::string& name) {
    return std::ranges::any_of(metadata::topics_of_mirror(image, name), [this](const metadata::Topic* topic) {
      return !metadata::mirror_config(image, topic->name).is_read_only();
    });
  });
  std::vector<const metadata::Acl*> only_here;
  for (const auto& [id, acl] : image.acls) {
    if (missing.erase(acl_content(acl, acl.pattern_type)) > 0) continue;
    const bool is_ours = id.most_significant == mirror.id_prefix();
    const bool is_grant = acl.permission_type == std::to_underlying(metadata::AclPermission::allow);
    const bool may_be_needed = metadata::names_one_topic(acl)
                                   ? !selects(acl) && image.find_topic(acl.resource_name) != nullptr
                                   : serves_applications || (!is_grant && mirrors.size() > 1);
    if (is_ours && !may_be_needed && request.removed_acl_ids.size() < max_changes) {
      log_info("mirror {} removes an ACL that its source does not have: {}", mirror.name, metadata::describe_acl(acl));
      request.removed_acl_ids.push_back(id);
    } else if ((is_ours ? may_be_needed : is_grant) && selects(acl)) {
      only_here.push_back(&acl);
    }
  }
  if (!only_here.empty())
    notes.push_back(
        fmt::format("ACLs: {} here but not at the source, such as: {:.600}. The mirror keeps what this cluster may "
                    "need. If it does "
                    "not, run moldau acl remove.",
                    only_here.size() == 1 ? "1 is" : fmt::format("{} are", only_here.size()),
                    metadata::describe_acl(*only_here.front())));
  // A DENY must not arrive after the ALLOW that it restricts.
  for (const metadata::AclPermission permission : {metadata::AclPermission::deny, metadata::AclPermission::allow})
    for (const auto& [type, name, pattern, principal, host, operation, code] : missing)
      if (code == std::to_underlying(permission) && request.added_acls.size() < max_changes)
        request.added_acls.push_back({type, name, pattern, principal, host, operation, code});
  return request.added_acls.size() == max_changes || request.removed_acl_ids.size() == max_changes;
}

}  // namespace moldau::mirrors
