// The active controller's state machine (KIP-631), with no I/O. It turns a request into records and a response. Only
// replaying the records changes the metadata, so recovery and normal operation run the same code.
//
// The caller drives the controller on one thread. For each request, the caller invokes handle(), appends the records to
// the metadata log as one batch, replays them at their offset, and sends the response once the batch is committed. A
// response without records needs no commit of its own, but must not overtake earlier responses, because it may reflect
// their uncommitted records.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "controller/broken_links.h"
#include "controller/broker_topics.h"
#include "controller/mutation_quotas.h"
#include "controller/sessions.h"
#include "metadata/config/alter_configs.h"
#include "metadata/config/describe_configs.h"
#include "metadata/image.h"
#include "metadata/loader.h"
#include "metadata/metadata_record.h"
#include "protocol/messages/allocate_producer_ids_request.h"
#include "protocol/messages/allocate_producer_ids_response.h"
#include "protocol/messages/alter_client_quotas_request.h"
#include "protocol/messages/alter_client_quotas_response.h"
#include "protocol/messages/alter_configs_request.h"
#include "protocol/messages/alter_configs_response.h"
#include "protocol/messages/alter_mirror_request.h"
#include "protocol/messages/alter_mirror_response.h"
#include "protocol/messages/alter_partition_reassignments_request.h"
#include "protocol/messages/alter_partition_reassignments_response.h"
#include "protocol/messages/alter_partition_request.h"
#include "protocol/messages/alter_partition_response.h"
#include "protocol/messages/alter_user_scram_credentials_request.h"
#include "protocol/messages/alter_user_scram_credentials_response.h"
#include "protocol/messages/assign_replicas_to_dirs_request.h"
#include "protocol/messages/assign_replicas_to_dirs_response.h"
#include "protocol/messages/broker_heartbeat_request.h"
#include "protocol/messages/broker_heartbeat_response.h"
#include "protocol/messages/broker_registration_request.h"
#include "protocol/messages/broker_registration_response.h"
#include "protocol/messages/controller_registration_request.h"
#include "protocol/messages/controller_registration_response.h"
#include "protocol/messages/create_acls_request.h"
#include "protocol/messages/create_acls_response.h"
#include "protocol/messages/create_partitions_request.h"
#include "protocol/messages/create_partitions_response.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/delete_acls_request.h"
#include "protocol/messages/delete_acls_response.h"
#include "protocol/messages/delete_topics_request.h"
#include "protocol/messages/delete_topics_response.h"
#include "protocol/messages/elect_leaders_request.h"
#include "protocol/messages/elect_leaders_response.h"
#include "protocol/messages/incremental_alter_configs_request.h"
#include "protocol/messages/incremental_alter_configs_response.h"
#include "protocol/messages/unregister_broker_request.h"
#include "protocol/messages/unregister_broker_response.h"
#include "protocol/messages/unregister_controller_request.h"
#include "protocol/messages/unregister_controller_response.h"
#include "protocol/messages/update_features_request.h"
#include "protocol/messages/update_features_response.h"

namespace moldau::controller {

template <class Response>
struct ControllerResult {
  metadata::MetadataRecords records;  // one atomic batch; empty if nothing changes
  Response response;
};

// The context of a request.
struct RequestContext {
  int16_t version = 0;    // API version
  int64_t now_ms = 0;     // monotonic; used for broker sessions
  Offset next_offset{0};  // the offset of the next record in the metadata log
  // The metadata offset that this process's shards have applied. For the local broker of a combined node, this offset
  // is used instead of the offset in the broker's heartbeats.
  Offset local_applied_offset{INT64_MAX};
  const Requester* requester = nullptr;  // the client to charge quotas to; null for requests from nodes
  std::optional<std::string> kraft_upgrade_error = std::nullopt;  // why kraft.version cannot be upgraded now
};

// A broker that sends heartbeats but is partitioned from some of its peers.
struct IsolatedBroker {
  int32_t id = -1;
  std::vector<int32_t> peers;
  bool is_fenced = false;  // false if fencing it would make a partition unavailable
  friend bool operator==(const IsolatedBroker&, const IsolatedBroker&) = default;
};

struct ControllerOptions {
  int32_t node_id = 1;
  bool is_broker = true;  // true in combined mode (process.roles=broker,controller)
  std::string cluster_id;
  int32_t default_num_partitions = 1;
  int16_t default_replication_factor = 1;  // -1: use default_replication_factor()
  bool delete_topic_enable = true;
  int32_t default_min_insync_replicas = 1;              // from the static configuration
  bool default_unclean_leader_election_enable = false;  // from the static configuration
  int64_t broker_session_timeout_ms = 9000;
  // How often the caller should run elect_preferred_leaders() and elect_unclean_leaders(), respectively; 0: never.
  int64_t leader_balance_interval_ms = 300'000;
  int64_t unclean_election_interval_ms = 300'000;
  quotas::QuotaWindow mutation_quota_window;                      // controller.quota.window.*
  metadata::ConfigContext config;                                 // `static_config` must outlive the controller
  std::function<Uuid()> random_uuid;                              // must never return a reserved id
  std::function<uint64_t()> random = [] { return uint64_t{0}; };  // picks the starting points for replica placement
  // Like topicsInUse of a heartbeat, from this node's broker. A controller that has just taken over has no heartbeats
  // yet.
  std::function<std::vector<Uuid>()> local_topics_in_use = [] { return std::vector<Uuid>(); };
};

inline constexpr size_t max_topics_in_use = 1000;

// The maximum number of records for one request (Kafka's MAX_RECORDS_PER_USER_OP).
inline constexpr size_t max_records_per_request = 10'000;

class Controller {
 public:
  // `initial_image` is the image of the newest metadata snapshot, or an empty image if there is no snapshot.
  Controller(ControllerOptions options, metadata::MetadataImagePtr initial_image);

