#include "metadata/section_sizes.h"

namespace moldau::metadata {
namespace {

int64_t entry_bytes(const auto&... fields) {
  constexpr int64_t node_bytes = 200;
  return (node_bytes + ... + std::ssize(fields));
}

// These three functions accept either an entry of the image or the corresponding metadata record.
int64_t acl_bytes(const auto& acl) { return entry_bytes(acl.resource_name, acl.principal, acl.host); }

int64_t credential_bytes(const std::string& user, const auto& credential) {
  return entry_bytes(user, credential.salt, credential.stored_key, credential.server_key);
}

int64_t token_bytes(const auto& token) {
  int64_t bytes = entry_bytes(token.owner, token.requester, token.token_id);
  for (const std::string& renewer : token.renewers)
    bytes += static_cast<int64_t>(2 * sizeof(std::string) + renewer.size());
  return bytes;
}

struct SizeChange {
  const MetadataImage& image;
  SectionBytes& bytes;

  void operator()(const auto&) const {}

  void operator()(const protocol::ConfigRecord& record) const {
    const auto type = static_cast<ResourceType>(record.resource_type);
    int64_t& section = bytes[type == ResourceType::topic   ? Section::topic_configs
                             : type == ResourceType::group ? Section::group_configs
                                                           : Section::cluster_configs];
    const ConfigMap& configs = image.find_configs(type, record.resource_name);
    if (const auto old = configs.find(record.name); old != configs.end())
      section -= entry_bytes(record.resource_name, record.name, old->second);
    if (record.value) section += entry_bytes(record.resource_name, record.name, *record.value);
  }
  void operator()(const protocol::RemoveTopicRecord& record) const {
    if (const Topic* topic = image.find_topic(record.topic_id))
      for (const auto& [name, value] : image.find_configs(ResourceType::topic, topic->name))
        bytes[Section::topic_configs] -= entry_bytes(topic->name, name, value);
  }

  void operator()(const protocol::ClientQuotaRecord& record) const {
    QuotaEntity entity;
    for (const auto& part : record.entity) entity[part.entity_type] = part.entity_name;
    int64_t quota_bytes = 0;
    for (const auto& [type, name] : entity) quota_bytes += entry_bytes(type, name.value_or(""), record.key);
    const auto* const old = image.client_quotas.find(entity);
    if (old != nullptr && old->contains(record.key)) bytes[Section::quotas] -= quota_bytes;
    if (!record.remove) bytes[Section::quotas] += quota_bytes;
  }

  void operator()(const protocol::RemoveAccessControlEntryRecord& record) const {
    if (const Acl* old = image.acls.find(record.id)) bytes[Section::acls] -= acl_bytes(*old);
  }
  void operator()(const protocol::AccessControlEntryRecord& record) const {
    (*this)(protocol::RemoveAccessControlEntryRecord{.id = record.id});
    bytes[Section::acls] += acl_bytes(record);
  }

  void operator()(const protocol::RemoveUserScramCredentialRecord& record) const {
    if (const ScramCredential* old = image.scram_credentials.find(ScramKey{record.mechanism, record.name}))
      bytes[Section::credentials] -= credential_bytes(record.name, *old);
  }
  void operator()(const protocol::UserScramCredentialRecord& record) const {
    (*this)(protocol::RemoveUserScramCredentialRecord{.name = record.name, .mechanism = record.mechanism});
    bytes[Section::credentials] += credential_bytes(record.name, record);
  }

  void operator()(const protocol::RemoveDelegationTokenRecord& record) const {
    if (const DelegationToken* old = image.delegation_tokens.find(record.token_id))
      bytes[Section::tokens] -= token_bytes(*old);
  }
  void operator()(const protocol::DelegationTokenRecord& record) const {
    (*this)(protocol::RemoveDelegationTokenRecord{.token_id = record.token_id});
    bytes[Section::tokens] += token_bytes(record);
  }
};

}  // namespace

void add_size_change(const MetadataImage& image, const MetadataRecord& record, SectionBytes& bytes) {
  std::visit(SizeChange{image, bytes}, record.message);
}

int64_t stored_bytes(const DelegationToken& token) { return token_bytes(token); }

}  // namespace moldau::metadata
