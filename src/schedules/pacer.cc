#include "schedules/pacer.h"

#include <fmt/format.h>

#include "coordinators/coordinator_lookup.h"
#include "protocol/topic_name.h"

namespace moldau::schedules {

using protocol::ErrorCode;

Pacer::Pacer(ScheduleContext& context, const metadata::ScheduleConfig& config, int32_t partition,
             int64_t delivered_end_offset)
    : context_(context),
      config_(config),
      partition_(partition),
      uncommitted_({std::max<int64_t>(delivered_end_offset - config.max_ahead_records, 0), delivered_end_offset}) {}

int64_t Pacer::cached_capacity() const {
  return std::clamp<int64_t>(config_.max_ahead_records - uncommitted_.count() + acknowledged_, 0,
                             config_.max_ahead_records);
}

ScheduleError Pacer::offset_fetch_error(std::string_view reason) const {
  return {fmt::format("cannot fetch the offsets of group {}: {}", config_.group, reason)};
}

// Returns the consumer group's committed offset, or -1 if there is none.
AsyncResult<int64_t> Pacer::committed_offset(Uuid topic_id) const {
  using Offsets = protocol::OffsetFetchResponse::OffsetFetchResponseGroup;
  const metadata::MetadataImagePtr image = context_.shard.image;
  if (image->find_topic(protocol::offsets_topic) == nullptr) co_return -1;
  const metadata::Broker* coordinator = coordinators::coordinator_of(*image, protocol::offsets_topic, config_.group);
  if (coordinator == nullptr) co_return fail(offset_fetch_error("the group coordinator is not available"));
  protocol::OffsetFetchRequest request;
  auto& group = request.groups.emplace_back();
  group.group_id = config_.group;
  group.topics.emplace().push_back({.name = config_.target, .topic_id = topic_id, .partition_indexes = {partition_}});
  Offsets offsets{.error_code = ErrorCode::unknown_server_error};
  if (coordinator->id == context_.shard.replicas.config.node_id.value()) {
    auto response = co_await context_.groups.fetch_offsets({.group = std::move(group)});
    offsets = response ? std::get<Offsets>(std::move(*response)) : Offsets{.error_code = response.error()};
  } else {
    auto response = co_await context_.peers.send<protocol::OffsetFetchResponse>(coordinator->id, std::move(request));
    if (!response) co_return fail(offset_fetch_error(response.error()));
    if (!response->groups.empty()) offsets = std::move(response->groups.front());
    context_.peers.record_result(coordinator->id, offsets.error_code);
  }
  if (offsets.error_code != ErrorCode::none && offsets.error_code != ErrorCode::group_id_not_found)
    co_return fail(offset_fetch_error(protocol::error_name(offsets.error_code)));
  const bool has_offset = !offsets.topics.empty() && !offsets.topics[0].partitions.empty();
  co_return has_offset ? offsets.topics[0].partitions[0].committed_offset : -1;
}

AsyncResult<int64_t> Pacer::capacity(const ScheduleClient& target) {
  if (!is_full() || context_.shard.shard.now_us() < next_poll_us_) co_return cached_capacity();
  MOLDAU_CO_TRY(int64_t committed, co_await committed_offset(target.topic_id()));
  int64_t acknowledged = 0;
  if (committed < 0 && context_.shard.image->find_topic(protocol::share_group_state_topic) != nullptr) {
    const share::StateResult summary =
        co_await context_.shares.send(share::ReadStateSummary{{config_.group, target.topic_id(), partition_}});
    if (summary.error != ErrorCode::none) co_return fail(offset_fetch_error(protocol::error_name(summary.error)));
    committed = summary.state.start_offset;
    acknowledged = std::max(summary.state.delivery_complete_count, 0);
  }
  // Deleted records no longer count toward the limit, because the group will never consume them.
  MOLDAU_CO_TRY(const int64_t log_start, co_await target.log_start_offset());
  uncommitted_ = uncommitted_.without(delivery::OffsetSet({0, std::max(committed, log_start)}));
  acknowledged_ = std::min(acknowledged, uncommitted_.count());
  poll_interval_ms_ = is_full() ? std::min<int64_t>(poll_interval_ms_ * 5 / 4 + 2, 250) : 0;
  next_poll_us_ = context_.shard.shard.now_us() + poll_interval_ms_ * 1000;
  co_return cached_capacity();
}

}  // namespace moldau::schedules
