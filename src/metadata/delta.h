// Builds the next metadata image: applies records one by one and collects the changes, for components that must react
// to those changes (create a log, resign leadership, apply a config).
//
// Metadata changes only through replay, on both controllers and brokers. A record that is inconsistent with the image
// (a partition of an unknown topic) is an error: the log is corrupt or was misinterpreted, and continuing would spread
// the corruption. Not thread-safe.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "metadata/image.h"
#include "metadata/metadata_record.h"

namespace moldau::metadata {

struct MetadataChanges {
  struct TopicChange {
    bool is_new = false;
    std::set<int32_t> partitions;  // created or changed; for a new topic, all partitions
  };
  std::map<Uuid, TopicChange> topics;    // created or changed topics, by topic ID
  std::vector<TopicPtr> deleted_topics;  // from the old image
  std::set<int32_t> brokers;             // registered, changed or unregistered
  std::set<ConfigResource> configs;      // resources whose configs changed, including deleted topics
  bool features = false;
  bool controllers = false;
  bool client_quotas = false;
  bool producer_ids = false;
  bool acls = false;
  bool scram_credentials = false;
  bool delegation_tokens = false;

  [[nodiscard]] bool empty() const {
    return topics.empty() && deleted_topics.empty() && brokers.empty() && configs.empty() && !features &&
           !controllers && !client_quotas && !producer_ids && !acls && !scram_credentials && !delegation_tokens;
  }
};

class MetadataDelta {
 public:
  explicit MetadataDelta(MetadataImagePtr base);

  // Applies a record, except transaction markers, which MetadataLoader handles. Do not use the delta after an error.
  [[nodiscard]] result<void, std::string> apply(const MetadataRecord& record);

  [[nodiscard]] const MetadataChanges& changes() const { return changes_; }
  [[nodiscard]] MetadataChanges take_changes() { return std::move(changes_); }
  // Returns the image with all records applied. The parameters describe the last record. No record may follow.
  [[nodiscard]] MetadataImagePtr finish(Offset last_offset, LeaderEpoch epoch, int64_t timestamp_ms);

 private:
  using ReplayResult = result<void, std::string>;
  ReplayResult replay(const protocol::RegisterBrokerRecord&);
  ReplayResult replay(const protocol::UnregisterBrokerRecord&);
  ReplayResult replay(const protocol::TopicRecord&);
  ReplayResult replay(const protocol::PartitionRecord&);
  ReplayResult replay(const protocol::ConfigRecord&);
  ReplayResult replay(const protocol::PartitionChangeRecord&);
  ReplayResult replay(const protocol::FenceBrokerRecord&);
  ReplayResult replay(const protocol::UnfenceBrokerRecord&);
  ReplayResult replay(const protocol::RemoveTopicRecord&);
  ReplayResult replay(const protocol::DelegationTokenRecord&);
  ReplayResult replay(const protocol::UserScramCredentialRecord&);
  ReplayResult replay(const protocol::FeatureLevelRecord&);
  ReplayResult replay(const protocol::ClientQuotaRecord&);
  ReplayResult replay(const protocol::ProducerIdsRecord&);
  ReplayResult replay(const protocol::BrokerRegistrationChangeRecord&);
  ReplayResult replay(const protocol::AccessControlEntryRecord&);
  ReplayResult replay(const protocol::RemoveAccessControlEntryRecord&);
  ReplayResult replay(const protocol::NoOpRecord&);
  ReplayResult replay(const protocol::ZkMigrationStateRecord&);
  ReplayResult replay(const protocol::RemoveUserScramCredentialRecord&);
  ReplayResult replay(const protocol::BeginTransactionRecord&);
  ReplayResult replay(const protocol::EndTransactionRecord&);
  ReplayResult replay(const protocol::AbortTransactionRecord&);
  ReplayResult replay(const protocol::RemoveDelegationTokenRecord&);
  ReplayResult replay(const protocol::RegisterControllerRecord&);
  ReplayResult replay(const protocol::ClearElrRecord&);
  ReplayResult replay(const protocol::UnregisterControllerRecord&);

  // Marks the partition as changed, and returns this delta's own copy of the topic.
  Topic& mutable_topic(const Topic& topic, int32_t partition);
  void clear_elr(TopicPtr topic);
  ReplayResult change_broker(int32_t id, int64_t epoch, const std::function<void(Broker&)>& change);

  MetadataImagePtr base_;  // null after finish()
  MetadataImage image_;
  MetadataChanges changes_;
};

// Applies a PartitionChangeRecord to a partition.
[[nodiscard]] Partition with_change(Partition partition, const protocol::PartitionChangeRecord& change);

}  // namespace moldau::metadata
