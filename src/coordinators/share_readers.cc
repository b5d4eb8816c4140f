#include "coordinators/share_readers.h"

#include <algorithm>
#include <charconv>

#include "coordinators/share_reader.h"
#include "metadata/group_settings.h"

namespace moldau::coordinators {

using runtime::task;

static ShareReader::Settings settings_of(const metadata::MetadataImage& image,
                                         const metadata::ShareGroupsConfig& broker, const std::string& group) {
  const auto limited = [&](const std::string& name, const metadata::LimitedSetting& limits) {
    return metadata::group_setting(image, group, "share." + name, limits);
  };
  const auto text = [&](const std::string& name, std::string otherwise) {
    return metadata::group_setting(image, group, name, std::move(otherwise));
  };
  const auto number = [&](const std::string& name, int64_t otherwise) {
    const std::string set = text(name, "");
    std::from_chars(set.data(), set.data() + set.size(), otherwise);
    return otherwise;
  };
  return {.limits = {.delivery_count = limited("delivery.count.limit", broker.delivery_count_limit),
                     .lock_ms = limited("record.lock.duration.ms", broker.record_lock_duration_ms),
                     .locks = limited("partition.max.record.locks", broker.partition_max_record_locks),
                     .may_renew = text("share.renew.acknowledge.enable", "true") == "true",
                     .has_dead_letters = !text("errors.deadletterqueue.topic.name", "").empty(),
                     .in_key_order = text("moldau.share.order", "none") == "key",
                     .retry_ms = number("moldau.share.retry.backoff.ms", 0),
                     .retry_max_ms = number("moldau.share.retry.backoff.max.ms", 3'600'000)},
          .reads_committed = text("share.isolation.level", "") == "read_committed",
          .reset_to = text("share.auto.offset.reset", "latest")};
}

ShareReaders::ShareReaders(replicas::Replicas& replicas, ShareCoordinators& coordinators)
    : replicas_(replicas),
      coordinators_(coordinators),
      here_(replicas.environment.shards(), [](const runtime::Shard&) { return std::make_unique<Here>(); }) {
  coordinators.wake_reader = [this](share::StateKey key) { return wake_reader(std::move(key)); };
}

static task<void> end_reader(std::shared_ptr<ShareReader> reader) { co_await reader->stop(); }

task<void> ShareReaders::resigned(replicas::ReplicaShard& shard, replicas::Partition& partition) {
  Here& here = here_.of(shard.shard);
  for (auto at = here.readers.lower_bound({partition.topic_id(), partition.index(), ""});
       at != here.readers.end() && at->first.topic_id == partition.topic_id() &&
       at->first.partition == partition.index();
       at = here.readers.erase(at))
    here.ending.spawn(end_reader(std::move(at->second)));
  return runtime::ready();
}

task<void> ShareReaders::stop() {
  is_stopped_ = true;
  return here_.on_all([](Here& here) -> task<void> {
    for (auto& [key, reader] : std::exchange(here.readers, {})) here.ending.spawn(end_reader(reader));
    co_await here.ending.join();
  });
}

// Evicts idle readers, such as those of deleted groups.
void ShareReaders::remove_idle(Here& here) {
  for (auto at = here.readers.begin(); at != here.readers.end();) {
    if (at->second.use_count() > 1 || !at->second->is_idle()) {
      ++at;
      continue;
    }
    here.ending.spawn(end_reader(std::move(at->second)));
    at = here.readers.erase(at);
  }
  here.most_readers = std::max<size_t>(1'000, 2 * here.readers.size());
}

std::shared_ptr<ShareReader> ShareReaders::open(const std::string& group, replicas::Partition& partition) {
  Here& here = here_.of(runtime::Shard::current());
  if (here.readers.size() >= here.most_readers) remove_idle(here);
  std::shared_ptr<ShareReader>& reader = here.readers[{partition.topic_id(), partition.index(), group}];
  if (!reader)
    reader = std::make_shared<ShareReader>(group, partition.shared_from_this(), coordinators_, [this, group] {
      return settings_of(*replicas_.shards.of(runtime::Shard::current()).image, replicas_.config.groups.share, group);
    });
  return reader;
}

const share::SharePartition* ShareReaders::records_of(const std::string& group,
                                                      const replicas::Partition& partition) const {
  const ByKey& readers = of(runtime::Shard::current());
  const auto reader = readers.find({partition.topic_id(), partition.index(), group});
  return reader == readers.end() ? nullptr : reader->second->records();
}

task<void> ShareReaders::member_arrives(std::string group) {
  co_await here_.on_all([&](Here& here) {
    for (const auto& [key, reader] : here.readers)
      if (key.group == group) reader->member_arrives();
  });
}

task<void> ShareReaders::release_member(std::string group, std::string member) {
  co_await here_.on_all([&](Here& here) {
    for (const auto& [key, reader] : here.readers)
      if (key.group == group) reader->release_member(member);
  });
}

void ShareReaders::connection_closed(uint64_t connection, bool was_sent) {
  if (!is_stopped_) here_.of(runtime::Shard::current()).ending.spawn(release_connection(connection, was_sent));
}

task<void> ShareReaders::release_connection(uint64_t connection, bool was_sent) {
  return here_.on_all([connection, was_sent](Here& here) {
    for (const auto& [key, reader] : here.readers) reader->release_connection(connection, was_sent);
  });
}

task<void> ShareReaders::wake_reader(share::StateKey key) {
  replicas::ReplicaShard& home = replicas_.home_of(key.topic_id, key.partition);
  co_await runtime::call_on(home.shard, [&]() -> task<void> {
    replicas::Partition* const partition = home.find(key.topic_id, key.partition);
    if (is_stopped_ || partition == nullptr || !partition->is_leader()) co_return;
    const std::shared_ptr<ShareReader> reader = open(key.group, *partition);
    co_await reader->wake();
  });
}

task<std::vector<MetricFamily>> ShareReaders::describe() {
  struct Left {
    MetricLabels labels;
    int64_t in_flight = 0;
    int64_t not_delivered = 0;
  };
  const size_t max_bytes = replicas_.environment.memory_plan().descriptions_bytes;
  const std::vector<std::vector<Left>> of_shards = co_await here_.on_all([max_bytes](const Here& here) {
    std::vector<Left> found;
    size_t bytes = 0;
    for (const auto& [key, reader] : here.readers) {
      const share::SharePartition* const records = reader->records();
      if (records == nullptr) continue;
      replicas::Partition& partition = reader->partition();
      // Two samples, each copied several times during serialization.
      bytes += 2 * (1000 + 4 * (key.group.size() + partition.topic().size()));
      if (bytes > max_bytes) break;
      found.push_back(
          {.labels = {{"group", key.group}, {"topic", partition.topic()}, {"partition", std::to_string(key.partition)}},
           .in_flight = records->in_flight(),
           .not_delivered = std::max<int64_t>(0, partition.log().high_watermark().value() - records->end_offset())});
    }
    return found;
  });
  std::vector<MetricFamily> families{{.name = "moldau_share_group_in_flight_records",
                                      .help = "Records that are acquired by members or awaiting redelivery.",
                                      .kind = MetricKind::gauge,
                                      .samples = {}},
                                     {.name = "moldau_share_group_lag_records",
                                      .help = "Records whose delivery is not complete, including in-flight records.",
                                      .kind = MetricKind::gauge,
                                      .samples = {}}};
  for (const auto& shard : of_shards) {
    for (const Left& left : shard) {
      families[0].samples.push_back({.labels = left.labels, .value = static_cast<double>(left.in_flight)});
      families[1].samples.push_back(
          {.labels = left.labels, .value = static_cast<double>(left.in_flight + left.not_delivered)});
    }
  }
  co_return families;
}

}  // namespace moldau::coordinators
