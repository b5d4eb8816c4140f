// The cluster's metadata as of one offset of the metadata log: brokers, topics, configs, producer IDs, quotas, ACLs and
// credentials. An image is created by replaying records (delta.h) and is immutable, so any thread may read it.
//
// All sections are persistent (structurally shared) maps, so a new image costs little more than its changes. The image
// also retains data that Moldau does not use, because snapshots must preserve that data.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/persistent_map.h"
#include "base/persistent_vector.h"
#include "base/uuid.h"
#include "metadata/features.h"
#include "protocol/version_range.h"

namespace moldau::metadata {

inline constexpr int32_t no_leader = -1;
// In a cluster with more topics, the doctor and the console do not ask the brokers about each of them.
inline constexpr size_t max_examined_topics = 10'000;

// Reserved directory IDs, which denote a replica's state rather than a real log directory (KIP-858).
inline constexpr Uuid unassigned_directory{0, 0};
inline constexpr Uuid lost_directory{0, 1};
inline constexpr Uuid migrating_directory{0, 2};

enum class LeaderRecoveryState : int8_t { recovered = 0, recovering = 1 };

struct Partition {
  int32_t index = 0;
  std::vector<int32_t> replicas;
  std::vector<Uuid> directories;  // one per replica
  std::vector<int32_t> isr;
  std::vector<int32_t> removing_replicas;
  std::vector<int32_t> adding_replicas;
  std::vector<int32_t> eligible_leader_replicas;  // KIP-966
  std::vector<int32_t> last_known_elr;
  int32_t leader = no_leader;
  LeaderRecoveryState leader_recovery_state = LeaderRecoveryState::recovered;
  int32_t leader_epoch = -1;
  int32_t partition_epoch = -1;

  // The leader epoch since which there has been no unclean leader election. No record stores this value, so after a
  // snapshot is loaded, it is the leader epoch at the time of the snapshot. It can therefore differ between nodes, and
  // is ignored in comparisons.
  struct CleanSince {
    int32_t leader_epoch = INT32_MAX;
    friend bool operator==(const CleanSince&, const CleanSince&) { return true; }
  } clean_since;

  [[nodiscard]] bool has_replica(int32_t broker) const;
  // The log directory of the broker's replica, or a reserved id if unknown.
  [[nodiscard]] Uuid directory_of(int32_t broker) const;
  // Whether the broker is in the ISR or the ELR, whose members hold every committed record.
  [[nodiscard]] bool is_eligible(int32_t broker) const;
  // Whether the controller may elect the broker by itself: it is eligible, or the last known leader.
  [[nodiscard]] bool may_be_elected(int32_t broker) const {
    return is_eligible(broker) || (last_known_elr.size() == 1 && last_known_elr.front() == broker);
  }
  // Whether the broker has reported its replica as lost, so that it is not elected (KIP-858).
  [[nodiscard]] bool is_lost(int32_t broker) const { return directory_of(broker) == lost_directory; }
  friend bool operator==(const Partition&, const Partition&) = default;
};

struct Topic {
  std::string name;
  Uuid id;
  PersistentVector<Partition> partitions;  // sorted by index; normally 0, 1, 2, ...

  [[nodiscard]] const Partition* find(int32_t index) const;
  // The position of this partition in `partitions`, or its insertion point.
  [[nodiscard]] size_t position_of(int32_t index) const;
  friend bool operator==(const Topic&, const Topic&) = default;
};
using TopicPtr = std::shared_ptr<const Topic>;

struct Endpoint {
  std::string name;  // listener name
  std::string host;
  uint16_t port = 0;
  int16_t security_protocol = 0;
  friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

struct Broker {
  int32_t id = -1;
  int64_t epoch = -1;
  Uuid incarnation_id;
  std::vector<Endpoint> endpoints;
  std::map<std::string, protocol::VersionRange> features;
  std::optional<std::string> rack;
  bool fenced = true;
  bool in_controlled_shutdown = false;
  bool is_migrating_zk_broker = false;
  std::vector<Uuid> log_dirs;
  std::optional<std::vector<Uuid>> cordoned_log_dirs;  // null if the broker has not reported them

