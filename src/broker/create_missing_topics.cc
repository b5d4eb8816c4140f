#include "broker/create_missing_topics.h"

#include "base/log.h"
#include "metadata/config/tiering_config.h"
#include "protocol/topic_name.h"
#include "schedules/delivery/journal_entry.h"

namespace moldau::broker {

using protocol::CreateTopicsRequest;
using protocol::ErrorCode;

static constexpr int16_t create_topics_version = 7;

static CreateTopicsRequest::CreatableTopic make_creatable_topic(const Broker& broker, const std::string& name,
                                                                bool is_broker_initiated) {
  const metadata::NodeConfig& config = broker.config;
  CreateTopicsRequest::CreatableTopic topic;
  topic.name = name;
  // If num.partitions is not set on this broker, the controller's default applies.
  topic.num_partitions = broker.replicas.static_config.contains("num.partitions") ? config.topics.num_partitions : -1;
  topic.replication_factor = config.topics.default_replication_factor;
  const auto set_config = [&topic](std::string key, std::string value) {
    auto& entry = topic.configs.emplace_back();
    entry.name = std::move(key);
    entry.value = std::move(value);
  };
  if (name == protocol::offsets_topic) {
    topic.num_partitions = config.groups.offsets_topic_num_partitions;
    topic.replication_factor = config.groups.offsets_topic_replication_factor;
    set_config("cleanup.policy", "compact");
    set_config("compression.type", "producer");
    set_config("segment.bytes", std::to_string(config.groups.offsets_topic_segment_bytes));
  } else if (name == protocol::transaction_state_topic) {
    topic.num_partitions = config.transactions.transaction_state_log_num_partitions;
    topic.replication_factor = config.transactions.transaction_state_log_replication_factor;
    set_config("cleanup.policy", "compact");
    set_config("compression.type", "uncompressed");
    set_config("min.insync.replicas", std::to_string(config.transactions.transaction_state_log_min_isr));
    set_config("segment.bytes", std::to_string(config.transactions.transaction_state_log_segment_bytes));
    set_config("unclean.leader.election.enable", "false");
  } else if (name == protocol::share_group_state_topic) {
    const metadata::ShareGroupsConfig& share = config.groups.share;
    topic.num_partitions = share.state_topic_num_partitions;
    topic.replication_factor = share.state_topic_replication_factor;
    set_config("cleanup.policy", "delete");
    set_config("compression.type", "producer");
    set_config("min.insync.replicas", std::to_string(share.state_topic_min_isr));
    set_config("retention.ms", "-1");
    set_config("segment.bytes", std::to_string(share.state_topic_segment_bytes));
  } else if (name == protocol::schedule_state_topic) {
    topic.num_partitions = delivery::journal_partitions;
    topic.replication_factor = config.groups.offsets_topic_replication_factor;
    set_config("cleanup.policy", "compact");
    set_config("compression.type", "producer");
    set_config("max.message.bytes", "1048576");
    set_config("message.timestamp.type", "LogAppendTime");
    set_config("unclean.leader.election.enable", "false");
    // This topic is the delivery journal of the schedule topics. A new leader of a schedule partition reads an entire
    // journal partition, so the journal must stay small. The last minute of entries is exempt from compaction, because
    // those entries determine which records to redeliver if a power loss truncated a target partition.
    set_config("segment.bytes", "1048576");
    set_config("delete.retention.ms", "600000");
    set_config("min.compaction.lag.ms", "60000");
    set_config("max.compaction.lag.ms", std::to_string(INT64_MAX));
  } else if (name == protocol::remote_log_metadata_topic) {
    const metadata::TieringConfig tiering = metadata::tiering_config(broker.replicas.static_config).value();
    topic.num_partitions = tiering.metadata_partitions;
    topic.replication_factor =
        tiering.metadata_replication_factor.value_or(config.groups.offsets_topic_replication_factor);
    set_config("cleanup.policy", "delete");
    set_config("min.insync.replicas",
               std::to_string(tiering.metadata_min_isr.value_or(topic.replication_factor > 2 ? 2 : 1)));
    set_config("retention.ms", "-1");
    set_config("retention.bytes", "-1");
    set_config("segment.bytes", "16777216");
    set_config("unclean.leader.election.enable", "false");
    set_config("flush.messages", "1");  // local segments are deleted on the strength of these records
  } else if (is_broker_initiated) {
    set_config("errors.deadletterqueue.group.enable", "true");
    set_config("message.timestamp.type", "CreateTime");
  }
  return topic;
}

static std::string_view replication_factor_key(std::string_view topic) {
  if (topic == protocol::offsets_topic || topic == protocol::schedule_state_topic ||
      topic == protocol::remote_log_metadata_topic)
    return "offsets.topic.replication.factor";
  if (topic == protocol::transaction_state_topic) return "transaction.state.log.replication.factor";
  if (topic == protocol::share_group_state_topic) return "share.coordinator.state.topic.replication.factor";
  return "default.replication.factor";
}

runtime::task<void> create_missing_topics(Broker& broker, std::vector<std::string> names,
                                          const controller::Requester* requester) {
  CreateTopicsRequest request;
  for (const std::string& name : names)
    request.topics.push_back(make_creatable_topic(broker, name, requester == nullptr));
  const protocol::CreateTopicsResponse response = co_await broker.controller.send(
      security::Authorized::as_node(), std::move(request), create_topics_version, requester);
  ApiShard& shard = broker.shards.of(runtime::Shard::current());
  for (const auto& topic : response.topics) {
    const ErrorCode error = topic.error_code;
    if (error == ErrorCode::none)
      log_info("auto-created topic {} with {} partitions", topic.name, topic.num_partitions);
    if (error == ErrorCode::none || error == ErrorCode::topic_already_exists || !shard.should_log_auto_create_failure())
      continue;
    std::string advice;
    if (error == ErrorCode::invalid_replication_factor)
      advice = fmt::format(" Start the other brokers. Only if there are none, lower {} in server.properties",
                           replication_factor_key(topic.name));
    log_warning("cannot auto-create topic {}: {}{}", topic.name, topic.error_message.value_or(""), advice);
  }
}

}  // namespace moldau::broker
