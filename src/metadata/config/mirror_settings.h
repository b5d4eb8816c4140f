// How mirrors are stored in the metadata (docs/internals/mirroring.md). A mirror is the cluster-wide configs
// `moldau.mirror.NAME.*`; each of its topics has the topic configs of MirrorConfig. Only AlterMirror changes either.
// No I/O; usable on any thread.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "metadata/api_error.h"
#include "metadata/config/host_port.h"
#include "metadata/config/topic_config.h"
#include "metadata/image.h"

namespace re2 {
class RE2;
}

namespace moldau::metadata {

inline constexpr std::string_view mirror_prefix = "moldau.mirror.";

// Brokers list this in their registration, like `schedules_feature`. One without it would write to a mirror topic.
inline constexpr std::string_view mirroring_feature = "moldau.mirroring";

// A topic's leader epochs are raised to this far above the source's, once they are less than half of it ahead.
inline constexpr int32_t mirror_epoch_gap = 1000;

// A cluster-wide config: above the leader epochs of all former mirror topics that were deleted. A mirror may bring such
// a topic's id back, and a broker that was away, or the store, must not take the old records for the new ones.
inline constexpr std::string_view unused_mirror_epoch_key = "moldau.mirror.unused-epoch";
[[nodiscard]] int32_t unused_mirror_epoch(const MetadataImage& image);

// Producer ids are allocated from a new, random range of this size when a mirror is created, so that they meet none of
// the source's. Returns the start of the current range.
inline constexpr int64_t producer_id_range = int64_t{1} << 32;
[[nodiscard]] inline int64_t first_current_producer_id(const MetadataImage& image) {
  return std::max<int64_t>(image.next_producer_id, 0) / producer_id_range * producer_id_range;
}

[[nodiscard]] std::string_view name_of(MirrorState state);
[[nodiscard]] MirrorState parse_mirror_state(std::string_view name);  // `none` if unknown

// Selects topics or groups by two regular expressions, each of which must match a whole name.
struct NameFilter {
  std::shared_ptr<const re2::RE2> include;  // null: all
  std::shared_ptr<const re2::RE2> exclude;  // null: none
  [[nodiscard]] bool matches(std::string_view name) const;
};

struct MirrorSettings {
  std::string name;
  ConfigMap raw;  // without the prefix; includes secrets
  MirrorState state = MirrorState::mirroring;
  std::vector<HostPort> bootstrap;
  std::string source_cluster_id;
  NameFilter topics;
  NameFilter groups;
  bool syncs_acls = true;
  int64_t throttle_bytes_per_second = 0;  // for each broker; 0: none
  int16_t replication_factor = -1;
  int64_t sync_interval_ms = 5'000;
  ConfigMap topic_configs;  // for its topics, instead of the source's values

  // The upper half of the ids of the ACLs that the mirror creates, and of topics that have no id at the source.
  [[nodiscard]] int64_t id_prefix() const;
  // Rights on the cluster itself stay each cluster's own business.
  [[nodiscard]] bool selects(const Acl& acl) const;
  [[nodiscard]] bool selects(std::string_view topic) const { return !topic.starts_with("__") && topics.matches(topic); }
};

[[nodiscard]] bool names_one_topic(const Acl& acl);

// Fails with a message that names the key, and never quotes a secret.
[[nodiscard]] result<MirrorSettings, std::string> parse_mirror_settings(std::string name, ConfigMap raw);
// Whether the key says where the source is or how to log in to it.
[[nodiscard]] bool is_connection_setting(std::string_view key);
[[nodiscard]] inline bool is_secret_setting(std::string_view key) {
  return key.starts_with("sasl.") || key.starts_with("ssl.");
}

// The unparsed settings of all mirrors, by name.
[[nodiscard]] std::map<std::string, ConfigMap> mirrors_of(const MetadataImage& image);
[[nodiscard]] bool has_mirrors(const MetadataImage& image);
// The name of a mirror that is not stopped, if there is one.
[[nodiscard]] std::optional<std::string> find_active_mirror(const MetadataImage& image);

[[nodiscard]] MirrorConfig mirror_config(const Config& topic_overrides);
[[nodiscard]] MirrorConfig mirror_config(const MetadataImage& image, std::string_view topic);
// The topics that belong to the mirror, stopped ones included, sorted by name.
[[nodiscard]] std::vector<const Topic*> topics_of_mirror(const MetadataImage& image, std::string_view mirror);

// Whether all replicas are in sync again, and so have truncated.
[[nodiscard]] inline bool is_complete(const MirrorTruncation& truncation, const Topic& topic) {
  const Partition* partition = topic.find(truncation.partition);
  return partition == nullptr ||
         (partition->leader_epoch >= truncation.leader_epoch && partition->isr.size() == partition->replicas.size());
}

// Refuses a config that only AlterMirror may set.
[[nodiscard]] ApiError check_not_mirror_key(std::string_view key);
// Refuses `operation`, as in "be deleted", while the topic is mirrored.
[[nodiscard]] ApiError check_not_mirrored(const MetadataImage& image, std::string_view topic,
                                          std::string_view operation);

}  // namespace moldau::metadata
