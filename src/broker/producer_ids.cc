#include "broker/producer_ids.h"

#include "metadata/config/mirror_settings.h"
#include "protocol/messages/allocate_producer_ids_request.h"
#include "protocol/messages/allocate_producer_ids_response.h"

namespace moldau::broker {

using protocol::ErrorCode;
using runtime::task;

task<result<ProducerId, ErrorCode>> ProducerIds::next() {
  return runtime::call_on(replicas_.first_shard().shard, [this] { return next_local(); });
}

task<result<ProducerId, ErrorCode>> ProducerIds::next_local() {
  const runtime::Mutex::Guard lock = co_await mutex_.lock();
  if (const metadata::MetadataImagePtr& image = replicas_.first_shard().image;
      image != nullptr && metadata::first_current_producer_id(*image) > range_start_) {
    range_start_ = metadata::first_current_producer_id(*image);
    ids_ = {};
  }
  const std::optional<ProducerId> available_id = ids_.allocate();
  if (ids_.should_request_block(runtime::Shard::current().now_ms())) {
    protocol::AllocateProducerIdsRequest request;
    request.broker_id = replicas_.config.node_id.value();
    const metadata::Broker* self = replicas_.own_registration();
    request.broker_epoch = self == nullptr ? -1 : self->epoch;
    request.min_producer_id = min_id_;  // a controller that ignores this is asked until it gets there
    protocol::AllocateProducerIdsResponse block;
    do {
      block = co_await controller_.send(security::Authorized::as_node(), request, 0);
    } while (block.error_code == ErrorCode::none && block.producer_id_start < min_id_);
    ids_.on_block(block, runtime::Shard::current().now_ms());
  }
  if (available_id) co_return *available_id;
  if (const std::optional<ProducerId> id = ids_.allocate()) co_return *id;
  co_return fail(ErrorCode::coordinator_load_in_progress);  // a retriable error
}

}  // namespace moldau::broker
