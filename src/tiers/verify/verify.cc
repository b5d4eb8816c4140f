#include "tiers/verify/verify.h"

#include "base/human_readable.h"
#include "client/admin/configs.h"
#include "client/admin/nodes.h"
#include "client/fetcher.h"
#include "client/producer.h"
#include "storage/log/log_types.h"
#include "tiers/bucket/patient_store.h"
#include "tiers/catalog/plans.h"
#include "tiers/verify/deep_check.h"

namespace moldau::tiers {

using client::client_result;
using runtime::task;

namespace {

std::unexpected<client::Error> verification_error(std::string message, std::string advice = {}) {
  return fail(
      client::Error{.kind = client::Error::Kind::server, .message = std::move(message), .advice = std::move(advice)});
}

template <class T>
client_result<T> to_client_result(log_result<T> outcome) {
  if (!outcome) return verification_error(std::move(outcome.error().message));
  if constexpr (std::is_void_v<T>)
    return {};
  else
    return std::move(*outcome);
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
  std::vector<Tail> tails_;
};

task<client_result<>> VerifyPass::find_partitions() {
  MOLDAU_CO_TRY(const std::vector<client::TopicMetadata> topics, co_await cluster_.all_topics());
  std::vector<std::string> names = options_.topics;
  for (const std::string& name : names)
    if (std::ranges::count(topics, name, &client::TopicMetadata::name) == 0)
      co_return fail(client::server_error(protocol::ErrorCode::unknown_topic_or_partition, "topic " + name));
  if (names.empty())
    for (const client::TopicMetadata& topic : topics) names.push_back(topic.name);
  const std::vector<std::string> keys{"remote.storage.enable", "cleanup.policy"};
  MOLDAU_CO_TRY(auto configs, co_await client::describe_topic_configs(cluster_, names, keys));
  for (const client::TopicMetadata& topic : topics) {
    const auto config = configs.find(topic.name);
    const bool is_stored = config != configs.end() && topic.name != protocol::transaction_state_topic &&
                           (protocol::is_internal_topic(topic.name) || config->second[keys[0]].value == "true" ||
                            config->second[keys[1]].value.value_or("").contains("compact"));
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
  topic.tails += checked.tails.size();
  for (const RemoteSegmentPtr& segment : checked.segments) topic.segment_bytes += segment->size_bytes;
  for (const Tail& tail : checked.tails) topic.tail_bytes += tail.size_bytes;
  for (const Tail& tail : stored.tails) topic.newest_object_ms = std::max(topic.newest_object_ms, tail.modified_ms);
  for (const objects::ObjectInfo& object : stored.objects)
    topic.newest_object_ms = std::max(topic.newest_object_ms, object.modified_ms);
  topic.pending_offsets += std::max<int64_t>(partition.high_watermark - checked.backup_end, 0);
  std::ranges::move(checked.findings, std::back_inserter(verification.findings));
  std::ranges::move(checked.segments, std::back_inserter(segments_));
  tails_.insert(tails_.end(), stored.tails.begin(), stored.tails.end());
}

task<client_result<>> VerifyPass::check_whole_store() {
  std::vector<Finding>& findings = verification.findings;
  MOLDAU_CO_TRY(const client::ClusterDescription description, co_await client::describe_cluster(cluster_));
  MOLDAU_CO_TRY(const std::vector<client::TopicMetadata> topics, co_await cluster_.all_topics());
  if (!inventory_.snapshots.empty()) verification.snapshot_ms = inventory_.snapshots.front().modified_ms;
  if (const std::optional<Owner>& owner = inventory_.owner) {
    verification.owner = owner->cluster_id;
    const auto metadata = std::ranges::find(topics, remote_log_metadata_topic, &client::TopicMetadata::name);
    const Uuid id = metadata == topics.end() ? zero_uuid : metadata->id;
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
  if (inventory_.snapshots.empty())
    findings.push_back({Finding::Kind::no_snapshot, std::string(snapshots_prefix),
                        "a restore would have no settings and no offsets; check moldau.remote.backup.interval.ms"});
  std::set<Uuid> known;
  for (const client::TopicMetadata& topic : topics) known.insert(topic.id);
  for (const auto& [id, stored] : inventory_.partitions)
    if ((!stored.objects.empty() || !stored.tails.empty()) && known.insert(id.topic_id).second)
      findings.push_back(
          {Finding::Kind::unknown_topic,
           stored.topic.empty() ? tails_prefix(id.topic_id) : fmt::format("{}-{}/", stored.topic, id.topic_id),
           "no topic has this id; that is normal for ten minutes after a topic is deleted"});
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
  const size_t records = segments_.size() + tails_.size();
  const size_t total = records + (options_.topics.empty() ? inventory_.snapshots.size() : 0);
  const auto check_one = [&](size_t i) {
    options_.on_progress(i, total);
    if (i < segments_.size()) return check_segment_bytes(store_, segments_[i], verification.findings);
    if (i < records) return check_tail_bytes(store_, tails_[i - segments_.size()], verification.findings);
    return check_snapshot_bytes(store_, inventory_.snapshots[i - records], verification.findings);
  };
  co_return to_client_result(co_await for_each_concurrently(total, check_one));
}

}  // namespace

task<client_result<Verification>> verify_store(client::Cluster& cluster, objects::StorePtr store,
                                               VerifyOptions options) {
  constexpr int64_t confirmation_delay_ms = 500;
  store = make_patient_store(std::move(store), StoreAccess::read);
  std::optional<VerifyPass> pass(std::in_place, cluster, *store, options);
  MOLDAU_CO_CHECK(co_await pass->run());
  // A listing is not atomic, and a new leader needs a moment. So a finding counts only if a second pass repeats it.
  if (!pass->verification.findings.empty()) {
    std::set<std::pair<std::string, std::string>> suspected;
    for (const Finding& finding : pass->verification.findings) suspected.emplace(finding.subject, finding.message);
    co_await runtime::sleep_ms(confirmation_delay_ms);
    MOLDAU_CO_CHECK(co_await pass.emplace(cluster, *store, options).run());
    std::erase_if(pass->verification.findings,
                  [&](const Finding& finding) { return !suspected.contains({finding.subject, finding.message}); });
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
