#include "tiers/verify/verify.h"

#include "base/human_readable.h"
#include "client/admin/backup.h"
#include "client/admin/configs.h"
#include "client/admin/nodes.h"
#include "client/fetcher.h"
#include "client/producer.h"
#include "storage/log/log_types.h"
#include "tiers/bucket/client_results.h"
#include "tiers/bucket/retrying_store.h"
#include "tiers/catalog/plans.h"
#include "tiers/verify/point_check.h"

namespace moldau::tiers {

using client::client_result;
using runtime::task;

namespace {

std::unexpected<client::Error> verification_error(std::string message, std::string advice = {}) {
  return fail(
      client::Error{.kind = client::Error::Kind::server, .message = std::move(message), .advice = std::move(advice)});
}

task<client_result<std::vector<int64_t>>> offsets_at(client::Cluster& cluster, std::vector<client::OffsetQuery> queries,
                                                     int64_t timestamp) {
  for (client::OffsetQuery& query : queries) query.timestamp = timestamp;
  MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(cluster, std::move(queries)));
  std::vector<int64_t> offsets;
  for (const client::ListOffsetsResult& partition : found) {
    if (partition.error) co_return fail(client::Error(*partition.error));
    offsets.push_back(partition.offset);
  }
  co_return offsets;
}

// One comparison of the cluster with its store.
class VerifyPass {
 public:
  VerifyPass(client::Cluster& cluster, objects::ObjectStore& store, const VerifyOptions& options)
      : cluster_(cluster), store_(store), options_(options), fetcher_(cluster, {}) {}

  task<client_result<>> run();
  task<client_result<size_t>> repair();
  task<client_result<>> check_bytes();

  Verification verification;

 private:
  task<client_result<>> find_partitions();
  task<client_result<>> read_catalog();
  task<client_result<>> check_whole_store();
  task<client_result<>> check_backup(Uuid history);
  void check(const PartitionState& partition, const Catalog& before);

