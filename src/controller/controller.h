// The active controller, without I/O. It turns a request into records and a response; only replaying the records
// changes its state, so recovery and normal operation run the same code.
//
// The owner drives it on one thread. For each request it calls handle(), appends the records to the metadata log as one
// batch, replays them at their offset, and sends the response once the batch is committed. It may send a response
// without records at once, but never before the responses to earlier requests.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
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
struct Answer {
  metadata::MetadataRecords records;  // one atomic batch; empty if nothing changes
  Response response;
};

// The context of a request.
struct RequestContext {
  int16_t version = 0;    // of the API
  int64_t now_ms = 0;     // monotonic; measures broker sessions
  Offset next_offset{0};  // the offset of the next record in the metadata log
  // What the shards of this process have applied. If it is a broker too, this counts instead of its heartbeats.
  Offset applied_here{INT64_MAX};
  const Requester* requester = nullptr;  // the client whose quotas count; null: a node asks
  std::optional<std::string> obstacle_to_kraft_upgrade = std::nullopt;  // why kraft.version cannot be raised now
};

// A broker that sends heartbeats, but has no working connection with some others.
struct CutOffBroker {
  int32_t id = -1;
  std::vector<int32_t> peers;
  bool is_fenced = false;  // false: some partitions would stop without it
  friend bool operator==(const CutOffBroker&, const CutOffBroker&) = default;
};

struct ControllerOptions {
  int32_t node_id = 1;
  bool is_broker = true;  // the node is a broker too
  std::string cluster_id;
  int32_t default_num_partitions = 1;
  int16_t default_replication_factor = 1;  // -1: as default_replication_factor() says
  bool delete_topic_enable = true;
  int32_t default_min_insync_replicas = 1;              // from the static configuration
  bool default_unclean_leader_election_enable = false;  // likewise
  int64_t broker_session_timeout_ms = 9000;
  // How often the owner calls elect_preferred_leaders() and elect_unclean_leaders(); 0: never.
  int64_t leader_balance_interval_ms = 300'000;
  int64_t unclean_election_interval_ms = 300'000;
  quotas::Window mutation_quota_window;                           // controller.quota.window.*
  metadata::ConfigContext config;                                 // `fixed` must outlive the controller
  std::function<Uuid()> random_uuid;                              // never a reserved id
  std::function<uint64_t()> random = [] { return uint64_t{0}; };  // chooses where the placement of replicas starts
};

// The maximum number of records for one request (Kafka's MAX_RECORDS_PER_USER_OP).
inline constexpr size_t max_records_per_request = 10'000;

class Controller {
 public:
  // `start` is the image of the newest snapshot, or an empty one.
  Controller(ControllerOptions options, metadata::MetadataImagePtr start);

  // Must see every record of the log once, in order, including those that this controller wrote. See MetadataLoader.
  [[nodiscard]] result<std::optional<metadata::PublishedMetadata>, std::string> replay(
      std::span<const metadata::MetadataRecord> records, Offset first_offset, LeaderEpoch epoch, int64_t timestamp_ms);
  void set_kraft_version(int16_t level) { loader_.set_kraft_version(level); }
  [[nodiscard]] const metadata::MetadataImagePtr& image() const { return loader_.image(); }
  [[nodiscard]] metadata::MetadataLoader& loader() { return loader_; }

  // Returns the records to append when this controller becomes active, before the first request. For an empty log,
  // these are the bootstrap records (from bootstrap.checkpoint) in one transaction; otherwise, the abort of an
  // unfinished transaction, if any. The sessions of all unfenced brokers begin now (`now_ms` is monotonic). A new
  // cluster of three equal nodes or more starts with min.insync.replicas=2, unless the configuration has another value.
  [[nodiscard]] metadata::MetadataRecords activate(const metadata::MetadataRecords& bootstrap, int64_t now_ms,
                                                   size_t voters = 1);

  // Requests from clients. The caller has already checked access.
  [[nodiscard]] Answer<protocol::CreateTopicsResponse> handle(const protocol::CreateTopicsRequest&,
                                                              const RequestContext&);
  [[nodiscard]] Answer<protocol::DeleteTopicsResponse> handle(const protocol::DeleteTopicsRequest&,
                                                              const RequestContext&);
  [[nodiscard]] Answer<protocol::CreatePartitionsResponse> handle(const protocol::CreatePartitionsRequest&,
                                                                  const RequestContext&);
  // The node that got these two from the client has checked its own settings, and has applied log levels.
  [[nodiscard]] metadata::AlteredConfigs<protocol::AlterConfigsResponse> handle(const protocol::AlterConfigsRequest&,
                                                                                const RequestContext&);
  [[nodiscard]] metadata::AlteredConfigs<protocol::IncrementalAlterConfigsResponse> handle(
      const protocol::IncrementalAlterConfigsRequest&, const RequestContext&);
  [[nodiscard]] Answer<protocol::UpdateFeaturesResponse> handle(const protocol::UpdateFeaturesRequest&,
                                                                const RequestContext&);
  [[nodiscard]] Answer<protocol::AlterClientQuotasResponse> handle(const protocol::AlterClientQuotasRequest&,
                                                                   const RequestContext&);
  [[nodiscard]] Answer<protocol::ElectLeadersResponse> handle(const protocol::ElectLeadersRequest&,
                                                              const RequestContext&);
  [[nodiscard]] Answer<protocol::AlterPartitionReassignmentsResponse> handle(
      const protocol::AlterPartitionReassignmentsRequest&, const RequestContext&);
  [[nodiscard]] Answer<protocol::CreateAclsResponse> handle(const protocol::CreateAclsRequest&, const RequestContext&);
  [[nodiscard]] Answer<protocol::DeleteAclsResponse> handle(const protocol::DeleteAclsRequest&, const RequestContext&);
  [[nodiscard]] Answer<protocol::UnregisterBrokerResponse> handle(const protocol::UnregisterBrokerRequest&,
                                                                  const RequestContext&);
  [[nodiscard]] Answer<protocol::UnregisterControllerResponse> handle(const protocol::UnregisterControllerRequest&,
                                                                      const RequestContext&);
  [[nodiscard]] Answer<protocol::AlterUserScramCredentialsResponse> handle(
      const protocol::AlterUserScramCredentialsRequest&, const RequestContext&);

