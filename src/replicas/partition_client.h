// PartitionClient: how a broker writes to and reads from a partition's leader for its own work, such as scheduled
// delivery, dead letters and the internal topics of features.
//
// The leader may be this broker, another Moldau broker, or one of Apache Kafka, with the same outcome. Usable on any
// shard; it follows that shard's metadata. Requests are not retried.
#pragma once

#include <functional>
#include <span>

#include "replicas/fetch_watch.h"
#include "replicas/peer_connections.h"
#include "runtime/semaphore.h"
#include "storage/log/log_types.h"

namespace moldau::replicas {

struct LeaderError {
  std::string message;  // for operators
  protocol::ErrorCode code = protocol::ErrorCode::none;
  bool is_outcome_unknown = false;  // appends only: the batch may have been written, or may still be
};
template <class Value = void>
using LeaderResult = runtime::task<result<Value, LeaderError>>;

// Whether the error is caused by the batch's records, so that retrying the same batch cannot succeed.
[[nodiscard]] bool is_record_error(protocol::ErrorCode code);

// One partition's part of a fetch of committed records.
struct PartitionFetch {
  int32_t index = 0;
  Offset offset;
  LeaderEpoch last_epoch = no_leader_epoch;  // of the record before `offset` (KIP-595)
  int32_t max_bytes = 512 << 10;             // the first batch may be larger

  // The result. Only records that no replica can repair give CORRUPT_MESSAGE.
  protocol::ErrorCode error = protocol::ErrorCode::not_leader_or_follower;
  Bytes records;
  Offset high_watermark;
  Offset log_start;  // also with OFFSET_OUT_OF_RANGE
  bool has_diverged = false;
};

class PartitionClient {
 public:
  PartitionClient(const Replicas& replicas, PeerConnections& peers, const metadata::Topic& topic, int32_t partition)
      : replicas_(&replicas), peers_(&peers), topic_(topic.name), topic_id_(topic.id), partition_(partition) {}

  [[nodiscard]] const Uuid& topic_id() const { return topic_id_; }
  [[nodiscard]] int32_t index() const { return partition_; }
  [[nodiscard]] std::string name() const;
  [[nodiscard]] LeaderError make_error(protocol::ErrorCode code, std::string_view detail = "") const;

  // Appends with acks=all. Returns the batch's base offset, even for a duplicate. `timeout_ms` must be below the
  // request timeout of the connections.
  [[nodiscard]] LeaderResult<int64_t> append(Bytes batch, int32_t timeout_ms = 3'000) const;
  // The producers with ids in [first, end). Their epochs and sequences include uncommitted batches.
  [[nodiscard]] LeaderResult<std::vector<storage::ActiveProducer>> producers(ProducerId first, ProducerId end) const;
  [[nodiscard]] LeaderResult<int64_t> log_start_offset() const { return list_offset(storage::earliest_timestamp); }
  [[nodiscard]] LeaderResult<int64_t> high_watermark() const { return list_offset(storage::latest_timestamp); }

  // Fetches partitions of this client's topic that have the same leader as its own. If there are no records, a remote
  // leader waits for up to `max_wait_ms`; a local one returns at once, and fires `watch` when there may be some.
  [[nodiscard]] runtime::task<void> fetch(std::span<PartitionFetch> fetches, int32_t max_wait_ms = 0,
                                          std::shared_ptr<FetchWatch> watch = nullptr) const;
  // Passes on the data batches from `from` (or the log start offset, if higher) up to `end`, which must not exceed the
  // high watermark. Skips irreparably corrupt ranges. Each fetch takes its size from `memory`.
  [[nodiscard]] LeaderResult<> scan(int64_t from, int64_t end, const runtime::StopToken& stop,
                                    runtime::Semaphore& memory,
                                    std::function<runtime::task<void>(ByteView batch)> on_batch) const;

 private:
  [[nodiscard]] int32_t leader() const;
  [[nodiscard]] bool is_local() const { return leader() == replicas_->config.node_id.value(); }
  [[nodiscard]] LeaderResult<int64_t> list_offset(int64_t timestamp) const;
  [[nodiscard]] runtime::task<void> fetch_remotely(std::span<PartitionFetch> fetches, int32_t max_wait_ms) const;
  template <class Value, class Work>
  [[nodiscard]] LeaderResult<Value> on_local_leader(int32_t index, Work work) const;
  template <class Response, class Topic, class Entry>
  [[nodiscard]] LeaderResult<Entry> request(client::AnyRequest message, std::vector<Topic> Response::* topics,
                                            std::vector<Entry> Topic::* partitions) const;

  const Replicas* replicas_;
  PeerConnections* peers_;
  std::string topic_;
  Uuid topic_id_;
  int32_t partition_;
};

}  // namespace moldau::replicas