  client::Cluster& cluster_;
  objects::ObjectStore& store_;
  const VerifyOptions& options_;
  client::Fetcher fetcher_;
  std::vector<client::OffsetQuery> metadata_partitions_;
  std::vector<PartitionState> partitions_;
  Catalog catalog_;  // of all metadata partitions
  std::set<Uuid> announced_;
  Inventory inventory_;
  std::vector<RemoteSegmentPtr> segments_;
  std::set<std::string> opted_out_;
  PointCheck point_;
};

task<client_result<>> VerifyPass::find_partitions() {
  MOLDAU_CO_TRY(const std::vector<client::TopicMetadata> topics, co_await cluster_.all_topics());
  std::vector<std::string> names = options_.topics;
  for (const std::string& name : names)
    if (std::ranges::count(topics, name, &client::TopicMetadata::name) == 0)
      co_return fail(client::server_error(protocol::ErrorCode::unknown_topic_or_partition, "topic " + name));
  if (names.empty())
    for (const client::TopicMetadata& topic : topics) names.push_back(topic.name);
  const std::vector<std::string> keys{"moldau.backup.enable"};
  MOLDAU_CO_TRY(auto configs, co_await client::describe_topic_configs(cluster_, names, keys));
  for (const client::TopicMetadata& topic : topics) {
    const auto config = configs.find(topic.name);
    const bool is_stored = config != configs.end() && topic.name != protocol::transaction_state_topic &&
                           topic.name != remote_log_metadata_topic;
    if (is_stored && config->second[keys[0]].value == "false") opted_out_.insert(topic.name);
    for (int32_t index = 0; const client::PartitionMetadata& partition : topic.partitions) {
      if (topic.name == remote_log_metadata_topic) metadata_partitions_.push_back({{topic.name, index}});
      if (is_stored) partitions_.push_back({topic.name, {topic.id, index}, LeaderEpoch(partition.leader_epoch)});
      ++index;
    }
  }
  if (!metadata_partitions_.empty()) co_return client_result<>{};
  co_return verification_error(fmt::format("this cluster has no topic {}", remote_log_metadata_topic),
                               "Check that its brokers have moldau.remote.store, and that you may describe that topic");
}

// Continues to the current end of the metadata topic.
task<client_result<>> VerifyPass::read_catalog() {
  if (fetcher_.positions().empty()) {
    MOLDAU_CO_TRY(const auto starts, co_await offsets_at(cluster_, metadata_partitions_, client::earliest_offset));
    for (size_t i = 0; i < starts.size(); ++i) fetcher_.assign(metadata_partitions_[i].partition, starts[i]);
  }
  MOLDAU_CO_TRY(const auto ends, co_await offsets_at(cluster_, metadata_partitions_, client::latest_offset));
  const auto is_behind = [&](const auto& position) {
    return position.second < ends[static_cast<size_t>(position.first.partition)];
  };
  for (int64_t deadline_us = cluster_.retry_deadline_us(); std::ranges::any_of(fetcher_.positions(), is_behind);) {
    if (runtime::Shard::current().now_us() > deadline_us)
      co_return verification_error(fmt::format("timed out reading {}", remote_log_metadata_topic),
                                   "Check with moldau cluster status that its partitions have leaders");
    MOLDAU_CO_TRY(const std::vector<client::FetchedPartition> fetched, co_await fetcher_.poll(0));
    for (const client::FetchedPartition& partition : fetched) {
      if (partition.error && !client::should_retry(*partition.error)) co_return fail(client::Error(*partition.error));
      for (const client::FetchedRecord& record : partition.records) {
        deadline_us = cluster_.retry_deadline_us();
        auto decoded = decode_metadata_record(record.value.value_or(Bytes()));
        if (!decoded) continue;  // as the brokers do
        if (const auto* segment = std::get_if<RemoteSegment>(&*decoded)) announced_.insert(segment->id);
        catalog_.apply(std::move(*decoded), Offset(record.offset));
      }
    }
  }
  co_return client_result<>{};
}

void VerifyPass::check(const PartitionState& partition, const Catalog& before) {
  const StoredPartition& stored = inventory_.partitions[partition.id];
  PartitionCheck checked =
      check_partition(partition, stored, before.log_of(partition.id), catalog_.log_of(partition.id), announced_);
  VerifiedTopic& topic = verification.topics[partition.topic];
  topic.segments += checked.segments.size();
  for (const RemoteSegmentPtr& segment : checked.segments) topic.segment_bytes += segment->size_bytes;
  const PartitionBackup& backup = point_.point.table.find(partition.id);
  topic.packed_bytes += backup.extent_bytes();
  topic.pending_offsets += std::max<int64_t>(partition.high_watermark - std::max(backup.end, partition.log_start), 0);
  topic.is_backed_up = verification.point_ms >= 0 && !opted_out_.contains(partition.topic);
  for (Finding& finding : checked.findings)
    if (!point_.missing.contains(finding.subject)) verification.findings.push_back(std::move(finding));
  std::ranges::move(checked.segments, std::back_inserter(segments_));
}

task<client_result<>> VerifyPass::check_backup(Uuid history) {
  MOLDAU_CO_TRY(const std::optional<client::BackupStatus> status, co_await client::describe_backup(cluster_));
  const PointQuery query{.history = history,
                         .topics = {options_.topics.begin(), options_.topics.end()},
                         .at_ms = options_.at_ms,
                         .max_age_ms = status && status->interval_ms > 0 ? status->max_age_ms : -1};
  MOLDAU_CO_TRY(point_, to_client_result(co_await check_point(cluster_.environment(), store_, inventory_, query)));
  if (!point_.point.point.tables.empty()) verification.point_ms = point_.point.point.name.time_ms;
  std::ranges::copy(point_.findings, std::back_inserter(verification.findings));
  co_return client_result<>{};
}

task<client_result<>> VerifyPass::check_whole_store() {
  std::vector<Finding>& findings = verification.findings;
  MOLDAU_CO_TRY(const client::ClusterDescription description, co_await client::describe_cluster(cluster_));
  MOLDAU_CO_TRY(const std::vector<client::TopicMetadata> topics, co_await cluster_.all_topics());
  const auto metadata = std::ranges::find(topics, remote_log_metadata_topic, &client::TopicMetadata::name);
  const Uuid id = metadata == topics.end() ? zero_uuid : metadata->id;
  MOLDAU_CO_CHECK(co_await check_backup(id));
  if (const std::optional<Owner>& owner = inventory_.owner) {
    verification.owner = owner->cluster_id;
    bool is_ours = false;
    // The object has no checksum, so a mismatch is confirmed by a second download.
    for (int attempt = 0; attempt < 2 && !is_ours && owner->cluster_id == description.id; ++attempt) {
      MOLDAU_CO_TRY(is_ours, to_client_result(to_log_result(co_await has_metadata_topic(store_, *owner, id))));
    }
    if (!is_ours)
      findings.push_back(
          {Finding::Kind::foreign_owner, owner->key(),
           fmt::format("another cluster owns the store, so cluster {} backs nothing up", description.id)});
  }
  if (!options_.topics.empty()) co_return client_result<>{};
  std::set<Uuid> known;
  for (const client::TopicMetadata& topic : topics) known.insert(topic.id);
  for (const auto& [partition, stored] : inventory_.partitions)
    if (!stored.objects.empty() && known.insert(partition.topic_id).second)
      findings.push_back(
          {Finding::Kind::unknown_topic, fmt::format("{}-{}/", stored.topic, partition.topic_id),
           "no topic has this id; that is normal until the restore points of a deleted topic have expired"});
  if (!inventory_.others.empty())
    findings.push_back({Finding::Kind::orphan, inventory_.others.front().key,
                        fmt::format("the first of {} that neither Moldau nor Kafka wrote",
                                    pluralize(inventory_.others.size(), "object"))});
  co_return client_result<>{};
}

// The order rules out false alarms: a local start offset passes a segment only after its record is written, and a
// segment's deletion is recorded only after the log start offset has passed it.
task<client_result<>> VerifyPass::run() {
  MOLDAU_CO_CHECK(co_await find_partitions());
  std::vector<client::OffsetQuery> queries;
  for (const PartitionState& partition : partitions_) queries.push_back({{partition.topic, partition.id.index}});
  MOLDAU_CO_TRY(const auto local_starts, co_await offsets_at(cluster_, queries, storage::earliest_local_timestamp));
  MOLDAU_CO_CHECK(co_await read_catalog());
  const Catalog before = catalog_;
  announced_.clear();
  for (const auto& [partition, log] : before.logs())
    for (const auto& [id, entry] : log.entries()) announced_.insert(id);
  MOLDAU_CO_TRY(inventory_, to_client_result(co_await take_inventory(store_)));
  MOLDAU_CO_CHECK(co_await read_catalog());
  MOLDAU_CO_TRY(const auto starts, co_await offsets_at(cluster_, queries, client::earliest_offset));
  MOLDAU_CO_TRY(const auto ends, co_await offsets_at(cluster_, queries, client::latest_offset));
  MOLDAU_CO_CHECK(co_await check_whole_store());
  for (size_t i = 0; i < partitions_.size(); ++i) {
    partitions_[i].local_start = Offset(local_starts[i]);
    partitions_[i].log_start = Offset(starts[i]);
    partitions_[i].high_watermark = Offset(ends[i]);
    check(partitions_[i], before);
  }
  co_return client_result<>{};
}

task<client_result<size_t>> VerifyPass::repair() {
  std::vector<std::string> keys;
  for (const Finding& finding : verification.findings) {
    if (finding.kind == Finding::Kind::foreign_owner) co_return 0;
    if (finding.kind == Finding::Kind::unrecorded_segment) keys.push_back(finding.subject);
  }
  MOLDAU_CO_TRY(std::vector<RemoteSegment> segments, to_client_result(co_await read_manifests(store_, keys)));
  std::erase_if(segments, [this](const RemoteSegment& segment) {
    return !has_all_objects(segment, inventory_.partitions[segment.partition].objects);
  });
  client_result<> outcome;
  const auto on_sent = [&outcome](const client_result<client::RecordMetadata>& sent) {
    if (!sent) outcome = fail(client::Error(sent.error()));
  };
  const int64_t now_ms = cluster_.environment().wall_clock_ms();
  client::Producer producer(cluster_, {.idempotent = false, .max_in_flight = 1, .allow_auto_create = false});
  for (const RemoteSegment& segment : segments)
    for (const SegmentState state : {SegmentState::copy_started, SegmentState::copied}) {
      if (!outcome) break;
      client::OutgoingRecord record{
          .topic = std::string(remote_log_metadata_topic),
          .partition = metadata_partition_of(segment.partition, static_cast<int32_t>(metadata_partitions_.size())),
          .value = encode_metadata_record(segment, state, segment.broker_id, now_ms)};
      if (const auto queued = co_await producer.send(std::move(record), on_sent); !queued) outcome = queued;
    }
  co_await producer.close();
  MOLDAU_CO_CHECK(std::move(outcome));
  co_return segments.size();
}

task<client_result<>> VerifyPass::check_bytes() {
  const ByteCheck check{cluster_.environment(), store_, point_, segments_, options_.on_progress};
  co_return to_client_result(co_await check_all_bytes(check, verification.findings));
}

}  // namespace

