// Feeds random requests, timer ticks and append results to a coordinator shard. The shard must not crash or respond to
// a request twice, and replaying the log after each input must restore the same offsets.

#include <cstddef>
#include <cstdint>
#include <map>

#include "base/assert.h"
#include "base/log.h"
#include "groups/test_world.h"
#include "protocol/reader.h"

namespace moldau::groups {
namespace {

struct FuzzState {
  CoordinatorShard shard{{.max_group_size = 5},
                         [this] { return ++random; },
                         [] { return std::make_shared<const metadata::MetadataImage>(); }};
  std::vector<Append> log;
  std::vector<Append> pending_appends;
  std::map<ReplyToken, bool> responded;
  uint64_t random = 0;
  int64_t now_ms = 1'000'000;
  ReplyToken last_token = 0;

  void handle_output(Output output) {
    for (const Reply& reply : output.replies) {
      const auto it = responded.find(reply.token);
      MOLDAU_ASSERT_MSG(it != responded.end() && !it->second, "each request gets at most one response");
      it->second = true;
    }
    for (Append& append : output.appends) {
      MOLDAU_ASSERT(append.records.empty() == append.marker.has_value());
      pending_appends.push_back(std::move(append));
    }
  }
  void complete_append(uint8_t outcome) {
    if (pending_appends.empty()) return;
    Append append = std::move(pending_appends.front());
    pending_appends.erase(pending_appends.begin());
    if (outcome % 8 == 0) {
      pending_appends.clear();  // all later appends fail too
      return handle_output(shard.on_append_failed(append.id, ErrorCode::not_enough_replicas, now_ms));
    }
    if (outcome % 8 == 1) handle_output(shard.on_commit_timed_out(append.id, now_ms));
    const AppendId id = append.id;
    log.push_back(std::move(append));
    handle_output(shard.on_committed(id, now_ms));
  }
  void send_request(const Request& request, int16_t version) {
    const Call call{++last_token, version, "fuzz", "/127.0.0.1"};
    responded[call.token] = false;
    handle_output(shard.step(call, request, now_ms));
  }
};

template <class Message>
bool send(FuzzState& state, protocol::Reader& reader, int16_t version) {
  version = static_cast<int16_t>(Message::valid_versions.min +
                                 version % (Message::valid_versions.max - Message::valid_versions.min + 1));
  auto message = protocol::decode<Message>(reader, version);
  if (!message) return false;
  state.send_request(std::move(*message), version);
  return true;
}

bool send_fetch(FuzzState& state, protocol::Reader& reader, bool require_stable) {
  auto message = protocol::decode<protocol::OffsetFetchRequest>(reader, 9);
  if (!message) return false;
  for (const auto& group : message->groups) state.send_request(OffsetFetchGroup{group, require_stable}, 9);
  return true;
}

bool send_transactional(FuzzState& state, protocol::Reader& reader, uint8_t producer) {
  auto message = protocol::decode<protocol::TxnOffsetCommitRequest>(reader, 5);
  if (!message) return false;
  message->producer_id = producer;
  state.send_request(TransactionalCommit{std::move(*message)}, 5);
  return true;
}

bool run_action(FuzzState& state, protocol::Reader& reader, uint8_t action, uint8_t argument) {
  const bool is_transactional = argument >= 0x80;
  const auto producer = static_cast<uint8_t>(argument % 4);
  switch (action % 12) {
    case 0:
      return send<protocol::JoinGroupRequest>(state, reader, argument);
    case 1:
      return send<protocol::SyncGroupRequest>(state, reader, argument);
    case 2:
      return send<protocol::HeartbeatRequest>(state, reader, argument);
    case 3:
      return send<protocol::LeaveGroupRequest>(state, reader, argument);
    case 4:
      return send<protocol::DescribeGroupsRequest>(state, reader, argument);
    case 5:
      state.send_request(ListGroupsPageRequest{}, 0);
      return true;
    case 6:
      return send<protocol::DeleteGroupsRequest>(state, reader, argument);
    case 7:
      if (is_transactional) return send_transactional(state, reader, producer);
      return send<protocol::OffsetCommitRequest>(state, reader, argument);
    case 8:
      return send_fetch(state, reader, argument % 2 == 0);
    case 9:
      return send<protocol::OffsetDeleteRequest>(state, reader, argument);
    case 10:
      if (is_transactional)
        state.send_request(
            protocol::TransactionMarker{.producer_id = ProducerId(producer), .is_commit = argument % 8 < 4}, 1);
      else
        state.complete_append(argument);
      return true;
    default:
      state.now_ms += int64_t{argument} * argument * 100;
      state.handle_output(state.shard.tick(state.now_ms));
      return true;
  }
}

std::map<std::string, int64_t> offsets_of(const CoordinatorShard& shard) {
  std::map<std::string, int64_t> offsets;
  shard.for_each_offset(
      [&](const std::string& group, const std::string& topic, int32_t partition, const CommittedOffset& offset) {
        offsets[group + '\0' + topic + '\0' + std::to_string(partition)] = offset.offset;
      });
  return offsets;
}

void replay_append(CoordinatorShard& shard, const Append& append) {
  if (append.marker)
    return shard.replay_transaction_marker(append.marker->producer_id.value(), append.marker->is_commit);
  for (const CoordinatorRecord& record : append.records) {
    const auto value = record.value ? std::optional<ByteView>(*record.value) : std::nullopt;
    const bool is_valid = shard.replay(record.key, value, append.producer ? append.producer->id.value() : -1);
    MOLDAU_ASSERT_MSG(is_valid, "the coordinator must be able to read its own records");
  }
}

// Splits the fuzzer input into arbitrary keys and values, and replays them as records.
void replay_malformed(ByteView bytes) {
  CoordinatorShard shard = shard_for_test();
  protocol::Reader reader(bytes);
  while (reader.remaining() > 2 && !reader.failed()) {
    const ByteView key =
        reader.take(std::min<std::size_t>(reader.remaining(), static_cast<uint8_t>(reader.int8()) % 64));
    if (reader.remaining() == 0) break;
    const ByteView value =
        reader.take(std::min<std::size_t>(reader.remaining() - 1, static_cast<uint8_t>(reader.int8())));
    shard.replay(key, value.empty() ? std::optional<ByteView>() : value, value.size() % 3 == 0 ? 7 : -1);
  }
  shard.replay_transaction_marker(7, true);
  (void)shard.finish_loading(0);
  (void)shard.tick(100'000'000'000);
  (void)shard.durable_state();
}

}  // namespace
}  // namespace moldau::groups

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace moldau;
  using namespace moldau::groups;
  set_log_level(LogLevel::off);
  const ByteView bytes(reinterpret_cast<const std::byte*>(data), size);
  if (size > 0 && data[0] == 0xFF) {
    replay_malformed(bytes.subspan(1));
    return 0;
  }
  FuzzState state;
  state.handle_output(state.shard.finish_loading(state.now_ms));
  protocol::Reader reader(bytes);
  for (int steps = 0; steps < 200 && reader.remaining() > 2; ++steps) {
    const auto action = static_cast<uint8_t>(reader.int8());
    const auto argument = static_cast<uint8_t>(reader.int8());
    if (!run_action(state, reader, action, argument)) break;
  }
  while (!state.pending_appends.empty()) state.complete_append(2);
  CoordinatorShard fresh = shard_for_test();
  for (const Append& append : state.log) replay_append(fresh, append);
  MOLDAU_ASSERT_MSG(offsets_of(fresh) == offsets_of(state.shard), "a restart must restore the same offsets");
  state.handle_output(state.shard.unload());
  return 0;
}