  // Requests from brokers. A combined node also sends them to its own controller: it registers at startup, sends
  // heartbeats until it is unfenced, and on shutdown sends heartbeats with want_shut_down until it may stop.
  [[nodiscard]] Answer<protocol::BrokerRegistrationResponse> handle(const protocol::BrokerRegistrationRequest&,
                                                                    const RequestContext&);
  [[nodiscard]] Answer<protocol::BrokerHeartbeatResponse> handle(const protocol::BrokerHeartbeatRequest&,
                                                                 const RequestContext&);
  [[nodiscard]] Answer<protocol::AlterPartitionResponse> handle(const protocol::AlterPartitionRequest&,
                                                                const RequestContext&);
  [[nodiscard]] Answer<protocol::AssignReplicasToDirsResponse> handle(const protocol::AssignReplicasToDirsRequest&,
                                                                      const RequestContext&);
  [[nodiscard]] Answer<protocol::AllocateProducerIdsResponse> handle(const protocol::AllocateProducerIdsRequest&,
                                                                     const RequestContext&);
  [[nodiscard]] Answer<protocol::ControllerRegistrationResponse> handle(const protocol::ControllerRegistrationRequest&,
                                                                        const RequestContext&);

  // What the owner sees of the brokers' processes, sooner than by their silence.
  void lose_broker(int32_t id) { sessions_.lose(id); }
  void end_broker(int32_t id);
  // Fences one broker whose session has ended, and names it. Call it several times per session timeout, and again at
  // once after it has fenced a broker, so that each election knows of the fenced brokers before it.
  [[nodiscard]] Answer<std::optional<int32_t>> fence_a_silent_broker(int64_t now_ms);
  // Names the broker with the most broken links to others, and fences it if no partition needs it. Call it several
  // times per session timeout.
  [[nodiscard]] Answer<std::optional<CutOffBroker>> fence_a_cut_off_broker(int64_t now_ms);
  // Gives leaderships back to the preferred replicas that are in sync.
  [[nodiscard]] metadata::MetadataRecords elect_preferred_leaders() const;
  // Elects any live replica where there is no other choice and the topic permits it.
  [[nodiscard]] metadata::MetadataRecords elect_unclean_leaders() const;

 private:
  void add_fencing(const metadata::Broker& broker, metadata::MetadataRecords& records) const;
  void add_unfencing(const metadata::Broker& broker, metadata::MetadataRecords& records) const;
  void add_controlled_shutdown(const metadata::Broker& broker, metadata::MetadataRecords& records) const;
  void add_offline_directories(const metadata::Broker& broker, const std::vector<Uuid>& offline,
                               metadata::MetadataRecords& records) const;
  [[nodiscard]] bool may_stop(const metadata::Broker& broker, const RequestContext& context);
  [[nodiscard]] bool can_spare(int32_t broker, const std::vector<int32_t>& peers) const;
  // Empty once a broker that was fenced for its broken links may return.
  [[nodiscard]] std::vector<int32_t> peers_that_keep_fenced(const metadata::Broker& broker, int64_t now_ms);
  // `strict_since`: the first version of the API whose clients know THROTTLING_QUOTA_EXCEEDED.
  [[nodiscard]] MutationQuota mutation_quota(const RequestContext& context, int16_t strict_since) {
    return mutation_quotas_.of(context.requester, image()->client_quotas, context.now_ms,
                               context.version >= strict_since);
  }

  ControllerOptions options_;
  metadata::MetadataLoader loader_;
  BrokerTopics broker_topics_;
  Sessions sessions_;
  BrokenLinks broken_links_{options_.broker_session_timeout_ms / 2};
  std::map<int32_t, int64_t> cut_off_epochs_;  // of the brokers that stay fenced while they have broken links
  MutationQuotas mutation_quotas_;
  std::map<int32_t, Offset> fenced_at_;  // the record that fenced a broker last, if this controller has replayed it
};

}  // namespace moldau::controller
