#include "tiers/restore/restore.h"

#include <fmt/ranges.h>

#include <random>

#include "base/human_readable.h"
#include "tiers/bucket/retrying_store.h"
#include "tiers/catalog/metadata_records.h"
#include "tiers/restore/cluster_plan.h"
#include "tiers/restore/former_cluster.h"
#include "tiers/restore/partition_restore.h"
#include "tiers/restore/takeover.h"

namespace moldau::tiers {

using runtime::task;

namespace {

constexpr int64_t leader_epoch_margin = 1000;
constexpr int64_t producer_id_margin = 1'000'000'000;
// The schedule journal holds metadata offsets, and a broker waits until it has reached them.
constexpr int64_t metadata_offset_margin = 1'000'000'000;

// The same for the same text, on every machine.
Uuid uuid_from(std::string_view text) {
  std::seed_seq seed(text.begin(), text.end());
  std::mt19937_64 random(seed);
  // An id that starts with a dash would look like an option.
  return {static_cast<int64_t>(random() >> 1), static_cast<int64_t>(random())};
}

class ClusterRestore {
 public:
  ClusterRestore(runtime::Environment& environment, objects::StorePtr store, const metadata::LoadedConfig& config,
                 RestoreOptions options)
      : environment_(environment),
        config_(config),
        node_id_(config.node.node_id.value()),
        options_(std::move(options)),
        store_(make_retrying_store(std::move(store), takes_over() ? StoreAccess::read_write : StoreAccess::read)),
        directories_(environment, config.node) {}

  task<log_result<RestoreReport>> run();

 private:
  struct Job {
    const PlannedTopic* topic = nullptr;
    int32_t index = 0;
  };

  [[nodiscard]] bool takes_over() const { return !options_.common.is_dry_run && !options_.is_read_only; }
  [[nodiscard]] bool has_point() const { return !source_.point.point.tables.empty(); }
  log_result<> choose_first_voter();
  task<log_result<>> choose_point();
  task<log_result<>> plan();
  task<log_result<>> find_counters();
  task<log_result<>> add_segments_only(const PlannedTopic& topic, int32_t index);
  log_result<> choose_identity();
  void add_steps();
  // Returns false if the node can join the running cluster instead.
  task<log_result<bool>> check_former_cluster();
  task<log_result<>> restore_partitions();
  task<log_result<>> restore(Job job, const RestoredLogs& logs, BackupReader& reader);
  task<log_result<>> restore_segment_records(Job job);
  task<log_result<>> read_segment_record(std::string key, std::optional<RemoteSegment>& segment);
  log_result<> on_loss(std::string_view subject, const storage::Error& error);
  [[nodiscard]] LogWriter::Target target_of(const Job& job);

