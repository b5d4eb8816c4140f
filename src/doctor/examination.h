// Examines a running cluster, Moldau's or Apache Kafka's, as a client with read access. It looks twice, some seconds
// apart, so that it sees what moves. What it reads of the topics is bounded in bytes and time.
//
// A broker that does not answer, or a topic that the caller may not read, goes into Facts::unseen; the rest is examined
// all the same. The calling shard's cluster.
#pragma once

#include "client/cluster.h"
#include "doctor/facts.h"

namespace moldau::doctor {

struct ExaminationOptions {
  int64_t window_ms = 600'000;  // how far back it looks
  int64_t observation_ms = 3'000;
  int64_t sample_max_bytes = 16 << 20;  // of batches to read, and of memory for the facts about them
  int64_t sample_max_ms = 10'000;
};

// An error only if no broker answers.
client::task<client::client_result<Facts>> examine(client::Cluster& cluster, ExaminationOptions options);

}  // namespace moldau::doctor
