#include "tiers/restore/topic_restore.h"

#include "base/human_readable.h"
#include "client/admin/backup.h"
#include "client/admin/configs.h"
#include "client/admin/nodes.h"
#include "client/groups/groups.h"
#include "metadata/config/mirror_settings.h"
#include "metadata/config/topic_defaults.h"
#include "protocol/legacy_batch.h"
#include "protocol/messages/restore_records_request.h"
#include "protocol/messages/restore_records_response.h"
#include "protocol/topic_name.h"
#include "tiers/bucket/client_results.h"
#include "tiers/bucket/retrying_store.h"
#include "tiers/restore/former_settings.h"
#include "tiers/restore/positions.h"
#include "tiers/restore/source.h"

namespace moldau::tiers {

using client::client_result;
using protocol::RestoreRecordsRequest;
using runtime::task;

namespace {

constexpr std::string_view restore_point_config = "moldau.restore.point";

struct FormerTopic {
  Uuid id;
  int32_t partitions = 0;
  size_t replication_factor = 1;
  metadata::ConfigMap configs;
};

// A producer of this cluster that had the id of one in the log would have its records taken for duplicates.
constexpr int64_t foreign_producer_bit = int64_t{1} << 62;

void mark_foreign_producer(MutableByteView batch) {
  protocol::RecordBatchHeader header = protocol::read_batch_header(batch);
  if (!header.has_producer_id() || !protocol::is_batch_crc_valid(batch)) return;
  header.producer_id = ProducerId(header.producer_id.value() | foreign_producer_bit);
  protocol::write_batch_header(batch, header);
  header.crc = protocol::batch_crc(batch);
  protocol::write_batch_header(batch, header);
}

// What an unfinished restore has left does not count as the topic.
std::optional<FormerTopic> find_former_topic(const metadata::MetadataRecords& snapshot, std::string_view name) {
  std::optional<FormerTopic> found;
  for (const metadata::MetadataRecord& record : snapshot) {
    if (const auto* topic = std::get_if<protocol::TopicRecord>(&record.message);
        topic != nullptr && topic->name == name)
      found = FormerTopic{topic->topic_id};
    if (!found) continue;
    if (const auto* partition = std::get_if<protocol::PartitionRecord>(&record.message);
        partition != nullptr && partition->topic_id == found->id) {
      ++found->partitions;
      found->replication_factor = std::max(found->replication_factor, partition->replicas.size());
    }
    if (const auto* config = std::get_if<protocol::ConfigRecord>(&record.message);
        config != nullptr && config->resource_name == name &&
        static_cast<metadata::ResourceType>(config->resource_type) == metadata::ResourceType::topic)
      found->configs[config->name] = config->value.value_or("");
  }
  if (found && found->configs.contains(std::string(restore_point_config))) return std::nullopt;
  return found;
}

class TopicRestore {
 public:
  TopicRestore(client::Cluster& cluster, objects::StorePtr store, TopicRestoreOptions options)
      : cluster_(cluster),
        store_(make_retrying_store(std::move(store), StoreAccess::read)),
        options_(std::move(options)) {}

  task<client_result<RestoreReport>> run();

 private:
  // The value of moldau.restore.point.
  [[nodiscard]] std::string marker(const PointName& point) const {
    return fmt::format("{} {}", options_.topic, point.key());
  }
  task<client_result<std::optional<PointName>>> find_unfinished_restore();
  task<log_result<std::optional<FormerTopic>>> topic_in(PointName name, Point& point);
  task<log_result<PointName>> find_newest_point();
  task<void> note_earlier_topics();
  task<client_result<>> create_topic();
  task<log_result<>> restore_partition(int32_t index, BackupReader& reader);
  task<log_result<>> send_batches(RestoreRecordsRequest& request, Bytes batches);
  task<log_result<int64_t>> send(RestoreRecordsRequest request);
  task<log_result<>> restore_offsets(BackupReader& reader);
  task<void> commit_offsets(std::string group, std::vector<client::CommittedOffset> offsets);

