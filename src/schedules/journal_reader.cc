#include "schedules/journal_reader.h"

#include "protocol/record.h"

namespace moldau::schedules {

using runtime::task;

struct JournalReader::Reader {
  Request request;
  bool is_supported = true;
  std::optional<result<OrphanedKeys, replicas::LeaderError>> outcome{};
  runtime::Signal done{};
};

JournalReader::Expectation JournalReader::expect(const delivery::ScheduleProducer& producer) {
  std::atomic<size_t>& expected = queues_[producer.hash() % queues_.size()].expected;
  ++expected;
  return {&expected, [](std::atomic<size_t>* count) { --*count; }};
}

replicas::LeaderResult<JournalReader::OrphanedKeys> JournalReader::read(Request request) {
  const auto index = static_cast<size_t>(request.journal.index());
  runtime::Shard& caller = runtime::Shard::current();
  co_await shard_of(index).shard.enter();
  Queue& queue = queues_[index];
  Reader reader{std::move(request)};
  queue.waiting.push_back(&reader);
  if (queue.replays.running() == 0) queue.replays.spawn(serve(index));
  while (!reader.outcome) co_await reader.done.wait();
  co_await caller.enter();
  co_return *std::move(reader.outcome);
}

task<void> JournalReader::serve(size_t index) {
  constexpr int64_t max_linger_us = 500'000;  // an expected reader may lack a quorum
  Queue& queue = queues_[index];
  while (!queue.waiting.empty()) {
    const int64_t deadline_us = runtime::Shard::current().now_us() + max_linger_us;
    while (queue.waiting.size() < queue.expected && runtime::Shard::current().now_us() < deadline_us)
      if (!co_await queue.replays.sleep_ms(5)) break;
    // If the topic was recreated, its earlier readers have a replay of their own.
    const Uuid topic_id = queue.waiting.front()->request.journal.topic_id();
    std::vector<Reader*> readers;
    for (Reader* reader : std::exchange(queue.waiting, {}))
      (reader->request.journal.topic_id() == topic_id ? readers : queue.waiting).push_back(reader);
    co_await replay(index, std::move(readers));
    co_await runtime::yield();
  }
}

static void track_orphan(const metadata::MetadataImage& image, const protocol::Record& record,
                         JournalReader::OrphanedKeys& orphans) {
  constexpr size_t max_orphans = 1'000;
  const auto key = delivery::decode_journal_key(record.key.value_or(ByteView()));
  if (!key || image.find_topic(key->topic_id) != nullptr) return;
  const auto value = record.value ? delivery::decode_journal_value(*record.value) : std::nullopt;
  if (!value)
    orphans.erase(*key);
  else if (value->metadata_offset <= image.offset.value() && orphans.size() < max_orphans)
    orphans.insert(*key);
}

task<void> JournalReader::replay(size_t index, std::vector<Reader*> readers) {
  constexpr size_t max_batch_bytes = 1 << 20;
  std::multimap<uint64_t, Reader*> by_producer;  // a stopped leader may wait beside its successor
  int64_t end_offset = 0;
  for (Reader* reader : readers) {
    by_producer.emplace(reader->request.producer.hash(), reader);
    end_offset = std::max(end_offset, reader->request.end_offset);
  }
  OrphanedKeys orphans;
  const auto on_batch = [&](ByteView batch) {
    protocol::RecordIterator records(batch, max_batch_bytes);
    const protocol::RecordBatchHeader& header = records.header();
    const auto [first, last] = by_producer.equal_range(delivery::ScheduleProducer::hash_of(header.producer_id));
    for (auto record = records.next(); record && *record != nullptr; record = records.next()) {
      track_orphan(*shard_of(index).image, **record, orphans);
      for (const auto& [hash, reader] : std::ranges::subrange(first, last)) {
        const Request& request = reader->request;
        const int32_t leader_epoch = request.producer.leader_epoch(header.producer_id, header.producer_epoch);
        const auto key = delivery::decode_journal_key((*record)->key.value_or(ByteView()));
        if (leader_epoch < 0 || header.base_offset.value() >= request.end_offset) continue;
        if (key && delivery::ScheduleProducer(key->topic_id, key->partition).hash() != hash)
          continue;  // an orphan's tombstone
        auto value = (*record)->value ? delivery::decode_journal_value(*(*record)->value) : std::nullopt;
        reader->is_supported = reader->is_supported && key && value.has_value() == (*record)->value.has_value();
        if (key) request.on_entry(key->part, std::move(value), leader_epoch);
      }
    }
    return runtime::ready();
  };
  const replicas::PartitionClient journal = readers.front()->request.journal;
  const auto scanned = co_await journal.scan(0, end_offset, queues_[index].replays, queues_[index].memory, on_batch);
  for (Reader* reader : readers) {
    if (!scanned)
      reader->outcome = fail(scanned.error());
    else if (!reader->is_supported)
      reader->outcome = fail(
          replicas::LeaderError{journal.name() + " contains entries written by a newer release. Upgrade this broker"});
    else
      reader->outcome = std::exchange(orphans, {});
    reader->done.notify_all();
  }
}

task<void> JournalReader::stop() {
  for (size_t index = 0; index < queues_.size(); ++index)
    co_await runtime::call_on(shard_of(index).shard, [&queue = queues_[index]] { return queue.replays.stop(); });
}

}  // namespace moldau::schedules
