// The part of Ledger that reads the cluster.
#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "client/fetcher.h"
#include "client/groups/groups.h"
#include "client/offsets.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "protocol/record_batch.h"
#include "replicas/peer_replica.h"
#include "sweep/ledger.h"

namespace moldau::sim {

namespace {

constexpr auto committed_only = client::Isolation::read_committed;

// Uses the debugging consumer's replica id, so that followers also serve the request.
protocol::FetchRequest fetch_request(const std::string& topic, Uuid topic_id, int64_t offset) {
  protocol::FetchRequest request;
  request.replica_id = request.replica_state.replica_id = replicas::debugging_consumer_id;
  request.max_bytes = 1 << 20;
  request.session_epoch = -1;  // no session
  request.isolation_level = static_cast<int8_t>(committed_only);
  auto& topic_request = request.topics.emplace_back();
  topic_request.topic = topic;
  topic_request.topic_id = topic_id;
  topic_request.partitions.emplace_back().fetch_offset = offset;
  topic_request.partitions.back().partition_max_bytes = 1 << 20;
  return request;
}

std::optional<std::string> text_of(const std::optional<Bytes>& bytes) {
  if (!bytes) return std::nullopt;
  return std::string(reinterpret_cast<const char*>(bytes->data()), bytes->size());
}

}  // namespace

// Whether a later record has the same key, so that compaction may have removed the record at `offset`.
bool Ledger::is_superseded(const std::string& topic, int64_t offset) const {
  const std::map<int64_t, Record>& records = logs_.at(topic).records;
  return topic == compacted_topic && std::any_of(records.upper_bound(offset), records.end(), [&](const auto& later) {
           return later.second.key == records.at(offset).key;
         });
}

// Advances `end_offset` past duplicate transaction markers: a new coordinator may write the last marker again.
static int64_t skip_repeated_markers(ByteView records, int64_t end_offset) {
  protocol::BatchCursor cursor(records);
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next())
    if ((*batch)->base_offset == Offset(end_offset) && protocol::read_batch_header((*batch)->bytes).is_control())
      ++end_offset;
  return end_offset;
}

std::string Ledger::read(int broker, const std::string& topic, int64_t from, Batches& batches) {
  const Log& log = logs_.at(topic);
  const auto location = [&](int64_t offset) {
    return fmt::format("offset {} of {} on node {}", offset, topic, broker);
  };
  std::map<int64_t, Record> unread(log.records.lower_bound(from), log.records.end());
  std::map<std::string, int64_t> outdated;  // keys for which only a superseded value has been read
  for (int64_t offset = from; offset < log.end_offset;) {
    const auto response =
        client_.send<protocol::FetchResponse>(broker, fetch_request(topic, topic_ids_.at(topic), offset));
    if (!response) return fmt::format("{}: {}", location(offset), error_message_of(response));
    if (response->message.responses.empty()) return fmt::format("{}: empty response", location(offset));
    const auto& data = response->message.responses.front().partitions.at(0);
    // Treat this as data loss: a real consumer would reset its offset and skip records.
    if (data.error_code == protocol::ErrorCode::offset_out_of_range && broker == nodes_.leader_of(topic))
      throw InvariantViolation{fmt::format("record lost: {} is out of range", location(offset))};
    if (data.error_code != protocol::ErrorCode::none)
      return fmt::format("{}: {}", location(offset), error_message_of(data.error_code));

    const client::FetchedPartition fetched = client::decode_partition(data, {topic, 0}, offset, committed_only);
    for (const client::FetchedRecord& record : fetched.records) {
      const auto written = unread.find(record.offset);
      if (written == unread.end() || written->second.key != text_of(record.key) ||
          written->second.value != text_of(record.value))
        throw InvariantViolation{fmt::format("wrong record read: {} is {}={}", location(record.offset),
                                             text_of(record.key).value_or(""), text_of(record.value).value_or("null"))};
      outdated.erase(written->second.key);
      if (written->second.value && is_superseded(topic, record.offset)) outdated[written->second.key] = record.offset;
      unread.erase(written);
    }
    for (const auto& [unread_offset, record] : unread)
      if (unread_offset < fetched.next_offset && record.value && !is_superseded(topic, unread_offset))
        throw InvariantViolation{fmt::format("record skipped: {}", location(unread_offset))};
    if (fetched.next_offset > skip_repeated_markers(data.records.bytes, log.end_offset))
      throw InvariantViolation{
          fmt::format("read past the log end offset: the next position is {}", location(fetched.next_offset))};
    if (fetched.error) return fmt::format("{}: {}", location(offset), fetched.error->message);
    if (fetched.next_offset == offset) return fmt::format("{}: no records returned", location(offset));
    protocol::BatchCursor cursor(data.records.bytes);
    for (auto batch = cursor.next(); batch && *batch; batch = cursor.next())
      batches[(*batch)->base_offset.value()] = to_bytes((*batch)->bytes);
    offset = fetched.next_offset;
  }
  for (const auto& [key, offset] : outdated)
    throw InvariantViolation{fmt::format("deleted key reappeared: {} at {}", key, location(offset))};
  return "";
}

