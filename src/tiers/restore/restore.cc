#include "tiers/restore/restore.h"

#include "base/human_readable.h"
#include "tiers/bucket/patient_store.h"
#include "tiers/catalog/metadata_records.h"
#include "tiers/catalog/tail_plan.h"
#include "tiers/restore/cluster_plan.h"
#include "tiers/restore/former_cluster.h"
#include "tiers/restore/partition_restore.h"

namespace moldau::tiers {

using runtime::task;

namespace {

constexpr int64_t producer_id_margin = 1'000'000'000;
// The schedule journal holds metadata offsets, and a broker waits until it has reached them.
constexpr int64_t metadata_offset_margin = 1'000'000'000;

std::unexpected<storage::Error> refusal(std::string message) {
  return fail(storage::Error(protocol::ErrorCode::invalid_config, std::move(message)));
}

class ClusterRestore {
 public:
  ClusterRestore(runtime::Environment& environment, objects::StorePtr store, const metadata::LoadedConfig& config,
                 RestoreOptions options)
      : environment_(environment),
        config_(config),
        options_(std::move(options)),
        store_(make_patient_store(std::move(store), takes_over() ? StoreAccess::read_write : StoreAccess::read)),
        directories_(environment, config.node) {}

  task<log_result<RestoreReport>> run();

 private:
  struct Job {
    PlannedTopic* topic = nullptr;
    int32_t index = 0;
    storage::LogConfig config;
  };
  struct Unrestored {
    std::string key;
    uint64_t size_bytes = 0;
    uint32_t crc32c = 0;
    bool should_delete = false;
  };

  [[nodiscard]] bool takes_over() const { return !options_.is_dry_run && !options_.is_read_only; }
  task<log_result<>> check_node();
  task<log_result<>> plan();
  task<log_result<metadata::MetadataRecords>> read_snapshot();
  task<log_result<>> take_over();
  task<log_result<>> check_ownership();
  void set_aside_stale_tails(const PlannedTopic& topic);
  task<log_result<>> restore_partitions();
  task<log_result<>> restore(Job job, const RestoredLogs* logs);
  void record(const Job& job, const StoredPartition& stored, RestoredPartition restored);
  void report_unknown_tails();
  task<log_result<>> write_segment_records();
  task<log_result<>> preserve(Unrestored object);
  [[nodiscard]] LogWriter::Target target_of(const Job& job);

