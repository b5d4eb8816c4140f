#include "replicas/fetcher/replica_fetcher.h"

#include "replicas/peer_connections.h"
#include "server/node_for_test.h"

namespace moldau::replicas {
namespace {

TEST(ReplicaFetcher, may_start_before_its_shard_has_metadata) {
  server::with_broker([](server::TestBroker& broker) -> runtime::task<void> {
    const metadata::LoadedConfig config = server::test_config();
    Replicas replicas_without_metadata(broker.broker().replicas.environment, config);
    ReplicaFetcher fetcher(replicas_without_metadata.first_shard(),
                           make_leader_endpoint(replicas_without_metadata.first_shard(), 2));
    co_await runtime::sleep_ms(100);
    EXPECT_EQ(fetcher.unresponsive_ms(), 0);
    EXPECT_FALSE(Peers::of(replicas_without_metadata).address_of(2));
    co_await fetcher.stop();
  });
}

}  // namespace
}  // namespace moldau::replicas
