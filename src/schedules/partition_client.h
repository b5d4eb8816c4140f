// PartitionClient: produces to and fetches from the leader of one partition, as the producer of a schedule partition.
//
// The leader may be this node, another Moldau node, or an Apache Kafka broker. Requests are not retried.
#pragma once

#include <functional>
#include <optional>

#include "schedules/context.h"
#include "schedules/delivery/schedule_producer.h"

namespace moldau::schedules {

class PartitionClient {
 public:
  PartitionClient(ScheduleContext& context, delivery::ScheduleProducer producer, const metadata::Topic& topic,
                  int32_t partition)
      : context_(&context), producer_(producer), topic_(topic.name), topic_id_(topic.id), partition_(partition) {}

  [[nodiscard]] const Uuid& topic_id() const { return topic_id_; }
  [[nodiscard]] std::string name() const;

  // Sets the batch's producer id, epoch and sequence, and appends it with acks=all. Returns the batch's base offset,
  // even for a duplicate.
  [[nodiscard]] AsyncResult<int64_t> append(Bytes batch, delivery::ProducerPosition producer_position) const;
  [[nodiscard]] AsyncResult<int64_t> append(Bytes batch, ProducerId id, ProducerEpoch epoch, int32_t sequence) const;
  // Returns the producer's epoch and next sequence number in the partition, including uncommitted batches. Null if the
  // leader has no state for the producer.
  [[nodiscard]] AsyncResult<std::optional<delivery::ProducerPosition>> position() const;
  [[nodiscard]] AsyncResult<int64_t> log_start_offset() const { return list_offset(storage::earliest_timestamp); }
  [[nodiscard]] AsyncResult<int64_t> high_watermark() const { return list_offset(storage::latest_timestamp); }

  // `leader_epoch` is the schedule partition's leader epoch when the batch was written, or -1 for another producer's
  // batch.
  using BatchCallback = std::function<runtime::task<void>(ByteView batch, int32_t leader_epoch)>;
  // Reads the v2 batches from `from` (or the log start offset, if higher) up to `end`, which must not exceed the high
  // watermark. Skips irreparably corrupt ranges. Fails once `is_stopped` is set.
  [[nodiscard]] AsyncResult<> scan(int64_t from, int64_t end, const runtime::StopToken& stop,
                                   BatchCallback on_batch) const;

 private:
  struct FetchedRecords {
    Bytes records;
    int64_t high_watermark = 0;
  };
  [[nodiscard]] AsyncResult<FetchedRecords> fetch(int64_t offset) const;
  [[nodiscard]] AsyncResult<int64_t> list_offset(int64_t timestamp) const;

  [[nodiscard]] int32_t leader() const;
  [[nodiscard]] bool is_local() const { return leader() == context_->shard.replicas.config.node_id.value(); }
  template <class Value, class Work>
  [[nodiscard]] AsyncResult<Value> on_local_leader(Work work) const;
  [[nodiscard]] AsyncResult<int64_t> append_locally(replicas::Partition& partition, Bytes batch) const;
  [[nodiscard]] AsyncResult<int64_t> list_offset_locally(replicas::Partition& partition, int64_t timestamp) const;
  [[nodiscard]] AsyncResult<FetchedRecords> fetch_locally(replicas::Partition& partition, int64_t offset) const;
  template <class Response, class Select>
  [[nodiscard]] AsyncResult<client::DecodedResponse<Response>> request(client::AnyRequest message, Select select) const;
  [[nodiscard]] ScheduleError make_error(protocol::ErrorCode code, std::string_view detail = "") const;

  ScheduleContext* context_;
  delivery::ScheduleProducer producer_;
  std::string topic_;
  Uuid topic_id_;
  int32_t partition_;
};

// Whether the error is caused by the batch's records, so that retrying the same batch cannot succeed.
[[nodiscard]] bool is_record_error(protocol::ErrorCode code);

}  // namespace moldau::schedules
