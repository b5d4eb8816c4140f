#include "replicas/lifecycle.h"

#include "replicas/directories/log_directories_for_test.h"

namespace moldau::replicas {
namespace {

// Controlled shutdown completes once the other brokers have passed the metadata offset of the leadership changes. If
// brokers reported the received offset instead of the applied offset, the old leader would stop before the new leaders
// took over.
TEST(Lifecycle, heartbeat_reports_the_offset_applied_by_all_shards) {
  Machine machine;
  machine.run([](TestBroker& broker) -> task<void> {
    Replicas& replicas = broker.broker().replicas;
    const Lifecycle lifecycle(replicas, broker.broker().controller);
    co_await create(broker, "t", 100);
    co_await delete_topic(broker, "t");  // returns before the directories are renamed
    const int64_t received_offset = replicas.first_shard().image->offset.value();
    EXPECT_LT(lifecycle.heartbeat().current_metadata_offset, received_offset);
    co_await runtime::sleep_ms(3000);
    EXPECT_GE(lifecycle.heartbeat().current_metadata_offset, received_offset);
  });
}

}  // namespace
}  // namespace moldau::replicas
