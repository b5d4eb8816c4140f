#include "tiers/tiered_storage.h"

#include "base/log.h"
#include "base/text.h"
#include "objects/open_store.h"
#include "tiers/backup/backup.h"
#include "tiers/backup/lost_logs.h"
#include "tiers/backup/restore_records.h"
#include "tiers/bucket/retrying_store.h"
#include "tiers/housekeeper.h"
#include "tiers/points/metadata_snapshot.h"
#include "tiers/remote_reads.h"
#include "tiers/round_scheduler.h"
#include "tiers/tiering_metrics.h"

namespace moldau::tiers {

using runtime::task;

struct TieredStorage::Parts {
  Parts(replicas::Replicas& replicas, coordinators::TransactionCoordinators& transactions,
        coordinators::CreateTopic create_topic, TieringOptions options)
      // The settings were validated when the configuration was loaded.
      : context{replicas, metadata::tiering_config(replicas.static_config).value(), std::move(options)},
        metadata(context, std::move(create_topic)),
        reads(context, metadata, cache),
        participant(context, metadata, ownership, transactions),
        backup(context, metadata, ownership, housekeeper, participant) {
    if (!context.config.store) return;
    context.store = context.options.store ? context.options.store
                                          : objects::open_store(replicas.environment, *context.config.store);
    context.retrying_store = make_retrying_store(context.store, StoreAccess::read_write);
  }

  task<void> run_ticks();
  task<void> check_store();
  task<void> end_abandoned_rounds();

