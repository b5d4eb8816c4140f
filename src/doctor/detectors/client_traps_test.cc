#include <gmock/gmock.h>

#include "doctor/cluster_snapshot_for_test.h"
#include "protocol/client_behavior.h"

namespace moldau::doctor {
namespace {

using protocol::ClientBehavior;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

FlaggedClient flagged_client(ClientBehavior behavior, FlaggedClient client) {
  client.behavior = static_cast<int8_t>(behavior);
  client.user = "ANONYMOUS";
  client.host = "10.0.0.1";
  if (client.last_timestamp == 0) client.last_timestamp = test_now_ms;
  return client;
}

Findings traps_of(std::vector<FlaggedClient> clients) {
  SnapshotForTest snapshot;
  snapshot.add_topic("orders", 1);
  snapshot.flagged_clients = std::move(clients);
  return find_client_traps(snapshot);
}

Findings throttled(const std::string& software, int16_t version, int32_t throttle_time_ms) {
  return traps_of({flagged_client(ClientBehavior::throttled_past_timeout, {.topic = "orders",
                                                                           .software_name = software,
                                                                           .api_version = version,
                                                                           .throttle_time_ms = throttle_time_ms,
                                                                           .timeout_ms = 5'000})});
}

TEST(ClientTraps, a_throttle_counts_only_above_the_timeout_of_an_affected_library) {
  for (const auto& [software, version, timeout_ms] : {std::tuple<std::string, int16_t, int32_t>{"", 8, 10'000},
                                                      {"", 11, 30'000},
                                                      {"platformatic-kafka", 11, 30'000},
                                                      {"librdkafka", 10, 60'000}}) {
    EXPECT_THAT(throttled(software, version, timeout_ms), IsEmpty()) << software << version;
    EXPECT_THAT(throttled(software, version, timeout_ms + 1), SizeIs(1)) << software << version;
  }
  EXPECT_THAT(throttled("", 7, 100'000), IsEmpty());
  EXPECT_THAT(throttled("sarama", 8, 100'000), IsEmpty());
  EXPECT_THAT(throttled("", 8, 100'000).at(0).evidence,
              ElementsAre("Probably kafka-go: no client id, host 10.0.0.1", HasSubstr("Throttled for 1m 40s")));
}

TEST(ClientTraps, ignores_old_entries_deleted_topics_and_unknown_behaviors) {
  constexpr auto markers = ClientBehavior::kafka_go_reads_markers;
  EXPECT_THAT(traps_of({flagged_client(markers, {.topic = "orders"})}), SizeIs(1));
  EXPECT_THAT(
      traps_of({flagged_client(markers, {.topic = "orders", .last_timestamp = test_now_ms - 11 * minute_ms}),
                flagged_client(markers, {.topic = "deleted"}), flagged_client(static_cast<ClientBehavior>(100), {})}),
      IsEmpty());
}

TEST(ClientTraps, ignores_late_reauthentication_and_brokers_without_acls) {
  EXPECT_THAT(traps_of({flagged_client(ClientBehavior::session_expired, {.software_name = "librdkafka"}),
                        flagged_client(ClientBehavior::denied_broker_version,
                                       {.software_name = "apache-kafka-java", .api_key = 24, .api_version = 5})}),
              IsEmpty());
}

TEST(ClientTraps, one_request_that_reveals_the_library_is_enough) {
  const FlaggedClient metadata = flagged_client(ClientBehavior::session_expired, {.api_key = 3, .api_version = 8});
  const FlaggedClient produce = flagged_client(ClientBehavior::session_expired, {.api_key = 0, .api_version = 8});
  EXPECT_THAT(traps_of({metadata, produce, metadata}).at(0).evidence,
              ElementsAre("Probably kafka-go: no client id, host 10.0.0.1"));
}

TEST(ClientTraps, lists_a_few_clients_once_each_and_escapes_their_ids) {
  std::vector<FlaggedClient> clients;
  for (int i = 0; i < 40; ++i)
    clients.push_back(
        flagged_client(ClientBehavior::session_expired, {.client_id = "\x1b\xff" + std::to_string(i % 20)}));
  const Findings findings = traps_of(clients);
  ASSERT_THAT(findings, SizeIs(1));
  ASSERT_THAT(findings[0].evidence, SizeIs(6));
  EXPECT_EQ(findings[0].evidence.front(), R"(Unknown library: client id "\x1b\xff0", host 10.0.0.1)");
  EXPECT_EQ(findings[0].evidence.back(), "and 15 more");
}

}  // namespace
}  // namespace moldau::doctor
