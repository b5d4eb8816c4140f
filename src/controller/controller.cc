#include "controller/controller.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/assert.h"
#include "controller/min_insync_rules.h"

namespace moldau::controller {

using metadata::MetadataRecords;
using protocol::ErrorCode;

namespace {
constexpr int32_t producer_id_block_size = 1000;
}  // namespace

Controller::Controller(ControllerOptions options, metadata::MetadataImagePtr initial_image)
    : options_(std::move(options)),
      loader_(std::move(initial_image)),
      broker_topics_(*loader_.image()),
      sessions_(options_.node_id, options_.broker_session_timeout_ms),
      mutation_quotas_(options_.mutation_quota_window) {
  MOLDAU_ASSERT(options_.random_uuid && options_.random && options_.config.static_config != nullptr);
}

result<std::optional<metadata::PublishedMetadata>, std::string> Controller::replay(
    std::span<const metadata::MetadataRecord> records, Offset first_offset, LeaderEpoch epoch, int64_t timestamp_ms) {
  const metadata::MetadataImagePtr before = image();
  auto published = loader_.load(records, first_offset, epoch, timestamp_ms);
  if (published && *published) broker_topics_.update(*before, **published);
  for (size_t i = 0; i < records.size(); ++i)
    if (const auto* change = std::get_if<protocol::BrokerRegistrationChangeRecord>(&records[i].message);
        change != nullptr && change->fenced == 1)
      fencing_offsets_[change->broker_id] = first_offset + static_cast<int64_t>(i);
  return published;
}

static constexpr size_t durable_min_voters = 3;
static constexpr int32_t durable_min_insync_replicas = 2;

MetadataRecords Controller::activate(const MetadataRecords& bootstrap, int64_t now_ms, size_t voters) {
  // Start a session for every unfenced broker. Otherwise a broker that failed along with the previous controller would
  // never time out and would remain a leader forever.
  sessions_ = BrokerSessions(options_.node_id, options_.broker_session_timeout_ms);
  broken_links_ = BrokenLinks(options_.broker_session_timeout_ms / 2);
  isolated_epochs_.clear();
  for (const auto& [id, broker] : image()->brokers)
    if (!broker->fenced) sessions_.begin(id, now_ms);
  MetadataRecords records;
  if (loader_.is_in_transaction()) {
    protocol::AbortTransactionRecord abort;
    abort.reason = "The controller that began it is gone.";
    records.push_back({std::move(abort), 0});
    return records;
  }
  if (!image()->features.empty()) return records;

  int16_t level = metadata::minimum_metadata_version;
  bool has_elr = false;
  for (const metadata::MetadataRecord& record : bootstrap) {
    const auto* feature = std::get_if<protocol::FeatureLevelRecord>(&record.message);
    if (feature == nullptr) continue;
    if (feature->name == metadata::metadata_version_feature) level = feature->feature_level;
    if (feature->name == metadata::eligible_leader_replicas_feature) has_elr = feature->feature_level > 0;
  }
  const metadata::MetadataVersion* version = metadata::find_metadata_version(level);
  const bool in_transaction = version != nullptr && version->has_transactions();
  if (in_transaction) {
    protocol::BeginTransactionRecord begin;
    begin.name = "Bootstrap records";
    records.push_back({std::move(begin), 0});
  }
  records.insert(records.end(), bootstrap.begin(), bootstrap.end());
  // The ELR depends on min.insync.replicas, so all brokers must use the same value: store it in the metadata (KIP-966).
  const bool is_configured = options_.config.static_config->contains("min.insync.replicas");
  const bool use_durable_default = options_.is_broker && voters >= durable_min_voters && !is_configured;
  if (has_elr)
    records.push_back(cluster_min_insync_record(use_durable_default ? durable_min_insync_replicas
                                                                    : options_.default_min_insync_replicas));
  if (in_transaction) records.push_back({protocol::EndTransactionRecord{}, 0});
  return records;
}

metadata::AlterConfigsResult<protocol::AlterConfigsResponse> Controller::handle(
    const protocol::AlterConfigsRequest& request, const RequestContext&) {
  auto outcome = metadata::alter_configs(request, options_.config, *image());
  add_clear_elr_records(*image(), outcome.records);
  return outcome;
}

metadata::AlterConfigsResult<protocol::IncrementalAlterConfigsResponse> Controller::handle(
    const protocol::IncrementalAlterConfigsRequest& request, const RequestContext&) {
  auto outcome = metadata::incremental_alter_configs(request, options_.config, *image());
  add_clear_elr_records(*image(), outcome.records);
  return outcome;
}

ControllerResult<protocol::AllocateProducerIdsResponse> Controller::handle(
    const protocol::AllocateProducerIdsRequest& request, const RequestContext&) {
  ControllerResult<protocol::AllocateProducerIdsResponse> outcome;
  const metadata::Broker* broker = image()->find_broker(request.broker_id);
  if (broker == nullptr || broker->epoch != request.broker_epoch) {
    outcome.response.error_code = ErrorCode::stale_broker_epoch;
    return outcome;
  }
  const int64_t first = std::max<int64_t>({image()->next_producer_id, request.min_producer_id, 0});
  if (first > std::numeric_limits<int64_t>::max() - producer_id_block_size ||
      request.min_producer_id > std::numeric_limits<int64_t>::max() / 4) {
    outcome.response.error_code = ErrorCode::unknown_server_error;
    return outcome;
  }
  // The ProducerIdsRecord is committed before the broker receives the block, so no later controller can allocate these
  // producer ids again (KIP-730).
  protocol::ProducerIdsRecord record;
  record.broker_id = request.broker_id;
  record.broker_epoch = request.broker_epoch;
  record.next_producer_id = first + producer_id_block_size;
  outcome.records.push_back({std::move(record), 0});
  outcome.response.producer_id_start = first;
  outcome.response.producer_id_len = producer_id_block_size;
  return outcome;
}

}  // namespace moldau::controller