  [[nodiscard]] const Endpoint* find_endpoint(std::string_view listener) const;
  [[nodiscard]] bool has_online_directory(const Uuid& directory) const;
  friend bool operator==(const Broker&, const Broker&) = default;
};

struct RegisteredController {
  int32_t id = -1;
  Uuid incarnation_id;
  bool zk_migration_ready = false;
  std::vector<Endpoint> endpoints;
  std::map<std::string, protocol::VersionRange> features;
  friend bool operator==(const RegisteredController&, const RegisteredController&) = default;
};

// Kafka's ConfigResource.Type, an int8 in records and requests.
enum class ResourceType : int8_t {
  unknown = 0,
  topic = 2,
  broker = 4,
  broker_logger = 8,
  client_metrics = 16,
  group = 32
};

struct ConfigResource {
  ResourceType type = ResourceType::unknown;
  std::string name;  // for a broker, its ID in decimal, or empty for the cluster-wide default
  friend auto operator<=>(const ConfigResource&, const ConfigResource&) = default;
};
class Config;
using ConfigMap = std::map<std::string, std::string, std::less<>>;

// The entity of a quota: maps "user", "client-id" or "ip" to a name; null is the default entity.
using QuotaEntity = std::map<std::string, std::optional<std::string>>;

struct Acl {
  Uuid id;
  int8_t resource_type = 0;
  std::string resource_name;
  int8_t pattern_type = 0;
  std::string principal;
  std::string host;
  int8_t operation = 0;
  int8_t permission_type = 0;
  friend bool operator==(const Acl&, const Acl&) = default;
};

struct ScramKey {
  int8_t mechanism = 0;  // 1: SCRAM-SHA-256, 2: SCRAM-SHA-512
  std::string user;
  friend auto operator<=>(const ScramKey&, const ScramKey&) = default;
};
struct ScramCredential {
  Bytes salt;
  Bytes stored_key;
  Bytes server_key;
  int32_t iterations = 0;
  friend bool operator==(const ScramCredential&, const ScramCredential&) = default;
};

struct DelegationToken {
  std::string owner;
  std::string requester;
  std::vector<std::string> renewers;
  int64_t issue_timestamp_ms = 0;
  int64_t max_timestamp_ms = 0;
  int64_t expiration_timestamp_ms = 0;
  std::string token_id;
  friend bool operator==(const DelegationToken&, const DelegationToken&) = default;
};

// The sections of an image that clients can grow; see section_sizes.h.
enum class Section : uint8_t {
  topic_configs,
  group_configs,
  cluster_configs,
  acls,
  quotas,
  credentials,
  tokens,
  count
};
struct SectionBytes {
  std::array<int64_t, static_cast<size_t>(Section::count)> values{};
  int64_t& operator[](Section section) { return values[static_cast<size_t>(section)]; }
  int64_t operator[](Section section) const { return values[static_cast<size_t>(section)]; }
};

// Kept up to date by replay, so that nobody has to visit all partitions for these.
struct PartitionTotals {
  int64_t offline = 0;
  int64_t under_replicated = 0;
  int64_t not_preferred = 0;  // led by another than the first replica, or offline
  int64_t reassigning = 0;
  std::map<int32_t, int64_t> replicas;  // by broker; never 0

  // `count` is 1 or -1.
  void add(const Partition& partition, int count);
  friend bool operator==(const PartitionTotals&, const PartitionTotals&) = default;
};

[[nodiscard]] std::shared_ptr<const Config> make_config(ResourceType type, ConfigMap unparsed);

struct MetadataImage {
  // Offset, epoch and timestamp of the last record in this image; -1 if there is none.
  Offset offset{-1};
  LeaderEpoch epoch{-1};
  int64_t timestamp_ms = -1;

  FeatureLevels features;  // includes metadata.version, but not kraft.version
  int16_t kraft_version = 0;
  std::optional<int8_t> zk_migration_state;
  PersistentMap<int32_t, std::shared_ptr<const Broker>> brokers;
  PersistentMap<int32_t, std::shared_ptr<const RegisteredController>> controllers;
  PersistentMap<std::string, Uuid> topic_ids;  // by name; changes only when a topic is created or deleted
  PersistentMap<Uuid, TopicPtr> topics_by_id;
  size_t partition_count = 0;
  PartitionTotals totals;
  PersistentMap<ConfigResource, std::shared_ptr<const Config>> configs;     // never contains empty maps
  PersistentMap<QuotaEntity, std::map<std::string, double>> client_quotas;  // never contains empty maps
  int64_t next_producer_id = -1;  // the first unallocated producer ID; -1 if none has been allocated
  PersistentMap<Uuid, Acl> acls;
  PersistentMap<ScramKey, ScramCredential> scram_credentials;
  PersistentMap<std::string, DelegationToken> delegation_tokens;
  SectionBytes section_bytes;

  [[nodiscard]] const Topic* find_topic(std::string_view name) const;
  [[nodiscard]] const Topic* find_topic(const Uuid& id) const;
  [[nodiscard]] const Broker* find_broker(int32_t id) const;
  // Whether the broker is registered, unfenced and not in controlled shutdown, so that it may be a leader or ISR
  // member.
  [[nodiscard]] bool is_active(int32_t broker) const;
  // The dynamic configuration of a resource; empty if there is none.
  [[nodiscard]] const ConfigMap& find_configs(const ConfigResource& resource) const;
  [[nodiscard]] const ConfigMap& find_configs(ResourceType type, std::string_view name) const;
  // The same entries, parsed. Those are only for code that stores, validates or describes them.
  [[nodiscard]] const Config& config_of(ResourceType type, std::string_view name) const;
  // The finalized level, including kraft.version; 0 if the feature is not finalized.
  [[nodiscard]] int16_t feature_level(std::string_view name) const;
  // The finalized metadata.version, or the minimum if none is finalized.
  [[nodiscard]] const MetadataVersion& metadata_version() const;
};
using MetadataImagePtr = std::shared_ptr<const MetadataImage>;

// Whether two images have the same content, regardless of their offsets.
[[nodiscard]] bool same_content(const MetadataImage& a, const MetadataImage& b);

}  // namespace moldau::metadata
