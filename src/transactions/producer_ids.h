// Producer ids for idempotent producers: the ids available to one broker, and the response to InitProducerId.
//
// The controller allocates blocks of a thousand ids (AllocateProducerIds) and records the next free id in a
// ProducerIdsRecord, so ids stay unique even after a crash. The broker assigns the ids sequentially and requests the
// next block when 90% of the current block is used. One instance per broker, used by one thread; it sends no requests
// and reads no clock. As in Kafka, unused ids are lost when the broker stops.
#pragma once

#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "protocol/error_code.h"
#include "protocol/messages/allocate_producer_ids_response.h"
#include "protocol/messages/init_producer_id_request.h"
#include "protocol/messages/init_producer_id_response.h"

namespace moldau::transactions {

class ProducerIds {
 public:
  // Returns the next id. Null if the current block is used up and the next block has not arrived; the client must then
  // retry.
  [[nodiscard]] std::optional<ProducerId> allocate();
  // Whether to send AllocateProducerIds now. After returning true, it returns false until on_block().
  [[nodiscard]] bool should_request_block(int64_t now_ms);
  // Processes the controller's response. After an error or an invalid block, the next request waits 50 ms.
  void on_block(const protocol::AllocateProducerIdsResponse& response, int64_t now_ms);

 private:
  struct Block {
    int64_t first = 0;
    int64_t size = 0;
    int64_t used = 0;
  };

  Block current_{};
  std::optional<Block> next_;
  bool is_requested_ = false;
  int64_t retry_at_ms_ = 0;
};

// Handles InitProducerId for idempotent producers. Requests with a transactional id belong to the transaction
// coordinator and get UNSUPPORTED_VERSION here. Call `ids.should_request_block()` afterward.
[[nodiscard]] protocol::InitProducerIdResponse init_producer_id(const protocol::InitProducerIdRequest& request,
                                                                ProducerIds& ids);

}  // namespace moldau::transactions
