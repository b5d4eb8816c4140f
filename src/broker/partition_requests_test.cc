#include "broker/partition_requests.h"

#include "replicas/directories/log_directories_for_test.h"

namespace moldau::broker {
namespace {

// Outlasts the deletion of its topic, like a slow read.
template <bool concurrent>
struct SlowCall {
  static constexpr bool is_concurrent = concurrent;
  security::Authorized access = security::Authorized::as_node();
  replicas::PartitionKey key;
  int* survivors = nullptr;

  [[nodiscard]] runtime::task<void> run(replicas::Partition& partition) const {
    const auto weak = partition.weak_from_this();
    co_await runtime::sleep_ms(5000);
    if (!weak.expired()) ++*survivors;
  }
  void reject(protocol::ErrorCode) const {}
};

template <bool concurrent>
int count_surviving_partitions() {
  int survivors = 0;
  replicas::Machine().run([&](server::TestBroker& node) -> runtime::task<void> {
    co_await replicas::create(node, "t", 1);
    const SlowCall<concurrent> call{.key = replicas::find(node, "t", 0)->key(), .survivors = &survivors};
    runtime::Scope request;
    request.spawn(call_partitions(node.broker().replicas, std::vector(2, call)));
    co_await runtime::sleep_ms(100);
    co_await replicas::delete_topic(node, "t");
    co_await request.join();
  });
  return survivors;
}

TEST(PartitionRequests, a_removed_partition_outlives_the_calls_in_progress) {
  EXPECT_EQ(count_surviving_partitions<false>(), 1) << "the second call starts after the deletion";
  EXPECT_EQ(count_surviving_partitions<true>(), 2);
}

}  // namespace
}  // namespace moldau::broker
