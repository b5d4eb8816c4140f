// Round: the coordinator's side of one round. It takes a consistent cut of all partitions, has their leaders copy what
// the store lacks, and yields the table of the next point. Used on shard 0. docs/internals/backup.md has the argument.
#pragma once

#include "tiers/backup/participant.h"
#include "tiers/bucket/stored_points.h"

namespace moldau::tiers {

struct RoundServices {
  Context& context;
  MetadataTopic& metadata;
  Participant& participant;  // this broker's
  replicas::PeerConnections& peers;
};

struct RoundInput {
  const LoadedPoint& previous;  // empty before the first point
  PointName name;               // of the new point, as far as it is known
  CopyRules rules;
  bool rewrites_all = false;
  bool is_last_broker = false;  // nobody can replace a leader, and no controller may be left to say so
};

struct RoundOutput {
  int64_t time_ms = 0;
  metadata::MetadataImagePtr image;
  Table table;
  std::vector<Lack> lacks;
  size_t deferred_count = 0;          // the lacks for which a later round will have time and memory
  std::vector<std::string> diverged;  // the partitions whose log contradicts the previous point
};

class Round {
 public:
  Round(RoundServices services, RoundInput input)
      : services_(services), context_(services.context), input_(std::move(input)) {}

  [[nodiscard]] runtime::task<log_result<RoundOutput>> run();
  // Tells the brokers that the round is over, and about the newest complete point. Call once after run().
  [[nodiscard]] runtime::task<void> end(int64_t complete_point_ms);

 private:
  // A partition whose leader has reported no cut, mostly because it sleeps.
  struct Uncut {
    const metadata::Topic* topic = nullptr;
    const metadata::Partition* partition = nullptr;
    bool is_compacted = false;
  };
  struct Member {
    protocol::BackupRoundResponse response;         // to the last step
    std::string failure;                            // why it has dropped out
    std::map<int32_t, int32_t> coordinator_epochs;  // by partition of __transaction_state
    std::map<PartitionId, PartitionCut> cuts;
    bool can_compare = false;
    std::vector<Uncut> uncut;  // for the next comparison
    std::vector<CopyOrder> orders;

    void take_cuts();  // from `response`
  };
  struct Planned {
    const metadata::Topic* topic = nullptr;
    int32_t leader = -1;
    const PartitionCut* cut = nullptr;
    PartitionBackup kept;
    bool seeks_batch = false;  // the log has diverged unless it has that batch
  };

  runtime::task<void> send(int32_t broker, RoundStep step, protocol::BackupRoundRequest request);
  runtime::task<void> send_to_all(RoundStep step, protocol::BackupRoundRequest request = {});
  runtime::task<log_result<>> take_cut(int32_t hold_ms);
  runtime::task<log_result<>> confirm_metadata(int64_t since_us);
  runtime::task<void> plan();
  runtime::task<void> compare_on(int32_t broker);
  void check_transaction_coordinators();
  void plan_partition(const metadata::Topic& topic, const metadata::Partition& partition);
  // The partition's leader, if it has taken part until now; otherwise why not.
  [[nodiscard]] result<Member*, std::string> leader_of(const metadata::Partition& partition);
  runtime::task<void> copy_on(int32_t broker);
  runtime::task<void> apply_copies();
  void store(const PartitionId& id, const PartitionCut& cut, PartitionBackup backup);
  void keep_previous(const PartitionId& id);
  // The partition stays as it was in the previous point.
  void add_lack(const metadata::Topic& topic, int32_t index, std::string reason);

  RoundServices services_;
  Context& context_;
  RoundInput input_;
  int64_t id_ = 0;
  std::map<int32_t, Member> members_;
  std::map<PartitionId, Planned> planned_;  // those with an order
  size_t rewrite_count_ = 0;                // of the logs that were to be woken only for that
  RoundOutput output_;
};

}  // namespace moldau::tiers
