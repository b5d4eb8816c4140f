#include "tiers/metadata_backup.h"

#include "base/crc32c.h"
#include "base/log.h"
#include "replicas/topic_settings.h"
#include "tiers/bucket/segment_objects.h"

namespace moldau::tiers {

using objects::ListDepth;
using runtime::task;

// A quick test that most images pass, because the metadata log of an idle cluster only gets no-op records.
static bool shares_snapshot_contents(const metadata::MetadataImage& a, const metadata::MetadataImage& b) {
  return a.topics_by_id.shares_root_with(b.topics_by_id) && a.configs.shares_root_with(b.configs) &&
         a.acls.shares_root_with(b.acls) && a.client_quotas.shares_root_with(b.client_quotas) &&
         a.scram_credentials.shares_root_with(b.scram_credentials) && a.brokers.shares_root_with(b.brokers) &&
         a.features == b.features && a.next_producer_id == b.next_producer_id;
}

// Checks more often than tails are written, because a tail cannot be restored unless a snapshot names its topic.
task<void> MetadataBackup::run() {
  const int64_t interval_ms = std::min<int64_t>(context_.config.backup_interval_ms, 10'000);
  for (int64_t delay_ms = 0;;) {
    if (!co_await context_.sleep_ms(delay_ms)) co_return;
    log_result<> outcome;
    if (!services_.metadata.is_leader_of(0)) {
      listed_us_ = behind_since_us_ = std::nullopt;
      unneeded_since_us_.clear();
    } else if (context_.is_image_current()) {
      outcome = co_await write_snapshot();
      if (outcome) outcome = co_await remove_unneeded_tails();
    }
    if (context_.is_stopping) co_return;
    if (!outcome) listed_us_.reset();
    context_.problems.update("backing up the cluster's metadata", outcome);
    delay_ms = !outcome     ? std::min<int64_t>(interval_ms, 2'000)
               : listed_us_ ? interval_ms
                            : std::min<int64_t>(interval_ms, 500);
  }
}

task<log_result<>> MetadataBackup::list() {
  MOLDAU_CO_CHECK(co_await services_.check_for_writing());
  MOLDAU_CO_TRY(const objects::Listing snapshots,
                to_log_result(co_await context_.store->list(std::string(snapshots_prefix), ListDepth::recursive)));
  MOLDAU_CO_TRY(const objects::Listing tails,
                to_log_result(co_await context_.store->list(std::string(all_tails_prefix), ListDepth::one_level)));
  snapshots_ = find_snapshots(snapshots.objects);
  topics_with_tails_.clear();
  for (const std::string_view prefix : tails.prefixes)
    if (const auto id =
            Uuid::parse(prefix.substr(all_tails_prefix.size(), prefix.size() - all_tails_prefix.size() - 1)))
      topics_with_tails_.insert(*id);
  stored_image_ = nullptr;
  listed_us_ = context_.now_us();
  co_return log_result<>{};
}

task<log_result<>> MetadataBackup::write_snapshot() {
  constexpr size_t kept_snapshots = 3;
  const bool is_listed = listed_us_ && context_.now_us() - *listed_us_ < context_.options.sweep_interval_ms * 1000;
  if (is_listed && stored_image_ != nullptr && shares_snapshot_contents(*stored_image_, *context_.image()))
    co_return log_result<>{};
  if (!behind_since_us_) behind_since_us_ = context_.now_us();
  if (!is_listed) MOLDAU_CO_CHECK(co_await list());
  const metadata::MetadataImagePtr image = context_.image();
  const metadata::ConfigMap broker_config = context_.replicas.first_shard().config;
  Bytes object;
  co_await context_.environment().run_low_priority([&] { object = encode_metadata_snapshot(*image, broker_config); });
  const StoredSnapshot snapshot{.generation = services_.ownership.generation(),
                                .offset = image->offset.value(),
                                .crc32c = crc32c(object),
                                .size_bytes = object.size()};
  const StoredSnapshot newest = snapshots_.empty() ? StoredSnapshot() : snapshots_.front();
  if (std::tie(newest.generation, newest.crc32c, newest.size_bytes) !=
      std::tie(snapshot.generation, snapshot.crc32c, snapshot.size_bytes)) {
    if (std::tie(newest.generation, newest.offset) > std::tie(snapshot.generation, snapshot.offset))
      co_return fail(interrupted_error());  // the previous leader had a newer image
    if (!co_await context_.throttle(context_.copy_throttle, object.size())) co_return fail(interrupted_error());
    MOLDAU_CO_CHECK(co_await services_.check_for_writing());
    MOLDAU_CO_CHECK(to_log_result(co_await context_.store->put(snapshot.key(), std::move(object))));
    std::erase_if(snapshots_, [&](const StoredSnapshot& other) { return other.key() == snapshot.key(); });
    snapshots_.insert(snapshots_.begin(), snapshot);
  }
  behind_since_us_.reset();
  stored_image_ = image;
  for (const auto& [id, topic] : image->topics_by_id)
    if (!topics_with_tails_.contains(id) && needs_tails(id)) topics_with_tails_.insert(id);
  for (; snapshots_.size() > kept_snapshots; snapshots_.pop_back()) {
    MOLDAU_CO_CHECK(co_await services_.check_for_deleting());
    MOLDAU_CO_CHECK(to_log_result(co_await context_.store->remove(snapshots_.back().key())));
  }
  co_return log_result<>{};
}

bool MetadataBackup::needs_tails(const Uuid& topic_id) const {
  const replicas::ReplicaShard& shard = context_.replicas.first_shard();
  const metadata::Topic* topic = shard.image->find_topic(topic_id);
  return topic != nullptr &&
         is_backed_up(topic->name, replicas::log_config(replicas::topic_config(shard, *shard.image, topic->name)));
}

task<log_result<>> MetadataBackup::remove_unneeded_tails() {
  for (const Uuid& id : std::vector(topics_with_tails_.begin(), topics_with_tails_.end())) {
    if (runtime::Shard::current().should_yield()) co_await runtime::yield();
    if (!context_.is_image_current()) break;
    if (needs_tails(id)) {
      unneeded_since_us_.erase(id);
      continue;
    }
    const int64_t since_us = unneeded_since_us_.try_emplace(id, context_.now_us()).first->second;
    if (context_.now_us() - since_us < context_.options.deleted_topic_delay_ms * 1000) continue;
    MOLDAU_CO_TRY(const objects::Listing listing,
                  to_log_result(co_await context_.store->list(tails_prefix(id), ListDepth::recursive)));
    for (const objects::ObjectInfo& object : listing.objects) {
      MOLDAU_CO_CHECK(co_await services_.check_for_deleting());
      if (needs_tails(id)) co_return log_result<>{};
      MOLDAU_CO_CHECK(to_log_result(co_await context_.store->remove(object.key)));
    }
    if (!listing.objects.empty())
      log_info("tiered storage: deleted the {} tails of topic id {}, which is deleted or no longer backed up",
               listing.objects.size(), id);
    topics_with_tails_.erase(id);
    unneeded_since_us_.erase(id);
  }
  co_return log_result<>{};
}

}  // namespace moldau::tiers
