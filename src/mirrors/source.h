// Source: a client of a mirror's source cluster. Nothing that uses it writes to that cluster.
//
// Each task that talks to the source has its own, on its shard, and calls close() before destroying it.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "client/cluster.h"
#include "metadata/config/mirror_settings.h"
#include "replicas/io_throttle.h"

namespace moldau::mirrors {

using client::client_result;
using runtime::task;

// For so long after a stop, records, partitions and topics that still appear at the source are reported.
inline constexpr int64_t late_records_watch_ms = 86'400'000;
// How often a mirror that is paused or stopped looks at the source.
inline constexpr int64_t idle_interval_ms = 30'000;

// A mirror with one set of settings, as all shards share it.
struct Mirror {
  metadata::MirrorSettings settings;
  mutable replicas::IoThrottle throttle;
};
using MirrorPtr = std::shared_ptr<const Mirror>;

struct SourceTopic {
  std::shared_ptr<const client::TopicMetadata> metadata;  // null after an error
  protocol::ErrorCode error = protocol::ErrorCode::none;
  bool may_read = true;  // only known if all topics were listed

  [[nodiscard]] int32_t highest_leader_epoch() const;
};
using SourceTopics = std::map<std::string, SourceTopic>;

// Whether our topic with this id can be a copy of the source's.
[[nodiscard]] bool is_same_topic(const metadata::MirrorSettings& mirror, const Uuid& own_id, const Uuid& source_id);
// Fails if the responding cluster is not the one that the mirror was created for.
[[nodiscard]] client_result<> check_cluster_id(const metadata::MirrorSettings& mirror,
                                               const protocol::MetadataResponse& response);
// One line, for a state or a log.
[[nodiscard]] std::string reason_of(const client::Error& error);

class Source {
 public:
  explicit Source(runtime::Environment& environment) : environment_(environment) {}

  // Loads the mirror's certificates and login, unless that is done. The other functions need its success.
  [[nodiscard]] task<client_result<>> use(MirrorPtr mirror);
  // The current metadata of these topics, or of all that the login may describe. Also checks the cluster's id.
  [[nodiscard]] task<client_result<SourceTopics>> topics(std::optional<std::vector<std::string>> names);

  [[nodiscard]] client::Cluster& cluster() { return *cluster_; }
  // As of the last call of topics().
  [[nodiscard]] const std::map<int32_t, runtime::Address>& brokers() const { return brokers_; }
  [[nodiscard]] const std::string& cluster_id() const { return cluster_id_; }

  // Makes the pending calls, and all later ones, fail.
  void cancel();
  [[nodiscard]] task<void> close();

 private:
  [[nodiscard]] task<client_result<>> add_topics(std::optional<std::span<const std::string>> names, SourceTopics& into);

  runtime::Environment& environment_;
  MirrorPtr mirror_;
  client::SecurityPtr security_;
  std::optional<client::Cluster> cluster_;
  std::map<int32_t, runtime::Address> brokers_;
  std::string cluster_id_;
  bool is_misdirected_ = false;  // `cluster_` has learned the brokers of another cluster
  bool is_cancelled_ = false;
};

}  // namespace moldau::mirrors