void Ledger::spot_check() {
  for (const auto& [topic, log] : logs_) {
    Batches batches;
    nodes_.world.trace("spot check", read(nodes_.leader_of(topic), topic, log.start_offset, batches));
  }
}

// --- leaders ---

std::string Ledger::look_up(const std::string& topic, int64_t timestamp_ms, int64_t min_offset, int64_t max_offset) {
  protocol::ListOffsetsRequest request;
  request.replica_id = -1;
  request.timeout_ms = 2000;
  request.topics.emplace_back().name = topic;
  request.topics.back().partitions.emplace_back().timestamp = timestamp_ms;
  const auto response = client_.send<protocol::ListOffsetsResponse>(nodes_.leader_of(topic), request);
  if (!response) return error_message_of(response);
  const auto& data = response->message.topics.at(0).partitions.at(0);
  if (data.error_code != protocol::ErrorCode::none)
    return fmt::format("{}: {}", topic, error_message_of(data.error_code));
  if (data.offset >= min_offset && data.offset <= max_offset) return "";
  const std::string found =
      fmt::format("{} instead of {} for timestamp {} in {}", data.offset, max_offset, timestamp_ms, topic);
  // No offset found is retriable, because a new leader's high watermark may still be lagging.
  if (data.offset < 0) return found;
  throw InvariantViolation{"ListOffsets returned a wrong offset: " + found};
}

std::string Ledger::look_up_record(const std::string& topic, int64_t offset) {
  const std::map<int64_t, Record>& records = logs_.at(topic).records;
  // The previous transaction's marker is written after the EndTxn response, so its timestamp may be newer than this
  // transaction's records.
  int64_t min_offset = offset;
  while (topic == transactional_topic && records.contains(min_offset)) --min_offset;
  return look_up(topic, records.at(offset).timestamp_ms, min_offset, offset);
}

std::string Ledger::probe_tiered_topics() {
  constexpr int64_t stride = 5;
  std::string last_error;
  for (const std::string topic : {plain_topic, transactional_topic}) {
    const Log& log = logs_.at(topic);
    for (const auto& [offset, record] : log.records) {
      if (offset % stride != 0 && offset != log.records.begin()->first) continue;
      Batches batches;
      for (const std::string& error :
           {read(nodes_.leader_of(topic), topic, offset, batches), look_up_record(topic, offset),
            look_up(topic, client::earliest_offset, 0, log.start_offset)})
        if (!error.empty()) last_error = error;
    }
  }
  return last_error;
}

void Ledger::check_leaders() {
  nodes_.retry_until_ok("the group's offset", [&] {
    const auto offsets = client_.call(client::committed_offsets, group_name, committed_only);
    if (offsets && (offsets->size() != 1 || offsets->front().offset != committed_offset_))
      throw InvariantViolation{fmt::format("committed offset lost: {} instead of {}",
                                           offsets->empty() ? -1 : offsets->front().offset, committed_offset_)};
    return error_message_of(offsets);
  });
  for (const auto& [topic, log] : logs_)
    nodes_.retry_until_ok("a lookup", [&] { return look_up(topic, client::earliest_offset, 0, log.start_offset); });
  // Also read from offsets in the middle of the log, which exercises the offset and time indexes.
  constexpr int64_t stride = 11;
  for (const std::string topic : {plain_topic, transactional_topic})
    for (const auto& [offset, record] : logs_.at(topic).records) {
      if (offset % stride != 0) continue;
      nodes_.retry_until_ok("a lookup", [&] { return look_up_record(topic, offset); });
      Batches batches;
      nodes_.retry_until_ok("a read", [&] { return read(nodes_.leader_of(topic), topic, offset, batches); });
    }
}

// --- replicas ---

std::string Ledger::compare_replicas(const std::string& topic) {
  std::optional<Batches> first;
  for (const int id : node_ids) {
    if (nodes_.is_out_of_service(id)) continue;
    if (std::string lag = nodes_.out_of_sync_reason(id); !lag.empty()) return lag;
    Batches batches;
    if (std::string problem = read(id, topic, logs_.at(topic).start_offset, batches); !problem.empty()) return problem;
    if (!first) first = batches;
    // Skip the compacted topic: replicas compact independently, so their batches may differ.
    if (topic != compacted_topic && batches != *first)
      return fmt::format("{} has different batches on node {}", topic, id);
  }
  return "";
}

std::string Ledger::compare_metadata() const {
  const metadata::MetadataImagePtr newest = nodes_.metadata();
  if (!newest) return "no healthy node is ready";
  for (const auto& [name, id] : topic_ids_)
    if (const metadata::Topic* topic = newest->find_topic(name); topic == nullptr || topic->id != id)
      throw InvariantViolation{fmt::format("topic lost: {}", name)};
  for (const int id : node_ids)
    if (const auto image = nodes_.metadata(id);
        !nodes_.is_out_of_service(id) && !(image && same_content(*image, *newest)))
      return fmt::format("node {} has different metadata", id);
  return "";
}

void Ledger::check_replicas() {
  for (const auto& [topic, log] : logs_)
    nodes_.retry_until_ok("identical replicas", [&] { return compare_replicas(topic); });
  nodes_.retry_until_ok("identical metadata", [&] { return compare_metadata(); });
  nodes_.check_segments();
}

}  // namespace moldau::sim
