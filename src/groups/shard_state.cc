#include "groups/shard_state.h"

#include <fmt/format.h>

#include "base/assert.h"
#include "base/log.h"
#include "groups/error_responses.h"
#include "groups/group_records.h"
#include "protocol/record_codec.h"

namespace moldau::groups {

Group* find_group(ShardState& shard, std::string_view id) {
  const auto it = shard.groups.find(id);
  return it == shard.groups.end() ? nullptr : it->second.get();
}

ClassicGroup* as_classic(Group* group) { return group == nullptr ? nullptr : std::get_if<ClassicGroup>(&group->kind); }

ConsumerGroup* as_consumer(Group* group) {
  return group == nullptr ? nullptr : std::get_if<ConsumerGroup>(&group->kind);
}

ConsumerGroup* find_consumer(ShardState& shard, std::string_view id) { return as_consumer(find_group(shard, id)); }

StreamsGroup* find_streams(ShardState& shard, std::string_view id) {
  Group* group = find_group(shard, id);
  return group == nullptr ? nullptr : std::get_if<StreamsGroup>(&group->kind);
}

ClassicGroup* find_classic(ShardState& shard, std::string_view id) { return as_classic(find_group(shard, id)); }

Group& create_classic(ShardState& shard, const std::string& id, std::optional<int64_t> now_ms) {
  auto group = std::make_unique<Group>();
  group->id = id;
  group->kind.emplace<ClassicGroup>().state_timestamp_ms = now_ms;
  auto [it, is_new] = shard.groups.emplace(id, std::move(group));
  MOLDAU_ASSERT(is_new);
  return *it->second;
}

void reply(EventContext& context, ReplyToken token, Response response) {
  context.output.replies.push_back({token, std::move(response)});
}

void reply_after_commit(EventContext& context, const Call& call, Response response) {
  if (context.shard.in_flight.empty()) return reply(context, call.token, std::move(response));
  if (context.shard.in_flight.back().is_timed_out)
    return reply(context, call.token,
                 make_error_response(std::move(response), call.version, ErrorCode::coordinator_not_available));
  const bool is_writer = !context.output.appends.empty();
  context.shard.in_flight.back().replies.push_back({{call.token, std::move(response)}, call.version, is_writer});
}

InFlightAppend& begin_append(ShardState& shard) {
  InFlightAppend& in_flight = shard.in_flight.emplace_back();
  in_flight.id = ++shard.last_append_id;
  return in_flight;
}

InFlightAppend& append(EventContext& context, std::vector<CoordinatorRecord> records,
                       std::optional<TransactionalProducer> producer) {
  MOLDAU_ASSERT(!records.empty());
  ShardState& shard = context.shard;
  InFlightAppend& in_flight = begin_append(shard);
  const int64_t producer_id = producer ? producer->id.value() : -1;
  // If any record could not be encoded, apply none of them. The caller fails such an append, along with all later
  // appends, which may depend on it.
  const bool is_encoded = std::ranges::all_of(records, protocol::is_encoded<CoordinatorRecord>);
  for (const CoordinatorRecord& record : std::span(records).first(is_encoded ? records.size() : 0)) {
    const bool is_group_value = load_be<int16_t>(record.key.data()) == 2 && record.value;
    if (is_group_value) continue;
    const auto value = record.value ? std::optional<ByteView>(*record.value) : std::nullopt;
    const bool is_valid = apply_record(shard, record.key, value, producer_id, &in_flight);
    MOLDAU_ASSERT_MSG(is_valid, "the coordinator must be able to read its own records");
  }
  context.output.appends.push_back({.id = in_flight.id, .records = std::move(records), .producer = producer});
  return in_flight;
}

InFlightAppend& append_group(EventContext& context, const std::string& id, std::vector<CoordinatorRecord> records,
                             Group::Kind next) {
  MOLDAU_ASSERT(!records.empty());
  ShardState& shard = context.shard;
  InFlightAppend& in_flight = begin_append(shard);
  auto group = std::make_unique<Group>(id, std::move(next));
  auto& slot = shard.groups[id];
  if (slot != nullptr) {
    group->creating_append_id = slot->creating_append_id;
    in_flight.previous_groups.push_back(std::move(slot));
  } else {
    group->creating_append_id = in_flight.id;
    in_flight.created_groups.push_back(id);
  }
  slot = std::move(group);
  context.output.appends.push_back({.id = in_flight.id, .records = std::move(records)});
  return in_flight;
}

InFlightAppend& append_marker(EventContext& context, const protocol::TransactionMarker& marker) {
  InFlightAppend& in_flight = begin_append(context.shard);
  apply_marker(context.shard, marker.producer_id.value(), marker.is_commit, &in_flight);
  context.output.appends.push_back({.id = in_flight.id, .marker = marker});
  return in_flight;
}

static Uuid random_uuid(ShardState& shard) {  // RFC 4122 version 4
  const uint64_t high = (shard.random() & ~uint64_t{0xF000}) | 0x4000;
  const uint64_t low = (shard.random() & 0x3FFF'FFFF'FFFF'FFFF) | 0x8000'0000'0000'0000;
  return {static_cast<int64_t>(high), static_cast<int64_t>(low)};
}

std::string new_member_id(ShardState& shard, std::string_view prefix) {
  constexpr size_t max_prefix_bytes = 32'000;  // the id must fit in a protocol string
  prefix = prefix.substr(0, max_prefix_bytes);
  const Uuid uuid = random_uuid(shard);
  const auto high = static_cast<uint64_t>(uuid.most_significant);
  const auto low = static_cast<uint64_t>(uuid.least_significant);
  return fmt::format("{}-{:08x}-{:04x}-{:04x}-{:04x}-{:012x}", prefix, high >> 32, (high >> 16) & 0xFFFF, high & 0xFFFF,
                     low >> 48, low & 0xFFFF'FFFF'FFFF);
}

std::string new_consumer_member_id(ShardState& shard) { return random_uuid(shard).to_string(); }

}  // namespace moldau::groups
