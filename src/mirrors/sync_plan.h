// What has to change here so that topics, their configs and ACLs are as at a mirror's source. No I/O.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/admin/acls.h"
#include "client/admin/configs.h"
#include "mirrors/source.h"
#include "protocol/messages/alter_mirror_request.h"

namespace moldau::mirrors {

using TopicChange = protocol::AlterMirrorRequest::Topic;

class SyncPlan {
 public:
  const metadata::MirrorSettings& mirror;
  const metadata::MetadataImage& image;
  const metadata::EffectiveConfig& broker_config;  // for the defaults of topics
  std::string cluster_id;                          // ours

  std::vector<TopicChange> topics;
  std::vector<std::string> notes;  // what is left out, and why
  bool is_mutual = false;          // the source mirrors from this cluster

  // Whether the mirror is concerned with a topic of the source.
  [[nodiscard]] bool selects(const std::string& topic) const;
  // Whether the topic is missing here, or lacks partitions, or needs higher leader epochs.
  [[nodiscard]] bool is_outdated(const std::string& name, const SourceTopic& source) const;
  // `configs` is null if they could not be read.
  void add_topic(const std::string& name, const SourceTopic& source, const client::ConfigEntries* configs);
  // Like add_topic(), for `moldau mirror start`, which takes over topics that exist here.
  void add_existing_topic(const std::string& name, const SourceTopic& source, const client::ConfigEntries* configs);
  // Fills in the ACLs of `request`, up to a limit; returns whether there are more. Notes those that only this cluster
  // has.
  bool add_acls(const std::vector<client::Acl>& source, protocol::AlterMirrorRequest& request);

 private:
  [[nodiscard]] std::optional<std::string> obstacle(const SourceTopic& source, const client::ConfigEntries* configs);
  void add_configs(TopicChange& change, const client::ConfigEntries& source);
  [[nodiscard]] bool selects(const metadata::Acl& acl) const;
};

}  // namespace moldau::mirrors
