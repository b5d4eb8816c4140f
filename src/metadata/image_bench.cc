// Measures the controller's cost for 100,000 partitions with three replicas: memory per partition, the time to load
// them from records, and the time to apply one ISR change.
#include <benchmark/benchmark.h>
#include <malloc.h>

#include "metadata/loader.h"

namespace moldau::metadata {
namespace {

constexpr int32_t total_partitions = 100'000;

protocol::PartitionRecord partition_record(const Uuid& topic, int32_t index) {
  protocol::PartitionRecord record;
  record.topic_id = topic;
  record.partition_id = index;
  record.replicas = record.isr = {1, 2, 3};
  record.directories = {Uuid{1, 1}, Uuid{1, 2}, Uuid{1, 3}};
  record.leader = 1 + index % 3;
  record.leader_epoch = record.partition_epoch = 0;
  return record;
}

MetadataRecords make_topic_records(int32_t topics) {
  MetadataRecords records;
  for (int32_t i = 0; i < topics; ++i) {
    protocol::TopicRecord topic;
    topic.name = "topic-" + std::to_string(i);
    topic.topic_id = Uuid{7, i + 1};
    for (int32_t p = 0; p < total_partitions / topics; ++p) {
      if (p == 0) records.push_back({topic, 0});
      records.push_back({partition_record(topic.topic_id, p), 1});
    }
  }
  return records;
}

size_t allocated_bytes() { return mallinfo2().uordblks + mallinfo2().hblkhd; }

void load(benchmark::State& state) {
  const MetadataRecords records = make_topic_records(static_cast<int32_t>(state.range(0)));
  for ([[maybe_unused]] auto _ : state) {
    const size_t before = allocated_bytes();
    const auto image = image_of(records, Offset(1), LeaderEpoch(1), 0);
    state.counters["bytes_per_partition"] = static_cast<double>(allocated_bytes() - before) / total_partitions;
    benchmark::DoNotOptimize(image);
  }
}

void change_isr(benchmark::State& state) {
  const MetadataRecords records = make_topic_records(static_cast<int32_t>(state.range(0)));
  MetadataLoader loader(*image_of(records, Offset(1), LeaderEpoch(1), 0));
  Offset next{2};
  for ([[maybe_unused]] auto _ : state) {
    protocol::PartitionChangeRecord change;
    change.topic_id = Uuid{7, 1 + next.value() % state.range(0)};
    change.partition_id = 0;
    change.isr = std::vector<int32_t>{1, 2};
    const MetadataRecords batch{{change, 0}};
    benchmark::DoNotOptimize(loader.load(batch, next, LeaderEpoch(1), 0));
    next = next + 1;
  }
}

BENCHMARK(load)->ArgName("topics")->Arg(10)->Arg(1'000)->Arg(100'000)->Unit(benchmark::kMillisecond);
BENCHMARK(change_isr)->ArgName("topics")->Arg(10)->Arg(1'000)->Arg(100'000)->Unit(benchmark::kMicrosecond);

}  // namespace
}  // namespace moldau::metadata
