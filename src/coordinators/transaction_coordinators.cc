#include "coordinators/transaction_coordinators.h"

#include <algorithm>
#include <map>

#include "base/log.h"
#include "base/token_reader.h"
#include "coordinators/record_batches.h"
#include "metadata/config/mirror_settings.h"
#include "protocol/topic_name.h"
#include "replicas/directories/directory_set.h"
#include "replicas/partition.h"
#include "storage/state_file.h"

namespace moldau::coordinators {

using protocol::ErrorCode;
using protocol::WriteTxnMarkersRequest;
using protocol::WriteTxnMarkersResponse;
using replicas::Partition;
using replicas::ReplicaShard;
using runtime::task;
using transactions::Markers;
using transactions::Partitions;
using TransactionResponse = TransactionCoordinators::Hosts::Result;

static constexpr int64_t marker_retry_backoff_ms = 50;
static constexpr int64_t marker_warning_delay_ms = 10'000;

static CoordinatorAppender::Batch encode_transactions(const transactions::Append& append, int64_t now_ms) {
  return {append.id, batch_of_records(append.records, now_ms), {}};
}

static transactions::TransactionsConfig to_coordinator_config(const metadata::TransactionsConfig& from) {
  return {.abort_interval_ms = from.transaction_abort_timed_out_cleanup_interval_ms,
          .expiration_ms = from.transactional_id_expiration_ms,
          .expiration_interval_ms = from.transaction_remove_expired_cleanup_interval_ms,
          .max_add_partitions_wait_ms = from.add_partitions_retry_backoff_max_ms};
}

TransactionCoordinators::TransactionCoordinators(replicas::Replicas& replicas, TransactionVerifier& remote_verifier,
                                                 Services services)
    : replicas_(replicas),
      remote_verifier_(remote_verifier),
      services_(std::move(services)),
      hosts_(replicas, protocol::transaction_state_topic),
      peers_(replicas::Peers::of(replicas)),
      marker_writes_(replicas.environment.shards(),
                     [](const runtime::Shard&) { return std::make_unique<MarkerWrites>(); }) {}
TransactionCoordinators::~TransactionCoordinators() = default;

task<void> TransactionCoordinators::recall_power_loss() {
  constexpr StateKey key{"power.loss.ms", {}};
  runtime::FileSystem& files = replicas_.environment.files();
  const std::string& path = replicas_.directories->metadata_directory().path();
  const bool had_power_loss = std::ranges::any_of(replicas_.directories->directories(), [](const auto& directory) {
    const std::string_view shutdown = directory->files->last_shutdown();
    return shutdown != "clean" && shutdown != "killed" && !directory->files->discovered_partitions().empty();
  });
  if (had_power_loss) {
    power_loss_ms_ = INT64_MAX;  // the clock may be wrong after a boot
    const auto written = co_await storage::write_state(files, path, key, std::to_string(replicas_.wall_clock_ms()));
    if (!written) log_warning("{}", written.error().message());
  } else if (const auto saved = co_await storage::read_state(files, path, key); saved && *saved) {
    power_loss_ms_ = TokenReader(**saved).number();
  }
}

// --- leadership changes ---

task<void> TransactionCoordinators::became_leader(ReplicaShard& shard, Partition& partition) {
  if (partition.topic() != protocol::transaction_state_topic || is_stopped_) return runtime::ready();
  const auto transaction_version = [&shard] { return shard.image->feature_level("transaction.version"); };
  const bool is_durable = partition.has_group_commit() || partition.log().config().flush_messages == 1;
  const auto factory = [this, transaction_version, is_durable] {
    return transactions::Coordinator(to_coordinator_config(replicas_.config.transactions), transaction_version,
                                     is_durable ? INT64_MIN : power_loss_ms_);
  };
  const auto on_side_effects = [this, index = partition.index(),
                                epoch = LeaderEpoch(partition.leader_epoch())](transactions::Output& output) {
    for (Markers& markers : output.markers)
      marker_writes_.of(runtime::Shard::current()).tasks.spawn(write_all_markers(index, epoch, std::move(markers)));
  };
  hosts_.start(std::make_unique<Hosts::Host>(replicas_.environment, partition,
                                             replicas_.config.network.request_timeout_ms, encode_transactions, factory,
                                             on_side_effects));
  return runtime::ready();
}

task<void> TransactionCoordinators::resigned(ReplicaShard&, Partition& partition) {
  return partition.topic() == protocol::transaction_state_topic ? hosts_.stop(partition.index()) : runtime::ready();
}

task<void> TransactionCoordinators::stop() {
  is_stopped_ = true;  // Set first, so that a concurrent metadata update cannot start another coordinator.
  co_await hosts_.stop_all();
  co_await peers_.stop();
  co_await marker_writes_.on_all([](MarkerWrites& writes) { return writes.tasks.join(); });
}

// --- requests ---

// Whether this response is a fatal error for the producer.
static bool is_fatal(const TransactionResponse& response) {
  if (!response) return false;
  const ErrorCode error = std::get<transactions::TransactionResult>(*response).error;
  return error == ErrorCode::producer_fenced || error == ErrorCode::invalid_txn_state ||
         error == ErrorCode::invalid_producer_id_mapping;
}

// With KIP-890, partition leaders add partitions to a transaction, and they may learn of a new coordinator before the
// old coordinator and the client do. The old coordinator then sees EndTxn for a transaction that never started. So
// confirm leadership before failing EndTxn with a fatal error.
task<TransactionResponse> TransactionCoordinators::submit_local(int32_t index, transactions::Call call,
                                                                transactions::Request request) {
  Hosts::Host* const host = hosts_.find(index);
  if (host == nullptr || !std::holds_alternative<transactions::EndTransaction>(request))
    co_return co_await hosts_.submit_local(index, call, std::move(request));
  const auto partition = host->partition().shared_from_this();
  const LeaderEpoch epoch(partition->leader_epoch());
  TransactionResponse response = co_await hosts_.submit_local(index, call, std::move(request));
  if (!is_fatal(response)) co_return response;
  const bool is_confirmed = co_await partition->confirm_leadership();
  if (!is_confirmed || !partition->is_leader_in(epoch)) co_return fail(ErrorCode::not_coordinator);
  co_return response;
}

task<TransactionResponse> TransactionCoordinators::route(std::string transactional_id, transactions::Request request) {
  const AlarmLevel alarm = replicas_.environment.memory_alarm();
  if (std::holds_alternative<transactions::AddPartitions>(request) && alarm == AlarmLevel::no_growth)
    co_return fail(ErrorCode::coordinator_load_in_progress);
  transactions::Call call;
  while (true) {
    const metadata::MetadataImagePtr image = replicas_.shards.of(runtime::Shard::current()).image;
    const int32_t index = coordinator_partition_of(*image, protocol::transaction_state_topic, transactional_id);
    call.min_producer_id = ProducerId(metadata::first_current_producer_id(*image));
    TransactionResponse response =
        co_await hosts_.on_owning_shard(*image, index, [&] { return submit_local(index, call, request); });
    const auto* outcome = response ? std::get_if<transactions::TransactionResult>(&*response) : nullptr;
    if (outcome == nullptr || !outcome->needs_producer_id) co_return response;
    if (std::holds_alternative<transactions::InitProducer>(request) && alarm >= AlarmLevel::no_new_ids)
      co_return fail(ErrorCode::coordinator_load_in_progress);  // all clients retry on this error
    MOLDAU_CO_TRY(call.new_producer_id, co_await services_.new_producer_id());
  }
}

task<TransactionResponse> TransactionCoordinators::submit([[maybe_unused]] security::Authorized access,
                                                          std::string transactional_id, transactions::Request request) {
  return route(std::move(transactional_id), std::move(request));
}

task<ErrorCode> TransactionCoordinators::list(Hosts::PageHandler on_page) {
  return hosts_.list(transactions::ListTransactions{}, std::move(on_page));
}

task<ErrorCode> TransactionCoordinators::verify(TransactionPartition txn_partition) {
  const metadata::MetadataImagePtr image = replicas_.shards.of(runtime::Shard::current()).image;
  const metadata::Broker* coordinator =
      coordinator_of(*image, protocol::transaction_state_topic, txn_partition.transactional_id);
  if (coordinator == nullptr || coordinator->id != replicas_.config.node_id.value())
    co_return co_await remote_verifier_.verify(std::move(txn_partition));
  const transactions::ProducerIdAndEpoch producer{txn_partition.producer_id, txn_partition.producer_epoch};
  const Partitions partitions{{txn_partition.topic, txn_partition.partition}};
  transactions::Request request = transactions::VerifyPartitions{txn_partition.transactional_id, producer, partitions};
  if (txn_partition.client_support == TransactionSupport::implicit_add_partition)
    request = transactions::AddPartitions{txn_partition.transactional_id, producer, partitions,
                                          transactions::version_with_epoch_bump};
  const TransactionResponse response = co_await route(txn_partition.transactional_id, std::move(request));
  if (!response) co_return response.error();
  const auto& outcome = std::get<transactions::TransactionResult>(*response);
  co_return error_for_client(outcome.unverified_partitions.empty() ? outcome.error : ErrorCode::transaction_abortable,
                             txn_partition.client_support);
}

// --- markers ---

static WriteTxnMarkersRequest make_markers_request(const Markers& markers, const Partitions& partitions,
                                                   LeaderEpoch epoch) {
  WriteTxnMarkersRequest request;
  auto& marker = request.markers.emplace_back();
  marker.producer_id = markers.producer.id.value();
  marker.producer_epoch = markers.producer.epoch.value();
  marker.transaction_result = markers.is_commit;
  // Partition leaders use the coordinator epoch to fence late markers from a deposed coordinator (KIP-98).
  marker.coordinator_epoch = epoch.value();
  marker.transaction_version = markers.version;
  for (const transactions::TopicPartition& topic_partition : partitions) {
    if (marker.topics.empty() || marker.topics.back().name != topic_partition.topic)
      marker.topics.emplace_back().name = topic_partition.topic;
    marker.topics.back().partition_indexes.push_back(topic_partition.partition);
  }
  return request;
}

// Whether the marker for this partition needs no retry.
static bool is_marker_done(ErrorCode error) {
  switch (error) {
    case ErrorCode::none:
    case ErrorCode::invalid_producer_epoch:  // a newer producer epoch has already ended the transaction
    case ErrorCode::unsupported_version:
    case ErrorCode::unsupported_for_message_format:
      return true;
    default:
      return false;
  }
}

TransactionCoordinators::Decisions TransactionCoordinators::hold_commits(int64_t duration_ms) {
  const runtime::Shard& shard = runtime::Shard::current();
  marker_writes_.of(shard).held_until_us = shard.now_us() + duration_ms * 1000;
  Decisions decisions;
  for (const auto& [index, host] : hosts_.of(shard)) {
    const auto producers = host->machine().committing_producers();
    if (!producers) continue;
    decisions.coordinators.emplace_back(index, LeaderEpoch(host->partition().leader_epoch()));
    decisions.committing_producers.insert(decisions.committing_producers.end(), producers->begin(), producers->end());
  }
  return decisions;
}

bool TransactionCoordinators::release_commits() {
  const runtime::Shard& shard = runtime::Shard::current();
  MarkerWrites& writes = marker_writes_.of(shard);
  writes.released.notify_all();
  return std::exchange(writes.held_until_us, 0) > shard.now_us();
}

task<void> TransactionCoordinators::wait_for_release(const Markers& markers) {
  const runtime::Shard& shard = runtime::Shard::current();
  MarkerWrites& writes = marker_writes_.of(shard);
  while (markers.is_commit && shard.now_us() < writes.held_until_us)
    (void)co_await writes.released.wait_until(writes.held_until_us);
}

// Retries until all markers are written or another coordinator takes over. `partition` is the __transaction_state
// partition.
task<void> TransactionCoordinators::write_all_markers(int32_t partition, LeaderEpoch epoch, Markers markers) {
  const int64_t start_us = runtime::Shard::current().now_us();
  bool has_warned = false;
  co_await wait_for_release(markers);
  while (!markers.partitions.empty() && !is_stopped_) {
    const metadata::MetadataImagePtr image = replicas_.shards.of(runtime::Shard::current()).image;
    std::map<int32_t, Partitions> by_leader;
    CompletedPartitions written;
    for (const transactions::TopicPartition& topic_partition : markers.partitions) {
      const metadata::Topic* topic = image->find_topic(topic_partition.topic);
      const metadata::Partition* state = topic == nullptr ? nullptr : topic->find(topic_partition.partition);
      if (state == nullptr)
        written.insert(topic_partition);  // the topic was deleted
      else if (state->leader >= 0)
        by_leader[state->leader].insert(topic_partition);
    }
    runtime::Scope leaders;
    for (const auto& [leader, partitions] : by_leader)
      leaders.spawn(write_markers_to(leader, make_markers_request(markers, partitions, epoch), written));
    co_await leaders.join();
    co_await wait_for_release(markers);

    Hosts::Host* const host = hosts_.find(partition);
    if (host == nullptr || host->partition().leader_epoch() != epoch.value()) co_return;
    if (!written.empty()) {
      for (const transactions::TopicPartition& topic_partition : written) markers.partitions.erase(topic_partition);
      host->handle([id = markers.transactional_id, producer = markers.producer, written](
                       transactions::Coordinator& coordinator, int64_t now_ms) {
        return coordinator.on_markers_written(id, producer, written, now_ms);
      });
    }
    if (markers.partitions.empty()) co_return;
    const bool is_late = runtime::Shard::current().now_us() - start_us > marker_warning_delay_ms * 1000;
    if (is_late && !std::exchange(has_warned, true))
      log_warning(
          "cannot complete the transaction of transactional id '{}' yet: cannot write markers to {}-{} and {} more "
          "partitions",
          markers.transactional_id, markers.partitions.begin()->topic, markers.partitions.begin()->partition,
          markers.partitions.size() - 1);
    co_await runtime::sleep_ms(marker_retry_backoff_ms);
  }
}

// Adds the partitions that need no retry to `written`.
task<void> TransactionCoordinators::write_markers_to(int32_t leader, WriteTxnMarkersRequest request,
                                                     CompletedPartitions& written) {
  const auto response = co_await send(leader, std::move(request));
  if (!response) co_return;
  for (const auto& marker : response->markers)
    for (const auto& topic : marker.topics)
      for (const auto& partition : topic.partitions) {
        peers_.record_result(leader, partition.error_code);
        if (is_marker_done(partition.error_code)) written.insert({topic.name, partition.partition_index});
      }
}

task<result<WriteTxnMarkersResponse, std::string>> TransactionCoordinators::send(int32_t leader,
                                                                                 WriteTxnMarkersRequest request) {
  if (leader == replicas_.config.node_id.value()) co_return co_await services_.write_markers(std::move(request));
  co_return co_await peers_.send<WriteTxnMarkersResponse>(leader, std::move(request));
}

}  // namespace moldau::coordinators
