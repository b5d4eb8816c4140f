#include "broker/api_handlers.h"

#include <array>

#include "broker/api_shard.h"

namespace moldau::broker {

namespace {

struct HandlerEntry {
  ApiKey key;
  Handler handle;
};

template <ApiKey key, runtime::task<Reply> (*handle)(RequestContext&, Gate<key>)>
runtime::task<Reply> call_with_gate(RequestContext& context) {
  return handle(context, Gate<key>(*context.shard.authorizer, caller_of(context.connection)));
}

template <ApiKey key, runtime::task<Reply> (*handle)(RequestContext&, Gate<key>)>
constexpr HandlerEntry serve{key, call_with_gate<key, handle>};

constexpr HandlerEntry handler_entries[] = {
    serve<ApiKey::produce, handle_produce>,
    serve<ApiKey::fetch, handle_fetch>,
    serve<ApiKey::list_offsets, handle_list_offsets>,
    serve<ApiKey::metadata, handle_metadata>,
    serve<ApiKey::offset_commit, handle_offset_commit>,
    serve<ApiKey::offset_fetch, handle_offset_fetch>,
    serve<ApiKey::find_coordinator, handle_find_coordinator>,
    serve<ApiKey::join_group, handle_join_group>,
    serve<ApiKey::heartbeat, handle_heartbeat>,
    serve<ApiKey::leave_group, handle_leave_group>,
    serve<ApiKey::sync_group, handle_sync_group>,
    serve<ApiKey::describe_groups, handle_describe_groups>,
    serve<ApiKey::list_groups, handle_list_groups>,
    serve<ApiKey::sasl_handshake, handle_sasl_handshake>,
    serve<ApiKey::api_versions, handle_api_versions>,
    serve<ApiKey::create_topics, handle_create_topics>,
    serve<ApiKey::delete_topics, handle_delete_topics>,
    serve<ApiKey::delete_records, handle_delete_records>,
    serve<ApiKey::init_producer_id, handle_init_producer_id>,
    serve<ApiKey::offset_for_leader_epoch, handle_offset_for_leader_epoch>,
    serve<ApiKey::add_partitions_to_txn, handle_add_partitions_to_txn>,
    serve<ApiKey::add_offsets_to_txn, handle_add_offsets_to_txn>,
    serve<ApiKey::end_txn, handle_end_txn>,
    serve<ApiKey::write_txn_markers, handle_write_txn_markers>,
    serve<ApiKey::txn_offset_commit, handle_txn_offset_commit>,
    serve<ApiKey::describe_acls, handle_describe_acls>,
    serve<ApiKey::create_acls, handle_create_acls>,
    serve<ApiKey::delete_acls, handle_delete_acls>,
    serve<ApiKey::describe_configs, handle_describe_configs>,
    serve<ApiKey::alter_configs, handle_alter_configs>,
    serve<ApiKey::alter_replica_log_dirs, handle_alter_replica_log_dirs>,
    serve<ApiKey::describe_log_dirs, handle_describe_log_dirs>,
    serve<ApiKey::sasl_authenticate, handle_sasl_authenticate>,
    serve<ApiKey::create_partitions, handle_create_partitions>,
    serve<ApiKey::create_delegation_token, handle_create_delegation_token>,
    serve<ApiKey::renew_delegation_token, handle_renew_delegation_token>,
    serve<ApiKey::expire_delegation_token, handle_expire_delegation_token>,
    serve<ApiKey::describe_delegation_token, handle_describe_delegation_token>,
    serve<ApiKey::delete_groups, handle_delete_groups>,
    serve<ApiKey::elect_leaders, handle_elect_leaders>,
    serve<ApiKey::incremental_alter_configs, handle_incremental_alter_configs>,
    serve<ApiKey::alter_partition_reassignments, handle_alter_partition_reassignments>,
    serve<ApiKey::list_partition_reassignments, handle_list_partition_reassignments>,
    serve<ApiKey::offset_delete, handle_offset_delete>,
    serve<ApiKey::describe_client_quotas, handle_describe_client_quotas>,
    serve<ApiKey::alter_client_quotas, handle_alter_client_quotas>,
    serve<ApiKey::describe_user_scram_credentials, handle_describe_user_scram_credentials>,
    serve<ApiKey::alter_user_scram_credentials, handle_alter_user_scram_credentials>,
    serve<ApiKey::vote, handle_vote>,
    serve<ApiKey::begin_quorum_epoch, handle_begin_quorum_epoch>,
    serve<ApiKey::end_quorum_epoch, handle_end_quorum_epoch>,
    serve<ApiKey::describe_quorum, handle_describe_quorum>,
    serve<ApiKey::alter_partition, handle_alter_partition>,
    serve<ApiKey::update_features, handle_update_features>,
    serve<ApiKey::envelope, handle_envelope>,
    serve<ApiKey::fetch_snapshot, handle_fetch_snapshot>,
    serve<ApiKey::describe_cluster, handle_describe_cluster>,
    serve<ApiKey::describe_producers, handle_describe_producers>,
    serve<ApiKey::broker_registration, handle_broker_registration>,
    serve<ApiKey::broker_heartbeat, handle_broker_heartbeat>,
    serve<ApiKey::unregister_broker, handle_unregister_broker>,
    serve<ApiKey::describe_transactions, handle_describe_transactions>,
    serve<ApiKey::list_transactions, handle_list_transactions>,
    serve<ApiKey::allocate_producer_ids, handle_allocate_producer_ids>,
    serve<ApiKey::consumer_group_heartbeat, handle_consumer_group_heartbeat>,
    serve<ApiKey::consumer_group_describe, handle_consumer_group_describe>,
    serve<ApiKey::controller_registration, handle_controller_registration>,
    serve<ApiKey::get_telemetry_subscriptions, handle_get_telemetry_subscriptions>,
    serve<ApiKey::push_telemetry, handle_push_telemetry>,
    serve<ApiKey::assign_replicas_to_dirs, handle_assign_replicas_to_dirs>,
    serve<ApiKey::list_config_resources, handle_list_config_resources>,
    serve<ApiKey::describe_topic_partitions, handle_describe_topic_partitions>,
    serve<ApiKey::share_group_heartbeat, handle_share_group_heartbeat>,
    serve<ApiKey::share_group_describe, handle_share_group_describe>,
    serve<ApiKey::share_fetch, handle_share_fetch>,
    serve<ApiKey::share_acknowledge, handle_share_acknowledge>,
    serve<ApiKey::add_raft_voter, handle_add_raft_voter>,
    serve<ApiKey::remove_raft_voter, handle_remove_raft_voter>,
    serve<ApiKey::update_raft_voter, handle_update_raft_voter>,
    serve<ApiKey::initialize_share_group_state, handle_initialize_share_group_state>,
    serve<ApiKey::read_share_group_state, handle_read_share_group_state>,
    serve<ApiKey::write_share_group_state, handle_write_share_group_state>,
    serve<ApiKey::delete_share_group_state, handle_delete_share_group_state>,
    serve<ApiKey::read_share_group_state_summary, handle_read_share_group_state_summary>,
    serve<ApiKey::streams_group_heartbeat, handle_streams_group_heartbeat>,
    serve<ApiKey::streams_group_describe, handle_streams_group_describe>,
    serve<ApiKey::describe_share_group_offsets, handle_describe_share_group_offsets>,
    serve<ApiKey::alter_share_group_offsets, handle_alter_share_group_offsets>,
    serve<ApiKey::delete_share_group_offsets, handle_delete_share_group_offsets>,
    serve<ApiKey::streams_group_topology_description_update, handle_streams_group_topology_description_update>,
    serve<ApiKey::unregister_controller, handle_unregister_controller>,
    serve<ApiKey::backup_round, handle_backup_round>,
    serve<ApiKey::manage_backup, handle_manage_backup>,
    serve<ApiKey::restore_records, handle_restore_records>,
};

std::array<ApiHandler, protocol::api_index_count> make_handler_table(ListenerRole role) {
  std::array<ApiHandler, protocol::api_index_count> table{};
  for (const HandlerEntry& entry : handler_entries) {
    const protocol::ApiInfo& info = protocol::api_info(entry.key);
    protocol::VersionRange versions = advertised_versions(info, role);
    if (versions.is_empty()) continue;
    // ApiVersions advertises Produce from version 0, because old librdkafka releases detect features from that range
    // (KAFKA-18659). As in Kafka, only version 3 and later are served.
    if (entry.key == ApiKey::produce) versions.min = 3;
    // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the name is a string literal
    table[protocol::api_index(static_cast<int16_t>(entry.key))] = {entry.handle, versions, info.name.data()};
  }
  // A controller hosts no topic partitions; its Fetch API serves the metadata log.
  if (role == ListenerRole::controller)
    table[static_cast<size_t>(ApiKey::fetch)].handle = call_with_gate<ApiKey::fetch, handle_fetch_metadata_log>;
  return table;
}

}  // namespace

const protocol::VersionRange& advertised_versions(const protocol::ApiInfo& api, ListenerRole role) {
  return role == ListenerRole::broker ? api.broker_versions : api.controller_versions;
}

const ApiHandler& find_handler(int16_t api_key, ListenerRole role) {
  static const auto broker_table = make_handler_table(ListenerRole::broker);
  static const auto controller_table = make_handler_table(ListenerRole::controller);
  const auto& table = role == ListenerRole::broker ? broker_table : controller_table;
  return table[protocol::api_index(api_key)];
}

}  // namespace moldau::broker
