#include "tiers/tiered_storage.h"

#include "base/ascii_case.h"
#include "base/log.h"
#include "objects/open_store.h"
#include "tiers/backup.h"
#include "tiers/housekeeper.h"
#include "tiers/remote_reads.h"
#include "tiers/round_scheduler.h"
#include "tiers/tiering_metrics.h"

namespace moldau::tiers {

using runtime::task;

struct TieredStorage::Parts {
  Parts(replicas::Replicas& replicas, coordinators::CreateTopic create_topic,
        const client::ConnectionOptions& peer_options, TieringOptions options)
      // The settings were validated when the configuration was loaded.
      : context{replicas, metadata::tiering_config(replicas.static_config).value(), std::move(options)},
        metadata(context, std::move(create_topic), peer_options),
        reads(context, metadata, cache, peer_options) {
    if (!context.config.store) return;
    context.store = context.options.store ? context.options.store
                                          : objects::open_store(replicas.environment, *context.config.store);
  }

  task<void> run_ticks();
  task<void> check_store();

  Context context;
  MetadataTopic metadata;
  Ownership ownership{context, metadata};
  BlockCache cache{context};
  RemoteReads reads;
  RoundScheduler scheduler{context, metadata, ownership};
  Housekeeper housekeeper{context, metadata, ownership};
  Backup backup{context, metadata, ownership};
  runtime::Scope tasks;
};

task<void> TieredStorage::Parts::run_ticks() {
  const int64_t interval_ms = std::min<int64_t>(context.config.task_interval_ms, 1000);
  while (!context.is_stopping) {
    co_await cache.maintain();
    co_await scheduler.tick();
    context.problems.publish();
    (void)co_await context.sleep_ms(interval_ms);
  }
}

// Reports wrong credentials or a foreign prefix before the first upload, and notices when they are fixed.
task<void> TieredStorage::Parts::check_store() {
  constexpr int64_t retry_interval_ms = 10'000;
  for (int64_t delay_ms = 100; !context.config.is_read_only;
       delay_ms = ownership.has_checked() ? retry_interval_ms : 250) {
    if (!co_await context.sleep_ms(delay_ms)) co_return;
    if (metadata.is_loaded() && !ownership.has_succeeded()) (void)co_await ownership.check_for_writing();
  }
}

TieredStorage::TieredStorage(replicas::Replicas& replicas, coordinators::CreateTopic create_topic,
                             const client::ConnectionOptions& peer_options, TieringOptions options)
    : parts_(std::make_unique<Parts>(replicas, std::move(create_topic), peer_options, std::move(options))) {
  for (const auto& shard : replicas.shards) shard->leadership.remote_tier = &parts_->reads;
}

TieredStorage::~TieredStorage() = default;

void TieredStorage::start() {
  Parts& parts = *parts_;
  if (parts.context.store == nullptr) return;
  log_info("tiered storage is on, with the store {}{}", parts.context.store->location(),
           parts.context.config.is_read_only ? "; moldau.remote.read.only is set, so nothing is written to it" : "");
  if (is_restored_read_only(*parts.context.image())) {
    parts.context.config.is_read_only = true;
    log_info("tiered storage: this cluster comes from moldau restore --read-only, so it writes nothing to the store");
  }
  parts.tasks.spawn(parts.metadata.run());
  parts.tasks.spawn(parts.run_ticks());
  parts.tasks.spawn(parts.check_store());
  parts.tasks.spawn(parts.housekeeper.run());
  parts.tasks.spawn(parts.backup.run());
}

task<void> TieredStorage::stop() {
  Parts& parts = *parts_;
  parts.context.is_stopping = true;
  parts.context.interrupted.notify_all();
  if (parts.context.store == nullptr) co_return;
  parts.context.store->stop();
  co_await parts.metadata.stop();
  co_await parts.reads.stop();
  co_await parts.tasks.join();
  co_await parts.scheduler.join();
  co_await parts.cache.join();
}

task<void> TieredStorage::broker_settings_changed(const metadata::MetadataImage& image) {
  Context& context = parts_->context;
  const metadata::EffectiveConfig config = context.replicas.effective_config(image);
  context.copy_throttle.set_bytes_per_second(
      static_cast<double>(metadata::node_integer(config, "remote.log.manager.copy.max.bytes.per.second")));
  context.fetch_throttle.set_bytes_per_second(
      static_cast<double>(metadata::node_integer(config, "remote.log.manager.fetch.max.bytes.per.second")));
  context.interrupted.notify_all();
  return runtime::ready();
}

std::vector<std::string> TieredStorage::problems(const metadata::MetadataImage& image) const {
  const Context& context = parts_->context;
  if (context.store != nullptr || !context.replicas.config.is_broker) return context.problems.summary();
  for (const auto& [resource, configs] : image.configs) {
    const auto enable = configs->find("remote.storage.enable");
    if (resource.type == metadata::ResourceType::topic && enable != configs->end() &&
        lower_case(enable->second) == "true")
      return {
          fmt::format("topic {} has remote.storage.enable=true, but this broker has no store. It cannot read remote "
                      "segments, and deletes no local ones: set moldau.remote.store",
                      resource.name)};
  }
  return {};
}

std::vector<MetricFamily> TieredStorage::collect_metrics() const {
  if (parts_->context.store == nullptr) return {};
  std::vector<MetricFamily> families = tiering_metrics(parts_->context, parts_->scheduler.statuses(),
                                                       parts_->cache.size_bytes(), parts_->cache.error_count());
  families.push_back(parts_->backup.lag_metric());
  return families;
}

}  // namespace moldau::tiers