  runtime::Environment& environment_;
  const metadata::LoadedConfig& config_;
  RestoreOptions options_;
  objects::StorePtr store_;
  NodeDirectories directories_;
  Inventory inventory_;
  Owner owner_;
  // Each restore since the snapshot was written may have used up one margin of epochs and ids, and left no trace.
  int32_t margins_ = 1;
  Offset metadata_offset_{0};  // of the snapshot
  ClusterPlan plan_;
  RestoredLogs logs_;
  std::map<PartitionId, std::vector<RemoteSegmentPtr>> segments_;
  std::vector<Unrestored> unrestored_;
  RestoreProgress progress_;
  RestoreReport report_;
};

task<log_result<>> ClusterRestore::check_node() {
  const metadata::NodeConfig& node = config_.node;
  if (!node.is_broker || !node.is_controller)
    co_return refusal("a restore starts with one node that has both roles: set process.roles=broker,controller");
  if (node.quorum.voters.size() > 1)
    co_return refusal(
        "a restore starts with one controller, but controller.quorum.voters lists several. Replace it with "
        "controller.quorum.bootstrap.servers, and add the others later with moldau cluster add-voter");
  co_return co_await directories_.check();
}

task<log_result<metadata::MetadataRecords>> ClusterRestore::read_snapshot() {
  for (const StoredSnapshot& snapshot : inventory_.snapshots) {
    const auto object = co_await get_with_checksum(*store_, snapshot.key(), snapshot.size_bytes, snapshot.crc32c);
    if (!object && is_not_found(object.error())) continue;
    if (!object) co_return fail(storage::Error(object.error()));
    auto records = decode_metadata_snapshot(snapshot, *object);
    if (records) {
      report_.snapshot_ms = snapshot.modified_ms;
      metadata_offset_ = Offset(snapshot.offset);
      margins_ = static_cast<int32_t>(std::clamp<int64_t>(owner_.generation - snapshot.generation, 1, 1000));
      co_return std::move(*records);
    }
    report_.damage.push_back(
        fmt::format("the metadata snapshot {} is damaged ({}), so its changes to topics, settings "
                    "and ACLs are lost",
                    snapshot.key(), records.error()));
    unrestored_.push_back({snapshot.key(), snapshot.size_bytes, snapshot.crc32c});
  }
  margins_ = static_cast<int32_t>(std::min<int64_t>(owner_.generation, 1000));
  report_.notes.emplace_back("The store has no usable metadata snapshot, so no settings, ACLs or quotas are restored.");
  co_return metadata::MetadataRecords();
}

task<log_result<>> ClusterRestore::plan() {
  options_.on_stage(fmt::format("Listing {}", store_->location()));
  MOLDAU_CO_TRY(inventory_, co_await take_inventory(*store_));
  if (inventory_.snapshots.empty() && inventory_.partitions.empty())
    co_return refusal(
        fmt::format("{} holds no backup and no remote segments. Check the bucket and the prefix", store_->location()));
  const int64_t generation = std::max(inventory_.owner ? inventory_.owner->generation : 0,
                                      inventory_.snapshots.empty() ? 0 : inventory_.snapshots.front().generation);
  owner_ = {generation + 1, runtime::random_uuid(environment_).to_string()};
  report_.cluster_id = owner_.cluster_id;
  if (inventory_.owner) report_.former_cluster_id = inventory_.owner->cluster_id;
  MOLDAU_CO_TRY(const metadata::MetadataRecords snapshot, co_await read_snapshot());
  auto planned =
      plan_cluster({snapshot, inventory_, config_, runtime::random_uuid(environment_), options_.is_read_only}, report_);
  if (!planned) co_return refusal(std::move(planned.error()));
  plan_ = std::move(*planned);
  co_return log_result<>{};
}

task<log_result<>> ClusterRestore::check_ownership() {
  MOLDAU_CO_TRY(const std::optional<Owner> owner, to_log_result(co_await find_owner(*store_)));
  if (owner == owner_) co_return log_result<>{};
  co_return refusal(fmt::format("another restore has taken over {}. Run only one at a time", store_->location()));
}

// The former cluster stops writing and deleting once it sees the new owner.
task<log_result<>> ClusterRestore::take_over() {
  MOLDAU_CO_CHECK(to_log_result(co_await put_owner(*store_, owner_, plan_.metadata_topic().id)));
  co_return co_await check_ownership();
}

LogWriter::Target ClusterRestore::target_of(const Job& job) {
  NodeDirectories::Directory* const directory = options_.is_dry_run ? nullptr : &directories_.next_log_directory();
  if (directory != nullptr) job.topic->partitions[static_cast<size_t>(job.index)].directory = directory->id;
  return {job.topic->name, job.topic->id, job.index, job.config, directory};
}

task<log_result<>> ClusterRestore::restore(Job job, const RestoredLogs* logs) {
  const StoredPartition stored = std::exchange(inventory_.partitions[{job.topic->id, job.index}], {});
  uint64_t unread_bytes = 0;
  for (const Tail& tail : stored.tails) unread_bytes += tail.size_bytes;
  const auto on_read = [&](uint64_t size_bytes) {
    size_bytes = std::min(size_bytes, unread_bytes);
    unread_bytes -= size_bytes;
    progress_.bytes += size_bytes;
    options_.on_progress(progress_);
  };
  const PartitionRestoreInput input{.environment = environment_,
                                    .store = *store_,
                                    .target = target_of(job),
                                    .known_epoch = job.topic->partitions[static_cast<size_t>(job.index)].leader_epoch,
                                    .epoch_margin = margins_ * restore_epoch_margin,
                                    .logs = logs,
                                    .on_read = on_read};
  log_result<RestoredPartition> restored = co_await restore_partition(input, stored);
  if (!restored) {
    restored.error().message = fmt::format("{}-{}: {}", job.topic->name, job.index, restored.error().message);
    co_return fail(std::move(restored.error()));
  }
  record(job, stored, std::move(*restored));
  ++progress_.partitions;
  on_read(unread_bytes);
  co_return log_result<>{};
}

void ClusterRestore::record(const Job& job, const StoredPartition& stored, RestoredPartition restored) {
  PlannedTopic& topic = *job.topic;
  topic.partitions[static_cast<size_t>(job.index)].leader_epoch = restored.leader_epoch;
  plan_.next_producer_id = std::max(plan_.next_producer_id, restored.max_producer_id + 1);
  if (restored.has_remote_records && !plan_.log_config(topic).is_tiered) {
    make_tiered(topic);
    report_.notes.push_back(
        fmt::format("The topic {} was not tiered in the metadata snapshot, but has remote segments. It is tiered now, "
                    "with unlimited "
                    "retention.",
                    topic.name));
  }
  RestoredTopicReport& summary = report_.topics[topic.name];
  ++summary.partitions;
  summary.offsets += restored.offsets.end - restored.offsets.log_start;
  summary.remote_bytes += restored.remote_bytes;
  summary.local_bytes += restored.local_bytes;
  summary.aborted_transactions += restored.aborted_transactions;
  summary.is_damaged = summary.is_damaged || !restored.damage.empty();
  for (const Tail& tail : stored.tails) summary.newest_object_ms = std::max(summary.newest_object_ms, tail.modified_ms);
  for (const objects::ObjectInfo& object : stored.objects)
    summary.newest_object_ms = std::max(summary.newest_object_ms, object.modified_ms);
  summary.is_backed_up = summary.newest_object_ms >= 0 || is_backed_up(topic.name, job.config);
  for (const std::string& text : restored.damage)
    report_.damage.push_back(fmt::format("{}-{}: {}", topic.name, job.index, text));
  for (const std::string& text : restored.notes)
    report_.notes.push_back(fmt::format("{}-{}: {}.", topic.name, job.index, text));
  std::ranges::move(restored.lowered_offsets, std::back_inserter(report_.lowered_offsets));
  for (const Tail& tail : restored.unrestored)
    unrestored_.push_back({tail.key(), tail.size_bytes, tail.crc32c,
                           std::ranges::count(restored.misleading, tail.key(), &Tail::key) > 0});
  logs_[topic.name].partitions[static_cast<size_t>(job.index)] = std::move(restored.offsets);
  segments_[{topic.id, job.index}] = std::move(restored.segments);
}

// A topic that is no longer backed up keeps its tails for a while, with records that may have been deleted since.
void ClusterRestore::set_aside_stale_tails(const PlannedTopic& topic) {
  std::vector<StoredPartition*> partitions;
  for (int32_t index = 0; index < std::ssize(topic.partitions); ++index)
    partitions.push_back(&inventory_.partitions[{topic.id, index}]);
  const auto is_newer = [this](const Tail& tail) { return tail.modified_ms >= report_.snapshot_ms; };
  for (const StoredPartition* stored : partitions)
    if (!stored->objects.empty() || std::ranges::any_of(stored->tails, is_newer)) return;
  const size_t before = unrestored_.size();
  for (StoredPartition* stored : partitions)
    for (const Tail& tail : std::exchange(stored->tails, {}))
      unrestored_.push_back({tail.key(), tail.size_bytes, tail.crc32c});
  if (unrestored_.size() > before)
    report_.notes.push_back(fmt::format(
        "The topic {} was no longer tiered or compacted, so its outdated backup is not restored.", topic.name));
}

// Positions come last, because they are lowered to the ends of the other logs.
task<log_result<>> ClusterRestore::restore_partitions() {
  std::vector<Job> records;
  std::vector<Job> positions;
  for (auto& [name, topic] : plan_.topics) {
    logs_[name] = {topic.id, std::vector<RestoredOffsets>(topic.partitions.size())};
    if (name == remote_log_metadata_topic) continue;
    const bool has_positions = name == protocol::offsets_topic || name == protocol::share_group_state_topic;
    const storage::LogConfig config = plan_.log_config(topic);
    if (!is_backed_up(name, config)) set_aside_stale_tails(topic);
    for (int32_t index = 0; index < std::ssize(topic.partitions); ++index) {
      (has_positions ? positions : records).push_back({&topic, index, config});
      for (const Tail& tail : inventory_.partitions[{topic.id, index}].tails) progress_.total_bytes += tail.size_bytes;
    }
  }
  progress_.total_partitions = records.size() + positions.size();
  options_.on_stage(fmt::format("{} {}", options_.is_dry_run ? "Checking" : "Restoring",
                                pluralize(progress_.total_partitions, "partition")));
  MOLDAU_CO_CHECK(
      co_await for_each_concurrently(records.size(), [&](size_t i) { return restore(records[i], nullptr); }));
  co_return co_await for_each_concurrently(positions.size(), [&](size_t i) { return restore(positions[i], &logs_); });
}

// The partitions that were restored have been emptied.
void ClusterRestore::report_unknown_tails() {
  std::map<Uuid, uint64_t> sizes;
  for (const auto& [id, stored] : inventory_.partitions)
    for (const Tail& tail : stored.tails) {
      sizes[id.topic_id] += tail.size_bytes;
      unrestored_.push_back({tail.key(), tail.size_bytes, tail.crc32c});
    }
  for (const auto& [id, size_bytes] : sizes)
    report_.notes.push_back(fmt::format(
        "{} under {} are not restored, because no topic has that id. It was deleted, or is newer than the snapshot.",
        format_size(size_bytes), tails_prefix(id)));
}

// Segments of other histories and below the log start offset are recorded too, so that the cluster deletes them when
// the lost one would have.
task<log_result<>> ClusterRestore::write_segment_records() {
  PlannedTopic& topic = plan_.metadata_topic();
  const auto count = static_cast<int32_t>(topic.partitions.size());
  for (int32_t index = 0; index < count; ++index) {
    std::vector<groups::CoordinatorRecord> records;
    for (const auto& [id, segments] : segments_) {
      if (segments.empty() || metadata_partition_of(id, count) != index) continue;
      for (const RemoteSegmentPtr& segment : segments)
        for (const SegmentState state : {SegmentState::copy_started, SegmentState::copied})
          records.push_back(
              {{}, encode_metadata_record(*segment, state, segment->broker_id, segment->event_timestamp_ms)});
    }
    LogWriter writer(environment_, target_of({&topic, index, plan_.log_config(topic)}));
    log_result<> written = co_await writer.append_records(records, LeaderEpoch(0));
    if (written) written = co_await writer.close();
    (void)co_await writer.discard();
    MOLDAU_CO_CHECK(std::move(written));
  }
  co_return log_result<>{};
}

task<log_result<>> ClusterRestore::preserve(Unrestored object) {
  log_result<Bytes> bytes = co_await get_with_checksum(*store_, object.key, object.size_bytes, object.crc32c);
  if (!bytes) co_return is_not_found(bytes.error()) ? log_result<>{} : fail(std::move(bytes.error()));
  const std::string copy = fmt::format("{}unrestored/{}", own_prefix, object.key.substr(own_prefix.size()));
  MOLDAU_CO_CHECK(to_log_result(co_await store_->put(copy, std::move(*bytes))));
  if (object.should_delete) MOLDAU_CO_CHECK(to_log_result(co_await store_->remove(object.key)));
  co_return log_result<>{};
}

task<log_result<RestoreReport>> ClusterRestore::run() {
  const log_result<> checked = co_await check_node();
  if (!checked && !options_.is_dry_run) co_return fail(storage::Error(checked.error()));
  if (!checked) report_.notes.push_back(fmt::format("A restore would be refused: {}.", checked.error().message));
  MOLDAU_CO_CHECK(co_await plan());
  if (takes_over() && !options_.is_forced) {
    options_.on_stage("Checking that the former cluster has stopped");
    const FormerClusterQuery query{inventory_, plan_.former_brokers, options_.connection, options_.quiet_ms};
    MOLDAU_CO_TRY(const std::optional<std::string> sign, co_await find_sign_of_life(environment_, *store_, query));
    if (sign)
      co_return refusal(fmt::format(
          "the cluster that uses {} seems to be running: {}. Stop it first. For a drill, add --read-only; to take the "
          "store away from it, add --force",
          store_->location(), *sign));
  }
  if (!options_.is_dry_run) MOLDAU_CO_CHECK(co_await directories_.claim());
  if (takes_over()) MOLDAU_CO_CHECK(co_await take_over());
  MOLDAU_CO_CHECK(co_await restore_partitions());
  report_unknown_tails();
  std::ranges::sort(report_.lowered_offsets);
  if (options_.is_dry_run) co_return report_;

  options_.on_stage("Writing the metadata");
  MOLDAU_CO_CHECK(co_await write_segment_records());
  if (takes_over() && !unrestored_.empty()) {
    MOLDAU_CO_CHECK(
        co_await for_each_concurrently(unrestored_.size(), [&](size_t i) { return preserve(unrestored_[i]); }));
    report_.notes.push_back(
        fmt::format("Copied {} that could not be restored to {}unrestored/, which no cluster deletes.",
                    pluralize(unrestored_.size(), "object"), own_prefix));
  }
  if (takes_over()) MOLDAU_CO_CHECK(co_await check_ownership());
  plan_.next_producer_id += margins_ * producer_id_margin;
  plan_.settings.insert(plan_.settings.end(), options_.users.begin(), options_.users.end());
  NodeDirectories::NewMetadata metadata{owner_.cluster_id, metadata_offset_ + margins_ * metadata_offset_margin,
                                        snapshot_records(plan_, config_.node.node_id.value())};
  MOLDAU_CO_CHECK(co_await directories_.finish(std::move(metadata)));
  co_return report_;
}

}  // namespace

task<result<RestoreReport, std::string>> restore_cluster(runtime::Environment& environment, objects::StorePtr store,
                                                         const metadata::LoadedConfig& config, RestoreOptions options) {
  ClusterRestore restore(environment, std::move(store), config, std::move(options));
  log_result<RestoreReport> report = co_await restore.run();
  if (!report) co_return fail(std::move(report.error().message));
  co_return std::move(*report);
}

}  // namespace moldau::tiers