  client::Cluster& cluster_;
  objects::StorePtr store_;
  TopicRestoreOptions options_;
  Inventory inventory_;
  std::map<Uuid, std::optional<FormerTopic>> by_snapshot_;
  RestoreSource source_;
  FormerTopic former_;
  bool is_foreign_ = false;  // the point is that of another cluster
  RestoreProgress progress_;
  RestoreReport report_;
};

// Fails if the topic exists for any other reason.
task<client_result<std::optional<PointName>>> TopicRestore::find_unfinished_restore() {
  const std::string& name = options_.new_name;
  const std::vector<std::string> topics{name};
  MOLDAU_CO_TRY(auto configs, co_await client::describe_topic_configs(cluster_, topics, {}));
  if (!configs.contains(name)) co_return std::nullopt;
  const std::string value = configs[name][std::string(restore_point_config)].value.value_or("");
  for (const PointName& point : inventory_.points)
    if (marker(point) == value) co_return point;
  co_return fail(client::Error{.kind = client::Error::Kind::server,
                               .code = protocol::ErrorCode::topic_already_exists,
                               .message = fmt::format("the topic {} exists{}", name,
                                                      value.empty() ? "" : ", from a restore that cannot be continued"),
                               .advice = "Restore under another name with --as NAME, or delete the topic first"});
}

task<log_result<std::optional<FormerTopic>>> TopicRestore::topic_in(PointName name, Point& point) {
  MOLDAU_CO_TRY(point, co_await get_point(*store_, name));
  if (!by_snapshot_.contains(point.metadata.id)) {
    MOLDAU_CO_TRY(const metadata::MetadataRecords snapshot, co_await get_metadata(*store_, point));
    by_snapshot_[point.metadata.id] = find_former_topic(snapshot, options_.topic);
  }
  co_return by_snapshot_[point.metadata.id];
}

task<log_result<PointName>> TopicRestore::find_newest_point() {
  MOLDAU_CO_TRY(const std::vector<PointName> candidates,
                points_until(inventory_.points, options_.common.at_ms, store_->location()));
  for (const PointName& name : candidates) {
    Point point;
    const log_result<std::optional<FormerTopic>> topic = co_await topic_in(name, point);
    if (!topic && is_not_found(topic.error()) && point.tables.empty()) continue;  // it has just expired
    if (!topic && !is_lost_object(topic.error())) co_return fail(storage::Error(topic.error()));
    if (!topic || *topic) co_return name;
  }
  co_return restore_refusal(fmt::format("no restore point {}has a topic {}. moldau backup list shows the points",
                                        options_.common.at_ms ? "until then " : "", options_.topic));
}

// A producer may have created a deleted topic again, which then hides it.
task<void> TopicRestore::note_earlier_topics() {
  for (const KeptPoint& kept : source_.point.point.earlier) {
    if (!kept.precedes_loss) continue;
    Point point;
    const log_result<std::optional<FormerTopic>> topic = co_await topic_in(kept.name, point);
    if (topic && *topic && (*topic)->id != former_.id)
      report_.notes.push_back(fmt::format("An earlier topic had the same name. For that one, use --at {}",
                                          format_timestamp(kept.name.time_ms)));
  }
}

task<client_result<>> TopicRestore::create_topic() {
  MOLDAU_CO_TRY(const client::ClusterDescription description, co_await client::describe_cluster(cluster_));
  const size_t replicas = std::min(former_.replication_factor, description.brokers.size());
  if (replicas < former_.replication_factor)
    report_.notes.push_back(
        fmt::format("The topic had {} replicas, but now has {}.", former_.replication_factor, replicas));
  metadata::ConfigMap configs = former_.configs;
  std::erase_if(configs, [](const auto& config) { return config.first.starts_with(metadata::mirror_prefix); });
  // Which records were delivered belongs to the former topic id.
  if (std::erase_if(configs, [](const auto& config) { return config.first.starts_with("moldau.schedule."); }) > 0) {
    configs.erase("max.compaction.lag.ms");
    report_.notes.emplace_back("The topic was a schedule topic. It is an ordinary one now, and delivers nothing.");
  }
  configs[std::string(restore_point_config)] = marker(source_.point.point.name);
  client::NewTopic topic{
      options_.new_name, former_.partitions, static_cast<int16_t>(replicas), {configs.begin(), configs.end()}, true};
  MOLDAU_CO_TRY(const client::CreatedTopic validated, co_await client::create_topic(cluster_, topic));
  const FormerSettings settings = FormerSettings::of(source_.metadata);
  const metadata::ConfigMap defaults = settings.topic_defaults(settings.from_file);
  for (const client::ConfigEntry& entry : validated.configs)
    if (const auto former = defaults.find(entry.name);
        former != defaults.end() && !configs.contains(entry.name) && entry.value != former->second) {
      topic.configs.emplace_back(*former);
      report_.notes.push_back(
          fmt::format("The default {0} was {1}, so the topic now has {0}={1}.", entry.name, former->second));
    }
  topic.validate_only = options_.common.is_dry_run;
  MOLDAU_CO_CHECK(co_await client::create_topic(cluster_, topic));
  co_return client_result<>{};
}

// Returns the partition's end offset. The leader skips what it has, so a repeated request does no harm.
task<log_result<int64_t>> TopicRestore::send(RestoreRecordsRequest request) {
  constexpr int32_t commit_timeout_ms = 10'000;
  request.timeout_ms = commit_timeout_ms;
  const auto attempt = [](client::Cluster& cluster, const std::string& name,
                          RestoreRecordsRequest sent) -> task<client_result<int64_t>> {
    MOLDAU_CO_TRY(const client::TopicPtr topic, co_await cluster.topic(name));
    sent.topic_id = topic->id;
    const std::string subject = fmt::format("{}-{}", name, sent.partition_index);
    if (sent.partition_index >= std::ssize(topic->partitions))
      co_return fail(client::server_error(protocol::ErrorCode::unknown_topic_or_partition, subject));
    MOLDAU_CO_TRY(const client::BrokerPtr leader,
                  co_await cluster.broker(topic->partitions[static_cast<size_t>(sent.partition_index)].leader_id));
    MOLDAU_CO_TRY(const auto response,
                  co_await leader->call<protocol::RestoreRecordsResponse>(std::move(sent), commit_timeout_ms));
    if (response.message.error_code == protocol::ErrorCode::none) co_return response.message.end_offset;
    co_return fail(
        client::server_error(response.message.error_code, subject, response.message.error_message.value_or("")));
  };
  for (const int64_t deadline_us = cluster_.retry_deadline_us();;) {
    const client_result<int64_t> end = co_await attempt(cluster_, options_.new_name, request);
    if (end) co_return *end;
    cluster_.invalidate_topic(options_.new_name);
    const bool is_retriable =
        client::should_retry(end.error()) || end.error().code == protocol::ErrorCode::unknown_topic_or_partition;
    if (!is_retriable || !co_await cluster_.back_off(deadline_us))
      co_return fail(storage::Error(protocol::ErrorCode::unknown_server_error, end.error().message));
  }
}

task<log_result<>> TopicRestore::send_batches(RestoreRecordsRequest& request, Bytes batches) {
  constexpr size_t request_bytes = 2 << 20;
  protocol::BatchCursor cursor(batches);
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
    request.batches.insert(request.batches.end(), (*batch)->bytes.begin(), (*batch)->bytes.end());
    if (is_foreign_ && (*batch)->magic == 2)
      mark_foreign_producer(std::span(request.batches).last((*batch)->bytes.size()));
    if (request.batches.size() < request_bytes && cursor.position() < batches.size()) continue;
    if (!options_.common.is_dry_run) MOLDAU_CO_CHECK(co_await send(request));
    request.from_offset = protocol::read_header_any_magic((*batch)->bytes).next_offset().value();
    progress_.bytes += std::exchange(request.batches, {}).size();
    options_.common.on_progress(progress_);
  }
  co_return log_result<>{};
}

task<log_result<>> TopicRestore::restore_partition(int32_t index, BackupReader& reader) {
  const PartitionId id{former_.id, index};
  const PartitionBackup& backup = source_.point.table.find(id);
  RestoreRecordsRequest request{.partition_index = index};
  if (!options_.common.is_dry_run) {
    MOLDAU_CO_TRY(request.from_offset, co_await send(request));
  }
  request.log_start_offset = backup.log_start.value();
  const log_result<> read = co_await reader.read(options_.topic, id, Offset(request.from_offset), [&](Bytes batches) {
    return send_batches(request, std::move(batches));
  });
  if (!read && (!is_lost_object(read.error()) || !options_.common.accepts_losses)) co_return read;
  if (!read)
    report_.losses.push_back(fmt::format("{}-{} ends at offset {}: {}", options_.new_name, index, request.from_offset,
                                         read.error().message));
  request.committing_producer_ids.emplace();
  if (read)
    for (const ProducerId producer : backup.committing)
      request.committing_producer_ids->push_back(producer.value() | (is_foreign_ ? foreign_producer_bit : 0));
  if (!options_.common.is_dry_run) MOLDAU_CO_CHECK(co_await send(request));
  ++progress_.partitions;
  options_.common.on_progress(progress_);
  co_return log_result<>{};
}

task<void> TopicRestore::commit_offsets(std::string group, std::vector<client::CommittedOffset> offsets) {
  const client_result<> committed = co_await client::commit_offsets(cluster_, group, offsets);
  if (committed) {
    report_.notes.push_back(fmt::format("The group {} continues where it was.", group));
    co_return;
  }
  std::string positions;
  for (const client::CommittedOffset& offset : offsets)
    positions +=
        fmt::format("{}{}={}", positions.empty() ? "" : ", ", client::name_of(offset.partition), offset.offset);
  report_.steps.push_back(fmt::format("The group {} was at {}. Stop it, and set that with moldau group reset ({}).",
                                      group, positions, committed.error().message));
}

// Deleting a topic deletes the groups' offsets in it.
task<log_result<>> TopicRestore::restore_offsets(BackupReader& reader) {
  const FormerTopic offsets_topic =
      find_former_topic(source_.metadata, protocol::offsets_topic).value_or(FormerTopic{});
  std::map<std::string, std::vector<client::CommittedOffset>> by_group;
  for (int32_t index = 0; index < offsets_topic.partitions; ++index) {
    const PartitionId id{offsets_topic.id, index};
    Positions positions(false);
    MOLDAU_CO_CHECK(
        co_await reader.read(std::string(protocol::offsets_topic), id, Offset(0), [&](const Bytes& batches) {
          protocol::BatchCursor cursor(batches);
          for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) positions.replay((*batch)->bytes);
          return runtime::ready(log_result<>{});
        }));
    for (const ProducerId producer : source_.point.table.find(id).committing) positions.end_transaction(producer, true);
    for (const auto& [key, committed] : positions.committed()) {
      if (key.topic != options_.topic || !(committed.topic_id.is_zero() || committed.topic_id == former_.id)) continue;
      const Offset end = source_.point.table.find({former_.id, key.partition}).end;
      by_group[key.group].push_back({.partition = {key.topic, key.partition},
                                     .offset = std::min(committed.offset, end.value()),
                                     .metadata = committed.metadata});
    }
  }
  for (auto& [group, offsets] : by_group) co_await commit_offsets(group, std::move(offsets));
  co_return log_result<>{};
}