  // Applies a batch of metadata records. Call it for every record of the metadata log exactly once, in order, including
  // records that this controller wrote. See MetadataLoader.
  [[nodiscard]] result<std::optional<metadata::PublishedMetadata>, std::string> replay(
      std::span<const metadata::MetadataRecord> records, Offset first_offset, LeaderEpoch epoch, int64_t timestamp_ms);
  void set_kraft_version(int16_t level) { loader_.set_kraft_version(level); }
  [[nodiscard]] const metadata::MetadataImagePtr& image() const { return loader_.image(); }
  [[nodiscard]] metadata::MetadataLoader& loader() { return loader_; }

  // Returns the records to append when this controller becomes active, before the first request. For an empty log,
  // these are the bootstrap records (from bootstrap.checkpoint) in one transaction; otherwise, an
  // AbortTransactionRecord if a metadata transaction (KIP-868) is unfinished. Starts a session for every unfenced
  // broker at `now_ms` (monotonic). A new cluster of three or more combined nodes gets min.insync.replicas=2, unless
  // that config is set explicitly.
  [[nodiscard]] metadata::MetadataRecords activate(const metadata::MetadataRecords& bootstrap, int64_t now_ms,
                                                   size_t voters = 1);

  // Requests from clients. The caller has already authorized them.
  [[nodiscard]] ControllerResult<protocol::CreateTopicsResponse> handle(const protocol::CreateTopicsRequest&,
                                                                        const RequestContext&);
  [[nodiscard]] ControllerResult<protocol::DeleteTopicsResponse> handle(const protocol::DeleteTopicsRequest&,
                                                                        const RequestContext&);
  [[nodiscard]] ControllerResult<protocol::CreatePartitionsResponse> handle(const protocol::CreatePartitionsRequest&,
                                                                            const RequestContext&);
  // For AlterConfigs and IncrementalAlterConfigs, the node that received the request has already validated changes to
  // its own configs and applied log level changes.
  [[nodiscard]] metadata::AlterConfigsResult<protocol::AlterConfigsResponse> handle(
      const protocol::AlterConfigsRequest&, const RequestContext&);
  [[nodiscard]] metadata::AlterConfigsResult<protocol::IncrementalAlterConfigsResponse> handle(
      const protocol::IncrementalAlterConfigsRequest&, const RequestContext&);
  [[nodiscard]] ControllerResult<protocol::UpdateFeaturesResponse> handle(const protocol::UpdateFeaturesRequest&,
                                                                          const RequestContext&);
  [[nodiscard]] ControllerResult<protocol::AlterClientQuotasResponse> handle(const protocol::AlterClientQuotasRequest&,
                                                                             const RequestContext&);
  [[nodiscard]] ControllerResult<protocol::ElectLeadersResponse> handle(const protocol::ElectLeadersRequest&,
                                                                        const RequestContext&);
  [[nodiscard]] ControllerResult<protocol::AlterPartitionReassignmentsResponse> handle(
      const protocol::AlterPartitionReassignmentsRequest&, const RequestContext&);
  [[nodiscard]] ControllerResult<protocol::CreateAclsResponse> handle(const protocol::CreateAclsRequest&,
                                                                      const RequestContext&);
  [[nodiscard]] ControllerResult<protocol::DeleteAclsResponse> handle(const protocol::DeleteAclsRequest&,
                                                                      const RequestContext&);
  [[nodiscard]] ControllerResult<protocol::UnregisterBrokerResponse> handle(const protocol::UnregisterBrokerRequest&,
                                                                            const RequestContext&);
  [[nodiscard]] ControllerResult<protocol::UnregisterControllerResponse> handle(
      const protocol::UnregisterControllerRequest&, const RequestContext&);
  [[nodiscard]] ControllerResult<protocol::AlterUserScramCredentialsResponse> handle(
      const protocol::AlterUserScramCredentialsRequest&, const RequestContext&);
  [[nodiscard]] ControllerResult<protocol::AlterMirrorResponse> handle(const protocol::AlterMirrorRequest&,
                                                                       const RequestContext&);