  Context context;
  MetadataTopic metadata;
  Ownership ownership{context, metadata};
  BlockCache cache{context};
  RemoteReads reads;
  TieringServices services{context, metadata, ownership};
  RoundScheduler scheduler{services};
  Housekeeper housekeeper{context, metadata, ownership};
  Participant participant;
  Backup backup;
  LostLogs lost_logs{services};
  bool has_started = false;
  runtime::Scope tasks;
};

task<void> TieredStorage::Parts::run_ticks() {
  const int64_t interval_ms = std::min<int64_t>(context.config.task_interval_ms, 1000);
  while (!context.stop.is_stopping()) {
    co_await cache.maintain();
    co_await scheduler.tick();
    backup.check_age();
    lost_logs.release_memory();
    context.problems.publish();
    co_await context.stop.sleep_ms(interval_ms);
  }
}

task<void> TieredStorage::Parts::end_abandoned_rounds() {
  constexpr int64_t interval_ms = 10'000;
  for (bool is_running = true; is_running;) {
    is_running = co_await context.stop.sleep_ms(interval_ms);
    co_await participant.end_abandoned_round();
  }
}

// Reports wrong credentials or a foreign prefix before the first upload, and notices when they are fixed.
task<void> TieredStorage::Parts::check_store() {
  constexpr int64_t retry_interval_ms = 10'000;
  for (int64_t delay_ms = 100; !context.config.is_read_only;
       delay_ms = ownership.has_checked() ? retry_interval_ms : 250) {
    if (!co_await context.stop.sleep_ms(delay_ms)) co_return;
    if (metadata.is_loaded() && !ownership.has_succeeded()) (void)co_await ownership.check_for_writing();
  }
}

TieredStorage::TieredStorage(replicas::Replicas& replicas, coordinators::TransactionCoordinators& transactions,
                             coordinators::CreateTopic create_topic, TieringOptions options)
    : parts_(std::make_unique<Parts>(replicas, transactions, std::move(create_topic), std::move(options))) {
  for (const auto& shard : replicas.shards) shard->leadership.remote_tier = &parts_->reads;
}

TieredStorage::~TieredStorage() = default;

task<int64_t> TieredStorage::compare_with_backup() {
  if (!parts_->reads.has_backup()) co_return 0;
  const int64_t next_producer_id = co_await parts_->lost_logs.compare_with_backup();
  parts_->participant.complete_point_ms = parts_->lost_logs.complete_point_ms();
  co_return next_producer_id;
}

task<void> TieredStorage::start() {
  Parts& parts = *parts_;
  if (parts.context.store == nullptr) co_return;
  log_info("tiered storage is on, with the store {}{}", parts.context.store->location(),
           parts.context.config.is_read_only ? "; moldau.remote.read.only is set, so nothing is written to it" : "");
  if (is_restored_read_only(*parts.context.image())) {
    parts.context.config.is_read_only = true;
    log_info("tiered storage: this cluster comes from moldau restore --read-only, so it writes nothing to the store");
  }
  parts.has_started = true;
  parts.tasks.spawn(parts.metadata.run());
  parts.tasks.spawn(parts.backup.run());
  parts.tasks.spawn(parts.run_ticks());
  parts.tasks.spawn(parts.check_store());
  parts.tasks.spawn(parts.housekeeper.run());
  parts.tasks.spawn(parts.end_abandoned_rounds());
}

task<void> TieredStorage::make_final_point(std::function<task<void>()> close_clients) {
  if (!parts_->has_started || !parts_->backup.is_on()) co_return;
  if (parts_->backup.is_last_broker()) co_await close_clients();
  co_await parts_->backup.make_final_point();
}

task<void> TieredStorage::stop() {
  Parts& parts = *parts_;
  parts.context.stop.request_stop();
  parts.context.interrupted.notify_all();
  if (parts.context.store == nullptr) co_return;
  parts.context.retrying_store->stop();
  co_await parts.backup.stop();
  co_await parts.metadata.stop();
  co_await parts.reads.stop();
  co_await parts.lost_logs.stop();
  co_await parts.tasks.join();
  co_await parts.participant.end_abandoned_round();
  co_await parts.scheduler.join();
  co_await parts.cache.join();
}

task<void> TieredStorage::broker_settings_changed(const metadata::MetadataImage& image) {
  Context& context = parts_->context;
  const metadata::EffectiveConfig config = context.replicas.effective_config(image);
  context.copy_throttle.set_bytes_per_second(
      static_cast<double>(config.get<"remote.log.manager.copy.max.bytes.per.second">()));
  context.fetch_throttle.set_bytes_per_second(
      static_cast<double>(config.get<"remote.log.manager.fetch.max.bytes.per.second">()));
  context.interrupted.notify_all();
  return runtime::ready();
}

void TieredStorage::awaits_remote_history(replicas::ReplicaShard& shard, replicas::Partition& partition) {
  const auto start = [this, id = PartitionId{partition.topic_id(), partition.index()},
                      epoch = LeaderEpoch(partition.leader_epoch())] {
    parts_->lost_logs.start(id, epoch);
    return runtime::ready();
  };
  shard.held_up_work.spawn(runtime::call_on(shard.replicas.first_shard().shard, start));
}

void TieredStorage::woken(replicas::ReplicaShard& shard, replicas::Partition& partition) {
  parts_->participant.round_on(shard.shard).on_woken(partition);
}

task<void> TieredStorage::resigned(replicas::ReplicaShard& shard, replicas::Partition& partition) {
  parts_->participant.round_on(shard.shard).on_resigned(partition);
  return runtime::ready();
}

bool TieredStorage::has_store() const { return parts_->context.store != nullptr; }

template <class Response>
static task<Response> no_store_response() {
  return runtime::ready(Response{.error_code = protocol::ErrorCode::invalid_config,
                                 .error_message = "this broker has no store: set moldau.remote.store"});
}

task<protocol::BackupRoundResponse> TieredStorage::serve(security::Authorized, protocol::BackupRoundRequest request) {
  if (!has_store()) co_return co_await no_store_response<protocol::BackupRoundResponse>();
  co_return co_await runtime::call_on(parts_->context.replicas.first_shard().shard,
                                      [&] { return parts_->participant.serve(std::move(request)); });
}

task<protocol::ManageBackupResponse> TieredStorage::serve(security::Authorized, protocol::ManageBackupRequest request) {
  if (!has_store()) co_return co_await no_store_response<protocol::ManageBackupResponse>();
  co_return co_await runtime::call_on(parts_->context.replicas.first_shard().shard,
                                      [&] { return parts_->backup.serve(std::move(request)); });
}

task<protocol::RestoreRecordsResponse> TieredStorage::serve(security::Authorized,
                                                            protocol::RestoreRecordsRequest request) {
  return restore_records(parts_->context, std::move(request));
}

std::vector<std::string> TieredStorage::problems(const metadata::MetadataImage* image) const {
  if (image == nullptr) return {};
  const Context& context = parts_->context;
  if (context.store != nullptr || !context.replicas.config.is_broker) return context.problems.summary();
  for (const auto& [resource, configs] : image->configs) {
    if (resource.type == metadata::ResourceType::topic && configs->get<"remote.storage.enable">())
      return {
          fmt::format("topic {} has remote.storage.enable=true, but this broker has no store. It cannot read remote "
                      "segments, and deletes no local ones: set moldau.remote.store",
                      resource.name)};
  }
  return {};
}

task<std::vector<MetricFamily>> TieredStorage::collect_metrics() {
  if (parts_->context.store == nullptr) co_return std::vector<MetricFamily>();
  std::vector<MetricFamily> families = tiering_metrics(parts_->context, parts_->scheduler.statuses(),
                                                       parts_->cache.size_bytes(), parts_->cache.error_count());
  families.push_back(parts_->backup.age_metric());
  co_return families;
}

}  // namespace moldau::tiers
