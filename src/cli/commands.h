// Each function here registers one `moldau` command with its options and handler. Each command has its own file. The
// Context is populated only after registration, when the command line is parsed, so read it only in handlers.
#pragma once

#include "cli/arguments.h"

namespace moldau::cli {

struct Context;

void add_server(Command app);
void add_dev(Command app, Context& context);
void add_fault(Command app, Context& context);
void add_topic(Command app, Context& context);  // also adds the subcommands below
void add_topic_create(Command topic, Context& context);
void add_topic_list(Command topic, Context& context);
void add_topic_describe(Command topic, Context& context);
void add_topic_alter(Command topic, Context& context);
void add_topic_add_partitions(Command topic, Context& context);
void add_topic_trim(Command topic, Context& context);
void add_topic_cancel(Command topic, Context& context);
void add_topic_delete(Command topic, Context& context);
void add_produce(Command app, Context& context);
void add_consume(Command app, Context& context);
void add_group(Command app, Context& context);  // also adds the subcommands below
void add_group_list(Command group, Context& context);
void add_group_describe(Command group, Context& context);
void add_group_alter(Command group, Context& context);
void add_group_seek(Command group, Context& context);
void add_group_offset_delete(Command group, Context& context);
void add_group_delete(Command group, Context& context);
void add_dead_letter(Command app, Context& context);  // also adds the subcommands below
void add_dead_letter_list(Command dead_letter, Context& context);
void add_dead_letter_resend(Command dead_letter, Context& context);
void add_transaction(Command app, Context& context);  // also adds the subcommands below
void add_transaction_list(Command transaction, Context& context);
void add_transaction_describe(Command transaction, Context& context);
void add_transaction_find_hanging(Command transaction, Context& context);
void add_transaction_abort(Command transaction, Context& context);
void add_acl(Command app, Context& context);  // also adds the subcommands below
void add_acl_list(Command acl, Context& context);
void add_acl_add(Command acl, Context& context);
void add_acl_remove(Command acl, Context& context);
void add_cluster(Command app, Context& context);  // also adds the subcommands below
void add_cluster_status(Command cluster, Context& context);
void add_cluster_brokers(Command cluster, Context& context);
void add_cluster_quorum(Command cluster, Context& context);
void add_cluster_voters(Command cluster, Context& context);
void add_cluster_check(Command cluster, Context& context);
void add_cluster_elect(Command cluster, Context& context);
void add_cluster_balance(Command cluster, Context& context);
void add_cluster_reassign(Command cluster, Context& context);
void add_cluster_drain(Command cluster, Context& context);
void add_cluster_config(Command cluster, Context& context);
void add_cluster_features(Command cluster, Context& context);
void add_user(Command app, Context& context);
void add_profile(Command app, Context& context);
void add_certificate(Command app, Context& context);
void add_doctor(Command app, Context& context);
void add_directory(Command app, Context& context);  // also adds the subcommands below
void add_directory_list(Command directory, Context& context);
void add_directory_move(Command directory, Context& context);
void add_directory_drain(Command directory, Context& context);
void add_log(Command app, Context& context);  // also adds the subcommands below
void add_log_dump(Command log, Context& context);
void add_log_verify(Command log, Context& context);
void add_log_replay(Command log, Context& context);
void add_log_salvage(Command log, Context& context);
void add_log_repair_index(Command log, Context& context);
void add_storage(Command app, Context& context);  // also adds the subcommands below
void add_storage_format(Command storage, Context& context);
void add_storage_info(Command storage, Context& context);
void add_storage_take_over(Command storage, Context& context);
void add_storage_random_uuid(Command storage);
void add_tiers(Command app, Context& context);
void add_backup(Command app, Context& context);
void add_restore(Command app, Context& context);
void add_mirror(Command app, Context& context);
void add_api_versions(Command app, Context& context);

}  // namespace moldau::cli