task<client_result<RestoreReport>> TopicRestore::run() {
  constexpr uint64_t pack_cache_bytes = 64 << 20;
  if (protocol::is_internal_topic(options_.new_name) || options_.new_name == protocol::remote_log_metadata_topic)
    co_return fail(client::Error{.message = options_.new_name + " is an internal topic",
                                 .advice = "Restore it under another name with --as NAME"});
  MOLDAU_CO_TRY(const std::optional<client::BackupStatus> status, co_await client::describe_backup(cluster_));
  if (!status)
    co_return fail(client::Error{.kind = client::Error::Kind::unsupported,
                                 .message = "this cluster has no store, so it takes no restored records",
                                 .advice = "Set moldau.remote.store on all brokers"});
  options_.common.on_stage(fmt::format("Listing {}", store_->location()));
  MOLDAU_CO_TRY(inventory_, to_client_result(co_await take_inventory(*store_)));
  MOLDAU_CO_TRY(const std::optional<PointName> unfinished, co_await find_unfinished_restore());
  PointName name = unfinished.value_or(PointName());
  if (unfinished) {
    report_.notes.emplace_back("This continues an interrupted restore, from the same point.");
  } else {
    MOLDAU_CO_TRY(name, to_client_result(co_await find_newest_point()));
  }
  MOLDAU_CO_TRY(source_,
                to_client_result(co_await load_source(cluster_.environment(), *store_, name, inventory_.points)));
  former_ = find_former_topic(source_.metadata, options_.topic).value_or(FormerTopic{});
  if (former_.partitions == 0 || !metadata::topic_config({}, former_.configs).backup_enable)
    co_return to_client_result<RestoreReport>(restore_refusal(
        fmt::format("the restore point of {} has no records of {}. If it was backed up earlier, use --at",
                    format_timestamp(name.time_ms), options_.topic)));
  former_.configs.erase("moldau.backup.enable");
  report_.point_ms = name.time_ms;
  report_.former_cluster_id = source_.point.point.cluster_id;
  MOLDAU_CO_TRY(const client::ClusterDescription description, co_await client::describe_cluster(cluster_));
  is_foreign_ = description.id != report_.former_cluster_id;
  report_lacks(source_.point.point, options_.topic, inventory_.points, report_);
  report_topic(inventory_, source_.point, {options_.topic, former_.id}, former_.partitions, report_);
  co_await note_earlier_topics();
  if (!report_.losses.empty() && !options_.common.accepts_losses) {
    report_.outcome = RestoreReport::Outcome::stopped_by_losses;
    co_return report_;
  }

  if (!unfinished) MOLDAU_CO_CHECK(co_await create_topic());
  const RestoredTopicReport& sizes = report_.topics[options_.topic];
  progress_ = {.total_partitions = static_cast<size_t>(former_.partitions),
               .total_bytes = sizes.local_bytes + sizes.remote_bytes};
  options_.common.on_stage(fmt::format("{} {}", options_.common.is_dry_run ? "Checking" : "Restoring",
                                       pluralize(progress_.total_partitions, "partition")));
  BackupReader reader(cluster_.environment(), *store_, source_.point, pack_cache_bytes);
  MOLDAU_CO_CHECK(to_client_result(co_await for_each_concurrently(progress_.total_partitions, [&](size_t index) {
    return restore_partition(static_cast<int32_t>(index), reader);
  })));
  if (options_.common.is_dry_run) co_return report_;
  if (options_.new_name == options_.topic)
    if (const log_result<> restored = co_await restore_offsets(reader); !restored)
      report_.steps.push_back(fmt::format("Set the offsets of the groups yourself: {}", restored.error().message));
  const std::vector<client::ConfigChange> changes{{std::string(restore_point_config), std::nullopt}};
  MOLDAU_CO_CHECK(co_await client::alter_topic_configs(cluster_, options_.new_name, changes, false));
  co_return report_;
}

}  // namespace

task<client_result<RestoreReport>> restore_topic(client::Cluster& cluster, objects::StorePtr store,
                                                 TopicRestoreOptions options) {
  TopicRestore restore(cluster, std::move(store), std::move(options));
  co_return co_await restore.run();
}

}  // namespace moldau::tiers
