// ScheduleClient: a PartitionClient that writes as the producer of one schedule partition, to its target or its
// journal.
#pragma once

#include <optional>

#include "protocol/patch_producer.h"
#include "schedules/context.h"
#include "schedules/delivery/schedule_producer.h"

namespace moldau::schedules {

class ScheduleClient : public replicas::PartitionClient {
 public:
  ScheduleClient(ScheduleContext& context, delivery::ScheduleProducer producer, const metadata::Topic& topic,
                 int32_t partition)
      : PartitionClient(context.shard.replicas, context.peers, topic, partition), producer_(producer) {}

  // Both set the batch's producer id, epoch and sequence first.
  [[nodiscard]] AsyncResult<int64_t> append(Bytes batch, ProducerId id, ProducerEpoch epoch, int32_t sequence) const {
    protocol::patch_producer(batch, id, epoch, sequence);
    return PartitionClient::append(std::move(batch));
  }
  [[nodiscard]] AsyncResult<int64_t> append(Bytes batch, delivery::ProducerPosition at) const {
    return append(std::move(batch), producer_.id(at.leader_epoch), delivery::ScheduleProducer::epoch(at.leader_epoch),
                  at.sequence);
  }
  // The producer's epoch and next sequence number in the partition, including uncommitted batches. Null if the leader
  // has no state for the producer.
  [[nodiscard]] AsyncResult<std::optional<delivery::ProducerPosition>> position() const {
    MOLDAU_CO_TRY(const auto found, co_await producers(producer_.id(0), producer_.id(INT32_MAX)));
    std::optional<delivery::ProducerPosition> latest;
    for (const storage::ActiveProducer& each : found)
      if (const int32_t epoch = producer_.leader_epoch(each.producer_id, each.epoch);
          epoch > (latest ? latest->leader_epoch : -1))
        latest = {epoch, each.last_sequence < 0 ? 0 : protocol::advance_sequence(each.last_sequence, 1)};
    co_return latest;
  }

 private:
  delivery::ScheduleProducer producer_;
};

}  // namespace moldau::schedules
