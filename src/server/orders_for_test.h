// Test helpers: client operations on a TestCluster's "orders" topic.
#pragma once

#include <gmock/gmock.h>

#include <map>

#include "client/admin/topics.h"
#include "client/fetcher.h"
#include "client/producer.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "server/cluster_for_test.h"

namespace moldau::server {

using client::Cluster;
using runtime::task;

inline constexpr auto topic = "orders";

struct ProduceResults {
  std::map<int64_t, std::string> acknowledged;  // by offset
  int failures = 0;
};

inline task<int32_t> leader_of(Cluster& cluster) {
  while (true) {
    const auto response = co_await cluster.metadata(std::vector<std::string>{topic});
    if (response && !response->topics.empty() && !response->topics[0].partitions.empty() &&
        response->topics[0].partitions[0].leader_id >= 0)
      co_return response->topics[0].partitions[0].leader_id;
    co_await runtime::sleep_ms(50);
  }
}

inline task<void> create_orders_topic(Cluster& cluster, int16_t replicas, int32_t partitions = 1,
                                      std::vector<std::pair<std::string, std::string>> configs = {}) {
  const auto created = co_await client::create_topic(
      cluster,
      {.name = topic, .partitions = partitions, .replication_factor = replicas, .configs = std::move(configs)});
  EXPECT_TRUE(created) << created.error().to_string();
  co_await leader_of(cluster);  // brokers learn of the topic after the controller responds
}

// Sends records sequentially, with acks=all.
inline task<void> produce(Cluster& cluster, int from, int count, ProduceResults& results, int64_t delay_ms = 0,
                          int32_t partition = 0) {
  client::Producer producer(cluster, {.linger_ms = 0, .allow_auto_create = false});
  for (int i = from; i < from + count; ++i) {
    const std::string value = fmt::format("value-{}", i);
    const auto queued =
        co_await producer.send({.topic = topic, .partition = partition, .value = to_bytes(value)},
                               [&results, value](const client::client_result<client::RecordMetadata>& delivery) {
                                 if (delivery)
                                   results.acknowledged[delivery->offset] = value;
                                 else
                                   ++results.failures;
                               });
    EXPECT_TRUE(queued) << queued.error().to_string();
    co_await producer.flush();
    if (delay_ms > 0) co_await runtime::sleep_ms(delay_ms);
  }
  co_await producer.close();
}

inline task<std::map<int64_t, std::string>> read_all(Cluster& cluster, size_t count) {
  std::map<int64_t, std::string> read;
  client::Fetcher fetcher(cluster, {});
  fetcher.assign({topic, 0}, 0);
  for (int tries = 0; read.size() < count && tries < 200; ++tries) {
    const auto polled = co_await fetcher.poll(200);
    if (!polled) continue;
    for (const auto& partition : *polled)
      for (const auto& record : partition.records) read[record.offset] = std::string(as_text(*record.value));
  }
  co_return read;
}

inline task<void> wait_for_isr(Cluster& cluster, size_t size) {
  for (int tries = 0; tries < 1000; ++tries) {
    const auto response = co_await cluster.metadata(std::vector<std::string>{topic});
    if (response && !response->topics.empty() && !response->topics[0].partitions.empty() &&
        response->topics[0].partitions[0].isr_nodes.size() == size)
      co_return;
    co_await runtime::sleep_ms(50);
  }
  ADD_FAILURE() << "the ISR did not reach " << size << " members";
}

}  // namespace moldau::server
