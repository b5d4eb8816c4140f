// Measures assignment time for 1,000 members and 3,000 partitions, for a new group and when one member joins.
// Subscriptions are either homogeneous or a random subset of the topics per member.
#include <benchmark/benchmark.h>

#include <random>

#include "groups/assignors/assignor.h"

namespace moldau::groups {
namespace {

constexpr int members = 1'000;
constexpr int partitions = 3'000;

enum class Subscriptions : uint8_t { homogeneous, few, half };
enum class Event : uint8_t { start, join };

AssignorInput new_group(int topics, Subscriptions subscriptions) {
  std::mt19937 random(1);
  AssignorInput input;
  for (int i = 0; i < topics; ++i)
    input.partition_counts.emplace(Uuid{static_cast<int64_t>(random()), i}, partitions / topics);
  const uint32_t percent = subscriptions == Subscriptions::homogeneous ? 100
                           : subscriptions == Subscriptions::half      ? 50
                                                                       : 5;
  std::shared_ptr<const std::vector<Uuid>> subscribed;
  for (int i = 0; i < members; ++i) {
    if (!subscribed || subscriptions != Subscriptions::homogeneous) {
      std::vector<Uuid> subset;
      for (const auto& [topic, count] : input.partition_counts)
        if (random() % 100 < percent) subset.push_back(topic);
      subscribed = std::make_shared<const std::vector<Uuid>>(std::move(subset));
    }
    input.members.push_back({.id = "member-" + std::to_string(10'000 + i),
                             .instance_id = {},
                             .topics = subscribed,
                             .current = std::make_shared<const Partitions>()});
  }
  return input;
}

void rebalance(benchmark::State& state, Assignor assignor, Subscriptions subscriptions, Event event) {
  AssignorInput input = new_group(static_cast<int>(state.range(0)), subscriptions);
  if (event == Event::join) {
    SubscribedMember joining = std::move(input.members.back());
    input.members.pop_back();
    const std::vector<PartitionsPtr> before = assign(assignor, input);
    for (std::size_t i = 0; i < before.size(); ++i) input.members[i].current = before[i];
    input.members.push_back(std::move(joining));
  }
  for (auto _ : state) benchmark::DoNotOptimize(assign(assignor, input));
}

void topics(benchmark::internal::Benchmark* bench) {
  bench->ArgName("topics")->Arg(1)->Arg(30)->Arg(1'000)->Unit(benchmark::kMillisecond);
}

BENCHMARK_CAPTURE(rebalance, uniform_start, Assignor::uniform, Subscriptions::homogeneous, Event::start)->Apply(topics);
BENCHMARK_CAPTURE(rebalance, uniform_start_few, Assignor::uniform, Subscriptions::few, Event::start)->Apply(topics);
BENCHMARK_CAPTURE(rebalance, uniform_start_half, Assignor::uniform, Subscriptions::half, Event::start)->Apply(topics);
BENCHMARK_CAPTURE(rebalance, uniform_join, Assignor::uniform, Subscriptions::homogeneous, Event::join)->Apply(topics);
BENCHMARK_CAPTURE(rebalance, uniform_join_few, Assignor::uniform, Subscriptions::few, Event::join)->Apply(topics);
BENCHMARK_CAPTURE(rebalance, uniform_join_half, Assignor::uniform, Subscriptions::half, Event::join)->Apply(topics);
BENCHMARK_CAPTURE(rebalance, range_start, Assignor::range, Subscriptions::homogeneous, Event::start)->Apply(topics);
BENCHMARK_CAPTURE(rebalance, range_start_few, Assignor::range, Subscriptions::few, Event::start)->Apply(topics);
BENCHMARK_CAPTURE(rebalance, range_start_half, Assignor::range, Subscriptions::half, Event::start)->Apply(topics);

}  // namespace
}  // namespace moldau::groups
