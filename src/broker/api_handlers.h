// The APIs that this node serves as a broker and as a controller. Each API has a handler in handlers/, either in its
// own file or grouped with related APIs, plus one declaration here and one table entry in api_handlers.cc.
#pragma once

#include "broker/request.h"
#include "protocol/api_table.h"
#include "protocol/version_range.h"
#include "runtime/task.h"
#include "security/gate.h"

namespace moldau::broker {

using protocol::ApiKey;
using security::Gate;

// Creates the request's authorization gate (security/gate.h), and passes the request and the gate to the API's handler.
using Handler = runtime::task<Reply> (*)(RequestContext&);

struct ApiHandler {
  Handler handle = nullptr;         // null if the API is not served
  protocol::VersionRange versions;  // served versions; for Produce, ApiVersions also advertises older versions
  const char* name = nullptr;
};

// Looks up the handler for an API key, which may be invalid. The result's `handle` is null if listeners with this role
// do not serve the API.
[[nodiscard]] const ApiHandler& find_handler(int16_t api_key, ListenerRole role);
// The versions that ApiVersions advertises; empty if the listener does not serve the API.
[[nodiscard]] const protocol::VersionRange& advertised_versions(const protocol::ApiInfo& api, ListenerRole role);

// Each handler receives the authorization gate for its API. A handler that omits authorization fails to compile,
// because its `gate` parameter is unused. Handlers of APIs that Kafka does not authorize either leave the parameter
// unnamed or mark the gate as open.
runtime::task<Reply> handle_add_offsets_to_txn(RequestContext& context, Gate<ApiKey::add_offsets_to_txn> gate);
runtime::task<Reply> handle_add_partitions_to_txn(RequestContext& context, Gate<ApiKey::add_partitions_to_txn> gate);
runtime::task<Reply> handle_add_raft_voter(RequestContext& context, Gate<ApiKey::add_raft_voter> gate);
runtime::task<Reply> handle_allocate_producer_ids(RequestContext& context, Gate<ApiKey::allocate_producer_ids> gate);
runtime::task<Reply> handle_alter_client_quotas(RequestContext& context, Gate<ApiKey::alter_client_quotas> gate);
runtime::task<Reply> handle_alter_configs(RequestContext& context, Gate<ApiKey::alter_configs> gate);
runtime::task<Reply> handle_alter_partition(RequestContext& context, Gate<ApiKey::alter_partition> gate);
runtime::task<Reply> handle_alter_partition_reassignments(RequestContext& context,
                                                          Gate<ApiKey::alter_partition_reassignments> gate);
runtime::task<Reply> handle_alter_replica_log_dirs(RequestContext& context, Gate<ApiKey::alter_replica_log_dirs> gate);
runtime::task<Reply> handle_alter_share_group_offsets(RequestContext& context,
                                                      Gate<ApiKey::alter_share_group_offsets> gate);
runtime::task<Reply> handle_alter_user_scram_credentials(RequestContext& context,
                                                         Gate<ApiKey::alter_user_scram_credentials> gate);
runtime::task<Reply> handle_api_versions(RequestContext& context, Gate<ApiKey::api_versions> gate);
runtime::task<Reply> handle_assign_replicas_to_dirs(RequestContext& context,
                                                    Gate<ApiKey::assign_replicas_to_dirs> gate);
runtime::task<Reply> handle_backup_round(RequestContext& context, Gate<ApiKey::backup_round> gate);
runtime::task<Reply> handle_begin_quorum_epoch(RequestContext& context, Gate<ApiKey::begin_quorum_epoch> gate);
runtime::task<Reply> handle_broker_heartbeat(RequestContext& context, Gate<ApiKey::broker_heartbeat> gate);
runtime::task<Reply> handle_broker_registration(RequestContext& context, Gate<ApiKey::broker_registration> gate);
runtime::task<Reply> handle_consumer_group_describe(RequestContext& context,
                                                    Gate<ApiKey::consumer_group_describe> gate);
runtime::task<Reply> handle_consumer_group_heartbeat(RequestContext& context,
                                                     Gate<ApiKey::consumer_group_heartbeat> gate);
runtime::task<Reply> handle_controller_registration(RequestContext& context,
                                                    Gate<ApiKey::controller_registration> gate);
runtime::task<Reply> handle_create_acls(RequestContext& context, Gate<ApiKey::create_acls> gate);
runtime::task<Reply> handle_create_delegation_token(RequestContext& context,
                                                    Gate<ApiKey::create_delegation_token> gate);
runtime::task<Reply> handle_create_partitions(RequestContext& context, Gate<ApiKey::create_partitions> gate);
runtime::task<Reply> handle_create_topics(RequestContext& context, Gate<ApiKey::create_topics> gate);
runtime::task<Reply> handle_delete_acls(RequestContext& context, Gate<ApiKey::delete_acls> gate);
runtime::task<Reply> handle_delete_groups(RequestContext& context, Gate<ApiKey::delete_groups> gate);
runtime::task<Reply> handle_delete_records(RequestContext& context, Gate<ApiKey::delete_records> gate);
runtime::task<Reply> handle_delete_share_group_offsets(RequestContext& context,
                                                       Gate<ApiKey::delete_share_group_offsets> gate);
runtime::task<Reply> handle_delete_share_group_state(RequestContext& context,
                                                     Gate<ApiKey::delete_share_group_state> gate);
runtime::task<Reply> handle_delete_topics(RequestContext& context, Gate<ApiKey::delete_topics> gate);
runtime::task<Reply> handle_describe_acls(RequestContext& context, Gate<ApiKey::describe_acls> gate);
runtime::task<Reply> handle_describe_client_quotas(RequestContext& context, Gate<ApiKey::describe_client_quotas> gate);
runtime::task<Reply> handle_describe_cluster(RequestContext& context, Gate<ApiKey::describe_cluster> gate);
runtime::task<Reply> handle_describe_configs(RequestContext& context, Gate<ApiKey::describe_configs> gate);
runtime::task<Reply> handle_describe_delegation_token(RequestContext& context,
                                                      Gate<ApiKey::describe_delegation_token> gate);
runtime::task<Reply> handle_describe_groups(RequestContext& context, Gate<ApiKey::describe_groups> gate);
runtime::task<Reply> handle_describe_log_dirs(RequestContext& context, Gate<ApiKey::describe_log_dirs> gate);
runtime::task<Reply> handle_describe_producers(RequestContext& context, Gate<ApiKey::describe_producers> gate);
runtime::task<Reply> handle_describe_quorum(RequestContext& context, Gate<ApiKey::describe_quorum> gate);
runtime::task<Reply> handle_describe_share_group_offsets(RequestContext& context,
                                                         Gate<ApiKey::describe_share_group_offsets> gate);
runtime::task<Reply> handle_describe_topic_partitions(RequestContext& context,
                                                      Gate<ApiKey::describe_topic_partitions> gate);
runtime::task<Reply> handle_describe_transactions(RequestContext& context, Gate<ApiKey::describe_transactions> gate);
runtime::task<Reply> handle_describe_user_scram_credentials(RequestContext& context,
                                                            Gate<ApiKey::describe_user_scram_credentials> gate);
runtime::task<Reply> handle_elect_leaders(RequestContext& context, Gate<ApiKey::elect_leaders> gate);
runtime::task<Reply> handle_end_quorum_epoch(RequestContext& context, Gate<ApiKey::end_quorum_epoch> gate);
runtime::task<Reply> handle_end_txn(RequestContext& context, Gate<ApiKey::end_txn> gate);
runtime::task<Reply> handle_envelope(RequestContext& context, Gate<ApiKey::envelope> gate);
runtime::task<Reply> handle_expire_delegation_token(RequestContext& context,
                                                    Gate<ApiKey::expire_delegation_token> gate);
runtime::task<Reply> handle_fetch(RequestContext& context, Gate<ApiKey::fetch> gate);
// Handles Fetch on a controller listener, where it replicates the metadata log (KIP-595).
runtime::task<Reply> handle_fetch_metadata_log(RequestContext& context, Gate<ApiKey::fetch> gate);
runtime::task<Reply> handle_fetch_snapshot(RequestContext& context, Gate<ApiKey::fetch_snapshot> gate);
runtime::task<Reply> handle_find_coordinator(RequestContext& context, Gate<ApiKey::find_coordinator> gate);
runtime::task<Reply> handle_get_telemetry_subscriptions(RequestContext& context,
                                                        Gate<ApiKey::get_telemetry_subscriptions> gate);
runtime::task<Reply> handle_heartbeat(RequestContext& context, Gate<ApiKey::heartbeat> gate);
runtime::task<Reply> handle_incremental_alter_configs(RequestContext& context,
                                                      Gate<ApiKey::incremental_alter_configs> gate);
runtime::task<Reply> handle_init_producer_id(RequestContext& context, Gate<ApiKey::init_producer_id> gate);
runtime::task<Reply> handle_initialize_share_group_state(RequestContext& context,
                                                         Gate<ApiKey::initialize_share_group_state> gate);
runtime::task<Reply> handle_join_group(RequestContext& context, Gate<ApiKey::join_group> gate);
runtime::task<Reply> handle_leave_group(RequestContext& context, Gate<ApiKey::leave_group> gate);
runtime::task<Reply> handle_list_config_resources(RequestContext& context, Gate<ApiKey::list_config_resources> gate);
runtime::task<Reply> handle_list_groups(RequestContext& context, Gate<ApiKey::list_groups> gate);
runtime::task<Reply> handle_list_offsets(RequestContext& context, Gate<ApiKey::list_offsets> gate);
runtime::task<Reply> handle_list_partition_reassignments(RequestContext& context,
                                                         Gate<ApiKey::list_partition_reassignments> gate);
runtime::task<Reply> handle_list_transactions(RequestContext& context, Gate<ApiKey::list_transactions> gate);
runtime::task<Reply> handle_manage_backup(RequestContext& context, Gate<ApiKey::manage_backup> gate);
runtime::task<Reply> handle_metadata(RequestContext& context, Gate<ApiKey::metadata> gate);
runtime::task<Reply> handle_offset_commit(RequestContext& context, Gate<ApiKey::offset_commit> gate);
runtime::task<Reply> handle_offset_delete(RequestContext& context, Gate<ApiKey::offset_delete> gate);
runtime::task<Reply> handle_offset_fetch(RequestContext& context, Gate<ApiKey::offset_fetch> gate);
runtime::task<Reply> handle_offset_for_leader_epoch(RequestContext& context,
                                                    Gate<ApiKey::offset_for_leader_epoch> gate);
runtime::task<Reply> handle_produce(RequestContext& context, Gate<ApiKey::produce> gate);
runtime::task<Reply> handle_push_telemetry(RequestContext& context, Gate<ApiKey::push_telemetry> gate);
runtime::task<Reply> handle_read_share_group_state(RequestContext& context, Gate<ApiKey::read_share_group_state> gate);
runtime::task<Reply> handle_read_share_group_state_summary(RequestContext& context,
                                                           Gate<ApiKey::read_share_group_state_summary> gate);
runtime::task<Reply> handle_remove_raft_voter(RequestContext& context, Gate<ApiKey::remove_raft_voter> gate);
runtime::task<Reply> handle_renew_delegation_token(RequestContext& context, Gate<ApiKey::renew_delegation_token> gate);
runtime::task<Reply> handle_restore_records(RequestContext& context, Gate<ApiKey::restore_records> gate);
runtime::task<Reply> handle_sasl_authenticate(RequestContext& context, Gate<ApiKey::sasl_authenticate> gate);
runtime::task<Reply> handle_sasl_handshake(RequestContext& context, Gate<ApiKey::sasl_handshake> gate);
runtime::task<Reply> handle_share_acknowledge(RequestContext& context, Gate<ApiKey::share_acknowledge> gate);
runtime::task<Reply> handle_share_fetch(RequestContext& context, Gate<ApiKey::share_fetch> gate);
runtime::task<Reply> handle_share_group_describe(RequestContext& context, Gate<ApiKey::share_group_describe> gate);
runtime::task<Reply> handle_share_group_heartbeat(RequestContext& context, Gate<ApiKey::share_group_heartbeat> gate);
runtime::task<Reply> handle_streams_group_describe(RequestContext& context, Gate<ApiKey::streams_group_describe> gate);
runtime::task<Reply> handle_streams_group_heartbeat(RequestContext& context,
                                                    Gate<ApiKey::streams_group_heartbeat> gate);
runtime::task<Reply> handle_streams_group_topology_description_update(
    RequestContext& context, Gate<ApiKey::streams_group_topology_description_update> gate);
runtime::task<Reply> handle_sync_group(RequestContext& context, Gate<ApiKey::sync_group> gate);
runtime::task<Reply> handle_txn_offset_commit(RequestContext& context, Gate<ApiKey::txn_offset_commit> gate);
runtime::task<Reply> handle_unregister_broker(RequestContext& context, Gate<ApiKey::unregister_broker> gate);
runtime::task<Reply> handle_unregister_controller(RequestContext& context, Gate<ApiKey::unregister_controller> gate);
runtime::task<Reply> handle_update_features(RequestContext& context, Gate<ApiKey::update_features> gate);
runtime::task<Reply> handle_update_raft_voter(RequestContext& context, Gate<ApiKey::update_raft_voter> gate);
runtime::task<Reply> handle_vote(RequestContext& context, Gate<ApiKey::vote> gate);
runtime::task<Reply> handle_write_share_group_state(RequestContext& context,
                                                    Gate<ApiKey::write_share_group_state> gate);
runtime::task<Reply> handle_write_txn_markers(RequestContext& context, Gate<ApiKey::write_txn_markers> gate);

}  // namespace moldau::broker