  runtime::Environment& environment_;
  const metadata::LoadedConfig& config_;
  int32_t node_id_;
  RestoreOptions options_;
  objects::StorePtr store_;
  NodeDirectories directories_;
  Inventory inventory_;
  std::optional<EarlierRestore> earlier_;
  bool joins_earlier_ = false;  // other nodes, or an interrupted run, have begun this restore
  Owner owner_;
  RestoreSource source_;
  ClusterPlan plan_;
  Counters counters_;
  RestoreProgress progress_;
  RestoreReport report_;
};

// Two controllers that each start as the only voter would form two clusters.
log_result<> ClusterRestore::choose_first_voter() {
  const metadata::NodeConfig& node = config_.node;
  if (!node.quorum.voters.empty()) {
    options_.first_voter =
        node.quorum.voters.size() == 1 ? std::optional(node.quorum.voters.front().id.value()) : std::nullopt;
  } else if (!options_.first_voter && node.is_in_cluster()) {
    return restore_refusal(
        "a dynamic quorum starts with one voter. Name the same controller on all nodes: --first-voter ID");
  } else if (!options_.first_voter) {
    options_.first_voter = node_id_;
  }
  if (options_.first_voter == node_id_ && !node.is_controller)
    return restore_refusal(fmt::format("node {} is no controller, so it cannot be the first voter", node_id_));
  return {};
}

task<log_result<>> ClusterRestore::choose_point() {
  const std::optional<int64_t> at_ms = options_.common.at_ms;
  if (inventory_.owner) {
    MOLDAU_CO_TRY(earlier_, co_await find_earlier_restore(*store_, *inventory_.owner));
  }
  if (!at_ms) report_missing_points(inventory_, report_);
  if (inventory_.points.empty() && !inventory_.partitions.empty() && !at_ms) {
    const std::string text =
        "The store has no restore point, so only remote segments come back: no settings, ACLs or offsets.";
    (inventory_.owner ? report_.losses : report_.notes).push_back(text);
    co_return log_result<>{};
  }
  MOLDAU_CO_TRY(const std::vector<PointName> candidates, points_until(inventory_.points, at_ms, store_->location()));
  // Once the new cluster has a complete point, every partition has a leader, and a late node can start empty.
  joins_earlier_ = !options_.is_read_only && earlier_ && earlier_->point &&
                   !earlier_->finished_nodes.contains(node_id_) &&
                   std::ranges::none_of(inventory_.points, [this](const PointName& name) {
                     return name.is_complete && name.generation >= inventory_.owner->generation;
                   });
  if (joins_earlier_ && at_ms && candidates.front() != *earlier_->point) {
    if (!earlier_->finished_nodes.empty() && !options_.is_forced && !options_.common.is_dry_run)
      co_return restore_refusal(
          fmt::format("the nodes {0} were restored from the point of {1}. Use --at {1} here too. To start over with "
                      "this node, add --force",
                      fmt::join(earlier_->finished_nodes, ", "), format_timestamp(earlier_->point->time_ms)));
    joins_earlier_ = false;
  }
  const PointName name = joins_earlier_ ? *earlier_->point : candidates.front();
  MOLDAU_CO_TRY(source_, co_await load_source(environment_, *store_, name, inventory_.points));
  report_.point_ms = name.time_ms;
  report_.former_cluster_id = source_.point.point.cluster_id;
  report_lacks(source_.point.point, "", inventory_.points, report_);
  co_return log_result<>{};
}

// Every history may have clients that outlive it. An owner without a point may have used up one margin.
task<log_result<>> ClusterRestore::find_counters() {
  std::map<Uuid, PointName> newest;
  for (const PointName& name : inventory_.points)
    if (name.generation < owner_.generation) newest[name.history] = name;
  int64_t epoch = counters_.leader_epoch.value();
  for (const auto& [history, name] : newest) {
    log_result<Point> point = co_await get_point(*store_, name);
    if (!point && !is_lost_object(point.error())) co_return fail(std::move(point.error()));
    const Point& known = point ? *point : source_.point.point;
    epoch = std::max<int64_t>(epoch, known.max_leader_epoch.value());
    counters_.next_producer_id = std::max(counters_.next_producer_id, known.next_producer_id);
    counters_.metadata_offset = std::max(counters_.metadata_offset, Offset(known.metadata_offset));
  }
  int64_t known_generation = 0;
  for (const auto& [history, name] : newest) known_generation = std::max(known_generation, name.generation);
  const int64_t margins = std::min<int64_t>(owner_.generation - known_generation, 1000);
  if (epoch > INT32_MAX / 2)
    co_return restore_refusal(fmt::format("the store has the implausible leader epoch {}", epoch));
  counters_.leader_epoch = LeaderEpoch(static_cast<int32_t>(epoch + margins * leader_epoch_margin));
  counters_.next_producer_id += margins * producer_id_margin;
  counters_.metadata_offset = counters_.metadata_offset + margins * metadata_offset_margin;
  co_return log_result<>{};
}

task<log_result<>> ClusterRestore::add_segments_only(const PlannedTopic& topic, int32_t index) {
  const auto stored = inventory_.partitions.find({topic.id, index});
  if (stored == inventory_.partitions.end()) co_return log_result<>{};
  const LeaderEpoch limit = has_point() ? counters_.leader_epoch : LeaderEpoch(INT32_MAX);
  MOLDAU_CO_TRY(SegmentsOnly found, co_await find_segments_only(*store_, stored->second, limit));
  for (const OffsetRange& gap : found.gaps)
    report_.losses.push_back(
        fmt::format("{}-{}: no complete segment holds offsets {} to {}", topic.name, index, gap.from, gap.to - 1));
  if (!has_point() && !found.backup.epochs.empty()) {
    counters_.leader_epoch = std::max(counters_.leader_epoch, found.backup.epochs.back().epoch);
    counters_.next_producer_id = std::max(counters_.next_producer_id, found.max_producer_id + 1);
  }
  source_.point.table.partitions[stored->first] = std::make_shared<const PartitionBackup>(std::move(found.backup));
  co_return log_result<>{};
}

// The ids follow from all that decides the metadata, so nodes that disagree on it cannot form a cluster.
log_result<> ClusterRestore::choose_identity() {
  std::vector<std::string> users;
  for (const metadata::MetadataRecord& record : options_.users)
    users.push_back(std::get<protocol::UserScramCredentialRecord>(record.message).name);
  const std::string source =
      has_point() ? source_.point.point.name.key() : runtime::random_uuid(environment_).to_string();
  const std::string choices = fmt::format("{} {} {} {} {} {}", source, owner_.generation, plan_.brokers,
                                          options_.first_voter.value_or(-1), users, options_.is_read_only);
  owner_.cluster_id = report_.cluster_id = uuid_from("cluster " + choices).to_string();
  plan_.metadata_topic().id = uuid_from("history " + choices);
  if (!joins_earlier_ || owner_ == inventory_.owner) return {};
  return restore_refusal(
      fmt::format("the nodes {} were restored with other options. Use the same --brokers, --first-voter "
                  "and --add-scram here. To start over, empty one of those nodes and restore it first",
                  fmt::join(earlier_->finished_nodes, ", ")));
}

task<log_result<>> ClusterRestore::plan() {
  options_.common.on_stage(fmt::format("Listing {}", store_->location()));
  MOLDAU_CO_TRY(inventory_, co_await take_inventory(*store_));
  MOLDAU_CO_CHECK(co_await choose_point());
  if (!has_point() && (config_.node.is_in_cluster() || !options_.brokers.empty()))
    co_return restore_refusal("a store without restore points can only be restored onto one node that has both roles");
  auto planned = plan_cluster(
      {source_.metadata, inventory_, config_, options_.users, options_.brokers, options_.is_read_only}, report_);
  if (!planned) co_return restore_refusal(std::move(planned.error()));
  plan_ = std::move(*planned);
  const int64_t last_generation = std::max(inventory_.owner ? inventory_.owner->generation : 0,
                                           inventory_.points.empty() ? 0 : inventory_.points.back().generation);
  owner_.generation = last_generation + (joins_earlier_ ? 0 : 1);
  log_result<> identity = choose_identity();
  if (!identity && earlier_->finished_nodes.empty()) {  // only an interrupted run had other options
    joins_earlier_ = false;
    ++owner_.generation;
    identity = choose_identity();
  }
  MOLDAU_CO_CHECK(std::move(identity));
  if (has_point()) MOLDAU_CO_CHECK(co_await find_counters());
  for (const auto& [name, topic] : plan_.topics) {
    const auto count = static_cast<int32_t>(topic.replicas.size());
    const bool is_backed_up = has_point() && plan_.is_backed_up(topic);
    if (!is_backed_up && plan_.log_config(topic).is_tiered)
      MOLDAU_CO_CHECK(co_await for_each_concurrently(
          topic.replicas.size(), [&](size_t index) { return add_segments_only(topic, static_cast<int32_t>(index)); }));
    if (name == remote_log_metadata_topic || name == protocol::transaction_state_topic) continue;
    report_topic(inventory_, source_.point, {name, topic.id}, count, report_);
    report_.topics[name].is_backed_up = is_backed_up;
  }
  if (!has_point()) MOLDAU_CO_CHECK(co_await find_counters());
  co_return log_result<>{};
}

void ClusterRestore::add_steps() {
  std::set<int32_t> others = plan_.brokers;
  for (const metadata::QuorumVoter& voter : config_.node.quorum.voters) others.insert(voter.id.value());
  if (options_.first_voter) others.insert(*options_.first_voter);
  others.erase(node_id_);
  if (joins_earlier_) std::erase_if(others, [this](int32_t node) { return earlier_->finished_nodes.contains(node); });
  if (!others.empty())
    report_.steps.insert(
        report_.steps.begin(),
        fmt::format(
            "Restore the nodes {} with the same options{}.", fmt::join(others, ", "),
            options_.is_read_only || options_.common.at_ms ? ", and --at " + format_timestamp(report_.point_ms) : ""));
}

task<log_result<bool>> ClusterRestore::check_former_cluster() {
  if (!takes_over() || options_.is_forced || joins_earlier_) co_return true;
  options_.common.on_stage("Checking that the former cluster has stopped");
  const FormerClusterQuery query{inventory_, plan_.former_brokers, options_.connection, options_.quiet_ms};
  MOLDAU_CO_TRY(const std::optional<std::string> sign, co_await find_sign_of_life(environment_, *store_, query));
  MOLDAU_CO_TRY(const std::optional<Owner> owner, to_log_result(co_await find_owner(*store_)));
  if (!sign || owner == owner_) co_return true;  // the sign may be that of another node of this restore
  if (options_.is_optional && earlier_) co_return false;
  co_return restore_refusal(
      fmt::format("the cluster that uses {} seems to be running: {}. A node that is to join it needs no restore. "
                  "Otherwise, stop it "
                  "first. For a drill, add --read-only; to take the store away from it, add --force",
                  store_->location(), *sign));
}

LogWriter::Target ClusterRestore::target_of(const Job& job) {
  return {job.topic->name,
          job.topic->id,
          job.index,
          plan_.log_config(*job.topic),
          has_point() ? report_.point_ms : environment_.wall_clock_ms(),
          options_.common.is_dry_run ? nullptr : &directories_.next_log_directory()};
}

// The listing has shown the missing objects already.
log_result<> ClusterRestore::on_loss(std::string_view subject, const storage::Error& error) {
  if (is_damage(error) || report_.losses.empty())
    report_.losses.push_back(fmt::format("{}: {}", subject, error.message));
  if (options_.common.accepts_losses || options_.common.is_dry_run) return {};
  return fail(storage::Error(
      protocol::ErrorCode::corrupt_message,
      fmt::format("{}: {}. Or use an earlier point with --at, or add --accept-losses", subject, error.message)));
}

task<log_result<>> ClusterRestore::restore(Job job, const RestoredLogs& logs, BackupReader& reader) {
  const std::string& name = job.topic->name;
  if (name == remote_log_metadata_topic) {
    MOLDAU_CO_CHECK(co_await restore_segment_records(job));
  } else {
    const bool has_positions = name == protocol::offsets_topic || name == protocol::share_group_state_topic;
    const PartitionRestoreInput input{
        .environment = environment_,
        .store = *store_,
        .reader = reader,
        .backup = source_.point.table.find({job.topic->id, job.index}),
        .target = target_of(job),
        .leader_epoch = counters_.leader_epoch,
        .logs = has_positions ? &logs : nullptr,
        .on_loss = [&](const storage::Error& error) { return on_loss(fmt::format("{}-{}", name, job.index), error); },
        .on_read =
            [this](uint64_t size_bytes) {
              progress_.bytes += size_bytes;
              options_.common.on_progress(progress_);
            }};
    MOLDAU_CO_TRY(std::vector<LoweredOffset> lowered, co_await restore_partition(input));
    std::ranges::move(lowered, std::back_inserter(report_.lowered_offsets));
  }
  ++progress_.partitions;
  options_.common.on_progress(progress_);
  co_return log_result<>{};
}

task<log_result<>> ClusterRestore::read_segment_record(std::string key, std::optional<RemoteSegment>& segment) {
  log_result<Manifest> manifest = co_await confirm_damage([&] { return get_manifest(*store_, key); });
  if (!manifest && is_lost_object(manifest.error())) co_return on_loss("a remote segment", manifest.error());
  if (!manifest) co_return fail(std::move(manifest.error()));
  segment = std::move(manifest->segment);
  co_return log_result<>{};
}

// Only the segments of the point get records. The new leaders sweep the others, once no history needs them.
task<log_result<>> ClusterRestore::restore_segment_records(Job job) {
  std::vector<std::string> keys;
  for (const auto& [name, topic] : plan_.topics)
    for (int32_t index = 0; index < std::ssize(topic.replicas); ++index)
      for (const SegmentRef& segment : source_.point.table.find({topic.id, index}).segments)
        if (metadata_partition_of({topic.id, index}, static_cast<int32_t>(job.topic->replicas.size())) == job.index)
          keys.push_back(object_key(name, {topic.id, index}, segment, ObjectKind::manifest));
  std::vector<std::optional<RemoteSegment>> segments(keys.size());
  MOLDAU_CO_CHECK(
      co_await for_each_concurrently(keys.size(), [&](size_t i) { return read_segment_record(keys[i], segments[i]); }));
  std::vector<groups::CoordinatorRecord> records;
  for (const std::optional<RemoteSegment>& segment : segments)
    for (const SegmentState state : {SegmentState::copy_started, SegmentState::copied})
      if (segment)
        records.push_back(
            {{}, encode_metadata_record(*segment, state, segment->broker_id, segment->event_timestamp_ms)});
  LogWriter writer(environment_, target_of(job));
  log_result<> written = co_await writer.append_records(records, counters_.leader_epoch);
  if (written) written = co_await writer.close();
  (void)co_await writer.discard();
  co_return written;
}

task<log_result<>> ClusterRestore::restore_partitions() {
  constexpr uint64_t pack_cache_bytes = 256 << 20;
  std::vector<Job> jobs;
  RestoredLogs logs;
  for (const auto& [name, topic] : plan_.topics) {
    logs[name].id = topic.id;
    for (int32_t index = 0; const std::vector<int32_t>& replicas : topic.replicas) {
      const PartitionBackup& backup = source_.point.table.find({topic.id, index});
      logs[name].partitions.push_back({backup.log_start, backup.end});
      if (options_.common.is_dry_run || (config_.node.is_broker && std::ranges::count(replicas, node_id_) > 0)) {
        jobs.push_back({&topic, index});
        progress_.total_bytes += backup.extent_bytes();
      }
      ++index;
    }
  }
  progress_.total_partitions = jobs.size();
  options_.common.on_stage(
      fmt::format("{} {}", options_.common.is_dry_run ? "Checking" : "Restoring", pluralize(jobs.size(), "partition")));
  BackupReader reader(environment_, *store_, source_.point,
                      std::min<uint64_t>(pack_cache_bytes, environment_.memory_limit_bytes() / 4));
  co_return co_await for_each_concurrently(jobs.size(), [&](size_t i) { return restore(jobs[i], logs, reader); });
}

task<log_result<RestoreReport>> ClusterRestore::run() {
  using Outcome = RestoreReport::Outcome;
  const bool is_dry_run = options_.common.is_dry_run;
  const log_result<> is_empty = co_await directories_.check();
  if (!is_empty && options_.is_optional && is_empty.error().io_error_number == 0)
    co_return RestoreReport{Outcome::not_needed};
  if (!is_empty && !is_dry_run) co_return fail(storage::Error(is_empty.error()));
  if (!is_empty) report_.notes.push_back(fmt::format("A restore would be refused: {}.", is_empty.error().message));
  if (log_result<> chosen = choose_first_voter(); !chosen && !is_dry_run) co_return fail(std::move(chosen.error()));
  MOLDAU_CO_CHECK(co_await plan());
  if (is_dry_run) MOLDAU_CO_CHECK(co_await restore_partitions());
  if (!report_.losses.empty() && !options_.common.accepts_losses)
    report_.outcome = Outcome::stopped_by_losses;
  else if (!report_.differences.empty() && !options_.accepts_differences)
    report_.outcome = Outcome::stopped_by_differences;
  if (report_.outcome != Outcome::restored && !(options_.is_optional && earlier_)) co_return report_;
  MOLDAU_CO_TRY(const bool is_needed, co_await check_former_cluster());
  if (!is_needed) co_return RestoreReport{Outcome::not_needed};
  if (report_.outcome != Outcome::restored) co_return report_;
  add_steps();
  if (is_dry_run) co_return report_;

  MOLDAU_CO_CHECK(co_await directories_.claim());
  const auto point = has_point() ? std::optional(source_.point.point.name) : std::nullopt;
  if (takes_over()) MOLDAU_CO_CHECK(co_await take_store_over(*store_, owner_, plan_.metadata_topic().id, point));
  MOLDAU_CO_CHECK(co_await restore_partitions());
  std::ranges::sort(report_.lowered_offsets);
  options_.common.on_stage("Writing the metadata");
  if (takes_over()) MOLDAU_CO_CHECK(co_await check_store_owner(*store_, owner_));
  NodeDirectories::NewMetadata metadata{.cluster_id = owner_.cluster_id,
                                        .end_offset = counters_.metadata_offset,
                                        .broker_epoch = counters_.broker_epoch(),
                                        .timestamp_ms = has_point() ? report_.point_ms : environment_.wall_clock_ms(),
                                        .is_sole_voter = options_.first_voter == node_id_};
  if (metadata.is_sole_voter || (config_.node.is_controller && !options_.first_voter))
    metadata.records = snapshot_records(plan_, counters_);
  MOLDAU_CO_CHECK(co_await directories_.finish(std::move(metadata)));
  // Without this object, only a second restore of this node is taken for a part of the first.
  if (takes_over()) (void)co_await record_finished_node(*store_, owner_, node_id_);
  co_return report_;
}

}  // namespace

task<log_result<RestoreReport>> restore_cluster(runtime::Environment& environment, objects::StorePtr store,
                                                const metadata::LoadedConfig& config, RestoreOptions options) {
  ClusterRestore restore(environment, std::move(store), config, std::move(options));
  co_return co_await restore.run();
}

}  // namespace moldau::tiers
