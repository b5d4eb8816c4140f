#include "client/error.h"

#include <fmt/format.h>

namespace moldau::client {

using protocol::ErrorCode;

std::string Error::to_string() const { return advice.empty() ? message : message + "\n" + advice; }

namespace {

std::string_view advice_for(ErrorCode code) {
  switch (code) {
    case ErrorCode::unknown_topic_or_partition:
    case ErrorCode::unknown_topic_id:
      return "See which topics exist with: moldau topic list";
    case ErrorCode::topic_already_exists:
      return "Inspect it with: moldau topic describe NAME, or change it with: moldau topic alter NAME";
    case ErrorCode::invalid_topic_exception:
      return "Topic names must be 1 to 249 characters long and contain only letters, digits, '.', '_' and '-'";
    case ErrorCode::invalid_partitions:
      return "The partition count can only be increased; specify a larger number";
    case ErrorCode::invalid_replication_factor:
      return "The replication factor cannot exceed the number of running brokers; pass --replication-factor 1, or set "
             "default.replication.factor=1 on the broker";
    case ErrorCode::not_enough_replicas:
    case ErrorCode::not_enough_replicas_after_append:
      return "Fewer replicas are in sync than min.insync.replicas; start the missing brokers or lower that "
             "setting";
    case ErrorCode::message_too_large:
    case ErrorCode::record_list_too_large:
      return "Send smaller records, or raise the topic's max.message.bytes: moldau topic alter NAME --set "
             "max.message.bytes=N";
    case ErrorCode::offset_out_of_range:
      return "Use --from-beginning, or an offset that is still in the log";
    case ErrorCode::non_empty_group:
      return "Stop the group's consumers first; moldau group describe shows who they are";
    case ErrorCode::coordinator_not_available:
      return "If this persists, __consumer_offsets cannot be created (a single node needs "
             "offsets.topic.replication.factor=1; see its log) or has no leader: moldau topic describe "
             "__consumer_offsets";
    case ErrorCode::group_id_not_found:
      return "See which groups exist with: moldau group list";
    case ErrorCode::unknown_member_id:
    case ErrorCode::illegal_generation:
    case ErrorCode::stale_member_epoch:
    case ErrorCode::rebalance_in_progress:
      return "The group has active members; stop them first (moldau group describe shows who they are)";
    case ErrorCode::topic_authorization_failed:
    case ErrorCode::group_authorization_failed:
    case ErrorCode::cluster_authorization_failed:
    case ErrorCode::transactional_id_authorization_failed:
      return "Ask an administrator for an ACL that allows this, or use another principal";
    case ErrorCode::invalid_config:
      return "See the settings of a topic with: moldau topic describe NAME --all";
    case ErrorCode::policy_violation:
      return "A cluster policy forbids this; change the request";
    case ErrorCode::topic_deletion_disabled:
      return "Set delete.topic.enable=true on the brokers";
    case ErrorCode::unsupported_version:
      return "The broker runs an incompatible version; see: moldau api-versions";
    case ErrorCode::corrupt_message:
      return "Check the log with: moldau log verify DIRECTORY";
    case ErrorCode::kafka_storage_error:
      return "See moldau doctor, or the broker's /health and log";
    case ErrorCode::eligible_leaders_not_available:
      return "No running broker has a usable replica: see moldau doctor, and the logs of the partition's brokers";
    case ErrorCode::log_dir_not_found:
      return "List the broker's log directories with: moldau directory list";
    default:
      return should_retry(code) ? "This error is usually transient; try again" : "";
  }
}

}  // namespace

Error server_error(ErrorCode code, std::string_view subject, std::string_view detail) {
  std::string_view reason = detail.empty() ? protocol::error_message(code) : detail;
  // Kafka's message, about a server not hosting the partition, would be misleading here.
  if (code == ErrorCode::unknown_topic_or_partition) reason = "there is no such topic or partition";
  // Kafka's names only the disk.
  if (code == ErrorCode::kafka_storage_error && reason == protocol::error_message(code))
    reason = "the broker cannot use its disk or store, or lacks the memory to open another log";
  return {.kind = Error::Kind::server,
          .code = code,
          .message = fmt::format("{}: {} ({})", subject, reason, protocol::error_name(code)),
          .advice = std::string(advice_for(code))};
}

bool needs_metadata_refresh(ErrorCode code) { return protocol::refreshes_metadata(code); }

bool should_retry(ErrorCode code) {
  // Kafka treats an unknown topic as retriable because the topic may be in the process of being created. In this
  // client, the caller decides whether to wait for the topic.
  return code != ErrorCode::unknown_topic_or_partition && protocol::is_retriable(code);
}

bool should_retry(const Error& error) {
  switch (error.kind) {
    case Error::Kind::cannot_connect:
    case Error::Kind::disconnected:
    case Error::Kind::timed_out:
      return true;
    case Error::Kind::server:
      return should_retry(error.code);
    default:
      return false;
  }
}

}  // namespace moldau::client
