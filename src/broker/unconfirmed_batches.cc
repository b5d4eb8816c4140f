#include "broker/unconfirmed_batches.h"

namespace moldau::broker {

using protocol::ErrorCode;

static bool is_retriable_rejection(ErrorCode error) {
  return error == ErrorCode::not_leader_or_follower || error == ErrorCode::not_enough_replicas ||
         error == ErrorCode::kafka_storage_error || error == ErrorCode::unknown_topic_or_partition ||
         error == ErrorCode::unknown_topic_id || error == ErrorCode::concurrent_transactions;
}

ErrorCode UnconfirmedBatches::complete(Key key, int32_t base_sequence, ErrorCode error, int64_t now_us) {
  constexpr int8_t max_in_flight = 5;  // the in-flight request limit of idempotent producers
  if (is_retriable_rejection(error)) {
    (void)track(key, base_sequence, now_us);  // confirming an earlier batch may have erased the entry
    oldest_batches_.at(key).rejection = {base_sequence, error, max_in_flight};
  }
  const auto found = oldest_batches_.find(key);
  if (found == oldest_batches_.end()) return error;
  Rejection& rejection = found->second.rejection;
  if (error == ErrorCode::out_of_order_sequence_number && base_sequence > rejection.sequence &&
      rejection.in_flight > 0) {
    --rejection.in_flight;
    return rejection.error;
  }
  if (error == ErrorCode::none && base_sequence >= rejection.sequence) oldest_batches_.erase(found);
  return error;
}

}  // namespace moldau::broker