  // Requests from brokers. The broker of a combined node also sends these requests to the local controller: the broker
  // registers at startup, sends heartbeats until it is unfenced, and on shutdown sends heartbeats with want_shut_down
  // until the controller allows it to stop.
  [[nodiscard]] ControllerResult<protocol::BrokerRegistrationResponse> handle(
      const protocol::BrokerRegistrationRequest&, const RequestContext&);
  [[nodiscard]] ControllerResult<protocol::BrokerHeartbeatResponse> handle(const protocol::BrokerHeartbeatRequest&,
                                                                           const RequestContext&);
  [[nodiscard]] ControllerResult<protocol::AlterPartitionResponse> handle(const protocol::AlterPartitionRequest&,
                                                                          const RequestContext&);
  [[nodiscard]] ControllerResult<protocol::AssignReplicasToDirsResponse> handle(
      const protocol::AssignReplicasToDirsRequest&, const RequestContext&);
  [[nodiscard]] ControllerResult<protocol::AllocateProducerIdsResponse> handle(
      const protocol::AllocateProducerIdsRequest&, const RequestContext&);
  [[nodiscard]] ControllerResult<protocol::ControllerRegistrationResponse> handle(
      const protocol::ControllerRegistrationRequest&, const RequestContext&);

  // Report a broker failure before the session timeout expires: the broker closed its connection, or its process
  // exited.
  void on_broker_disconnected(int32_t id) { sessions_.mark_disconnected(id); }
  void on_broker_exited(int32_t id);
  // Fences one broker whose session has expired, and returns its id. Call several times per session timeout, and again
  // immediately after each fencing. Fencing one broker at a time lets each election see the previous fencings.
  [[nodiscard]] ControllerResult<std::optional<int32_t>> fence_one_expired_broker(int64_t now_ms);
  // Returns the broker with the most broken links (see broken_links.h), and fences that broker unless fencing would
  // make a partition unavailable. Call several times per session timeout.
  [[nodiscard]] ControllerResult<std::optional<IsolatedBroker>> fence_one_isolated_broker(int64_t now_ms);
  // Moves leadership back to preferred replicas that are in the ISR.
  [[nodiscard]] metadata::MetadataRecords elect_preferred_leaders() const;
  // Elects any live replica of a leaderless partition, if the topic allows unclean leader election.
  [[nodiscard]] metadata::MetadataRecords elect_unclean_leaders() const;
  // Continues a fencing or unfencing of which only some batches were committed. Call it until it returns nothing.
  [[nodiscard]] metadata::MetadataRecords elect_missing_leaders() const;

 private:
  [[nodiscard]] std::set<Uuid> topics_in_use() const;
  void add_fencing_records(const metadata::Broker& broker, metadata::MetadataRecords& records) const;
  void add_unfencing_records(const metadata::Broker& broker, metadata::MetadataRecords& records) const;
  void add_controlled_shutdown_records(const metadata::Broker& broker, metadata::MetadataRecords& records) const;
  void add_offline_directory_records(const metadata::Broker& broker, const std::vector<Uuid>& offline,
                                     metadata::MetadataRecords& records) const;
  [[nodiscard]] bool can_shut_down(const metadata::Broker& broker, const RequestContext& context);
  [[nodiscard]] bool can_fence_safely(int32_t broker, const std::vector<int32_t>& peers) const;
  // For a broker that was fenced because it is isolated, returns the peers that it still cannot reach. Empty once the
  // broker may be unfenced.
  [[nodiscard]] std::vector<int32_t> peers_blocking_unfence(const metadata::Broker& broker, int64_t now_ms);
  // Returns the controller mutation quota (KIP-599) for a request. `strict_since` is the first API version that
  // supports THROTTLING_QUOTA_EXCEEDED.
  [[nodiscard]] MutationQuota mutation_quota(const RequestContext& context, int16_t strict_since) {
    return mutation_quotas_.quota_for(context.requester, image()->client_quotas, context.now_ms,
                                      context.version >= strict_since);
  }

  ControllerOptions options_;
  metadata::MetadataLoader loader_;
  BrokerTopics broker_topics_;
  BrokerSessions sessions_;
  std::map<int32_t, std::vector<Uuid>> topics_in_use_;  // by broker, from its last heartbeat
  BrokenLinks broken_links_{options_.broker_session_timeout_ms / 2};
  std::map<int32_t, int64_t> isolated_epochs_;  // epochs of brokers that stay fenced while they have broken links
  MutationQuotas mutation_quotas_;
  // Offset of each broker's latest fencing record, if this controller replayed it.
  std::map<int32_t, Offset> fencing_offsets_;
};

}  // namespace moldau::controller
