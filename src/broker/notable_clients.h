// NotableClients remembers clients that met a known defect of a client library, for `moldau doctor`. The broker records
// only what it saw; doctor/detectors/client_traps.cc decides whether that is a finding.
//
// Each shard tracks its own connections.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "protocol/client_behavior.h"
#include "protocol/messages/describe_producers_response.h"

namespace moldau::broker {

struct RequestContext;

using protocol::ClientBehavior;
using NotableClient = protocol::DescribeProducersResponse::NotableClient;

class NotableClients {
 public:
  // Per behavior, so that clients that have not logged in cannot displace the other entries.
  static constexpr size_t max_clients_per_behavior = 50;
  static constexpr size_t max_text_bytes = 250;  // longer strings are truncated

  // Adds or updates the entry for this behavior, API, topic, client id, user, host and error, whose record count adds
  // up. Evicts the oldest at the limit.
  void record(NotableClient client);
  [[nodiscard]] const std::vector<NotableClient>& all() const { return clients_; }

 private:
  std::vector<NotableClient> clients_;
};

// Describes the sender of a request at the current time.
[[nodiscard]] NotableClient describe_client(const RequestContext& context, ClientBehavior behavior);

// Some behaviors are those of every request of a client, so a connection is looked at only once a second.
[[nodiscard]] bool is_due_for_inspection(const RequestContext& context);
void mark_inspected(RequestContext& context);

// Whether a Produce request may come from KafkaJS, which sends no software name. Of the libraries that stop at version
// 7, only it and Java 2.1 to 2.3 have a default timeout of 30 seconds.
[[nodiscard]] inline bool may_be_kafkajs(std::string_view software_name, int16_t version, std::string_view client_id,
                                         int32_t timeout_ms) {
  return version == 7 && software_name == "unknown" &&
         (client_id == "kafkajs" ||
          (timeout_ms == 30'000 && !client_id.starts_with("producer-") && !client_id.starts_with("aiokafka-")));
}

// Whether a fetch comes from kafka-go's Reader. It sends no software name, and old sarama releases use the same request
// versions, so only its default client id identifies it.
[[nodiscard]] inline bool is_kafka_go_reader(int16_t fetch_version, std::string_view client_id) {
  return fetch_version <= 10 && client_id.ends_with("(github.com/segmentio/kafka-go)");
}

// The user name in a SCRAM client-first message, if its `,` or `=` lacks the escaping of RFC 5802.
[[nodiscard]] std::optional<std::string_view> unescaped_scram_name(std::string_view message);

}  // namespace moldau::broker