task<client_result<Verification>> verify_store(client::Cluster& cluster, objects::StorePtr store,
                                               VerifyOptions options) {
  constexpr int64_t confirmation_delay_ms = 500;
  store = make_retrying_store(std::move(store), StoreAccess::read);
  std::optional<VerifyPass> pass(std::in_place, cluster, *store, options);
  MOLDAU_CO_CHECK(co_await pass->run());
  // A listing is not atomic, and a new leader needs a moment. So a finding counts only if a second pass repeats it.
  if (!pass->verification.findings.empty()) {
    std::set<std::pair<std::string, Finding::Kind>> suspected;
    for (const Finding& finding : pass->verification.findings) suspected.emplace(finding.subject, finding.kind);
    co_await runtime::sleep_ms(confirmation_delay_ms);
    MOLDAU_CO_CHECK(co_await pass.emplace(cluster, *store, options).run());
    std::erase_if(pass->verification.findings,
                  [&](const Finding& finding) { return !suspected.contains({finding.subject, finding.kind}); });
  }
  if (options.should_repair) {
    MOLDAU_CO_TRY(const size_t repaired, co_await pass->repair());
    if (repaired > 0) MOLDAU_CO_CHECK(co_await pass.emplace(cluster, *store, options).run());
    pass->verification.repaired_segments = repaired;
  }
  if (options.is_deep) MOLDAU_CO_CHECK(co_await pass->check_bytes());
  std::ranges::sort(pass->verification.findings, {},
                    [](const Finding& finding) { return std::tie(finding.kind, finding.subject, finding.message); });
  co_return std::move(pass->verification);
}

}  // namespace moldau::tiers
